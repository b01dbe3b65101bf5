# shellcheck shell=sh disable=SC2154
# What a swap must know of etcd's releases. Comes after swap.sh.
# In: other_etcds (the other members' images).
image_of() { sed -n '/^ *image:/{s/^ *image: *//; s/["'\'']//g; p; q}' "$1"; }
# These read images.
releases() { sed -n 's/@.*//; s/.*:v\{0,1\}\([0-9]*\.[0-9]*\.[0-9]*\)[^:/]*$/\1/p'; }
minors() { releases | cut -d . -f 1,2; }
runs_newer_etcd() { ! { image_of "$manifests/etcd.yaml" && image_of "$new/manifests/etcd.yaml"; } | releases | sort -CV; }
# set_etcd_image IMAGE: in the new manifest.
set_etcd_image() { sed -i "0,/^\( *image:\).*/s||\1 $1|" "$new/manifests/etcd.yaml"; }

# Once all members have a new minor release, etcd converts its data. The earlier release could only lose the writes since.
# shellcheck disable=SC2329 # swap.sh calls it
before_undo() {
	earlier=$kept/before$(readlink -m "$manifests/etcd.yaml")
	[ -f "$earlier" ] && [ -e "$state/answered.etcd" ] || return 0
	minor=$(image_of "$manifests/etcd.yaml" | minors)
	[ "$minor" != "$(image_of "$earlier" | minors)" ] && ! echo "$other_etcds" | minors | grep -qvxF "$minor" || return 0
	rm "$earlier" && echo "hactl: etcd keeps release $minor, because it has converted its data; the earlier API server works with it"
}
