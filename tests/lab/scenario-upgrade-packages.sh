#!/bin/bash
# `upgrade --install` through two minor releases, with real apt and a signed repository on the operator's host. The
# nodes' copy of its key has expired, their packages are on hold, and the worker loses power while dpkg works.
export LAB_K8S=1.32.3 LAB_NEXT=1.34.3
BETWEEN=1.33.4
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
cache=${LAB_CACHE:-/var/cache/hactl-lab}
C=(--config "$W/hactl.yaml")
U=(--install "${LAB_NEXT%.*}" --allow-outage "${C[@]}")
export GNUPGHOME=$W/gnupg

make_key() {
  install -d -m 700 "$GNUPGHOME"
  gpg --faked-system-time 20240101T000000 --batch --passphrase '' --quick-gen-key lab ed25519 sign 1d && gpg --export >"$W/expired.gpg" &&
    gpg --batch --quick-set-expire "$(gpg --with-colons -k | sed -n 's/^fpr:*\([^:]*\).*/\1/p')" 5y
}
package() {   # package NAME VERSION; its installation waits while /run/stall-NAME exists
  install -D "$cache/$2/bin/$1" "$W/deb/usr/bin/$1" && mkdir -m 755 "$W/deb/DEBIAN"
  printf 'Package: %s\nVersion: %s-1.1\nArchitecture: all\nMaintainer: lab\nDescription: lab\n' "$1" "$2" >"$W/deb/DEBIAN/control"
  install <(printf '#!/bin/sh\nwhile [ -e /run/stall-%s ]; do touch /run/stalled; sleep 1; done\n' "$1") "$W/deb/DEBIAN/postinst"
  dpkg-deb -Znone --build "$W/deb" . && rm -r "$W/deb"
}
publish() (
  mkdir -p "$W/www/core:/stable:/v${1%.*}/deb" && cd "$_" || exit
  package kubeadm "$1" && package kubelet "$1" && package kubectl "$1" && dpkg-scanpackages . >Packages || exit
  printf 'Date: %s\nSHA256:\n %s %d Packages\n' "$(date -Ru)" "$(sha256sum <Packages | cut -c-64)" "$(wc -c <Packages)" | gpg --clearsign >InRelease
  gpg --export --armor >Release.key
)
repository() { make_key && publish "$K8S" && publish $BETWEEN && publish "$LAB_NEXT" && gpgconf --kill gpg-agent; }
subscribe() {
  local image
  # shellcheck disable=SC2046 # a list of files
  tar ch /usr/bin/gpg $(ldd /usr/bin/gpg | grep -o '/lib/[^ ]*' | sed 's#^#/usr#') | lab ssh "$1" tar xC / --skip-old-files
  for image in "$cache/$BETWEEN"/images/*.tar; do lab ssh "$1" ctr -n k8s.io images import - <"$image" || return; done
  gpg --export | lab ssh "$1" "cat >/etc/apt/keyrings/lab.gpg; rm /etc/apt/sources.list
    echo 'deb [signed-by=/etc/apt/keyrings/lab.gpg] http://10.230.255.1/core:/stable:/v${K8S%.*}/deb/ /' >/etc/apt/sources.list.d/kubernetes.list
    apt-get update && apt-get install -y kubeadm kubelet kubectl && apt-mark hold kubeadm kubelet" &&
    lab ssh "$1" 'cat >/etc/apt/keyrings/lab.gpg' <"$W/expired.gpg"
}
has_packages() { [ "$(lab ssh "$1" "dpkg-query -W -f '\${db:Status-Abbrev}\${Version} ' 'kube*'" | tee /dev/stderr)" = "hi $LAB_NEXT-1.1 ii $LAB_NEXT-1.1 hi $LAB_NEXT-1.1 " ]; }

must "Kubernetes $BETWEEN is built" env LAB_K8S=$BETWEEN LAB_WAIT=1 "$LAB" build
fresh 1 1
must "a repository for each release" repository
exec_op python3 -m http.server -d "$W/www" 80 >/dev/null 2>&1 &
disown   # it ends with the laboratory
for n in m1 w1; do must "$n has packages from it" subscribe $n; done
must "apply makes a cluster of $K8S" hactl apply "${C[@]}"

lab ssh w1 touch /run/stall-kubelet
exec_op "$HACTL" upgrade "${U[@]}" </dev/null >"$W/first" 2>&1 &
run=$!
disown
stalls() { lab ssh w1 test -e /run/stalled || ! kill -0 $run; }
within 600 stalls
sed 's/^/      | /' "$W/first"
must "the upgrade gets as far as the worker's kubelet" kill -KILL $run
lab kill w1
lab boot w1
holds "the expired key was fetched again" grep 'key .*had expired' "$W/first"
holds "the control plane went through $BETWEEN" grep "upgraded .* to v$BETWEEN" "$W/first"
holds "after a power cut, the same command finishes" hactl upgrade "${U[@]}"
sed 's/^/      | /' "$W/said"
for n in m1 w1; do holds "$n has all packages of $LAB_NEXT, on hold as before" has_packages $n; done
holds "the worker's kubelet skipped $BETWEEN" lab ssh w1 "! grep 'kubelet.* $BETWEEN' /var/log/dpkg.log"
holds "status finds the cluster healthy" within 60 hactl status "${C[@]}"
