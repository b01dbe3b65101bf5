# Servers that play each trick to take the place of a node, to get into known_hosts, or to be told a secret.
. "$(dirname "$0")/lib.sh"

isolate
for k in node foreign; do ssh-keygen -q -t ed25519 -N '' -f $k; done
# A machine that the operator trusts for something else, and with the same login.
serve foreign log.foreign "ForceCommand touch $work/reached"
foreign=$port
printf 'a secret' >password
chmod 600 password

# play KEY OPTION...: starts a server that has the node's name
play() {
	speak "$@"
	echo "[$host]:$port $(key_of node)" >known
	echo "other.example,[$host]:$foreign $(key_of foreign)" >>known
	cp known before
}
# config TRANSPORT [MORE]: m1 is where the server listens
config() {
	cat >hactl.yaml <<-END
		apiVersion: hactl/v1
		kind: Cluster
		endpoint: 192.0.2.9:6443
		vip: {provider: none}
		ssh: {user: '$user', identityFile: id, knownHostsFile: known, connectTimeout: ${PATIENCE}s, config: none, transport: $1${2:+, $2}}
		controlPlane:
		  - {name: m1, address: $host, ssh: {port: $port}}
	END
}
x() { hactl exec --no-sudo "$@" -- touch "$work/reached"; }
# refused WHAT ARGUMENT...: status 4 that names m1; no command anywhere, nothing new in known_hosts, no secret told
refused() {
	what=$1 status=0
	shift
	x "$@" >out 2>errors </dev/null || status=$?
	[ "$status" = 4 ] || die "$what: exit $status: $(cat errors)"
	grep -q '^hactl: m1: ' errors || die "$what: m1 is not named: $(cat errors)"
	[ ! -e reached ] || die "$what: a command ran"
	cmp -s known before || die "$what: known_hosts: $(cat known)"
	! grep -q secret log || die "$what: $(cat log)"
	tricks=$((tricks + 1))
}
tricks=0

# ---- no algorithm in common, words that ssh itself uses, then the connection goes to the other machine
for said in 'Host key verification failed.' "$host $(key_of foreign)" ${FULL:+up. "hactl-host-key * $(key_of foreign) "}; do
	play foreign log --bye '' --bye 'Host key verification failed.' --bye "$said" --to "$foreign"
	config auto "passwordFile: password"
	refused "'$said'" --accept-new-host-keys
done

for transport in auto ${FULL:+openssh}; do
	# ---- the other machine itself, with its valid key
	play foreign log
	config $transport "passwordFile: password"
	refused "another machine's key, $transport"
	refused "another machine's key, $transport" --accept-new-host-keys
	# ---- a gateway that answers itself on the port that leads to the node
	echo "$host $(key_of foreign)" >known
	cp known before
	refused "the key that the gateway has on port 22, $transport"
	# ---- a line before the version, and a banner before the login
	play foreign log --greeting 'up.' --banner "up.
$host $(key_of foreign)"
	config $transport "passwordFile: password"
	refused "a banner, $transport" --accept-new-host-keys
done

# ---- the machine that forwards the node's port is known by its name alone: its key is not the node's
play foreign log
echo "$host $(key_of foreign)" >>known
cp known before
for transport in ${FULL:+auto} openssh; do
	config $transport "passwordFile: password"
	refused "the key of a gateway, $transport" --accept-new-host-keys
done

# ---- a revoked key, also if hactl.yaml names it
play node log --methods none
echo "@revoked * $(key_of node)" >>known
cp known before
for transport in ${FULL:+auto} openssh; do
	config $transport "passwordFile: password"
	refused "a revoked key, $transport"
	sed -i "s|name: m1,|name: m1, sshHostKey: '$(key_of node)',|" hactl.yaml
	refused "a revoked key that is pinned, $transport"
done

# ---- the node's own key, or that of any machine, shown by one that cannot sign with it
# libssh2 1.10 loses some memory of OpenSSL's here, which sanitizers report.
echo 'leak:libssh2.so' >leaks
usual=${ASAN_OPTIONS:-}
ASAN_OPTIONS=$usual:fast_unwind_on_malloc=0 LSAN_OPTIONS=suppressions=$work/leaks:print_suppressions=0
export ASAN_OPTIONS LSAN_OPTIONS
for transport in libssh2 openssh; do
	play foreign log --shows node.pub
	config $transport "passwordFile: password"
	refused "a wrong signature, $transport"
	echo "other.example $(key_of node)" >known
	cp known before
	refused "a wrong signature of a new machine, $transport" --accept-new-host-keys
done
ASAN_OPTIONS=$usual LSAN_OPTIONS=

# ---- known_hosts as a crash leaves it: the lines behind the hole count
play foreign log --methods none
for transport in auto ${FULL:+openssh}; do
	{ printf 'x\000\000x\n'; cat before; } >known
	cp known holes
	config $transport
	cp before saved
	cp holes before
	refused "a hole in known_hosts, $transport" --accept-new-host-keys
	cp saved before
done

# ---- what ssh_config says against it, also in a folder whose name looks like a pattern
mkdir 'k8s[1]'
: >global
printf 'RevokedHostKeys %s/foreign.pub\n' "$work" >'k8s[1]/conf'
printf 'UserKnownHostsFile none\nGlobalKnownHostsFile %s/global\n' "$work" >shared
: >known
: >before
config auto
sed -i "s|config: none|config: 'k8s[1]/conf'|" hactl.yaml
refused "a key that ssh_config revokes" --accept-new-host-keys
config auto
sed -i 's|config: none|config: shared|; s|knownHostsFile: known, ||' hactl.yaml
refused "known_hosts of all users" --accept-new-host-keys
[ ! -s global ] || die "a key was added for all users: $(cat global)"

# ---- an authority signs the keys of the nodes, and it has not signed this one
echo "@cert-authority * $(key_of node)" >known
cp known before
config auto
refused "a key without a certificate" --accept-new-host-keys

# ---- no command, not even a harmless one, for a machine that accepts everybody and is refused
play foreign log --methods none
config openssh
refused "a machine that accepts everybody"
! grep -q command log || die "a refused machine got a command: $(cat log)"

# ---- lines without end before the version: the time for connecting holds
play node log --flood
for transport in libssh2 openssh; do
	config $transport && sed -i "s/connectTimeout: ${PATIENCE}s/connectTimeout: 200ms/" hactl.yaml
	refused "a flood, $transport"
	grep -q 'timed out\|No SSH version received' errors || die "a flood, $transport: $(cat errors)"
done

# ---- whoever accepts everybody, and whose output looks like a key: an unknown machine is known under its own name only
play foreign log --methods none --banner "* $(key_of node)"
for transport in ${FULL:+auto} openssh; do
	echo "other.example $(key_of node)" >known
	config $transport
	x --accept-new-host-keys >out 2>errors || die "a new machine: $(cat errors)"
	[ "$(sed 1d known | cut -d' ' -f1-3)" = "[$host]:$port $(key_of foreign)" ] || die "a new machine, $transport: $(cat known)"
	rm reached
done

# ---- the node itself asks for more than its password
for question in "Enter passphrase for key '$work/id': " "Enter PIN for ED25519-SK key id: "; do
	play node log --methods keyboard-interactive --ask "$question=x"
	for transport in auto ${FULL:+openssh}; do
		config $transport "passwordFile: password"
		refused "$question, $transport"
	done
	config auto
	TERM=dumb "$tests/lab/typist.py" -a ': $' 'a secret' -- "$HACTL" exec --no-sudo -- true >typed 2>&1 && die "$question: exit 0"
	! grep -q secret log || die "$question, typed: $(cat log)"
done
play node log --methods keyboard-interactive --ask "Password: =x" --ask "Password of your bank: =x"
config auto "passwordFile: password"
x >out 2>errors && die "two questions: exit 0"
! grep -q 'secret.*secret' log || die "two questions: the second was answered: $(cat log)"

# ---- a bastion that leads to another machine
play node log --methods none --to "$foreign"
bastion=$port
echo "[$host]:9 $(key_of node)" >>known
cp known before
port=9
for transport in auto ${FULL:+openssh}; do
	for accept in '' --accept-new-host-keys; do
		config $transport "bastion: '$user@$host:$bastion', passwordFile: password"
		refused "a bastion, $transport" $accept
		grep -q "forward $host 9" log || die "a bastion: it was not asked: $(cat log errors)"
	done
done
echo "$tricks tricks"
