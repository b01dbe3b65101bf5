#!/bin/bash
# Clusters that an upgrade would break: each time it names what is wrong before anything changes, or stops at the
# first node, and the API stays. The upgrade is also killed after ten of its steps, and its node loses power while
# its control plane changes. In the end the same command upgrades the cluster.
# LAB_K8S is the release it begins with, LAB_NEXT the one it gets.
#   scenario-upgrade.sh [STAGE...]
upgrades=yes
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
# shellcheck source-path=SCRIPTDIR source=expire.sh
. "$TOP/tests/lab/expire.sh"
choose_stages 'refusals rollout' "$@"

NEXT=$LAB_NEXT
new=$cache/$NEXT
# The nodes have all images already: copying them all takes minutes on a small machine.
mkdir "$W/images"
ln -s "$new/images/coredns.tar" "$W/images/"
U=("v$NEXT" --binaries "$new/bin" --images "$W/images" "${C[@]}")

# all_run VERSION: every kubelet reports it, and every pod of the control planes has its image.
all_run() {
  local n
  kubectl get nodes --no-headers >"$W/nodes" && cat "$W/nodes" && [ "$(grep -c " Ready .* v$1 *$" "$W/nodes")" = 5 ] || return
  for n in m1 m2 m3; do
    [ "$(lab ssh $n "grep -h 'image: .*/kube-.*:v$1$' /etc/kubernetes/manifests/*" | wc -l)" = 3 ] || return
  done
}
# begun_on: sets node to the one whose control plane changes
begun_on() { for node in m1 m2 m3; do ! lab ssh $node "ls /var/lib/hactl/upgrading" || return 0; done; return 1; }
# step_done STEPS: the upgrade has finished such a step, and has not been killed after that one before.
step_done() { grep -oE "[mw][0-9]: step '($1)' changed" "$W/killed.log" | grep -m 1 -vxFf "$W/steps"; }
unchanged() { "$@" 2>&1 | tee "$W/again" && grep -q "all nodes already run v$NEXT" "$W/again"; }
kills() {   # kills STEPS NUMBER...: with one node at a time, so that each run leaves steps for the next
  local i
  for i in "${@:2}"; do
    holds "it is killed after a step, $i of 10" killed_when "step_done '$1'" upgrade --parallel 1 "${U[@]}"
    tee -a "$W/steps" <"$W/last" | sed 's/^/      | /'
  done
}
: >"$W/steps"

versions() {
  kubectl get nodes -o jsonpath='{range .items[*]}{.metadata.name} {.status.nodeInfo.kubeletVersion}{"\n"}{end}'
  for n in m1 m2 m3; do lab ssh $n "grep -h 'image:' /etc/kubernetes/manifests/*"; done
}
# stops STATUS SENTENCE REGEX...: the upgrade does, and no version has changed.
stops() {
  refuses "$@" -- hactl upgrade "${U[@]}"
  versions | cmp -s - "$W/versions" || { fail "  and changes nothing"; exit; }
}

# ---- found before anything changes
cm() { kubectl -n kube-system get configmap kubeadm-config -o yaml; }
etcd() { lab ssh m1 "cd /etc/kubernetes/pki/etcd && ETCDCTL_API=3 etcdctl --cacert ca.crt --cert server.crt --key server.key $*"; }
# webhook NAME RESOURCE: one that does not answer is asked before such an object is created.
webhook() {
  kubectl apply -f - >/dev/null <<K
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: $1}
webhooks:
- name: $1.example.com
  clientConfig: {url: "https://127.0.0.1:1/"}
  rules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [$2]}]
  sideEffects: None
  admissionReviewVersions: [v1]
K
}
settings() { kubectl -n kube-system get "$(kubectl -n kube-system get configmap -o name | grep kubelet-config)" -o yaml; }
memory() { kubectl -n kube-system set resources deployment coredns --limits=memory="$1" >/dev/null; }
has_expired() { op openssl s_client -connect "$(address "$sick"):6443" </dev/null &>"$W/handshake"; grep "has expired" "$W/handshake"; }
is_valid() { ! has_expired; }
servers() { local n; for n in m1 m2 m3; do lab ssh $n "pgrep -lx 'etcd|kube-apiserver'"; done; }
same_servers() { servers | diff "$W/servers" - && [ "$(wc -l <"$W/servers")" = 6 ]; }
# Without a probe: beside five nodes that receive programs, two cores are too few to answer it in time.
stage_refusals() {
  servers >"$W/servers"
  cm >"$W/cm.yaml"
  if [ "${K8S%.*}" != "${NEXT%.*}" ]; then   # options only go with a minor release
    sed 's/^\(  *\)kind: ClusterConfiguration/&\n\1featureGates: {EtcdLearnerMode: true}/' "$W/cm.yaml" | kubectl replace -f - >/dev/null
    stops 1 "a feature gate that kubeadm does not know any more" "EtcdLearnerMode.* 1\.33"
    kubectl replace --force -f "$W/cm.yaml" >/dev/null

    lab ssh w1 "echo KUBELET_EXTRA_ARGS=--cloud-config= >/etc/default/kubelet; systemctl restart kubelet"
    stops 1 "a flag that the new kubelet does not know" "w1: the kubelet has the option --cloud-config"
    lab ssh w1 "rm /etc/default/kubelet; systemctl restart kubelet"
  fi

  lab ssh m2 "cp /etc/kubernetes/manifests/kube-scheduler.yaml /root; sed -i 's/^\( *\)- --leader-elect=true/&\n\1- --v=3/' /etc/kubernetes/manifests/kube-scheduler.yaml"
  stops 1 "a manifest that was edited by hand" "m2: the manifest of kube-scheduler was edited, .*--v=3"
  refuses 1 "which the plan shows as a diff" '^ *--- m2:/etc/kubernetes/manifests/kube-scheduler' '^ *- +- "--v=3"' -- hactl upgrade --plan "${U[@]}"
  lab ssh m2 "mv /root/kube-scheduler.yaml /etc/kubernetes/manifests/"

  learner=$(etcd member add late --learner --peer-urls=https://10.230.255.99:2380 | sed -n 's/^Member *\([0-9a-f]*\) added.*/\1/p')
  stops 7 "an etcd member that is a learner" "10\.230\.255\.99:2380 is still a learner"
  etcd member remove "$learner" >/dev/null

  lab ssh m3 "cp -a /etc/kubernetes /run/k && mount -t tmpfs -o size=1m,mode=755 full /etc/kubernetes && cp -a /run/k/. /etc/kubernetes/"
  stops 1 "a full disk" "m3: the disk of /etc/kubernetes has 0 MB left, and the upgrade needs 1 MB"
  lab ssh m3 "umount -l /etc/kubernetes; rm -rf /run/k"

  cat >"$W/work.yaml" <<K
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 1
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: c, image: "$image", imagePullPolicy: Never}], nodeName: w1}
---
apiVersion: $(kubectl api-versions | grep -m 1 ^policy/)
kind: PodDisruptionBudget
metadata: {name: web}
spec: {minAvailable: 1, selector: {matchLabels: {app: web}}}
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 443}]}
K
  kubectl apply -f "$W/work.yaml" >/dev/null
  within 60 kubectl wait --for=condition=Available deployment/web --timeout=1s
  stops 1 "a budget that forbids to drain a node" "w1: .*pod default/web-.* cannot be evicted: .*budget"
  lab ssh w2 "echo 'maxPods: 200' >>/var/lib/kubelet/config.yaml"
  refuses 1 "the plan names it together with other problems" "w1: .*cannot be evicted" "w2: .*maxPods" -- hactl upgrade --plan "${U[@]}"
  lab ssh w2 "sed -i /maxPods/d /var/lib/kubelet/config.yaml"
  kubectl delete pdb web >/dev/null
  webhook evictions pods/eviction
  stops 1 "a webhook that forbids to drain a node" 'w1: .*pod default/web-.* cannot be evicted: .*webhook "evictions'
  kubectl delete validatingwebhookconfiguration evictions >/dev/null
  kubectl delete -f "$W/work.yaml" --ignore-not-found >/dev/null

  webhook pods pods
  stops 1 "a webhook that forbids new pods" 'kube-system.*webhook "pods'
  kubectl delete validatingwebhookconfiguration pods >/dev/null

  mkdir "$W/bin"
  ln -s "$new"/bin/* "$W/bin/"
  ln -sf "$cache/$K8S/bin/kubeadm" "$W/bin/kubeadm"
  refuses 5 "a program of the wrong release" "m1[:,] .*the new kubeadm is v$K8S, not v$NEXT" -- hactl upgrade "v$NEXT" --binaries "$W/bin" "${C[@]}"

  kills 'programs|images' 1 2 3 4 5

  for option in "feature-gates Gone=true: unrecognized feature gate: Gone" "gone 1: unknown flag: --gone"; do
    read -r name value error <<<"$option"
    args="{$name: '${value%:}'}"
    ! grep -q kubeadm.k8s.io/v1beta4 "$W/cm.yaml" || args="[{name: $name, value: '${value%:}'}]"
    sed "s/^    scheduler: {}/    scheduler: {extraArgs: $args}/" "$W/cm.yaml" | kubectl replace --force -f - >/dev/null
    stops 1 "an option that only the new scheduler can judge" "the new release does not start with .*: kube-scheduler: .*$error"
  done
  kubectl replace --force -f "$W/cm.yaml" >/dev/null

  settings >"$W/settings.yaml"
  sed "s/^    kind: KubeletConfiguration/&\n    featureGates:\n      GoneToo: true/" "$W/settings.yaml" | kubectl replace --force -f - >/dev/null
  stops 1 "a feature gate that the new kubelet does not know" "kubelet: .*unrecognized feature gate: GoneToo"
  kubectl replace --force -f "$W/settings.yaml" >/dev/null

  lab ssh w1 "echo 'maxPods: 200' >>/var/lib/kubelet/config.yaml"
  stops 1 "settings of a kubelet that were edited" "w1: /var/lib/kubelet/config.yaml differs .*'maxPods: 200'"
  lab ssh w1 "sed -i /maxPods/d /var/lib/kubelet/config.yaml"

  kubectl -n kube-system rollout pause deployment coredns >/dev/null   # new pods would take the processors that all hosts share
  memory 512Mi
  stops 1 "a Deployment of DNS that was edited" "coredns .*was edited: resources.limits.memory: 512Mi"
  memory 170Mi
  kubectl -n kube-system rollout resume deployment coredns >/dev/null

  # a client that came to the VIP would be refused
  sick=$(another "$(holder)")
  expire_api "$sick"
  must "an API server shows a certificate that has expired" within 70 has_expired   # 1.20 reads it once a minute
  stops 7 "a certificate that has expired" "$sick: .*certificate .*has expired; run .hactl certs renew"
  restore_api "$sick"

  lab kill w1
  stops 4 "a node that is off" "w1.*(connect|reach|answer)"
  lab boot w1
  within 70 is_valid
  within 60 nodes_ready 5

  for n in m1 m2 m3; do lab ssh $n "ctr -n k8s.io images rm \$(ctr -n k8s.io images ls -q | grep kube-apiserver:v$NEXT)" >/dev/null; done
  stops 5 "an image that cannot be pulled" "m[123]: cannot pull images; .*kube-apiserver:v$NEXT"

  # without a kubelet, etcd does not start again
  lab ssh m2 "systemctl stop kubelet; sed -i 's/^\( *\)- --name=.*/&\n\1- --quota-backend-bytes=8589934592/' /etc/kubernetes/manifests/etcd.yaml"
  stops 1 "an option of etcd that was added by hand" "m2: the manifest of etcd was edited, .*--quota-backend-bytes=8589934592"
  lab ssh m2 "sed -i '/quota-backend-bytes/d; s#path: /var/lib/etcd#&-restored#' /etc/kubernetes/manifests/etcd.yaml"
  stops 1 "etcd's data in another directory" "m2: kubeadm would start etcd with the data in /var/lib/etcd,"
  lab ssh m2 "sed -i s/-restored// /etc/kubernetes/manifests/etcd.yaml; systemctl start kubelet"
  within 60 nodes_ready 5

  holds "no API server or etcd member was restarted" same_servers
}

# ---- seen at the first node only
saved() { saved_before upgrade "${C[@]}" | grep .; }
stage_rollout() {
  ln -s "$new/images/kube-apiserver.tar" "$W/images/"
  key=/etc/kubernetes/pki/etcd/server.key
  for n in m1 m2 m3; do lab ssh $n "mount --bind -o ro $key $key"; done
  U+=(--skip-etcd-patch)
  stops 7 "a key cannot be replaced, and the node goes back" "m[123]: .*server.key.*busy" "restored the node" "the API was always reachable$"
  unset 'U[-1]'
  watch   # all files are copied now
  from=$(now)
  for n in m1 m2 m3; do lab ssh $n "umount $key"; done
  holds "with the image, the same command upgrades one node and pauses" hactl upgrade "${U[@]}" --pause-after first
  sed 's/^/      | /' "$W/said" | tail -4
  refuses 0 "status names the nodes that are left" "upgrade to v$NEXT is not complete .control planes left: m., m.; kubelets left: .*w1, w2" -- hactl status "${C[@]}"
  refuses 6 "mixed versions are named" "w1.*: would go from v$K8S to v$NEXT" -- hactl upgrade --plan "${U[@]}"

  # interrupted
  holds "it is killed while a control plane changes" killed_when begun_on upgrade "${U[@]}"
  lab kill "$node"
  lab boot "$node"
  within 60 lab ssh "$node" true
  kills 'yield-vip|upgrade|upgrade-kubelet|drain' 6 7 8 9 10

  for n in w1 w2; do lab ssh $n "echo KUBELET_EXTRA_ARGS=--no-such-flag >/etc/default/kubelet"; done
  refuses 5 "a kubelet that does not come back" "w1: .*the kubelet does not run; likely cause: .*no-such-flag" -- hactl upgrade "${U[@]}"
  holds "and the next node keeps its own" lab ssh w2 "systemctl is-active kubelet && kubelet --version | grep 'v$K8S$'"
  for n in w1 w2; do lab ssh $n "rm /etc/default/kubelet; systemctl -q is-active kubelet || systemctl restart kubelet"; done

  refuses 5 "it stops after a node when --check fails there" "w[12]: .*--check.*the shop is down" -- \
    hactl upgrade "${U[@]}" --check "mkdir $W/checked 2>/dev/null || { echo the shop is down >&2; exit 1; }"
  holds "the same command upgrades the cluster" hactl upgrade "${U[@]}"
  sed 's/^/      | /' "$W/said" | tee "$W/ended" | tail -3
  holds "and ends with the test, although no node was left" grep 'ended the test with pods' "$W/ended"
  gone_since "$from"   # sets total
  watch_end
  holds "the API was unreachable for 500 ms at most" no_more "$total" 500
  holds "and never gone altogether" no_more "$silent" 1000
  holds "etcd's state before it is saved" saved
  holds "all nodes are Ready with $NEXT" all_run "$NEXT"
  fingerprint >"$W/before"
  begun=$(date +%s%N)
  holds "another upgrade does nothing" unchanged hactl upgrade "${U[@]}"
  echo "      in $((($(date +%s%N) - begun) / 1000000)) ms"
  fingerprint >"$W/after"
  holds "and touches no file" cmp "$W/before" "$W/after"
  holds "status finds the cluster healthy" hactl status "${C[@]}"
}

fresh 3 2
must "apply makes a cluster of $K8S" hactl apply "${C[@]}"
must "which clients use" admin
image=$(lab ssh w1 "ctr -n k8s.io images ls -q" | grep -m1 'pause:')
refuses 6 "a dry run shows what would change" 'm1.*: would upgrade the control plane' 'w1.*: would upgrade the kubelet' -- hactl upgrade --dry-run "${U[@]}"
refuses 3 "a minor release cannot be left out" 'upgrade to a release of v1\.[0-9]+ first' -- hactl upgrade v1.36.0 "${C[@]}"
refuses 1 "nodes without the new kubeadm are named" "m2.*: kubeadm is v$K8S, not v$NEXT" -- hactl upgrade "v$NEXT" "${C[@]}"
sed "\$a kubernetesVersion: v$NEXT" "$W/hactl.yaml" >"$W/next.yaml"
refuses 6 "apply does not upgrade, and names the command that does" "run 'hactl upgrade v$NEXT'" -- hactl apply --config "$W/next.yaml"

versions >"$W/versions"
run_stages
