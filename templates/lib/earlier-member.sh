# In: join_etcd_dir (where kubeadm join puts etcd's data).

# keep_earlier_member DATA DIR: if etcd's volume was moved to DATA by hand, the data from before is still in the way of
# kubeadm join. Moves it to DIR, unless another etcd has locked it.
keep_earlier_member() (
	old=${join_etcd_dir:+$join_etcd_dir/member}
	[ -d "$old" ] && [ "$(realpath -m "$1")" != "$(realpath "$join_etcd_dir")" ] || exit 0
	[ ! -f "$old/snap/db" ] || flock -n "$old/snap/db" true || exit 0
	mkdir -p "$2" && cp -aT "$old" "$2/earlier-member" && sync -f "$2" && rm -rf "$old"
)
