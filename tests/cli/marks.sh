# shellcheck shell=sh
# What templates/run/facts.sh finds of unfinished work and of the kubelet's directories, and the scripts that use the latter.
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "$0")/lib.sh"
templates=$tests/../templates

mkdir -p bin kubernetes pki state/settings state/runtime proc/7
no_services bin
printf '#!/bin/sh\necho 7\n' >bin/systemctl
echo kubelet >proc/7/comm
echo any >kubernetes/kubelet.conf
sed "s#/etc/kubernetes#$work/kubernetes#g; s#/var/lib/hactl#$work/state#g; s#\"/proc/\\\$#\"$work/proc/\$#" \
	"$templates/lib/processes.sh" "$templates/run/facts.sh" >facts.sh
facts() { PATH=$work/bin:$PATH pki_dir=$work/pki sh facts.sh >all 2>errors && grep -E "^($1)=" all; }

for options in '--root-dir=/data/k --cert-dir=/data/pki' '--root-dir /other --v 2 --root_dir data/k/ --cert-dir /data/pki/'; do
	echo "kubelet $options" | tr ' ' '\0' >proc/7/cmdline
	facts 'kubelet_(root|pki)' >found
	[ "$(tail -n 2 found | xargs)" = 'kubelet_root=/data/k kubelet_pki=/data/pki' ] || die "$options: $(cat found)"
done

: >state/settings/trying
printf '1.34.3 kubeadm\nkubeadm\n' >state/installing
printf '# Written by hactl.\n# state: 7 rotate write\nsecret: hidden\n' >pki/hactl-secrets.yaml
block() { printf -- '-----BEGIN %s-----\n%s\n-----END %s-----' "$1" "$2" "$1"; }
{ block 'PRIVATE KEY' hidden && echo && block CERTIFICATE new; } >pki/ca.crt
block 'PUBLIC KEY' old >pki/hactl-retired.pem
prints 'installing=1.34.3 kubeadm
trying=yes
runtime=yes
ring=7 rotate write
trusted=-----BEGIN CERTIFICATE-----|new|-----END CERTIFICATE-----
retired=-----BEGIN PUBLIC KEY-----|old|-----END PUBLIC KEY-----' facts 'installing|trying|runtime|ring|trusted|retired'
[ "$(grep -c hidden all)" = 0 ] || die "it prints a key"

volume='the disk/pods/1/volumes/kubernetes.io~projected/kube-api-access-a'
mkdir -p "$volume"
printf eyJa.eyJb.signature >"$volume/token"
prints eyJa.eyJb.signature env kubelet_root='the disk' sh "$templates/proof/proof-token.sh"
sed "s#/etc/cni#$work/cni#g; s# /root/\| /home/# $work/none/#g" "$templates/rotate/keys-users.sh" >users.sh
prints "$volume/token:eyJa.eyJb" env kubelet_root='the disk' sh users.sh

# ---- only the containers of the named static pod end
named=$(printf %032d 1)
idle &
sandbox=$!
idle &
other=$!
mkfifo never
sh -c 'trap "rm -r proc/$$; exit 0" TERM; : >started; read -r _ <>never; exit 1' &
mounter=$! servers=$!
in_pod $sandbox pause vip "$named"
in_pod $mounter vip vip "$named"
in_pod $other vip
await 'the pod' test -e started
virtual_time "await 'the end of the pod' is_gone $mounter"
sed "s#/proc/#$work/proc/#" "$templates/rotate/keys-mounters.sh" | PATH=$work/bin:$PATH mounters=" $named" sh -eu
wait $mounter || die "the pod got no SIGTERM"
kill $sandbox $other
