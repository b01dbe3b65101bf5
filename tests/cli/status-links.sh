#!/bin/sh
# status asks the DNS in one packet, also where printf ends a write at each newline, as that of uutils does.
# shellcheck disable=SC2016 # other shells expand it
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "$0")/lib.sh"

no_limits
in_bash() { printf '#!/bin/bash\n%s\n' "$2" >"bin/$1" && chmod +x "bin/$1"; }
in_bash printf 'printf "$@"'
in_bash nsenter 'exec "${@:4}"'
in_bash ping :
/usr/bin/python3 -c '
import socket, sys
with socket.socket(type=socket.SOCK_DGRAM) as s:
    s.bind(("127.0.0.1", 0))
    s.settimeout(int(sys.argv[1]))
    print(s.getsockname()[1], flush=True)
    packet, sender = s.recvfrom(512)
    print(packet.hex(), flush=True)
    s.sendto(b"ha\x85\x80", sender)' "$PATIENCE" >heard &
await 'the DNS server' test -s heard

{ echo 'enter_pod() { pid=$$; }' && cat "$tests/../templates/status/status-links.sh"; } >script
PATH=$work/bin:$PATH uid=1 service='' dns='' peers=127.0.0.1/$(cat heard) question='ha\0\012k\012\0\1' sh script >said
wait $!
prints 6861000a6b0a0001 tail -n 1 heard

# Only a rule whose counter grows with the lost packets is their cause.
in_bash nsenter 'touch sent'
in_bash nft 'case $* in "list chains") cat chains ;; *) cat rules ;; esac'
in_bash iptables-save '[ -e sent ] && cat after || cat before'
for absent in legacy nft; do in_bash iptables-$absent-save false; done
drops() {   # drops BEFORE AFTER
  rm -f sent && printf '%s\n' "$1" >before && printf '%s\n' "$2" >after
  PATH=$work/bin:$PATH sh -c ". '$tests/../templates/lib/pod-network.sh'; tell_drops 10.244.1.2/53"
}
prints 'drops iptables -P FORWARD DROP' drops ':FORWARD DROP [7:420]' ':FORWARD DROP [8:480]'
prints '' drops ':FORWARD DROP [7:420]' ':FORWARD DROP [7:420]'
prints '' drops '[1:60] -A FORWARD -j ACCEPT' '[2:120] -A FORWARD -j ACCEPT'
prints 'drops iptables -A FORWARD -j REJECT --reject-with x' drops '[0:0] -A FORWARD -j REJECT --reject-with x' '[1:60] -A FORWARD -j REJECT --reject-with x'
printf 'table inet own {\n chain out {\n type filter hook forward priority filter; policy drop;\n }\n}\n' >chains
echo 'ct state established accept' >rules
prints "drops nft chain inet own out has 'policy drop'" drops '' ''
echo 'ip saddr 10.244.0.0/16 accept' >>rules
prints '' drops '' ''
