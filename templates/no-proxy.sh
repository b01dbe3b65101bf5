# Comes before a script that runs kubeadm, which calls the API and passes the proxy's variables on to the control plane.
# In: direct (hosts, networks and domains of the cluster).
if [ -n "$http_proxy$https_proxy$HTTP_PROXY$HTTPS_PROXY" ]; then
	[ "$NO_PROXY" = "$no_proxy" ] || no_proxy=$no_proxy${no_proxy:+${NO_PROXY:+,}}$NO_PROXY
	no_proxy=${no_proxy:+$no_proxy,}$direct
	NO_PROXY=$no_proxy
	export no_proxy NO_PROXY
fi
