#!/bin/bash
# Hosts with only systemd and sshd become a cluster with working pods. Bad input is refused before anything changes, a
# power cut during the installation is survived, and `hactl verify` names each broken link.
#   scenario-bare.sh [refusals|proxy|power|failover|links|addons...]     only these parts
# shellcheck source-path=SCRIPTDIR source=lib.sh
# shellcheck disable=SC2016 # another shell or awk expands it
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
parts=" ${*:-refusals proxy power failover links addons} "
part() { [[ $parts != *" $1 "* ]] || "$1"; }

with() { sed "$1" "$W/hactl.yaml" >"$W/other.yaml" && hactl "${@:2}" --config "$W/other.yaml"; }   # with SED COMMAND...
state() { local n; for n in $(everyone); do lab ssh "$n" 'find /etc /usr/bin /var/lib/dpkg /var/lib/apt -type f -printf "%p %T@\n" | sort | cksum' || return; done; }
new_key() {   # new_key FILE END
  local -x GNUPGHOME=$W/gnupg.$1
  install -d -m 700 "$GNUPGHOME"
  gpg --faked-system-time 20240101T000000 --batch --passphrase '' --quick-gen-key another ed25519 sign "$2" && gpg --export >"$W/$1"
  gpgconf --kill gpg-agent
} 2>/dev/null

refusals() {
  local kubernetes='/^  kubernetes:/'
  state >"$W/before"
  refuses 6 "a dry run shows all" "would install kubeadm kubelet kubectl cri-tools of v$K8S" 'would install containerd.io keepalived' \
    'would add the source' 'would install the network plugin' -- hactl apply --install --dry-run "${C[@]}"
  refuses 1 "without --install" 'kubeadm is not installed' -- hactl apply "${C[@]}"
  refuses 1 "a version that the mirror lacks" "has no kubeadm v${K8S%.*}.99; the nearest is v$K8S" -- \
    with "\$a kubernetesVersion: v${K8S%.*}.99" apply --install
  refuses 1 "a key that is not the publisher's" "does not match the publisher's" -- with "${kubernetes}s/, key: .*}/}/" apply --install
  new_key ended 1d && new_key other never
  refuses 1 "a key that has expired" 'expired on 2024-01-0' -- with "${kubernetes}s#key: .*}#key: $W/ended}#" apply --install
  refuses 1 "a key that has not signed the packages" 'NO_PUBKEY|Missing key' -- with "${kubernetes}s#key: .*}#key: $W/other}#" apply --install
  exec_op python3 -c 'import http.server as h
class Refuses(h.BaseHTTPRequestHandler):
    def do_GET(self): self.send_error(403)
h.ThreadingHTTPServer(("", 8403), Refuses).serve_forever()' 2>/dev/null &
  disown   # it ends with the laboratory
  refuses 1 "a mirror that answers 403" '8403.*403 +Forbidden' -- with "/^  containerd:/s#255.2'#255.1:8403'#" apply --install
  refuses 3 "a manifest with a wrong checksum" 'plugin.yaml has the checksum' -- \
    with "/^networkPlugin/s/}/, sha256: '$(printf %064d 0)'}/" apply --install
  lab ssh w1 'mount -t tmpfs -o size=50m none /var'
  refuses 1 "a full disk on one node" 'w1: the packages need [0-9]+ MB' -- hactl apply --install "${C[@]}"
  lab ssh w1 'umount -l /var; mkdir -p /etc/cni/net.d; touch /etc/cni/net.d/87-podman.conflist'
  refuses 1 "a second plugin" 'w1: has another network plugin.*87-podman' -- hactl apply --install "${C[@]}"
  lab ssh w1 'rm -r /etc/cni'
  holds "nothing has changed" same_as "$W/before" state
}

# The mirror has a name that only the proxy knows.
proxy() {
  exec_op python3 -c 'import base64, http.server as h, urllib.request as u
class Proxy(h.BaseHTTPRequestHandler):
    def do_GET(self):
        if self.headers["Proxy-Authorization"] != "Basic " + base64.b64encode(b"me:hunter2").decode():
            return self.send_error(407)
        try:
            body = u.build_opener(u.ProxyHandler({})).open(self.path.replace("hidden.lab", "10.230.255.2")).read()
        except u.HTTPError as e:
            return self.send_error(e.code)
        self.send_response(200), self.send_header("Content-Length", len(body)), self.end_headers(), self.wfile.write(body)
h.ThreadingHTTPServer(("", 3128), Proxy).serve_forever()' 2>/dev/null &
  disown
  within 30 op curl -so /dev/null http://10.230.255.1:3128
  echo http://me:hunter2@10.230.255.1:3128 >"$W/proxy"
  refuses 6 "nodes read a source through a proxy with a password" 'would add the source http://hidden.lab' 'with the proxy' -- \
    with "/^  kubernetes:/s/10.230.255.2/hidden.lab/; \$a proxy: {urlFile: $W/proxy}" apply --install --dry-run
  holds "    which is in no log" eval '! grep -r hunter2 "$W/home"'
}

power() {
  local run
  exec_op "$HACTL" apply --install "${C[@]}" </dev/null >"$W/run" 2>&1 &
  run=$!
  must "m2 unpacks the kubelet" within 200 lab ssh m2 grep -q "'install kubelet'" /var/log/dpkg.log
  lab kill m2
  { kill -KILL $run; wait $run; } 2>/dev/null
  lab boot m2
  holds "and loses power before it has finished" lab ssh m2 test -e /var/lib/hactl/installing
}

failover() {
  local dead
  dead=$(holder)
  holds "the Deployment of CoreDNS runs on two nodes" eval '[ "$(kubectl -n kube-system get pods -l k8s-app=kube-dns,\!hactl-coredns -o custom-columns=:spec.nodeName --no-headers | sort -u | wc -l)" = 2 ]'
  lab kill "$dead"
  refuses 7 "the holder is dead: verify names it, and the rest works" "$dead: was not tested" 'pods reach each other' 'DNS answers' 'logs work' -- hactl verify "${C[@]}"
  lab boot "$dead"
  holds "verify passes when it is back" within 180 hactl verify "${C[@]}"
}

names() { refuses 7 "verify names $1" "${@:2}" -- hactl verify "${C[@]}"; }
links() {
  local rule n
  lab ssh w1 pkill -STOP -x kube-proxy
  names "a kube-proxy that does not sync" 'problem: w1: .*kube-proxy does not sync'
  lab ssh w1 pkill -CONT -x kube-proxy

  rule="FORWARD -s $(kubectl get node m1 -o 'jsonpath={.spec.podCIDR}') -j DROP"
  lab ssh w1 "iptables -I $rule"
  names "a firewall between two nodes" 'm1: its pods cannot reach those on w1$' 'w1: its pods cannot reach those on m1$' 'firewall'
  lab ssh w1 "iptables -D $rule"

  lab ssh m1 "cd /etc/kubernetes/pki && cp apiserver-kubelet-client.crt /root && openssl req -new -key apiserver-kubelet-client.key -subj /CN=nobody |
    openssl x509 -req -CA ca.crt -CAkey ca.key -out apiserver-kubelet-client.crt; pkill -x kube-apiserver" 2>/dev/null
  sleep 5 && within 90 answers "$(address m1)"
  names "logs that are forbidden" 'm1: its API server cannot read logs.*forbids'
  lab ssh m1 cp /root/apiserver-kubelet-client.crt /etc/kubernetes/pki

  kubectl -n kube-system delete daemonset lab-plugin >/dev/null
  lab ssh w1 'sleep 2; rm /etc/cni/net.d/*'
  within 60 eval '! nodes_ready 4'
  names "a node without a plugin" 'w1: cannot start pods: no network plugin'
  holds "and has left nothing" lacks hactl-verify kubectl get pods,services -A
  refuses 1 "a plugin beside the files of another one is refused" 'm1.*has another network plugin' -- hactl apply "${C[@]}"
  for n in m1 m2 m3; do lab ssh $n 'rm /etc/cni/net.d/*'; done
  must "the API server starts with its own certificate" hactl restart m1 "${C[@]}"
  holds "apply brings the plugin back, and verifies it" eval 'hactl apply "${C[@]}" 2>&1 | grep "ended the test with pods"'
}

addons() {
  local with_addon="\$a addons: [{name: extra, manifest: $W/addon.yaml, namespace: extra}]"
  cat >"$W/addon.yaml" <<'K'
apiVersion: example.com/v1
kind: Thing
metadata: {name: one}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: things.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Thing, plural: things}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
---
{apiVersion: v1, kind: Service, metadata: {name: wrong}, spec: {ports: [{port: 70000}]}}
K
  refuses 5 "a document that the API refuses is named" 'applied 3 of its 4 objects, but not: Service wrong' 70000 -- with "$with_addon" apply
  sed -i 's/70000/80/; s/^metadata: {name: one}/&\ntypo: 1/' "$W/addon.yaml"
  refuses 5 "and so is an unknown field" 'not: Thing one' typo -- with "$with_addon" apply
  sed -i /^typo/d "$W/addon.yaml"
  holds "the corrected addon is installed" eval 'with "$with_addon" apply && kubectl -n extra get thing/one service/wrong'
  holds "a second apply changes nothing" with "$with_addon" apply --install --dry-run
  kubectl -n extra delete thing one >/dev/null
  refuses 6 "an object that was deleted is noticed" 'would create Thing one again' -- with "$with_addon" apply --dry-run
  kubectl annotate node m1 "flannel.alpha.coreos.com/public-ip=$VIP" >/dev/null
  refuses 0 "status names a plugin that has taken the VIP" 'm1: the network plugin takes the VIP' -- hactl status "${C[@]}"
}

fresh --bare 3 1
part refusals
part proxy
part power
must "one command makes the cluster" hactl apply --install --wait "${C[@]}"
holds "    and has verified it" grep 'ended the test with pods' "$W/said"
hactl kubeconfig --out "$W/admin.conf" "${C[@]}" 2>/dev/null
held() { [ "$(lab ssh "$1" apt-mark showhold | xargs | tee /dev/stderr)" = 'containerd.io cri-tools kubeadm kubectl kubelet' ]; }
for n in m2 w1; do holds "$n holds its packages" held $n; done
holds "verify passes" hactl verify "${C[@]}"
holds "a second apply would change nothing" hactl apply --install --dry-run "${C[@]}"
part addons
part failover
part links
