#!/bin/sh
# The fields of hactl.yaml for the network plugin, addons, mirrors and the proxy.
# shellcheck disable=SC1091,SC2015 # not found from here; 'A && B || C' is meant
. "${0%/*}/lib.sh"

hactl config init --vip 192.0.2.9 --network-plugin none 192.0.2.11 | grep -v '^networkPlugin:' >base
with() { { cat base && printf '%s\n' "$@"; } >hactl.yaml; }
takes() { with "$@" && hactl config validate >said 2>&1 || die "$*: $(cat said)"; }
refuses() { # WORDS LINE...
	words=$1 status=0
	shift
	with "$@"
	hactl config validate >said 2>&1 || status=$?
	[ $status = 3 ] && grep -q "hactl.yaml:[0-9]*:[0-9]*: .*$words" said || die "$*: exit $status: $(cat said)"
}
sum=$(sha256sum <base | cut -c -64)

! grep -q podSubnet base || die "a cluster without a plugin gets a pod subnet"
hactl config init --vip 192.0.2.9 192.0.2.11 >new 2>said
grep -qx 'networkPlugin: flannel' new && grep -qx 'podSubnet: 10.244.0.0/16' new || die "$(cat new)"
hactl config init --vip 10.244.0.9 --network-plugin cilium 10.244.0.11 >new 2>said
grep -qx 'networkPlugin: cilium' new && grep -qx 'podSubnet: 10.245.0.0/16' new || die "$(cat new)"

echo '{apiVersion: v1, kind: Namespace, metadata: {name: a}}' | tee v.yaml mine.yaml >a.yaml
for plugin in none calico '{name: cilium, values: v.yaml}' '{manifest: mine.yaml}' "{name: flannel, version: 0.28.10, sha256: '$sum'}"; do
	takes "networkPlugin: $plugin"
done
refuses 'networkPlugin must be flannel, calico, cilium or none' 'networkPlugin: weave'
refuses 'cilium comes as a chart' 'networkPlugin: {name: cilium, manifest: c.yaml}'
refuses "'sha256' is missing" "networkPlugin: {manifest: 'https://example.org/p.yaml'}"
refuses 'set name to' 'networkPlugin: {version: 1.0.0}'

takes 'addons:' '  - {name: a, manifest: a.yaml}' "  - {name: b, chart: b, repository: 'https://example.org', version: 1.2.3}"
refuses "two addons are named 'a'" 'addons: [{name: a, manifest: a.yaml}, {name: a, chart: ./a}]'
refuses "'manifest' or 'chart' is missing" 'addons: [{name: a}]'
refuses "'version' is missing" "addons: [{name: a, chart: 'oci://example.org/a'}]"
refuses "did you mean 'values'" 'addons: [{name: a, chart: a, value: v}]'
refuses 'addons must be a list' 'addons: {name: a}'

takes "mirrors: {kubernetes: {url: 'https://example.org/k/'}, registries: [{name: 'quay.io', url: 'http://m:5000'}]}"
refuses 'is not valid; use an http' 'mirrors: {containerd: {url: "https://example.org/\" x"}}'
refuses 'quay.io has two mirrors' "mirrors: {registries: [{name: quay.io, url: 'http://a'}, {name: quay.io, url: 'http://b'}]}"
refuses 'is not valid' "mirrors: {registries: [{name: ../etc, url: 'http://a'}]}"
takes "proxy: {url: 'http://proxy:3128', except: [.example.org, 10.0.0.0/8]}"
refuses 'without a password' "proxy: {url: 'http://me:hunter2@proxy:3128'}"
! grep hunter2 said || die "the proxy's password is shown"

refuses "did you mean 'except'" 'proxy: {noProxy: [a]}'
refuses "did you mean 'repository'" 'addons: [{name: a, chart: a, repo: r}]'
refuses 'use manifests for several' 'networkPlugin: {manifest: [a.yaml, b.yaml]}'
refuses 'either manifest or manifests' 'networkPlugin: {manifest: a.yaml, manifests: [b.yaml]}'
refuses "'sha256' is missing" "networkPlugin: {manifests: [a.yaml, 'http://127.0.0.1/b.yaml']}"
refuses 'its own sha256' "networkPlugin: {manifests: [a.yaml], sha256: '$sum'}"
refuses 'more than 16 items' "networkPlugin: {manifests: [$(seq -s, 17)]}"
refuses 'set name to' 'networkPlugin: {name: none, manifests: [a.yaml]}'
