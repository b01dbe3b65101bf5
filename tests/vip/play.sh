#!/bin/bash
# Plays the cases on standard input to the watcher's decision, with simulated time and servers. See the file cases.
# shellcheck disable=SC2034,SC2154 # shared with the templates
# shellcheck disable=SC2015,SC2317,SC2329 # 'A && B || C' is meant; called by name
templates=$(dirname "${BASH_SOURCE[0]}")/../../templates/vip
run=$(mktemp -d)/vip
trap 'rm -r "${run%/*}"' EXIT
BEGIN=100000 # the clock at second 0
declare -A limit=([own]=5000 [again]=1000 [entry]=1000 [0]=5000 [1]=5000)
declare -A server=([own]=own [again]=own [entry]=vip [0]=a [1]=b)
declare -A is=([own]=5 [a]=5 [b]=5 [vip]=5 [rival]=-) open turn

ms_of() { # SECONDS, with at most one decimal
	ms=$((BEGIN + ${1%.*} * 1000))
	[[ $1 != *.* ]] || ms=$((ms + ${1#*.} * 100))
}

# Sets reply and ms for the open question of NAME, and fails if it has no answer yet.
reply_of() {
	local does=${is[${server[$1]}]} all
	# shellcheck disable=SC2206 # a list
	all=(${does//,/ })
	reply=${all[${turn[$1]:-0} % ${#all[@]}]} ms=$((now - ${open[$1]}))
	((ms < ${limit[$1]})) || { reply=fails && return; }
	case $reply in
	hangs | lost) return 1 ;;
	[0-9]*) ((ms >= reply)) && { ((ms >= reply + 50)) || ms=$reply; } && reply=serves ;;
	esac
}

deliver() {
	local name reply ms
	for name in "${!open[@]}"; do
		reply_of "$name" || continue
		unset "open[$name]"
		turn[$name]=$((${turn[$name]:-0} + 1))
		heard "$name $reply $ms"
	done
}

change() { # NAME=VALUE
	case $1 in
	holds=*) heard_vip "${1#*=}" ;;
	preempt=* | earlier=*) printf -v "${1%=*}" %s "${1#*=}" ;;
	all=*) is[own]=${1#*=} is[a]=${1#*=} is[b]=${1#*=} ;;
	others=*) is[a]=${1#*=} is[b]=${1#*=} ;;
	*) is[${1%=*}]=${1#*=} ;;
	esac
}

fail() { echo "FAIL: $title: $*" >&2 && exit 1; }

# The verdict, or what else the watcher did, must be the next one of the case.
happens() {
	local at=$(((now - BEGIN) / 1000)).$((now % 1000 / 100)) range want ms
	read -r range _ want <<<"${wanted[0]:-0-0 -> nothing}"
	[[ $1 == "$want" ]] && ms_of "${range%-*}" && ((now >= ms)) && ms_of "${range#*-}" && ((now <= ms)) ||
		fail "$1 at $at, instead of $want at $range"
	wanted=("${wanted[@]:1}")
}

advance() { # until this time
	local before
	while ((now < $1)); do
		before=$verdict
		look
		now=$((now + (pause_ms < 50 || ${#open[@]} ? 50 : pause_ms)))
		((now <= $1)) || now=$1
		deliver
		act >/dev/null
		[[ $verdict == "$before" ]] || happens "$verdict"
	done
}

play() (
	local line words word ms announced=$((-BEGIN))
	others=(a b) earlier=0 preempt=0 advert_ms=200 priority=225 now=$BEGIN
	# shellcheck source=/dev/null
	. "$templates/vip-decide.sh" && . "$templates/vip-watch.sh"
	ask() {
		if [[ $1 != rival ]]; then
			: "${open[$1]:=$now}"
		elif [[ ${is[rival]} != - ]]; then
			heard "rival $((36#${is[rival]} - 10))"
		fi
	}
	has_joined() { :; }
	knock() { [[ ${is[a]}${is[b]} == lostlost ]] || heard port; }
	announce() { ((now - announced < 1000)) || happens announces; announced=$now; }
	say_goodbye() { happens goodbye; }
	rm -f "$run".*
	holds=1
	for line in "${steps[@]}"; do
		read -ra words <<<"$line"
		ms_of "${words[0]}" && advance "$ms"
		for word in "${words[@]:1}"; do change "$word"; done
	done
	((${#wanted[@]} == 0)) || fail "no ${wanted[0]}"
)

status=0 steps=() wanted=()
while IFS= read -r line; do
	case $line in
	'' | '#'*) ;;
	$'\t'*' -> '*) wanted+=("${line#?}") ;;
	$'\t'*' end') steps+=("${line% end}") && { play || status=1; } && steps=() wanted=() ;;
	$'\t'*) steps+=("$line") ;;
	*) title=$line ;;
	esac
done
exit $status
