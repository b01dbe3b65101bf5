# shellcheck shell=sh
# A test that a text is absent cannot fail once the program has lost that text. So each phrase in the pattern of a
# negated search must be in hactl, or on another line of that test, which then supplies it.
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "$0")/lib.sh"

negated='((!|not|finds_nothing) (grep|says|has_said)|(^|[{"&[:space:]] )lacks) '
quoted="'[^']*'|\"[^\"]*\""
tr -cs '[:print:]' '\n' <"$HACTL" | grep ' ' >texts
for file in "$tests"/cli/*.sh "$tests"/lab/*.sh; do
	grep -Ev "^[[:space:]]*#|$negated" "$file" >supplied || :
	echo 'deprecated API, SECURITY VIOLATION, not used, Bind to port' >>supplied # kubeadm, keepalived and sshd print these
	grep -Eo "$negated(-[a-zA-Z-]* |\"[\$][^ ]*\" )*($quoted)" "$file" | sed "s/^[^'\"]*//" |
		grep -Eo '\<[A-Za-z]+( [A-Za-z]+)+\>' | while read -r phrase; do
		echo "$phrase" >>phrases
		grep -aqF "$phrase" supplied texts || echo "${file#"$tests"/}: hactl never prints '$phrase'"
	done
done >dead
[ "$(wc -l <phrases)" -gt 10 ] || die "the tests have too few negated searches: $(cat phrases)"
[ ! -s dead ] || die "$(cat dead)"
