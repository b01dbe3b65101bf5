# shellcheck shell=bash
# Sourced after lib.sh: certificates that ended yesterday, or begin tomorrow.

kubelet_cert=/var/lib/kubelet/pki/kubelet-client-current.pem

# For bash on a node. ended CA: reads a certificate with its key, and prints the same one that ended yesterday. On a control-plane node.
ended='ended() {
  pem=$(cat) past="-days -1"
  if openssl x509 -help 2>&1 | grep -q not_after; then   # from 3.4 on, it refuses an end before the beginning
    past=$(for end in before:2 after:1; do date -u -d @$(($(date +%s) - ${end#*:} * 86400)) +"-not_${end%:*} %Y%m%d%H%M%SZ"; done)
  fi
  openssl x509 -x509toreq -copy_extensions copyall -in <(echo "$pem") -signkey <(echo "$pem") 2>/dev/null |
    openssl x509 -req -copy_extensions copyall -CA "/etc/kubernetes/pki/$1.crt" -CAkey "/etc/kubernetes/pki/$1.key" $past 2>/dev/null
}'

# Only the one that its API server shows.
expire_api() {
  { echo "$ended"; echo 'cd /etc/kubernetes/pki; cp -p apiserver.crt /root; new=$(cat apiserver.crt apiserver.key | ended ca); echo "$new" >apiserver.crt'; } | lab ssh "$1" bash -e
}
restore_api() { lab ssh "$1" "cat /root/apiserver.crt >/etc/kubernetes/pki/apiserver.crt"; }

expire_control_plane() {
  { echo "$ended"; cat <<'N'; } | lab ssh "$1" bash -e
cd /etc/kubernetes/pki
for crt in apiserver*.crt front-proxy-client.crt etcd/[!c]*.crt; do
  case $crt in front*) ca=front-proxy-ca ;; *etcd*) ca=etcd/ca ;; *) ca=ca ;; esac
  new=$(cat "$crt" "${crt%crt}key" | ended $ca)
  echo "$new" >"$crt"
done
for conf in ../admin.conf ../controller-manager.conf ../scheduler.conf; do
  new=$(sed -n 's/^ *client-.*-data: //p' $conf | while read -r line; do echo "$line" | base64 -d; done | ended ca | base64 -w 0)
  sed -i "s/\(client-certificate-data: \).*/\1$new/" $conf
done
N
}
expire_kubelet() {
  lab ssh "$1" cat $kubelet_cert >"$W/kubelet.pem"
  { echo "$ended"; echo "ended ca <<'P'"; cat "$W/kubelet.pem"; echo P; } | lab ssh m1 bash >"$W/ended.pem"
  sed -n '/PRIVATE/,/PRIVATE/p' "$W/kubelet.pem" >>"$W/ended.pem"
  lab ssh "$1" "cat >$kubelet_cert" <"$W/ended.pem"
}

# All nodes boot with certificates that have ended.
expire_all() {
  local n
  for n in $(everyone); do expire_kubelet "$n"; done
  for n in $(masters); do expire_control_plane "$n"; done
  for n in $(lab status | cut -d' ' -f1); do lab kill "$n"; done
  for n in $(lab status | cut -d' ' -f1); do lab boot "$n"; done
}

# The CAs begin tomorrow, too. The pods keep running.
postdate_all() {
  local n
  for n in $(everyone); do
    mkdir -p "$W/dated/$n" && lab ssh "$n" 'cd / && find etc/kubernetes/pki etc/kubernetes/*.conf var/lib/kubelet/pki -type f | tar -cT-' | tar -xC "$W/dated/$n" || return
  done
  /usr/bin/python3 "$TOP/tests/lab/postdate.py" "$W/dated" || return
  for n in $(everyone); do
    (cd "$W/dated/$n" && find . -type f | tar -cT-) | lab ssh "$n" "tar -xC / && { pkill -KILL -x 'etcd|kube-apiserver'; systemctl restart kubelet; }" || return
  done
}

# ---- after a renewal

mark_certificates() { local n; for n in m1 m2 m3; do lab ssh $n touch /etc/kubernetes/pki/made; done; }
# serves_new NODE PORT FILE: a new client sees the certificate in the file, which is valid and newer than the mark.
serves_new() {
  local served
  served=$({ op openssl s_client -connect "$(address "$1"):$2" </dev/null 2>"$W/tls" || :; } | openssl x509 2>>"$W/tls") &&
    [ "$served" = "$(lab ssh "$1" openssl x509 -in "/etc/kubernetes/pki/$3")" ] &&
    lab ssh "$1" "cd /etc/kubernetes/pki && [ $3 -nt made ] && openssl x509 -noout -checkend 0 -in $3" && return
  echo "$1 port $2: not $3: $served"
  cat "$W/tls"
  return 1
}
all_serve_new() {
  local n
  for n in m1 m2 m3; do
    serves_new $n 6443 apiserver.crt && serves_new $n 2379 etcd/server.crt && serves_new $n 2380 etcd/peer.crt || return
  done
}
