# shellcheck shell=sh disable=SC2154
# Replaces a node's files atomically, and takes that back. A link stays, and its target changes.

# file_next FILE: prints the place of its next version. The kubelet skips manifests whose names begin with a dot.
file_next() { set -- "$(readlink -m "$1")" && printf '%s\n' "${1%/*}/.${1##*/}.hactl"; }
# file_stage FILE: standard input becomes its next version, with the same owner and mode.
file_stage() { set -- "$1" "$(file_next "$1")" && { [ ! -e "$1" ] || cp -p "$1" "$2"; } && cat >"$2" && sync -d "$2"; }
file_commit() { mv -f "$(file_next "$1")" "$(readlink -m "$1")"; }
# file_replace SOURCE FILE: it gets the owner and mode of SOURCE.
file_replace() { set -- "$1" "$2" "$(file_next "$2")" && cp -p "$1" "$3" && sync -d "$3" && file_commit "$2"; }

# ---- a change that can be taken back
# In: kept (a directory). Under each file's path, $kept/before has its earlier version, or $kept/absent a mark that it had
# none. $kept/placed has the checksums of what the change has put there.

# file_keep FILE: only the first call of a change counts.
file_keep() {
	set -- "$(readlink -m "$1")"
	[ ! -e "$kept/before$1" ] && [ ! -e "$kept/absent$1" ] || return 0
	mkdir -p "$kept/before${1%/*}" "$kept/absent${1%/*}" || return
	if [ -e "$1" ]; then file_replace "$1" "$kept/before$1"; else touch "$kept/absent$1"; fi
}
# file_claim SOURCE FILE: records that the change gives FILE this content.
file_claim() { set -- "$1" "$kept/placed$(readlink -m "$2")" && mkdir -p "${2%/*}" && sha256sum <"$1" >>"$2" && sync -d "$2"; }
# file_swap SOURCE FILE
file_swap() {
	set -- "$1" "$(readlink -m "$2")"
	file_keep "$2" && file_claim "$1" "$2" && (umask 022 && mkdir -p "${2%/*}") && file_replace "$1" "$2"
}
# file_drop FILE
file_drop() { set -- "$(readlink -m "$1")" && file_keep "$1" && mkdir -p "$kept/placed${1%/*}" && echo absent >>"$kept/placed$1" && rm -f "$1"; }

files_kept() { find "$kept/absent" "$kept/before" -type f ! -name '.*.hactl' ! -name .hactl-new -printf '/%P\n' 2>/dev/null || :; }
file_is_earlier() { if [ -e "$kept/before$1" ]; then cmp -s "$kept/before$1" "$1"; else [ ! -e "$1" ]; fi; }
file_is_placed() { grep -qsxF "$(if [ -e "$1" ]; then sha256sum <"$1"; else echo absent; fi)" "$kept/placed$1"; }
file_put_back() { if [ -e "$kept/before$1" ]; then file_replace "$kept/before$1" "$1"; else rm -f "$1"; fi; }

# Claims the kept files as they are now, after another program has written them.
files_claim() { files_kept | while IFS= read -r file; do [ ! -e "$file" ] || file_claim "$file" "$file" || exit; done; }
# Prints the kept files that something else has changed since.
files_foreign() { files_kept | while IFS= read -r file; do file_is_earlier "$file" || file_is_placed "$file" || echo "$file"; done; }
# Prints the files that it leaves: the foreign ones, and those that it cannot write.
files_restore() {
	files_kept | while IFS= read -r file; do
		file_is_earlier "$file" || { file_is_placed "$file" && file_put_back "$file"; } || echo "$file"
	done
}
files_forget() { rm -rf "$kept/before" "$kept/absent" "$kept/placed"; }
