#!/bin/sh
# 'hactl remove' of a control-plane node skips a worker whose host key is unknown. A key that has changed stops it.
# shellcheck disable=SC1091,SC2015,SC2154 # not found from here; 'A && B || C' is meant; lib.sh sets them
. "${0%/*}/lib.sh"

needs_root "hactl cannot read a node's state"
three_nodes
sed -i '/^workers:/d; s/^  - {name: w2,/workers:\n&/; s/name: w1/name: m2/' hactl.yaml
removes() { status=0 && hactl remove m2 --dry-run >said 2>&1 || status=$?; }
grep -v '127\.0\.0\.3' known >others
for transport in libssh2 openssh; do
	sed -i "s/^ssh: {\(transport: [a-z0-9]*, \)*/ssh: {transport: $transport, /" hactl.yaml
	cp others known
	removes
	grep -q 'w2: skipped: .*unknown host key' said && [ $status != 4 ] || die "$transport, an unknown key: exit $status: $(cat said)"
	echo "[127.0.0.3]:$port $(key_of id)" >>known
	removes
	! grep -q 'skipped' said && [ $status = 4 ] || die "$transport, a changed key: exit $status: $(cat said)"
done
