#!/bin/sh
# Each guard of the VIP's check: the tables of tests/vip/guards, which call its functions without a system or a clock.
# shellcheck disable=SC1091,SC2154 # not found from here; lib.sh sets them
. "${0%/*}/lib.sh"

cat >hactl.yaml <<'END'
apiVersion: hactl/v1
kind: Cluster
endpoint: 10.0.0.9:6443
controlPlane:
  - {name: m1, address: 10.0.0.11}
  - {name: m2, address: 10.0.0.12}
  - {name: m3, address: 10.0.0.13}
vip: {interface: eth0, notify: /follow}
END
hactl config render check m2 --out . >list 2>&1 || die "$(cat list)"
try() { bash "$tests/vip/try.sh" m2/check_apiserver.sh "$@"; }
try "$tests"/vip/guards/*

# A table can fail.
printf 'a title\n\tis has_doubt => yes\n' >wrong
fails 1 "FAIL: wrong:2: a title: is has_doubt
  got:  no
  want: yes" try wrong
printf 'a title\n\tis has_doubt\n' >wrong
fails 1 "FAIL: wrong:2: a title: the row has no '=>'" try wrong
