# Prints facts about a node, as lines of key=value without newlines in values.
# In: vip, second_vip, endpoint_host, pki_dir, etcd_pki, etcd_dir, pki_files, keepalived_dir, sockets (of container runtimes),
# haproxy (its name if the node needs it), proxy (the address for the node's proxy), hurry, asks_sshd, node (its name).
# Runs after lib/processes.sh. Changes only its cache in /run.
# Starts as few processes as possible: a small, busy machine starts only 50 per second. A missing key means "" or no.
put() { printf '%s=%s\n' "$1" "$2"; }
date +clock_begin=%s.%N
# Early, because a node with a high load may not get further.
read -r load _ </proc/loadavg
cpus=$(nproc)
[ "$cpus" = 1 ] && put status_load "$load on 1 CPU" || put status_load "$load on $cpus CPUs"
have() { command -v "$1" >/dev/null 2>&1; }
# Sets line to the first one of a file. Fails if it is empty or missing.
first_line() { line= && read -r line 2>/dev/null <"$1"; [ -n "$line" ]; }
put_line() { ! first_line "$2" || put "$1" "$line"; }
# Sets found to the base names of the files that exist. Fails if there are none.
names() { found= && for f; do [ ! -e "$f" ] || found="$found${f##*/} "; done; [ -n "$found" ]; }
# after WORD TEXT: sets word to the one that follows. Fails if there is none.
after() { case $2 in *"$1"*) word=${2#*"$1"} && word=${word%%[[:space:]]*} ;; *) false ;; esac; }

# Slow commands run in the background. Until 'wait', all lines are short, so they do not mix.

# ask_version BEFORE PROGRAM ARGUMENT...: prints the word after BEFORE. These programs take longer to start than the rest of
# this script, so /run keeps the answer until the file changes. A small file may be a script that starts another program.
# keepalived and HAProxy also break with their libraries, so they are asked each time, unless hurry is set.
ask_version() {
	before=$1 && shift
	after "/$1 " "$programs" && file=$word || return 0
	case $1 in kube*) trusted=yes ;; *) trusted=$hurry ;; esac
	if [ "$trusted" ] && read -r known word 2>/dev/null <"/run/hactl-version.$1" && [ "$known" = "$file" ] && [ "$word" ]; then
		put "$1" "$word"
		return
	fi
	{
		case $1 in
		kube*) said=$("$@") && after "$before" "$said" ;;
		*) after "$before" "$("$@" 2>&1)" && word=${word%%[!0-9.]*} ;;
		esac && put "$1" "$word" && [ "${file%%:*}" -ge 200000 ] && echo "$file $word" >"/run/hactl-version.$1"
	} 2>/dev/null &
}
programs=$(exec stat -Lc '%n %s:%i:%.Z' $(for p in kubeadm kubelet keepalived $haproxy; do command -v "$p"; done) 2>/dev/null)
ask_version '' kubeadm version -o short
ask_version 'Kubernetes ' kubelet --version
ask_version 'Keepalived v' keepalived --version
ask_version 'Proxy version ' haproxy -v
# From version 3 of its configuration on, containerd tells kubelets which control groups it uses.
ask_containerd() {
	{ containerd config dump 2>/dev/null || printf '\nbroken\n'; } | awk '
		{ gsub(/["\047]/, "") }
		/^broken$/ { fault = $0 }
		/^ *disabled_plugins = .*[[ .]cri[],]/ { fault = "without-cri" }
		/^version = [3-9]/ { tells = "tells-" }
		$1 == "default_runtime_name" { chosen = $3 }
		/^ *\[/ { runtime = $1; sub(/.*\.runtimes\./, "", runtime); sub(/(\.options)?]/, "", runtime) }
		$1 == "runtime_type" && $3 ~ /^io.containerd.runc/ { systemd[runtime] = "false" }
		$1 == "SystemdCgroup" { systemd[runtime] = $3 }
		END { if (NR) print "containerd=" (fault ? fault : systemd[chosen in systemd ? chosen : "runc"] == "true" ? "" : tells "cgroupfs") }'
}
# With an external CA, users provide kubelet.conf and the certificates before kubeadm runs.
provided=
[ ! -s /etc/kubernetes/kubelet.conf ] || [ -e /var/lib/kubelet/config.yaml ] ||
	names "$pki_dir/ca.key" /etc/kubernetes/manifests/* /var/lib/kubelet/kubeadm-flags.env /var/lib/kubelet/pods/* ||
	! grep client-certificate /etc/kubernetes/kubelet.conf | grep -qv kubelet-client-current || provided=kubelet.conf
[ -z "$provided" ] || put external_ca yes
needs=
if [ ! -d /proc/sys/net/bridge ]; then
	needs=br_netfilter
elif [ -S /run/containerd/containerd.sock ] && grep -qs '^ *bin_dir *= *"/usr/lib/cni"' /etc/containerd/config.toml; then
	needs=bin_dir
fi
# The kernel loads vxlan when it is needed. A container does not see the modules of its host.
[ -d /sys/module/vxlan ] || [ -e /run/systemd/container ] || ! have modprobe || modprobe -qn vxlan 2>/dev/null || needs="$needs vxlan"
put plugin_needs "$needs"
# It also loads nft_queue when it is needed. A bare node has no modprobe yet.
[ -d /sys/module/nft_queue ] ||
	{ first_line /proc/sys/kernel/osrelease && grep -qs '/nft_queue\.ko' "/lib/modules/$line/modules.dep" "/lib/modules/$line/modules.builtin"; } ||
	gzip -dc /proc/config.gz 2>/dev/null | grep -qx CONFIG_NFT_QUEUE=y || put lacks_queue yes
# Succeeds if a resolv.conf has name servers, and all are on the loopback interface.
loops() {
	found=
	while read -r key value _ || [ "$key" ]; do
		case $key,$value in
		nameserver,127.* | nameserver,::1 | nameserver,0.0.0.0) found=yes ;;
		nameserver,?*) return 1 ;; # with key still set
		esac
	done <"$1"
	[ "$found" ]
}
looping=' ' empty=' '
for f in /etc/resolv.conf /run/systemd/resolve/resolv.conf; do
	[ -f $f ] || continue
	if loops $f; then looping="$looping$f "; elif [ "$key" != nameserver ]; then empty="$empty$f "; fi
done
put resolv_empty "$empty"
put resolv_loops "$looping"
# Only matters until the node has joined.
new=
if [ ! -s /etc/kubernetes/kubelet.conf ] || [ "$provided" ]; then
	new=yes
	! have containerd || ask_containerd &
	# If the runtime has a proxy, whose URL may contain a password: its exceptions, between commas.
	case $sockets in *crio*) runtime=crio ;; *containerd*) runtime=containerd ;; *) runtime='containerd|crio' ;; esac
	! find_own "$runtime" || put runtime_no_proxy "$(tr '\0' '\n' 2>/dev/null <"/proc/$own_pid/environ" | awk -F = '
		tolower($1) == "https_proxy" && $2 != "" { used = 1 }
		tolower($1) == "no_proxy" { gsub(/ /, "", $2); direct = direct $2 "," }
		END { if (used) print "," direct }')"
fi
if [ "$new$asks_sshd" ]; then
	ss -Htanp 2>/dev/null | awk '{ port = $4; sub(/.*:/, "", port) }
		$1 == "LISTEN" { listens[port] = 1 }
		$1 == "ESTAB" && /"sshd/ && listens[port] { print "sshd=" $4; exit }'
fi
# Sets mac to the link-layer address of the host that has an address. Fails if the default gateway answered: it may do so
# for all addresses (proxy ARP).
find_owner() {
	after ' lladdr ' "$(ip neigh show to "$1")" && mac=$word || return
	case $1 in *:*) family=-6 ;; *) family=-4 ;; esac
	! { after 'default via ' "$(ip $family route show default)" && after ' lladdr ' "$(ip neigh show to "$word")" && [ "$word" = "$mac" ]; }
}
# ask KEY ADDRESS. -W 1: takes 1 s for an unused address, and no time for one that answers.
# A host that drops echo requests still answers ARP, which leaves a link-layer address. Flush first,
# to ignore the address of an earlier holder.
ask() {
	answers=unknown
	if have ping; then
		ip neigh flush to "$2" >/dev/null
		ping -n -c 1 -W 1 "$2" >/dev/null && answers=yes || answers=no
	fi
	if find_owner "$2"; then
		put "$1_mac" "$mac"
		[ $answers != no ] || answers=yes
	fi
	put "$1_answers" $answers
}
[ -z "$vip" ] || ask vip "$vip" 2>/dev/null &
[ -z "$second_vip" ] || ask second_vip "$second_vip" 2>/dev/null &
case $endpoint_host in
'' | *:*) ;;
*[!0-9.]*) put endpoint_addresses "$(getent ahosts "$endpoint_host" 2>/dev/null | awk '{ print $1 }' | sort -u | tr '\n' ' ')" & ;;
esac

hostname=$(uname -n)
put hostname "$hostname"
put_line machine_id /etc/machine-id
[ -e /run/systemd/container ] || put_line product_uuid /sys/class/dmi/id/product_uuid # containers show the host's
(. /etc/os-release 2>/dev/null && put os "$PRETTY_NAME" && put os_id "$ID $ID_LIKE")
[ ! -d /run/systemd/system ] || put systemd yes

# Prints "kubelet_active=active" and "kubelet_enabled=enabled". An empty line ends each unit. systemd needs time to look
# for a unit that does not run. status.sh expects the kubelet last.
[ -d /run/systemd/resolve ] && resolved=systemd-resolved || resolved=
[ -f /etc/haproxy/hactl-proxy.conf ] && has_proxy=hactl-proxy || has_proxy=
own_units=
for f in $own_files; do
	case $f in /etc/systemd/system/hactl-*.timer | /etc/systemd/system/hactl-*.service) [ ! -e "$f" ] || own_units="$own_units ${f##*/}" ;; esac
done
units=$(exec systemctl show -p Id,ActiveState,UnitFileState,NRestarts,Job,MainPID keepalived $haproxy $has_proxy $own_units $resolved kubelet 2>/dev/null)
printf '%s\n\n' "$units" | while IFS='=' read -r key value; do
	case $key in
	Id) id=$value unit=${value%.service} ;;
	ActiveState) active=$value ;;
	UnitFileState) enabled=$value ;;
	NRestarts) restarts=$value ;;
	Job) job=$value ;;
	'')
		case $active,$job in inactive,[1-9]* | failed,[1-9]*) active=activating ;; esac # it waits for its turn, as at boot
		case "$own_units " in *" $id "*) put own "unit $id $active $enabled" ;; esac
		put "${unit}_active" "$active" && put "${unit}_enabled" "$enabled"
		[ "${restarts:-0}" = 0 ] || put "${unit}_restarted" yes
		job= restarts=
		;;
	esac
done
# Seconds since PID 1 started. In a container, /proc/uptime is the host's.
read -r up _ </proc/uptime && read -r _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ ticks _ </proc/1/stat && put booted_s $((${up%.*} - ticks / 100))
[ ! -e /etc/kubernetes/manifests/kube-apiserver.yaml ] || ! find_own kube-apiserver 1 || put api_started_s $((${up%.*} - own_since / 100))

# Interfaces, "name address/prefix" on each line, and all link-layer addresses. IPv6 has addresses for a day only;
# of the others, those that last longest come first.
addresses=$(ip addr show 2>/dev/null | awk '
	/^[0-9]/ { name = $2; sub(/(@.*)?:$/, "", name) }
	$1 == "link/ether" { macs = macs $2 " " }
	$1 ~ /^inet6?$/ && !/ temporary / {
		rank = $1 == "inet" ? 0 : / deprecated / ? 2 : / dynamic / ? 1 : 0
		addrs[rank] = addrs[rank] "addr=" name " " $2 "\n"
	}
	END { print addrs[0] addrs[1] addrs[2] "macs=" macs }')
wait
printf '%s\n' "$addresses"
# Who is changing the cluster now; see lock.sh.
[ ! -e /run/hactl.lock ] || flock -n /run/hactl.lock true || put_line locked_by /run/hactl.holder
swaps=0
{ read -r line && while read -r line; do swaps=$((swaps + 1)); done; } 2>/dev/null </proc/swaps
put swap $swaps

# Kernel settings that kubeadm needs and that are off.
off=
for s in ipv4/ip_forward ipv6/conf/default/forwarding; do
	first_line "/proc/sys/net/$s" && [ "$line" = 0 ] && off="$off$s "
done
put forwarding_off "$off"

# Listening TCP ports and their programs, "port name". To find the programs, ss reads every open file of every process.
[ "$new$haproxy" ] && named=-p || named=
ss -Hltn $named 2>/dev/null | awk '{ n = split($4, a, ":"); p = a[n]; w = $6
	sub(/^users:\(\("/, "", w); sub(/".*/, "", w); if (!seen[p]++) print "listen=" p " " w }'

# hactl writes keepalived.conf. If that file is not from hactl and includes *.conf of a directory,
# hactl writes hactl.conf there.
conf=$keepalived_dir/keepalived.conf
is_ours() { read -r line <"$1" && [ "${line#\# Written by hactl}" != "$line" ]; }
if [ -f "$conf" ] && ! is_ours "$conf"; then
	include=$(sed -n 's#^[[:space:]]*include[[:space:]]\{1,\}\([^[:space:]*?]*\)/\*\.conf[[:space:]]*$#\1#p' "$conf" | head -n 1)
	# shellcheck disable=SC2016 # keepalived's name for the directory of the file
	case $include/ in '${_PWD}'/*) include=$keepalived_dir${include#???????} ;; '$_PWD'/*) include=$keepalived_dir${include#?????} ;; esac
	case $include in '' | *[][\${}\"]*) ;; /*) conf=$include/hactl.conf ;; *) conf=$keepalived_dir/$include/hactl.conf ;; esac
fi
put keepalived_conf "$conf"
# own FILE NAME: prints the content and mode of a file that may be from hactl.
own() {
	[ -f "$1" ] || return
	printf 'file_%s=' "$2" && base64 -w 0 "$1"
	echo
	: "${modes:=$(exec stat -c '%n %a' "$conf" "$keepalived_dir/check_apiserver.sh" /etc/haproxy/haproxy.cfg 2>/dev/null)}"
	! after "$1 " "$modes" || put "mode_$2" "$word"
}
modes=
own "$conf" keepalived.conf
own "$keepalived_dir/check_apiserver.sh" check_apiserver.sh
[ -z "$haproxy" ] || own /etc/haproxy/haproxy.cfg haproxy.cfg
if [ "$has_proxy" ]; then
	own /etc/haproxy/hactl-proxy.conf proxy.conf
	own /etc/systemd/system/hactl-proxy.service proxy.service
	awk '$1 == "bind" && NF == 2 { print "proxy_endpoint=" $2 }
		$4 == "track" { sub(/:[0-9]*$/, "", $3); servers = servers $3 " " }
		END { print "proxy_servers= " servers }' /etc/haproxy/hactl-proxy.conf
elif [ "${proxy:-}" ]; then # VPNs replace the default route by two halves
	case $proxy in *:*) family=-6 ;; *) family=-4 ;; esac
	put proxy_route "$(ip $family route show table all to match "$proxy" 2>/dev/null |
		grep -Evm 1 '^(default|unreachable|blackhole|prohibit|throw|[a-z]* default|local [^ /]* dev lo|[^ /]* dev lo|[^ ]*/1) |^[[:space:]]')"
fi
[ ! -s /etc/systemd/system/kubelet.service.d/20-hactl-timers.conf ] || put timers yes
for unit in keepalived.service cri-containerd-.scope crio-.scope; do # see keepalived-switch.sh
	[ -s /etc/systemd/system/$unit.d/hactl.conf ] || put drop_in_missing yes
done
if [ -s /etc/systemd/system/hactl-vip.service ]; then
	read -r up _ </proc/uptime
	first_line /run/hactl-vip.state && [ $((${up%.*} - ${line%% *})) -le 5 ] || put check_stopped yes
else
	put drop_in_missing yes
fi
for tool in curl nft kubectl; do ! have $tool || put $tool yes; done
have tar || put lacks_tar yes
! after iputils "$(arping -V 2>&1)" || put arping yes # another program has this name
# untouched FILE PACKAGE: succeeds if the file is as shipped, by the checksum of dpkg or rpm.
untouched() {
	[ -f "$1" ] && ! is_ours "$1" || return 1
	if have dpkg-query; then
		dpkg-query -W -f='${Conffiles}\n' "$2" 2>/dev/null | grep -q " $1 $(md5sum <"$1" | cut -d' ' -f1)"
	elif have rpm; then
		! rpm -Vf "$1" 2>/dev/null | grep -q "${1##*/}"
	else
		return 1
	fi
}
! untouched "$conf" keepalived || put keepalived_untouched yes
[ -z "$haproxy" ] || ! untouched /etc/haproxy/haproxy.cfg haproxy || put haproxy_untouched yes
# Without these booleans, SELinux does not let them connect to API servers. A node that is permissive may enforce after a reboot.
! first_line /sys/fs/selinux/enforce || [ "$line" = 1 ] || put selinux_permissive yes
[ -z "$line" ] || put selinux yes
[ -z "$line" ] || put selinux_denies "$(for name in keepalived_connect_any haproxy_connect_any; do
	case $(cat "/sys/fs/selinux/booleans/$name" 2>/dev/null) in 0*) printf '%s ' "$name" ;; esac
done)"
# A profile of AppArmor that is enforced needs local rules for hactl's files.
[ ! -r /sys/kernel/security/apparmor/profiles ] || put apparmor_denies "$(for name in curl haproxy; do
	! grep -Eq "^(/usr/s?bin/)?$name \(enforce\)" /sys/kernel/security/apparmor/profiles ||
		grep -qs hactl /etc/apparmor.d/local/*$name || printf '%s ' $name
done)"

set --
for s in /run/containerd/containerd.sock /run/crio/crio.sock /run/cri-dockerd.sock /var/run/dockershim.sock; do
	[ ! -S "$s" ] || set -- "$@" "$s"
done
[ $# = 0 ] || { put cri_socket "$1" && shift && put cri_others "$*"; }
missing=
for s in $sockets; do [ -S "${s#unix://}" ] || missing="$missing$s "; done
put cri_missing "$missing"
! names /etc/cni/net.d/*.conf /etc/cni/net.d/*.conflist || put cni "$found"
# -s: after a power cut, a file that kubeadm had just written may be empty.
for f in admin.conf kubelet.conf manifests/kube-apiserver.yaml manifests/etcd.yaml; do
	[ -s "/etc/kubernetes/$f" ] && [ $f != "$provided" ] && put has "$f"
done
! names /etc/kubernetes/manifests/* || put manifests "$found"
[ ! -d "$etcd_dir/lost+found" ] || [ "$(ls -A "$etcd_dir")" != lost+found ] || put etcd_disk_empty yes
# Each manifest on one line, with those that a restore has moved aside: up to 64 KB of one, and 256 KB of all.
set --
for f in /etc/kubernetes/manifests/* /var/lib/hactl/restore/manifests/*; do [ ! -f "$f" ] || set -- "$@" "$f"; done
[ $# = 0 ] || awk '
	FNR == 1 { printf "%smanifest=%s\t", (NR > 1 ? "\n" : ""), FILENAME; size = 0 }
	(size += length + 1) < 65536 && (all += length + 1) < 262144 { printf "%s\001", $0 }
	END { print "" }' "$@"
# The releases of the three pods whose images have Kubernetes' own version.
({ cd /var/lib/hactl/restore/manifests || cd /etc/kubernetes/manifests; } 2>/dev/null && names kube-apiserver.yaml kube-controller-manager.yaml kube-scheduler.yaml etcd.yaml && exec awk '
	FILENAME == "etcd.yaml" { next }
	/^ *image:/ { sub(/@.*/, ""); gsub(/.*:|["\047 ]/, ""); sub(/_/, "+"); pods++; if (!seen[$0]++) releases = releases " " $0 }
	END { print "control_plane=" substr(releases (pods < 3 ? " none" : ""), 2) }' $found)
# Prints the kubelet's command or, if it is not running, its unit and the files with its variables.
kubelet_command() {
	[ "$own_pid" ] && own_arguments && return
	systemctl cat kubelet | awk '
		sub(/^EnvironmentFile=-?/, "") { files[++n] = $0; next } 1
		END { for (i = 1; i <= n; i++) while ((getline <files[i]) > 0) print }' | sed '/^[[:space:]]*[#;]/d; s/=--/ --/' | tr "\"'\\\\" '   '
} 2>/dev/null
kubelet_file=/var/lib/kubelet/config.yaml options='' previous=''
own_pid='' main_pid=${units##*MainPID=}
! names /etc/kubernetes/kubelet.conf $kubelet_file || find_kubelet "${main_pid%%[!0-9]*}"
set -f
[ ! -s /etc/kubernetes/kubelet.conf ] || for word in $(kubelet_command); do
	case $word in --*=*) name=${word%%=*} value=${word#*=} ;; *) name=$previous value=$word ;; esac
	case $name in
	--config) kubelet_file=/${value#/} ;;
	--node[-_]ip) node_ip=${value%%,*} ;;
	--root[-_]dir) kubelet_root=/${value#/} && put kubelet_root "${kubelet_root%/}" ;;
	--cert[-_]dir) value=${value%/} && kubelet_pki=/${value#/} && put kubelet_pki "$kubelet_pki" ;;
	esac
	case $word in --?*) name=${word%%=*} && options="$options${name#--} " ;; esac
	previous=$word
done
set +f
put kubelet_options "$options"
[ "$kubelet_file" = /var/lib/kubelet/config.yaml ] || put kubelet_file "$kubelet_file"
# The kubelets' resolv.conf: what the cluster says, and what this one uses if it does not exist.
if [ -s /var/lib/kubelet/config.yaml ]; then
	resolv=$(sed -n 's/^resolvConf: *"*\([^"]*\)"*$/\1/p' /var/lib/kubelet/config.yaml)
	resolv=${resolv:-/etc/resolv.conf}
	put resolv_conf "$resolv"
	first_line /var/lib/kubelet/kubeadm-flags.env && after --resolv-conf= "$line" && resolv=${word%%\"*}
	[ -e "$resolv" ] || [ "$kubelet_file" != /var/lib/kubelet/config.yaml ] || put resolv_missing "$resolv"
	# A cloud provider may name the node, too.
	[ "$hostname" = "$node" ] || own_arguments |
		cat - /var/lib/kubelet/kubeadm-flags.env /etc/default/kubelet /etc/sysconfig/kubelet 2>/dev/null |
		grep -qE '^[^#]*--(hostname-override|cloud-provider=[a-z])' || put kubelet_name "$hostname"
fi
for who in kubelet admin; do
	[ ! -f /etc/kubernetes/$who.conf ] || while read -r key value; do
		[ "$key" != server: ] || { put ${who}_server "$value" && break; }
	done </etc/kubernetes/$who.conf
done
! names /var/lib/hactl/hosted/* || put guests "$found"
[ ! -e /run/hactl-drill/undo ] || put drilled yes
[ ! -e /run/hactl-watches ] || put stale_watches yes
put_line upgrading /var/lib/hactl/upgrading
put_line untested /var/lib/hactl/untested
put_line installing /var/lib/hactl/installing
[ ! -e /var/lib/hactl/settings/trying ] || put trying yes
[ ! -d /var/lib/hactl/runtime ] || put runtime yes
put_line rotation "$pki_dir/hactl-rotation"
# The second line has the stage. The keys come later.
{ read -r _ && read -r _ key line && [ "$key" = state: ] && put ring "$line"; } 2>/dev/null <"$pki_dir/hactl-secrets.yaml"
# put_public KEY FILE: each certificate and public key, with | for its line ends.
put_public() {
	[ ! -f "$2" ] || while read -r line || [ "$line" ]; do
		case $line in -----BEGIN*) block=$line ;; *) block="${block:-}|$line" ;; esac
		case $line in '-----END CERTIFICATE-'* | '-----END PUBLIC KEY-'*) put "$1" "$block" ;; esac
	done <"$2"
}
put_public trusted "$pki_dir/ca.crt"
put_public trusted "$pki_dir/sa.pub"
put_public retired "$pki_dir/hactl-retired.pem"
[ ! -d "$etcd_dir/member" ] || put etcd_data yes
begun=/etc/kubernetes/pki/.hactl-begun
if [ -d /var/lib/hactl/restore/manifests ]; then
	put begun restore # of etcd
elif [ -f "$begun" ]; then
	verb=$(head -c 200 "$begun" | tr -d '\n')
	put begun "${verb:-reset}"
elif [ -f /var/lib/hactl/resetting ] && { [ ! -f /etc/kubernetes/kubelet.conf ] || [ ! -f "$pki_dir/ca.crt" ]; }; then
	put begun reset # interrupted after it had deleted the mark
fi
set --
for f in $pki_files /etc/kubernetes/admin.conf; do
	case $f in /*) p=$f ;; etcd/*) p=$etcd_pki/${f#etcd/} ;; *) p=$pki_dir/$f ;; esac
	[ ! -f "$p" ] || set -- "$@" "$p"
done
[ $# = 0 ] || { stat -c 'mode %a %n' "$@" && sha256sum "$@"; } | dir=$pki_dir/ etcd=$etcd_pki/ files=" $pki_files " awk '
	$1 == "mode" { mode[$3] = $2; next }
	{ # print the name that was asked for
		name = $2
		if (index(ENVIRON["files"], " " name " ")) name = $2
		else if (index(name, ENVIRON["etcd"]) == 1) name = "etcd/" substr(name, length(ENVIRON["etcd"]) + 1)
		else if (index(name, ENVIRON["dir"]) == 1) name = substr(name, length(ENVIRON["dir"]) + 1)
		print "pki=" name " " $1 " " mode[$2]
	}'

# The cgroup controllers that kubeadm requires.
required='cpu cpuset memory pids' controllers='' missing=''
if [ -e /sys/fs/cgroup/cgroup.controllers ]; then
	read -r controllers </sys/fs/cgroup/cgroup.controllers
else
	required="$required cpuacct devices freezer"
	while read -r name _ _ enabled; do
		[ "$enabled" != 1 ] || controllers="$controllers $name"
	done 2>/dev/null </proc/cgroups
	put cgroup_v1 "$(grep -qsi '^failCgroupV1: *false' "$kubelet_file" && echo allowed || echo refused)"
fi
for name in $required; do
	case " $controllers " in *" $name "*) ;; *) missing="$missing, $name" ;; esac
done
put cgroups_missing "${missing#, }"
