# shellcheck shell=sh disable=SC2154 # hactl sets the variables
# Prints what 'verify --security' judges, and changes nothing. Each line is SUBJECT KIND TEXT:
#   arg      a word of the running program's command
#   config   a line of its configuration files
#   doubt    why its settings are not known
#   file     MODE OWNER:GROUP PATH
# In: those of node_script(), control_plane (may be empty), and the paths at the end.
set +ef

tag() { awk -v start="$1 $2 " '{ print start $0 }'; }
words() { tr '\n\0' ' \n' <"/proc/$pid/$1"; }
option() {
	words cmdline | awk -v name="--$1" '
		last == name { value = $0 }
		index($0, name "=") == 1 { value = substr($0, length(name) + 2) }
		{ last = $0 }
		END { print value }'
}
# Prints where a path of the process leads.
inside() { case $1 in /*) echo "/proc/$pid/root$1" ;; *) echo "/proc/$pid/cwd/$1" ;; esac }
files() {
	subject=$1
	shift
	stat -Lc "$subject file %a %U:%G %n" -- "$@"
}

# runs PROGRAM PIDS: chooses the process for the other functions.
runs() {
	program=$1 pid=${2%%[!0-9]*}
	[ "$pid" ] && [ -e "/proc/$pid" ]
}
arguments() { words cmdline | tag "$program" arg; }

# A file shows the settings of a process only if it is the older of the two.
check_age() {
	if ! written=$(stat -Lc %Y "$(inside "$1")") || ! age=$(ps -o etimes= -p "$pid"); then
		echo "$program doubt cannot read $1"
	elif [ "$written" -gt $(($(date +%s) - age + 1)) ]; then
		echo "$program doubt $1 has changed since $program started"
	fi
}
config() {
	check_age "$1"
	echo "$program config ---"
	tag "$program" config <"$(inside "$1")"
}
# config_or_arguments OPTION: for programs that ignore their options if they have a file.
config_or_arguments() {
	path=$(option "$1")
	if [ "$path" ]; then config "$path"; else arguments; fi
}

# Splits YAML or JSON of any layout into words. Keys keep their colon.
tokens() { sed "s/#.*//; s/[\"']//g; s/ *:/: /g" "$(inside "$1")" | tr -s '][{}, \t\r' '\n'; }

# Prints the provider that writes Secrets. The file has keys, so this prints only fixed words.
secrets_provider() {
	tokens "$1" | awk '
		$0 == "resources:" { rule = lists++; part = $0 }
		$0 == "providers:" { rule = ++rules; part = $0 }
		part == "resources:" && !found && /^(secrets|\*\.\*?)$/ { found = rule }
		part == "providers:" && !first[rule] && /^(identity|aescbc|aesgcm|secretbox|kms):$/ { first[rule] = $0 }
		END { if (found) print first[found] }' | tr -d :
}

if find_kubelet && runs kubelet "$own_pid"; then
	path=$(option config) more=$(option config-dir)
	if [ "$path" ]; then
		config "$path"
		files kubelet-config "$path"
	else # it has other defaults then
		printf 'kubelet arg %s\n' --anonymous-auth=true --authorization-mode=AlwaysAllow
	fi
	if [ "$more" ]; then
		check_age "$more"
		find -L "$more" -type f -name '*.conf' | LC_ALL=C sort | while read -r path; do config "$path"; done
	fi
	arguments
	files kubelet-login "$(option kubeconfig)"
fi
# shellcheck disable=SC2046 # a list
files kubelet-unit $(systemctl show -p FragmentPath -p DropInPaths kubelet | cut -d= -f2-)
if find_own kube-proxy 1 && runs kube-proxy "$own_pid"; then config_or_arguments config; fi
[ "$control_plane" ] || exit 0

if runs kube-apiserver "$(pod_pids kube-apiserver)"; then
	arguments
	path=$(option encryption-provider-config)
	[ -z "$path" ] || echo "$program arg --secrets-provider=$(secrets_provider "$path")"
	path=$(option authorization-config)
	[ -z "$path" ] || tokens "$path" |
		awk 'last == "type:" && /^(Node|RBAC|ABAC|Webhook|Always(Allow|Deny))$/ { print "--authorization-mode=" $0 } { last = $0 }' |
		tag "$program" arg
fi
for name in kube-controller-manager kube-scheduler; do
	if runs $name "$(pod_pids $name)"; then arguments; fi
done
if runs etcd "$(pod_pids etcd)"; then
	[ "$(option config-file)" ] || words environ | grep -E '^ETCD_[A-Z_]*(_FILE|_AUTH|_TLS)=' |
		awk -F= '{ print "etcd arg --" tolower(substr($1, 6)) "=" $2 }'
	config_or_arguments config-file
fi
files api-pod "$api_pod"
files manager-pod "$manager_pod"
files scheduler-pod "$scheduler_pod"
files etcd-pod "$etcd_pod"
files etcd-data "$etcd_dir"
files admin-login /etc/kubernetes/admin.conf /etc/kubernetes/super-admin.conf
files manager-login "$manager_login"
files scheduler-login "$scheduler_login"
find -L "$pki" "$etcd_pki" -exec stat -Lc 'pki file %a %U:%G %n' {} + | sort -u
