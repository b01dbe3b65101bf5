# shellcheck shell=bash
# What the laboratory's hosts are made of; sourced by ./lab. Each build_ function makes one part below $CACHE.
# `build` makes those whose recipe has changed.

SUITE=${LAB_SUITE:-bookworm}   # of the nodes
# The release of Kubernetes: that of the user's programs, else a current one where micromamba can install it, else what
# Debian's source package builds.
OLD=1.20.2
RELABELED=1.20.9          # the same programs under another version, to upgrade to
given=()                  # the releases of the user's directories, in their order
declare -A directory_of
IFS=: read -ra directories <<<"${LAB_KUBERNETES:-}"
[[ ! ${1:-} =~ ^(op|ssh|status)$ ]] || directories=()   # these commands must be quick, and need no release
for directory in "${directories[@]}"; do
  release=$("$directory/bin/kubeadm" version -o short) || die "cannot run $directory/bin/kubeadm; name the directory that contains bin"
  given+=("${release#v}")
  directory_of[${release#v}]=$(realpath "$directory")
done
choose() {
  K8S=$1
  KUBE=$CACHE/$K8S        # its programs, its images, and containerd's directory with them
  GIVEN=${directory_of[$K8S]:-}
}
choose "${LAB_K8S:-${given[0]:-$(command -v micromamba >/dev/null && echo 1.34.3 || echo $OLD)}}"
NEXT=${LAB_NEXT:-}        # a release to upgrade to: nodes have its images, too
RELEASES=$(printf '%s\n' "$K8S" ${NEXT:+"$NEXT"} "${given[@]}" | sort -Vu)   # those that the mirror serves

minor() { cut -d . -f 2 <<<"$K8S"; }

# Where etcd and containerd come from. containerd 2 needs a kubelet from 1.23 on; older ones get those of $SUITE.
if [ "$(minor)" -ge 23 ]; then
  PARTS=${LAB_PARTS:-forky} ROOTFS=$CACHE/rootfs
else
  PARTS=$SUITE ROOTFS=$CACHE/rootfs-$SUITE
fi

# shellcheck source-path=SCRIPTDIR source=../debian.sh
. "$HERE/../debian.sh"

# with_release RELEASE CMD...: runs CMD for that release.
with_release() { (choose "$1"; "${@:2}"); }
with_next() { with_release "$NEXT" "$@"; }
with_newest() { with_release "$(tail -n 1 <<<"$RELEASES")" "$@"; }

# made_by PART: its recipe, and those of what it is made from.
made_by() {
  recipe() { declare -f "$@" | sha256sum | cut -c1-16; }
  case $1 in
    kubernetes) recipe build_kubernetes "$(way)"; [ "$(way)" != compile_kubernetes ] || recipe go_build
      [ -z "$GIVEN" ] || find -L "$GIVEN" -type f -printf '%P %s %T@\n' | sort | cksum;;
    images) echo "$(recipe build_images etcd_image image libs reference given_or) $(cat "$HERE/etcd.c" "$HERE/dns.c" | cksum) $(for p in rootfs pause kubernetes; do made_by $p; done)";;
    step) [ -z "$(step_tag)" ] || echo " $(recipe build_step) $(step_tag) $(made_by images)";;
    step_registry) [ -z "$(step_tag)" ] || echo "$(made_by step) $(made_by registry)";;
    disk) echo "$(recipe build_disk) $(made_by images)$(made_by step)${NEXT:+ $NEXT $(with_next made_by images)$(with_next made_by step)}";;
    rootfs|guest) echo "$(recipe "build_$1" make_system install_parts) $PARTS $(cksum <"$HERE/open.sh")";;
    bare|bare_guest) echo "$(recipe "build_$1" make_bare make_reachable) $(made_by rootfs)";;
    archive) echo "$(recipe build_archive containerd_package deb sign) $(made_by rootfs) $(cksum <"$MIRROR/key.asc")";;
    packages) echo "$(recipe build_packages deb sign) $(made_by kubernetes) $(made_by archive)";;
    registry) echo "$(recipe build_registry own_images) $(made_by images) $(cksum <"$MIRROR/key.asc")";;
    *) recipe "build_$1";;
  esac
}
stamp() {
  case $1 in
    rootfs) echo "$ROOTFS.done";;
    guest) echo "$GUEST.done";;
    pause|bare|bare_guest) echo "$CACHE/$1.done";;
    keys|archive) echo "$MIRROR/$1.done";;
    step) echo "$KUBE/images/$1.done";;   # build_images removes it with the image
    *) echo "$KUBE/$1.done";;
  esac
}
built() { [ "$(cat "$(stamp "$1")" 2>/dev/null)" = "$(made_by "$1")" ]; }

# bootstrap SUITE DIR PACKAGE...: a new Debian.
bootstrap() {
  local IFS=,
  rm -rf --one-file-system "$2"; mkdir -p "$2"
  debootstrap --variant=minbase --include="${*:3}" "$1" "$2" "$(debian_mirror)" >"$2.log" 2>&1 || die "debootstrap failed: $2.log"
}

# install_parts DIR: etcd and containerd. They are Go programs, which need little of the system around them. Of etcd, nodes
# get only the programs: its package needs a newer systemd.
# shellcheck disable=SC2016 # the inner shell expands it
install_parts() {
  { KEYRING=$1/usr/share/keyrings/debian-archive-keyring.gpg debian_get "$1/parts" deb "$PARTS" download etcd-server etcd-client containerd &&
    chroot "$1" sh -ec 'PATH=$PATH:/usr/sbin; dpkg -i /parts/containerd*.deb
      for deb in /parts/etcd*.deb; do dpkg-deb --fsys-tarfile "$deb" | tar -x ./usr/bin; done; etcd --version'; } >>"$1.log" 2>&1 ||
    die "cannot install etcd and containerd of $PARTS: $1.log; set LAB_PARTS to another suite of Debian"
  rm -r "$1/parts"
}

build_rootfs() { make_system "$ROOTFS"; }

# make_system DIR [PACKAGE...]: the node image. Its text is the recipe: a change here builds the image again at the next `up`.
# shellcheck disable=SC2174 # only the last directory is private
make_system() {
  local root=$1 more=("${@:2}")
  local -x SYSTEMD_LOG_LEVEL=err   # 257 warns that /proc is not mounted
  [ "$SUITE" = bookworm ] || more+=(sudo-rs rust-coreutils)
  [ "$PARTS" != "$SUITE" ] || more+=(containerd etcd-server etcd-client)
  say "${root##*/}: Debian $SUITE, with etcd and containerd of $PARTS"
  bootstrap "$SUITE" "$root" systemd systemd-sysv dbus openssh-server sudo iproute2 iputils-ping iputils-arping procps kmod util-linux \
    curl ca-certificates keepalived haproxy runc containernetworking-plugins iptables nftables ebtables ethtool conntrack socat \
    libyaml-0-2 libjansson4 "${more[@]}"
  [ "$PARTS" = "$SUITE" ] || install_parts "$root"
  chroot "$root" systemctl -q disable keepalived haproxy
  chroot "$root" systemctl -q disable etcd 2>/dev/null || true
  chroot "$root" systemctl -q enable ssh containerd
  chroot "$root" systemctl -q mask systemd-networkd systemd-resolved systemd-logind systemd-update-utmp-runlevel getty@tty1 console-getty
  rm -f "$root"/etc/ssh/ssh_host_*
  mkdir -p -m 700 "$root/root/.ssh"
  chroot "$root" sh -c 'echo root:lab-root | chpasswd; useradd -m -s /bin/bash ops; echo ops:lab-ops | chpasswd; echo "ops ALL=(ALL) NOPASSWD: ALL" >/etc/sudoers.d/ops
    useradd -m -s /bin/bash dev; echo dev:lab-dev | chpasswd; echo "dev ALL=(ALL) ALL" >/etc/sudoers.d/dev'
  printf 'PermitRootLogin yes\nPasswordAuthentication yes\nUseDNS no\n' >"$root/etc/ssh/sshd_config.d/lab.conf"
  mkdir -p "$root/etc/systemd/system.conf.d"   # All nodes share the processors, so Go trades memory for time; also in image().
  printf '[Manager]\nDefaultEnvironment=GOGC=400\n' >"$root/etc/systemd/system.conf.d/lab.conf"
  install "$HERE/open.sh" "$root/usr/local/sbin/lab-open"
  cat >"$root/etc/systemd/system/lab-open.service" <<'C'
[Unit]
DefaultDependencies=no
After=systemd-modules-load.service
Before=containerd.service kubelet.service
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/usr/local/sbin/lab-open
[Install]
WantedBy=multi-user.target
C
  chroot "$root" systemctl -q enable lab-open
  # Some hosts grant no CAP_SYS_RESOURCE, so oom_score_adj can't be lowered.
  cat >"$root/etc/containerd/config.toml" <<'C'
version = 2
[plugins."io.containerd.grpc.v1.cri"]
  restrict_oom_score_adj = true
  sandbox_image = "SANDBOX"
  [plugins."io.containerd.grpc.v1.cri".cni]
    bin_dir = "/usr/lib/cni"
    conf_dir = "/etc/cni/net.d"
  [plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
    runtime_type = "io.containerd.runc.v2"
    options = {SystemdCgroup = true}
C
  mkdir -p "$root/etc/cni/net.d" "$root/etc/systemd/system/kubelet.service.d"
  cat >"$root/etc/cni/net.d/10-lab.conflist" <<'C'
{"cniVersion":"0.4.0","name":"lab","plugins":[{"type":"bridge","bridge":"cni0","isGateway":true,"ipMasq":true,
 "ipam":{"type":"host-local","ranges":[[{"subnet":"SUBNET"}]],"routes":[{"dst":"0.0.0.0/0"}]}},
 {"type":"portmap","capabilities":{"portMappings":true}}]}
C
  cat >"$root/etc/systemd/system/kubelet.service" <<'C'
[Unit]
Description=kubelet
After=containerd.service
[Service]
Environment="KUBELET_KUBECONFIG_ARGS=--bootstrap-kubeconfig=/etc/kubernetes/bootstrap-kubelet.conf --kubeconfig=/etc/kubernetes/kubelet.conf"
Environment="KUBELET_CONFIG_ARGS=--config=/var/lib/kubelet/config.yaml"
EnvironmentFile=-/var/lib/kubelet/kubeadm-flags.env
EnvironmentFile=-/etc/default/kubelet
ExecStart=/usr/bin/kubelet $KUBELET_KUBECONFIG_ARGS $KUBELET_CONFIG_ARGS $KUBELET_KUBEADM_ARGS $KUBELET_EXTRA_ARGS
Restart=always
StartLimitInterval=0
RestartSec=2
[Install]
WantedBy=multi-user.target
C
  chroot "$root" systemctl -q enable kubelet
  # kubeadm calls crictl for five things; Debian has no crictl, so ctr answers them.
  cat >"$root/usr/bin/crictl" <<'C'
#!/bin/sh
while [ $# -gt 0 ]; do case $1 in -r|--runtime-endpoint|-i) shift 2;; -*) shift;; *) break;; esac; done
c="ctr -n k8s.io"
case $1 in
 info) $c version >/dev/null && echo '{"status":{}}';;
 inspecti) $c images ls -q "name==$2" | grep -q . ;;
 pull) echo "no image registry in the lab: $2" >&2; exit 1;;
 pods) $c containers ls -q 'labels."io.cri-containerd.kind"==sandbox';;
 stopp) # the pod's containers, and the one that holds its namespaces
  uid=$($c containers info "$2" 2>/dev/null | sed -n 's/.*"io.kubernetes.pod.uid": "\([^"]*\)".*/\1/p' | head -n 1)
  for p in $(${uid:+$c containers ls -q "labels.\"io.kubernetes.pod.uid\"==$uid"}) "$2"; do
    { $c tasks kill -s KILL "$p"; [ "$p" = "$2" ] || { $c tasks rm -f "$p"; $c containers rm "$p"; }; } >/dev/null 2>&1
  done
  exit 0;;
 rmp) shift; for p do [ "$p" = -f ] || { $c tasks rm -f "$p"; $c containers rm "$p"; } 2>/dev/null; done
  # containerd 1 would still list them to the kubelet, which then never finishes deleting their pods.
  ! containerd --version | grep -q ' v\?1\.' || { systemctl reset-failed containerd; systemctl restart containerd; }
  exit 0;;
 *) exit 0;;
esac
C
  chmod +x "$root/usr/bin/crictl"
}

PROGRAMS="kubeadm kubelet kubectl kube-apiserver kube-controller-manager kube-scheduler kube-proxy"

# conda-forge's build: a minute.
install_kubernetes() {
  say "Kubernetes $K8S from conda-forge"
  MAMBA_ROOT_PREFIX=$KUBE/mamba micromamba create -y -q -p "$KUBE/env" -c conda-forge --override-channels \
    "kubernetes-server=$K8S" "kubernetes-node=$K8S" "kubernetes-client=$K8S" >"$KUBE/install.log" 2>&1 || die "not installed: $KUBE/install.log"
  for c in $PROGRAMS; do cp -L "$KUBE/env/bin/$c" "$KUBE/bin/"; done
  rm -rf "$KUBE/mamba" "$KUBE/env"
}

# Runs in the Debian 12 of compile_kubernetes.
# shellcheck disable=SC1007 # GOFLAGS is emptied
go_build() {
  local k=k8s.io/kubernetes ld="-s -w" dirs p c
  export GOPATH=/go GO111MODULE=off CGO_ENABLED=0 GOFLAGS= GOCACHE=/gocache
  mkdir -p /go/src/k8s.io
  dpkg-source -x /source/kubernetes_*.dsc /go/src/$k
  cd /go/src/$k || exit
  rm -rf vendor/github.com/modern-go/reflect2
  cp -r /usr/share/gocode/src/github.com/modern-go/reflect2 vendor/github.com/modern-go/reflect2
  go build -o /openapi-gen $k/vendor/k8s.io/kube-openapi/cmd/openapi-gen
  dirs=$(grep -rl '+k8s:openapi-gen=' vendor/k8s.io/ staging/src/k8s.io pkg --include='*.go' | sed 's#^staging/src/#vendor/#' |
         grep -Ev 'code-generator|sample-apiserver' | xargs -n1 dirname | sort -u | sed "s#^#$k/#" | paste -sd,)
  /openapi-gen -i "$dirs" -p $k/pkg/generated/openapi -O zz_generated.openapi -h vendor/k8s.io/code-generator/hack/boilerplate.go.txt -r /dev/null
  for p in $k/vendor/k8s.io/component-base/version $k/vendor/k8s.io/client-go/pkg/version; do
    ld="$ld -X $p.gitVersion=v$K8S -X $p.gitMajor=1 -X $p.gitMinor=20 -X $p.gitTreeState=clean -X $p.gitCommit=debian -X $p.buildDate=2021-01-13T13:20:00Z"
  done
  for c in $PROGRAMS; do go build -ldflags "$ld" -o "/out/$c" "$k/cmd/$c"; done
}

# Debian 12's source package, built the GOPATH way with Debian 12's Go, whichever system this machine runs. Its
# vendored reflect2 predates Go 1.18 and crashes under it, so Debian's newer reflect2 takes its place.
# kube-apiserver needs its OpenAPI file generated first.
compile_kubernetes() {
  local d=$KUBE/build
  say "Kubernetes $K8S from Debian's source package (some minutes)"
  bootstrap bookworm "$d" golang-go dpkg-dev golang-github-modern-go-reflect2-dev
  { debian_get "$d/source" deb-src bookworm source --download-only kubernetes &&
    unshare --pid --fork --kill-child --mount-proc --root="$d" env -i PATH=/usr/bin K8S="$K8S" PROGRAMS="$PROGRAMS" \
      bash -ec "$(declare -f go_build); go_build"; } >>"$d.log" 2>&1 || { tail -5 "$d.log" >&2; die "build failed: $d.log"; }
  mv "$d"/out/* "$KUBE/bin/"
  rm -rf "$d"
}

# A program that comes as an image is not needed.
copy_kubernetes() {
  say "Kubernetes $K8S from $GIVEN"
  for c in $PROGRAMS; do
    [[ $c = kube-* && -e $GIVEN/images/$c.tar ]] || install "$GIVEN/bin/$c" "$KUBE/bin/" || die "LAB_KUBERNETES: bin/$c is missing"
  done
}

relabel_kubernetes() {
  (choose $OLD; build_parts kubernetes)
  say "Kubernetes $OLD with the label $K8S"
  for c in $PROGRAMS; do LC_ALL=C sed "s/v${OLD//./\\.}/v$K8S/g" "$CACHE/$OLD/bin/$c" >"$KUBE/bin/$c"; done
  chmod 755 "$KUBE"/bin/*
}

way() {
  case $K8S in
    "${GIVEN:+$K8S}") echo copy_kubernetes;;
    "$OLD") echo compile_kubernetes;;
    "$RELABELED") echo relabel_kubernetes;;
    *) echo install_kubernetes;;
  esac
}

build_kubernetes() {
  mkdir -p "$KUBE/bin"
  "$(way)"
}

# What holds a pod's namespaces: waits for its end and buries orphans. kubeadm upgrade starts it with -v, which
# ends it.
build_pause() {
  gcc -Os -static -o "$CACHE/pause" -x c - <<'C'
#include <signal.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>
static void end(int s) { _exit(s == SIGCHLD); }
static void bury(int s) { while (waitpid(-1, 0, WNOHANG) > 0 && s) ; }
int main(int argc, char **argv) { if (argc == 2 && !strcmp(argv[1], "-v")) return 0; signal(SIGINT, end); signal(SIGTERM, end); signal(SIGCHLD, bury); for (;;) pause(); }
C
}

# image REF FILE=PATH...: a one-layer image archive that `ctr images import` takes. ENTRY: its entry point.
# The user's own archive of that name takes its place.
image() {
  local ref=$1 d name; shift
  name=images/$(basename "${ref%%:*}").tar
  if [ -n "$GIVEN" ] && [ -e "$GIVEN/$name" ]; then cp "$GIVEN/$name" "$KUBE/$name"; return; fi
  d=$(mktemp -d); mkdir -p "$d/l"/{tmp,etc,var,run,usr/local/bin,usr/sbin,lib64}
  echo 'root:x:0:0:root:/:/bin/sh' >"$d/l/etc/passwd"
  for f; do mkdir -p "$d/l$(dirname "${f#*=}")"; cp -L "${f%%=*}" "$d/l${f#*=}"; done
  tar -C "$d/l" --sort=name --owner=0 --group=0 --mtime=@0 -cf "$d/layer.tar" .
  printf '{"architecture":"amd64","os":"linux","config":{"Env":["PATH=/usr/local/bin:/usr/sbin:/usr/bin","GOGC=400"]%s},"rootfs":{"type":"layers","diff_ids":["sha256:%s"]}}' \
    "${ENTRY:+,\"Entrypoint\":[\"$ENTRY\"]}" "$(sha256sum <"$d/layer.tar" | cut -d' ' -f1)" >"$d/config.json"
  printf '[{"Config":"config.json","RepoTags":["%s"],"Layers":["layer.tar"]}]' "$ref" >"$d/manifest.json"
  tar -C "$d" -cf "$KUBE/$name" manifest.json config.json layer.tar
  rm -rf "$d"
}
# libs PROGRAM...: the shared libraries of the node image's PROGRAMs, as FILE=PATH for image().
libs() { chroot "$ROOTFS" ldd "$@" | grep -v ":$" | grep -o '/[^ ]*' | sort -u | sed "s#.*#$ROOTFS&=&#"; }

# reference NAME: the image NAME as kubeadm asks for it, with its tag.
reference() { grep "/$1:" "$KUBE/references"; }

# given_or NAME FILE: the user's program NAME, if there is one.
given_or() { if [ -n "$GIVEN" ] && [ -e "$GIVEN/bin/$1" ]; then echo "$GIVEN/bin/$1"; else echo "$2"; fi; }

# install_containerd DIR: the user's, if there is one.
install_containerd() { [ -z "$(given_or containerd '')" ] || install "$GIVEN/bin/"{containerd,containerd-shim-runc-v2,ctr} "$1"; }

# shellcheck disable=SC2046 # libs prints a list of words
etcd_image() {
  local name program files=()
  for name in etcd etcdctl etcdutl; do
    program=$(given_or $name "$ROOTFS/usr/bin/$name")
    [ ! -e "$program" ] || files+=("$program=/usr/local/bin/$name")
  done
  if [ "$(minor)" -ge 34 ] && [ -z "$(given_or etcd "")" ] && [[ $(chroot "$ROOTFS" etcd --version) = *'etcd Version: 3.5.'* ]]; then
    gcc -Os -static -o "$KUBE/etcd" "$HERE/etcd.c"
    files=("$KUBE/etcd=/usr/local/bin/etcd" "$ROOTFS/usr/bin/etcd=/usr/local/lib/etcd/etcd" "${files[@]:1}")
  fi
  image "$(reference etcd)" "${files[@]}" $(libs /usr/bin/etcd)
}

# shellcheck disable=SC2046 # libs prints a list of words
build_images() {
  local r=$ROOTFS b=$KUBE/bin
  say "container images"
  rm -rf "$KUBE/images"; mkdir -p "$KUBE/images"
  "$b/kubeadm" config images list --kubernetes-version "v$K8S" >"$KUBE/references" 2>/dev/null
  for c in kube-apiserver kube-controller-manager kube-scheduler; do
    image "$(reference $c)" "$b/$c=/usr/local/bin/$c" $(libs /usr/bin/etcd)
  done
  ENTRY=/pause image "$(reference pause)" "$(given_or pause "$CACHE/pause")=/pause"
  gcc -Os -static -o "$KUBE/dns" "$HERE/dns.c"
  ENTRY=/coredns image "$(reference coredns)" "$(given_or coredns "$KUBE/dns")=/coredns"
  etcd_image
  local x="$r/usr/sbin/xtables-nft-multi" f=() extensions=()
  for n in iptables ip6tables; do for s in "" -save -restore; do f+=("$x=/usr/sbin/$n$s"); done; done
  for l in "$r"/usr/lib/x86_64-linux-gnu/xtables/*.so; do f+=("$l=${l#"$r"}"); extensions+=("${l#"$r"}"); done
  image "$(reference kube-proxy)" "$b/kube-proxy=/usr/local/bin/kube-proxy" "$r/usr/sbin/conntrack=/usr/sbin/conntrack" "${f[@]}" \
    $(libs "${x#"$r"}" /usr/sbin/conntrack "${extensions[@]}")
}

# The last release with a minor release of etcd has a second image of etcd: the one that hactl installs before it upgrades.
step_tag() { case $(minor) in 33) echo 3.5.32-0;; 36) echo 3.6.11-0;; esac; }

# Its programs are those of the user's etcd-step, or else the release's. The entry point gives it another ID in both cases.
build_step() {
  local d=$KUBE/step
  rm -rf "$d"; mkdir -p "$d/images" "$d/given"
  reference etcd | sed "s/:[^:]*$/:$(step_tag)/" >"$d/references"
  [ -z "$GIVEN" ] || if [ -d "$GIVEN/etcd-step" ]; then ln -s "$GIVEN/etcd-step"/* "$d/given"; else ln -s "$GIVEN/bin" "$d/given"; fi
  KUBE=$d GIVEN=$d/given ENTRY=/usr/local/bin/etcd etcd_image
  ln -f "$d/images/etcd.tar" "$KUBE/images/etcd-step.tar"
}

# containerd's directory with the images loaded. Every node's disk gets hard links to it: containerd only
# ever adds and removes files in there, except its databases.
# shellcheck disable=SC2016 # the inner shell expands it
build_disk() {
  local d=$KUBE/containerd
  say "containerd's directory"
  rm -rf "$d"; mkdir -p "$d"
  unshare --mount sh -ec '
    cd "$1"; mkdir -p var/lib/containerd; mount --bind "$2" var/lib/containerd
    mount -t proc proc proc; mount --rbind /sys sys; mount --rbind /dev dev; mount -t tmpfs run run
    chroot . containerd & trap "kill $!; wait" EXIT
    while ! chroot . ctr version >/dev/null 2>&1; do kill -0 $!; sleep 0.1; done
    shift 2
    for f; do chroot . ctr -n k8s.io images import - <"$f"; done
    for i in $(chroot . ctr -n k8s.io images ls -q | grep -e -amd64:); do   # as a release names them
      chroot . ctr -n k8s.io images tag --force "$i" "${i%-amd64:*}:${i##*:}"
    done
  ' - "$ROOTFS" "$d" "$KUBE/images"/*.tar ${NEXT:+"$CACHE/$NEXT/images"/*.tar} >"$KUBE/images.log" 2>&1 || die "images are not loaded: $KUBE/images.log"
  rm -rf "$d/io.containerd.grpc.v1.introspection"
}

# copy_disk DIR: a node's own copy of it.
copy_disk() {
  local f
  cp -al "$KUBE/containerd" "$1"
  find "$KUBE/containerd" -name '*.db' -printf '%P\n' | while read -r f; do cp --remove-destination -p "$KUBE/containerd/$f" "$1/$f"; done
}

all_built() {
  local p
  for p in rootfs pause kubernetes images step disk; do built "$p" || return; done
  [ -z "$WITH_MIRROR" ] || mirror_built
}

build_parts() {
  local part
  mkdir -p "$KUBE"
  for part; do
    built "$part" && continue
    rm -f "$(stamp "$part")"
    "build_$part"
    made_by "$part" >"$(stamp "$part")"
  done
}

build() {
  build_parts rootfs pause kubernetes images step
  [ -z "$NEXT" ] || with_next build_parts kubernetes images step
  build_parts disk
  [ -z "$WITH_MIRROR" ] || build_mirror
}
