# shellcheck shell=sh
# The generated pages in docs/ are those that hactl prints now, and their tables are well-formed.
top=$(cd "$(dirname "$0")/../.." && pwd)
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "$0")/lib.sh"

for page in reference/commands reference/fields reference/from-kubeadm reference/metrics reference/problems; do
	new=${page#*/}.md
	hactl document "${page#*/}" >"$new"
	sed 's/\\[|`]//g' "$new" | awk -F '|' '
		!/^\|/ { columns = 0; next }
		(columns && NF != columns) || gsub(/`/, "&") % 2 { print; bad = 1 }
		{ columns = NF; rows++ }
		END { exit bad || rows < 10 }' >out || die "$page has a broken table: $(cat out)"
	diff "$top/docs/$page.md" "$new" >out || die "docs/$page.md is stale; run 'make docs':
$(head out)"
done

while read -r page text; do
	grep -qF -- "$text" "$page" || die "$page lacks $text"
done <<'END'
commands.md | `-o`, `--output=text\|json` |
commands.md `hactl apply`
commands.md the cluster's
fields.md \~/.ssh/config
fields.md ssh_host_\*\_key.pub
problems.md | `swap-on` |
metrics.md | `hactl_healthy` |
END
hactl complete -- vers | grep -q version || die "the hidden command is gone"
! grep -q '^## hactl complete$' commands.md || die "commands.md has a hidden command"
