#!/bin/bash
# The commands of the task pages in docs/, typed at a terminal in the situations that they are for. They differ
# in addresses, and in where nodes without package sources get a new release from.
#   scenario-pages.sh [STAGE...]
# LAB_K8S is the release it begins with, LAB_NEXT the one it gets.
upgrades=yes
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
# shellcheck source-path=SCRIPTDIR source=whole.sh
. "$(dirname "${BASH_SOURCE[0]}")/whole.sh"
# shellcheck source-path=SCRIPTDIR source=expire.sh
. "$(dirname "${BASH_SOURCE[0]}")/expire.sh"

choose_stages 'reboot upgrade dead expired quorum lost address' "$@"
new=$cache/$LAB_NEXT/bin

# ssh looks for its files in the home directory that /etc/passwd has, whatever HOME is.
mkdir -p -m 700 ~root/.ssh
at_home() { PATH=$(dirname "$HACTL"):$PATH TERM=dumb op unshare -m sh -c "mount --bind '$W/home/.ssh' ~root/.ssh; cd '$W' && exec \"\$@\"" - "$@"; }
# typed COMMAND: the operator types it, and confirms what hactl asks. `status` may find what the page is about.
typed() {
  local status=0
  at_home "$TOP/tests/lab/typist.py" -t 900 -a '\[y/N\]' y -a "cluster's name" prod -- bash -c "$1" || status=$?
  case $status:$1 in 7:'hactl status' | 6:*' --dry-run') ;; *) return $status ;; esac
}

# commands PAGE HEADING[:N]: prints the commands between it and the next heading, or only the Nth of them. Leaves out
# those that need the internet.
commands() {
  local heading nth
  IFS=: read -r heading nth <<<"$2"
  awk -v heading="$heading" -v except='apt-get |https://' -f "$TOP/tests/cli/commands.awk" "$TOP/docs/$1" | sed -n "${nth}p" |
    sed "\\#config init#s#\$#; echo 'kubeadm: {config: $LAB_RUN/kubeadm.yaml}' >>hactl.yaml#" |   # for the lab's kube-proxy
    sed "s/10\.0\.0\.9/$VIP/; s/config init /&--network-plugin none /; s#--install 1\.[0-9]*#v$LAB_NEXT --binaries $new#"
}

# follow PAGE HEADING[:N]...: types them, in the order of the arguments. Their output is in $W/page.
follow() {
  local heading command typed
  : >"$W/page"
  for heading in "${@:2}"; do
    typed=0
    while read -r command <&4; do
      typed=$((typed + 1))
      holds "$1: $command" typed "$command"
      tee -a "$W/page" <"$W/said"
    done 4< <(commands "$1" "$heading")
    [ $typed != 0 ] || fail "$1 has commands under '$heading'"
  done
}
works() { at_home hactl status && at_home hactl kubeconfig --out admin.conf && nodes_ready 4 && members_started 3; }
page_done() { holds "    the cluster is whole" within 120 works; }

# unnoticed MS PAGE HEADING...: follows it under a client.
unnoticed() {
  local from
  watch && from=$(now)
  follow "${@:2}"
  gone_since "$from"
  watch_end
  holds "    the API was unreachable for $1 ms at most" no_more "$total" "$1"
}

boots() { local n; for n in $(everyone); do echo "$n $(lab ssh "$n" cut -d "' '" -f 22 /proc/1/stat)"; done; }
stage_reboot() {
  boots >"$W/boots"
  unnoticed 200 reboot.md "Patch and reboot" "Several workers"
  holds "    no machine waits for systemd's 90 s" awk -F '[(.]' '/: rebooted/ && $2 >= 60 { exit 1 }' "$W/page"
  holds "    each has booted" [ "$(boots | grep -cvxFf "$W/boots")" = 4 ]
  page_done
}

stage_upgrade() {
  local from asked
  watch_holders && sleep 1 && from=$(now)
  follow upgrade.md "Upgrade Kubernetes:1" "Begin with one node" "Upgrade Kubernetes:2"   # the dry run, one node, the others
  watch_holders_end
  asked=$(grep -c 'handed over the VIP' "$W/page")
  holds "    hactl has asked for $asked of $(takeovers "$from") moves of the VIP" [ "$asked" = "$(takeovers "$from")" ]
  page_done
  upgraded=yes
}

new_machines() {   # new_machines NODE...: with the cluster's release
  local n
  for n; do
    lab replace "$n"
    [ -z "${upgraded:-}" ] || install "$new"/kube{adm,let,ctl} "$LAB_RUN/nodes/$n/root/usr/bin"
  done
}

stage_dead() {
  new_machines m2
  within 30 answers "$VIP"
  unnoticed 200 troubleshooting.md "same name and address"
  page_done
  lab kill m2
  follow troubleshooting.md "No new machine yet"
  new_machines m2
  follow troubleshooting.md "A new machine after that"
  page_done
}

stage_expired() {
  echo 'maintenance: {renewCertificates: false}' >>"$W/hactl.yaml"   # or the nodes would renew them when they boot
  must "maintenance leaves the certificates alone" at_home hactl apply
  expire_all
  mark_certificates
  refuses 7 "status says that all certificates have expired" 'm1, m2, m3: expired certificates: .*apiserver.crt.*etcd/peer.crt' \
    'w1: expired certificates: kubelet-client-current.pem' "run 'hactl repair' to renew" -- at_home hactl status
  follow troubleshooting.md "The certificates have expired" "They are not valid yet" "Next time"
  page_done
  holds "    every served certificate is a new one" all_serve_new
  refuses 0 "    another certs renew does nothing" 'nothing to change' -- at_home hactl certs renew
}

stage_quorum() {
  must "an object is written" kubectl create configmap last
  for n in m2 m3; do lab kill $n; done
  follow backup.md "The quorum is lost"
  follow backup.md "One control-plane node is left"
  new_machines m2 m3
  follow backup.md "Join new machines"
  page_done
  holds "    it has the object" kubectl get configmap last
}

# The commands of "The data is wrong" are the last two of these.
stage_lost() {
  must "an object is written" kubectl create configmap saved
  follow backup.md "Save one"
  for n in m1 m2 m3 w1; do lab kill $n; done
  new_machines m1 m2 m3 w1
  follow backup.md "All machines are lost"
  holds "    the old kubeconfig reads the object" kubectl get configmap saved
  page_done
}

stage_address() {   # last, because the other pages need m2
  lab kill m2
  new_machines m4
  sed -i "s/^  - {name: m3, .*/&\n  - {name: m4, address: $(address m4)}/" "$W/hactl.yaml"
  follow troubleshooting.md "with another address"
  sed -i '/name: m2,/d' "$W/hactl.yaml"
  page_done
}

fresh 3 1
install -d -m 700 "$W/home/.ssh"
install -m 600 "$LAB_RUN/id_ed25519" "$W/home/.ssh/"
rm "$W/hactl.yaml"
follow first-cluster.md "Describe the cluster" "Log in to the machines" "Create the cluster" "See it survive a failure"
holds "    the drill ends with its verdict" grep '^passed: the API was unreachable for' "$W/said"
page_done
run_stages
