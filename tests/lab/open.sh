#!/bin/sh
# Runs on a node at every boot, before containerd and the kubelet.
set -eu

# shadow FILE TEXT: the node sees TEXT in a file of /proc that belongs to the whole machine.
shadow() {
  echo "$2" >"/run/lab-${1##*/}"
  mount --bind "/run/lab-${1##*/}" "$1"
}

if systemd-detect-virt -q --container; then
  # nspawn mounts the controllers of cgroup v1 read-only.
  findmnt -nro TARGET -t cgroup | xargs -r -n 1 mount -o remount,bind,rw
  # The cgroups of pods survive a reboot, which costs the kubelet 3 s for each.
  find /sys/fs/cgroup/ -depth -path '*/kubepods*' -type d -exec rmdir {} + || :
  [ "$(wc -l </proc/swaps)" = 1 ] || shadow /proc/swaps "$(head -n 1 /proc/swaps)"
  # A kubelet would set these.
  shadow /proc/sys/vm/overcommit_memory 1
  shadow /proc/sys/vm/panic_on_oom 0
  shadow /proc/sys/kernel/panic 10
  shadow /proc/sys/kernel/panic_on_oops 1
else
  modprobe br_netfilter
  ip -batch /etc/lab-network
fi
sysctl -qw net.ipv4.ip_forward=1 net.bridge.bridge-nf-call-iptables=1
