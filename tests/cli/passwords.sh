# Passwords, second factors, certificates: logins that OpenSSH makes, with what hactl gives it.
. "$(dirname "$0")/lib.sh"

isolate
ssh-keygen -q -t ed25519 -N '' -f node
printf 'open sesame\n' >password
printf 'wrong one\n' >wrong
chmod 600 password wrong

# config [SSH]: m1 and m2 are the same server, by two names
config() {
	for a in 1 2; do echo "[127.0.0.$a]:$port $(key_of node)"; done >known
	cat >hactl.yaml <<-END
		apiVersion: hactl/v1
		kind: Cluster
		endpoint: 192.0.2.9:6443
		vip: {provider: none}
		ssh: {user: '$user', port: $port, identityFile: id, knownHostsFile: known, connectTimeout: ${PATIENCE}s, config: none${1:+, $1}}
		controlPlane:
		  - {name: m1, address: 127.0.0.1}
	END
}
x() { setsid -w "$HACTL" exec --no-sudo -- echo in </dev/null; }
enters() { [ "$(x 2>errors)" = 'm1: in' ] || die "$1: $(cat errors log)"; }
refused() { # refused WHAT SENTENCE
	status=0
	x >out 2>errors || status=$?
	[ "$status" = 4 ] && grep -q "$2" errors || die "$1: exit $status: $(cat errors)"
	! grep -qE 'open sesame|wrong one' errors || die "$1: the password is shown"
}
# types STATUS [-a PATTERN ANSWER]...
types() {
	want=$1 status=0
	shift
	TERM=dumb "$tests/lab/typist.py" -d 0 "$@" -- "$HACTL" exec --no-sudo -- echo in >typed 2>&1 || status=$?
	[ "$status" = "$want" ] || die "exit $status, not $want: $(cat typed log)"
	! grep -qE 'open sesame|slip|123456' typed || die "what was typed is shown: $(cat typed)"
}

for way in password 'keyboard-interactive --ask Password:=open_sesame'; do
	method=${way%% *}
	[ "$method" = password ] || printf 'open_sesame\n' >password
	# shellcheck disable=SC2086 # words
	speak node log --password 'open sesame' --methods $way
	answer=$(cat password)
	config 'passwordFile: password'
	enters "$method from a file"
	config 'passwordEnv: NODE_PASSWORD'
	[ "$(NODE_PASSWORD=$answer x 2>errors)" = 'm1: in' ] || die "$method from the environment: $(cat errors)"
	config 'passwordFile: wrong'
	refused "$method that is wrong" "the password in '.*wrong' was refused"
	config
	refused "$method without a terminal" 'set ssh.passwordFile or ssh.passwordEnv'
	types 0 -a 'password for .*: ' "$answer"
	[ -n "${FULL:-}" ] || [ "$method" = password ] || continue
	types 0 -a 'password for .*: ' slip -a 'password for .*: ' "$answer"
	grep -q 'refused it; password for' typed || die "$method: the slip is not named: $(cat typed)"
	types 4 -a 'password for .*: ' slip
	[ "$(grep -c 'password for .*: $' typed)" = 3 ] || die "$method: not asked three times: $(cat typed)"
	types 130 -a 'password for .*: ' '^C'
done
printf 'open sesame\n' >password

# ---- several in a row
speak node log --password 'open sesame' --methods publickey,password
config 'passwordFile: password'
enters 'a key and a password'
speak node log --password 'open sesame' --methods password,publickey
config 'passwordFile: password'
enters 'a password and a key'
speak node log --methods keyboard-interactive --ask 'Password: =open sesame' --ask 'Verification code: =123456'
config 'passwordFile: password'
types 0 -a '@127.0.0.1:[0-9]* asks: .*Verification code: ' 123456
refused 'a code without a terminal' 'there is no terminal'

speak node log --methods keyboard-interactive --ask 'Password: =open sesame' --ask 'Your favorite color: =123456'
config 'passwordFile: password'
types 0 -a 'asks: Your favorite color: .*127.0.0.1' 123456
speak node log --password 'open sesame' --methods password
config 'passwordFile: password' && sed -i "s/user: '$user'/user: otpadmin/" hactl.yaml
enters 'a name with otp in it'

# ---- an encrypted key, while the agent has others
ssh-keygen -q -t ed25519 -N 'key secret' -a 2 -f locked
ssh-keygen -q -t ed25519 -N '' -f other
ssh-agent -D -a "$work/agent" >/dev/null 2>&1 &
servers="$servers $!"
await 'the agent' env SSH_AUTH_SOCK="$work/agent" ssh-add -q other
cp id.pub id.kept
cp locked.pub id.pub
serve node log.locked
cp id.kept id.pub
for transport in auto openssh; do
	config "transport: $transport" && sed -i 's/identityFile: id,/identityFile: locked,/' hactl.yaml
	export SSH_AUTH_SOCK="$work/agent"
	cp locked.pub id.pub
	types 0 -a 'passphrase.*locked.*: ' 'key secret'
	unset SSH_AUTH_SOCK
done
cp id.kept id.pub

# ---- certificates of users
ssh-keygen -q -t ed25519 -N '' -f ca
serve node log.ca "TrustedUserCAKeys $work/ca.pub
AuthorizedKeysFile none"
for type in ed25519 ecdsa rsa; do
	sampled 3 || continue
	ssh-keygen -q -t $type -b "$([ $type = rsa ] && echo 2048 || echo 256)" -N '' -f "c-$type"
	ssh-keygen -q -s ca -I me -n "$user" "c-$type.pub"
	config "identityFile: c-$type" && sed -i 's/identityFile: id, //' hactl.yaml
	enters "a certificate of $type"
done
