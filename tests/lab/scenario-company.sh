#!/bin/bash
# Bare hosts without tar in a company's network: a proxy in /etc/environment that refuses the cluster's addresses, and a
# mirror and a registry that need logins.
# shellcheck source-path=SCRIPTDIR source=lib.sh
# shellcheck disable=SC2016 # another shell expands it
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
PROXY=http://10.230.255.2:3128
export LAB_LOGINS=$W/logins

set_logins() {   # set_logins WORD
  local name login
  for name in packages registry; do
    login="robot\$$name:$1-\"'\\#%41@:/\$(id)ü"
    printf '%s\r\n' "$login" >"$LAB_LOGINS/$name"
    { echo "$1" && printf %s "$login" | base64 | cut -c -32; } >>"$W/secrets"
  done
}
noted() { hactl "$@" 2>&1 | tee -a "$W/output"; }
with() { sed "$1" "$W/hactl.yaml" >"$W/other.yaml" && noted "${@:2}" --config "$W/other.yaml"; }   # with SED COMMAND...
lacks_secrets() { grep -rlaFf "$W/secrets" "$@"; [ $? = 1 ]; }
node_hides_secrets() {
  lab ssh "$1" 'journalctl --merge; cat /proc/*/cmdline; find /var/log /run/hactl-jobs -type f -exec cat {} +
    find /etc /tmp /var/tmp /var/lib/hactl /var/lib/apt /run -xdev -type f -perm /044 -size -2000k -exec cat {} +' >"$W/readable" 2>/dev/null
  grep -qa 'Written by hactl' "$W/readable" && lacks_secrets "$W/readable"
}
# rpm needs no tar, but dpkg does. So apt lends it a copy that is in no other program's PATH.
remove_tar() {
  lab ssh "$1" 'install -D "$(command -v tar)" /opt/dpkg/tar && dpkg --force-all --purge tar &&
    sed -i "/^Package: dpkg$/,/^$/{/^Depends: tar /d}" /var/lib/dpkg/status &&
    echo "DPkg::Path \"/usr/sbin:/usr/bin:/sbin:/bin:/opt/dpkg\";" >/etc/apt/apt.conf.d/lab-tar && ! sh -c "command -v tar"'
}

mkdir "$LAB_LOGINS" && : >"$LAB_LOGINS/refused"
set_logins hunter2
fresh --bare 3 1
for n in $(everyone); do
  must "$n has no tar" remove_tar "$n"
  lab ssh "$n" "printf '%s=$PROXY\n' http_proxy https_proxy HTTP_PROXY HTTPS_PROXY >>/etc/environment"
done
must "a session has the proxy" lab ssh m1 '[ "$https_proxy" ]'

refuses 1 "a mirror without its login names the field" 401 mirrors.kubernetes.loginFile -- \
  with '/^  kubernetes:/s/, loginFile: [^}]*//' apply --install
refuses 1 "so does one with a wrong login" 401 mirrors.containerd.loginFile -- with '/^  containerd:/s#/packages#/registry#' apply --install
refuses 6 "the dry run shows all" 'would install.* tar\b' hosts.toml -- noted apply --install --dry-run "${C[@]}"
must "one command makes the cluster" noted apply --install "${C[@]}"
holds "verify passes" noted verify "${C[@]}"
holds "a second apply would change nothing" noted apply --install --dry-run -o json "${C[@]}"

set_logins swordfish
refuses 6 "new passwords are noticed" auth.conf.d hosts.toml -- noted apply --install --dry-run "${C[@]}"
holds "apply brings them to the nodes" noted apply --install "${C[@]}"
holds "    where apt and containerd use them" lab ssh w1 'apt-get update --error-on=any && crictl pull images.lab/haproxy:1'
holds "download uses them, too" noted download "$W/kit" "${C[@]}"

holds "a bundle is made" noted bundle --out "$W/bundle.tar" "${C[@]}"
mkdir "$W/bundle" && tar -xf "$W/bundle.tar" -C "$W/bundle"
holds "no password is in the output, a log, the bundle or the download" lacks_secrets "$W"/{output,home,bundle,kit}
for n in m1 w1; do holds "nor in $n's logs, or in a file that its users can read" node_hides_secrets $n; done
holds "the proxy was not asked for the cluster" diff /dev/null "$LAB_LOGINS/refused"
