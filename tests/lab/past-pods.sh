# shellcheck shell=bash disable=SC2154 # lib.sh and the scenario set W, C and cache
# Workloads that a cluster gets over time. Sourced after lib.sh. Each case needs a running, schedulable cluster of
# m1 m2 m3 w1 and $W/admin.conf, and leaves the cluster as it was.

runs_on_w1() { kubectl get pods -l "app=$1" --field-selector spec.nodeName=w1,status.phase=Running -o name | grep .; }
w1_is_usable() { kubectl get node w1 --no-headers | awk '{ print } $2 == "Ready" { ok = 1 } END { exit !ok }'; }
boot_of_w1() { lab ssh w1 cat /proc/1/stat | cut -d ' ' -f 22; }
w1_has_rebooted() { local boot; boot=$(boot_of_w1) && [ "$boot" != "$1" ]; }   # w1_has_rebooted EARLIER_BOOT
deploy_on_w1() {   # deploy_on_w1 NAME TOLERATIONS: one pod that can run only there
  local pause
  pause=$(lab ssh w1 ctr -n k8s.io images ls -q | awk '/\/pause:/ && !n++')
  kubectl apply -f - <<Y && within 120 runs_on_w1 "$1"
apiVersion: apps/v1
kind: Deployment
metadata: {name: $1}
spec:
  selector: {matchLabels: {app: $1}}
  template:
    metadata: {labels: {app: $1}}
    spec:
      nodeSelector: {kubernetes.io/hostname: w1}
      tolerations: $2
      terminationGracePeriodSeconds: 1
      containers: [{name: c, image: "$pause"}]
Y
}
undeploy() { kubectl delete deployment "$1" --cascade=foreground --timeout=120s; }
pods_created() {   # pods_created NAME COUNT: by the Deployment, ever
  kubectl get events --field-selector reason=SuccessfulCreate -o json |
    jq -e --arg name "$1-" "[.items[] | select(.involvedObject.name | startswith(\$name)) | .count // 1] | add | debug == $2"
}

tolerant_pod() {
  local boot
  boot=$(boot_of_w1)
  must "a pod that tolerates every taint runs on w1" deploy_on_w1 tolerant '[{operator: Exists}]'
  refuses 0 "restart --reboot names the pod that comes back" "pod default/tolerant-.* has started on the cordoned node" -- \
    hactl restart --reboot w1 "${C[@]}"
  holds "w1 was rebooted" w1_has_rebooted "$boot"
  holds "the pod was replaced once" pods_created tolerant 2
  holds "w1 is Ready and schedulable" within 120 w1_is_usable
  holds "the Deployment is deleted" undeploy tolerant
}

budget_is_tight() { [ "$(kubectl get pdb guarded -o 'jsonpath={.status.currentHealthy} {.status.disruptionsAllowed}')" = '1 0' ]; }
set_budget_owners() { kubectl patch pdb guarded --type merge -p "{\"metadata\": {\"ownerReferences\": $1}}"; }
own_budget() {
  set_budget_owners "$(kubectl get deployment guarded -o json | jq -c '[{apiVersion, kind, name: .metadata.name, uid: .metadata.uid}]')"
}
lift_budget() {   # as an operator does, once w1 is cordoned
  while [ ! -e "$W/restarted" ]; do
    [ "$(kubectl get node w1 -o 'jsonpath={.spec.unschedulable}')" != true ] || { kubectl delete pdb guarded; return; }
    sleep 0.5
  done
  return 1
}
reboot_with_operator() {
  local operator status=0
  rm -f "$W/restarted"
  lift_budget 3>&- &
  operator=$!
  hactl restart --reboot w1 --wait-for-budgets "${C[@]}" || status=$?
  touch "$W/restarted"
  wait "$operator" && return $status
}

opening_budget() {
  local boot
  boot=$(boot_of_w1)
  must "a pod runs on w1" deploy_on_w1 guarded '[]'
  must "it gets a budget" kubectl create pdb guarded --selector app=guarded --min-available 1
  must "which allows no eviction" within 120 budget_is_tight
  refuses 1 "a budget without an owner stops a reboot, and the option is named" \
    "pod default/guarded-.* cannot be evicted: " "use --wait-for-budgets" -- hactl restart --reboot w1 "${C[@]}"
  holds "w1 is not cordoned" w1_is_usable
  holds "the budget gets an owner" own_budget
  refuses 6 "then it is only a warning" "pod default/guarded-.* cannot be evicted yet" -- hactl restart --reboot w1 --dry-run "${C[@]}"
  holds "the budget loses its owner" set_budget_owners null
  holds "with --wait-for-budgets, w1 is cordoned, the budget is lifted, and the restart succeeds" reboot_with_operator
  holds "w1 was rebooted" w1_has_rebooted "$boot"
  holds "the pod was replaced once" pods_created guarded 2
  holds "w1 is Ready and schedulable" within 120 w1_is_usable
  kubectl delete pdb guarded --ignore-not-found >/dev/null
  holds "the Deployment is deleted" undeploy guarded
}

claim_is_bound() { [ "$(kubectl get pv "$1-data" -o 'jsonpath={.status.phase}')" = Bound ]; }
bind_volume() {   # bind_volume NAME NODES
  kubectl apply -f - <<Y && within 120 claim_is_bound "$1"
apiVersion: v1
kind: PersistentVolume
metadata: {name: $1-data}
spec:
  capacity: {storage: 1Gi}
  accessModes: [ReadWriteOnce]
  storageClassName: local
  local: {path: /srv/$1}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [$2]}]}]}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: $1}
spec: {accessModes: [ReadWriteOnce], storageClassName: local, volumeName: $1-data, resources: {requests: {storage: 1Gi}}}
Y
}

local_volume() {
  must "a bound volume is only on w1" bind_volume ledger w1
  must "another one is on w1 and m1" bind_volume mirror 'w1, m1'
  refuses 1 "remove stops for the first, and names its claim" "volume ledger-data of the claim default/ledger is only on w1" -- \
    hactl remove w1 --dry-run "${C[@]}"
  holds "and no other" test "$(grep -c 'of the claim' "$W/said")" = 1
  refuses 6 "a flag overrides that" "volume ledger-data" -- hactl remove w1 --allow-volume-loss --dry-run "${C[@]}"
  holds "the volumes are deleted" kubectl delete pvc/ledger pvc/mirror pv/ledger-data pv/mirror-data --timeout=120s
}

in_system() { kubectl -n kube-system "$@"; }
plan_upgrade() { hactl upgrade "v$LAB_NEXT" --binaries "$cache/$LAB_NEXT/bin" --dry-run "$@" "${C[@]}"; }
edit_dns() {   # paused, so that no pod changes
  in_system get deployment coredns -o json | jq -c '[{op: "replace", path: "/spec/template", value: .spec.template}]' >"$W/dns.json" &&
    in_system rollout pause deployment coredns &&
    in_system patch deployment coredns -p '{"spec": {"template": {"spec": {
      "nodeSelector": {"node-role.kubernetes.io/control-plane": ""},
      "volumes": [{"name": "zones", "configMap": {"name": "zones"}}],
      "containers": [{"name": "coredns", "image": "registry.example.com/coredns-with-plugins:v1",
        "volumeMounts": [{"name": "zones", "mountPath": "/zones"}]}]}}}}'
}
restore_dns() { in_system patch deployment coredns --type json -p "$(cat "$W/dns.json")" && in_system rollout resume deployment coredns; }
remove_proxy() {   # its pods stay, so that Services keep working
  in_system get daemonset kube-proxy -o json | jq 'del(.status, .metadata.uid, .metadata.resourceVersion)' >"$W/proxy.json" &&
    in_system delete daemonset kube-proxy --cascade=orphan --timeout=120s
}
proxies_are_owned() { in_system get pods -l k8s-app=kube-proxy -o json | jq -e '[.items[].metadata.ownerReferences[0].kind] == [range(4) | "DaemonSet"]'; }
restore_proxy() { in_system create -f - <"$W/proxy.json" && within 120 proxies_are_owned && in_system rollout status daemonset kube-proxy --timeout=120s; }
set_proxy_field() {
  in_system get configmap kubeadm-config -o json |
    jq --arg to "$1" '.data.ClusterConfiguration |= sub("\nproxy: [^\n]*"; "\nproxy: " + $to)' | in_system replace -f -
}

edited_addons() {
  refuses 6 "kubeadm's own addons do not stop an upgrade" -- plan_upgrade
  must "CoreDNS gets another image, a volume and a nodeSelector" edit_dns
  must "the DaemonSet kube-proxy is deleted" remove_proxy
  # --allow-pod-loss: the pods of kube-proxy have no owner now
  refuses 1 "upgrade names all of that" "was edited: image: registry.example.com/coredns-with-plugins" "was edited: .*nodeSelector" \
    "was edited: .*volumes" "no DaemonSet kube-proxy" "proxy: \{disabled: true\}" -- plan_upgrade --allow-pod-loss
  refuses 1 "--discard-edits does not bring kube-proxy back" "no DaemonSet kube-proxy" -- plan_upgrade --allow-pod-loss --discard-edits
  holds "kube-proxy is disabled, as the message advises" set_proxy_field '{disabled: true}'
  refuses 6 "then the upgrade can begin, and names what CoreDNS loses" "coredns loses image: " -- plan_upgrade --allow-pod-loss --discard-edits
  must "the configuration is restored" set_proxy_field '{}'
  must "kube-proxy is restored" restore_proxy
  must "CoreDNS is restored" restore_dns
}
