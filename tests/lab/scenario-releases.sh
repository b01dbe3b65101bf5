#!/bin/bash
# One `upgrade --install` takes three bare hosts from LAB_K8S to LAB_NEXT while a client writes. LAB_KUBERNETES has the
# releases on the way, and their etcd. Without these variables, it goes from 1.33 to 1.34.
upgrades=yes
export LAB_SSH_TIMEOUT=20
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
ETCD=$("$(lab etcd)/etcd" --version | sed -n 's/^etcd Version: //p')

# Creates ConfigMaps through the VIP, and prints each one that the API has acknowledged.
write_all() {
  exec_op python3 -c '
import http.client, itertools, ssl, sys, time
context = ssl._create_unverified_context(certfile=sys.argv[1])
api = http.client.HTTPSConnection(sys.argv[2], 6443, timeout=5, context=context)
for n in itertools.count():
    try:
        api.request("POST", "/api/v1/namespaces/default/configmaps", """{"metadata":{"name":"write-%d"}}""" % n)
        answer = api.getresponse()
        if answer.status == 201:
            print(f"configmap/write-{n}", flush=True)
        answer.read()
    except (OSError, http.client.HTTPException):
        api.close()
    time.sleep(0.2)' "$W/client.pem" $VIP
}
count_written() { wc -l <"$W/written"; }
has_more_than() { [ "$(count_written)" -gt "$1" ]; }
list_lost() {   # list_lost NODE: what its API server lacks
  kubectl --server "https://$(address "$1"):6443" get configmaps -o name >"$W/there" && { grep -vxFf "$W/there" "$W/written" || [ $? = 1 ]; }
}
members_run() { etcdctl m1 endpoint status --cluster -w json | jq -e --arg v "$1" '[.[].Status.version] | debug == [$v, $v, $v]'; }
all_run() {   # all_run VERSION: 3 kubelets, and 3 programs on each node
  kubectl get nodes -o json | jq -e --arg v "$1" '[.items[].status.nodeInfo.kubeletVersion] | debug == [$v, $v, $v]' &&
    kubectl -n kube-system get pods -l tier=control-plane -o json | jq -e --arg v ":$1" '[.items[].spec.containers[].image | select(endswith($v))] | length == 9'
}
healthy() { hactl status -o json "${C[@]}" | jq -e '({problems, unfinished} | debug | empty), .healthy and .unfinished == [] and .etcd.voting == 3'; }

fresh --bare 3
must "apply makes a cluster of $K8S" hactl apply --install "${C[@]}"
must "the operator may write" admin
write_all >"$W/written" &
writer=$!
must "a client writes" within 30 has_more_than 0

must "one command upgrades to $LAB_NEXT" hactl upgrade --install "${LAB_NEXT%.*}" "${C[@]}"
show
holds "the client still writes" within 30 has_more_than "$(count_written)"
{ kill $writer; wait $writer; } 2>/dev/null
echo "      $(count_written) of $(($(sed -n '$s/.*-//p' "$W/written") + 1)) writes were acknowledged"

for n in m1 m2 m3; do holds "$n has every acknowledged write" prints_nothing list_lost $n; done
give_etcdctl m1
holds "all etcd members run $ETCD" members_run "$ETCD"
holds "all kubelets and control planes run $LAB_NEXT" within 120 all_run "v$LAB_NEXT"
holds "status finds the cluster healthy" within 120 healthy
