#!/bin/bash
# A QEMU guest is a worker with a module, a global sysctl and a reserve. Pods take all its memory, and all its process IDs.
# The same then runs without the reserve, and only prints how often the node did not answer.
# shellcheck disable=SC2016 # another shell expands it
export LAB_SSH_TIMEOUT=3
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

# The image of kube-proxy has no shell, so the pod uses the guest's.
start() {
  jq -n --arg script "$1" --arg image "$(grep /pause: "$cache/$K8S/references")" '{apiVersion: "v1", kind: "Pod", metadata: {name: "hog"}, spec: {nodeName: "w1",
    restartPolicy: "Never", hostNetwork: true, terminationGracePeriodSeconds: 0, volumes: [("usr", "lib", "lib64") | {name: ., hostPath: {path: "/\(.)"}}],
    containers: [{name: "a", image: $image, command: ["/usr/bin/bash", "-c", $script], volumeMounts: [("usr", "lib", "lib64") | {name: ., mountPath: "/\(.)", readOnly: true}]}]}}' |
    kubectl create -f -
}
# suffer SCRIPT: prints what the node does for 3 minutes. Fails if it was not Ready, or SSH did not answer.
suffer() {
  local end=$((SECONDS + ${SUFFER:-180})) asked=0 silent=0 unready=0
  start "$1" >/dev/null || return
  while [ $SECONDS -lt $end ]; do
    asked=$((asked + 1))
    timeout 30 "$LAB" ssh w1 true </dev/null || silent=$((silent + 1))
    nodes_ready 2 >/dev/null || unready=$((unready + 1))
    sleep 3
  done
  echo "of $asked times, SSH did not answer $silent, and the node was not Ready $unready; the pod: $(kubectl get pod hog -o json |
    jq -c '.status | [.phase, .reason, .containerStatuses[0].state.terminated.reason]'); $(kubectl logs --request-timeout 30s --tail 1 hog 2>&1)"
  kubectl delete pod hog --force >/dev/null 2>&1
  [ $((silent + unready)) = 0 ]
}
MEMORY='for i in {1..200}; do /usr/bin/dd if=/dev/zero bs=32M count=1 iflag=fullblock status=none | /usr/bin/sleep 999 & /usr/bin/sleep 0.3; done; wait'
PROCESSES='for ((i = 1; ; i++)); do ((i % 100)) || echo $i; /usr/bin/sleep 999 & done'

fresh 1
must "a guest boots" lab vm w1
lab config | sed 's/\(name: w1, [^}]*\)/\1, groups: [vm]/' >"$W/hactl.yaml"
printf '%s\n' 'reserve: auto' 'groups: {vm: {modules: [dummy], sysctls: {kernel.pid_max: 1600}}}' >>"$W/hactl.yaml"
must "apply makes it a worker" hactl apply "${C[@]}"
hactl kubeconfig --out "$W/admin.conf" "${C[@]}" 2>/dev/null
is_set() { lab ssh w1 'grep ^dummy /proc/modules && grep -x 1600 /proc/sys/kernel/pid_max'; }
holds "it has the module and the sysctl" is_set
holds "it reboots" hactl restart --reboot vm "${C[@]}"
holds "    and still has them" is_set
holds "with the reserve, it outlasts a pod that takes all memory" suffer "$MEMORY"
shown <"$W/said"
holds "and one that takes all process IDs" suffer "$PROCESSES"
shown <"$W/said"
sed -i 's/^reserve: auto/reserve: none/' "$W/hactl.yaml"
must "it loses the reserve" within 200 hactl apply --reconfigure vm "${C[@]}"
suffer "$MEMORY" | shown
within 300 nodes_ready 2
suffer "$PROCESSES" | shown
