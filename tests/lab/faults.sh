# shellcheck shell=bash disable=SC2016,SC2034,SC2154
# The faults of scenario-repair.sh, for 3 + 1 nodes. Numbers name the public reports that they come from.
#   row NAME CODE WHO NODE COMMAND
# WHO is 'repair', or 'advice' if repair must end with status 7 and print the step. With '-' as NODE, COMMAND runs here.
K=/etc/kubernetes M=/etc/kubernetes/manifests L=/var/lib/kubelet
AGAIN='systemctl restart kubelet'

add_flag() { echo "sed -i 's#^\\( *\\)- $1\$#&\\n\\1- $2#' $M/$1.yaml"; }

# ---- etcd

member_dir() { echo "$LAB_RUN/nodes/$1/disk/etcd/member"; }
revert_disk() {
  lead "$(another "$1")" && cp -a "$(member_dir "$1")" "$W/member" && sleep 3 && lab kill "$1" &&
    rm -r "$(member_dir "$1")" && mv "$W/member" "$(member_dir "$1")" && lab boot "$1"
}
zero_database() {
  local db n
  for n; do
    db=$(member_dir "$n")/snap/db
    lab kill "$n" && dd if=/dev/zero of="$db" bs=4096 seek=2 count=$(($(stat -c %s "$db") / 4096 - 2)) conv=notrunc status=none && lab boot "$n" || return
  done
}
raise_alarm() {
  lab ssh m1 "cd $K/pki/etcd && curl -fsS --cacert ca.crt --cert server.crt --key server.key https://127.0.0.1:2379/v3/maintenance/alarm \
    -d '{\"action\":\"ACTIVATE\",\"alarm\":\"NOSPACE\",\"memberID\":\"$(printf %u "0x$(member m1 | cut -d ' ' -f 1)")\"}'"
}
row member-reverted etcd-member-damaged repair - 'revert_disk m3'   # etcd#13509
row database-zeroed etcd-member-damaged repair - 'zero_database m2'   # etcd#10722
row first-member-emptied etcd-member-damaged repair m1 "rm -r /var/lib/etcd/member; pkill -KILL -x etcd; $AGAIN"
# Follows the row above, which has left that flag.
row first-member-alone etcd-member-damaged repair m1 "sed -i 's/--initial-cluster-state.*/--initial-cluster-token=new/; s#\(--initial-cluster=\).*\(m1=[^,]*\).*#\1\2#' $M/etcd.yaml
  rm -r /var/lib/etcd/member; pkill -KILL -x 'etcd|kube-apiserver'; $AGAIN; until curl -sf 127.0.0.1:2381/health; do sleep 1; done"
row member-removed etcd-member-damaged repair - 'etcdctl m1 member remove "$(member m3 | cut -d " " -f 1)"'
row etcd-alarm etcd-full repair - raise_alarm
row etcd-nospace etcd-full repair m3 "$(add_flag etcd --quota-backend-bytes=1048576)"   # etcd#11309
row etcd-key-deleted file-damaged repair m2 "rm $K/pki/etcd/peer.key; pkill -KILL -x etcd"
copy_certificates() { lab ssh m1 "tar -cC $K/pki/etcd peer.crt peer.key server.crt server.key" | lab ssh m3 "tar -xC $K/pki/etcd; pkill -KILL -x 'etcd|kube-apiserver'; $AGAIN"; }
row etcd-certificates-copied certificate-misnamed repair - copy_certificates   # etcd#15949

# ---- the control plane

row apiserver-cert-expired certificate-expired repair m2 "cd $K/pki && openssl x509 -in apiserver.crt -x509toreq -key apiserver.key -copy_extensions copy |
  openssl x509 -req -copy_extensions copy -CA ca.crt -CAkey ca.key -set_serial 4242 -days -1 -out new && mv new apiserver.crt && pkill -KILL -x kube-apiserver"   # kubeadm#581
row apiserver-audit-edit manifest-differs repair m1 "$(add_flag kube-apiserver --audit-policy-file=/root/audit.yaml)"   # website#9760
row manifest-deleted manifest-damaged repair m3 "rm $M/kube-scheduler.yaml"
row manifest-backup manifest-copied repair m2 "cp $M/kube-scheduler.yaml $M/kube-scheduler.yaml.bak"
row kubeconfig-emptied file-damaged repair m3 ": >$K/controller-manager.conf; pkill -KILL -f '^[^ ]*kube-controller-manager'"
row node-object-deleted not-listed repair - 'kubectl delete node m3'   # OpenShift's RFE-2971
# The real leader gives up, and waits for an hour. Needs work that it would have done long ago.
take_lease() {
  kubectl -n kube-system patch lease "$1" --type merge -p "{\"spec\":{\"holderIdentity\":\"m2_0\",\"leaseDurationSeconds\":3600,
    \"acquireTime\":\"2020-01-01T00:00:00.000000Z\",\"renewTime\":\"$(date -ud '1 hour' +%FT%T.%6NZ)\"}}" && sleep 15
}
row scheduler-idle scheduler-idle repair - 'take_lease kube-scheduler && kubectl run waits --image "$(pause_image)"'
row controllers-idle controller-manager-idle repair - 'take_lease kube-controller-manager &&
  kubectl -n kube-system delete pod -l k8s-app=kube-proxy --field-selector spec.nodeName=w1'
row keepalived-masked keepalived-stopped repair m2 'systemctl mask --now keepalived'

# ---- a node

leak_addresses() {
  lab ssh w1 'mkdir -p /var/lib/cni/networks/lab && cd /var/lib/cni/networks/lab &&
    for i in $(seq 2 254); do [ -e 172.16.51.$i ] || printf "%064x\r\neth0" $i >172.16.51.$i; done'
}
row kubelet-disabled kubelet-stopped repair w1 'systemctl disable --now kubelet'
row kubelet-certificate-lost kubelet-certificate-missing repair w1 "rm $L/pki/kubelet-client*; $AGAIN"   # kubernetes#69973
row kubelet-config-deleted kubelet-file-damaged repair w1 "rm $L/config.yaml; $AGAIN"
row kubelet-conf-emptied kubelet-file-damaged repair w1 ": >$K/kubelet.conf; $AGAIN"
row kubelet-removed-flag kubelet-option-unknown repair w1 "sed -i 's/^KUBELET_KUBEADM_ARGS=\"/&--network-plugin=cni /' $L/kubeadm-flags.env; $AGAIN"   # kubeone#2123
row kubelet-checkpoint kubelet-checkpoint-damaged repair w1 "echo '{' >$L/cpu_manager_state; $AGAIN"
row worker-ca-deleted file-damaged repair w1 "rm $K/pki/ca.crt; $AGAIN"
row containerd-stopped runtime-down repair w1 'systemctl disable --now containerd'
row cri-disabled runtime-config-unfit repair w1 \
  "sed -i '/^disabled_plugins/d; 1i disabled_plugins = [\"io.containerd.grpc.v1.cri\"]' /etc/containerd/config.toml; systemctl restart containerd kubelet"   # containerd#4581
row ip-forward-off ip-forward-off repair w1 'echo 0 >/proc/sys/net/ipv4/ip_forward'   # kubespray#747
row hostname-changed host-name-changed repair w1 "hostname w1-renamed; $AGAIN"   # kubeadm#144
row pod-ips-leaked pod-addresses-leaked repair - leak_addresses   # kubernetes#57280
FREEZE_PROXY='pkill -STOP -x kube-proxy && iptables -t nat -F KUBE-SERVICES'
row proxy-frozen services-down repair w1 "$FREEZE_PROXY"
row forward-policy forwarding-dropped advice w1 'iptables -P FORWARD DROP'   # kubernetes#108718

# ---- objects

system() { kubectl -n kube-system "$@"; }
misdirect_proxy() {
  system get configmap kube-proxy -o yaml | sed -E 's#(server: https://[^:]+):[0-9]+#\1:6449#' | system replace -f - && system delete pod -l k8s-app=kube-proxy
}
add_webhook() {
  kubectl apply -f - <<Y
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: policy}
webhooks:
  - name: validate.policy.example
    admissionReviewVersions: [v1]
    sideEffects: None
    failurePolicy: Fail
    clientConfig: {service: {namespace: policy, name: policy}}
    namespaceSelector: {matchExpressions: [{key: kubernetes.io/metadata.name, operator: NotIn, values: [kube-system]}]}
    rules: [{apiGroups: [''], apiVersions: [v1], operations: [CREATE], resources: [pods]}]
Y
}
row kube-proxy-stale-endpoint kube-proxy-endpoint-dead advice - misdirect_proxy   # kubeadm#905
row kube-proxy-deleted kube-proxy-missing repair - 'system delete daemonset kube-proxy'
row kube-proxy-unbound addon-forbidden repair - 'kubectl delete clusterrolebinding kubeadm:node-proxier'
row coredns-scaled-down dns-scaled-down advice - 'system delete daemonset hactl-coredns && system scale deployment coredns --replicas 0'
row coredns-deleted dns-missing repair - 'system delete --ignore-not-found deployment/coredns daemonset/hactl-coredns'
row webhook-without-pods webhook-down advice - add_webhook   # kyverno#16177
