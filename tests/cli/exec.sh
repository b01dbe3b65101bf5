# hactl exec, on nodes that are one sshd under several addresses of this machine.
. "$(dirname "$0")/lib.sh"

three_nodes
x() { hactl exec --no-sudo "$@"; }

# ---- lines with their node, streams apart
x -- 'echo one; echo; printf "two  words"; echo bad >&2' >out 2>errors
sort out >sorted
printf '%s\n' 'm1: ' 'm1: one' 'm1: two  words' 'w1: ' 'w1: one' 'w1: two  words' 'w2: ' 'w2: one' 'w2: two  words' >want
LC_ALL=C sort -o want want
LC_ALL=C sort -o sorted sorted
cmp -s sorted want || die "lines: $(cat out)"
[ "$(sort errors)" = "$(printf '%s\n' 'm1: bad' 'w1: bad' 'w2: bad')" ] || die "stderr: $(cat errors)"

# ---- by name, by role; each node once
prints 'm1: in' x control-plane -- echo in
prints 'w2: in' x w2 w2 -- echo in
[ "$(x workers m1 w1 -- echo in | sort)" = "$(printf '%s\n' 'm1: in' 'w1: in' 'w2: in')" ] || die "roles"
fails 2 "hactl: 'w9' is not a node in hactl.yaml" x w9 -- echo in
fails 2 "hactl: exec: missing command; use 'hactl exec [NODE...] -- COMMAND'" x w1
fails 2 "hactl: exec: missing command; use 'hactl exec [NODE...] -- COMMAND'" x w1 --

# ---- words stay words; one argument is a line for the shell
prints 'm1: <a  b><$HOME><it'\''s><-n><><;id>' x m1 -- printf '<%s>' 'a  b' '$HOME' "it's" -n '' ';id'
prints "m1: 3" x m1 -- 'echo $((1 + 2)) # a comment'
prints 'm1: -- --help' x m1 -- echo -- --help
prints 'm1: 0' x m1 -- 'cat | wc -c'
[ "$(x m1 -- 'printf "a\\0b"' | tr '\0' +)" = 'm1: a+b' ] || die "a zero byte cuts the line"

# ---- exit statuses
fails 3 'hactl: m1: exit status 3' x m1 -- exit 3
status=0
x -- exit 7 >out 2>errors || status=$?
[ "$status" = 7 ] && [ "$(grep -c 'exit status 7' errors)" = 3 ] || die "all agree: $status $(cat errors)"
status=0
x -- 'case $SSH_CONNECTION in *" 127.0.0.2 "*) exit 4 ;; esac' >out 2>errors || status=$?
[ "$status" = 5 ] || die "they differ: $status"
grep -qx 'hactl: w1: exit status 4' errors || die "they differ: $(cat errors)"
grep -qx 'hactl: failed on 1 of 3 nodes' errors || die "they differ: $(cat errors)"

# ---- one that is not reached keeps nobody waiting
sed "s/port: $port/&/; s/address: 127.0.0.3/address: 127.0.0.4/" hactl.yaml >dead.yaml
status=0
x -c dead.yaml -- echo in >out 2>errors || status=$?
[ "$status" = 4 ] || die "a dead node: $status"
[ "$(sort out)" = "$(printf '%s\n' 'm1: in' 'w1: in')" ] || die "a dead node: $(cat out)"
grep -q '^hactl: w2: .*127.0.0.4' errors || die "a dead node is not named: $(cat errors)"
grep -qx 'hactl: cannot reach 1 of 3 nodes' errors || die "a dead node: $(cat errors)"
# The last line of other commands does not count nodes that only help.
hactl restart -c dead.yaml w2 2>errors && die "restart reaches a dead node"
grep -qx 'hactl: cannot connect to w2; nothing was changed' errors || die "one node: $(cat errors)"
hactl restart -c dead.yaml workers 2>errors && die "restart reaches a dead node"
grep -qx 'hactl: cannot connect to 1 of 2 nodes; nothing was changed' errors || die "two nodes: $(cat errors)"

# ---- a node behind NAT
sed 's/address: 127.0.0.3/address: 127.0.0.4, sshAddress: 127.0.0.3/' hactl.yaml >nat.yaml
prints 'w2: in' x -c nat.yaml w2 -- echo in

# ---- this machine has the same private address as the node
own=$(hostname -I | cut -d' ' -f1)
if [ -n "$own" ]; then
	sed "s/address: 127.0.0.3/address: $own, sshAddress: 127.0.0.3/" hactl.yaml >nat.yaml
	prints 'w2: by ssh' x -c nat.yaml w2 -- 'echo ${SSH_CONNECTION:+by ssh}'
fi

# ---- a host key that is refused: nothing runs, and no node that was held back counts as not reached
ssh-keygen -q -t ed25519 -N '' -f other
sed "s|^.127.0.0.3.*|[127.0.0.3]:$port $(key_of other)|" known >forged
sed 's/knownHostsFile: known/knownHostsFile: forged/' hactl.yaml >forged.yaml
status=0
x -c forged.yaml -- touch "$work/ran" >out 2>errors || status=$?
[ "$status" = 4 ] && [ ! -s out ] || die "a forged node: $status $(cat out)"
[ ! -e ran ] || die "a forged node: the others ran the command"
grep -qx 'hactl: command not run on 2 of 3 nodes: a host key was refused' errors || die "a forged node: $(cat errors)"

# ---- data: bytes that are no UTF-8 too
x m1 -o json -- 'printf "a\\n\\377b"; echo e >&2; exit 2' >out 2>errors || [ $? = 2 ] || die "json: status"
grep -q '^{"node":"m1","status":2,"stdout":"a\\n.*b","stderr":"e\\n","seconds":[0-9.]*}$' out || die "json: $(cat out)"
times_out() {
	x m1 -o json --timeout "$1" -- 'echo begun; exec sleep 1h' >out 2>errors && status=0 || status=$?
	grep -q '"stdout":"begun\\n"' out
}
long_enough 1 times_out
[ $status = 5 ] || die "json: status of a time-out"
grep -q '^{"node":"m1","status":null,.*"error":".*did not finish within '"$tried"' s.*was stopped' out || die "json: $(cat out)"

# ---- lines of many nodes are never mixed
x -- 'i=0; while [ $i -lt 100 ]; do printf "%s" abc; printf "%s\n" "defghijklmnopqrstuvwxyz $i"; i=$((i + 1)); done' >out
[ "$(wc -l <out)" = 300 ] || die "lines lost: $(wc -l <out)"
! grep -qvxE '(m1|w1|w2): abcdefghijklmnopqrstuvwxyz [0-9]+' out || die "mixed: $(grep -vxE '(m1|w1|w2): abcdefghijklmnopqrstuvwxyz [0-9]+' out | head -3)"

# ---- Ctrl-C ends the commands on the nodes
: >pids
"$HACTL" exec --no-sudo m1 w1 -- "echo \$\$ >>$work/pids; while :; do sleep 0.2; done" >out 2>errors &
pid=$!
await 'both commands' awk 'END { exit NR != 2 }' pids
kill -TERM "$pid" # sh has background jobs ignore SIGINT
status=0
wait "$pid" || status=$?
[ "$status" = 130 ] || die "interrupted: $status"
grep -qx 'hactl: interrupted; stopped the command on 2 of 2 nodes' errors || die "interrupted: $(cat errors)"
for p in $(cat pids); do await 'the end of a command after Ctrl-C' is_gone "$p"; done

# ---- cloud images let a key in as root only to say whose it is
serve host log "ForceCommand echo 'Please login as the user \"ubuntu\" rather than the user \"root\".'; echo; sleep 10; exit 142"
sed "s/port: [0-9]*/port: $port/" hactl.yaml >cloud.yaml
echo "[127.0.0.1]:$port $(key_of host)" >>known
fails 4 "hactl: m1: the node accepts only another user; set ssh.user to 'ubuntu' in hactl.yaml
hactl: cannot reach 1 of 1 node" x -c cloud.yaml m1 -- echo in

# ---- an address that belongs to another node: here, all of them do
host=$(uname -n)
sed "s/name: w1/name: $host/" hactl.yaml >exchanged.yaml
fails 5 "hactl: m1: command not run: its address in exchanged.yaml belongs to $host
hactl: failed on 1 of 1 node" x -c exchanged.yaml m1 -- touch "$work/ran"
[ ! -e ran ] || die "the command ran on another node"
prints "$host: in" x -c exchanged.yaml "$host" -- echo in
