# Saves a chart of a repository on the operator's machine, and prints its path.
# In: work (a directory), and those of helm-lib.sh.
dir=$(mktemp -d "$work/chart.XXXXXX") && pull "$dir" &&
	printf %s "$dir"/*.tgz
