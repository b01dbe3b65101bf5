# shellcheck shell=sh disable=SC2154,SC2015
# Prints what hactl has put on a node, as lines of 'own=KIND NAME [VALUE]'. Runs after facts.sh. Changes nothing.
# In: own_files (patterns), packages (that the node should have), patches (kubeadm's directory), kubelet_root, etcd_dir, pki_dir.
set --
[ ! -f /etc/hactl/files ] || while IFS= read -r f; do
	put own "wrote $f "
	[ ! -f "$f" ] || set -- "$@" "$f"
done </etc/hactl/files
for f in $own_files "$patches"/*'#hactl.yaml'; do
	[ ! -f "$f" ] || set -- "$@" "$f"
done
[ $# = 0 ] || sha256sum "$@" | while IFS= read -r line; do put own "file ${line#*  } ${line%% *}"; done
[ ! -f /etc/hactl/marks ] || while read -r line; do put own "mark $line "; done </etc/hactl/marks

# What a missing line of hactl.yaml keeps.
! first_line "$pki_dir/hactl-choices.yaml" || put own "record choices $line"
[ ! -f "$pki_dir/hactl-protect.yaml" ] || put own "record protect - $(tail -n 1 "$pki_dir/hactl-protect.yaml")"
for f in /etc/hactl/maintenance.conf /etc/hactl/shutdown.conf; do
	[ ! -f $f ] || while IFS="'" read -r name line _; do
		case $name in tasks= | every= | keep= | copy_timeout= | limit= | hosted= | cluster=) put own "setting ${name%=} $line" ;; esac
	done <$f
done
! IFS= read -r line 2>/dev/null </etc/hactl/maintenance.copy || put own "setting copy $line"
[ ! -s "$pki_dir/hactl-audit.yaml" ] || put own "setting audit -"
f=/etc/hactl/kubelet.d/50-hactl.conf
[ ! -f $f ] || [ "$(grep -c -e pid.available -e imagefs.inodesFree -e ephemeral-storage $f)" -lt 3 ] || put own "setting reserve -"

for f in /var/lib/hactl/maintenance/*.result; do
	! first_line "$f" || { f=${f##*/} && put own "result ${f%.*} $line"; }
done
for f in /run/hactl-maintenance/*.waits; do
	! first_line "$f" || { f=${f##*/} && put own "waits ${f%.*} $line"; }
done
set -- /var/lib/hactl/snapshots/[0-9]*
[ ! -d "$1" ] || put own "count snapshots $#"
for f in /var/lib/hactl/snapshots/hosted/*; do
	set -- "$f"/[0-9]*
	[ ! -d "$1" ] || put own "saved ${f##*/} $#"
done
for f in /var/lib/hactl/snapshots/. /var/lib/hactl/snapshots/hosted/*; do
	set -- "$f"/[0-9][0-9][0-9][0-9][0-9][0-9][0-9][0-9]
	[ ! -d "$1" ] || put own "scheduled ${f##*/} "
done
# Since when the node has each hosted cluster's member.
for f in /var/lib/hactl/hosted/*; do
	[ ! -d "$f/etcd/member" ] || put own "replica ${f##*/} $(stat -c %Y "$f/etcd")"
done
have openssl || put lacks_openssl yes

# shellcheck disable=SC2016 # dpkg's format
if [ "$packages" ] && have dpkg-query; then
	dpkg-query -W -f '${db:Status-Status} ${Package} ${Provides}\n' 2>/dev/null | awk -v wanted=" $packages " -F '[ ,]+' '
		$1 == "installed" { for (i = 2; i <= NF; i++) if ($i != "" && index(wanted, " " $i " ")) print "own=package " $i " " }'
else
	for name in $packages; do ! rpm -q --whatprovides "$name" >/dev/null 2>&1 || put own "package $name "; done
fi
[ ! -f /etc/modules-load.d/hactl-groups.conf ] || while read -r name; do
	case $name in '#'* | '') continue ;; esac
	put own "module $name "
	# A module that is built in, or has another name, lacks that directory.
	[ -d "/sys/module/$name" ] || [ -d "/sys/module/$(echo "$name" | tr - _)" ] ||
		{ modprobe -qn "$name" && ! modprobe -qn --first-time "$name"; } 2>/dev/null || put own "inactive $name "
done </etc/modules-load.d/hactl-groups.conf
[ ! -f /etc/sysctl.d/zz-hactl-groups.conf ] || awk -F = '/^[^#]/ {
	wanted = substr($0, length($1) + 2); has = ""; file = $1
	gsub(/\//, "|", file); gsub(/\./, "/", file); gsub(/\|/, ".", file)
	getline has <("/proc/sys/" file)
	while ((getline line <"/etc/hactl/sysctls") > 0) seen[line]
	if (($0 "|" has) in seen) has = wanted
	gsub(/[ \t]+/, " ", has); gsub(/[ \t]+/, " ", wanted)
	print "own=sysctl " $0 " "
	if (has != wanted) print "own=inactive " $0 " " }' /etc/sysctl.d/zz-hactl-groups.conf

# The node's size, and whether pods can fill etcd's file system.
read -r _ memory _ </proc/meminfo
[ -d "${kubelet_root:=/var/lib/kubelet}" ] && set -- "$kubelet_root" || set -- /var/lib
# shellcheck disable=SC2046 # numbers
set -- $(stat -Lfc '%b %S %i' "$1" "$etcd_dir" 2>/dev/null)
put size "$cpus $((memory / 1024)) $((${1:-0} * ${2:-0} / 1048576))"
[ "${1:-} ${3:-}" != "${4:-?} ${6:-}" ] || put own "shared etcd "
