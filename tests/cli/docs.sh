# Every hactl command in README.md and docs/ is one that hactl accepts.
top=$(cd "$(dirname "$0")/../.." && pwd)
. "$(dirname "$0")/lib.sh"

awk -f "$tests/cli/commands.awk" "$top/README.md" "$top"/docs/*.md | sed -n 's/ [>|].*//; /^hactl /p' | sort -u >commands
[ "$(wc -l <commands)" -gt 15 ] || die "no commands in the documents"
while read -r command; do
	status=0
	case $command in 'hactl adopt '*) : >hactl.yaml ;; *) rm -f hactl.yaml ;; esac # or it would contact its host
	eval "$command" >out 2>&1 </dev/null || status=$? # there is no hactl.yaml here
	case $status:$(tail -n 1 out) in
	0:* | [13]:'hactl: '*[Nn]'o such file'* | 1:"hactl: 'hactl.yaml' exists"* | 2:'hactl: '*'confirm with --yes'*) ;;
	*) die "$command: exit $status: $(cat out)" ;;
	esac
done <commands
