#!/bin/sh
# run.sh TEST [ARGUMENT...]: runs a test program or script. Prints its output only if it fails, and the reasons if
# it skipped a part. A test fails after LIMIT (900) seconds. NO_SKIP=1: a skipped test is a failure.
# TIMES names a file that gets a line with the seconds of each test, and FAILED one for the command that
# repeats a failed test. HACTL is the program under test (build/hactl).
again="$0 $*"
for variable in HANDSHAKES SWEEP EVERY SEED FULL NO_SKIP LIMIT HACTL; do
	value=$(printenv $variable) && again="$variable='$value' $again"
done
fail() {
	echo "FAIL $name$1"
	echo "$again" >>"${FAILED:-/dev/null}"
	exit 1
}
HACTL=$(realpath -m "${HACTL:-${0%/*}/../build/hactl}")
name=${1#*/tests/}
log=$(mktemp)
trap 'rm -f "$log"' EXIT
trap 'exit 143' HUP INT TERM
case $1 in */cli/*.sh | */package/*.sh) set -- sh "$@" ;; esac
OPENSSL_CONF=$(realpath "${0%/*}/openssl.cnf")
SSL_CERT_FILE=/dev/null # no test needs this machine's authorities, which each openssl would load
ASAN_OPTIONS=handle_sigill=1:${ASAN_OPTIONS:-} # undefined behavior ends in SIGILL
export HACTL OPENSSL_CONF SSL_CERT_FILE ASAN_OPTIONS
begun=$(date +%s)
if timeout --foreground --verbose -k 10 "${LIMIT:-900}" "$@" >"$log" 2>&1; then
	echo "$(($(date +%s) - begun)) $name" >>"${TIMES:-/dev/null}"
	sed -n 's/^.*NOT TESTED: /  NOT TESTED (in '"$(basename "$name")"'): /p' "$log"
	if [ -n "${NO_SKIP:-}" ] && grep -q '^\[  SKIPPED \]' "$log"; then
		fail ': a test was left out, where none may be'
	fi
	echo "  ok $name$(sed -n 's/^\[  PASSED  \] \([0-9]*\) test.*/: \1 tests/p' "$log")"
else
	cat "$log"
	fail ''
fi
