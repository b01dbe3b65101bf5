# shellcheck shell=sh disable=SC2154
# Runs the user's command on a drained node. This is a job. In: command.
versions() { echo "kubeadm $(kubeadm version -o short), $(kubelet --version | sed s/Kubernetes/kubelet/)"; } 2>/dev/null
before=$(versions)
# A package starts its service again, and keepalived would then take the VIP back if it preempts.
systemctl -q is-active keepalived 2>/dev/null && was_active=yes || was_active=''
(export DEBIAN_FRONTEND=noninteractive && umask 022 && cd && eval "$command") 9>&-
status=$?
[ "$was_active" ] || systemctl stop keepalived 2>/dev/null
[ "$(versions)" = "$before" ] ||
	{ echo "it has changed Kubernetes from $before to $(versions); install the earlier packages again, hold them, and use 'hactl upgrade'" && exit 1; }
[ $status = 0 ] || { echo "exit status $status" && exit 1; }
