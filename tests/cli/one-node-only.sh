# shellcheck shell=sh
# All settings of a kubeadm file that fit only one node are reported at once, with a way to get them.
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "$0")/lib.sh"

cat >hactl.yaml <<'END'
apiVersion: hactl/v1
kind: Cluster
endpoint: 192.0.2.9:6443
controlPlane:
  - {name: m1, address: 192.0.2.11}
  - {name: m2, address: 192.0.2.12}
  - {name: m3, address: 192.0.2.13}
kubeadm: {config: kubeadm.yaml}
END
cat >kubeadm.yaml <<'END'
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
etcd:
  local:
    extraArgs:
      - {name: listen-metrics-urls, value: "http://192.0.2.11:2381"}
      - {name: advertise-client-urls, value: "https://192.0.2.11:2379"}
scheduler: {extraArgs: [{name: bind-address, value: 192.0.2.12}]}
networking: {podSubnet: 192.0.0.0/16}
---
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
address: 192.0.2.11
healthzBindAddress: 192.0.2.11
END
head -n 2 kubeadm.yaml >other.yaml

for files in 'hactl.yaml kubeadm.yaml' './kubeadm.yaml hactl.yaml'; do
	status=0
	# shellcheck disable=SC2086 # a list
	hactl config validate $files other.yaml 2>errors || status=$?
	[ $status = 3 ] || die "$files: exit $status"
	for line in "6:.*'listen-metrics-urls' only works on m1.* use 0.0.0.0.*patches.directory" \
		"7:.*'advertise-client-urls' only works on m1.*; remove it, or set .*patches.directory" \
		"8:.*'bind-address' only works on m2.*patches.directory" '9:.*podSubnet' \
		"13:.*'address' only works on m1.*; remove it$" "14:.*'healthzBindAddress'"; do
		[ "$(grep -c "^hactl: kubeadm.yaml:$line" errors)" = 1 ] || die "$files: not once: $line: $(cat errors)"
	done
	[ "$(grep ': valid$' errors)" = 'other.yaml: valid' ] || die "$files: $(cat errors)"
done

echo 'no: [end' >>kubeadm.yaml
! hactl config validate hactl.yaml kubeadm.yaml 2>errors || die "a broken file is valid"
[ "$(grep -c '^hactl: kubeadm.yaml:' errors)" = 1 ] || die "not once: $(cat errors)"
