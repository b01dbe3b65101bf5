# shellcheck shell=sh disable=SC2154
# Lets kubeadm write manifests and certificates elsewhere than it usually does.
# shellcheck disable=SC2034 # other files use these variables
manifests=/etc/kubernetes/manifests timers=/etc/systemd/system/kubelet.service.d/20-hactl-timers.conf
umask 077

# quietly COMMAND...: prints only why kubeadm has failed: its list of errors, or else its last line.
quietly() {
	said=$("$@" 2>&1) && return
	printf 'kubeadm: %s\n' "$(printf '%s\n' "$said" | awk '
		sub(/^\t+(- )?/, "") { details = details (details ? "; " : "") $0; next }
		/^\[(dryrun|upgrade)/ { details = "" }
		/./ && !/^To see the stack trace/ { last = $0 }
		END { print details ? details : last }')" >&2
	return 1
}

# With an external CA, each phase demands a super-admin.conf, which only the first node has.
# shellcheck disable=SC2016
lend_super_admin='view=/run/hactl-view && mkdir -p $view && mount -t tmpfs none $view && mkdir $view/real $view/lent &&
	mount --rbind /etc/kubernetes $view/real && ln -s $view/real/* $view/lent && ln -sf admin.conf $view/lent/super-admin.conf &&
	mount --bind $view/lent /etc/kubernetes'

# kubeadm_into DIR USUAL ARGUMENT...: only this kubeadm sees DIR in the place of USUAL.
kubeadm_into() {
	if [ -e "$pki/ca.key" ] || [ -e /etc/kubernetes/super-admin.conf ]; then lend=:; else lend=$lend_super_admin; fi
	# shellcheck disable=SC2016
	quietly unshare -m sh -c 'mount --bind "$1" "$2" && '"$lend"' && shift 2 && exec kubeadm init phase "$@"' sh "$@"
}

# write_manifests CONFIG DIR
write_manifests() (
	mkdir -p "$2" || exit
	{ [ ! -f $manifests/etcd.yaml ] || kubeadm_into "$2" $manifests etcd local --config "$1"; } &
	kubeadm_into "$2" $manifests control-plane all --config "$1"
	status=$?
	wait $! && [ $status = 0 ]
)
