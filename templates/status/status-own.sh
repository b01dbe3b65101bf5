# shellcheck shell=sh disable=SC2154
# Prints what keeps a node's own programs from running. Needs no API. Runs after status.sh, and uses its functions and
# those of facts.sh. Changes nothing. A healthy node starts only four processes for it.

# Prints the error that has ended a program, from its log on standard input; or else the last line. Go's line of a
# panic lacks the reason that etcd's line before it has. The peers whose data differs are in earlier lines, too, with
# their URLs; etcd 3.5 logs 0 as their IDs.
last_error() {
  awk '{ sub(/^[^ ]+ std(out|err) [FP] /, "") }
    /^(goroutine|\t| +-)/ || !NF || (/^panic: / && worst ~ /^."level":"panic"/) { next }
    /found different hash values/ && match($0, /"remote-peer-endpoints":."[^"]+/) { peers = peers " " substr($0, RSTART + 26, RLENGTH - 26) }
    /^(panic: |fatal error: |unexpected fault|Error: |flag provided|invalid value|containerd: |F[0-9]+ )|level"?[:=]"?(fatal|panic)|"command failed"| C \| |Failed at step/ { worst = $0 }
    { last = $0 }
    END {
      text = worst ? worst : last
      sub(/^[IWEF][0-9]+ [^]]*\] ("command failed" err=)?/, "", text)
      if (sub(/^."level":"(fatal|panic)".*"msg":"/, substr(text, 11, 5) ": ", text)) { sub(/","stacktrace.*/, "", text); sub(/",(.*,)?"(error|panic)":"/, ": ", text) }
      if (peers && text ~ /inconsistency with peers$/) text = text ":" peers
      print substr(text, 1, 400)
    }'
}

# Prints "runtime" if none runs, and "down|restarted NAMESPACE_POD-NODE LOG" for static pods. Their UIDs have no dashes.
find_ended() {
  find /var/log/pods -mindepth 3 -maxdepth 3 -name '*.log' ! -path '*_????????-????-????-????-*' \
    \( -mmin -6 -printf 'new %T@ %p\n' -o -printf 'old %T@ %p\n' \) 2>/dev/null | node=$node awk -v pod_in_cgroup="$pod_in_cgroup" '
    function first_line(file,   line) { getline line <file; close(file); return line }
    function count_pods(dir,   line, n, most) { # as in lib/processes.sh
      while ((getline line <(dir "/cgroup")) > 0) if ((n = gsub(pod_in_cgroup, "", line)) > most) most = n
      close(dir "/cgroup")
      return most
    }
    function note_process(dir,   name, line) {
      name = first_line(dir "/comm")
      if (name ~ /^(containerd|crio|dockerd)$/ && count_pods(dir) <= around_node) runtime = 1
      if (name ~ /^(etcd|kube-.*)$/ && count_pods(dir) > around_node + 1) return
      if (name ~ /^(pause|conmon|kworker.*)$/) return
      while ((getline line <(dir "/cgroup")) > 0)
        if (match(line, /[-\/]pod[0-9a-f]+[.\/]/)) { alive[substr(line, RSTART + 4, RLENGTH - 5)] = 1; programs[name] = 1; break }
      close(dir "/cgroup")
    }
    BEGIN { around_node = count_pods("/proc/1"); while (ARGC > 1) note_process(ARGV[--ARGC]) }
    {
      split($3, part, "/"); uid = pod = part[5]; sub(/.*_/, "", uid); sub(/_[^_]*$/, "", pod)
      if (uid in alive) runs[pod] = 1
      if ($2 > time[pod]) { time[pod] = $2; newest[pod] = $3 }
      age[$3] = $1
    }
    END {
      if (!runtime) print "runtime"
      for (i = split("etcd kube-apiserver kube-controller-manager kube-scheduler", names); i; i--)
        if (substr(names[i], 1, 15) in programs) runs["kube-system_" names[i] "-" ENVIRON["node"]] = 1
        else if (first_line("/etc/kubernetes/manifests/" names[i] ".yaml") != "") newest["kube-system_" names[i] "-" ENVIRON["node"]]
      for (pod in newest) {
        before = newest[pod]; n = split(before, part, "/"); sub(/[^\/]*$/, part[n] - 1 ".log", before)
        if (!(pod in runs)) print "down", pod, newest[pod]
        else if (age[before] == "new") print "restarted", pod, before
      }
    }' /proc/[0-9]* 2>/dev/null
}

tell_runtime() {
  set -- containerd docker
	! grep -qs crio.sock "$kubelet_file" /var/lib/kubelet/kubeadm-flags.env || set -- crio
	for unit; do
    case $(systemctl show -p LoadState,Result "$unit" 2>/dev/null) in
      '' | *=not-found*) continue ;;
      *Result=success*) say runtime "$unit " ;;
      *) say runtime "$unit $(timeout 3 journalctl -q -u "$unit" -o cat -n 30 2>/dev/null | last_error)" ;;
    esac
    return
  done
}

# Only the kubelet has the reason why a container was never created.
never_started() {
  timeout 3 journalctl -q -u kubelet -o cat -n 200 2>/dev/null | grep -F "${1#*_}" |
    grep -E 'Error syncing pod|MountVolume.*failed|manifest file' | grep -v CrashLoopBackOff | sed -n '$s/.* \(err=\|Error: \)//p' | cut -c 1-400
}

tell_pod() {
  words=$([ -z "$3" ] || tail -n 400 "$3" | last_error)
  case $1,$words in
    *,panic* | *,fatal* | *,Error* | *,\"* | restarted,*) ;;
    *) reason=$(never_started "$2") && words=${reason:-$words} ;;
  esac
  say "$1" "$2 $words"
  case $words in *key* | *PEM* | *tls:*) tell_odd_keys ;; *'address already in use'*) tell_listeners ;; esac
}

tell_odd_keys() {
  ! have openssl || for key in "$pki_dir"/*.key "$etcd_pki"/*.key; do
    [ -s "$key" ] || continue
    public=$(openssl pkey -in "$key" -passin pass: -pubout) || { say lost "$key" && continue; }
    ! certified=$(openssl x509 -in "${key%key}crt" -noout -pubkey) || [ "$certified" = "$public" ] || say lost "$key"
  done 2>/dev/null
}

tell_listeners() { ss -Hltnp | sed -n 's/^[^ ]* *[^ ]* *[^ ]* *[^ ]*:\([0-9]*\) .*users:(("\([^"]*\)".*/status_listener=\1 \2/p'; }

# The files that the manifests name, as far as they are missing or empty, and the kubelet's address.
tell_files() {
  set -- /dev/null
  for f in /etc/kubernetes/manifests/etcd.yaml /etc/kubernetes/manifests/kube-*.yaml; do
    [ ! -f "$f" ] || set -- "$@" "$f"
  done
  sed -En 's#^ *- --[a-z-]*(file|key|certificate|authority|config)=(/[^ ,]*)$#\2#p' "$@" |
    while read -r f; do
      [ -s "$f" ] || say absent "$f"
    done
  [ -z "${node_ip:-}" ] || say node_ip "$node_ip"
	[ -s "$kubelet_file" ] || say lost "$kubelet_file"
}

# A pod has up to two addresses.
tell_leases() {
	set -- "${kubelet_root:-/var/lib/kubelet}"/pods/*
	pods=$#
	set -- /var/lib/cni/networks/*/*
	[ $# -gt $((2 * pods + 20)) ] || return 0
	say leaked "$(leaked_leases | wc -l) $(timeout 3 journalctl -q -u kubelet -o cat --since -2min 2>/dev/null | grep -c 'no IP addresses available')"
}

# Only on a node that hactl has set up: on others, the rules are the user's.
tell_firewall() {
	[ -e /etc/sysctl.d/hactl.conf ] || [ -e /etc/firewalld/zones/hactl.xml ] || return 0
	[ ! -e /run/firewalld ] || say firewall firewalld
	[ ! -r /etc/ufw/ufw.conf ] || while read -r line; do
		[ "$line" != ENABLED=yes ] || say firewall ufw
	done </etc/ufw/ufw.conf
}

if [ -e /etc/kubernetes/kubelet.conf ] || [ -e /var/lib/kubelet/config.yaml ]; then
  say joined yes
  ended=$(find_ended)
  [ -z "$ended" ] || printf '%s\n' "$ended" | head -n 20 | while read -r state pod log; do
    if [ "$state" = runtime ]; then tell_runtime; else tell_pod "$state" "$pod" "$log"; fi
  done
  tell_files
	tell_leases
  # shellcheck disable=SC3013 # dash and BusyBox have it
  if [ "$ended${is_crashing:-}" ] || [ /etc/containerd/config.toml -nt /etc/kubernetes/kubelet.conf ]; then
    ! have containerd || ask_containerd | sed "s/^/status_/; $(grep -qs '^cgroupDriver: systemd' "$kubelet_file" || echo /cgroupfs/d)"
  fi
  [ ! -d /sys/class/net/cni0/bridge ] || { first_line /proc/sys/net/bridge/bridge-nf-call-iptables && [ "$line" = 1 ]; } ||
    say bridge_off "$(names /sys/class/net/cni0/brif/* && echo used || echo unused)"
  [ ! -s /etc/kubernetes/super-admin.conf ] || say super_admin yes
  tell_firewall
fi
