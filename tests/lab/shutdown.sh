# shellcheck shell=bash disable=SC2154,SC2016 # variables of lib.sh; another shell expands it
# A plain reboot under a Job, a preStop hook and a sidecar. For bare hosts, whose mirror has an image with a shell.

# tenant NAME: a container that logs its start and its end to /root/tenants/log on the node. It ends cleanly on SIGTERM.
tenant() {
  jq -nc --arg name "$1" '{$name, image: "images.lab/plugin:1", volumeMounts: [{name: "out", mountPath: "/out"}], command: ["bash", "-c",
    "trap \"sleep \(if $name == "app" then 2 else 0 end); echo \($name) ends >>/out/log; exit 0\" TERM; echo \($name) starts >>/out/log; sleep infinity & wait"]}'
}
# create_tenants NODE: the Job may fail only for a disruption.
create_tenants() {
  kubectl create namespace tenants && kubectl label namespace tenants pod-security.kubernetes.io/enforce=privileged &&
    within 120 kubectl -n tenants get serviceaccount default || return
  jq -n --arg node "$1" --argjson old "$([ "$K8S" = 1.20.2 ] && echo true || echo false)" \
    --argjson job "$(tenant job)" --argjson app "$(tenant app)" --argjson sidecar "$(tenant sidecar)" '
    {nodeName: $node, tolerations: [{operator: "Exists"}], volumes: [{name: "out", hostPath: {path: "/root/tenants", type: "DirectoryOrCreate"}}]} as $on |
    {apiVersion: "batch/v1", kind: "Job", metadata: {name: "job"}, spec: ({template: {spec: ($on + {restartPolicy: "Never", containers: [$job]})}} +
      if $old then {} else {backoffLimit: 0, podFailurePolicy: {rules: [{action: "Ignore", onPodConditions: [{type: "DisruptionTarget"}]}]}} end)},
    {apiVersion: "v1", kind: "Pod", metadata: {name: "app"}, spec: ($on +
      {containers: [$app + {lifecycle: {preStop: {exec: {command: ["bash", "-c", "echo \"hook runs\" >>/out/log"]}}}}]} +
      if $old then {} else {initContainers: [$sidecar + {restartPolicy: "Always"}]} end)}' | kubectl -n tenants create -f - &&
    within 300 have_started "$1" 1
}
have_started() { [ "$(lab ssh "$1" cat /root/tenants/log | tee /dev/stderr | grep -cxE '(job|app) starts')" = $(($2 * 2)) ]; }   # NODE TIMES

reboot_plainly() {
  local before
  before=$(booted "$1") && lab ssh "$1" systemd-run -q --on-active 1 systemctl reboot && within 300 has_booted "$1" "$before"
}

# is_order PATTERN... <LOG: these are the lines that match any, in this order.
is_order() {
  local IFS='|'
  diff <(printf '%s\n' "$@") <(tee /dev/stderr | grep -oE "$*" | uniq)
}
tenants_ended_in_order() {
  local order=('hook runs' 'app ends')
  [ "$K8S" = 1.20.2 ] || order+=('sidecar ends')
  lab ssh "$1" cat /root/tenants/log | is_order "${order[@]}"
}
job_runs_again() {
  within 300 have_started "$1" 2 && kubectl -n tenants get job job -o json | jq -e '.status | debug | .succeeded == null and .active == 1'
}
# left_in_order NODE STEP...: what its last shutdown has logged, before systemd stopped the runtime.
left_in_order() {
  lab ssh "$1" 'journalctl -qo cat --merge -t hactl-shutdown -t systemd' | sed -n 'H; /^Stopping hactl-shutdown/h; ${x;p}' |
    grep -E '^(marked|released|stopped|left|the API|.*/.*: |Stopp.* containerd)' | tee "$W/left" |
    is_order 'marked the node and its pods' "${@:2}" 'left after' 'Stopping containerd' && finds_nothing grep -E '^the API|/.*: ' "$W/left"
}

# check_tenants NODE: after its reboot. Deletes them.
check_tenants() {
  holds "the preStop hook has run first, and the sidecar has ended last" tenants_ended_in_order "$1"
  holds "the Job, which has ended with status 0, runs again" job_runs_again "$1"
  kubectl -n tenants delete job/job pod/app --grace-period 1 --wait=false >/dev/null
}
