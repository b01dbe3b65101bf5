# Prints facts about a node, as lines of key=value without newlines in values.
# In: vip, second_vip, endpoint_host, pki_dir, etcd_dir, pki_files, keepalived_dir. Changes nothing.
# Starts as few programs as possible: a small, busy machine starts only 50 per second.
put() { printf '%s=%s\n' "$1" "$2"; }
put clock_begin "$(date +%s.%N)"
have() { command -v "$1" >/dev/null 2>&1; }
first_line() { [ ! -r "$1" ] || { read -r line <"$1" && printf '%s' "$line"; }; }

# Slow commands run in the background, and their results are read at the end.
work=$(mktemp -d) || { echo "cannot create a temporary directory" >&2; exit 1; }
trap 'rm -rf "$work"' EXIT
{ have kubeadm && kubeadm version -o short; } >"$work/kubeadm" 2>/dev/null &
{ have kubelet && kubelet --version; } >"$work/kubelet" 2>/dev/null &
# Only matters until the node has joined.
if [ ! -s /etc/kubernetes/kubelet.conf ]; then
	! have containerd || containerd config dump >"$work/containerd" 2>/dev/null &
	# If the runtime has a proxy, whose URL may contain a password: its exceptions, between commas.
	put runtime_no_proxy "$(tr '\0' '\n' 2>/dev/null <"/proc/$(pgrep -ox 'containerd|crio' 2>/dev/null || echo none)/environ" | awk -F = '
		tolower($1) == "https_proxy" && $2 != "" { used = 1 }
		tolower($1) == "no_proxy" { gsub(/ /, "", $2); direct = direct $2 "," }
		END { if (used) print "," direct }')"
fi
mac_of() { [ -z "$1" ] || ip neigh show to "$1" 2>/dev/null | sed -n 's/.* lladdr \([0-9a-f:]*\) .*/\1/p' | head -n 1; }
# Prints the link-layer address of the host that has an address. Nothing if the default gateway answered: it may do so
# for all addresses (proxy ARP).
owner_mac() {
	mac=$(mac_of "$1") && [ -n "$mac" ] || return 0
	case $1 in *:*) family=-6 ;; *) family=-4 ;; esac
	gateway=$(ip $family route show default 2>/dev/null | sed -n 's/^default via \([^ ]*\).*/\1/p' | head -n 1)
	[ "$mac" = "$(mac_of "$gateway")" ] || echo "$mac"
}
# -W 1: takes 1 s for an unused address, and no time for one that answers.
# A host that drops echo requests still answers ARP, which leaves a link-layer address. Flush first,
# to ignore the address of an earlier holder.
answers() {
	have ping || { echo unknown; return; }
	ip neigh flush to "$1" >/dev/null 2>&1
	ping -n -c 1 -W 1 "$1" >/dev/null || [ -n "$(owner_mac "$1")" ] && echo yes || echo no
}
[ -z "$vip" ] || answers "$vip" >"$work/answers" 2>/dev/null &
[ -z "$second_vip" ] || answers "$second_vip" >"$work/second_answers" 2>/dev/null &
case $endpoint_host in
'' | *:*) ;;
*[!0-9.]*) { getent ahosts "$endpoint_host" | awk '{ print $1 }' | sort -u; } >"$work/endpoint" 2>/dev/null & ;;
esac

put hostname "$(uname -n)"
put machine_id "$(first_line /etc/machine-id)"
[ -e /run/systemd/container ] || put product_uuid "$(first_line /sys/class/dmi/id/product_uuid)" # containers show the host's
(. /etc/os-release 2>/dev/null && put os "$PRETTY_NAME" && put os_id "$ID $ID_LIKE")
[ ! -d /run/systemd/system ] || put systemd yes

# Prints "kubelet_active=active" and "kubelet_enabled=enabled". An empty line separates units.
systemctl show -p Id,ActiveState,UnitFileState keepalived haproxy kubelet systemd-resolved 2>/dev/null | {
	while IFS='=' read -r key value; do
		case $key in
		Id) unit=${value%.service} ;;
		ActiveState) active=$value ;;
		UnitFileState) enabled=$value ;;
		'') put "${unit}_active" "$active" && put "${unit}_enabled" "$enabled" ;;
		esac
	done
	put "${unit}_active" "$active" && put "${unit}_enabled" "$enabled"
}

# Interfaces, "name address/prefix" on each line, and all link-layer addresses. IPv6 has addresses for a day only.
ip -o addr show 2>/dev/null | grep -v ' temporary ' | while read -r _ name _ cidr _; do put addr "$name $cidr"; done
put macs "$(ip -o link show 2>/dev/null | sed -n 's/.* link\/ether \([0-9a-f:]*\).*/\1/p' | tr '\n' ' ')"
# Who is changing the cluster now; see lock.sh.
[ ! -e /run/hactl.lock ] || flock -n /run/hactl.lock true || put locked_by "$(first_line /run/hactl.holder)"
put swap "$(awk 'NR > 1 { n++ } END { print n + 0 }' /proc/swaps 2>/dev/null)"

# Kernel settings that kubeadm needs and that are off. A shell that reads single bytes gets no newline, so read fails.
put forwarding_off "$(for s in ipv4/ip_forward ipv6/conf/default/forwarding; do
	value= && read -r value 2>/dev/null <"/proc/sys/net/$s"
	[ "$value" != 0 ] || printf '%s ' "$s"
done)"

# Listening TCP ports and their programs, "port name".
ss -Hltnp 2>/dev/null | awk '{ n = split($4, a, ":"); p = a[n]; w = $6
	sub(/^users:\(\("/, "", w); sub(/".*/, "", w); if (!seen[p]++) print "listen=" p " " w }'

put keepalived "$(keepalived --version 2>&1 | sed -n 's/^Keepalived v\([0-9.]*\).*/\1/p')"
# hactl writes keepalived.conf. If that file is not from hactl and includes *.conf of a directory,
# hactl writes hactl.conf there.
conf=$keepalived_dir/keepalived.conf
is_ours() { read -r line <"$1" && [ "${line#\# Written by hactl}" != "$line" ]; }
if [ -f "$conf" ] && ! is_ours "$conf"; then
	include=$(sed -n 's#^[[:space:]]*include[[:space:]]\{1,\}\([^[:space:]*?]*\)/\*\.conf[[:space:]]*$#\1#p' "$conf" | head -n 1)
	case $include in '') ;; /*) conf=$include/hactl.conf ;; *) conf=$keepalived_dir/$include/hactl.conf ;; esac
fi
put keepalived_conf "$conf"
# own FILE NAME: prints the content and mode of a file that may be from hactl.
own() {
	[ -f "$1" ] && put "file_$2" "$(base64 -w 0 <"$1")" && put "mode_$2" "$(stat -c %a "$1")"
}
own "$conf" keepalived.conf
own "$keepalived_dir/check_apiserver.sh" check_apiserver.sh
own /etc/haproxy/haproxy.cfg haproxy.cfg
put curl "$(have curl && echo yes)"
put arping "$(arping -V 2>&1 | grep -q iputils && echo yes)" # another program has this name
put haproxy "$(haproxy -v 2>/dev/null | sed -n '1s/.*version \([0-9.]*\).*/\1/p')"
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
put keepalived_untouched "$(untouched "$conf" keepalived && echo yes || echo no)"
# Without these booleans, SELinux does not let them connect to API servers.
put selinux_denies "$([ "$(cat /sys/fs/selinux/enforce 2>/dev/null)" != 1 ] || for name in keepalived_connect_any haproxy_connect_any; do
	case $(cat "/sys/fs/selinux/booleans/$name" 2>/dev/null) in 0*) printf '%s ' "$name" ;; esac
done)"
put haproxy_untouched "$(untouched /etc/haproxy/haproxy.cfg haproxy && echo yes || echo no)"

set --
for s in /run/containerd/containerd.sock /run/crio/crio.sock /run/cri-dockerd.sock /var/run/dockershim.sock; do
	[ ! -S "$s" ] || set -- "$@" "$s"
done
[ $# = 0 ] || { put cri_socket "$1" && shift && put cri_others "$*"; }
# Prints the base names of the files that exist.
names() { for f; do [ ! -e "$f" ] || printf '%s ' "${f##*/}"; done; }
put cni "$(names /etc/cni/net.d/*.conf /etc/cni/net.d/*.conflist)"
# With an external CA, users provide kubelet.conf and the certificates before kubeadm runs.
provided=
[ ! -s /etc/kubernetes/kubelet.conf ] || [ -e /var/lib/kubelet/config.yaml ] ||
	[ -n "$(names "$pki_dir/ca.key" /etc/kubernetes/manifests/* /var/lib/kubelet/kubeadm-flags.env /var/lib/kubelet/pods/*)" ] ||
	! grep -q client-certificate-data /etc/kubernetes/kubelet.conf || provided=kubelet.conf
[ -z "$provided" ] || put external_ca yes
# -s: after a power cut, a file that kubeadm had just written may be empty.
for f in admin.conf kubelet.conf manifests/kube-apiserver.yaml manifests/etcd.yaml; do
	[ -s "/etc/kubernetes/$f" ] && [ $f != "$provided" ] && put has "$f"
done
put manifests "$(names /etc/kubernetes/manifests/*)"
put etcd_disk_empty "$([ "$(ls -A "$etcd_dir" 2>/dev/null)" = lost+found ] && echo yes || echo no)"
# option_of POD OPTION
option_of() {
	sed -n "s/.*--$2=\([^\"' ]*\).*/\1/p" "/etc/kubernetes/manifests/$1.yaml" 2>/dev/null
}
put etcd_quota "$(option_of etcd quota-backend-bytes)"
put encryption_config "$(option_of kube-apiserver encryption-provider-config)"
# The releases of the three pods whose images have Kubernetes' own version.
put control_plane "$(cd /etc/kubernetes/manifests 2>/dev/null && [ -n "$(names kube-* etcd.yaml)" ] &&
	cat kube-apiserver.yaml kube-controller-manager.yaml kube-scheduler.yaml 2>/dev/null | awk '
		/^ *image:/ { sub(/@.*/, ""); gsub(/.*:|["\047 ]/, ""); sub(/_/, "+"); pods++; if (!seen[$0]++) { printf "%s%s", space, $0; space = " " } }
		END { if (pods < 3) printf "%snone", space }')"
# The kubelets' resolv.conf: what the cluster says, and what this one uses if it does not exist.
if [ -s /var/lib/kubelet/config.yaml ]; then
	resolv=$(sed -n 's/^resolvConf: *"*\([^"]*\)"*$/\1/p' /var/lib/kubelet/config.yaml)
	resolv=${resolv:-/etc/resolv.conf}
	put resolv_conf "$resolv"
	flags=$(first_line /var/lib/kubelet/kubeadm-flags.env)
	case $flags in *--resolv-conf=*) resolv=${flags#*--resolv-conf=} && resolv=${resolv%%[ \"]*} ;; esac
	[ -e "$resolv" ] || put resolv_missing "$resolv"
fi
put upgrading "$(first_line /var/lib/hactl/upgrading)"
put etcd_data "$([ -d "$etcd_dir/member" ] && echo yes || echo no)"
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
	case $f in /*) p=$f ;; *) p=$pki_dir/$f ;; esac
	[ ! -f "$p" ] || set -- "$@" "$p"
done
[ $# = 0 ] || { stat -c 'mode %a %n' "$@" && sha256sum "$@"; } | dir=$pki_dir/ files=" $pki_files " awk '
	$1 == "mode" { mode[$3] = $2; next }
	{ # print the name that was asked for
		name = $2
		if (index(name, ENVIRON["dir"]) == 1 && !index(ENVIRON["files"], " " name " ")) name = substr(name, length(ENVIRON["dir"]) + 1)
		print "pki=" name " " $1 " " mode[$2]
	}'

wait
put kubeadm "$(first_line "$work/kubeadm")"
# From version 3 of its configuration on, containerd tells kubelets which control groups it uses.
[ ! -s "$work/containerd" ] || put containerd "$(awk '
	/^ *disabled_plugins = .*["\047.]cri["\047]/ { print "without-cri"; found = 1; exit }
	/SystemdCgroup = true/ || /^version = [3-9]/ { found = 1 }
	END { if (!found) print "cgroupfs" }' "$work/containerd")"
[ -e /sys/fs/cgroup/cgroup.controllers ] ||
	put cgroup_v1 "$(grep -qsi '^failCgroupV1: *false' /var/lib/kubelet/config.yaml && echo allowed || echo refused)"
kubelet=$(first_line "$work/kubelet")
put kubelet "${kubelet#Kubernetes }"
[ -z "$vip" ] || put vip_answers "$(first_line "$work/answers")"
vip_mac=$(owner_mac "$vip")
[ -z "$vip_mac" ] || put vip_mac "$vip_mac"
[ -z "$second_vip" ] || put second_vip_answers "$(first_line "$work/second_answers")"
[ ! -f "$work/endpoint" ] || put endpoint_addresses "$(tr '\n' ' ' <"$work/endpoint")"
# Last, to be close to the time when hactl receives it.
put clock "$(date +%s.%N)"
put end 1
