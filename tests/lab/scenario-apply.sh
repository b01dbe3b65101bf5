#!/bin/bash
# hactl apply alone makes a cluster: from a script and the user's own old kubeadm document, on the first control-plane
# node itself, and while other people run it, too.
#   scenario-apply.sh [STAGE...]
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
# shellcheck source-path=SCRIPTDIR source=whole.sh
. "$TOP/tests/lab/whole.sh"
choose_stages 'script itself two' "$@"

# ---- without a terminal
short() { cat "$W/said"; no_more "$(grep -vc ^warning: "$W/said")" 18; }   # these depend on the hosts
as_before() { fingerprint | diff "$W/before" -; }
json() { hactl apply --config "$W/hactl.yaml" -o json >"$W/events" 2>"$W/errors" || { local s=$?; cat "$W/events" "$W/errors"; return $s; }; }
events_are_json() {
  python3 - "$W/events" <<'P'
import json, sys
events = [json.loads(line) for line in open(sys.argv[1])]
assert len(events) > 4, f"{len(events)} events"
assert all(isinstance(e, dict) for e in events), "not an object"
assert set.intersection(*(set(e) for e in events)), "no key that every event has"
P
}
document_arrived() { kubectl -n kube-system get configmap kubeadm-config -o yaml >"$W/cm" && cat "$W/cm" && grep -q 'podSubnet: 172.16.0.0/16' "$W/cm" && grep -Eq '(v|value): "2"' "$W/cm"; }
audited() { local n; for n in $(masters); do lab ssh "$n" "pgrep -af ^kube-apiserver" | grep -o 'audit-policy-file=[^ ]*' || return; done; }
no_secret_said() { finds_nothing grep -rE 'PRIVATE KEY|\b[a-z0-9]{6}\.[a-z0-9]{16}\b' "$W/events" "$W/errors" "$W/home"; }
dry() { hactl apply --dry-run --config "$W/hactl.yaml"; }
replaced() {
  lab ssh m2 'cd /etc/kubernetes && echo old | tee public secret && chown ops public secret && chmod 644 public secret' &&
    (cd "$W/files/etc/kubernetes" && echo new | tee public secret && chmod 644 public && chmod 600 secret) &&
    hactl apply --overwrite-files --config "$W/hactl.yaml" &&
    lab ssh m2 'cd /etc/kubernetes && cat public secret && stat -c "%U %a" public secret' | xargs | grep -x 'new new ops 644 ops 600'
}
stage_script() {
  fresh 2 1
  sed 's|config: .*kubeadm.yaml|config: kubeadm.yaml\n  files: files|' -i "$W/hactl.yaml"
  mkdir -p "$W/files/etc/kubernetes"
  printf 'apiVersion: audit.k8s.io/v1\nkind: Policy\nrules: [{level: None}]\n' >"$W/files/etc/kubernetes/audit.yaml"
  cat >"$W/kubeadm.yaml" <<'C'
# written for an old kubeadm
apiVersion: kubeadm.k8s.io/v1beta1
kind: ClusterConfiguration
networking:
  podSubnet: 172.16.0.0/16   # as the CNI has it
apiServer:
  extraArgs:
    v: "2"
    audit-policy-file: /etc/kubernetes/audit.yaml
    audit-log-path: "-"
  extraVolumes:
  - {name: audit, hostPath: /etc/kubernetes/audit.yaml, mountPath: /etc/kubernetes/audit.yaml, pathType: File, readOnly: true}
---
apiVersion: kubeproxy.config.k8s.io/v1alpha1
kind: KubeProxyConfiguration
conntrack: {maxPerCore: 0, min: 0}
C
  fingerprint >"$W/before"
  holds "apply --dry-run says what would change (exit 6)" bash -c '"$@"; [ $? = 6 ]' - "$LAB" op "$HACTL" apply --dry-run --config "$W/hactl.yaml"
  holds "in at most 18 lines, 4 of them for the defaults" short
  refuses 6 "init --dry-run says so, too" 'm1: would create the control plane' -- hactl init --dry-run --config "$W/hactl.yaml"
  holds "and they have done nothing" as_before

  must "apply -o json makes the cluster" json
  holds "every line of it is a JSON object" events_are_json
  must "kubeconfig" hactl kubeconfig --out "$W/admin.conf" --config "$W/hactl.yaml"
  holds "3 nodes are Ready through the VIP" nodes_ready 3
  holds "the user's own kubeadm document came into effect" document_arrived
  holds "every API server has the audit policy from kubeadm.files" audited
  holds "no key and no token is said or logged" no_secret_said
  holds "apply --dry-run finds nothing left to do" dry
  holds "a second apply" hactl apply --config "$W/hactl.yaml"
  holds "prints one line, besides the warning about two members" no_more "$(grep -vc "worse than 1" "$W/said")" 1
  holds "a replaced file keeps its owner and mode, but a secret stays one" replaced
}

# ---- on m1 itself; its own key is unknown there, so a connection to itself would be refused
stage_itself() {
  fresh 2
  lab ssh m1 mkdir -p -m 700 "$LAB_RUN"
  for f in id_ed25519 kubeadm.yaml; do lab ssh m1 "umask 077; cat >$LAB_RUN/$f" <"$LAB_RUN/$f"; done
  grep -v '^m1,' "$LAB_RUN/known_hosts" | lab ssh m1 "cat >$LAB_RUN/known_hosts"
  lab ssh m1 'cat >/usr/local/bin/hactl; chmod 755 /usr/local/bin/hactl' <"$HACTL"
  lab ssh m1 'cat >/root/hactl.yaml' <"$W/hactl.yaml"
  for n in $(masters); do lab ssh "$n" 'mv /etc/cni/net.d/10-lab.conflist /root && systemctl restart containerd'; done
  must "apply on m1 itself makes the cluster" lab ssh m1 hactl apply --config /root/hactl.yaml
  cp "$W/said" "$W/applied"
  holds "without a network plugin, it does not call the cluster ready" grep 'is complete, but 2 nodes are not Ready' "$W/applied"
  holds "and advises one" grep 'networkPlugin' "$W/applied"
  for n in $(masters); do lab ssh "$n" cp /root/10-lab.conflist /etc/cni/net.d; done
  lab ssh m1 cat /etc/kubernetes/admin.conf >"$W/admin.conf"
  holds "2 nodes are Ready through the VIP" within 60 nodes_ready 2
}

# ---- one run works; another leaves and names it, or waits with --wait and finds the work done
together() {   # two at the same moment: one of them has the lock
  exec_op setsid "$HACTL" apply --config "$W/hactl.yaml" </dev/null >"$W/one" 2>&1 & one=$!
  exec_op setsid "$HACTL" apply --config "$W/hactl.yaml" </dev/null >"$W/two" 2>&1 & two=$!
  while kill -0 $one 2>/dev/null && kill -0 $two 2>/dev/null; do sleep 0.1; done
}
stage_two() {
  fresh 2
  together
  if kill -0 $one 2>/dev/null; then works=$one worker=$W/one leaves=$two leaver=$W/two; else works=$two worker=$W/two leaves=$one leaver=$W/one; fi
  wait "$leaves"
  left=$?
  holds "of two at the same moment one leaves with exit 8" test "$left" = 8
  holds "it says so" grep -q ": another run is changing this cluster: " "$leaver"
  shown <"$leaver"
  holds "it has changed nothing: its run ended before any step on a node" test "$(grep -Ec '^m[1-3].*: (configured|created|joined|copied) ' "$leaver")" = 0
  refuses 8 "a third one is told who, with what and since when" "another run is changing this cluster: .*@?.*since .*: hactl apply" '--wait' -- hactl apply --config "$W/hactl.yaml"
  holds "one with --wait waits, and ends well" hactl apply --wait --config "$W/hactl.yaml"
  cp "$W/said" "$W/waiter"
  holds "it said that it waits, and for whom" grep -Eq 'waiting for another run: .*since' "$W/waiter"
  holds "and found the work done" grep -q 'nothing to change' "$W/waiter"
  holds "the one at work has ended" within 5 eval "! kill -0 $works"
  wait "$works"
  status=$?
  [ $status = 0 ] || shown <"$worker"
  holds "with success" test "$status" = 0
  holds "the cluster is whole" whole 2
}

run_stages
