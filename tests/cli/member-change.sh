# shellcheck shell=sh source-path=SCRIPTDIR disable=SC2015,SC2016 # die follows any failure; another shell expands it
# The member on an etcd machine gets other settings or another release, or goes back: templates/members/member-change.sh.
. "$(dirname "$0")/lib.sh"
# shellcheck source=member-node
. "$tests/cli/member-node"

export state="$lib/member" config="$lib/kubeadm-etcd.yaml" written="$lib/kubeadm-etcd-pod.yaml"
# kubeadm's file is the manifest that it leads to.
cat >>stand-ins <<'END'
kubeadm_into() {
	[ "$4" != "${refuses:-}" ] || { echo "kubeadm: no $4" >&2 && return 1; }
	case $3 in
	etcd) cp "$6" "$1/etcd.yaml" ;;
	certs) [ -s "$1/etcd/ca.key" ] && echo new | tee "$1/etcd/${4#etcd-}.crt" >"$1/etcd/${4#etcd-}.key" ;;
	esac
}
END
assemble script lib/swap.sh lib/etcd-release.sh members/member-change.sh

pod() { printf '    - --snapshot-count=%s\n    image: r.io:5000/etcd:%s\n' "$@"; }
fresh() {
	new_node && chmod 640 "$etcd_pki/server.key"
	pod 1 3.5.21 | tee "$config" "$written" >"$manifests/etcd.yaml"
	files >before
}
# change STATUS SETTING RELEASE [VARIABLE=VALUE]...
change() {
	mkdir -p "$state/new" && pod "$2" "$3" >"$state/new/kubeadm.yaml"
	status=$1 && shift 3
	ends "$status" script no_api=yes other_etcds=r.io/etcd:3.5.21 puller='echo "$how $images" >"$top/pulled"' "$@"
}
# has SETTING RELEASE FILE...
has() {
	pod "$1" "$2" >expected && shift 2
	for file; do diff expected "$file" || die "$file differs"; done
}
is_done() { has "$@" "$manifests/etcd.yaml" "$written" "$config" && [ ! -e "$state" ] && [ ! -s said ] || die "something is left: $(cat said)"; }
is_as_before() { files | diff before - && [ ! -e "$state/trying" ] && [ ! -e "$state/new" ] || die "something is left: $(cat said)"; }
signed() { (cd "$etcd_pki" && grep -l new ./* | xargs); }
ONE_STOP='stop,end etcd,restart' NAMES='certs=etcd-server etcd-peer'

# ---- settings
fresh && change 0 2 3.5.21 && is_done 2 3.5.21 && prints "$ONE_STOP" events && prints '' signed
prints keys cat "$etcd_dir/member/db" && prints '' ls "$top/run"
fresh && change 0 2 3.5.21 "$NAMES" && prints './peer.crt ./peer.key ./server.crt ./server.key' signed && prints "$ONE_STOP" events
prints 640 stat -c %a "$etcd_pki/server.key"

# ---- only an upgrade changes the release, and never to an older one
fresh && change 0 2 3.6.8 && has 2 3.5.21 "$manifests/etcd.yaml" "$written"
fresh && change 0 1 3.6.8 upgrades=yes && is_done 1 3.6.8 && prints 'pull r.io:5000/etcd:3.6.8' cat "$top/pulled"
fresh && change 0 1 3.5.9 upgrades=yes && has 1 3.5.21 "$manifests/etcd.yaml" && prints 'pull r.io:5000/etcd:3.5.21' cat "$top/pulled"

# ---- what is known before the stop prevents it
for phase in ${FULL:+local} etcd-peer; do
	fresh && change 2 2 3.5.21 "$NAMES" refuses="$phase" && prints "kubeadm: no $phase" cat said && prints '' events && is_as_before
done
fresh && change 2 1 3.6.8 upgrades=yes puller='echo no image >&2; false' && prints 'no image' cat said && prints '' events && is_as_before

# ---- the way back
fresh && change 3 2 3.5.21 "$NAMES" broken=count=2 && prints "$ONE_STOP,$ONE_STOP" events && is_as_before
prints 'etcd does not come back: it was not healthy after 4 s' cat said
fresh && change 3 1 3.6.8 upgrades=yes other_etcds=r.io/etcd:3.6.8 broken=3.6.8 && is_as_before
fresh && change 3 "$(printf '2\n    - --force-new-cluster')" 3.5.21 "$NAMES" && grep -q 'splits the cluster' said && is_as_before || die "$(cat said)"
# It leads to the files from before this change, not from before an earlier one.
pod 5 3.5.21 >"$manifests/etcd.yaml" && change 3 2 3.5.21 broken=count=2 && has 5 3.5.21 "$manifests/etcd.yaml"
# If that does not work either, the change stays unfinished.
fresh && change 4 2 3.5.21 broken=count && files | diff before - && [ -e "$state/trying" ] || die "$(cat said)"
change 0 2 3.5.21 && is_done 2 3.5.21

# ---- a power cut
for event in restart ${FULL:+'end etcd'}; do
	fresh && change 137 2 3.5.21 "$NAMES" cut="$event" && has 1 3.5.21 "$config" && [ -e "$state/trying" ] || die "$event: nothing shows the change"
	rm -rf cut && cp -a "$top" cut
	change 0 2 3.5.21 "$NAMES" && is_done 2 3.5.21 && prints './peer.crt ./peer.key ./server.crt ./server.key' signed
	rm -r "$top" && mv cut "$top"
	change 3 2 3.5.21 "$NAMES" broken=count=2 && is_as_before
done
