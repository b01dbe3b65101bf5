# Renders a chart without a cluster. Exits with 10 if a template that reads the cluster fails.
# In: name, chart (a path), space, kubernetes (its version).
show() { if [ -d "$chart" ]; then cat -- "$chart/${1#*/}"; else tar -xzO -- "$1" <"$chart"; fi; }

with_values template --namespace="$space" --kube-version="$kubernetes" --include-crds --skip-tests -- "$name" "$chart" \
	2>"$tmp/said" && exit
cat "$tmp/said" >&2
grep -oE '[^ ("]+/templates/[^ :"]+' "$tmp/said" | while read -r file; do show "$file"; done 2>/dev/null |
	grep -qE 'lookup +["$.]|Capabilities\.APIVersions' && exit 10
exit 1
