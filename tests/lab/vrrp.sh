# shellcheck shell=bash
# Sourced by scenarios of keepalived alone: no Kubernetes, a small server stands in for each API server.
# They need lib.sh and `fresh` before.

NS=hl${LAB_ID:-}-
ALL=()     # the control-plane nodes

# A stand-in for an API server, and one for its etcd: without the second, only /readyz is answered.
# SIGKILL ends them, as a crash would. All nodes look like members of a cluster, but their kubelets would only crash.
stand_ins() {
  local n
  mapfile -t ALL < <(masters)
  # On a machine that does other work meanwhile: LAB_CPU_SHARES=100000 lets the nodes go before it.
  for n in "${ALL[@]}"; do echo "${LAB_CPU_SHARES:-1024}" >"/sys/fs/cgroup/cpu/hactl-lab${LAB_ID:-}-$n/cpu.shares"; done
  for n in "${ALL[@]}"; do
    lab ssh "$n" 'mkdir -p /etc/standin /etc/kubernetes && touch /etc/kubernetes/kubelet.conf && cd /etc/standin &&
      openssl req -x509 -newkey rsa:2048 -nodes -days 30 -subj /CN=standin -keyout key -out crt 2>/dev/null &&
      cat crt key >pem && cat >api && systemctl -q disable --now kubelet &&
      printf "defaults\n mode http\n timeout client 10s\nfrontend etcd\n bind 127.0.0.1:2379\n http-request return status 200\n" >etcd' <<'C' &
global
	maxconn 500
defaults
	mode http
	retries 0
	timeout connect 1s
	timeout client 10s
	timeout server 10s
frontend api
	bind :::6443 v4v6 ssl crt /etc/standin/pem
	http-request return status 200 content-type text/plain string ok if { path_beg /readyz }
	default_backend etcd
backend etcd
	server etcd 127.0.0.1:2379
C
  done
  wait_all
  for n in "${ALL[@]}"; do etcd_up "$n"; api_up "$n"; done
}
wait_all() { local p; for p in $(jobs -pr); do [ "$p" = "$prober" ] || wait "$p"; done; }
unit_up() { lab ssh "$1" "systemctl kill -s CONT standin-$2 2>/dev/null; systemctl reset-failed standin-$2 2>/dev/null
  systemctl is-active -q standin-$2 || systemd-run -q --unit=standin-$2 -p KillSignal=SIGKILL haproxy -db -f /etc/standin/$2"; }
api_up() { unit_up "$1" api; }
api_down() { lab ssh "$1" systemctl stop standin-api; }
api_hangs() { lab ssh "$1" systemctl kill -s STOP standin-api; }
etcd_up() { unit_up "$1" etcd; }
etcd_down() { lab ssh "$1" systemctl stop standin-etcd; }
etcd_hangs() { lab ssh "$1" systemctl kill -s STOP standin-etcd; }
# with_files NODE COMMAND...: runs in the node's file system, without the cost of a login.
with_files() { nsenter -m -p -t "$(pgrep -P "$(pgrep -P "$(<"$LAB_RUN/nodes/$1/pid")")")" "${@:2}"; }

# deploy [CONFIG [NODE...]]: what `hactl config render` says, put in place, taken by all at once.
deploy() {
  local config=${1:-$W/hactl.yaml} n part
  shift
  [ $# != 0 ] || set -- "${ALL[@]}"
  rm -rf "$W/rendered"
  for part in keepalived check; do
    hactl config render $part --from-nodes --out "$W/rendered" --config "$config" 2>"$W/notes" || { cat "$W/notes"; return 1; }
  done
  for n; do
    tar -C "$W/rendered/$n" -cf - . | lab ssh "$n" 'cd /etc/keepalived && tar --no-same-owner -xf - &&
      chmod 755 check_apiserver.sh && keepalived --config-test' || { echo "$n"; return 1; }
  done
  for n; do lab ssh "$n" 'systemctl is-active -q keepalived && systemctl reload keepalived || systemctl start keepalived' & done
  wait_all
}

# Who carries an address (default: the virtual IP), seen from outside, also on nodes that are cut off.
carriers() { local n; for n in "${ALL[@]}"; do ip -n "$NS$n" -o addr show to "${1:-$VIP}" 2>/dev/null | grep -q . && echo "$n"; done; }
carried_by() { [ "$(carriers | xargs)" = "$1" ]; }

# How often a node became the holder, and how often in all.
moves() { local n t=0; for n in "${ALL[@]}"; do t=$((t + $(lab ssh "$n" 'journalctl -q -u keepalived -o cat | grep -c "Entering MASTER"'))); done; echo "$t"; }

# All nodes are healthy: no priority is lowered.
healthy() {
  local n
  for n in "${ALL[@]}"; do
    with_files "$n" grep -q ' ready ' /run/hactl-vip.state || return
  done
}
