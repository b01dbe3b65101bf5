# The laboratory's verdict on how long several nodes held the VIP.
holders=$(cd "$(dirname "$0")/../lab" && pwd)/holders.py
. "$(dirname "$0")/lib.sh"

# several MS SINCE CHANGE...: a change is a time, a node, and whether it has the VIP.
several() {
	want=$1 since=$2
	shift 2
	printf '%s\n' "$@" >changes
	got=$(/usr/bin/python3 "$holders" report changes "$since")
	[ "$got" = "$want" ] || die "$got ms instead of $want: $*"
}

several 0 0 '1 m1 1' '2 m1 0' '3 m2 1'
several 1500 0 '1 m1 1' '3.5 m1 0' '2 m2 1'
several 500 3 '1 m1 1' '2 m2 1' '3.5 m1 0'
several 0 0 '1 m1 1' '2 m2 1' '2 m2 0' # within one millisecond
