#!/bin/bash
# Fails if a C function sends a template without a library of templates/lib whose functions that template calls.
# shellcheck disable=SC2015
cd "$(dirname "$0")/.." || exit 1
status=0
for library in templates/lib/*.sh; do
	functions=$(sed -n 's/^\([a-z]*_[a-z_]*\)() .*/\1/p' "$library" | paste -sd '|')
	[ "$functions" ] && ! grep -qF "\"${library##*/}\"" pkg/engine/run/script.c || continue # that file adds the usual ones
	while read -r template; do
		! grep -qE "^($functions)\(\)|^#?\{\{" "$template" || continue
		while read -r caller; do
			grep -qF "\"${library##*/}\"" "$caller" || { echo "$caller: ${template##*/} needs ${library##*/}" >&2 && status=1; }
		done < <(grep -rlF "tmpl_text(\"${template##*/}\")" cmd pkg)
	done < <(grep -rlE "^[^#]*\b($functions)\b" templates --include='*.sh' --exclude-dir=lib \
		--exclude=node-reset.sh --exclude=etcd-restore.sh) # their callers choose a function
done
exit $status
