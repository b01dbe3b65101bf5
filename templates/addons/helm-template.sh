# Renders a chart without a cluster. If a template that reads the cluster fails, prints only crds/ and exits with 10.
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
render() {
	with_values template --namespace="$space" --kube-version="$kubernetes" --include-crds --skip-tests -- "$name" "$1" \
		>"$tmp/all" 2>"$tmp/said"
}
# 'helm show crds' would add those of subcharts that the values disable.
copy_without_templates() {
	archive=$chart
	[ ! -d "$chart" ] || { helm package --destination="$tmp" -- "$chart" >/dev/null && archive=$(find "$tmp" -name '*.tgz'); } || return
	mkdir "$tmp/bare" && tar -xz --strip-components=1 -C "$tmp/bare" <"$archive" &&
		find "$tmp/bare" \( -type l -o -name templates \) -prune -exec rm -rf {} +
}

render "$chart" && { drop_old_sources; exit; }
cat "$tmp/said" >&2
grep -oE '[^ ("]+/templates/[^ :"]+' "$tmp/said" | while read -r file; do show "$file"; done 2>/dev/null |
	grep -qE 'lookup +["$.]|Capabilities\.APIVersions' || exit 1
copy_without_templates 2>/dev/null && render "$tmp/bare" && drop_old_sources
exit 10
