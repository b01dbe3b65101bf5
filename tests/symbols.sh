#!/bin/sh
# symbols.sh BUILD: every external symbol must be used outside its file, or in it and in a
# test. Its name must begin with the name of its module, or with the first word of a file name in
# the module.
build=$1
# shellcheck disable=SC2046 # paths without spaces
set -- "$build"/*.o $(ls cmd/*.c pkg/*/*/*.c | sed "s|.*|$build/&|; s|c\$|o|")
nm -A "$@" | awk '
	{ split($1, at, ":"); file = at[1]; type = $(NF - 1); symbol = $NF }
	type ~ /^[TDBRC]$/ && file ~ /\/pkg\// { home[symbol] = file }
	type == "U" { used[symbol] = 1 }
	END { for (s in home) print s, home[s], used[s] + 0 }' | sort >"$build/symbols"
[ -s "$build/symbols" ] || { echo "symbols.sh: nm has found no symbols" >&2; exit 1; }
failed=0
while read -r symbol object used; do
	source=${object#"$build"/} source=${source%.o}.c
	module=${source%/*} word=${symbol%%_*}
	if [ "$used" = 0 ] && { [ "$(grep -cw "$symbol" "$source")" -lt 2 ] || ! grep -rqw "$symbol" tests/unit tests/fuzz; }; then
		echo "$source: nothing outside it uses '$symbol': make it static, or delete it"
		failed=1
	fi
	case ${module##*/} in "$word"*) continue ;; esac # inventory: inv_
	set -- "$module/$word".[ch] "$module/$word"_*.[ch]
	for name; do [ ! -e "$name" ] || continue 2; done
	echo "$source: '$symbol' does not begin with its module's name"
	failed=1
done <"$build/symbols"
exit $failed
