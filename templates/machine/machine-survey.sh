# Prints what the installer must know about a node, as lines of key=value. Changes nothing. Comes after pm.sh.
# shellcheck disable=SC2015,SC2086 # 'A && B || C' is meant; lists and plain words
put() { printf '%s=%s\n' "$1" "$2"; }
put manager $manager
(system && put id "$ID" && put like "${ID_LIKE:-}" && put major "$major")
put arch "$(uname -m)"
put kernel "$(uname -r)"
! in_container || put container yes
put free_mb "$(df -Pm /usr /var | awk 'NR > 1 && (!n++ || $4 < least) { least = $4 } END { print least }')"
put programs "$(for name in kubectl crictl containerd crio dockerd ip ping curl openssl nft iptables conntrack pgrep modprobe; do
	! has $name || printf '%s ' $name
done)"
[ ! -s /etc/ssl/certs/ca-certificates.crt ] && [ ! -s /etc/pki/tls/certs/ca-bundle.crt ] || put has_cas yes
[ -d /proc/sys/net/bridge ] || modprobe -qn br_netfilter 2>/dev/null || put lacks_module yes
[ -d /sys/module/vxlan ] || modprobe -qn vxlan 2>/dev/null || put lacks_vxlan yes
has tar || put lacks_tar yes
for unit in systemd-timesyncd chrony chronyd ntp ntpd ntpsec ntpd-rs openntpd ptp4l; do
	[ ! -e /lib/systemd/system/$unit.service ] && [ ! -e /usr/lib/systemd/system/$unit.service ] || put has_time yes
done
[ $manager != none ] || exit 0

[ ! -e $installing ] || put unfinished_kubernetes yes
put unfinished "$(cat $preparing 2>/dev/null)"
! has kubeadm || ! pm owns "$(command -v kubeadm)" || put is_packaged yes
! is_ours /etc/apt/sources.list.d/hactl-kubernetes.sources && ! is_ours /etc/yum.repos.d/hactl-kubernetes.repo || put has_source yes
put key "$(cat /etc/apt/keyrings/hactl-kubernetes.asc /etc/pki/rpm-gpg/hactl-kubernetes.asc 2>/dev/null | head -c 100000 | base64 -w 0)"
put own_source "$(own_url)"
has kubeadm || put offered_kubeadm "$(pm offered kubeadm)"
has containerd || put offered_containerd "$(pm offered containerd)"
