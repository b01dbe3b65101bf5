# Makes the kubelet use the certificate that hactl has put beside its others, from its next start on. Its kubeconfig names
# the file that the kubelet renews itself, as kubeadm sets it up.
set -eu
conf=/etc/kubernetes/kubelet.conf current=$kubelet_pki/kubelet-client-current.pem
ln -sf kubelet-client-hactl.pem "$current"
umask 077
sed -E "s#^( *client-(certificate|key))(-data)?: .*#\1: $current#" $conf >$conf.hactl
sync -d $conf.hactl
if cmp -s $conf.hactl $conf; then rm $conf.hactl; else mv $conf.hactl $conf; fi
