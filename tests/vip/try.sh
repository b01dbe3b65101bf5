#!/bin/bash
# try.sh CHECK TABLE...: runs each row of the tables on the functions of a rendered check_apiserver.sh. A table has
#
#   TITLE
#       each: CODE        runs for each row below this title; 'row' in it runs the row's own code
#       CODE => RESULT    the lines that it prints and the stand-ins that it calls, joined by "; "
#           ...           continues the line above
#
# A row has its own process and directory, and starts at $now as a node without the VIP. The check's absolute paths,
# /dev/tcp too, lead into that directory. It finds only stand-ins and tools for files.
# shellcheck disable=SC2034,SC2154 # shared with the check
# shellcheck disable=SC2016,SC2317,SC2329 # code in strings; called by name
top=$(mktemp -d)
trap 'rm -rf "$top"' EXIT
mkdir "$top/bin"
# shellcheck disable=SC2046 # a list
ln -s $(type -P cat find grep head mkdir mkfifo rm sed seq stat touch) "$top/bin"
printf '#!/bin/sh\necho "${0##*/} $*"\n' >"$top/bin/curl" # exec finds no function
chmod +x "$top/bin/curl"
ln -s curl "$top/bin/stdbuf"
ln -s curl "$top/bin/arping"
sed -E '/^PATH=/d; s#([^[:alnum:]])/(dev/tcp|etc|proc|run|sys|var)/#\1\2/#g; s/^case \$\{1:-\} in/main() { &/; $s/$/; }/' "$1" >"$top/check"
tables=("${@:2}")
set --
PATH=$top/bin
# shellcheck source=/dev/null
. "$top/check"
run=vip now=100000 has_it=0

# ---- stand-ins

patterns=() reactions=() calls=0
# on PATTERN CODE: a stand-in whose command line matches runs CODE, and is not listed. The latest pattern counts.
on() { patterns=("$1" "${patterns[@]}") reactions=("$2" "${reactions[@]}"); }
# failing PATTERN: such a call is listed, and fails.
failing() { on "$1" 'list "$@"; false'; }
list() { echo "$*" >&8; }
called() {
	local index IFS=' '
	((++calls < 1000)) || exit
	for index in "${!patterns[@]}"; do
		# shellcheck disable=SC2053 # a pattern
		[[ $* != ${patterns[index]} ]] || { eval "${reactions[index]}"; return; }
	done
	list "$@"
}
# mock NAME...: makes stand-ins of commands, or of the check's own functions.
mock() {
	local name
	for name; do eval "$name() { called $name \"\$@\"; }"; done
}
# mock_job NAME: a stand-in that is listed with "&" if it runs in the background, where it cannot hold the watcher up.
mock_job() { mock "$1" && on "$1*" 'if ((BASHPID == row_pid)); then list "$@"; else list "$@" "&"; fi'; }
mock arping chcon curl flock ip kill nft sleep ss systemctl systemd-notify timeout
on 'ip -o addr show to 10.0.0.9' '((!has_it)) || echo "2: eth0 inet 10.0.0.9/24"'

# ---- words for the tables

is() { if "$@"; then echo yes; else echo no; fi; }
# ago NAME=MS...: sets each variable to the time so long ago.
ago() {
	local pair
	for pair; do printf -v "${pair%=*}" %d $((now - ${pair#*=})); done
}
# show NAME...: prints the values in one line; "-" for none, and "now" and "never" for these times.
show() {
	local name values=()
	for name; do
		case ${!name} in
		"$now") values+=(now) ;;
		"$NEVER") values+=(never) ;;
		*) values+=("${!name:--}") ;;
		esac
	done
	echo "${values[*]}"
}
# put FILE [LINE...]
put() {
	[[ $1 != */* || -d ${1%/*} ]] || mkdir -p "${1%/*}"
	printf '%s\n' "${@:2}" >"$1"
}
# get FILE...: prints the first line of each, or that it is missing.
get() {
	local file text
	for file; do
		if [[ -e $file ]]; then read -r text <"$file"; else text=missing; fi
		echo "${text:-empty}"
	done
}
# files: prints the check's files in /run.
files() {
	local found=(vip.*)
	[[ -e ${found[0]} ]] || found=(no files)
	echo "${found[*]}"
}

# ---- the tables

wheres=() eaches=() rows=()
read_table() {
	local line title each number=0 last
	while IFS= read -r line; do
		((++number))
		case $line in
		'' | '#'* | $'\t#'*) ;;
		$'\t\t'*) printf -v "$last" '%s %s' "${!last}" "${line:2}" ;;
		$'\teach: '*) each=${line#*: } last=each ;;
		$'\t'*) last="rows[${#rows[@]}]" wheres+=("$1:$number: $title") eaches+=("$each") rows+=("${line:1}") ;;
		*) title=$line each=row ;;
		esac
	done <"$1"
}
row() { eval "$code"; }
try_row() { # NUMBER
	local code=${rows[$1]%% =>*} want=${rows[$1]#* =>} got
	[[ ${rows[$1]} == *' =>'* ]] || { echo "FAIL: ${wheres[$1]}: the row has no '=>'" && return 1; }
	got=$(cd "$top/$1" && ulimit -t 120 && row_pid=$BASHPID && eval "${eaches[$1]}" </dev/null 2>&1 8>&1)
	got=${got//$'\n'/; } want=${want# }
	[[ $got == "$want" ]] || { printf 'FAIL: %s: %s\n  got:  %s\n  want: %s\n' "${wheres[$1]}" "$code" "$got" "$want" && return 1; }
} >&2

for table in "${tables[@]}"; do read_table "$table" || exit; done
numbers=("${!rows[@]}") failures=0
mkdir "${numbers[@]/#/$top/}" || exit
for number in "${numbers[@]}"; do try_row "$number" || failures=1; done
exit $failures
