# Comes before each script on a node. kubeadm and kubectl call the API, and kubeadm passes these variables on to the
# control plane.
# In: hactl_direct (hosts, networks and domains of the cluster).
if [ -n "$http_proxy$https_proxy$all_proxy$HTTP_PROXY$HTTPS_PROXY$ALL_PROXY" ]; then
	[ "$NO_PROXY" = "$no_proxy" ] || no_proxy=$no_proxy${no_proxy:+${NO_PROXY:+,}}$NO_PROXY
	[ "$no_proxy" = '*' ] || no_proxy=${no_proxy:+$no_proxy,}$hactl_direct
	NO_PROXY=$no_proxy
	export no_proxy NO_PROXY
fi
