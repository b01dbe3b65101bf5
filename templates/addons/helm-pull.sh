# Saves a chart of a repository on the operator's machine, and prints its path.
# In: work (a directory), chart, version, repository (may be empty).
command -v helm >/dev/null || { echo "helm is not installed on this machine; install the package helm" >&2; exit 1; }
dir=$(mktemp -d "$work/chart.XXXXXX") &&
	helm pull --destination="$dir" --version="$version" ${repository:+"--repo=$repository"} -- "$chart" >&2 &&
	printf %s "$dir"/*.tgz
