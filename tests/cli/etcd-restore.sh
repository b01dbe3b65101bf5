# hactl etcd restore: its command line, and what it does on a node: templates/steps/etcd-restore.sh, killed at each step
# and run again, keeps the old data and the manifests.
templates=$(cd "$(dirname "$0")/../../templates" && pwd)
. "$(dirname "$0")/lib.sh"

hactl config init --vip 10.0.0.9 10.0.0.11 >hactl.yaml
either="hactl: etcd restore: use either FILE or --from-member"
fails 2 "$either; 'hactl etcd snapshots' lists those on the nodes" hactl etcd restore
fails 2 "$either" hactl etcd restore a.db --from-member m1
fails 2 "hactl: --from-member: 'm9' is not a node in hactl.yaml; did you mean 'm1'?" hactl etcd restore --from-member m9
fails 2 "hactl: --yes-destroy: the cluster in hactl.yaml is 'kubernetes', not 'x'" \
	hactl etcd restore --from-member m1 --yes-destroy x
fails 1 "hactl: a.db: No such file or directory" hactl etcd restore a.db
echo x >a.db
fails 1 "hactl: a.db: not a complete snapshot of etcd" hactl etcd restore a.db

# ---- on a node
for t in etcd-restore facts; do
	sed "s#/var/lib/hactl#$work/state#g;s#/etc/kubernetes#$work/kubernetes#g;s#/proc/#$work/proc/#g" "$templates"/*/"$t.sh" >$t
done
{ pods_library && cat "$templates/lib/earlier-member.sh" etcd-restore; } >with-library && mv with-library etcd-restore
mkdir bin quiet
no_services quiet
# Each of these is a step at which the script can be killed.
for tool in systemctl sync cp mv chown rm; do
	cat >bin/$tool <<-END
		#!/bin/sh
		echo >>calls
		[ "\$(wc -l <calls)" != "\$kill_at" ] || { kill -KILL \$PPID; exit 1; }
		[ $tool = systemctl ] || exec $(command -v $tool) "\$@"
	END
done
chmod +x bin/*
manifests='etcd kube-apiserver kube-controller-manager kube-scheduler'
fresh() {
	rm -rf kubernetes state etcd calls
	mkdir -p kubernetes/manifests kubernetes/pki etcd/member/wal
	echo data >etcd/member/wal/0
	for m in $manifests; do echo "    - $m" >kubernetes/manifests/$m.yaml; done
	printf '    - --data-dir=/in/the/container\n    - --name=m1\n' >>kubernetes/manifests/etcd.yaml
	cp -a kubernetes/manifests before
	: >calls
}
part() { PATH=$work/bin:$PATH pki=$work/kubernetes/pki etcd_dir=$work/etcd how=$1 with=${2:-} size=${size:-0} timeout "$PATIENCE" sh etcd-restore >told 2>&1; }
begun() {
	vip='' second_vip='' endpoint_host='' pki_dir=$work/kubernetes/pki pki_files='' keepalived_dir=$work/keepalived \
		PATH=$work/quiet:$PATH timeout "$PATIENCE" sh facts 2>/dev/null | sed -n 's/^begun=//p'
}
kept() { [ "$(cat state/etcd-*/member/wal/0)" = data ] && diff -r before state/etcd-*/manifests; }

kill_at=0
export kill_at
for kill_at in $(seq 1 2 41); do
	[ $kill_at = 41 ] || sampled 6 || continue
	rm -rf before
	fresh
	part leave && break
	part leave || die "killed at $kill_at, then: $(cat told)"
	kept || die "killed at $kill_at: old data is lost: $(find state)"
done
[ "$kill_at" -gt 10 ] || die "leave ended at $kill_at: $(cat told)"
kept || die "old data is lost"
[ ! -e etcd/member ] && [ -z "$(ls kubernetes/manifests)" ] || die "the node has etcd still"
[ "$(begun)" = "join after restore" ] || die "after leave: begun is '$(begun)'"

for kill_at in $(seq 1 2 41); do
	[ $kill_at = 41 ] || sampled 6 || continue
	rm -rf before
	fresh
	part start && break
	part start || die "killed at $kill_at, then: $(cat told)"
	[ "$(cat etcd/member/wal/0)" = data ] || die "killed at $kill_at: no data"
done
[ "$kill_at" -gt 10 ] || die "start ended at $kill_at: $(cat told)"
[ "$(ls kubernetes/manifests)" = etcd.yaml ] || die "more than etcd starts"
grep -qx '    - --force-new-cluster' kubernetes/manifests/etcd.yaml || die "etcd starts with others"
[ "$(begun)" = restore ] || die "after start: begun is '$(begun)'"
kill_at=0
echo more >>etcd/member/wal/0
part finish || die "$(cat told)"
kept || die "the old data has changed"
diff -r before kubernetes/manifests || die "the manifests have changed"
[ -z "$(begun)" ] || die "after finish: begun is '$(begun)'"
part finish || die "finish cannot be repeated"

# ---- a node that was changed by hand
fresh
sed -i 's#--data-dir=.*#"&"#' kubernetes/manifests/etcd.yaml
part start && grep -qx '    - --force-new-cluster' kubernetes/manifests/etcd.yaml || die "with an option in quotes: $(cat told)"
fresh
sed -i 's#--data-dir=#--data-dir\n    - #' kubernetes/manifests/etcd.yaml
! part check && grep -q 'write it as' told || die "with an option in two lines: $(cat told)"

fresh
mkdir etcd/member/snap
exec 8>etcd/member/snap/db
flock 8
! part check 8>&- && grep -q 'is not the static pod etcd-m1' told || die "with an etcd of another name: $(cat told)"
exec 8>&-

fresh
mkdir -p usual/member
join_etcd_dir=$work/usual part leave || die "$(cat told)"
[ ! -e usual/member ] && [ -d state/etcd-*/earlier-member ] || die "older data stays where kubeadm join needs none"

# ---- a snapshot of another cluster
ca() { openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 9 -subj /CN=kubernetes -keyout key -out "$1" 2>/dev/null; }
snapshot_of() {
	mkdir -p state/restore/snapshot
	{ printf 'head\0kube-root-ca.crt\0ca.crt\022\312\010'; cat "$1"; printf '\0clusterVersion%s.0\0' "$2"; } >state/restore/snapshot/db
	echo 3.5 >state/restore/version
	printf '#!/bin/sh\nexit 1\n' >state/restore/snapshot/tool
}
fresh
ca kubernetes/pki/ca.crt
ca other.crt
snapshot_of other.crt 3.5
! part unpack && grep -q "^the snapshot is of another cluster: .* or restore it on empty machines$" told || die "another cluster: $(cat told)"
LC_ALL=C sed -i 's/ca\.crt/client-ca-file/g' state/restore/snapshot/db
! part unpack && grep -q "^the snapshot is of another cluster" told || die "one without kube-root-ca.crt yet: $(cat told)"
snapshot_of kubernetes/pki/ca.crt 3.6
! part unpack && grep -q "^the snapshot is of etcd 3.6, and the node has 3.5" told || die "a newer etcd: $(cat told)"
snapshot_of kubernetes/pki/ca.crt 3.5
! part unpack && ! grep -q 'the snapshot is of' told || die "its own snapshot: $(cat told)"
cp other.crt kubernetes/pki/hactl-retired.pem
snapshot_of other.crt 3.5
! part unpack && ! grep -q 'the snapshot is of' told || die "from before a rotation: $(cat told)"

# ---- the release of etcd is that of its program, whatever its image is called
fresh
echo '    image: registry.example/etcd@sha256:0123abcd' >>kubernetes/manifests/etcd.yaml
mkdir -p image/usr/local/bin
printf '#!/bin/sh\necho "etcd Version: 3.5.21"\n' >image/usr/local/bin/etcd
printf '#!/bin/sh\necho "etcdutl version: 3.5.21, --data-dir"\n' >image/usr/local/bin/etcdutl
cat >bin/ctr <<'END'
#!/bin/sh
[ "$4" != mount ] || cp -r image/. "$6"
END
printf '#!/bin/sh\nexec "$1$2" "$3"\n' >bin/chroot
chmod +x image/usr/local/bin/* bin/ctr bin/chroot
part tool || die "$(cat told)"
[ "$(cat state/restore/version)" = 3.5 ] || die "etcd is '$(cat state/restore/version)'"

# ---- a member's database takes the place of a snapshot
cat >image/usr/local/bin/etcdutl <<'END'
#!/bin/sh
case $* in version | *--help) exec echo "etcdutl version: 3.5.21, --data-dir, --bump-revision" ;; esac
echo "$*" >arguments
mkdir -p "$6/member/snap" && sed 's/^old/new/' "$4" >"$6/member/snap/db"
END
mkdir etcd/member/snap
printf 'old%508s\n' '' >etcd/member/snap/db # whole pages, and no checksum
part start || die "$(cat told)"
echo 'the forced start' >>etcd/member/snap/db
{ part salvage 1000 && part salvage 1000 && part start snapshot; } || die "$(cat told)"
grep -q -e '--skip-hash-check .* --name m1 .* --bump-revision 1000 --mark-compacted$' arguments || die "etcdutl got: $(cat arguments)"
prints new tr -d ' ' <etcd/member/snap/db
[ ! -e etcd/member/wal ] || die "etcd starts with its log"
! grep -q force-new kubernetes/manifests/etcd.yaml || die "its start is forced"
part finish || die "$(cat told)"
prints data cat state/etcd-*/member/wal/0
grep -q '^old' state/etcd-*/member/snap/db || die "the old database has changed"

# ---- only a crash of the etcd that start has placed counts
fresh
touch -d '2020-01-02' kubernetes/manifests/etcd.yaml
export kubelet_file="$work/kubelet.yaml"
echo "podLogsDir: $work/pods" >kubelet.yaml
logs=pods/kube-system_etcd-m1_7/etcd
mkdir -p $logs
logged() { printf '2027-01-04T12:00:31.5Z stderr F %s\n' "$2" >>"$logs/$1"; }
crashed() { part crash || die "$(cat told)"; prints "$1" cat told; }
logged 0.log 'panic: before the restore'
touch -d '2020-01-01' $logs/0.log
logged 1.log '{"level":"warn","msg":"no panic: all is well"}'
crashed ''
logged 1.log '2027-01-04 12:00:31.5 C | etcdmain: walpb: crc mismatch'
crashed '1.log 2027-01-04 12:00:31.5 C | etcdmain: walpb: crc mismatch'
logged 9.log '{"level":"fatal","msg":"failed to read WAL","error":"crc mismatch","stacktrace":"main.go:31"}'
logged 10.log '{"level":"info","msg":"starting etcd"}'
crashed '9.log "failed to read WAL","error":"crc mismatch"'
logged 10.log 'panic: tocommit(912) is out of range'
logged 10.log 'panic: while it ends'
crashed '10.log panic: tocommit(912) is out of range'

# ---- no room
fresh
printf '#!/bin/sh\necho "/dev/sda1 9999 999 2048 99%% /"\n' >bin/df
chmod +x bin/df
part check || die "there is room for the old data: $(cat told)"
! size=4096 part check && grep -q " has 2 MB left; 4 MB are needed" told || die "a full disk: $(cat told)"
[ -e kubernetes/manifests/etcd.yaml ] && [ -e etcd/member/wal/0 ] || die "a refusal has changed something"
