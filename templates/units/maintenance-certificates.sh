# shellcheck shell=bash disable=SC2154,SC2034
# ---- Certificates. This needs neither the API nor another node.

# embedded FIELD KUBECONFIG
embedded() { sed -n "s/^ *$1-data: *//p" "$2" | base64 -d; }
cert_of() { if [[ $1 = *.conf ]]; then embedded client-certificate "$1"; else cat "$1"; fi; }
key_of() { if [[ $1 = *.conf ]]; then embedded client-key "$1"; else cat "${1/%.crt/.key}"; fi; }
# inspect <CERTIFICATE: sets begins and left, in seconds from now, and public.
inspect() {
	local from until
	{ IFS='=' read -r _ from; IFS='=' read -r _ until; public=$(cat); } \
		< <(openssl x509 -noout -dates -pubkey)
	[[ $until ]] || return
	begins=$(($(date -d "$from" +%s) - now)) left=$(($(date -d "$until" +%s) - now))
} 2>/dev/null
is_valid() {
	inspect || return
	((begins < 300)) || return
	((left > 0))
}
# check_begun FILE: only a person can tell whether the clock or the certificate is wrong.
check_begun() {
	inspect < <(cert_of "$1") || return 0
	((begins < 300)) ||
		fail "$1 is not valid until $(date -ud "@$((now + begins))" +%FT%TZ);" \
			"run 'hactl repair'"
}
# is_usable FILE: inspects it. A kill between the renames of a key and its certificate leaves a pair
# that does not match.
is_usable() {
	is_valid < <(cert_of "$1") || return
	[[ $public = "$(key_of "$1" | openssl pkey -pubout)" ]]
} 2>/dev/null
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

# ---- Without an API, kubeadm would use its defaults. So the node keeps the cluster's
# configuration, and the list of API servers.

as_admin() {
	request -f --cacert "$pki/ca.crt" --cert <(cert_of /etc/kubernetes/admin.conf) \
		--key <(key_of /etc/kubernetes/admin.conf) "$@"
}
ask_api() { as_admin "https://$api/api/v1/namespaces/kube-system/$1pretty=false"; }
remember_cluster() {
	local text='"ClusterConfiguration":"(([^"\]|\\.)*)"'
	[[ $mode != dry ]] || return 0
	[[ $(ask_api 'configmaps/kubeadm-config?') =~ $text ]] || return 0
	printf '%b\n' "${BASH_REMATCH[1]//\\\"/\"}" | store "$state/kubeadm.yaml"
	ask_api 'pods?labelSelector=component%3Dkube-apiserver&' |
		grep -oE 'advertise-address.endpoint":"[][0-9a-f.:]+' | cut -d '"' -f 3 | sort -u |
		store "$state/servers"
}
# Sets servers, and period to the life of a new certificate.
read_cluster() {
	local field='certificateValidityPeriod"?: *"?(([0-9]+)h)?(([0-9]+)m)?(([0-9]+)s)?'
	mapfile -t servers <"$state/servers"
	[[ $(cat "$state/kubeadm.yaml") =~ $field ]]
	local time=("${BASH_REMATCH[@]}")
	period=$((10#0${time[2]} * 3600 + 10#0${time[4]} * 60 + 10#0${time[6]}))
	((period)) || period=$((365 * DAY))
} 2>/dev/null

# Peers would refuse a certificate from a clock that runs ahead. Most of the nodes that answer must
# have this node's time.
check_clock() {
	local server theirs votes=1
	for server in "${servers[@]}"; do
		[[ $server != "$api" ]] || continue
		theirs=$(request -kI "https://$server/livez" | sed -n 's/^date: //Ip')
		[[ $theirs ]] || continue
		read_clock
		theirs=$(($(date -d "$theirs" +%s) - now))
		((votes += ${theirs#-} < 150 ? 1 : -1))
	done
	((votes > 0)) ||
		fail "the node's clock differs from that of its peers; synchronize the clocks"
}

# ---- Renewal. kubeadm writes files in place, so it sees only copies of them.

# shellcheck disable=SC2016 # the inner shell expands it
staged_kubeadm() {
	local log=$run/kubeadm.log
	unshare -m sh -c 'mount --bind "$0/etc/kubernetes" /etc/kubernetes &&
		mount --bind "$0$1" "$1" && shift && exec timeout 120 kubeadm "$@"' \
		"$run/stage" "$pki" "$@" --config "$run/stage/kubeadm.yaml" 2>"$log" 9>&- ||
		fail "kubeadm fails: $(grep -vm 1 '^[IW][0-9]' "$log")"
}
make_stage() {
	local host=${api%:*}
	[[ ! -d $run/stage ]] || return 0
	[[ -s $state/kubeadm.yaml ]] ||
		fail "cannot read the ConfigMap kubeadm-config; run 'hactl certs renew'" || return
	check_clock || return
	mkdir -p "$run/stage"{/etc/kubernetes,"$pki/etcd"}
	cp -L /etc/kubernetes/*.conf "$run/stage/etc/kubernetes"
	cp -L "$pki"/*.{crt,key} "$run/stage$pki"
	[[ ! -d $etcd_pki ]] || cp -L "$etcd_pki"/*.{crt,key} "$run/stage$pki/etcd"
	cat >"$run/stage/kubeadm.yaml" <<-END
		$(<"$state/kubeadm.yaml")
		---
		apiVersion: $(grep -om 1 'kubeadm.k8s.io/v1[a-z0-9]*' "$state/kubeadm.yaml")
		kind: InitConfiguration
		localAPIEndpoint: {advertiseAddress: "${host//[][]/}"}
		nodeRegistration: {criSocket: "unix:///none"}
	END
}
check_ca() {
	[[ -s $ca.key ]] ||
		fail "cannot renew $1 without $ca.key; sign it where you keep that key" || return
	check_begun "$ca.crt" || return
	is_valid <"$ca.crt" ||
		fail "$ca.crt is not valid now; check the clock, or run 'hactl certs renew --ca'"
}
check_issuer() {
	cert_of "$file" |
		openssl verify -no_check_time -partial_chain -CAfile "$ca.crt" &>/dev/null ||
		fail "$file is damaged, or not from $ca.crt;" \
			"run 'hactl repair', or renew it where you got it"
}

# stage_file NEW FILE: the copy has the owner and mode of FILE.
stage_file() {
	cp -p "$2" "$2.hactl" || return
	cat "$1" >"$2.hactl" || return
	sync -d "$2.hactl"
}
# replace NEW FILE [NEW FILE]: all are on the disk before the first gets its name.
replace() {
	local files=() file
	while (($#)); do
		file=$(readlink -f "$2")
		stage_file "$1" "$file" || fail "cannot write $2" || return
		files+=("$file")
		shift 2
	done
	for file in "${files[@]}"; do
		mv -f "$file.hactl" "$file" || fail "cannot replace $file" || return
	done
}
# must_restart NAME: the mark comes first, so that a kill cannot lose the restart.
must_restart() {
	{ : >"$state/restart.$1" && sync -d "$state"; } || fail "cannot write to $state"
}

renew() {
	local file ca copy reader=''
	locate "$1"
	check_issuer || return
	check_ca "$1" || return
	may "renew $1" || return
	make_stage || return
	staged_kubeadm certs renew "$1" >/dev/null || return
	! cmp -s "$copy" "$file" || fail "kubeadm has not renewed $1" || return
	is_usable "$copy" || fail "kubeadm has not renewed $1" || return
	# After a rotation, clients that know only the earlier CA need the bridge.
	[[ $1 != apiserver || ! -s $pki/hactl-bridge.pem ]] || cat "$pki/hactl-bridge.pem" >>"$copy"
	[[ $1 != @(controller-manager|scheduler).conf ]] || reader=kube-${1%.conf}
	is_usable "$file" || reader=kubelet
	[[ ! $reader ]] || must_restart "$reader" || return
	case $1 in
	*.conf) replace "$copy" "$file" ;;
	*) replace "${copy%crt}key" "${file%crt}key" "$copy" "$file" ;;
	esac || return
	did "renewed $1"
}

# An API server that finds its new certificate in a handshake with a kubelet closes that connection,
# too (client-go's cert_rotation.go). So that no user's request is the first, this one is. Upgrade
# forces a new connection; the cache lasts 1 s.
dial_kubelet() {
	sleep 1
	as_admin -o /dev/null -H 'Connection: Upgrade' -H 'Upgrade: none' --http1.1 \
		"https://$api/api/v1/nodes/$node/proxy/healthz"
}

# Prints the names that kubeadm has for the node's certificates.
list_certificates() {
	local name file ca copy
	for name in etcd-{server,peer,healthcheck-client} apiserver{-etcd-client,,-kubelet-client} \
		front-proxy-client {admin,super-admin,controller-manager,scheduler}.conf; do
		locate "$name"
		[[ -e $file ]] || continue
		[[ $name != *.conf ]] || grep -q client-certificate-data "$file" || continue
		echo "$name"
	done
}
# Once one is due, those that would follow soon go with it.
renew_control_plane() {
	local name file ca copy is_due='' soon=()
	for name in $(list_certificates); do
		locate "$name"
		check_begun "$file" || continue
		is_usable "$file" || left=0
		((left >= period / 3)) || is_due=yes
		((left >= period / 2)) || soon+=("$name")
	done
	[[ $is_due ]] || return 0
	for name in "${soon[@]}"; do
		renew "$name" || continue
		[[ $name != apiserver-kubelet-client ]] || dial_kubelet
	done
}

# A kubelet that runs renews its own before the last tenth of its life.
is_kubelet_due() {
	local current=$kubelet_pki/kubelet-client-current.pem
	grep -qF "$current" /etc/kubernetes/kubelet.conf || return
	is_usable "$current" || { ! inspect <"$current" || ((begins < 300)); return; }
	((left <= (left - begins) / 50))
}
renew_kubelet() {
	local new=$run/stage/new.conf ca=$pki/ca life=() file=$kubelet_pki/kubelet-client-hactl.pem
	is_kubelet_due || return
	check_ca "the kubelet's certificate" || return
	may "renew the kubelet's certificate" || return
	make_stage || return
	# Older releases have neither another period nor that option.
	((period == 365 * DAY)) || life=(--validity-period "${period}s")
	staged_kubeadm kubeconfig user --org system:nodes --client-name "system:node:$node" \
		"${life[@]}" >"$new" || return
	is_usable "$new" || fail "kubeadm has not signed a certificate for the kubelet" || return
	must_restart kubelet || return
	{ cert_of "$new"; key_of "$new"; } | store "$file" || fail "cannot write $file" || return
	ln -sf "${file##*/}" "$kubelet_pki/kubelet-client-current.pem" ||
		fail "cannot write to $kubelet_pki" || return
	did "renewed the kubelet's certificate"
}

# Only the controller manager and the scheduler need a restart to read their files. After an expiry,
# the kubelet would wait minutes before it starts pods that have failed.
restart_readers() {
	local name
	[[ $mode != dry ]] || return 0
	for name in kube-controller-manager kube-scheduler; do
		[[ -e $state/restart.$name || -e $state/restart.kubelet ]] || continue
		pod_end TERM $name || fail "cannot stop $name" || return
		rm -f "$state/restart.$name"
	done
	[[ -e $state/restart.kubelet ]] || return 0
	restart_kubelet || fail "cannot restart the kubelet" || return
	rm "$state/restart.kubelet"
}

# serves ADDRESS FILE
serves() {
	local cert
	cert=$(served "$1") || return 0 # a server that is down reads the file at its start
	[[ $cert = "$(openssl x509 -in "$2")" ]]
}
check_served() { await 70 serves "$@" || fail "$1 does not serve $2; run 'hactl restart $node'"; }

# ---- An API server has a certificate for calls to itself, which it creates at its start, for a
# year or more. Each node restarts on another day, and waits for its peers as long as it can.

# Sets left.
inspect_loopback() {
	local cert
	cert=$(served "$api" -servername apiserver-loopback-client)
	[[ $(openssl x509 -noout -subject <<<"$cert" 2>&1) = *loopback* ]] || return
	inspect <<<"$cert"
}
all_peers_ready() {
	local server
	for server in "${servers[@]}"; do
		[[ $server != "$api" ]] || continue
		is_ready "$server" || return
	done
}
take_turn() {
	[[ $gateway ]] || return 0
	ask_member "$gateway" || return
	claim turn 600
}
# A controller manager that kept leading would miss the nodes' heartbeats for a while afterwards.
stop_own_api() {
	pod_end TERM kube-controller-manager
	pod_end TERM kube-apiserver
}
restart_api() {
	"${stop_api:-stop_own_api}" || fail "cannot stop the API server" || return
	await 180 is_ready "$api" || fail "the API server is not ready after its restart" || return
	did "restarted the API server${guest:+ of $guest}, for its internal certificate"
}
renew_loopback() {
	local server days=60 reply id leader size used revision lease
	inspect_loopback || return 0
	for server in "${servers[@]}"; do [[ ! $server < $api ]] || ((days--)); done
	((left < days * DAY)) || return 0
	((left < 20 * DAY)) || all_peers_ready || return 0
	may "restart the API server${guest:+ of $guest}, for its internal certificate" || return 0
	((left < (days - 50) * DAY)) || take_turn || return 0
	((${#servers[@]} < 2)) || (yield_vip) # it must restart even if that fails
	restart_api
	claim_vip
}

# Succeeds if a certificate is in the last twelfth of its period: 30 days of a year. Only dates
# count, because a run of hactl may be writing the files.
is_expiring() {
	local name file ca copy period servers begins left public
	read_cluster
	for name in $(list_certificates); do
		locate "$name"
		inspect < <(cert_of "$file") || continue
		((left >= period / 12)) || return 0
	done
	! is_kubelet_due || return 0
	inspect_loopback || return
	((left < 10 * DAY))
}

check_servers() {
	check_served "$api" "$api_cert" || return
	[[ ! $etcd ]] || check_served "$etcd" "$etcd_cert"
}
renew_own() {
	local period servers=() begins left public seconds=3600
	! is_paused certificates || return 0
	rm -rf "$run/stage"
	remember_cluster
	read_cluster
	renew_control_plane
	renew_kubelet
	rm -rf "$run/stage"
	restart_readers
	check_servers
	renew_loopback
	[[ $error ]] || record certificates
	[[ ! $error && -s $state/kubeadm.yaml ]] || seconds=300
	pause certificates $((period / 30 < seconds ? period / 30 : seconds))
}
task_certificates() {
	renew_own
	[[ ! $reason ]] || return 0 # only the node's own expiry overrides a wait
	each_guest certificates renew_guest
}
