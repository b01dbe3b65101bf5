# Applies objects with kubectl. Prints the name of each that the API has taken, and one line for each that it has not.
# In: how, manager (of the fields), and the objects as JSON:
#   check, read: names (only their kinds and names); prints those that exist, by name or as JSON
#   keep, delete: names; keeps Helm from deleting them, or deletes them
#   apply: the file $first (namespaces and definitions of resources), and then $rest; deletes both
# kubeconfig is the text of a hosted cluster's, or empty for the node's own.
work=
trap '[ -z "$work" ] || rm -rf "$work"; [ "$how" != apply ] || rm -f "$first" "$rest"' EXIT
[ -z "${kubeconfig:-}" ] || { work=$(mktemp -d /run/hactl-hosted.XXXXXX) && printf %s "$kubeconfig" >"$work/admin.conf"; } || exit
k() { kubectl --kubeconfig "${work:-/etc/kubernetes}/admin.conf" --cache-dir "${work:-/run/hactl-kubectl}" --request-timeout 60s "$@"; }
named() { printf '%s\n' "$names" | k "$@" -f -; }
get() {
	{ said=$(named get --ignore-not-found "$@" 2>&1 >&3); } 3>&1 && exit
	! echo "$said" | grep -Ev 'no matches for kind|ensure CRDs|^Warning' >&2
	exit
}
case $how in
check) get -o name ;;
read)
	! kubectl get --help | grep -q show-managed-fields || get -o json --show-managed-fields # from 1.21 on
	get -o json
	;;
keep) named annotate --overwrite helm.sh/resource-policy=keep; exit ;;
delete) named delete --ignore-not-found --timeout 60s; exit ;;
apply) ;;
*) echo "unknown word '$how'" >&2 && exit 2 ;;
esac
# The API refuses unknown fields itself. kubectl would parse its whole schema again for each object.
apply() { [ ! -s "$1" ] || k apply --server-side --validate=false --field-manager "$manager" --force-conflicts -o name -f "$1"; }
made=$(apply "$first")
status=$?
[ -z "$made" ] || echo "$made"
[ $status = 0 ] || exit $status
definitions=$(echo "$made" | grep ^customresourcedefinition)
# shellcheck disable=SC2086 # a list
[ -z "$definitions" ] || k wait --for condition=Established --timeout 60s $definitions >/dev/null || exit
apply "$rest"
