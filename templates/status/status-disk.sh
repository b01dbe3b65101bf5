# shellcheck shell=sh disable=SC2154
# Prints the fullest of the file systems that the kubelet watches. Changes nothing.
# In: root (the kubelet's directory).
set -- "$root" /var/lib/containerd /var/lib/containers /var/log/pods
{ df -P "$@" | sed 's/^/space /' && df -Pi "$@" | sed 's/^/inodes /'; } 2>/dev/null | awk '
	$6 + 0 > most { most = $6 + 0; what = $1; where = $7 }
	END { if (most) print "the file system " where " has used " most "% of its " what }'
