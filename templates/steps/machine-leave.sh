# Deletes the passwords and other secrets that hactl has put on a machine which is in no cluster any more.
# In: files (a line "SHA256 PATH" for each file of kubeadm.files).
# shellcheck disable=SC2015,SC2016 # 'A && B || continue' is meant; sed's last line
set -e
restart=''
deletes() { [ -e "$1" ] && change "delete $1" && { rm -rf "$1" || fail "cannot delete $1"; }; }

# Without its login, a source would stop all updates of the system.
for name in kubernetes containerd; do
	login=/etc/apt/auth.conf.d/hactl-$name.conf source=/etc/apt/sources.list.d/hactl-$name.sources repo=/etc/yum.repos.d/hactl-$name.repo
	if is_ours $login; then
		! is_ours $source || deletes $source || :
		deletes $login || :
	fi
	! is_ours $repo || ! grep -q '^password=' $repo || deletes $repo || :
done

# strips FILE SCRIPT: succeeds if sed has changed one of hactl's files.
strips() {
	is_ours "$1" && text=$(sed -E "$2" "$1") && [ "$text" != "$(cat "$1")" ] &&
		change "delete the passwords in $1" && write "$1" "$text" 600
}
for f in /etc/containerd/certs.d/*/hosts.toml; do
	strips "$f" '/^\[header]$/,$d' || :
done
# containerd.config can have logins, too.
for f in /etc/containerd/config.toml /etc/containerd/config.toml.hactl-old*; do
	! strips "$f" '/^# hactl: logins$/,$d; /^[[:space:]]*(password|auth|identitytoken)[[:space:]]*=/d' || restart=yes
done

dir=/etc/systemd/system/containerd.service.d
if is_ours $dir/hactl-proxy.env && grep -q '^HTTPS\{0,1\}_PROXY=.*@' $dir/hactl-proxy.env; then
	! is_ours $dir/hactl-proxy.conf || deletes $dir/hactl-proxy.conf || :
	! deletes $dir/hactl-proxy.env || restart=yes
fi

# What an interrupted run can leave.
for f in /etc/apt/auth.conf.d/hactl-*.conf.new /etc/yum.repos.d/hactl-*.repo.new /etc/containerd/certs.d/*/hosts.toml.new \
	/etc/containerd/config.toml.new /etc/containerd/config.toml.next /etc/containerd/config.toml.next.new $dir/hactl-proxy.env.new; do
	! is_ours "$f" || deletes "$f" || :
done
for f in /etc/kubernetes/.*.hactl /etc/kubernetes/.hactl-restore /var/lib/hactl-trial.?????? /run/hactl-certs-before /run/hactl-kubelet.conf \
	/run/hactl-manifests /run/hactl-addon.* /run/hactl-hosted.?????? /run/hactl-proof.?????? /run/hactl-serving.??????; do
	deletes "$f" || :
done

# The operator has the same content. hactl's copies are only for root, unless they have replaced a file.
printf '%s\n' "${files:-}" | while read -r sum f; do
	[ -f "$f" ] && [ ! -L "$f" ] && [ "$(sha256sum <"$f")" = "$sum  -" ] || continue
	if [ -f "$f.before-hactl" ] && ! cmp -s "$f" "$f.before-hactl"; then
		! change "put the earlier $f back" || mv -f "$f.before-hactl" "$f"
	else
		case $(stat -c %a "$f") in 600 | 700) for copy in "$f.before-hactl" "$f"; do deletes "$copy" || :; done ;; esac
	fi
done

# containerd has them in its memory.
[ -z "$restart" ] || { systemctl daemon-reload && systemctl try-restart containerd; } ||
	fail "containerd does not start; check 'journalctl -u containerd' on the node"
