# Comes before the other scripts for helm, which run on the operator's machine.
# In, for with_values: defaults (hactl's values) and values (a file, or empty).
command -v helm >/dev/null ||
	{ echo "helm is not installed on this machine; install it as https://helm.sh/docs/intro/install/ describes" >&2; exit 1; }
memory=${XDG_RUNTIME_DIR:-}
[ -w "$memory" ] || memory=${TMPDIR:-/tmp}
tmp=$(mktemp -d "$memory/hactl-helm.XXXXXX") || exit
trap 'rm -rf "$tmp"' EXIT
trap 'rm -rf "$tmp"; exit 1' HUP INT TERM PIPE
umask 077
unset HELM_DEBUG # it prints the objects

# with_values COMMAND ARGUMENT...: runs helm in the background, so that a signal removes $tmp at once.
with_values() {
	verb=$1 && shift
	printf '%s\n' "$defaults" |
		helm "$verb" --values=- ${values:+--values=/dev/fd/3} "$@" 3<"${values:-/dev/null}" &
	wait $!
}
