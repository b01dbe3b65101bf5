# shellcheck shell=bash
# Runs rows, and appends 'PART, command, baseline, SIZE, who, ms' to RESULTS. Exits with 1 if a command has not had its status.
set -uo pipefail
failed=0
finish() { exit $(($? || failed)); }
trap finish EXIT
fail() { tail -n 12 said | cut -c -200; echo "FAIL  $*"; failed=1; return 1; }
prepare() { eval "$1" </dev/null >said 2>&1 || fail "$1"; }

timed() {   # timed WHO STATUS SCRIPT
  local begun=${EPOCHREALTIME//[.,]/} ms status
  (set -e; eval "$3") </dev/null >said 2>&1
  status=$? ms=$(((${EPOCHREALTIME//[.,]/} - begun) / 1000))
  [ "$status" = "$2" ] || fail "$3: exit $status" || return
  printf '%s\t' "${0##*/}" "$name" "$label" "$SIZE" "$1" >>"$RESULTS"
  echo "$ms" >>"$RESULTS"
}
is_chosen() { [[ $name =~ ${ONLY:-.} ]]; }

# once STATUS 'COMMAND[ # remark]' ARGUMENTS BASELINE SCRIPT: both run after BEFORE, and hactl runs last, so that it leaves the cluster in order.
# BETWEEN takes the place of the second BEFORE, and IN is hactl's directory.
once() {
  local name=$2 label=$4
  is_chosen || return 0
  prepare "${BEFORE:-}" || return
  timed baseline 0 "$5"
  prepare "${BETWEEN:-${BEFORE:-}}" || return
  timed hactl "$1" "${IN:+cd $IN; }\"\$HACTL\" ${2%% #*} $3"
}
row() { for _ in $(seq "${RUNS:-3}"); do once "$@"; done; }

on() { ssh -F ssh_config "$@"; }
each() { xargs -a nodes -P 32 -I @ ssh -F ssh_config -n @ "$@"; }
