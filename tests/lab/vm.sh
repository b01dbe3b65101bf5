# shellcheck shell=bash
# A node that is a QEMU guest, with Debian's kernel and cgroup v2; sourced by ./lab.

GUEST=$ROOTFS-vm

is_vm() { [ -e "$DISKS/$1/root.img" ]; }

build_guest() {
  make_system "$GUEST" linux-image-cloud-amd64 udev systemd-container
  echo virtio_net >"$GUEST/etc/modules-load.d/lab.conf"
}

build_bare_guest() {
  make_bare "$BARE-vm" linux-image-cloud-amd64 udev iproute2
  echo virtio_net >"$BARE-vm/etc/modules-load.d/lab.conf"
}
guest_system() { if is_bare; then echo "$BARE-vm"; else echo "$GUEST"; fi; }

# make_image DIR FILE: a file system with what DIR has, and room for more. The file is sparse.
make_image() { mke2fs -q -t ext4 -E lazy_itable_init=1,lazy_journal_init=1 -d "$1" "$2" 16G >/dev/null; }

# vm_disk NODE [DIR]: turns the node's fresh disk into the guest's. It has a copy of DIR in /mnt.
vm_disk() {
  local d=$DISKS/$1 root=$RUN/nodes/$1/root
  addresses "$1" >"$d/up/etc/lab-network"
  [ -z "${2:-}" ] || { make_image "$2" "$d/mnt.img" && echo '/dev/vdb /mnt ext4 noinit_itable' >"$d/up/etc/fstab"; }
  mount -t overlay "$GROUP$1" -o "lowerdir=$d/low:$(guest_system),upperdir=$d/up,workdir=$d/work" "$root"
  mkdir -p "$root/var/lib/containerd"
  mount --bind "$d/containerd" "$root/var/lib/containerd"
  make_image "$root" "$d/root.img"
  umount -R "$root"
}

# run_vm NODE: becomes the guest. Its cable is a tap device on the switch.
run_vm() {
  local d=$DISKS/$1 image drives=()
  # With a thread for each processor, a guest has hung in its kernel when a CPU limit was lifted (QEMU 7.2).
  local how=(-accel 'tcg,thread=single' -cpu qemu64)
  # A /dev/kvm without the processor's support does not run an ordinary kernel.
  [ ! -w /dev/kvm ] || ! grep -qwE 'vmx|svm' /proc/cpuinfo || how=(-accel kvm -cpu host)
  for image in "$d/root.img" "$d/mnt.img"; do
    [ ! -e "$image" ] || drives+=(-drive "file=$image,format=raw,if=virtio,cache=unsafe")
  done
  ip -n "${NS}switch" tuntap add "p-$1" mode tap
  ip -n "${NS}switch" link set "p-$1" master br0 up
  exec ip netns exec "${NS}switch" qemu-system-x86_64 "${how[@]}" -smp 2 -m 3G -nodefaults -display none -serial stdio \
    -kernel "$(guest_system)/vmlinuz" -initrd "$(guest_system)/initrd.img" "${drives[@]}" -device virtio-rng-pci \
    -append 'root=/dev/vda rw rootflags=noinit_itable console=ttyS0 net.ifnames=0 mitigations=off quiet' \
    -netdev "tap,id=cable,ifname=p-$1,script=no,downscript=no" \
    -device "virtio-net-pci,netdev=cable,romfile=,mac=52:54:00:00:00:$(address "$1" | cut -d . -f 4)"
}

vm() {   # vm NODE [DIR]
  [ -e "$RUN/known_hosts" ] || die "nothing is up; run 'lab up' first"
  [ -z "${2:-}" ] || [ -d "$2" ] || die "vm: '$2' is not a directory"
  "$HERE/../../.ci/deps" qemu-system-x86 e2fsprogs
  (flock 6 && build_parts "$(! is_bare || echo bare_)guest") 6>>"$CACHE/guest.lock"
  new_disk "$1"
  vm_disk "$@"
  known_hosts >"$RUN/known_hosts"
  boot "$1"
  ready "$1"
}
