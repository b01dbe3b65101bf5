# Works on a release in the cluster.
# In: name, space, major (helm's), seconds (for each hook), kubeconfig (its text), host (in it), server_name, and how:
#   manifest, rollback: revision
#   install, upgrade: chart (a path), option (one more, or empty), and prepared (replaces what the chart renders, or empty)
#   template: chart and option; prints an upgrade as YAML, and needs no release
unset HELM_KUBEAPISERVER HELM_KUBEASGROUPS HELM_KUBEASUSER HELM_KUBECAFILE HELM_KUBECONTEXT HELM_KUBETOKEN \
	HELM_KUBEINSECURE_SKIP_TLS_VERIFY HELM_DRIVER DISABLE_HTTP2 # a tunnel may take only one connection
export KUBECONFIG="$tmp/kubeconfig" KUBECACHEDIR="$tmp/cache" HELM_NAMESPACE="$space" HELM_KUBETLS_SERVER_NAME="$server_name"
export NO_PROXY="$host,${NO_PROXY:-${no_proxy:-}}"
printf %s "$kubeconfig" >"$KUBECONFIG" || exit

# Both major versions then merge in the same way, and no other manager of a field is a conflict.
set -- --timeout="${seconds}s"
[ "$major" = 3 ] || set -- "$@" --server-side=false
case $how in
manifest) helm get manifest --revision="$revision" -- "$name"; exit ;;
rollback) helm rollback "$@" -- "$name" "$revision" & wait $!; exit ;;
install) set -- "$@" --replace ;;
upgrade) set -- "$@" --reset-values ;;
template)
	set -- "$@" --is-upgrade
	[ "$major" != 3 ] || set -- "$@" --validate # without it, Helm 3 invents the cluster's version and APIs
	with_values template "$@" ${option:+"$option"} --take-ownership -- "$name" "$chart"
	exit
	;;
esac

if [ "$prepared" ]; then
	export HELM_PLUGINS="$tmp/plugins"
	printf %s "$prepared" >"$tmp/prepared" && mkdir -p "$tmp/plugins/hactl" || exit
	printf '%s\n' 'apiVersion: v1' 'name: hactl' 'version: 1.0.0' 'type: postrenderer/v1' 'runtime: subprocess' \
		'runtimeConfig: {platformCommand: [{command: cat}]}' >"$tmp/plugins/hactl/plugin.yaml" || exit
	renderer=hactl
	[ "$major" != 3 ] || renderer=cat HELM_PLUGINS=$tmp/none
	set -- "$@" --post-renderer="$renderer" --post-renderer-args="$tmp/prepared"
fi
with_values "$how" "$@" ${option:+"$option"} --take-ownership --output=json -- "$name" "$chart"
