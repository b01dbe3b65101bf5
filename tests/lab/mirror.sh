# shellcheck shell=bash
# Hosts with only systemd and sshd, and the mirror from which they get the rest; sourced by ./lab.
# shellcheck disable=SC1091,SC2016,SC2030,SC2031,SC2034,SC2153 # not found from here; another shell or awk expands it; a subshell on purpose; other files use these variables; lab sets it

BARE=$CACHE/bare
MIRROR=$CACHE/mirror-$PARTS   # what does not depend on the release of Kubernetes
PLUGIN=images.lab/plugin:1 BALANCER=images.lab/haproxy:1

is_bare() { [ -e "$RUN/www" ]; }

# make_bare DIR [PACKAGE...]
make_bare() {
  local root=$1 unit=etc/systemd/system/lab-open.service
  say "${root##*/}: Debian $SUITE, with systemd and sshd"
  bootstrap "$SUITE" "$root" systemd systemd-sysv dbus openssh-server sudo "${@:2}"
  make_reachable "$root"
  sed '/^sysctl /d; /modprobe /d' "$HERE/open.sh" | install /dev/stdin "$root/usr/local/sbin/lab-open"
  cp "$ROOTFS/$unit" "$root/$unit"
  SYSTEMD_LOG_LEVEL=err chroot "$root" systemctl -q enable lab-open
  rm -rf "$root"/var/lib/apt/lists/* "$root"/var/cache/apt/archives/*.deb
  echo "deb [signed-by=/etc/apt/keyrings/lab.asc] http://$NET.2/debian ./" >"$root/etc/apt/sources.list"
}
make_reachable() {
  local -x SYSTEMD_LOG_LEVEL=err
  chroot "$1" systemctl -q mask systemd-networkd systemd-resolved systemd-logind systemd-update-utmp-runlevel getty@tty1 console-getty
  rm -f "$1"/etc/ssh/ssh_host_*
  cp "$ROOTFS/etc/ssh/sshd_config.d/lab.conf" "$1/etc/ssh/sshd_config.d/"
  chroot "$1" sh -c 'useradd -m -s /bin/bash ops; useradd -m -s /bin/bash dev; echo "ops ALL=(ALL) NOPASSWD: ALL" >/etc/sudoers.d/ops'
}
build_bare() { make_bare "$BARE"; }

# ---- packages

lab_gpg() { gpg --homedir "$MIRROR/gnupg" --batch --quiet "$@"; }

build_keys() {
  rm -rf "$MIRROR" && mkdir -p "$MIRROR" && install -d -m 700 "$MIRROR/gnupg"
  lab_gpg --passphrase '' --quick-gen-key 'the laboratory' rsa2048 sign never
  lab_gpg --export --armor >"$MIRROR/key.asc"
  gpgconf --homedir "$MIRROR/gnupg" --kill gpg-agent
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 3650 -subj /CN=mirror \
    -addext "subjectAltName=IP:$NET.2" -keyout "$MIRROR/tls.key" -out "$MIRROR/ca.crt" 2>/dev/null
}

sign() {   # sign DIR [APT_FTPARCHIVE_OPTION...]: its InRelease
  (cd "$1" && apt-ftparchive "${@:2}" release . | lab_gpg --clearsign >"$MIRROR/signed" && mv "$MIRROR/signed" InRelease)
  gpgconf --homedir "$MIRROR/gnupg" --kill gpg-agent
}
publish_flat() { (cd "$1" && apt-ftparchive packages . >Packages) && sign "$1"; }

# deb DIR NAME VERSION DEPENDS FILE=PATH...: a package in DIR. It starts the service of its name, if it has one.
deb() {
  local d file unit
  d=$(mktemp -d)
  for file in "${@:5}"; do install -D -m "$([ -x "${file%%=*}" ] && echo 755 || echo 644)" "${file%%=*}" "$d${file#*=}"; done
  install -d "$d" "$d/DEBIAN"
  printf '%s\n' "Package: $2" "Version: $3" 'Architecture: amd64' "Depends: $4" 'Maintainer: hactl' 'Description: for the laboratory' >"$d/DEBIAN/control"
  [ ! -e "$d/etc/containerd/config.toml" ] || echo /etc/containerd/config.toml >"$d/DEBIAN/conffiles"
  for unit in "$d"/usr/lib/systemd/system/*.service; do
    [ ! -e "$unit" ] || printf '#!/bin/sh\nsystemctl daemon-reload; systemctl enable --now --no-block %s\n' "${unit##*/}" | install /dev/stdin "$d/DEBIAN/postinst"
  done
  mkdir -p "$1"
  dpkg-deb -Zzstd -z1 --root-owner-group --build "$d" "$1" >/dev/null
  rm -r "$d"
}

# As Docker's, this package turns off what Kubernetes needs.
containerd_package() {
  local top=$MIRROR/www/linux/debian program files=()
  local list=dists/$SUITE/stable/binary-amd64
  for program in containerd containerd-shim-runc-v2 ctr; do files+=("$ROOTFS/usr/bin/$program=/usr/bin/$program"); done
  echo 'disabled_plugins = ["cri"]' >"$MIRROR/config.toml"
  deb "$top/pool" containerd.io "$(chroot "$ROOTFS" dpkg-query -Wf '${source:Upstream-Version}' containerd | sed 's/[~+].*//')-1" libseccomp2 \
    "${files[@]}" "$ROOTFS/usr/sbin/runc=/usr/bin/runc" "$MIRROR/config.toml=/etc/containerd/config.toml" \
    "$ROOTFS/usr/lib/systemd/system/containerd.service=/usr/lib/systemd/system/containerd.service"
  mkdir -p "$top/$list"
  (cd "$top" && apt-ftparchive packages pool >"$list/Packages")
  sign "$top/dists/$SUITE" -o "APT::FTPArchive::Release::Suite=$SUITE" -o APT::FTPArchive::Release::Components=stable
  cp "$MIRROR/key.asc" "$top/gpg"
}

build_archive() {
  local top=$MIRROR/www/debian
  say "the mirror's packages of Debian $SUITE"
  rm -rf "$MIRROR/www" && mkdir -p "$top/partial"
  debian_get "$top" deb "$SUITE" install -y --download-only --no-install-recommends -o "Dir::Cache::archives=$top" keepalived haproxy \
    curl ca-certificates nftables iptables conntrack iproute2 iputils-ping iputils-arping procps kmod chrony ufw firewalld dnf rpm \
    dash libseccomp2 mount util-linux \
    >"$MIRROR/archive.log" 2>&1 || die "cannot download Debian's packages: $MIRROR/archive.log"
  rm -r "$top/partial" "$top/lock"
  for file in "$top"/*%*; do mv "$file" "${file//%3a/_}"; done
  publish_flat "$top"
  mkdir -p "$top/dists/$SUITE/main/binary-amd64" && cp "$top/Packages" "$_"
  sign "$top/dists/$SUITE" -o "APT::FTPArchive::Release::Suite=$SUITE" -o APT::FTPArchive::Release::Components=main
  containerd_package
}

build_packages() {
  local top=$KUBE/packages/deb version=$K8S-1.1 plugin files=() keep=()
  say "the mirror's packages of Kubernetes $K8S"
  rm -rf "$KUBE/packages" && mkdir -p "$top"
  for plugin in bridge host-local loopback portmap; do files+=("$ROOTFS/usr/lib/cni/$plugin=/opt/cni/bin/$plugin"); done
  : >"$top/keep"
  [[ $K8S = 1.20.* ]] || keep=("$top/keep=/etc/kubernetes/manifests/.kubelet-keep")   # its kubeadm would refuse to join
  sed 's#^ pull).*# pull) $c images pull --hosts-dir /etc/containerd/certs.d "$2";;#' "$ROOTFS/usr/bin/crictl" | install /dev/stdin "$top/crictl"
  deb "$top" kubernetes-cni 1.1.1-1.1 libc6 "${files[@]}"
  deb "$top" cri-tools "${K8S%.*}.0-1.1" dash "$top/crictl=/usr/bin/crictl"
  deb "$top" kubeadm "$version" libc6 "$KUBE/bin/kubeadm=/usr/bin/kubeadm"
  deb "$top" kubectl "$version" libc6 "$KUBE/bin/kubectl=/usr/bin/kubectl"
  deb "$top" kubelet "$version" 'iptables, kubernetes-cni, mount, util-linux' "$KUBE/bin/kubelet=/usr/bin/kubelet" \
    "$ROOTFS/etc/systemd/system/kubelet.service=/usr/lib/systemd/system/kubelet.service" "${keep[@]}"
  rm "$top/keep" "$top/crictl"
  publish_flat "$top"
  cp "$MIRROR/key.asc" "$top/Release.key"
}

# ---- images

registry_config() {   # registry_config ADDRESS
  printf '%s\n' 'version: 0.1' 'log: {level: error, accesslog: {disabled: true}}' \
    "storage: {filesystem: {rootdirectory: '$MIRROR/registry'}, maintenance: {uploadpurging: {enabled: false}}}" \
    "http: {addr: '$1:5000', tls: {certificate: '$MIRROR/ca.crt', key: '$MIRROR/tls.key'}}"
}

# shellcheck disable=SC2046 # libs prints a list of words
own_images() (
  local program files=()
  KUBE=$1 GIVEN=
  for program in /usr/bin/{bash,chmod,curl,ip,grep,sleep,mv}; do
    [ -e "$ROOTFS$program" ] || program=/usr/sbin/${program##*/}
    files+=("$(realpath "$ROOTFS$program")=$program")
  done
  mkdir -p "$KUBE/images"
  image $PLUGIN "${files[@]}" $(libs "${files[@]#*=}")
  image $BALANCER "$ROOTFS/usr/sbin/haproxy=/usr/sbin/haproxy" $(libs /usr/sbin/haproxy)
)

# shellcheck disable=SC2016 # the inner shell expands it
build_registry() {
  local d
  say "the mirror's images of Kubernetes $K8S"
  d=$(mktemp -d)
  own_images "$d"
  registry_config 127.0.0.1 >"$d/config.yml"
  { echo $PLUGIN "$d/images/plugin.tar"; echo $BALANCER "$d/images/haproxy.tar"
    while read -r name; do echo "$name $KUBE/images/$(basename "${name%%:*}").tar"; done <"$KUBE/references"; } |
    unshare --net --pid --fork --kill-child sh -ec 'ip link set lo up; docker-registry serve "$0" &
      until ss -Hltn | grep -q :5000; do kill -0 $!; sleep 0.1; done   # or skopeo may fall back to HTTP, and give up
      while read -r name file; do
        skopeo --insecure-policy copy -q --dest-tls-verify=false "docker-archive:$file" "docker://127.0.0.1:5000/${name#*/}"
      done' "$d/config.yml" >"$KUBE/registry.log" 2>&1 || die "the images are not in the registry: $KUBE/registry.log"
  rm -r "$d"
}

build_step_registry() { KUBE=$KUBE/step build_registry; }

# `hactl download` also fetches the step of the release before. Until that release is built, no node runs this image, so any will do.
missing_step() {
  local tag
  tag=$(K8S=1.$(($(minor) - 1)).0 step_tag)
  [ -e "$MIRROR/registry/docker/registry/v2/repositories/etcd/_manifests/tags/${tag:-.}" ] || echo "$tag"
}
fill_missing_step() {
  local d
  [ -n "$(missing_step)" ] || return 0
  d=$(mktemp -d) && ln -s "$KUBE/images" "$d/"
  reference etcd | sed "s/:[^:]*$/:$(missing_step)/" >"$d/references"
  KUBE=$d build_registry
  rm -r "$d"
}

mirror_built() {
  local p release
  for p in bare keys archive; do built $p || return; done
  for release in $RELEASES; do
    for p in packages registry step_registry; do with_release "$release" built $p || return; done
    [ -z "$(with_release "$release" missing_step)" ] || return
  done
}
build_mirror() {
  local release
  "$HERE/../../.ci/deps" mirror
  build_parts bare keys archive
  for release in $RELEASES; do
    with_release "$release" build_parts kubernetes images step packages registry step_registry
    with_release "$release" fill_missing_step
  done
}

# ---- the running mirror

# The directory with the release's etcdctl and etcdutl.
etcd_programs() { dirname "$(given_or etcdutl "$ROOTFS/usr/bin/etcdutl")"; }

# Offers them with the paths of etcd's own releases.
etcd_release() {
  local version name
  version=v$(sed -n 's#.*/etcd:\([0-9.]*\).*#\1#p' "$KUBE/references") name=etcd-$version-linux-amd64
  mkdir -p "$RUN/www/etcd/$version" && cd "$_" || return
  tar -chC "$(dirname "$(etcd_programs)")" --transform "s/^bin/$name/" --ignore-failed-read bin/etcd{ctl,utl} 2>/dev/null | gzip -1n >"$name.tar.gz"
  sha256sum "$name.tar.gz" >SHA256SUMS
}

# Adds the user's containerd to Docker's repository, in a copy of the package that is there.
offer_containerd() {
  local top=$RUN/www/linux/debian tree=$RUN/containerd.io version
  [ -n "$(given_or containerd '')" ] || return 0
  [ ! -L "$RUN/www/linux" ] || { rm "$RUN/www/linux" && cp -r "$MIRROR/www/linux" "$RUN/www/"; }
  version=$("$GIVEN/bin/containerd" --version | cut -d ' ' -f 3 | sed 's/^v//; s/[-~+].*//')
  dpkg-deb -R "$MIRROR"/www/linux/debian/pool/*.deb "$tree"
  install_containerd "$tree/usr/bin"
  sed -i "s/^Version: .*/Version: $version-1/" "$tree/DEBIAN/control"
  dpkg-deb -Zzstd -z1 --root-owner-group --build "$tree" "$top/pool" >/dev/null
  rm -r "$tree" "$top/dists/$SUITE/InRelease"
  (cd "$top" && apt-ftparchive packages pool >"dists/$SUITE/stable/binary-amd64/Packages")
  sign "$top/dists/$SUITE" -o "APT::FTPArchive::Release::Suite=$SUITE" -o APT::FTPArchive::Release::Components=stable
}

# $RUN/www is what it serves over HTTP. With LAB_LOGINS=DIR, it is behind company.py.
start_mirror() {
  local release address=$NET.2
  [ -z "${LAB_LOGINS:-}" ] || address=127.0.0.1
  mkdir -p "$RUN/www/core:/stable:"
  ln -s "$MIRROR"/www/* "$RUN/www/"
  for release in $RELEASES; do
    cp -asf "$CACHE/$release/packages/." "$RUN/www/core:/stable:/v${release%.*}"
    with_release "$release" etcd_release
    with_release "$release" offer_containerd
  done
  [ "${K8S%.*}" != "${NEXT%.*}" ] || (cd "$RUN/www/core:/stable:/v${K8S%.*}/deb" && rm Packages InRelease && publish_flat .)
  cp "$MIRROR/key.asc" "$MIRROR/ca.crt" "$HERE/plugin.yaml" "$RUN/"
  echo 'restrict_oom_score_adj = true' >"$RUN/containerd.toml"
  registry_config "$address" >"$RUN/registry.yml"
  cable mirror
  serve() { setsid -f ip netns exec "${NS}mirror" "$@" </dev/null >>"$RUN/mirror.log" 2>&1 9>&- 7>&-; }
  serve python3 -m http.server -d "$RUN/www" -b "$address" 80
  serve docker-registry serve "$RUN/registry.yml"
  [ -z "${LAB_LOGINS:-}" ] || serve python3 "$HERE/company.py" "$NET.2" "$LAB_LOGINS" "$MIRROR/ca.crt" "$MIRROR/tls.key"
}

mirror_config() {
  local release=''
  local packages=${LAB_LOGINS:+, loginFile: $LAB_LOGINS/packages} registry=${LAB_LOGINS:+, loginFile: $LAB_LOGINS/registry}
  [ "$NEXT$RELEASES" = "$K8S" ] || release="kubernetesVersion: v$K8S"$'\n'
  cat <<C
${release}podSubnet: 10.244.0.0/16
networkPlugin: {manifest: $RUN/plugin.yaml}
containerd: {config: $RUN/containerd.toml}
download: {system: debian-$(. "$BARE/etc/os-release" && echo "$VERSION_ID"), url: 'http://$NET.2/debian', key: $RUN/key.asc, etcd: 'http://$NET.2/etcd'${packages/loginFile/etcdLoginFile}}
mirrors:
  kubernetes: {url: 'http://$NET.2', key: $RUN/key.asc$packages}
  containerd: {url: 'http://$NET.2', key: $RUN/key.asc$packages}
  registries:
    - {name: $(sed 's#/.*##; q' "$KUBE/references"), url: 'https://$NET.2:5000', ca: $RUN/ca.crt$registry}
    - {name: ${PLUGIN%%/*}, url: 'https://$NET.2:5000', ca: $RUN/ca.crt$registry}
C
}
