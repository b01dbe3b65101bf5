# Prints the certificates of a node. Runs after facts.sh.
# In: pki_dir. Changes nothing. From files that contain keys, prints only the certificates.

# With | for line ends. Those in kubeconfigs stay base64.
set --
for f in "$pki_dir"/*.crt "$pki_dir"/etcd/*.crt /var/lib/kubelet/pki/kubelet-client-current.pem /var/lib/kubelet/pki/kubelet-server-current.pem \
	/etc/kubernetes/admin.conf /etc/kubernetes/super-admin.conf /etc/kubernetes/controller-manager.conf /etc/kubernetes/scheduler.conf; do
	[ ! -f "$f" ] || set -- "$@" "$f"
done
[ $# = 0 ] || dir=$pki_dir awk '
	function tell() { if (text != "") print "cert=" name " " text; text = "" }
	FNR == 1 {
		tell()
		name = FILENAME
		if (index(name, ENVIRON["dir"] "/") == 1) name = substr(name, length(ENVIRON["dir"]) + 2)
		else sub(/.*\//, "", name)
	}
	/^ *client-certificate-data: / { text = $2 }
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
