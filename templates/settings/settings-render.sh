# shellcheck shell=sh disable=SC2154
# Writes the manifests of other settings. Comes after lib/render.sh.
# In: own_variables (names that the cluster's ConfigMap sets for the scheduler).
# shellcheck disable=SC2034 # other files use this variable
state=/var/lib/hactl/settings

# kubeadm passes its proxy variables on. Prints those that it gave the present pods, by the one that users edit least.
proxies() {
	awk -v own=" $own_variables " '$2 == "name:" && tolower($3) ~ /_proxy$/ && !index(own, " " $3 " ") {
		name = $3; getline; sub(/^ *value: */, ""); gsub(/^["\047]|["\047]$/, ""); print name "=" $0 }' "$manifests/kube-scheduler.yaml"
}

# keep_image FILE: a newer kubeadm would choose another etcd.
keep_image() {
	awk 'NR == FNR { if (!image && sub(/^ *image: */, "")) image = $0; next }
		image && sub(/image: .*/, "image: ") { $0 = $0 image; image = "" } 1' "$manifests/${1##*/}" "$1" >"$1.new" && mv "$1.new" "$1"
}

# render CONFIG DIR
render() (
	# shellcheck disable=SC2046 # a list
	unset $(env | sed -n 's/^\([A-Za-z_]*_[Pp][Rr][Oo][Xx][Yy]\)=.*/\1/p') none
	while IFS= read -r variable; do [ -z "$variable" ] || export "${variable?}"; done <<END
$(proxies)
END
	write_manifests "$1" "$2" || exit
	for file in "$2"/*.yaml; do [ ! -f "$manifests/${file##*/}" ] || keep_image "$file" || exit; done
)
