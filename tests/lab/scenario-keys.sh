#!/bin/bash
# Real hosts let in every kind of key that ssh-keygen makes, and are reached over every kind of way. A host
# that plays the tricks of tests/cli/hostile.sh gets nothing.
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

fresh 3
KNOWN=$LAB_RUN/known_hosts
DEVICE=/usr/lib/openssh/regress/misc/sk-dummy/sk-dummy.so   # a stand-in for a key on a device

# config KEY [MORE]: m1 and m2, with what the user's ssh_config says
config() {
  cat >"$W/hactl.yaml" <<YAML
apiVersion: hactl/v1
kind: Cluster
name: lab
endpoint: $VIP:6443
ssh: {user: root, identityFile: $1, config: $W/ssh_config${2:+, $2}}
controlPlane:
  - {name: m1, address: 10.230.255.11}
  - {name: m2, address: 10.230.255.12}
YAML
}
ssh_config() { printf '%s\n' "UserKnownHostsFile $KNOWN" "SecurityKeyProvider $DEVICE" "$@" >"$W/ssh_config"; }
# sshd SETTING...: of m1 and m2
sshd() {
  local n
  for n in m1 m2; do
    printf '%s\n' "$@" | lab ssh "$n" 'cat >/etc/ssh/sshd_config.d/00-test.conf && sshd -t && systemctl reload ssh' || return
  done
}
# shellcheck disable=SC2016 # the node expands it
asks() { hactl exec -c "$W/hactl.yaml" -- 'echo from "${SSH_CONNECTION%% *}"'; }
# comes_from ADDRESS: both nodes are reached, from there
comes_from() {
  asks >"$W/from" || return
  sort "$W/from"
  [ "$(sort "$W/from")" = "$(printf 'm%d: from '"$1"'\n' 1 2)" ]
}
types_passphrase() {
  op env TERM=dumb "$TOP/tests/lab/typist.py" -a 'passphrase[^:]* for .*: ' 'key secret' -- \
    "$HACTL" exec -c "$W/hactl.yaml" -- echo in >"$W/typed" || { cat "$W/typed"; return 1; }
  tr -d '\r' <"$W/typed" | grep -c '^m[12]: in$' | grep -qx 2 || { cat "$W/typed"; return 1; }
}
# key NAME TYPE [BITS]: a plain one, and NAME-locked with a passphrase; both open both nodes
key() {
  local name=$1 device=() locked
  case $2 in *-sk) device=(-w "$DEVICE");; esac
  for locked in '' -locked; do
    ssh-keygen -q -t "$2" ${3:+-b "$3"} "${device[@]}" -N "${locked:+key secret}" -f "$W/$name$locked" </dev/null || return
    for n in m1 m2; do lab ssh "$n" 'cat >>~/.ssh/authorized_keys' <"$W/$name$locked.pub" || return; done
  done
}

ssh_config
while read -r name type bits; do
  must "a key: $name" key "$name" "$type" "$bits"
  config "$W/$name"
  holds "$name opens the nodes" comes_from 10.230.255.1
  config "$W/$name-locked"
  holds "$name with a passphrase does, too" types_passphrase
done <<'END'
rsa-2048 rsa 2048
rsa-4096 rsa 4096
ecdsa-256 ecdsa 256
ecdsa-384 ecdsa 384
ecdsa-521 ecdsa 521
ed25519 ed25519
ecdsa-device ecdsa-sk
ed25519-device ed25519-sk
END

# ---- certificates, of users and of hosts

ssh-keygen -q -t ed25519 -N '' -f "$W/authority"
ssh-keygen -q -t ed25519 -N '' -f "$W/signed"
ssh-keygen -q -s "$W/authority" -I operator -n root "$W/signed.pub"
for n in m1 m2; do
  lab ssh "$n" 'cat >/etc/ssh/authority.pub' <"$W/authority.pub"
  lab ssh "$n" 'cat /etc/ssh/ssh_host_ed25519_key.pub' >"$W/$n.pub"
  ssh-keygen -q -s "$W/authority" -I "$n" -h -n "$(address "$n")" "$W/$n.pub"
  lab ssh "$n" 'cat >/etc/ssh/ssh_host_ed25519_key-cert.pub' <"$W/$n-cert.pub"
done
config "$W/signed"
refuses 4 "a key that nobody signed is refused" 'm1: .*refused' -- asks
sshd 'TrustedUserCAKeys /etc/ssh/authority.pub' 'HostCertificate /etc/ssh/ssh_host_ed25519_key-cert.pub'
holds "a user's certificate opens the nodes" comes_from 10.230.255.1
echo "@cert-authority * $(cat "$W/authority.pub")" >"$W/authorities"
ssh_config "UserKnownHostsFile $W/authorities"
sed -i 1d "$W/ssh_config"
holds "certificates of hosts are enough to know them" comes_from 10.230.255.1
ssh_config

# ---- nodes that accept few algorithms

config "$W/ed25519"
while read -r what setting; do
  sshd "$setting" || exit
  holds "nodes with $what alone" comes_from 10.230.255.1
done <<'END'
chacha20 Ciphers chacha20-poly1305@openssh.com
post-quantum_key_exchange KexAlgorithms sntrup761x25519-sha512@openssh.com
RSA_host_keys HostKeyAlgorithms rsa-sha2-512
ECDSA_host_keys HostKeyAlgorithms ecdsa-sha2-nistp256
END
sshd ''

# ---- ways

lab ssh m3 'cat >>~/.ssh/authorized_keys' <"$W/ed25519.pub"
for transport in libssh2 openssh; do
  config "$W/ed25519" "transport: $transport, bastion: root@10.230.255.13"
  holds "over a bastion, $transport" comes_from 10.230.255.13
  config "$W/ed25519" "transport: $transport"
  ssh_config 'Host 10.230.255.11 10.230.255.12' 'ProxyJump root@10.230.255.13,root@10.230.255.13' "IdentityFile $W/ed25519"
  holds "over two, $transport" comes_from 10.230.255.13
  ssh_config 'Host 10.230.255.11 10.230.255.12' \
    "ProxyCommand ssh -i $W/ed25519 -o UserKnownHostsFile=$KNOWN -W %h:%p root@10.230.255.13"
  holds "by ProxyCommand, $transport" comes_from 10.230.255.13
  ssh_config
done

# ---- a host that is not to be trusted

hostile() {
  SERVER_HOST=10.230.255.13 SERVER_EXEC="ip netns exec hl${LAB_ID:-}-m3" HACTL=$HACTL \
    op sh "$TOP/tests/cli/hostile.sh"
}
holds "m3 plays each trick and gets nothing" hostile
cat "$W/said"
