# Starts components with the user's options, only to print their version. One that does not know an option or a
# feature gate ends with an error even then. If an image is missing, or with CRI-O, the node's kubelet judges the gates:
# within a minor release, all components have the same ones.
# In: version, repository (may be empty), options (lines such as 'kube-scheduler --v=2'; 'gates' are the kubelet's).
# Prints 'COMPONENT: ERROR' for each that would not start.
images=$(kubeadm config images list --kubernetes-version "$version" ${repository:+--image-repository "$repository"} 2>/dev/null)
in_image() { timeout 15 ctr -n k8s.io run --rm "$(echo "$images" | grep -m 1 "/$1:")" "hactl-$component-$$" "$@"; }
# It reads them before its configuration file.
try_gates() {
	for option; do
		case $option in --feature-gates=*) ;; *) continue ;; esac
		case $(kubelet --version) in *"${version%.*}".*) ;; *) return ;; esac
		timeout 15 kubelet "$(echo "$option" | sed 's/kube://g')" --config /dev/null/none 2>&1 |
			grep -oE 'unrecognized feature gate: [A-Za-z0-9]+|cannot set feature gate [A-Za-z0-9]+ to [a-z]+, feature is locked to [a-z]+'
	done | head -n 1
}
for component in kube-apiserver kube-controller-manager kube-scheduler etcd kubelet gates; do
	set --
	while read -r name option; do [ "$name" != $component ] || set -- "$@" "$option"; done <<END
$options
END
	[ $# != 0 ] || continue
	case $component in
	kubelet) set -- kubelet "$@" ;;
	gates) component=kubelet && set -- in_image kube-apiserver "$@" ;; # it has the same ones, and reads them earlier
	*) set -- in_image $component "$@" ;;
	esac
	said=$("$@" --version 2>&1) && { [ "$1" = kubelet ] || continue; } # it prints its version before it reads gates
	error=$(echo "$said" | sed -n 's/^Error: //p; s/^flag provided .*/&/p; s/.* err="\(.*\)"$/\1/p; s/^F[0-9]\{4\} [^]]*] //p' | head -n 1) # not one of ctr
	[ "$error" ] || [ $component = etcd ] || error=$(try_gates "$@")
	[ -z "$error" ] || echo "$component: $error"
done
