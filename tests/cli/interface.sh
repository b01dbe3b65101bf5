# shellcheck shell=sh
# interface.txt has the commands, options, fields of hactl.yaml and JSON keys of this release. Each still exists, or a later
# release names it in CHANGELOG.md, under "Removed".
# With LIST=FILE, this writes what $HACTL has to that file, in the same form.
release=0.4.0
list=$(cd "$(dirname "$0")" && pwd)/interface.txt
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "$0")/lib.sh"

# offered WORD...: what completion offers for the last word
offered() { hactl complete -- "$@" 2>/dev/null | cut -f 1 | grep -v '^:\|^help$' || :; }

# commands [WORD...]: that command with its options and their choices, and all commands below it
commands() {
	hactl "$@" --help >help.txt || die "hactl $* has no help"
	name="hactl${1:+ $*}"
	echo "command $name"
	sed -nE 's/^  (-[a-zA-Z],|   ) (--[a-z0-9-]+)(=[^ ]+)?( .*)?$/\2\3 \1/p' help.txt | awk -v name="$name" '{
		takes = split($1, part, "=") > 1 ? "=" : ""
		print "option", name, part[1] takes
		if ($2) print "option", name, substr($2, 1, 2), part[1]
		for (i = part[2] ~ /^[a-z0-9|]+$/ ? split(part[2], choice, "|") : 0; i; i--) print "option", name, part[1] "=" choice[i]
	}'
	if grep -q '^Usage: .* COMMAND \[OPTION' help.txt; then
		for word in $(offered "$@" ''); do (commands "$@" "$word"); done
	else
		offered "$@" '' | sed "s/^/command $name /"
	fi
}

fields() {
	hactl config schema | jq -r '
		def below(at): ((.properties // {} | to_entries[] | (at + "." + .key) as $p | $p, (.value | below($p))),
			(.enum[]? | "\(at)=\(.)"), ((.items // empty, .anyOf[]?) | below(at)));
		below("") | "field " + .[1:]'
}

# keys NAME ARGUMENT...: the paths in the JSON that hactl prints
keys() {
	name=$1
	shift
	{ hactl "$@" -o json 2>/dev/null || :; } | jq -r --arg name "$name" 'paths | map(strings) | "json \($name) \(join("."))"'
}

documents() {
	hactl config init --vip 192.0.2.9 192.0.2.11 192.0.2.12 192.0.2.13 >hactl.yaml
	printf 'apiVersion: kubeadm.k8s.io/v1beta2\nkind: ClusterConfiguration\napiServer: {extraArgs: {insecure-port: "0"}}\n' >old.yaml
	echo 'kind: [' >broken.yaml
	keys explain config explain vip
	keys render config render keepalived
	keys render-out config render kubeadm --kubeadm-version v1.34.0 --out rendered
	keys migrate config migrate --old-config old.yaml --check
	keys migrate-error config migrate --old-config broken.yaml --check
	keys quorum quorum
	keys version version
	keys error status -c missing.yaml
}

# Keys that only a cluster produces must be strings of the program. The linker may store one as the end of another.
strings_for_keys() {
	tr '\0' '\n' <"$HACTL" | LC_ALL=C grep -aEo '[[:alnum:]]+$' >words
	sed -n 's/^key //p' "$list" | while read -r key; do
		! grep -q "$key\$" words || echo "key $key"
	done
}

# unannounced FILE: its lines that no entry names. The entry for an option must name the command, too.
unannounced() {
	sed "/^## $release\$/q" "$tests/../CHANGELOG.md" | awk '
		function names(entry, word) { return index(entry, "`" word "`") }
		FILENAME == "-" {
			if (/^#/) removed = $0 == "### Removed"
			else if (removed) { n += /^- /; entries[n] = entries[n] $0 }
			next
		}
		{
			name = $NF
			sub(/=$/, "", name)
			command = ""
			for (i = 3; i <= NF && $i !~ /^-/; i++) command = command (i > 3 ? " " : "") $i
			for (i in entries)
				if (names(entries[i], $1 == "command" ? command : name) && ($1 != "option" || names(entries[i], command))) next
			print
		}' - "$1"
}

commands >found
{ fields && documents && strings_for_keys; } >>found
[ -z "${LIST:-}" ] || LC_ALL=C sort -u found >"$LIST"
for kind in command option field json key; do
	grep -q "^$kind " "$list" || die "interface.txt has no $kind"
done
grep -vxFf found "$list" >missing || :
unannounced missing >gone
[ ! -s gone ] || die "these have disappeared, and CHANGELOG.md does not name them under 'Removed':
$(cat gone)"
echo 'option hactl status --force' >missing
prints 'option hactl status --force' unannounced missing
