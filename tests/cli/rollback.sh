# shellcheck shell=sh disable=SC2015 # 'A && B || C' is meant
# A rollback restores only what its change has replaced: the scripts that use templates/lib/files.sh, on plain files.
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "$0")/lib.sh"

top=$(pwd -P)/node
export top state="$top/state" manifests="$top/manifests" pki="$top/pki" etcd_pki="$top/pki/etcd" kubelet_pki="$top/pki"
export kubelet_file="$top/kubelet.yaml" PATH="$top/bin:$PATH"
api=$manifests/kube-apiserver.yaml
cat >stand-ins <<'END'
is_down() { grep -qs bad "$pki/kubelet.crt" || [ "$(cat "$top/starts" 2>/dev/null | wc -l)" -le "${crashes:--1}" ]; }
systemctl() { if ! is_down; then echo 1; elif [ "$3" = SubState ]; then echo auto-restart; else echo 0; fi; }
sync() { :; }
sleep() { :; }
date() { echo >>"$top/clock" && wc -l <"$top/clock"; }
pod_end() { :; }
pod_pids() { echo 1; }
start_etcd_alone() { false; }
restart_kubelet() { echo >>"$top/starts" && [ -z "${cut:-}" ] || kill -9 $$; }
journalctl() { [ "$(wc -l <"$top/starts")" -gt "${refusals:-0}" ] || echo 'I0104 predicate.go:192] "Failed to admit pod, unexpected error" pod="kube-system/etcd-m2" err="no room"'; }
curl() { if grep -q bad "$manifests/kube-apiserver.yaml"; then echo 500; else echo 200; fi; }
render() { mkdir -p "$2" && sed "s/option: .*/option: $value/" "$manifests/kube-apiserver.yaml" >"$2/kube-apiserver.yaml"; }
place_files() { [ -z "${policy:-}" ] || { echo "$policy" >"$new/0" && place 0 0666 "$top/the policy"; }; }
kubeadm() { :; }
with_bridge() { echo renewed | tee "$pki/apiserver.crt" >"$pki/apiserver.key"; }
END
run() { # SCRIPT VARIABLE=VALUE...
	{
		cat "$tests/../templates/lib/files.sh" stand-ins
		[ "$1" != settings-change ] || cat "$tests/../templates/lib/swap.sh"
		cat "$tests/../templates"/*/"$1.sh"
	} |
		sed "s#/run/#$top/#; s#/etc/kubernetes#$top#g; s/^systemd-run/:/" >script
	shift
	status=0
	{ env "$@" sh script || status=$?; } >said 2>&1
}
change() { mkdir -p "$state/new" && run settings-change how=change limit=9 written=kube-apiserver restarts=kube-apiserver "$@"; }
has() { [ "$status $(cat "$api")" = "$1 image: $2 option: $3" ] || die "${event:-}: not $*: $status, $(cat "$api" said)"; }
fresh() {
	rm -rf "$top" && mkdir -p "$manifests" "$pki" "$top/bin"
	echo 'image: v1 option: a' >"$api"
	for name in ca.crt sa.pub front-proxy-client.crt apiserver.crt apiserver.key kubelet.crt; do echo first >"$pki/$name"; done
	: >"$kubelet_file"
	install /dev/null "$top/bin/kubelet"
}
# leave_as RELEASE: earlier ones recorded nothing but the copies.
leave_as() { [ "$1" = present ] || rm -r "$state/era" "$state/placed"; sleep 0.02; }

# ---- settings
fresh
change value=bad policy=one && has 3 v1 a
[ ! -e "$top/the policy" ] && [ ! -e "$state/trying" ] || die "$(ls "$top" "$state")"
change value=b && has 0 v1 b
change value=c && change how=undo && has 0 v1 b
change value=c && sed -i s/v1/v2/ "$api" && change how=undo && has 2 v2 c
change value=d && sed -i 's/d$/mine/' "$api" && change how=undo && has 4 v2 mine

# A kubelet that starts may still see its Node's room from before the rollback, and refuse the control plane.
for case in 0:0:1 1:0:2 2:4:2; do
	sampled 3 || continue
	fresh && change written= restarts=kubelet && : >"$top/starts"
	change how=undo refusals=${case%%:*}
	[ "${case#*:}" = "$status:$(wc -l <"$top/starts")" ] || die "$case: $status, $(wc -l "$top/starts"), $(cat said)"
done

for release in present earlier; do
	sampled 3 || continue
	event="$release, continued"
	fresh && change value=bad policy=one cut=yes && leave_as $release
	change value=bad cut=yes
	change written= restarts= && has 3 v1 a
	[ ! -e "$top/the policy" ] || die "$event: the new file stays"

	event="$release, upgraded"
	fresh && change value=b policy=one cut=yes && leave_as $release
	sed -i s/v1/v2/ "$api"
	touch "$state/trying" # another interrupted attempt
	change value=bad && has 3 v2 b
	prints one cat "$top/the policy"
done

for release in present earlier; do
	for file in pki/ca.crt pki/sa.pub pki/front-proxy-client.crt bin/kubelet 'the policy'; do
		sampled 10 || continue
		event="$release, new $file"
		fresh && change value=b policy=one cut=yes && leave_as $release
		echo later >"$top/$file"
		change value=bad && has 3 v1 b
		prints later cat "$top/$file"
	done
done

if sampled 3; then
	event='copies of logins from an earlier release'
	fresh && change value=b cut=yes && leave_as earlier
	mkdir "$state/before$pki" && echo expired >"$state/before$pki/apiserver.crt"
	change value=bad && has 3 v1 a
	prints first cat "$pki/apiserver.crt"
	echo 'client-certificate-data: new' >"$top/admin.conf"
	change value=b cut=yes && leave_as earlier
	echo 'client-certificate-data: leaked' >"$state/before$top/admin.conf"
	change value=bad && has 3 v1 b
	grep -q new "$top/admin.conf" || die "the leaked login is back"
fi

# ---- certificates
pair() { echo "$status $(cat "$pki/apiserver.crt") $(cat "$pki/apiserver.key") $(stat -Lc %a "$pki/apiserver.key")"; }
fresh
mv "$pki/apiserver.key" "$top/key" && chmod 640 "$top/key" && ln -s ../key "$pki/apiserver.key"
run certs-restore && prints '1 first first 640' pair
run certs-renew config= && prints '0 renewed renewed 640' pair
run certs-restore && prints '0 first first 640' pair
[ -L "$pki/apiserver.key" ] || die "the link is gone"
run certs-renew config= && echo rotated >"$pki/apiserver.crt"
run certs-restore && prints '1 rotated renewed 640' pair

for case in good:0 bad:1; do
	run kubelet-serving cert=${case%:*} restarts=yes address=127.0.0.1
	[ "$status $(cat "$pki/kubelet.crt")" = "${case#*:} good" ] || die "$case: $status, $(cat said)"
	prints '' find "$top" -name 'hactl-serving*' -o -name '*.hactl'
done

# A kubelet can crash at its start by chance. Only a second crash counts against the change.
for case in 1:0 2:3; do
	sampled 2 || continue
	fresh && change written= restarts=kubelet crashes=${case%:*}
	[ "$status" = "${case#*:}" ] || die "settings, $case: $status, $(cat said)"
done
for case in '1:0 good' '2:1 first'; do
	sampled 2 || continue
	fresh && run kubelet-serving cert=good restarts=yes address=127.0.0.1 crashes="${case%:*}"
	[ "$status $(cat "$pki/kubelet.crt")" = "${case#*:}" ] || die "a certificate, $case: $status, $(cat said)"
done
