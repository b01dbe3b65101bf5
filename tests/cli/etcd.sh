# hactl etcd verify: refuses damaged files, restores whole ones and counts their objects.
# hactl etcd snapshot: its options.
. "$(dirname "$0")/lib.sh"

# snapshot FILE: data and its SHA-256, as etcd sends them
snapshot() {
	head -c 4096 /dev/urandom >"$1"
	openssl dgst -sha256 -binary "$1" >sum
	cat sum >>"$1"
}
# flip FILE BYTE: changes one bit
flip() {
	byte=$(od -An -tu1 -j "$2" -N 1 "$1")
	printf "\\$(printf %o $((byte ^ 1)))" | dd of="$1" bs=1 seek="$2" conv=notrunc 2>/dev/null
}
# refuses FILE REASON
refuses() { fails 1 "hactl: $1: $2" hactl etcd verify "$1"; }

# reason FILE [VARIABLE=VALUE]
reason() { env ${2:+"$2"} "$HACTL" etcd verify "$1" -o json 2>errors | jq -r '"\(.exitStatus) \(.error.reason)"'; }

snapshot whole.db
head -c 4000 whole.db >cut.db
refuses cut.db "not a complete snapshot of etcd"
head -c 3616 whole.db >cut.db
refuses cut.db "damaged: the SHA-256 does not match"
for at in 0 2000 4095 4096 4127; do
	cp whole.db changed.db
	flip changed.db $at
	refuses changed.db "damaged: the SHA-256 does not match"
done
refuses none.db "No such file or directory"
gzip -k whole.db
refuses whole.db.gz "is compressed; unpack it with 'gzip -d' first"
prints '1 bad-file' reason cut.db
mkdir without-etcd
find /usr/bin -mindepth 1 -maxdepth 1 ! -name 'etcd*' -exec ln -s -t without-etcd {} +
prints '1 etcd-missing' reason whole.db "PATH=$work/without-etcd"

# ---- etcd's programs are stand-ins here; tests/lab/scenario-etcd.sh has real ones
mkdir bin
cat >bin/etcd <<'END'
#!/bin/sh
case " $* " in *" --listen-client-urls unix://"*) exec sleep 1h ;; esac
END
cat >bin/etcdctl <<'END'
#!/bin/sh
case "$*" in
"snapshot restore /"*) cmp "$3" "$WHOLE" >&2 && mkdir data || { echo "Error: bad file"; exit 1; } ;;
"get leader") [ -d data ] && [ "$ETCDCTL_ENDPOINTS $ETCDCTL_CACERT" = "unix://client:1 " ] ;;
*" get /registry/ --prefix --keys-only")
	for key in pods/default/a pods/kube-system/b services/specs/default/web minions/m1 \
		apps.example.com/shops/one; do
		printf '/registry/%s\n\n' "$key"
	done
	[ ! -e "$WHOLE.evil" ] || printf '/registry/evil\033[2J\342\200\256/a/b\n' ;;
*) exit 9 ;;
esac
END
chmod +x bin/*
WHOLE=$work/whole.db PATH=$work/bin:$PATH TMPDIR=$work/tmp ETCDCTL_CACERT=/of/another/etcd
export WHOLE PATH TMPDIR ETCDCTL_CACERT
mkdir tmp
hactl etcd verify whole.db >out
diff - out <<'END' || die "the objects are counted wrong"
       1  apps.example.com/shops
       1  nodes
       2  pods
       1  services/specs
       5  objects in all; the snapshot can be restored
END
kinds='{"apps.example.com/shops":1,"nodes":1,"pods":2,"services/specs":1}'
prints "{\"file\":\"whole.db\",\"objects\":5,\"kinds\":$kinds}" hactl etcd verify whole.db -o json
touch whole.db.evil
hactl etcd verify whole.db | grep -qF '1  evil?[2J?' || die "a snapshot controls the terminal: $(hactl etcd verify whole.db)"
rm whole.db.evil
snapshot other.db
refuses other.db "Error: bad file"
prints '1 restore-failed' reason other.db

# ---- keys and certificates beside it
mkdir etc
echo key >etc/ca.key
sha256sum etc/ca.key >SHA256SUMS
tar -cf whole.db.pki.tar etc/ca.key SHA256SUMS
hactl etcd verify whole.db >out
flip whole.db.pki.tar 512
refuses whole.db "$work/whole.db.pki.tar is damaged"
prints '1 bad-file' reason whole.db
[ -z "$(ls tmp)" ] || die "left behind: $(ls tmp)"

# ---- options
hactl config init --vip 10.0.0.9 10.0.0.11 >hactl.yaml
fails 2 "hactl: etcd snapshot: --keep needs a directory, not 'new.db'; create it first" \
	hactl etcd snapshot new.db --keep 2
fails 2 "hactl: etcd snapshot: --pki-dir needs a directory, not 'none'; create it first" hactl etcd snapshot new.db --pki-dir none
fails 2 "hactl: etcd snapshot: use either --pki-dir or --no-pki" hactl etcd snapshot new.db --pki-dir . --no-pki
fails 2 "hactl: etcd snapshot: use either --with-pki or --no-pki" hactl etcd snapshot new.db --with-pki --no-pki
fails 2 "hactl: --keep: -1 is less than 0" hactl etcd snapshot . --keep=-1
