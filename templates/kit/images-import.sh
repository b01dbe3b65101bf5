# Gives the node's runtime images from archives.
# In: socket (the runtime's; may be empty), and how:
#   list:   prints the names of its images, and the ids of archives whose images it still has
#   import: imports and deletes $file. $name is the image's name; if it is empty, the archive's own names count, and $id
#           is noted. $others are the names of the images that come with it. $guest is the hosted cluster that it is for.
case $how in list | import) ;; *) echo "unknown word '$how'" >&2; exit 2 ;; esac
set -euf
imported=/var/lib/hactl/upgrade/imported
has() { command -v "$1" >/dev/null; }
fail() { echo "$*" >&2 && exit 1; }
c() { ctr ${socket:+--address "${socket#unix://}"} -n k8s.io images "$@"; }

case $socket in
*crio*) # podman shares its images with CRI-O
	has podman || fail "its runtime is CRI-O, and hactl needs podman to give it images; install podman"
	case $others in *@*) fail "CRI-O cannot take an image that is named by its digest; use a tag, for Cilium with useDigest: false" ;; esac
	names() { podman images --noheading --format '{{.Repository}}:{{.Tag}}'; }
	load() { podman load -q -i "$file"; }
	tag() { podman tag "$1" "$2"; }
	pin() { :; }
	;;
*)
	[ "$socket" ] || [ -S /run/containerd/containerd.sock ] || [ "$how" = import ] || exit 0
	has ctr || fail "hactl needs ctr to give containerd images; install it, on SUSE as containerd-ctr"
	names() { c ls -q; }
	load() { c import "$file"; }
	tag() { c tag --force "$1" "$2"; }
	# The kubelet deletes unused images when its disk is nearly full. The earlier ones of this repository may now go, except
	# the pause image, which the runtime's settings name, and those of other clusters.
	mark=pinned${guest:+.$guest}
	pin() {
		c label "$1" io.cri-containerd.pinned=pinned "hactl=$mark"
		for old in $(c ls -q "labels.hactl==$mark"); do
			case " $others $name $all " in *" $old "*) continue ;; esac
			case $old in */pause:*) ;; "${1%[:@]*}"[:@]*) c label "$old" io.cri-containerd.pinned= hactl= ;; esac
		done
	}
	;;
esac

if [ "$how" = list ]; then
	all=$(names)
	printf '%s\n' "$all"
	[ ! -f $imported ] || while read -r id list; do
		for name in $list; do echo "$all" | grep -qF "$name" || continue 2; done
		echo "$id"
	done <$imported
	exit 0
fi

exec >&2
load
all=$(tar -xOf "$file" manifest.json index.json 2>/dev/null | grep -oE '"[^"/ ]+/[^" ]*:[^" ]*"' | sort -u | tr '"\n' '  ')
for own in $all; do
	# Kubernetes' own archives have names such as kube-proxy-amd64.
	wanted=${name:-$(echo "$own" | sed -E 's#(/kube-[a-z-]+)-(amd64|arm64|ppc64le|s390x):#\1:#')}
	names | grep -qxF "$own" || continue
	[ "$wanted" = "$own" ] || tag "$own" "$wanted"
	pin "$wanted"
done
[ "$name" ] || { mkdir -p ${imported%/*} && echo "$id $all" >>$imported; }
rm -f "$file"
