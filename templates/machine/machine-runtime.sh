# Configures and starts the containerd of a node that has not joined. One that works without hactl's settings keeps its own.
# In: systemd (true or false), repository (of Kubernetes' images; may be empty), more (the user's lines), plugin (its name,
# or empty).
# shellcheck disable=SC3013 # dash has -nt
set -e
f=/etc/containerd/config.toml cri='plugins."io.containerd.grpc.v1.cri"' restart=''

settings() {
	echo "$OURS"
	if printf '%s\n' "$more" | grep -q '^ *version *='; then
		printf '%s\n' "$more"
		return
	fi
	pause=$(kubeadm config images list --kubernetes-version "$(kubeadm version -o short)" \
		${repository:+--image-repository "$repository"} 2>/dev/null | grep /pause:) || :
	cat <<-END
		version = 2
		[$cri.containerd.runtimes.runc]
		runtime_type = "io.containerd.runc.v2"
		[$cri.containerd.runtimes.runc.options]
		SystemdCgroup = $systemd
		[$cri.cni]
		bin_dir = "/opt/cni/bin"
		[$cri.registry]
		config_path = "/etc/containerd/certs.d"
		[$cri]
	END
	printf '%s\n' "$more" | grep -q '^ *sandbox_image *=' || [ -z "$pause" ] || echo "sandbox_image = \"$pause\""
	printf '%s\n' "$more"
}
replace() { # TEXT; machine-registries.sh adds the logins
	[ "$1" != "$(sed '/^# hactl: logins$/,$d' $f 2>/dev/null)" ] && change "write $f" || return 0
	write $f.next "$1" 600
	said=$(containerd -c $f.next config dump 2>&1 >/dev/null) ||
		{ rm $f.next && fail "containerd refuses its settings: $(echo "$said" | tail -n 1); correct the file of containerd.config"; }
	rm $f.next
	write $f "$1" 600
	restart=yes
}

has containerd 2>/dev/null || { change "configure and start containerd${proxy:+, with the proxy}" || exit 0; }
if is_ours $f || [ "$more" ]; then
	replace "$(settings)"
	[ -e /etc/crictl.yaml ] || updates /etc/crictl.yaml "$OURS
runtime-endpoint: unix:///run/containerd/containerd.sock" || :
elif [ "$plugin" ] && grep -qs '^ *bin_dir *= *"/usr/lib/cni"' $f && change "let containerd use the plugins in /opt/cni/bin"; then
	cp -p --backup=numbered $f $f.hactl-old # Debian's; network plugins install theirs elsewhere
	sed -i 's#^\( *bin_dir *= *\)"/usr/lib/cni"#\1"/opt/cni/bin"#' $f
	restart=yes
fi
if [ "$proxy" ]; then
	dir=/etc/systemd/system/containerd.service.d
	! updates $dir/hactl-proxy.env "$OURS
$(printf '%s=%s\n' HTTP_PROXY "$proxy" HTTPS_PROXY "$proxy" NO_PROXY "$no_proxy")" 600 || restart=yes
	! updates $dir/hactl-proxy.conf "$OURS
[Service]
EnvironmentFile=$dir/hactl-proxy.env" || systemctl daemon-reload
fi
# After a power cut, the file may be newer than the process.
[ ! $f -nt /run/containerd/containerd.sock ] || ! is_ours $f || restart=yes
if { [ "$restart" ] || [ ! -S /run/containerd/containerd.sock ]; } && change "start containerd"; then
	systemctl -q enable containerd
	systemctl restart containerd || fail "containerd does not start; check 'journalctl -u containerd' on the node"
fi
