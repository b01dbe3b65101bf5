#!/bin/bash
# Workers reboot two at a time under a Deployment with a budget, and its Service keeps answering.
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
# shellcheck source-path=SCRIPTDIR source=service.sh
. "$TOP/tests/lab/service.sh"

# A pod serves until kube-proxy has dropped it.
deploy() {
  create_service && kubectl patch deployment hello -p '{"spec": {"replicas": 4, "template": {"spec": {"terminationGracePeriodSeconds": 6,
    "containers": [{"name": "hello", "readinessProbe": {"httpGet": {"path": "/health", "port": 8080}, "periodSeconds": 1},
    "lifecycle": {"preStop": {"sleep": {"seconds": 5}}}}]}}}}' && kubectl create pdb hello --selector app=hello --min-available 3 &&
    kubectl rollout status deployment hello --timeout 180s && ask_service m1 "http://$(service_address hello)/health"
}
ask_meanwhile() {
  lab ssh m1 "for _ in \$(seq 3000); do [ ! -e /run/enough ] || break
    curl -s -m 5 -o /dev/null -w '%{http_code}\n' http://$(service_address hello)/health; sleep 0.2; done" >"$W/answers"
}
most_at_once() { awk "/step 'drain' started/ && ++now > most { most = now } /step 'uncordon' changed/ { now-- } END { print most }" "$W/run"; }
all_answered() { sort "$W/answers" | uniq -c && [ "$(sort -u "$W/answers")" = 200 ]; }
is_clean() { lacks '"unschedulable"|hactl-next' kubectl get nodes -o json; }

fresh 1 4
sed -i '/^schedulable:/d' "$W/hactl.yaml"
must "apply makes a cluster" hactl apply "${C[@]}"
admin >/dev/null
must "four pods serve, and their budget allows one to be missing" deploy
ask_meanwhile &
asker=$!
holds "the workers reboot" hactl restart workers --reboot --max-unavailable 2 --log-file "$W/run" "${C[@]}"
cat "$W/said"
lab ssh m1 touch /run/enough && wait $asker
holds "two at a time" test "$(most_at_once)" = 2
holds "no request to the Service has failed" all_answered
cat "$W/said"
holds "no cordon and no taint is left" is_clean
printf -- '---\napiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\nmaxPods: 77\n' >>"$LAB_RUN/kubeadm.yaml"
holds "a setting reaches them in a window" hactl apply --reconfigure --max-unavailable 75% "${C[@]}"
holds "diff is empty" hactl diff "${C[@]}"
lab kill w4
holds "--skip continues without a worker that is off" hactl restart workers --skip w4 --max-unavailable 3 "${C[@]}"
