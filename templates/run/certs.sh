# Prints the certificates of a node. Runs after facts.sh and lib/pods.sh.
# In: pki_dir, etcd_pki, more_certs (other files that the manifests name, one on a line). Changes nothing. From files that
# contain keys, prints only the certificates.

# What the kubelet serves: one that is named in its configuration, or one that it requests, or one that it signs itself.
kubelets=${kubelet_pki:-/var/lib/kubelet/pki}
serving=$(sed -n 's/^serverTLSBootstrap: *[Tt]rue.*/requested/p; s/^tlsCertFile: *"\{0,1\}\([^"]*\).*/\1/p' "${kubelet_file:-/var/lib/kubelet/config.yaml}" 2>/dev/null | tail -n 1)
[ "$serving" != requested ] || [ -e $kubelets/kubelet-server-current.pem ] || echo awaits_serving_cert=yes
[ "$serving" ] || [ -e $kubelets/kubelet-server-current.pem ] || serving=$kubelets/kubelet.crt

set --
for f in "$pki_dir"/*.crt "$etcd_pki"/*.crt $kubelets/kubelet-client-current.pem $kubelets/kubelet-server-current.pem "${serving#requested}" \
	/etc/kubernetes/admin.conf /etc/kubernetes/super-admin.conf /etc/kubernetes/controller-manager.conf /etc/kubernetes/scheduler.conf \
	/etc/kubernetes/kubelet.conf $more_certs; do
	[ ! -f "$f" ] || set -- "$@" "$f"
done
# With | for line ends. Those in kubeconfigs stay base64. One that a kubeconfig names gets the name of that kubeconfig.
[ $# = 0 ] || dir=$pki_dir etcd=$etcd_pki kubelets=$kubelets awk '
	function tell() { if (text != "") print "cert=" name " " text; text = "" }
	function below(dir) { return index(FILENAME, dir "/") == 1 ? substr(FILENAME, length(dir) + 2) : "" }
	FNR == 1 {
		tell()
		name = FILENAME
		if (name in named) name = named[name]
		else if (below(ENVIRON["etcd"]) != "") name = "etcd/" below(ENVIRON["etcd"])
		else if (below(ENVIRON["dir"]) != "") name = below(ENVIRON["dir"])
		else if (below(ENVIRON["kubelets"]) != "" || below("/etc/kubernetes") ~ /^[^\/]*\.conf$/) sub(/.*\//, "", name)
	}
	/^ *client-certificate-data: / { text = $2 }
  name == "kubelet.conf" && /^ *client-certificate(-data)?: / { print "kubelet_needs_cert=yes" }
	/^ *certificate-authority-data: / { print "cert=" name ":ca.crt " $2 }
	/^ *client-certificate: \// && $2 !~ /kubelet-client-current.pem$/ && !($2 in named) && (getline line <$2) > 0 {
		close($2)
		named[ARGV[ARGC++] = $2] = name
	}
	/-----BEGIN CERTIFICATE-----/ { inside = 1 }
	inside { text = text $0 "|" }
	/-----END CERTIFICATE-----/ { inside = 0 }
	END { tell() }' "$@"

# These read their kubeconfig only when they start. Field 22 of stat is that time, in 1/100 s after boot.
# btime is rounded down, so boot is the latest time that it can stand for.
if [ -e /etc/kubernetes/scheduler.conf ] && times=$(stat -c %Y /etc/kubernetes/controller-manager.conf /etc/kubernetes/scheduler.conf 2>/dev/null); then
	set -- /proc/stat
	for p in $(pod_pids kube-controller-manager; pod_pids kube-scheduler); do
		set -- "$@" "/proc/$p/stat"
	done
	times=$times awk '
		$1 == "btime" { boot = $2 + 1; split(ENVIRON["times"], changed, "\n") }
		FILENAME == "/proc/stat" { next }
		{ n = $2 == "(kube-scheduler)" ? 2 : 1 }
		int(boot + $22 / 100) < changed[n] { print "outdated=kube-" (n == 2 ? "scheduler" : "controller-manager") }' "$@" 2>/dev/null
fi
