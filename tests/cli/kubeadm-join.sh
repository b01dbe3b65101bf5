# shellcheck shell=sh disable=SC2034,SC2154,SC1091
# A joining kubelet that has waited for its own API server restarts once that serves. Any other does not.
templates=$(cd "$(dirname "$0")/../../templates" && pwd)
. "$(dirname "$0")/lib.sh"

mkdir -p bin kubernetes/manifests
# When the script has nothing more to do for the kubelet, it sleeps for 5 s.
stand_in kubeadm "echo '[kubelet-start] Starting the kubelet'" "await 'the script' grep -qx 5 slept"
cat >bin/curl <<'K'
#!/bin/sh
if [ -e asked ]; then echo 200 >asked; else echo "$first" >asked; fi
cat asked
K
printf '#!/bin/sh\necho "$*" >>calls\n' >bin/systemctl
chmod +x bin/*
touch kubernetes/manifests/kube-apiserver.yaml kubernetes/bootstrap-kubelet.conf
kubeadm_script | sed "s#/var/lib/kubelet#$work/kubelet#" >kubeadm-run
export PATH="$work/bin:$PATH" verb=join part=all config="$work/join.yaml" limit=30
for case in 000:1 200:0; do
	rm -f asked calls
	kubeadm_time
	first=${case%:*} sh kubeadm-run >told 2>&1 || die "join: $(cat told)"
	[ "$(grep -c 'restart kubelet' calls)" = "${case#*:}" ] || die "$case: $(cat calls)"
done
