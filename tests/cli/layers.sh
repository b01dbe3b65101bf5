# shellcheck shell=sh
# A file compiles with the headers of its own layer and of those below, and fails with one from above.
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "$0")/lib.sh"

unset MAKEFLAGS MAKELEVEL MFLAGS
layers=$(sed -n 's/^# ---- \([a-z]*\):.*/\1/p' "$tests/../pkg/LAYERS")
compiles() { make -f "$tests/../Makefile" "build/pkg/$1/$1/$2.o" >said 2>&1; }
for layer in $layers; do
	mkdir -p "pkg/$layer/$layer"
	echo "extern int $layer;" >"pkg/$layer/$layer/a.h"
	echo "#include \"$layer/a.h\"" | tee "$layer.c" >>below.c
	cp below.c "pkg/$layer/$layer"
	[ -z "${last:-}" ] || cp "$layer.c" "pkg/$last/$last/above.c"
	last=$layer
done
for layer in $layers; do
	compiles "$layer" below || die "$layer lacks a header: $(cat said)"
	[ "$layer" = "$last" ] || { ! compiles "$layer" above && grep -q 'a.h: No such file' said; } || die "$layer can include the next layer"
done
