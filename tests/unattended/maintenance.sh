# shellcheck shell=sh disable=SC2034,SC2154,SC1091,SC2015
# For tests of the nodes' maintenance script: a node in the directory 'node', on the stand-ins of maintenance.conf. Its
# clock is NOW.
templates=$tests/../templates
pki=node/etc/kubernetes/pki saved=node/var/lib/hactl/snapshots state=node/var/lib/hactl/maintenance run=node/run/hactl-maintenance
kubelet=node/kubelet/kubelet-client-current.pem
export WORK="$work" NOW=1800000000
unset KEEP VIP PREFIX API GATEWAY CLUSTER
cp "$tests/unattended/sign" .
. ./sign

parts=$templates/units/maintenance
sed -e "/^#{{certificates}}/r $parts-certificates.sh" -e "/^#{{etcd}}/r $parts-etcd.sh" -e "/^#{{snapshots}}/r $parts-snapshots.sh" \
	-e "/#{{marks}}/r $tests/golden/units/marks/out" -e "/^#{{hosted}}/r $parts-hosted.sh" -e "/^#{{eviction}}/r $templates/lib/eviction.sh" "$parts.sh" | sed -E "s#([ =(\"{])/(etc|var|run)/#\1$work/node/\2/#g; s/printf -v now .* -1/now=\$NOW/
	s/timeout 5 openssl s_client -connect/served_by/; s#run/stage/etc#run/stage$work/node/etc#" >script

# give_kubelet DAYS [BEGINS]
give_kubelet() { sign $pki/ca "$1" kubelet.crt ${2:+"$2"} && cat kubelet.crt kubelet.key >$kubelet; }
# make_node: nothing is due on it but a snapshot. 'begin' returns to this state.
make_node() {
	rm -rf node first
	mkdir -p $pki/etcd $pki/../manifests node/etc/hactl/kubelet.d node/run node/kubelet node/var/lib/hactl
	cp "$tests/unattended/maintenance.conf" node/etc/hactl
	for ca in $pki/ca $pki/etcd/ca; do
		[ "${REAL:-}" ] || { sign "$ca" 3650 "$ca.crt" && continue; }
		openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout "$ca.key" -out "$ca.crt" -subj /CN=ca -days 3650 2>/dev/null
	done
	sign $pki/ca 80 $pki/apiserver.crt
	sign $pki/etcd/ca 80 $pki/etcd/server.crt
	sign $pki/ca 80 $pki/../admin.conf
	give_kubelet 80
	echo "client-certificate: $work/$kubelet" >$pki/../kubelet.conf
	for member in 1 2 3; do echo 100 90 1 100 >node/member.$member; done
	cp -a node first
}
begin() { export TASKS="$1" && rm -rf node && cp -a first node; }

# does OUTPUT CALLS [VARIABLE=VALUE...]: runs the script in the mode $mode. Both are patterns, in which ';' ends each line.
does() {
	output=$1 calls=$2 && shift 2 && : >calls
	env "$@" bash script "${mode:-timer}" >said 2>errors || die "$TASKS $*: exit $?: $(cat said errors)"
	is_like said "$output" && is_like calls "$calls" && is_like errors "${errors:-}" ||
		die "$TASKS $*: not '$output' and '$calls', but: $(tail -n +1 said calls errors)"
}
is_like() {
	text=''
	while read -r line; do text="$text$line;"; done <"$1"
	# shellcheck disable=SC2254 # a pattern
	case $text in $2) ;; *) false ;; esac
}
# result TASK PATTERN
result() { is_like "$state/$1.result" "$2;" || die "the result of $1 is not '$2': $(cat "$state/$1.result")"; }
later() { NOW=$((NOW + $1)); }
unpause() { rm -f $run/*.pause; }
