# shellcheck shell=bash disable=SC2154,SC2015,SC2034
# ---- Certificates. This needs neither the API nor another node.

# embedded FIELD KUBECONFIG
embedded() { sed -n "s/^ *$1-data: *//p" "$2" | base64 -d; }
cert_of() { if [[ $1 = *.conf ]]; then embedded client-certificate "$1"; else cat "$1"; fi; }
key_of() { if [[ $1 = *.conf ]]; then embedded client-key "$1"; else cat "${1/%.crt/.key}"; fi; }
# inspect <CERTIFICATE: sets begins and left, in seconds from now, and public.
inspect() {
	local from until
	{ IFS='=' read -r _ from && IFS='=' read -r _ until && public=$(cat); } < <(openssl x509 -noout -dates -pubkey) &&
		begins=$(($(date -d "$from" +%s) - now)) left=$(($(date -d "$until" +%s) - now))
} 2>/dev/null
# is_usable FILE: inspects it. A kill between the renames of a key and its certificate leaves a pair that does not match.
is_usable() { inspect < <(cert_of "$1") && ((begins < 300 && left > 0)) && [[ $public = "$(key_of "$1" | openssl pkey -pubout)" ]]; } 2>/dev/null
served() { timeout 5 openssl s_client -connect "$@" </dev/null | openssl x509; } 2>/dev/null

# locate NAME: sets file and ca, and copy to where kubeadm expects the file.
locate() {
	file=$pki/$1.crt ca=$pki/ca
	case $1 in
	*.conf) file=/etc/kubernetes/$1 ;;
	etcd-*) file=$etcd_pki/${1#etcd-}.crt ca=$etcd_pki/ca ;;
	apiserver-etcd-client) ca=$etcd_pki/ca ;;
	front-proxy-client) ca=$pki/front-proxy-ca ;;
	esac
	copy=$run/stage${file/#"$etcd_pki"/$pki/etcd}
}

as_admin() { request -f --cacert "$pki/ca.crt" --cert <(cert_of /etc/kubernetes/admin.conf) --key <(key_of /etc/kubernetes/admin.conf) "$@"; }
# Without an API, kubeadm would use its defaults. So the node keeps the cluster's configuration, and the list of API servers.
ask_api() { as_admin "https://$api/api/v1/namespaces/kube-system/$1pretty=false"; }
read_cluster() {
	local text='"ClusterConfiguration":"(([^"\]|\\.)*)"' duration='certificateValidityPeriod"?: *"?(([0-9]+)h)?(([0-9]+)m)?(([0-9]+)s)?'
	if [[ $mode != dry && $(ask_api 'configmaps/kubeadm-config?') =~ $text ]]; then
		printf '%b\n' "${BASH_REMATCH[1]//\\\"/\"}" | store "$state/kubeadm.yaml"
		ask_api 'pods?labelSelector=component%3Dkube-apiserver&' | grep -oE 'advertise-address.endpoint":"[][0-9a-f.:]+' | cut -d '"' -f 3 |
			sort -u | store "$state/servers"
	fi
	mapfile -t servers 2>/dev/null <"$state/servers"
	period=0
	[[ -s $state/kubeadm.yaml && $(<"$state/kubeadm.yaml") =~ $duration ]] &&
		period=$((10#0${BASH_REMATCH[2]} * 3600 + 10#0${BASH_REMATCH[4]} * 60 + 10#0${BASH_REMATCH[6]}))
	((period)) || period=$((365 * 86400))
}

# Peers would refuse a certificate from a clock that runs ahead. Most of the nodes that answer must have this node's time.
check_clock() {
	local server theirs votes=1
	for server in "${servers[@]}"; do
		[[ $server != "$api" ]] && theirs=$(request -kI "https://$server/livez" | sed -n 's/^date: //Ip') && [[ $theirs ]] || continue
		theirs=$(($(date -d "$theirs" +%s) - $(date +%s)))
		((votes += ${theirs#-} < 150 ? 1 : -1))
	done
	((votes > 0)) || fail "the node's clock differs from that of its peers; synchronize the clocks"
}

# kubeadm writes files in place, so it sees only copies of them.
# shellcheck disable=SC2016 # the inner shell expands it
staged_kubeadm() {
	unshare -m sh -c 'mount --bind "$0/etc/kubernetes" /etc/kubernetes && mount --bind "$0$1" "$1" && shift && exec timeout 120 kubeadm "$@"' \
		"$run/stage" "$pki" "$@" --config "$run/stage/kubeadm.yaml" 2>"$run/kubeadm.log" 9>&- || fail "kubeadm fails: $(grep -vm 1 '^[IW][0-9]' "$run/kubeadm.log")"
}
make_stage() {
	local host=${api%:*}
	[[ ! -d $run/stage ]] || return 0
	[[ -s $state/kubeadm.yaml ]] || fail "cannot read the ConfigMap kubeadm-config; run 'hactl certs renew'" || return
	check_clock && mkdir -p "$run/stage"{/etc/kubernetes,"$pki/etcd"} || return
	cp -L /etc/kubernetes/*.conf "$run/stage/etc/kubernetes" && cp -L "$pki"/*.{crt,key} "$run/stage$pki"
	[[ ! -d $etcd_pki ]] || cp -L "$etcd_pki"/*.{crt,key} "$run/stage$pki/etcd"
	printf '%s\n---\n%s\nkind: InitConfiguration\nlocalAPIEndpoint: {advertiseAddress: "%s"}\nnodeRegistration: {criSocket: "unix:///none"}\n' \
		"$(<"$state/kubeadm.yaml")" "apiVersion: $(grep -om 1 'kubeadm.k8s.io/v1[a-z0-9]*' "$state/kubeadm.yaml")" "${host//[][]/}" >"$run/stage/kubeadm.yaml"
}
check_ca() {
	[[ -s $ca.key ]] || fail "cannot renew $1 without $ca.key; sign it where you keep that key" || return
	{ inspect <"$ca.crt" && ((begins < 300 && left > 0)); } || fail "$ca.crt is not valid now; check the clock, or run 'hactl certs renew --ca'"
}

# replace NEW FILE [NEW FILE]: all are on the disk before the first gets its name. They keep their owners and modes.
replace() {
	local files=() file
	while (($#)); do
		file=$(readlink -f "$2") && cp -p "$file" "$file.hactl" && cat "$1" >"$file.hactl" && sync "$file.hactl" || fail "cannot write $2" || return
		files+=("$file") && shift 2
	done
	for file in "${files[@]}"; do mv -f "$file.hactl" "$file" || fail "cannot replace $file" || return; done
}

renew() {
	local file ca copy must_restart=''
	locate "$1"
	cert_of "$file" | openssl verify -no_check_time -partial_chain -CAfile "$ca.crt" >/dev/null 2>&1 ||
		fail "$file is damaged, or not from $ca.crt; run 'hactl repair', or renew it where you got it" || return
	check_ca "$1" && may "renew $1" && make_stage && staged_kubeadm certs renew "$1" >/dev/null || return
	{ is_usable "$copy" && ! cmp -s "$copy" "$file"; } || fail "kubeadm has not renewed $1" || return
	# After a rotation, clients that know only the earlier CA need the bridge.
	[[ $1 != apiserver || ! -s $pki/hactl-bridge.pem ]] || cat "$pki/hactl-bridge.pem" >>"$copy"
	[[ $1 != @(controller-manager|scheduler).conf ]] || must_restart=kube-${1%.conf}
	is_usable "$file" || must_restart=kubelet
	[[ ! $must_restart ]] || { : >"$state/restart.$must_restart" && sync "$state"; } || fail "cannot write to $state" || return
	if [[ $1 = *.conf ]]; then replace "$copy" "$file"; else replace "${copy%crt}key" "${file%crt}key" "$copy" "$file"; fi && did "renewed $1"
}

# An API server that finds its new certificate in a handshake with a kubelet closes that connection, too (client-go's
# cert_rotation.go). So that no user's request is the first, this one is. Upgrade forces a new connection; the cache lasts 1 s.
dial_kubelet() { sleep 1 && as_admin -o /dev/null -H 'Connection: Upgrade' -H 'Upgrade: none' --http1.1 "https://$api/api/v1/nodes/$node/proxy/healthz" || :; }

# Once one is due, those that would follow soon go with it.
renew_control_plane() {
	local name file ca copy is_due='' soon=()
	for name in etcd-{server,peer,healthcheck-client} apiserver{-etcd-client,,-kubelet-client} front-proxy-client \
		{admin,super-admin,controller-manager,scheduler}.conf; do
		locate "$name"
		[[ -e $file ]] && { [[ $name != *.conf ]] || grep -q client-certificate-data "$file"; } || continue
		is_usable "$file" || left=0
		((left >= period / 3)) || is_due=yes
		((left >= period / 2)) || soon+=("$name")
	done
	[[ ! $is_due ]] || for name in "${soon[@]}"; do
		renew "$name" && [[ $name = apiserver-kubelet-client ]] && dial_kubelet
	done
}

# A kubelet that runs renews its own before the last tenth of its life.
renew_kubelet() {
	local current=$kubelet_pki/kubelet-client-current.pem new=$run/stage/new.conf ca=$pki/ca life=()
	((period == 365 * 86400)) || life=(--validity-period "${period}s") # older releases have neither another period nor that option
	grep -qF "$current" /etc/kubernetes/kubelet.conf || return 0
	! { is_usable "$current" && ((left > (left - begins) / 50)); } || return 0
	check_ca "the kubelet's certificate" && may "renew the kubelet's certificate" && make_stage &&
		staged_kubeadm kubeconfig user --org system:nodes --client-name "system:node:$node" "${life[@]}" >"$new" || return
	is_usable "$new" || fail "kubeadm has not signed a certificate for the kubelet" || return
	: >"$state/restart.kubelet" && { cert_of "$new" && key_of "$new"; } | store "$kubelet_pki/kubelet-client-hactl.pem" &&
		ln -sf kubelet-client-hactl.pem "$current" || fail "cannot write $current" || return
	did "renewed the kubelet's certificate"
}

# Only the controller manager and the scheduler need a restart to read their files. After an expiry, the kubelet would wait
# minutes before it starts pods that have failed.
restart_readers() {
	local name
	[[ $mode != dry ]] || return 0
	for name in kube-controller-manager kube-scheduler; do
		[[ -e $state/restart.$name || -e $state/restart.kubelet ]] || continue
		pod_end TERM $name || fail "cannot stop $name" || return
		rm -f "$state/restart.$name"
	done
	[[ ! -e $state/restart.kubelet ]] || { restart_kubelet && rm "$state/restart.kubelet"; } || fail "cannot restart the kubelet"
}

# serves ADDRESS FILE: also succeeds if the server is down, because it then reads the file at its start.
serves() { local cert; cert=$(served "$1") || return 0; [[ $cert = "$(openssl x509 -in "$2")" ]]; }
check_served() { await 70 serves "$@" || fail "$1 does not serve $2; run 'hactl restart $node'"; }

# An API server has a certificate for calls to itself, which it creates at its start, for a year or more. Each node restarts
# on another day, and waits for its peers as long as it can.
renew_loopback() {
	local server days=60 reply id leader size used revision lease
	inspect < <(served "$api" -servername apiserver-loopback-client) && ((left < days * 86400)) || return 0
	for server in "${servers[@]}"; do
		[[ ! $server < $api ]] || ((days--))
		[[ $server = "$api" ]] || ((left < 20 * 86400)) || request -kf "https://$server/readyz" >/dev/null || return 0
	done
	((left < days * 86400)) && served "$api" -servername apiserver-loopback-client | openssl x509 -noout -subject | grep -q loopback &&
		may "restart the API server, for its internal certificate" || return 0
	! ask_member "$gateway" || claim turn 600 || return 0
	((${#servers[@]} < 2)) || yield_vip || error='' # it must restart in any case
	pod_end TERM kube-apiserver && await 180 request -kfo /dev/null "https://$api/readyz" || fail "the API server is not ready after its restart"
	claim_vip
	[[ ! $error ]] || return
	did "restarted the API server, for its internal certificate"
}

task_certificates() {
	local period servers=() begins left public
	! is_paused certificates || return 0
	rm -rf "$run/stage"
	read_cluster
	renew_control_plane
	renew_kubelet
	rm -rf "$run/stage"
	restart_readers && check_served "$api" "$api_cert" && { [[ ! $etcd ]] || check_served "$etcd" "$etcd_cert"; } && renew_loopback
	[[ $error ]] || record certificates
	[[ $error || ! -s $state/kubeadm.yaml ]] && left=300 || left=3600
	pause certificates $((period / 30 < left ? period / 30 : left))
}
