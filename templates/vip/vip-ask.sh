# ---- Questions: one curl for each server, which keeps its connection.
# Between two questions, curl waits until a FIFO is opened. It reports "NAME GRADE MS", where GRADE is
#   serves    the server reads from etcd
#   unready   it still does, but /readyz fails: it starts, or shuts down
#   refuses   nothing listens
#   fails     anything else, such as a timeout or an expired certificate
# It also reports "blind REASON" if it cannot ask, or cannot see all, and "admitted" when the own server accepts its login.

QUESTIONS=60 # for each connection; only a new one shows that a certificate has expired
readyz='readyz?exclude=etcd&exclude=etcd-readiness'
object=api/v1/namespaces/default/services/kubernetes # the kubelet's certificate may read it
kubelet_cert=/var/lib/kubelet/pki/kubelet-client-current.pem

# ask NAME: does nothing while the last question is open.
ask() { : <>"$run.ask.$1"; }

# run_curl NAME SERVER SECONDS: prints errors, and "STATUS SECONDS TLS_ERROR" for the FIFO and for both parts of a question.
run_curl() {
	local options=() urls=("https://$2/$readyz" "https://$2/$object") i
	[[ $2 != /* ]] || options=(--unix-socket "$2") urls=(http://localhost/alive{,}) # HAProxy's own verdict
	[[ ! $cert ]] || options+=(--cert "$cert")
	if [[ $ca ]]; then options+=(--cacert "$ca"); else options+=(--insecure); fi
	for ((i = 0; i < QUESTIONS; i++)); do
		options+=(-o /dev/null "file://$run.ask.$1" -o /dev/null "${urls[0]}" -o /dev/null "${urls[1]}")
	done
	exec "${curl[@]}" -q -gsS --http1.1 --noproxy '*' --max-time "$3" \
		-w "$to%{http_code} %{time_total} %{ssl_verify_result}\n" "${options[@]}"
} 2>&1

# Reads one transfer. Sets status, tls, error (curl's exit status), and adds to ms.
read_transfer() {
	local seconds
	error=0
	while read -r status seconds tls; do
		case $status$seconds in
		curl:\(*) error=${seconds//[()]/} ;;
		[0-9][0-9][0-9][0-9]*.*) ms=$((ms + 10#${seconds%.*} * 1000 + 10#${seconds: -6:3})) && return ;;
		esac
	done
	return 1
}

# grade READYZ OBJECT: by their HTTP status. A server that refuses a request with 401, 403 or 429 still works.
grade() {
	case $1,$2,$error in
	[1-4]??,[1-4]??,*) grade=serves ;;
	5??,200,*) grade=unready ;;
	*,7) grade=refuses ;;
	*) grade=fails ;;
	esac
}

# Reports curl's answers until it ends, or must start again with other options. Clients may use another name or CA than
# this check, so of all faults of a server's certificate only its expiry (10) counts.
relay() {
	local status tls error ms ready grade files=$has_files last=''
	while read_transfer; do
		((error != 37)) || { echo "blind curl-denied" && sleep 5 && return; }
		ms=0
		read_transfer && ready=$status && read_transfer || return
		case $error,$tls in
		60,10) ;;
		35,* | 51,* | 60,* | 77,*) [[ ! $ca ]] || { skip=ca && return; } ;;
		58,*) [[ ! $cert ]] || { skip=cert && return; } ;;
		esac
		find_files && [[ $files == "$has_files" ]] || return
		grade "$ready" "$status"
		echo "$1 $grade $ms"
		[[ $1 != own || $status != 40[13] ]] || echo "blind certificate"
		[[ $1 != own || $status != 200 || $last == 200 ]] || echo admitted
		last=$status
	done
}

find_files() {
	has_files=
	[[ ! -r $kubelet_cert ]] || has_files+=' cert'
	[[ ! -r $pki/ca.crt ]] || has_files+=' ca'
}

# keep_asking NAME SERVER SECONDS: SERVER is HOST:PORT, or the path of a socket.
keep_asking() {
	local has_files cert ca skip='' skipped='' pid curl=(curl) to='%{stderr}'
	until type -P curl >/dev/null; do echo "blind no-curl" && sleep 5; done
	[[ ! $(curl -V) =~ ^curl\ 7\.([0-5].|6[0-2])\. ]] || curl=(stdbuf -oL curl) to= # which has no %{stderr}
	while :; do
		find_files
		skipped=${skip:+$skipped $skip} skip='' cert='' ca=''
		[[ $has_files != *cert* || $skipped == *cert* ]] || cert=$kubelet_cert
		[[ $has_files != *ca || $skipped == *ca* ]] || ca=$pki/ca.crt
		exec 4< <(run_curl "$@")
		pid=$!
		relay "$1" <&4
		kill "$pid" 2>/dev/null
		sleep 0.05 # in case curl cannot start
		type -P curl >/dev/null || return # the watcher starts again
	done
}
