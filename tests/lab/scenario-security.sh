#!/bin/bash
# A running cluster gets the CIS profile, and keeps it through a rotation and restores. Name stages to run
# only those; 'many' has a cluster of its own.
export LAB_SSH_TIMEOUT=20
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
# shellcheck source-path=SCRIPTDIR source=profile.sh
. "$TOP/tests/lab/profile.sh"

RING=/etc/kubernetes/pki/hactl-secrets.yaml
CLIENT=(python3 "$TOP/tests/lab/secret-client.py" "$W/client.pem")

secure() { sed -i '/^security:/d' "$W/hactl.yaml" && echo "security: {$1}" >>"$W/hactl.yaml"; }
keys_are() { hactl keys status -o json "${C[@]}" | jq -ec "(.rotation, [.keys[] | select(.kind == \"secrets\").state]), ($1)"; }
states_are() { keys_are ".rotation == null and ([.keys[] | select(.kind == \"secrets\").state] | join(\" \")) == \"$*\""; }
all_holds() {
  holds "    verify passes" within 90 hactl verify "${C[@]}"
  has_profile "$(holder)" m1 m2 m3 w1
  holds "    diff is empty" hactl diff "${C[@]}"
}

start_client() {
  # shellcheck disable=SC2046 # one word per address
  exec_op "${CLIENT[@]}" use $VIP $(for n in $(masters); do address "$n"; done) >"$W/probes-secrets" 2>&1 &
  prober=$!
}
had_no_error() {
  watch_end
  cut -d ' ' -f 1,2 "$W/probes-secrets" | sort | uniq -c | tee /dev/stderr | grep -c ' ok ' | grep -x 4 && ! grep -Ev '^(ok|down) ' "$W/probes-secrets"
}

create() {
  fresh "$@"
  secure 'encryptSecrets: false, signKubeletCertificates: false'
  echo 'maintenance: {renewCertificates: false}' >>"$W/hactl.yaml"   # or the kubelets' certificates end with the CA, and are never due
  must "a cluster is made" hactl apply "${C[@]}"
  must "clients use it" admin
  lab ssh m1 cat /etc/kubernetes/pki/ca.crt >"$W/ca.crt"
  must "it takes a Secret" add_secret
}

webhook() {   # nobody answers it
  echo '{"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingWebhookConfiguration", "metadata": {"name": "strict"},
    "webhooks": [{"name": "strict.lab.test", "sideEffects": "None", "admissionReviewVersions": ["v1"], "clientConfig": {"url": "https://127.0.0.1:1"},
    "rules": [{"operations": ["UPDATE"], "apiGroups": [""], "apiVersions": ["v1"], "resources": ["secrets"]}]}]}' | kubectl "$1" -f -
}
adopts() (
  hactl() { hactl_at_home "$@"; }
  mkdir "$W/adopted" "$W/home/.ssh" && cp "$LAB_RUN"/{id_ed25519,known_hosts} "$W/home/.ssh" && cd "$W/adopted" &&
    hactl adopt "root@$(address m1)" && grep 'profile: cis' hactl.yaml && ! grep -rl secretbox . && hactl diff
)
profile() {
  create 3 1
  refuses 7 "verify --security finds what is missing" '1\.2\.15' -- hactl verify --security "${C[@]}" && tail -n 2 "$W/said"
  must "it is saved" hactl etcd snapshot "$W/plain.db" "${C[@]}"
  secure 'profile: cis-1.12, encryptSecrets: true, signKubeletCertificates: true'
  fingerprint >"$W/before"
  refuses 6 "diff knows all three" 'not encrypted' 'serving certificate' profiling 'has mode 644' -- hactl diff "${C[@]}"
  refuses 6 "a dry run shows the stages" 'would sign' 'stage 3 of 3' -- hactl apply --reconfigure --dry-run "${C[@]}"
  must "a webhook refuses changes of Secrets" webhook create
  refuses 1 "    the Secret is named" 'Secret default/mine' strict.lab.test -- hactl apply --reconfigure "${C[@]}"
  must "    it is deleted" webhook delete
  holds "none of these has changed a node" diff "$W/before" <(fingerprint)
  start_client
  must "apply --reconfigure gives it the profile" hactl apply --reconfigure "${C[@]}"
  show
  holds "    no request for a Secret has failed" had_no_error && show
  all_holds
  holds "adopt finds the profile, and copies no key" adopts
  refuses 6 "certs renew knows the kubelets' certificates" 'w1.*would sign' -- hactl certs renew --all --dry-run "${C[@]}"
  holds "the worker has no key" lab ssh w1 'test -d /etc/kubernetes && ! grep -rqs secretbox /etc/kubernetes /var/lib/hactl'
  must "it is saved" hactl etcd snapshot "$W/first.db" "${C[@]}"
}

logs_lack_keys() { lab ssh m1 cat $RING | grep -o '[A-Za-z0-9+/]\{43\}=' >"$W/keys" && finds_nothing grep -rlFf "$W/keys" "$W/home" "$W"/killed*; }
# killed_in STAGE SECONDS: so long after its first node.
killed_in() { LATER=$2 killed_when "sed -n '/stage $1 of 3/,\$p' $W/killed | grep 'changed the settings'" keys rotate secrets --wait "${C[@]}"; }
rotate() {
  local stage
  lab ssh m3 systemctl stop ssh \; systemd-run -q --on-active=8 --timer-property=AccuracySec=1 systemctl start ssh
  refuses 4 "a rotation needs all control-plane nodes" m3 -- hactl keys rotate secrets "${C[@]}"
  within 60 lab ssh m3 true
  start_client
  for stage in 1 2 3; do
    must "a rotation is killed in stage $stage" killed_in $stage $((14 - 4 * stage))
    holds "    keys status has that stage" keys_are ".rotation.number == $stage"
  done
  must "the same command finishes it" hactl keys rotate secrets --wait "${C[@]}"
  show
  holds "    no request for a Secret has failed" had_no_error && show
  holds "    the first key has retired" states_are encrypts retired
  holds "    no log has a key" logs_lack_keys
  hactl keys status "${C[@]}"
}

restore() {
  must "the Secret is deleted" kubectl delete secret mine
  must "the first snapshot is restored" hactl etcd restore --yes-destroy lab "$W/first.db" "${C[@]}"
  show
  holds "    the Secret is back" has_secret
  must "and so is the one from before the profile" hactl etcd restore --yes-destroy lab "$W/plain.db" "${C[@]}"
  must "apply --reconfigure joins the other nodes again, and gives the Secrets the present key" hactl apply --reconfigure "${C[@]}"
  show
  holds "    no stage is left" keys_are '.rotation == null'
  all_holds
}

lose() {
  must "it is saved with its keys" hactl etcd snapshot "$W/last.db" "${C[@]}"
  fresh 1
  secure 'profile: cis-1.12'
  must "all machines are lost, and a new one gets the .pki.tar" lab ssh m1 tar -C / --exclude SHA256SUMS -xf - <"$W/last.db.pki.tar"
  must "apply" hactl apply "${C[@]}"
  must "etcd restore" hactl etcd restore --yes-destroy lab "$W/last.db" "${C[@]}"
  holds "    the Secret is back" has_secret
}

peak_kib() {   # of hactl with these arguments
  op python3 -c 'import subprocess, sys, time
run, peak = subprocess.Popen(sys.argv[1:], stdout=2, stdin=subprocess.DEVNULL), 0
while run.poll() is None:
    peak = next((line.split()[1] for line in open(f"/proc/{run.pid}/status") if line.startswith("VmHWM")), peak)
    time.sleep(0.2)
print(peak)
sys.exit(run.returncode)' "$HACTL" "$@" >>"$W/peaks"
}
many() {
  create 1
  secure 'encryptSecrets: true, signKubeletCertificates: true'
  must "its Secret is encrypted" peak_kib apply --reconfigure --allow-outage "${C[@]}"
  show
  holds "    a snapshot does not have its text" hides_secrets
  must "it gets 10000 more" op "${CLIENT[@]}" fill $VIP 10000
  secure 'encryptSecrets: false'
  must "all are decrypted" peak_kib apply --reconfigure --allow-outage "${C[@]}"
  show
  # shellcheck disable=SC2016 # for awk
  holds "    in the same memory: $(xargs <"$W/peaks") KiB" awk '{ first = first ? first : $1 } END { exit $1 > 1.2 * first }' "$W/peaks"
  holds "    the API server has no key" lab ssh m1 '! grep encryption-provider /etc/kubernetes/manifests/*'
  holds "    and reads the Secret" has_secret
  holds "    diff is empty" hactl diff "${C[@]}"
}

[ $# != 0 ] || set -- rotate restore lose many
[ "$1" = many ] || profile
for stage; do
  case $stage in
    rotate) rotate ;; restore) restore ;; lose) lose ;; many) many ;;
    *) fail "'$stage' is a stage of this scenario" ;;
  esac
done
