# shellcheck shell=sh
# The scripts of a rotation: templates/rotate/keys-place.sh and templates/lib/bridge.sh.
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "$0")/lib.sh"

pki="$work/the pki"
export pki
mkdir "$pki"
{
	cat <<'EOF'
systemctl() { echo "$1 with $(cat "$pki/ca.crt")" >>calls; }
restart() { [ -s "$pki/hactl-restart" ] && [ ! -e broken ] && systemctl restart; }
sync() { [ "${2##*/}" != "${unwritable:-}" ]; }
EOF
	cat "$tests/../templates/lib/files.sh" "$tests/../templates/rotate/keys-place.sh"
} >script

# place [NAME TEXT]...
place() {
	files=
	while [ $# != 0 ]; do
		files="$files$(printf %s "$2" | base64 -w 0):$pki/$1
"
		shift 2
	done
	: >calls
	files=$files sh script 2>told
}
state() { (cd "$pki" && find . ! -type d -printf '%P %y %m ' -exec cat {} \; -printf '\n' | LC_ALL=C sort); }

# ---- modes, links, new files and deletion
for name in ca.crt dated.pem signer.pem; do printf old >"$pki/$name"; done
chmod 644 "$pki/ca.crt"
chmod 640 "$pki/dated.pem"
ln -s dated.pem "$pki/current.pem"
place ca.crt new current.pem login ca.key secret signer.pem '' absent.pem '' || die "$(cat told)"
placed='ca.crt f 644 new
ca.key f 600 secret
current.pem l 777 login
dated.pem f 640 login'
prints "$placed" state
prints 'stop with old
restart with new
start with new' cat calls

# ---- a failed write changes nothing
! place ca.crt newer ca.key '' missing/file text current.pem other || die "wrote into a missing directory"
prints "$placed" state
prints '' cat calls
for name in .ca.key.hactl hactl-restart; do
	! unwritable=$name place ca.crt newer ca.key other current.pem other || die "ignored that $name was not written"
	[ $name != hactl-restart ] || rm "$pki/$name"
	prints "$placed" state
	prints '' cat calls
done

# ---- after a failed restart, the kubelet runs, and the next run finds a mark
touch broken
! place ca.crt new || die "ignored a failed restart"
prints 'start with new' tail -n 1 calls
[ -s "$pki/hactl-restart" ] || die "no mark"
! unwritable=hactl-restart place || die "ignored a failed write"
[ -s "$pki/hactl-restart" ] || die "a failed write has removed the mark"
rm broken
place || die "$(cat told)"
grep -q restart calls || die "no restart"
prints "$placed" state

# ---- the bridge
# shellcheck source=/dev/null
. "$tests/../templates/lib/bridge.sh"
served() { cut -d ' ' -f 3 "$pki/apiserver.crt" "$pki/apiserver.key" | xargs; }
# kubeadm NAME STATUS. Descriptor 3 is the file that the API server has.
cat >kubeadm <<'EOF'
echo "BEGIN CERTIFICATE $1" >"$pki/apiserver.crt"
echo "BEGIN KEY $1" >"$pki/apiserver.key"
cut -d ' ' -f 3 <&3 | xargs >meanwhile
exit "$2"
EOF

with_bridge sh kubeadm one 0 3</dev/null
add_bridge "$pki/apiserver.crt"
prints 'one one' served
echo 'BEGIN CERTIFICATE bridge' >"$pki/hactl-bridge.pem"
for name in apiserver.crt apiserver.crt absent.crt; do add_bridge "$pki/$name"; done
prints 'one bridge one' served
[ ! -e "$pki/absent.crt" ] || die "the bridge alone became a certificate"

needs_root "kubeadm cannot get its own mounts"
unshare -m true 2>/dev/null || { echo "NOT TESTED: this machine has no mount namespaces" && exit 0; }
chmod 600 "$pki/apiserver.key"
before=$(state)
fails 3 '' with_bridge sh kubeadm two 3 3</dev/null
prints "$before" state
with_bridge sh kubeadm two 0 3<"$pki/apiserver.crt"
prints 'one bridge' cat meanwhile
prints "$(echo "$before" | sed 's/one$/two/')" state
