# shellcheck shell=bash
# Shared by the scripts of 'make dist'. CACHE is the directory for downloads and libraries.
set -euo pipefail
shopt -s inherit_errexit
umask 022
export LC_ALL=C TZ=UTC
unset MAKEFLAGS MAKELEVEL MFLAGS CC CFLAGS CPPFLAGS LDFLAGS SAN TSAN GZIP TAR_OPTIONS

GCC=16

die() { echo "dist: $*" >&2; exit 1; }

# quietly COMMAND...: shows the output only after a failure.
quietly() {
  local output
  output=$("$@" 2>&1) || die "'$*' failed:"$'\n'"$(tail -n 40 <<<"$output")"
}

triplet() {
  case $1 in
    amd64) echo x86_64-linux-gnu;;
    arm64) echo aarch64-linux-gnu;;
  esac
}

# tool ARCH NAME: prints the path of a program of packaging/compilers.
tool() { echo "$CACHE/compilers/root/usr/bin/$(triplet "$1")-$2"; }

# compiler ARCH: prints the command. With --sysroot alone, a cross compiler prefers an installed C library.
compiler() {
  local root=$CACHE/$1/root name
  name=$(triplet "$1")
  echo "$(tool "$1" "gcc-$GCC") --sysroot=$root -B$root/usr/lib/$name -isystem $root/usr/include/$name -isystem $root/usr/include"
}

# apt_get ARCH ARGUMENT...: apt-get for an empty system. It changes nothing outside CACHE and the current directory.
apt_get() {
  local state=$CACHE/apt
  apt-get -qq -c "$state/apt.conf" -o "APT::Architecture=$1" -o "APT::Architectures=$1" \
    -o "Dir::Cache=$CACHE/$1" -o "Dir::Cache::pkgcache=pkgcache.bin" "${@:2}"
}

# Prints apt's sources for the mirrors of Debian 12 that this machine uses.
debian_sources() {
  local sources options='[arch=amd64,arm64 signed-by=/usr/share/keyrings/debian-archive-keyring.gpg]'
  # shellcheck disable=SC2016 # apt expands it
  sources=$(apt-get indextargets --format '$(REPO_URI) $(CODENAME)' 'Created-By: Packages' 'Component: main' 'Origin: Debian' | sort -u |
    sed -nE "s|.* bookworm(-security)?\$|deb $options & main\ndeb-src $options & main|p")
  [ "$(cut -d ' ' -f 5 <<<"$sources" | sort -u | xargs)" = 'bookworm bookworm-security' ] ||
    die "needs Debian 12 with its security updates; check apt's sources, and run 'apt-get update'"
  echo "$sources"
}

# apt_update SOURCES: reads their lists of packages.
apt_update() {
  local state=$CACHE/apt
  mkdir -p "$state/lists/partial" "$CACHE"/{amd64,arm64}/archives/partial
  echo "$1" >"$state/sources.list"
  : >"$state/status"
  cat >"$state/apt.conf" <<END
Dir::Etc { sourcelist "$state/sources.list"; sourceparts "/nonexistent"; };
Dir::State "$state";
Dir::State::status "$state/status";
APT::Sandbox::User "";
Acquire { Retries "3"; Languages "none"; };
#clear APT::Update;
END
  apt_get amd64 update --error-on=any
}

# unpack ARCH DIR PACKAGE...: extracts packages without running their scripts, and prints their control files.
unpack() (
  local deb
  mkdir -p "$2"
  cd "$CACHE/$1/archives" || exit
  rm -f ./*.deb
  apt_get "$1" download "${@:3}" >&2
  for deb in *.deb; do
    dpkg-deb -x "$deb" "$2"
    dpkg-deb -f "$deb"
    echo
  done
)

# with_dependencies ARCH PACKAGE...: prints their names, and those of all that they need.
with_dependencies() { apt_get "$1" install --simulate --no-install-recommends "${@:2}" | awk '$1 == "Inst" { print $2 }'; }

# pack DIR NAME...: prints a tar archive that depends only on the files' names, contents and modes.
pack() { tar -C "$1" --format=gnu --sort=name --mtime="@$SOURCE_DATE_EPOCH" --owner=0 --group=0 --numeric-owner -c "${@:2}"; }
