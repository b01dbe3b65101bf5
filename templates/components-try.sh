# Starts components with the user's options, only to print their version. One that does not know an option or a
# feature gate ends with an error even then. Skips those whose image is missing, and all images with CRI-O.
# In: version, repository (may be empty), options (lines such as 'kube-scheduler --v=2'; 'gates' are the kubelet's).
# Prints 'COMPONENT: ERROR' for each that would not start.
images=$(kubeadm config images list --kubernetes-version "$version" ${repository:+--image-repository "$repository"} 2>/dev/null)
in_image() { timeout 15 ctr -n k8s.io run --rm "$(echo "$images" | grep -m 1 "/$1:")" "hactl-$component-$$" "$@"; }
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
	said=$("$@" --version 2>&1) && continue
	error=$(echo "$said" | sed -n 's/^Error: //p; s/^flag provided .*/&/p; s/.* err="\(.*\)"$/\1/p; s/^F[0-9]\{4\} [^]]*] //p' | head -n 1) # not one of ctr
	[ -z "$error" ] || echo "$component: $error"
done
