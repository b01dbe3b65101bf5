#!/bin/sh
# Which node may hold the VIP: the table of tests/vip/cases, played to the decision without a network or a clock.
# shellcheck disable=SC1091,SC2154 # not found from here; lib.sh sets them
. "${0%/*}/lib.sh"

bash "$tests/vip/play.sh" <"$tests/vip/cases"

# The player can fail.
! printf 'a case\n\t1 own=hangs\n\t3 end\n' | bash "$tests/vip/play.sh" 2>said || die "an unexpected verdict passes"
grep -q '^FAIL: a case: worse at 1\.' said || die "said: $(cat said)"
! printf 'a case\n\t1-2 -> worse\n\t3 end\n' | bash "$tests/vip/play.sh" 2>said || die "a missing verdict passes"
