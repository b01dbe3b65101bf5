#!/bin/sh
# Fails if a function has more than 60 lines, a C file more than 500, or a line more than 100 columns. The last
# holds for the scripts of maintenance and of the shutdown, too.
set -eu
cd "$(dirname "$0")/.."

find cmd pkg templates -name '*.[ch]' -o -name 'maintenance*.sh' -o -name 'shutdown*.sh' | sort | xargs awk '
	FNR == 1 { start = 0 }
	/^\{/ { start = FNR }
	/^\}/ && start {
		if (FNR - start > 60) { print FILENAME ":" start ": a function of " FNR - start " lines"; bad = 1 }
		start = 0
	}
	FNR == 501 && FILENAME ~ /\.c$/ { print FILENAME ": more than 500 lines"; bad = 1 }
	{ if (7 * (match($0, /[^\t]/) - 1) + length > 100) { print FILENAME ":" FNR ": more than 100 columns"; bad = 1 } }
	END { exit bad }
'
