# Renders a chart on the operator's machine. Hooks are left out: they would also run those that uninstall it.
# In: name, chart, space, kubernetes (its version), defaults (hactl's values), and, if not empty, repository, version and
# values (a file).
command -v helm >/dev/null || { echo "helm is not installed on this machine; install the package helm" >&2; exit 1; }
set -- --namespace="$space" --kube-version="$kubernetes" --include-crds --no-hooks --values=-
[ -z "$repository" ] || set -- "$@" --repo="$repository"
[ -z "$version" ] || set -- "$@" --version="$version"
[ -z "$values" ] || set -- "$@" --values=/dev/fd/3
printf '%s\n' "$defaults" | helm template "$@" -- "$name" "$chart" 3<"${values:-/dev/null}"
