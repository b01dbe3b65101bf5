#!/bin/bash
# `upgrade --install` through two minor releases, with signed repositories on the operator's host. m1 and w1 have apt and
# hold their packages, w2 has dnf and excludes them. The nodes' copy of the key has expired, the package managers are
# locked at first, m1 loses its connection, and each worker loses power while its kubelet is installed.
export LAB_K8S=1.32.3 LAB_NEXT=1.34.3
BETWEEN=1.33.4
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
U=(--install "${LAB_NEXT%.*}" --allow-outage "${C[@]}")
SOURCE=http://10.230.255.1/core:/stable:/v${K8S%.*}
export GNUPGHOME=$W/gnupg

# ---- the repositories

make_key() {
  install -d -m 700 "$GNUPGHOME"
  gpg --faked-system-time 20240101T000000 --batch --passphrase '' --quick-gen-key 'isv:kubernetes lab' rsa2048 sign 1d &&
    gpg --export --armor >"$W/expired.asc" &&
    gpg --batch --quick-set-expire "$(gpg --with-colons -k | sed -n 's/^fpr:*\([^:]*\).*/\1/p')" 5y
}
# A package's installation waits while /run/stall-NAME exists.
stall() { echo "while [ -e /run/stall-$1 ]; do touch /run/stalled; sleep 1; done"; }
deb() {   # deb NAME VERSION
  install -D "$cache/$2/bin/$1" "$W/deb/usr/bin/$1" && mkdir -m 755 "$W/deb/DEBIAN"
  printf 'Package: %s\nVersion: %s-1.1\nArchitecture: all\nMaintainer: lab\nDescription: lab\n' "$1" "$2" >"$W/deb/DEBIAN/control"
  install <(echo '#!/bin/sh' && stall "$1") "$W/deb/DEBIAN/postinst"
  dpkg-deb -Znone --build "$W/deb" . && rm -r "$W/deb"
}
rpm() {   # rpm NAME VERSION
  printf '%s\n' "Name: $1" "Version: $2" 'Release: 1.1' 'License: lab' 'Summary: lab' 'AutoReqProv: no' 'Provides: /bin/sh' \
    %description lab %install "install -D $cache/$2/bin/$1 %{buildroot}/usr/bin/$1" %post "$(stall "$1")" %files "/usr/bin/$1" >"$W/spec"
  HOME=$W rpmbuild -bb --quiet -D "_rpmdir $PWD" -D '_binary_payload w0.ufdio' -D '__os_install_post %nil' -D '_build_id_links none' "$W/spec"
}
publish() (
  local p
  mkdir -p "$W/www/core:/stable:/v${1%.*}/"{deb,rpm} && cd "$W/www/core:/stable:/v${1%.*}/deb" || exit
  for p in kubeadm kubelet kubectl; do deb $p "$1" && (cd ../rpm && rpm $p "$1") || exit; done
  dpkg-scanpackages . >Packages
  printf 'Date: %s\nSHA256:\n %s %d Packages\n' "$(date -Ru)" "$(sha256sum <Packages | cut -c-64)" "$(wc -c <Packages)" | gpg --clearsign >InRelease
  cd ../rpm && HOME=$W rpmsign -D '_gpg_name isv:kubernetes' -D "__gpg $(command -v gpg)" --addsign ./*/*.rpm && createrepo_c . || exit
  gpg --export --armor | tee ../deb/Release.key >repodata/repomd.xml.key
)
repositories() { make_key && publish "$K8S" && publish $BETWEEN && publish "$LAB_NEXT" && gpgconf --kill gpg-agent; }

# ---- the nodes

# equip NODE PACKAGE...: it gets these of Debian's packages, and the images of the release on the way.
equip() {
  local node=$1 image
  shift
  rm -rf "$W/debs" && mkdir -p "$W/debs/partial"
  apt-get install -y -qq --download-only --no-install-recommends -o APT::Sandbox::User=root -o Dir::Cache="$W/debs" -o Dir::Cache::archives=. \
    -o Dir::State::status="$(lab image)/var/lib/dpkg/status" "$@" || return
  (cd "$W/debs" && tar c ./*.deb) | lab ssh "$node" 'cd /var/cache/apt/archives && apt-get install -y -qq --no-install-recommends $(tar xv)' || return
  for image in "$cache/$BETWEEN"/images/*.tar; do lab ssh "$node" ctr -n k8s.io images import - <"$image" || return; done
}
with_apt() {
  equip "$1" gpg && gpg --export | lab ssh "$1" "cat >/etc/apt/keyrings/lab.gpg; rm /etc/apt/sources.list
    echo 'deb [signed-by=/etc/apt/keyrings/lab.gpg] $SOURCE/deb/ /' >/etc/apt/sources.list.d/kubernetes.list
    apt-get update && apt-get install -y kubeadm kubelet kubectl && apt-mark hold kubeadm kubelet" &&
    gpg --dearmor <"$W/expired.asc" | lab ssh "$1" 'cat >/etc/apt/keyrings/lab.gpg'
}
with_dnf() {
  equip "$1" gpg dnf rpm && lab ssh "$1" "set -e; rm /usr/bin/apt-*; mkdir -p /etc/{rpm,yum.repos.d,dnf/vars}
    echo '%_dbpath /var/lib/rpm' >/etc/rpm/macros; echo 9 >/etc/dnf/vars/releasever
    printf '%s\n' [kubernetes] name=lab baseurl=$SOURCE/rpm/ gpgcheck=1 gpgkey=$SOURCE/rpm/repodata/repomd.xml.key \
      'exclude=kubeadm kubelet kubectl' >/etc/yum.repos.d/kubernetes.repo
    dnf install -y --disableexcludes=all kubeadm kubelet kubectl
    cat >/root/key; rpm -e gpg-pubkey; rpm --import /root/key" <"$W/expired.asc"
}
has_debs() { [ "$(lab ssh "$1" "dpkg-query -W -f '\${db:Status-Abbrev}\${Version} ' 'kube*'" | tee /dev/stderr)" = "hi $LAB_NEXT-1.1 ii $LAB_NEXT-1.1 hi $LAB_NEXT-1.1 " ]; }
has_rpms() { [ "$(lab ssh "$1" "rpm -V kubeadm kubelet kubectl; rpm -qa --qf '%{version} ' 'kube*'" | tee /dev/stderr)" = "$LAB_NEXT $LAB_NEXT $LAB_NEXT " ]; }

# cut_off NODE: upgrades until its kubelet is being installed. Then the node loses power.
cut_off() {
  local run
  lab ssh "$1" touch /run/stall-kubelet
  exec_op "$HACTL" upgrade "${U[@]}" </dev/null >"$W/to-$1" 2>&1 &
  run=$!
  disown
  within 600 stalls "$1" $run
  sed 's/^/      | /' "$W/to-$1"
  must "the upgrade gets as far as the kubelet of $1" kill -KILL $run
  lab kill "$1"
  lab boot "$1"
}
stalls() { lab ssh "$1" test -e /run/stalled || ! kill -0 "$2"; }

must "tools for RPMs are installed" "$TOP/.ci/deps" rpm createrepo-c
must "Kubernetes $BETWEEN is built" env LAB_K8S=$BETWEEN LAB_WAIT=1 "$LAB" build
fresh 1 2
must "repositories for each release" repositories
exec_op python3 -m http.server -d "$W/www" 80 >/dev/null 2>&1 &
disown   # it ends with the laboratory
for n in m1 w1; do must "$n has packages from apt" with_apt $n; done
must "w2 has packages from dnf" with_dnf w2
cat >>"$LAB_RUN/kubeadm.yaml" <<K
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
apiServer: {extraArgs: [{name: runtime-config, value: admissionregistration.k8s.io/v1beta1=true}]}
K
must "apply makes a cluster of $K8S" hactl apply "${C[@]}"

lab ssh m1 kubectl --kubeconfig /etc/kubernetes/admin.conf get --raw /apis/admissionregistration.k8s.io/v1beta1/validatingadmissionpolicies &>/dev/null
refuses 1 "an API that a client has used and that goes stops the upgrade" 'allow-removed-apis' -- hactl upgrade --plan "${U[@]}"
U+=(--allow-removed-apis)
refuses 6 "the plan names an API that a client has used and that goes" \
  'clients have used the API validatingadmissionpolicies.v1beta1.*1\.34' "then the same steps for v$LAB_NEXT" -- hactl upgrade --plan "${U[@]}"
refuses 1 "a patch release that does not exist is refused first" "has no kubeadm v1.34.30; .*v$LAB_NEXT" -- hactl upgrade --install 1.34.30 "${C[@]}"

# Both locks end 10 s after a package manager has begun to wait for them.
lock() { lab ssh "$1" "setsid -f perl -e '$2; sleep 1 while system q(pgrep $3); sleep 10; system q(pgrep $3 >/root/waited)' &>/dev/null"; }
# shellcheck disable=SC2016 # Perl expands them
{
  lock m1 'use Fcntl; open F, q(>/var/lib/dpkg/lock-frontend); fcntl F, F_SETLK, $_ = pack q(s x30), F_WRLCK or die' '-f ^apt-get.install'
  lock w2 'system qq(echo $$ >/var/lib/dnf/rpmdb_lock.pid)' '-x dnf'
}
lab ssh m1 touch /run/stall-kubeadm
lab ssh m1 systemd-run -q sh -c "'until [ -e /run/stalled ]; do sleep 1; done; pkill -f ^sshd:.root; sleep 8; rm /run/stall-kubeadm'"
cut_off w1
holds "hactl has followed apt on m1 through a lost connection" grep 'm1: reconnecting, while the package manager' "$W/to-w1"
for n in m1 w2; do holds "$n has waited for the lock of its packages" lab ssh $n test -s /root/waited; done
for n in m1 w1 w2; do holds "$n has fetched the expired key again" grep -E "^warning: (.*, )?${n}[,:].*key .*had expired" "$W/to-w1"; done
holds "the control plane went through $BETWEEN" grep "upgraded .* to v$BETWEEN" "$W/to-w1"
cut_off w2
holds "after a power cut, the same command finishes" hactl upgrade "${U[@]}"
sed 's/^/      | /' "$W/said"
for n in m1 w1; do holds "$n has all packages of $LAB_NEXT, on hold as before" has_debs $n; done
holds "w2 has all packages of $LAB_NEXT, and no others" has_rpms w2
holds "the workers' kubelets skipped $BETWEEN" lacks "kubelet.* $BETWEEN" lab ssh w1 cat /var/log/dpkg.log
holds "status finds the cluster healthy" within 60 hactl status "${C[@]}"
refuses 1 "the plan for a release that needs cgroup v2 names the nodes" 'w2.*cgroup v1' -- \
  hactl upgrade --plan v1.35.0 --binaries "$cache/$LAB_NEXT/bin" --allow-outage "${C[@]}"
