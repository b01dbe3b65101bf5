# 'make check' runs every test, also after a failure, and ends with the commands that repeat the failed ones.
. "$(dirname "$0")/lib.sh"

mkdir cli
echo 'touch ran' >cli/good.sh
# shellcheck disable=SC2016 # the test expands it
echo 'echo "seed $SEED, $1"; exit 255' >cli/bad.sh
echo 'kill -KILL $$' >cli/killed.sh
unset ALL_FAILED TIMES

! SEED=7 "$tests/each" 1 './cli/bad.sh word' ./cli/killed.sh ./cli/good.sh >said || die "it ends with 0"
[ -e ran ] || die "a failure ends the run: $(cat said)"
[ "$(tail -n 1 said)" = '1 passed, 2 failed' ] || die "$(cat said)"
sed -n '/^These tests have failed/,$s/^  //p' said >again
[ "$(wc -l <again)" = 2 ] || die "$(cat said)"
FAILED=/dev/null sh again >said 2>&1 || :
grep -qx 'seed 7, word' said || die "the line does not repeat the test: $(cat said)"

"$tests/each" 2 ./cli/good.sh ./cli/good.sh >said || die "$(cat said)"
[ "$(tail -n 1 said)" = '2 passed, 0 failed' ] || die "$(cat said)"
