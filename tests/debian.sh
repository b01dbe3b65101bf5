# shellcheck shell=bash
# Downloads from Debian's archive, whichever system this machine runs. Nothing is installed here.

# Prints DEBIAN_MIRROR, else the mirror of this machine's apt, else debootstrap's default.
debian_mirror() {
  local own
  # shellcheck disable=SC2016 # apt expands it
  own=$(apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' 'Component: main' 'Label: Debian' | grep -m 1 '^http') ||
    own=$(sed -n 's/^DEF_MIRROR="\(.*\)"$/\1/p' /usr/sbin/debootstrap)
  echo "${DEBIAN_MIRROR:-$own}"
}

# debian_get DIR deb|deb-src SUITE COMMAND...: runs `apt-get COMMAND...` in DIR, with the packages of SUITE alone.
# KEYRING takes the place of this machine's copy of Debian's keys.
debian_get() (
  local state
  state=$(mktemp -d)
  trap 'rm -rf "$state"' EXIT
  mkdir -p "$1" "$state"/{lists,archives}/partial && cd "$1" || exit
  : >"$state/status"
  echo "$2 [signed-by=${KEYRING:-/usr/share/keyrings/debian-archive-keyring.gpg}] $(debian_mirror) $3 main" >"$state/sources.list"
  local options=(-qq -o "Dir::Etc::sourcelist=$state/sources.list" -o Dir::Etc::sourceparts=/nonexistent -o "Dir::Cache=$state"
    -o "Dir::State::Lists=$state/lists" -o "Dir::State::status=$state/status" -o Acquire::Retries=3 -o APT::Sandbox::User=)
  apt-get "${options[@]}" update --error-on=any && apt-get "${options[@]}" "${@:4}"
)
