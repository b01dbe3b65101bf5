# shellcheck shell=bash disable=SC2154
# `lab up --routed`: m1, m4 and w1 are in 10.230.1.0/24, m2 and w2 in 10.230.2.0/24, and so on. The switch is the router.

is_routed() { [ -e "$RUN/routed" ]; }
zone() { if is_routed && [[ $1 = [mw][0-9]* ]]; then echo $(((${1#?} - 1) % 3 + 1)); else echo 0; fi; }
network() { if is_routed && [[ $1 = [mw][0-9]* ]]; then echo "${NET%.*}.$(zone "$1")"; else echo "$NET"; fi; }

start_router() {
  local z
  touch "$RUN/routed"
  ip -n "${NS}switch" addr add "$NET.254/24" dev br0
  for z in 1 2 3; do
    printf '%s\n' "link add br$z address 02:00:00:00:00:0$z type bridge" "addr add ${NET%.*}.$z.254/24 dev br$z" "link set br$z up"
  done | ip -n "${NS}switch" -batch -
  # Without errors from the router, a dead node is silent.
  ip netns exec "${NS}switch" sysctl -qw net.ipv4.ip_forward=1
  ip -n "${NS}switch" rule add iif lo ipproto icmp blackhole
  setsid -f ip netns exec "${NS}switch" "$HERE/lab" route </dev/null >/dev/null 2>&1 9>&- 7>&-
}

# As a cloud's network does, the router leads to the pods of each node.
route_pods() {
  local subnet init n
  declare -A known
  while sleep 1; do
    for n in $(nodes); do
      running "$n" || continue
      init=$(pgrep -xo systemd -P "$(pgrep -d, -P "$(pid "$n")")") || continue
      subnet=$(cat "/proc/$init/root/run/flannel/subnet.env" "$RUN/nodes/$n/disk/up/etc/cni/net.d/10-lab.conflist") || :
      [[ $subnet =~ [0-9.]+/24 && ${known[${BASH_REMATCH[0]}]:-} != "$n" ]] || continue
      known[${BASH_REMATCH[0]}]=$n && ip route replace "${BASH_REMATCH[0]}" via "$(address "$n")"
    done
  done
}
