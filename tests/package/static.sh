# shellcheck shell=sh
# The static program needs no file, and finds hosts, users and CAs where Debian and RHEL keep them.
# shellcheck source-path=SCRIPTDIR
[ -n "${IS_ISOLATED:-}" ] || IS_ISOLATED=1 exec unshare --mount --net sh "$0"
. "$(dirname "$0")/../cli/lib.sh"
ip link set lo up

readelf -hlWd "$HACTL" >elf
! grep -E 'INTERP|NEEDED' elf || die "it is not static"
prints 3 grep -Ec 'Type: *DYN|GNU_RELRO|BIND_NOW' elf
[ "$(wc -c <"$HACTL")" -le 12000000 ] || die "it has more than 12 MB"

install -D "$HACTL" root/hactl
printf 'apiVersion: kubeadm.k8s.io/v1beta3\nkind: ClusterConfiguration\n' >root/old.yaml
inside() { env -u HOME chroot root /hactl "$@"; }
inside config migrate --old-config old.yaml --new-config new.yaml
grep -q v1beta4 root/new.yaml || die "it converts nothing in an empty chroot"

# ---- the rest has an /etc of its own, and this machine's shared libraries

# shellcheck source=../cli/download-mirror
. "$tests/cli/download-mirror"
mkdir -p etc/ssl/certs home
cp -a /etc/alternatives etc
echo "operator:x:0:0::$work/home:/bin/sh" >etc/passwd
echo '127.0.0.1 in-hosts.test' >etc/hosts
echo 'nameserver 127.0.0.1' >etc/resolv.conf
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=mirror -keyout tls.key -out tls.crt \
	-addext subjectAltName=DNS:in-hosts.test,DNS:in-dns.test 2>/dev/null
/usr/bin/python3 "$tests/package/servers.py" &
servers="$servers $!"
curl -fsko /dev/null --retry 30 --retry-delay 1 --retry-connrefused https://127.0.0.1/addon.yaml

# traced ARGUMENT...: runs hactl with that /etc, and fails the test if it looks for a shared library.
traced() {
	status=0
	unshare --mount sh -c 'mount --bind etc /etc && exec "$@"' - env -u HOME no_proxy='*' \
		strace -f -b execve -qqe openat -o opened "$HACTL" "$@" >said 2>&1 || status=$?
	grep -q yaml opened || die "strace has seen nothing: $(cat said)"
	! grep '\.so[."]' opened || die "it loads modules"
	return $status
}
downloads_from() {
	rm -rf cache
	sed "s|$url/addon.yaml|https://$1/addon.yaml|" hactl.yaml >tls.yaml
	traced download --list -c tls.yaml
}
# works_with BUNDLE PASSWD HOSTS: the path of the CAs, and two lines of nsswitch.conf
works_with() {
	printf 'passwd: %s\nhosts: %s\n' "$2" "$3" >etc/nsswitch.conf
	install -D tls.crt ".$1"
	for name in in-hosts.test in-dns.test; do
		downloads_from $name || die "$1, $name: $(cat said)"
	done
	rm ".$1"
}
# Only the entry in /etc/passwd leads to this file.
mv key.asc home
sed -i "s|key.asc|'~/key.asc'|g" hactl.yaml

unset SSL_CERT_FILE
works_with /etc/ssl/certs/ca-certificates.crt 'compat systemd' 'files mdns4_minimal [NOTFOUND=return] dns'
works_with /etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem 'sss files systemd' 'files myhostname resolve [!UNAVAIL=return] dns'

cp /etc/ssl/certs/ca-certificates.crt etc/ssl/certs
! downloads_from in-hosts.test || die "it trusts an unknown CA"
grep -q 'certificate problem' said || die "$(cat said)"

printf '%s\n' 'openssl_conf = a' '[a]' 'providers = b' '[b]' 'legacy = c' 'default = c' '[c]' 'activate = 1' >modules.cnf
export SSL_CERT_FILE="$work/tls.crt" OPENSSL_CONF="$work/modules.cnf"
downloads_from in-hosts.test || die "SSL_CERT_FILE: $(cat said)"
