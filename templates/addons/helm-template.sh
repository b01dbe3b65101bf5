# Renders a chart on the operator's machine. Hooks are left out: they would also run those that uninstall it.
# In: name, space, kubernetes (its version), defaults (hactl's values), values (a file, or empty), and those of helm-lib.sh.
# From 4.2.1 on, 'helm template' prints what it pulls among the objects.
if [ "$repository" ] || [ "${chart#oci://}" != "$chart" ]; then
	pull "$tmp" || exit
	chart=$(printf %s "$tmp"/*.tgz)
fi
set -- --namespace="$space" --kube-version="$kubernetes" --include-crds --no-hooks --values=-
[ -z "$values" ] || set -- "$@" --values=/dev/fd/3
printf '%s\n' "$defaults" | helm template "$@" -- "$name" "$chart" 3<"${values:-/dev/null}"
