#!/bin/sh
# Fails if a function has more than 60 lines, a header more than 120 (a central one: 60), a file more
# than 500, a module of pkg more than 3,500, or a line more than 100 columns.
set -eu
cd "$(dirname "$0")/.."

find cmd pkg -name '*.[ch]' | sort | xargs awk '
	FNR == 1 { start = 0; split(FILENAME, path, "/") }
	path[1] == "pkg" && ++lines[path[2]] == 3501 { print "pkg/" path[2] ": more than 3,500 lines"; bad = 1 }
	/^\{/ { start = FNR }
	/^\}/ && start {
		if (FNR - start > 60) { print FILENAME ":" start ": a function of " FNR - start " lines"; bad = 1 }
		start = 0
	}
	FNR == 121 && FILENAME ~ /\.h$/ { print FILENAME ": a header of more than 120 lines"; bad = 1 }
	FNR == 61 && FILENAME ~ /\/(run|step|node|cluster|steps|session)\.h$/ && path[2] ~ /^(run|cluster|steps|session)$/ {
		print FILENAME ": a central header of more than 60 lines"; bad = 1
	}
	FNR == 501 { print FILENAME ": more than 500 lines"; bad = 1 }
	{ if (7 * (match($0, /[^\t]/) - 1) + length > 100) { print FILENAME ":" FNR ": more than 100 columns"; bad = 1 } }
	END { exit bad }
'
