# hactl's rules for ufw forward only from nodes, pods and DNAT. scenario-bare-systems.sh sends packets through real ones.
# shellcheck disable=SC2015,SC2016 # 'A && B || die' is meant; the stand-ins expand it
. "$(dirname "$0")/lib.sh"
templates=$tests/../templates PATH=$work/bin:$PATH

mkdir -p bin etc/ufw
program() { printf '#!/bin/sh\n%s\n' "$2" | install /dev/stdin "bin/$1"; }
program systemctl 'exit 3'
program ufw 'case $* in
status) echo "Status: active" ;;
"show added") cat added ;;
*delete*) grep -vF "$(echo "ufw $* " | sed "s/delete //")" added >left; mv left added ;;
*) echo "ufw $*" | sed "s/hactl$/\x27&\x27/" >>added ;;
esac'
program iptables 'verb=$2 && shift 2
if [ "$verb" = -C ]; then grep -qsxF "${0##*/} $*" live; else echo "${0##*/} $*" >>live; fi'
cp bin/iptables bin/ip6tables
node() { cat "$templates/machine/machine-lib.sh" "$templates/machine/machine-firewall.sh" | sed "s#/etc/#$work&#g" | how=$1 sh; }
settles() { [ "$(node check)" ] && node apply && prints '' node check || die "the rules do not settle: $(node check)"; }
begin() { : >live && printf %s "$1" >added && for file in after after6; do echo '# mine' | install -m 640 /dev/stdin etc/ufw/$file.rules; done; }
export ports='' subnets='10.244.0.0/16 fd00::/56' sources='192.0.2.11 10.244.0.0/16 fd00::/56' address=192.0.2.11 whole=yes joined=''

begin ''
settles
prints 'from 192.0.2.11 from 10.244.0.0/16 from fd00::/56' sh -c "sed -n 's/^ufw route allow \(.*\) comment .*/\1/p' added | xargs"
prints 'iptables ufw-after-forward -d 10.244.0.0/16 -m conntrack --ctstate DNAT -j ACCEPT
iptables ufw-after-forward -d 10.244.0.0/16 -j DROP
ip6tables ufw6-after-forward -d fd00::/56 -m conntrack --ctstate DNAT -j ACCEPT
ip6tables ufw6-after-forward -d fd00::/56 -j DROP' cat live
prints "$(cut -d ' ' -f 2- live)" sed -n 's/^-[AI] //p' etc/ufw/after.rules etc/ufw/after6.rules
subnets=10.9.0.0/16 sources='192.0.2.11 10.9.0.0/16'
settles
! grep 10.244 added etc/ufw/after.rules && grep -qx '# mine' etc/ufw/after.rules && [ "$(stat -c %a etc/ufw/after.rules)" = 640 ] ||
	die "after a change: $(cat etc/ufw/after.rules)"

# A machine with an earlier release's rules keeps them, until the user deletes the open one.
begin "$(printf "ufw %s comment 'hactl'\n" 'allow from 192.0.2.11' 'allow from 10.9.0.0/16' 'route allow from 10.9.0.0/16' 'route allow to 10.9.0.0/16')
"
prints '' node check
sources="$sources 192.0.2.12"
settles
grep -q 'route allow to' added && [ ! -s live ] || die "the earlier rules have changed: $(cat added live)"
ufw route delete allow to 10.9.0.0/16
settles
! grep 'route allow to' added && grep -q DROP live || die "it stays open"
