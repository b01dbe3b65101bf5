# Groups and the reserve, without nodes: what a node gets, what is refused, and the node's side of its files.
# shellcheck disable=SC2015 # die follows any failure
templates=$(cd "$(dirname "$0")/../../templates" && pwd)
. "$(dirname "$0")/lib.sh"

# with GROUPS [OWN]: w1 is in a and b
with() {
	printf '%s\n' 'apiVersion: hactl/v1' 'kind: Cluster' 'endpoint: 10.0.0.9' 'controlPlane:' \
		'  - {name: m1, address: 10.0.0.11}' '  - {name: m2, address: 10.0.0.12}' '  - {name: m3, address: 10.0.0.13}' \
		"workers: [{name: w1, address: 10.0.0.51, groups: [a, b]${2:+, $2}}]" 'groups:' "  a: {${1%%|*}}" "  b: {${1#*|}}" ${MORE:+"$MORE"} >hactl.yaml
}
# says STATUS PATTERN COMMAND...
says() {
	want=$1 pattern=$2 status=0 && shift 2
	hactl "$@" >said 2>&1 || status=$?
	[ $status = "$want" ] && grep -Eq -e "$pattern" said || die "$*: exit $status, not '$pattern': $(cat said)"
}
refused() { with "$1" && says 3 "$2" config validate; }

mkdir -p a/etc b/etc c/etc/kubernetes/pki
echo 1 >a/etc/x && echo 2 >b/etc/x && echo 3 >c/etc/kubernetes/pki/ca.crt
MORE='  all: {labels: {site: a}}' with 'labels: {disk: ssd, own: a}, taints: [k=a:NoSchedule], kubelet: {evictionHard: {memory.available: 1Gi}}, files: a|'\
'labels: {own: b}, kubelet: {maxPods: 60, evictionHard: {nodefs.available: 5%}}, packages: [nfs-common], modules: [nfs], sysctls: {vm.swappiness: 1}' \
	'labels: {own: mine}, taints: [k=mine:NoSchedule]'
says 0 valid config validate --strict
for line in '^label own=mine' '^label disk=ssd' '^label site=a' '^taint k=mine:NoSchedule' '^package nfs-common' '^nfs$' '^vm.swappiness=1' '^maxPods: 60' \
	'memory.available: 1Gi' 'nodefs.available: .?5%' '/etc/x is a copy of .*a/etc/x' --config-dir; do
	says 0 "$line" config render groups w1
done
says 0 'own=mine,disk=ssd,site=a' config render kubeadm w1
prints "$(printf '%s\n' '# m1: groups.txt' 'label site=a')" hactl config render groups m1 2>/dev/null

refused 'labels: {x: 1}|labels: {x: 2}' 'w1 is in the groups a and b, .* x, in lines 10 and 11'
refused 'taints: [k=1:NoSchedule]|taints: [k=2:NoSchedule]' 'lines 10 and 11'
refused 'kubelet: {evictionHard: {pid.available: 1%}}|kubelet: {evictionHard: {pid.available: 2%}}' 'pid.available, in lines 10 and 11'
refused 'sysctls: {a.b: 1}|sysctls: {a.b: 2}' 'lines 10 and 11'
refused 'files: a|files: b' "a/etc/x' and '.*b/etc/x' differ"
refused 'files: c|' 'would replace a file of kubeadm'
refused 'files: missing|' missing
mkdir -p pipes/etc && mkfifo pipes/etc/fifo
refused 'files: pipes|' "pipes/etc' has no regular file"
refused 'kubelet: {maxPods: many}|' 'hactl.yaml:10:.*maxPods'
refused 'kubelet: {cgroupDriver: cgroupfs}|' 'must be the same for all nodes'
refused 'sysctls: {net.ipv4.ip_forward: 0}|' 'would cut pods off'
refused 'sysctls: {a.b: "1\nb.c=2"}|' 'control character'
refused 'sysctls: {kernel.panic: 0}|kubelet: {protectKernelDefaults: true}' 'would not start'
refused 'kubelet: {systemReserved: {memory: 2GB}}|' 'needs an amount'
refused 'kubelet: {evictionHard: {memory.availble: 1Gi}}|' 'is not a signal'
refused 'kubelet: {maxPods: }|' 'is empty'
refused 'files: a/etc/x|' 'is not a directory'
with 'kubelet: {kubeReserved: {cpu: "500"}}|' && says 0 'counts whole cores' config validate
MORE='  worker: {}' with '|' && says 0 "did you mean 'workers'" config validate
refused 'sysctls: {net/../x: 0}|' 'not valid'
refused 'packages: [curl-]|' 'not valid'
refused 'modules: ["a; b"]|' 'not valid'
MORE='  m1: {}' refused '|' "'m1' is the name of a node"
MORE='security: {profile: cis-1.12}' refused 'kubelet: {readOnlyPort: 10255}|' 'without a login'
MORE='kubernetesVersion: v1.29.9' refused 'kubelet: {maxPods: 9}|' 'need Kubernetes 1.30'
with 'kubelet: {readOnlyPort: 10255}|' && says 0 'warning.*without a login' config validate
with 'kubelet: {maxPod: 9}|' && says 3 'maxPod' config validate --strict
with '|' && sed -i 's/\[a, b\]/[a, storage]/' hactl.yaml && says 3 "'storage' is not in groups" config validate

# Nodes with the same groups share one check of their files, but a node's own label settles only its own conflict.
more_workers() { sed -i "s/^workers: .*}/&$(for i in 2 3 4 5 6 7 8 9; do printf ', {name: w%s, address: 10.0.0.5%s, groups: [a, b]}' $i $i; done)/" hactl.yaml; }
bytes_read() { sh -c '"$HACTL" config validate >/dev/null && sed -n "s/^rchar: //p" /proc/$$/io'; }
mkdir -p large/etc && head -c 1000000 /dev/zero >large/etc/x
with 'files: large|' && one=$(bytes_read) && more_workers && nine=$(bytes_read) || die "cannot count the bytes"
[ $((nine - one)) -lt 1000000 ] || die "one worker: $one bytes; nine: $nine"
with 'labels: {x: 1}|labels: {x: 2}' 'labels: {x: 3}' && more_workers && says 3 'w2 is in the groups a and b' config validate

# A slip must not destroy a whole group.
with '|'
for group in a workers control-plane all; do
	for command in remove 'remove w1' 'remove --dead' 'remove --dry-run' replace 'repair --dead'; do
		# shellcheck disable=SC2086
		says 2 "'$group' is a group" $command $group --yes
	done
	says 2 "'$group' is a group" replace $group w1 --yes
	says 2 "'$group' is (a group|not a node)" replace w1 $group --yes
	says 2 "'$group' is (a group|not a node)" apply --rejoin $group
done
says 2 "'a' is a group" apply --rejoin a
MORE='  control-plane: {}' with '|' && says 2 'm1 is a control-plane node' restart --all --skip control-plane
says 2 'needs a command and --reboot' restart a --exec true

# ---- the reserve

says 0 'pods get 6[0-9]{3} MiB \(8[0-9] %\)' config explain reserve --memory 8Gi
says 0 '"memoryMiB": ?409' config explain reserve --cpus 2 --memory 1970Mi -o json
says 2 'use a size' config explain reserve --memory 8

# ---- on a node

sed "s#=/etc/hactl#=$work/hactl#; s#/etc/systemd#$work/systemd#" "$templates/lib/outfit.sh" >outfit
on_node() { file="$work/it's \$(a) file" sh -ec ". ./outfit; sync() { :; }; $1"; }
# shellcheck disable=SC2016
{
	on_node 'echo theirs >"$file"; chmod 664 "$file"'
	on_node 'take_over "$file"; echo ours >"$file"; take_over "$file"; chmod 600 "$file"; keep_access "$file" 0770; take_over "$file.new"; : >"$file.new"'
	prints 660 on_node 'stat -c %a "$file"'
	prints theirs on_node 'remove_outfit $outfit/files $outfit/before; cat "$file"; [ ! -e "$file.new" ]'
}
[ ! -e hactl ] || die "left: $(find hactl)"
