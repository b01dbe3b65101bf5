# shellcheck shell=sh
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

# kubeadm_into DIR USUAL ARGUMENT...: only this kubeadm sees DIR in the place of USUAL.
# shellcheck disable=SC2016
kubeadm_into() { quietly unshare -m sh -c 'mount --bind "$1" "$2" && shift 2 && exec kubeadm init phase "$@"' sh "$@"; }

# write_manifests CONFIG DIR
write_manifests() (
	mkdir -p "$2" || exit
	{ [ ! -f $manifests/etcd.yaml ] || kubeadm_into "$2" $manifests etcd local --config "$1"; } &
	kubeadm_into "$2" $manifests control-plane all --config "$1"
	status=$?
	wait $! && [ $status = 0 ]
)
