# Renders a chart without a cluster. Exits with 10 if a template that reads the cluster fails.
# In: name, chart (a path), space, kubernetes (its version).
show() { if [ -d "$chart" ]; then cat -- "$chart/${1#*/}"; else tar -xzO -- "$1" <"$chart"; fi; }
# A file in crds/ may have been rendered itself. Its comments would pass for the start of the templates.
drop_old_sources() {
	if grep -q '^# Source: .*/crds/' "$tmp/all" && helm show crds -- "$chart" | grep '^# Source: ' >"$tmp/old"; then
		awk 'NR == FNR { old[$0]++; next } !($0 in old) || old[$0]-- <= 0' "$tmp/old" "$tmp/all"
	else
		cat "$tmp/all"
	fi
}

with_values template --namespace="$space" --kube-version="$kubernetes" --include-crds --skip-tests -- "$name" "$chart" \
	>"$tmp/all" 2>"$tmp/said" && { drop_old_sources; exit; }
cat "$tmp/said" >&2
grep -oE '[^ ("]+/templates/[^ :"]+' "$tmp/said" | while read -r file; do show "$file"; done 2>/dev/null |
	grep -qE 'lookup +["$.]|Capabilities\.APIVersions' && exit 10
exit 1
