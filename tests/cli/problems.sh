# hactl-problems(7) lists every problem and risk that the program can report, each under a code of its own.
top=$(cd "$(dirname "$0")/../.." && pwd)
. "$(dirname "$0")/lib.sh"

hactl document problems-man >page
sed -n 's/^\.B //p' page | sort >codes
[ -z "$(uniq -d codes)" ] || die "two problems have the code $(uniq -d codes)"
! grep -vE '^[a-z]+(-[a-z]+)*$' codes || die "codes have lower-case words and hyphens"
calls=$(cat "$top"/cmd/*.c "$top"/pkg/*/*/*.c | grep -cE '\b(PROBLEM|RISK)\(')
[ "$(wc -l <codes)" = "$calls" ] || die "the sources have $calls problems, the page has $(wc -l <codes)"

cut -d ' ' -f 1 "$top/templates/status/problems.txt" | grep -v '^#' | sort | diff codes - || die "templates/status/problems.txt needs one line for each code"
! grep -vE '^(\.|(Fix: )?[A-Za-z/].*[^.]\.$)' page || die "that is not a sentence"
! grep -E '%[a-z.]| \.\.\.' page || die "that is a format"
grep -A 3 '^.B swap-on$' page | grep -q '^Fix: run .*swapoff' || die "the fix is missing"

sed -nE 's/^\t\{ (.code = )?"([^"]*)"[, ].*/\2/p' "$top/pkg/operations/status/causes.c" | sort >caused
grep -qx swap-on caused || die "cannot read the table of causes"
! comm -13 codes caused | grep . || die "pkg/operations/status/causes.c has these codes twice, or no problem has them"

# A cure's place in the order is its problem's row.
cat "$top"/pkg/operations/repair/*.c | tr '\n' ' ' | grep -oE '(\.problems|\.fallback) = [^,]*|define LINKS[^"]*"[^"]*' | sed 's/^[^"]*//' | grep -oE '[a-z]+(-[a-z]+)+' | sort -u >cured
grep -qx swap-on cured && grep -qx dns-fails cured || die "cannot read the cures"
! comm -13 caused cured | grep . || die "these codes have a cure, and no row in pkg/operations/status/causes.c"
