# Comes before the other scripts for helm.
# In: chart, and, if not empty, repository, version and login (USER:PASSWORD).
command -v helm >/dev/null ||
	{ echo "helm is not installed on this machine; install it as https://helm.sh/docs/intro/install/ describes" >&2; exit 1; }
tmp=$(mktemp -d) || exit
trap 'rm -rf "$tmp"' EXIT
trap 'rm -rf "$tmp"; exit 1' HUP INT TERM PIPE

quoted() { printf %s "$1" | sed "s/'/''/g; s/.*/'&'/"; }
# pull DIRECTORY: saves the chart there. helm's options for a password would show it to all users of this machine.
pull() (
	if [ "$login" ] && [ "$repository" ]; then
		export HELM_REPOSITORY_CONFIG="$tmp/repositories.yaml" HELM_REPOSITORY_CACHE="$tmp/cache"
		printf 'repositories: [{name: hactl, url: %s, username: %s, password: %s}]\n' \
			"$(quoted "$repository")" "$(quoted "${login%%:*}")" "$(quoted "${login#*:}")" >"$HELM_REPOSITORY_CONFIG"
		said=$(helm repo update 2>&1) # helm 3 ends with 0 after a failure
		[ -s "$tmp/cache/hactl-index.yaml" ] ||
			{ printf '%s\n' "$said" | sed -n 's/^\t//p; /^Error: /p' | head -n 1; exit 1; }
		chart=hactl/$chart repository=''
	elif [ "$login" ]; then
		export HELM_REGISTRY_CONFIG="$tmp/registry.json"
		host=${chart#oci://} && host=${host%%/*}
		case $host in docker.io | registry-1.docker.io) host=https://index.docker.io/v1/ ;; esac
		printf '{"auths": {"%s": {"auth": "%s"}}}\n' "$host" "$(printf %s "$login" | base64 -w 0)" >"$HELM_REGISTRY_CONFIG"
	fi
	helm pull --destination="$1" --version="$version" ${repository:+"--repo=$repository"} -- "$chart"
) >&2
