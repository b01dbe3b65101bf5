# Each guard of what a host does for its hosted clusters a and b. maintenance-snapshots.sh has those that they share with its own.
# shellcheck disable=SC2015,SC2086,SC2016 # die follows any failure; paths without spaces; another shell expands it
. "$(dirname "$0")/lib.sh"
. "$tests/unattended/maintenance.sh"
make_node

# entry PATH TEXT: of a Secret.
entry() { printf '"%s":"%s",' "$(echo "$1" | sed 's#_#_5f#g; s#/#_2f#g; s# #_20#g')" "$(printf %s "$2" | base64 -w 0)"; }
# host NAME PORT
host() {
	objects=first/objects/hosted-$1
	mkdir -p first/var/lib/hactl/hosted/$1/etcd/member $objects
	printf '{"data":{"complete":"yes","endpoint":"[fd00::9]:%s","kubeadmFile":"%s","restoring":""}}' $2 "$(echo "file of $1" | base64)" >$objects/configmaps.cluster
	{
		for file in ca.crt ca.key sa.key sa.pub front-proxy-ca.key etcd/ca.key apiserver.key; do entry /etc/kubernetes/pki/$file "$file of $1"; done
		entry /etc/kubernetes/admin.conf admin
		entry /etc/kubernetes/pki/etcd/healthcheck-client.key "client of $2"
	} >$objects/secrets.keys
}
host a 7443 && host b 7453
{ entry '/etc/my keys/enc_1.yaml' secret && entry /-v option && entry /etc/kubernetes/pki/ca.key outdated && entry /../escaped x; } >first/objects/hosted-a/secrets.files
mkdir -p first/var/lib/hactl/hosted/a.copy/etcd/member first/var/lib/hactl/hosted/elsewhere/root
a=node/objects/hosted-a

saves() { echo "did: saved the snapshot prod-$1-????????T??????Z.db;"; }
OWN=$(saves m1) A=$(saves hosted-a-m1) B=$(saves hosted-b-m1)
has() { [ "$(cd $saved/hosted/a && echo *)" = "$*" ] || die "it has $(cd $saved/hosted/a && echo *), not $*"; }
next() { later 3600 && does "$OWN$A$B" '' "$@"; }
no_keys_stay() { [ -z "$(find $run -type f ! -name '*.pause' ! -name '*.waits')" ] || die "keys stay: $(find $run -type f)"; }

# ---- snapshots, each with the keys of its cluster

begin snapshots && mode=dry does 'due: save a snapshot;due: save * cluster a;due: save * cluster b;' '' && no_keys_stay
[ ! -e $saved ] || die "a dry run writes"
does "$OWN$A$B" '' && result snapshots.a "$NOW 0" && result snapshots.b "$NOW 0" && no_keys_stay
[ -z "$(find $saved -perm /077)" ] || die "others can read snapshots"
mkdir keys && tar -C keys -xf $saved/hosted/a/00000001/*.pki.tar && (cd keys && sha256sum --quiet -c SHA256SUMS)
[ "$(cd keys && find . -type f ! -name SHA256SUMS | LC_ALL=C sort | while read -r file; do echo "${file##*/}: $(cat "$file")"; done | xargs)" = \
	'-v: option ca.crt: ca.crt of a ca.key: ca.key of a ca.key: etcd/ca.key of a front-proxy-ca.key: front-proxy-ca.key of a sa.key: sa.key of a sa.pub: sa.pub of a enc_1.yaml: secret kubeadm.yaml: file of a' ] ||
	die "the keys are: $(grep -r . keys)"
[ -s 'keys/etc/my keys/enc_1.yaml' ] || die "a path has changed"
tar -xOf $saved/hosted/b/00000001/*.pki.tar >of-b && ! grep -e 'of a' -e secret of-b || die "b has keys of a"

# While nothing is due, it asks nobody, and starts no program for them.
mkdir $run/guest && touch $run/guest/left-by-a-kill && does '' '' && no_keys_stay
: >steps && does '' '' DOWN='*' KILL_AT=99 && [ ! -s steps ] || die "it changes files"

next && next && has 00000002 00000003
next KEEP=1 REVISION=6 && next KEEP=1 REVISION=6 && has 00000002 00000003 00000005 # after a restore
begin snapshots && sed -i 's/"kubeadmFile":"[^"]*",//' $a/configmaps.cluster && next # a record of 0.4.0
begin snapshots && echo '{"command":["--etcd-prefix=/other"]}' >$a/daemonsets.control-plane
does "${A}failed: snapshots.b: *no data*;failed: snapshots: *no data*" '' PREFIX=/other

# ---- a failure stops no other

# only_a_fails OUTPUT VARIABLE=VALUE...
only_a_fails() {
	output=$1 && shift
	does "${OWN}failed: snapshots.a: $output;$B" '' "$@" && result snapshots.a "0 $NOW *" && result snapshots "$NOW 0" && no_keys_stay
	[ -z "$(find $saved -path '*/a/*')" ] && [ ! -e $run/snapshots.a.waits ] || die "it has saved a part, or waits"
	begin snapshots
}
begin snapshots
only_a_fails '*does not answer, or has no leader' DOWN=127.0.0.1:7445
only_a_fails 'etcdctl fails: *' FAILS='etcdctl *:7445'
for object in cluster files keys control-plane; do only_a_fails "the node's API server does not answer*" FAILS="*hosted-a/*%3D$object*"; done
only_a_fails 'cannot write to *' FAILS='mkdir*my keys'
rm $a/configmaps.cluster && only_a_fails '*has no record of it; *delete */hosted/a and */snapshots/hosted/a'
rm $a/secrets.keys && only_a_fails '*lacks*keys'
does "$A${B}failed: snapshots: *" '' DOWN=2
begin snapshots && does "${OWN}failed: snapshots.a: *;failed: snapshots.b: cannot write *;" '' FAILS='mkdir -p */guest' && [ ! -e $saved/hosted ] ||
	die "it saves one without the kubeadm file"

# It tries again until one is saved, and later if the failure took long.
begin snapshots && does '*failed*' '' FAILS='etcdctl *:7445' && later 299 && does '' '' && later 1 && does "$A" ''
begin snapshots && does "${OWN}failed: snapshots.a: *;" '' FAILS='mkdir*/a/new' LASTS='mkdir*/a/new'
does "$B" '' && later 3600 && does "$OWN$B" '' && later 7200 && does "$OWN$A$B" ''
begin snapshots && mode=now does "$OWN$A$B" '' LASTS='mkdir*/new'

# They leave room for the host's own, and for those of smaller ones. Each takes 110 bytes, and the host's database has 500.
mkdir -p member/snap && head -c 500 /dev/zero >member/snap/db
begin snapshots && does "${OWN}failed: snapshots.a: *less than 20 %*;failed: snapshots.b: *" '' FREE=21219
unpause && does "$A$B" '' FREE=21220

# ---- waiting

for change in 's/"restoring":"/&yes/' 's/"complete":"yes",//'; do
	begin snapshots && sed -i "$change" $a/configmaps.cluster && does "$OWN$B" '' && is_like $run/snapshots.a.waits 'unfinished work; *'
	[ ! -e $state/snapshots.a.result ] || die "waiting counts as a success, or as a failure"
	mode=now does 'failed: snapshots.a: waits for *' ''
done
cp first/objects/hosted-a/* $a && does "$A" '' && [ ! -e $run/snapshots.a.waits ] || die "it still waits"
begin snapshots && touch node/var/lib/hactl/resetting && does '' ''

# ---- copies

begin snapshots && echo 'case $1 in *-a-*) exit 1 ;; esac; [ -s "$2" ] && echo "${1##*/}" >>copied' >node/etc/hactl/maintenance.copy
does "$OWN$A${B}did: started to copy *" '' && result copy "0 $NOW *status 1*" && is_like copied 'prod-m1-*;prod-hosted-b-*;'
for _ in 1 2; do later 3600 && does "$OWN$A$B*" ''; done
has 00000001 00000002 00000003

# ---- the internal certificate of an API server

RESTARTED='did: restarted the API server of a, *;'
# loopback DAYS: only a has the port of that certificate.
loopback() { begin certificates && sign localhost-loopback $1 node/hosted-loopback.crt; }
loopback 60 && does '' '' FAILS='*%3Dkeys*' && result certificates.a "$NOW 0"
sign localhost-loopback 57 node/hosted-loopback.crt && later 3599 && does '' ''
later 1 && mode=dry does 'due: restart the API server of a, *' ''
does "$RESTARTED" 'claim;kill 8;' && no_keys_stay
loopback 57 && does '' '' UNREADY=3:7444
loopback 57 && does '' 'claim;release;' FAILS=claim
loopback 57 && rm $a/secrets.keys && does 'failed: certificates.a: *lacks*' ''
loopback 57 && does 'failed: certificates.a: *has no leader;' '' DOWN=127.0.0.1:7445
loopback 57 && does 'failed: certificates.a: *does not list*' '' FAILS='127*/list'
loopback 57 && does 'failed: certificates.a: cannot stop*' 'claim;kill 8;' STAYS=yes
loopback 57 && does 'failed: certificates.a: cannot stop*' 'claim;' LISTENER=nginx && result certificates "$NOW 0"
later 299 && does '' '' && later 1 && does "$RESTARTED" 'claim;kill 8;'
loopback 5 && sed -i 's/"restoring":"/&yes/' $a/configmaps.cluster && does '' ''
loopback 5 && mode=remember does '' '' && touch node/var/lib/hactl/upgrading && sign $pki/ca 1 $pki/apiserver.crt && does 'did: renewed apiserver;' ''
