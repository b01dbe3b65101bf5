# shellcheck shell=sh disable=SC2154,SC2015,SC2016
# hactl etcd export, and etcd verify on a node. systemd and the servers are stand-ins; tests/lab/scenario-export.sh has real ones.
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "$0")/lib.sh"

cluster_of_one
# Each replacement must keep the length of a script that reads on after it.
sed -i "s#$run.state#$run.lib#; s| s#\".process/cgroup.*/logs#;||" node
hactl() { ended=0 && "$HACTL" "$@" 2>said || ended=$?; sed '/not highly available/d' said >&2; return $ended; }
fails 2 'hactl: etcd export: use --namespace, --kind or --name' hactl etcd export a.db
fails 2 "hactl: --namespace: '../a' is not valid; use one name, as kubectl shows it" hactl etcd export a.db --namespace ../a
fails 2 "hactl: --name: 'a,b' is not valid; use one name, as kubectl shows it" hactl etcd export a.db --name a,b
fails 2 "hactl: --out: 'hactl.yaml' is not a new file; use another name" hactl etcd export a.db --name a --out hactl.yaml
fails 1 'hactl: hactl.yaml: not a complete snapshot of etcd' hactl etcd export hactl.yaml --name a

pod() { echo "{kind: Pod, metadata: {name: $1, namespace: kube-system}, spec: {containers: [{command: [$1$2], image: $1}]}}" >"$etc/manifests/$1.yaml"; }
pod etcd '' && pod kube-apiserver ', --encryption-provider-config=/own.yaml'
# Its checksum ends with a newline, for which the node's sed waits.
printf %04096d 826 >data && { cat data && openssl dgst -sha256 -binary data; } >a.db
key() { printf '{name: %s, secret: "%s="}' "$1" "$(printf %043d 0)"; }
mkdir pki && cat >pki/hactl-secrets.yaml <<END
# Written by hactl.
# state: 1 rotate none
apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
  - resources: [secrets]
    providers:
      - secretbox:
          keys:
            - $(key present)
# retired: $(key retired)
END
echo "resources: [{providers: [{kms: {name: far}}, {aescbc: {keys: [$(key own)]}}]}]" >pki/own.yaml
sha256sum pki/* >SHA256SUMS && tar -cf a.db.pki.tar pki/* SHA256SUMS

tool() { stand_in "$@" && mv "bin/$1" "$tools"; }
for name in ip mount chown; do tool $name :; done
tool ctr :
tool stat '[ "$1" != -fc ] || exec cat "$work/disk"' "exec $(command -pv stat) \"\$@\""
tool awk '[ "$2" != /proc/meminfo ] || exec echo 1000' "exec $(command -pv awk) \"\$@\""
echo 100000 90000 1048576 >disk
tool systemd-run 'echo "$*" >"$work/unit"; until [ "$1" = sh ]; do shift; done' \
	'setsid sh -c "echo \$\$ >$work/main; $*; sh $2 clean; rm $work/main; kill -KILL 0" >/dev/null 2>&1 &'
tool systemctl 'case $* in *hactl-export) ;; *) exit 1 ;; esac' \
	'case $1 in show) echo 7 ;; -q) [ -e "$work/busy" ] ;; esac'
tool chroot 'case $* in' '*--help) echo --data-dir ;;' '*--keys-only) echo /registry/pods/a/b ;;' \
	'*"kube-apiserver --"*) cp data/keys.json "$work" ;;' 'esac'
tool curl :
tool nsenter 'until [ "${1#https://}" != "$1" ]; do shift; done' 'path=${1#*6443}' 'echo "$path" >>"$work/asked"' \
	'case $path in /readyz*) await "the server" test -e "$work/keys.json" -a ! -e "$work/slow"; exit ;; esac' \
	'file=$work/answers/$(echo "$path" | sed "s/.*continue=//; s/?.*//; s#.*/##")' \
	'case $path in *configmaps*limit=64) exec head -c 9000000 /dev/zero ;; esac' \
	'[ -e "$file" ] && cat "$file" && printf 200 || printf "{\"message\": \"no key\"}500"'

mkdir answers
answer() { jq -n "$2" >"answers/$1"; }
answer apis '{groups: [{name: "batch", versions: [{groupVersion: "batch/v2"}]}]}'
kinds='map({name: (ascii_downcase + "s"), kind: ., namespaced: (. != "Namespace"), verbs: ["create", "list"]}) | {resources: .}'
answer v1 "[\"Pod\", \"ConfigMap\", \"Namespace\", \"Secret\", \"Service\"] | $kinds"
answer v2 "[\"Job\"] | $kinds"
answer namespaces '{items: [{metadata: {name: "shop", uid: "1"}, status: {}}]}'
chosen='def chosen(f): {metadata: {managedFields: [{fieldsV1: {"f:spec": {("f:" + f): {}}}}]}};'
answer pods "$chosen"'{items: [{metadata: {name: "own"}, spec: {nodeName: "m1", a: 1234567.5}}, chosen("nodeName") + {spec: {nodeName: "m2"}},
	{metadata: {name: "made", ownerReferences: [{controller: true}]}}]}'
answer configmaps '{metadata: {continue: "more"}, items: [{metadata: {name: "ca", managedFields: [{manager: "kube-controller-manager"}]}}]}'
answer more '{items: [{metadata: {name: "release", namespace: "shop", labels: {owner: "helm"}}}, {metadata: {name: "odd", managedFields: [{manager: "kubectl"}]}, data: {a: "0xFFFFFFFFFFFFFFFF", "0xFFFFFFFFFFFFFFFF": "0box", b: "\u0000\u0080\u0000c"}}]}'
answer secrets '{items: [{metadata: {name: "pin", namespace: "shop"}, data: {a: "c2VjcmV0"}}]}'
answer services "$chosen"'{items: [{spec: {clusterIP: "None"}}, {spec: {clusterIP: "10.96.0.7", clusterIPs: []}},
	chosen("clusterIP") + {spec: {clusterIP: "10.96.0.10"}}]}'
answer jobs '{items: [{status: {conditions: [{type: "Complete", status: "True"}]}}, {spec: {selector: {}}}]}'

trap 'end_servers; rm -rf "$work" "$etc" "$tools" "$run"[.-]*' EXIT
is_clean() { await "the end of the service" test ! -e main -a ! -e "$run.lib/export"; }
hactl etcd export a.db --namespace shop >out 2>errors || die "$(cat errors)"
cat >want <<'END'
--- apiVersion: v1 kind: Namespace metadata: name: shop
--- apiVersion: v1 kind: ConfigMap metadata: name: odd data: a: "0xFFFFFFFFFFFFFFFF" "0xFFFFFFFFFFFFFFFF": 0box b: "\0\u0080\0c"
--- apiVersion: v1 kind: Service spec: clusterIP: None
--- apiVersion: v1 kind: Service spec: {}
--- apiVersion: v1 kind: Service metadata: {} spec: clusterIP: 10.96.0.10
--- apiVersion: batch/v2 kind: Job spec: {}
--- apiVersion: v1 kind: Pod metadata: name: own spec: a: 1234567.5
--- apiVersion: v1 kind: Pod metadata: {} spec: nodeName: m2
END
tr -s '\n ' ' ' <out | sed 's/ ---/\n---/g; s/ $/\n/' | diff want - || die "the objects are wrong"
diff - errors <<'END' || die "the report is wrong"
ConfigMap shop/release: not printed; use --out FILE to get it
Secret shop/pin: not printed; use --out FILE to get it
skipped what is finished or will be made again: 1 ConfigMap, 1 Job, 1 Pod
exported 8 objects
END
prints 'present retired own' jq -r '[.resources[0].providers[][] | .name // .keys[]?.name] | join(" ")' keys.json
grep -qx '/api/v1/namespaces/shop/configmaps?&limit=4' asked || die "a page that is too large does not shrink: $(cat asked)"
grep -q 'CPUQuota=.*MemoryMax=1000M.*LimitFSIZE=.* unshare --net ' unit || die "the service lacks a limit: $(cat unit)"
is_clean

hactl etcd export a.db --kind secret --name pin --out pin.yaml -o json >out
prints '["export",1]' jq -cs '.[0] | [.event, .objects]' out
grep -q c2VjcmV0 pin.yaml && [ "$(stat -c %a pin.yaml)" = 600 ] || die "the Secret is missing, or others can read it"
! grep -rq c2VjcmV0 out .state || die "the Secret is in the output or in a log"
is_clean

hactl etcd export a.db --kind pods -o json >out
prints 1234567.5 jq '.object.spec.a // empty' out
is_clean

answer jobs '{items: [{status: {conditions: [{type: "Failed", status: "True"}]}}]}'
fails 1 'skipped what is finished or will be made again: 1 Job
hactl: all that matches was skipped; use both --kind and --name to get such an object' hactl etcd export a.db --kind jobs
is_clean

rm answers/secrets
fails 1 'cannot read secrets: HTTP 500 no key
hactl: the export is incomplete; if a key is missing, put a .pki.tar that has it beside the snapshot' hactl etcd export a.db --kind secrets
is_clean

# ---- a kill ends the service
: >slow && rm keys.json
"$HACTL" etcd export a.db --kind pods --out killed.yaml &
await "the API server" test -e keys.json
kill -KILL $! && is_clean && rm slow
[ ! -e killed.yaml ] || die "a part of the output is left"

# ---- guards
: >busy
fails 1 "hactl: m1: cannot open a.db: another export is running; wait for it, or run 'systemctl stop hactl-export' there" hactl etcd export a.db --kind pods
rm busy && echo 100000 15100 1048576 >disk
fails 1 "hactl: m1: cannot open a.db: it needs 512 MB in $run.lib, and 100 MB can be spared; free some space" hactl etcd export a.db --kind pods
echo 100000 90000 1048576 >disk

# ---- verify, without etcd on this machine
mkdir without-etcd
find /usr/bin -mindepth 1 -maxdepth 1 ! -name 'etcd*' -exec ln -s -t without-etcd {} +
prints '{"file":"a.db","objects":1,"kinds":{"pods":1}}' env "PATH=$work/without-etcd" "$HACTL" etcd verify a.db -o json
is_clean
