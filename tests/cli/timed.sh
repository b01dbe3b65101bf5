# shellcheck shell=sh disable=SC2015
# The benchmark has a row for each command, and fails for one that is slow without a reason or grows too fast.
times=$(cd "$(dirname "$0")/../bench/times" && pwd)
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "$0")/lib.sh"

hactl help | sed -n 's/^  \([a-z]\+\( [a-z]\+\)\?\)  .*/\1/p' >commands
[ "$(wc -l <commands)" -gt 40 ] || die "the help lists only: $(cat commands)"
while read -r command; do
	[ "$command" = drill ] || grep -qE "(row|once|beside_ssh) [0-9] [\"']?$command( |'|$)" "$times/simulated" "$times/cluster" ||
		die "tests/bench/times has no row for '$command'"
done <commands

# table NAME MS MS: hactl's times at both sizes, beside a baseline of 100 and 1000 ms
table() {
	printf "cluster\t$1\tplain\t%s\t%s\t%s\n" 1 baseline 100 1 hactl "$2" 10 baseline 1000 10 hactl "$3" >results
	printf 'before\n<!-- times -->\nold\n<!-- /times -->\n' >page
	"$times/table.py" results page >said
}
table status 150 1500 || die "$(cat said)"
grep -qF '| 0.15, 1.5 | 0.10, 1.0 | 1.5, 1.5 | plain |' page && ! grep -q old page || die "the page has: $(cat page)"
table preflight 300 1500 && grep -q VRRP said || die "a reason does not count: $(cat said)"
if table status 300 1500; then die "a slow command passes"; fi
if table preflight 50 1500; then die "a command that grows too fast passes"; fi
