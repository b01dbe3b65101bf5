#!/bin/bash
# Nodes with Debian 13's containerd 1.7 get Docker's 2.x with the next release of Kubernetes, and then a later build of
# that from a directory. A broken one is put back, although no source has the earlier package.
#   scenario-runtime.sh window     instead: three prepared workers get a later runc, two at a time
# shellcheck disable=SC2016,SC2034 # another shell expands it; mirror.sh uses these variables
upgrades=yes
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
CACHE=$cache PARTS=${LAB_PARTS:-forky} SUITE=${LAB_SUITE:-bookworm}
# shellcheck source-path=SCRIPTDIR source=mirror.sh
. "$TOP/tests/lab/mirror.sh"
# shellcheck source-path=SCRIPTDIR source=../debian.sh
. "$TOP/tests/debian.sh"

# Debian 13's runc needs a newer libc than the nodes have.
offer_debians() {
  local n top=$LAB_RUN/www/trixie
  KEYRING=$BARE/usr/share/keyrings/debian-archive-keyring.gpg debian_get "$top" deb trixie download containerd &&
    debian_get "$top" deb "$SUITE" download runc && publish_flat "$top" || return
  for n in m1 w1; do
    lab ssh $n 'sed "s#/debian #/trixie #" /etc/apt/sources.list >/etc/apt/sources.list.d/trixie.list && apt-get -qq update &&
      apt-cache policy containerd | grep "Candidate: 1.7"' || return
  done
}
withdraw_debians() { rm "$LAB_RUN"/www/trixie/*.deb && publish_flat "$LAB_RUN/www/trixie" && lab ssh m1 apt-get clean; }
# offer REVISION [PROGRAM]: Docker's source has only this package, in which that program fails.
offer() (
  local top=$LAB_RUN/www/linux/debian list=dists/$SUITE/stable/binary-amd64
  rm -rf "$W/tree" "$LAB_RUN/www/linux" && mkdir -p "$top/pool" "$top/$list" && cd "$top" &&
    dpkg-deb -R "$MIRROR"/www/linux/debian/pool/*.deb "$W/tree" || exit
  sed -i "/^Version/s/-1$/-$1/; \$a Provides: containerd, runc\nConflicts: containerd, runc\nReplaces: containerd, runc" "$W/tree/DEBIAN/control"
  [ -z "${2:-}" ] || printf '#!/bin/sh\nexit 1\n' >"$W/tree/usr/bin/$2"
  dpkg-deb -Zzstd -z1 --build "$W/tree" pool && apt-ftparchive packages pool >"$list/Packages" &&
    sign "dists/$SUITE" -o "APT::FTPArchive::Release::Suite=$SUITE" -o APT::FTPArchive::Release::Components=stable
)

all_run() { [ "$(kubectl get nodes -o wide | tee /dev/stderr | grep -c " Ready .* v$1 .*containerd://$2")" = 2 ]; }
settings() { local n; for n in m1 w1; do lab ssh $n 'cd /etc/containerd; cat config.toml certs.d/*/*; systemctl show -p LimitNOFILESoft -p UnitFileState containerd' || return; done; }
is_held() { lab ssh "$1" "dpkg -l $2 | grep '^hi .* $3' && ! ls -d /var/lib/hactl/runtime*"; }
pulls() {
  kubectl run pull --image "$BALANCER" --image-pull-policy Always --restart Never --command -- /usr/sbin/haproxy -v &&
    kubectl wait --for 'jsonpath={.status.phase}=Succeeded' --timeout 40s pod/pull && kubectl delete pod pull
}

# offer_runc NODE [SUFFIX]: its only source has an earlier containerd, and runc with that suffix to its version.
offer_runc() {
  rm -rf "$W/own"
  deb "$W/own" runc "$(lab ssh "$1" "dpkg-query -Wf '\${Version}' runc")${2:-~}" libc6 "$(lab image)/usr/sbin/runc=/usr/sbin/runc" &&
    deb "$W/own" containerd 1 runc && (cd "$W/own" && apt-ftparchive packages . >Packages) &&
    tar -cC "$W" own | lab ssh "$1" 'tar -xC /srv && rm -f /etc/apt/sources.list.d/* && echo "deb [trusted=yes] file:/srv/own ./" >/etc/apt/sources.list'
}
window() {
  fresh 1 3
  must "m1's source has an earlier runc" offer_runc m1
  for n in w1 w2 w3; do must "$n's has a later one" offer_runc $n +later; done
  must "apply makes a cluster" hactl apply "${C[@]}"
  must "--runtime upgrades the workers" hactl upgrade --runtime --max-unavailable 2 "${C[@]}"
  tee "$W/run" <"$W/said" | sed 's/^/      /'
  holds "    the last two together" awk '/drained the node/ { drained = NR } /went from/ && ++n == 2 { second = NR } END { exit drained > second }' "$W/run"
  for n in w1 w2 w3; do holds "    $n has it" lab ssh $n 'dpkg -l runc | grep "^ii.*+later" && ! ls -d /var/lib/hactl/runtime*'; done
}
[ "${1:-}" != window ] || { window; exit; }

fresh --bare 1 1
must "the nodes' distribution has containerd 1.7" offer_debians
must "Docker's source has one that does not start" offer 1 containerd
sed '/^  containerd:/d' "$W/hactl.yaml" >"$W/first.yaml"
must "apply makes a cluster" hactl apply --install --config "$W/first.yaml"
hactl kubeconfig --out "$W/admin.conf" "${C[@]}" 2>/dev/null
holds "    with containerd 1.7" all_run "$K8S" 1.7
holds "which the distribution then withdraws" withdraw_debians
settings >"$W/settings"

upgrade=(upgrade --install "$LAB_NEXT" --allow-outage "${C[@]}")
refuses 6 "a dry run names the step" 'would go from containerd 1.7.* to containerd.io 2' -- hactl "${upgrade[@]}" --dry-run
refuses 5 "the broken one is put back" 'm1: .*so 1.7.* was put back' -- hactl "${upgrade[@]}"
holds "    as a package that is held" is_held m1 containerd 1.7
holds "    and the nodes are Ready" within 40 all_run "$K8S" 1.7

must "the source gets one that works" offer 2
must "the same command completes the upgrade" hactl "${upgrade[@]}"
sed 's/^/      /' "$W/said"
holds "    with containerd 2" all_run "$LAB_NEXT" 2
holds "    which has the same settings" same_as "$W/settings" settings
holds "    and pulls through the mirror" pulls
holds "verify passes" hactl verify "${C[@]}"

runtime=(upgrade --runtime --allow-outage "${C[@]}")
refuses 0 "--runtime has nothing to do" 'no newer patch release' -- hactl "${runtime[@]}"
must "the source gets a later build" offer 3
refuses 6 "    which --runtime finds" '"upgrade-runtime"' -- hactl "${runtime[@]}" --dry-run -o json --skip w1
must "download brings it" hactl download "$W/kit" --kubernetes-version "$LAB_NEXT" "${C[@]}"
rm -r "$LAB_RUN/www/linux"
holds "--runtime --from is killed while m1 installs it" killed_when 'lab ssh m1 test -d /var/lib/hactl/runtime' "${runtime[@]}" --from "$W/kit"
holds "the same command completes that" hactl "${runtime[@]}" --from "$W/kit" --wait --max-unavailable 2
sed 's/^/      /' "$W/said"
for n in m1 w1; do holds "    on $n" is_held $n containerd.io '2.*-3 '; done
holds "    and both are Ready and schedulable" all_run "$LAB_NEXT" 2
