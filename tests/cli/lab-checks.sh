# shellcheck shell=sh source-path=SCRIPTDIR
# The lab's checks for something absent fail if they get no answer.
. "$(dirname "$0")/lib.sh"

mkdir -p tests/lab
cp "$tests/lab/lib.sh" tests/lab
ln -s /bin/true tests/lab/lab

# verdict ok|FAIL CMD...: of a scenario with this one check
verdict() {
	want=$1
	shift
	if bash -c '. tests/lab/lib.sh; holds it "$@"' - "$@" >out 2>&1; then got=ok; else got=FAIL; fi
	{ [ "$got" = "$want" ] && grep -q "^$want  *it" out; } || die "$*: $(cat out)"
}

verdict ok lacks 'a|b' echo c
verdict ok lacks --option echo c
verdict FAIL lacks 'a|b' echo b
verdict FAIL lacks '^1$' seq 100000
verdict FAIL lacks '(' echo c
verdict FAIL lacks a true
verdict FAIL lacks a sh -c 'echo c >&2'
verdict FAIL lacks a sh -c 'echo c; exit 7'
grep -q 'exit 7 from: sh' out || die "no reason: $(cat out)"

verdict ok prints_nothing true
verdict FAIL prints_nothing false
verdict FAIL prints_nothing echo a

echo a >text
verdict ok finds_nothing grep b text
verdict FAIL finds_nothing grep a text
verdict FAIL finds_nothing grep b missing

: >empty
verdict ok same_as text echo a
verdict FAIL same_as text echo b
verdict FAIL same_as text sh -c 'echo a; exit 7'
verdict FAIL same_as empty false

# moves ok|FAIL 'TIME NODE HAS'...: since the time 10, before which m1 has taken the VIP
moves() {
	want=$1 && shift
	printf '%s\n' '1 m1 1' '1 m2 0' "$@" >holders
	# shellcheck disable=SC2016 # the scenario expands it
	verdict "$want" eval 'cp holders "$W" && moved_once 10'
}
moves ok '11 m2 1' '12 m1 0'
moves ok '11 m3 1' '11.1 m3 0' '13 m2 1' '14 m1 0'
moves FAIL
moves FAIL '11 m2 1' '12 m1 0' '15 m1 1' '15.1 m2 0' '18 m2 1' '18.1 m1 0'
moves FAIL '11 m2 1' '11.1 m2 0' '12 m2 1' '12.1 m2 0' '13 m2 1' '13.1 m2 0' '14 m2 1'
