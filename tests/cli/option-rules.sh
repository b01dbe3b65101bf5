# shellcheck shell=sh
# All commands follow the same rules for their options. A new one counts as changing a cluster, unless kind_of names it.
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "$0")/lib.sh"

kind_of() {
	case $1 in
	'config '* | completion | document | quorum | version | 'etcd verify') echo files ;;
	*status | adopt | bundle | 'certs check' | diff | download | 'etcd export' | 'etcd snapshot'* | history | kubeconfig | preflight) echo contacts ;;
	exec | 'ssh setup') echo contacts ;; # the user's own command, and the user's own key
	lock | verify) echo locks ;;
	*) echo changes ;;
	esac
}
has() { grep -Eq -e "$1" options; }
needs() { for pattern; do has "$pattern" || die "$name lacks $pattern"; done; }
# The parser reaches --help only if all before it is right.
parses() { hactl "$@" --help >out 2>&1 || die "$*: $(cat out)"; }

check_times() {
	sed -n 's/.*\(--[a-z-]*\)=TIME .*/\1/p' options >timed
	while read -r option; do
		parses "$@" "$option" 1500ms "$option" 90s "$option" 1m30s "$option" 8h "$option" 2d
		! hactl "$@" "$option" soon --help >out 2>&1 || die "$name $option takes any word"
		hactl "$@" "$option" 3600 --help >out 2>&1 || { grep -q 'needs a unit' out && continue; }
		grep -q '3600 days' out || [ "$option" = --timeout ] || [ "$option" = --interval ] || die "$name $option: a bare number has no warning"
	done <timed
}

# A second value is used, too, or it causes a warning. For --config, it is an error.
check_repeats() {
	sed -En 's/^(-., )?(--[a-z-]*)=[A-Z][^ |]* .*/\2/p' options >valued
	while read -r option; do
		case $option in --check | --etcd | --group | --skip | --skip-proof | --rejoin | --workers) continue ;; esac
		hactl "$@" "$option" 1s "$option" 2s --help >out 2>&1 || [ "$option" = --config ] || parses "$@" "$option" 1 "$option" 2
		grep -q -e "$option has several values" out || die "$name $option: the first value is dropped without a word"
	done <valued
}

check_command() {
	name=$* kind=$(kind_of "$*")
	awk '/^  (-.,|   ) --/ { print "" } { $1 = $1; printf "%s ", $0 } !NF { print "" }' help | grep -e '^-' >options
	! grep -E -e '=(SECONDS|MINUTES|HOURS|DAYS|MS|DURATION) |=N .*(second|minute|hour|day|long)' options || die "$name: use OPT_TIME"
	if sampled 5; then
		check_times "$@"
		check_repeats "$@"
	fi
	! has '^--force ' || die "$name: name what --force allows"
	[ "$kind" != files ] || return 0
	needs '^--timeout=TIME ' '^-o, --output=text.json'
	[ "$kind" != contacts ] || return 0
	needs '^--wait '
	[ "$kind" != locks ] || return 0
	needs '^-n, --dry-run '
	has '^--yes-destroy=NAME ' || parses "$@" --yes -y
	echo "$name" >>changing
}

walk() {
	hactl "$@" --help >help
	if grep -q '^Usage: .* COMMAND \[OPTION' help; then
		for word in $(hactl complete -- "$@" '' | cut -f 1 | grep -vx help); do walk "$@" "$word"; done
	else
		check_command "$@"
	fi
}
walk
grep -qx 'keys rotate secrets' changing || die "the walk misses commands"

# ---- abbreviations
parses apply --rec --y --timeout 600 --timeout +5
parses reset --yes prod
parses certs renew --within 30
parses status --interval 5
fails 2 "hactl: --reconfigure takes no value" hactl apply --rec=m1
fails 2 "hactl: apply: '--re' matches several options; write it out" hactl apply --re

# ---- bad values
fails 2 "hactl: --timeout: '1,5h' is not a time; use a number with a unit, such as 1500ms, 90s or 5m" hactl diff --timeout 1,5h
fails 2 "hactl: --within: '36501' is too long; use at most 36500d" hactl certs check --within 36501
fails 2 "hactl: --hold: use at most 10m" hactl drill --hold 601s
fails 2 "hactl: --interval: use at least 1s" hactl status --interval 999ms
hactl apply --skip w1 2>&1 | grep -q 'apply has no --skip NODE' || die "--skip is not explained"
fails 2 "hactl: join --print creates a token, so it cannot be a dry run" hactl join --print --yes --dry-run

# ---- cases that share an exit status
cluster_of_one
status=0
TERM=dumb "$tests/lab/typist.py" -a 'continue: ' no -- "$HACTL" keys rotate all >typed 2>&1 || status=$?
[ "$status" = 2 ] || die "declined: exit $status"
grep -q "the answer was not 'prod'" typed || die "declined: $(cat typed)"
hactl diff --timeout 1ms -o json 2>errors | jq -se 'last | .exitStatus == 130 and .error.reason == "timeout"' >out || die "$(cat errors)"
