#!/bin/bash
# Bare hosts in two groups, with a reserve: settings change, break and leave, and outlast an upgrade and a dead machine.
# With OFFLINE=1, the nodes get everything from directories of 'hactl download'.
#   scenario-groups.sh [change|break|upgrade|replace|adopt|leave...]
# shellcheck disable=SC2016 # the node's shell expands it
upgrades=yes
export LAB_SSH_TIMEOUT=20
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
install=(--install) next=(--install)
ODD='/etc/it'\''s $(touch x) odd'

marks() { kubectl get node "$1" -o json | jq -r '(.metadata.labels | "disk=\(.disk) site=\(.site)"), "taints=\([.spec.taints[]? | select(.key | test("kubernetes") | not) | .key, .value] | join(":"))"'; }
setting() { kubectl get --raw "/api/v1/nodes/$1/proxy/configz" | jq -rc ".kubeletconfig.$2"; }
# Prints all seven kinds.
outfit() {
  { marks "$1" && echo "maxPods=$(setting "$1" maxPods)" && lab ssh "$1" "echo arping=\$(command -v arping) \
    modules=\$(grep -hs '^[^#]' /etc/modules-load.d/hactl-groups.conf) somaxconn=\$(sysctl -n net.core.somaxconn) \
    issue=\$(head -c 7 /etc/issue) odd=\$(cat ${ODD@Q} 2>/dev/null)"; } | paste -sd ' '
}
has() { [ "$(outfit "$1" | tee /dev/stderr)" = "$2" ]; }
storage() { echo "disk=$1 site=a taints=storage:true maxPods=$2 arping=/usr/bin/arping modules=overlay somaxconn=$3 issue=storage odd=text"; }
kubelet_of() { lab ssh "$1" systemctl show -p MainPID --value kubelet; }
requests() { kubectl -n kube-system get pod etcd-m1 -o 'jsonpath={.spec.containers[0].resources.requests.cpu}' | grep -x "$1"; }
edit() { sed -i -E "$1" "$W/hactl.yaml"; }

stage_change() {
  kubelet_of w2 >"$W/pid"
  edit 's/disk: ssd/disk: nvme/; s/maxPods: 60/maxPods: 61/; s/4321/4322/'
  refuses 6 "diff lists the changes" 'w1.*groups.kubelet.maxPods' 'somaxconn=4322' 'label disk=nvme' -- hactl diff "${C[@]}"
  refuses 6 "so does a dry run" "maxPods is '60', not '61'" 'somaxconn=4322' -- hactl apply --reconfigure --dry-run "${C[@]}"
  refuses 6 "apply restarts no kubelet" 'w1: not applied' -- hactl apply "${C[@]}"
  holds "    and sets the rest" has w1 "$(storage nvme 60 4322)"
  holds "--reconfigure does, on the group's nodes" hactl apply --reconfigure storage "${C[@]}"
  holds "    w1 has it all" has w1 "$(storage nvme 61 4322)"
  holds "    w2's kubelet has not restarted" same_as "$W/pid" kubelet_of w2
  edit 's/disk: nvme/disk: ssd/; s/maxPods: 61/maxPods: 60/; s/4322/4321/'
  must "the earlier values return" hactl apply --reconfigure "${C[@]}"
}

stage_break() {
  kubelet_of w2 >"$W/pid"
  edit 's/maxPods: 60/maxPods: 60, imageGCHighThresholdPercent: 20, imageGCLowThresholdPercent: 50/'
  refuses 7 "a setting that stops a kubelet is taken back" 'w1: kubelet does not come back' 'has restored the node' -- hactl apply --reconfigure "${C[@]}"
  edit 's/, imageGCHigh[^}]*//'
  holds "    diff is empty" hactl diff "${C[@]}"
  holds "    w2's kubelet has not restarted" same_as "$W/pid" kubelet_of w2
  kubectl run big --image images.lab/plugin:1 --overrides '{"spec":{"nodeName":"w2","containers":[{"name":"big","image":"images.lab/plugin:1",
    "command":["sleep","infinity"],"resources":{"requests":{"cpu":"1"}}}],"terminationGracePeriodSeconds":0}}' >/dev/null
  edit 's/maxPods: 30/maxPods: 30, kubeReserved: {cpu: '$((1000 * $(nproc) - 800))'m}/'
  refuses 1 "a reserve that leaves a pod no room is refused" 'w2: .*no room for default/big \(cpu\)' -- hactl apply --reconfigure "${C[@]}"
  edit 's/, kubeReserved: \{[^}]*\}//'
  kubectl delete pod big >/dev/null
}

stage_upgrade() {
  must "upgrade" hactl upgrade "v$LAB_NEXT" --allow-outage "${next[@]}" "${C[@]}"
  edit '/^kubernetesVersion:/d'
  install=("${next[@]}")
  holds "    w1 keeps it all" has w1 "$(storage ssd 60 4321)"
  holds "    etcd keeps its request" requests 250m
  holds "    diff is empty" hactl diff "${C[@]}"
}

stage_replace() {
  refuses 2 "replace takes no group" "'storage' is a group" -- hactl replace storage --yes "${C[@]}"
  lab replace w1
  must "a new machine replaces w1" hactl replace w1 "${install[@]}" --yes --accept-new-host-keys "${C[@]}"
  holds "    it equals the old one" has w1 "$(storage ssd 60 4321)"
  holds "    its Node was registered with the taint" lab ssh w1 grep -F storage=true:NoSchedule /var/lib/kubelet/kubeadm-flags.env
  must "the group reboots" hactl restart --reboot storage --exec 'echo "$HOSTNAME" >/root/ran' "${C[@]}"
  holds "    w1 keeps it all, and has run the command" eval 'has w1 "$(storage ssd 60 4321)" && lab ssh w1 test -e /root/ran'
  refuses 5 "a command that fails stops the round" 'w1: .*no such update' -- hactl restart --reboot workers --exec 'echo no such update; exit 9' "${C[@]}"
  refuses 5 "so does one that changes Kubernetes" 'has changed Kubernetes' -- \
    hactl restart --reboot w2 --exec 'printf "#!/bin/sh\necho v9.9.9\n" >/usr/local/bin/kubeadm && chmod +x /usr/local/bin/kubeadm && hash -r' "${C[@]}"
  lab ssh w2 rm /usr/local/bin/kubeadm
  holds "    the same nodes then reboot" hactl restart --reboot workers "${C[@]}"
}

stage_adopt() {
  mkdir -p "$W/adopted" "$W/home/.ssh"
  cp "$LAB_RUN"/{id_ed25519,known_hosts} "$W/home/.ssh"
  lab ssh w2 'echo "registryBurst: 17" >>/var/lib/kubelet/config.yaml'
  holds "adopt writes groups" eval '(cd "$W/adopted" && hactl_at_home adopt "root@$(address m1)" && cat hactl.yaml &&
    [ "$(grep -cE "groups: \[group-|maxPods: [36]0|registryBurst: 17" hactl.yaml)" = 5 ])'
  lab ssh w2 sed -i /registryBurst/d /var/lib/kubelet/config.yaml
}

stage_leave() {
  edit 's/, groups: \[storage\]//; s/^reserve: auto/reserve: none/'
  must "w1 leaves its group, and all lose the reserve" hactl apply --reconfigure --allow-outage "${C[@]}"
  holds "    only the package and the live sysctl stay" has w1 'disk=null site=a taints= maxPods=110 arping=/usr/bin/arping modules= somaxconn=4321 issue=Debian odd='
  holds "    etcd has kubeadm's request" within 60 requests 100m
  holds "    diff is empty" hactl diff "${C[@]}"
  edit 's/^reserve: none/reserve: auto/'
  must "the reserve returns" hactl apply --reconfigure --allow-outage "${C[@]}"
  holds "    with etcd's request" within 60 requests 250m
  holds "    diff is empty" hactl diff "${C[@]}"
  must "reset" hactl reset --yes-destroy lab "${C[@]}"
  holds "    leaves no file of a group" lab ssh w2 test ! -e /etc/hactl
}

choose_stages 'change break upgrade replace adopt leave' "$@"
fresh --bare 1 2
mkdir -p "$W/storage/etc" && echo storage >"$W/storage/etc/issue" && echo text >"$W/storage$ODD"
edit 's/(name: w1, [^}]*)/\1, groups: [storage]/; s/(name: w2, [^}]*)/\1, groups: [small], labels: {site: b}/'
cat >>"$W/hactl.yaml" <<'C'
reserve: auto
groups:
  all: {labels: {site: a}}
  small: {kubelet: {maxPods: 30}}
  storage:
    labels: {disk: ssd}
    taints: [storage=true:NoSchedule]
    kubelet: {maxPods: 60}
    packages: [iputils-arping]
    modules: [overlay]
    sysctls: {net.core.somaxconn: 4321}
    files: storage
C
if [ "${OFFLINE:-}" ]; then
  install=(--from "$W/first") next=(--from "$W/next")
  must "both releases are downloaded" eval 'hactl download "$W/first" "${C[@]}" && hactl download "$W/next" --kubernetes-version "${LAB_NEXT%.*}" "${C[@]}"'
  lab cut mirror
fi
refuses 6 "a dry run shows the group" 'would install .*iputils-arping' 'somaxconn=4321' -- hactl apply "${install[@]}" --dry-run "${C[@]}"
must "apply makes the cluster" hactl apply "${install[@]}" "${C[@]}"
hactl kubeconfig --out "$W/admin.conf" "${C[@]}" 2>/dev/null
holds "w1 has all seven kinds" has w1 "$(storage ssd 60 4321)"
holds "w2 has its own label and its group's setting" has w2 'disk=null site=b taints= maxPods=30 arping= modules= somaxconn=4096 issue=Debian odd='
holds "each node has a reserve" eval '[ "$(setting m1 podPidsLimit) $(setting w1 podPidsLimit)" = "4096 4096" ] && requests 250m'
holds "diff is empty" hactl diff "${C[@]}"
run_stages
