# Saves a chart of a repository, and prints its path.
# In: work (a directory), chart, version, and, if not empty, repository and login (USER:PASSWORD).
quoted() { printf %s "$1" | sed "s/'/''/g; s/.*/'&'/"; }
# helm's options for a password would show it to all users of this machine.
if [ "$login" ] && [ "$repository" ]; then
	export HELM_REPOSITORY_CONFIG="$tmp/repositories.yaml" HELM_REPOSITORY_CACHE="$tmp/cache"
	printf 'repositories: [{name: hactl, url: %s, username: %s, password: %s}]\n' \
		"$(quoted "$repository")" "$(quoted "${login%%:*}")" "$(quoted "${login#*:}")" >"$HELM_REPOSITORY_CONFIG"
	said=$(helm repo update 2>&1) # helm 3 ends with 0 after a failure
	[ -s "$tmp/cache/hactl-index.yaml" ] ||
		{ printf '%s\n' "$said" | sed -n 's/^\t//p; /^Error: /p' | head -n 1 >&2; exit 1; }
	chart=hactl/$chart repository=''
elif [ "$login" ]; then
	export HELM_REGISTRY_CONFIG="$tmp/registry.json"
	host=${chart#oci://} && host=${host%%/*}
	case $host in docker.io | registry-1.docker.io) host=https://index.docker.io/v1/ ;; esac
	printf '{"auths": {"%s": {"auth": "%s"}}}\n' "$host" "$(printf %s "$login" | base64 -w 0)" >"$HELM_REGISTRY_CONFIG"
fi
dir=$(mktemp -d "$work/chart.XXXXXX") &&
	helm pull --destination="$dir" --version="$version" ${repository:+"--repo=$repository"} -- "$chart" >&2 &&
	printf %s "$dir"/*.tgz
