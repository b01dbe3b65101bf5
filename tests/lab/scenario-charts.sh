#!/bin/bash
# Charts become Helm releases: those of the last release are taken over, and changed, failed and killed upgrades keep the
# generated password. A second cluster gets its plugin and an addon as charts, from a directory and through a bastion.
# It needs helm in PATH.
#   scenario-charts.sh [takeover|change|failure|kill|certificates|afar...]     only these stages
# shellcheck source-path=SCRIPTDIR source=lib.sh
# shellcheck disable=SC2016,SC2119,SC2120 # eval and holds expand it, and pass arguments
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
choose_stages 'takeover change failure kill certificates afar' "$@"
must "helm is installed" helm version
cp -r "$TOP/tests/lab/chart" "$W/shop"

k() { lab ssh m1 "kubectl --kubeconfig /etc/kubernetes/admin.conf -n shop $(printf '%q ' "$@")" </dev/null; }
releases() { op helm --kubeconfig "$W/admin.conf" -n shop "$@"; }
secret() { k get secret shop -o "jsonpath={.data.$1}" | base64 -d; }
pods() { k get pods -A -o 'jsonpath={range .items[*]}{.metadata.uid} {.status.containerStatuses[*].restartCount}{"\n"}{end}'; }
values() { printf '%s\n' "$@" >"$W/values.yaml"; }
is_deployed() { releases status "$1" -o json "${@:2}" | jq -e '.info.status == "deployed"'; }
apply() { hactl apply "$@" "${C[@]}"; }
keeps_password() { holds "    the password stays" same_as "$W/password" secret password; }
has_setting() { secret settings | grep -x "database = postgres://shop:$(cat "$W/password")@$1/shop"; }
changes_nothing() { holds "    a second apply changes nothing" eval "apply $* 2>&1 | grep 'nothing to change'"; }

# with_charts ADDON: the plugin becomes a chart with a hook whose pod needs the network.
with_charts() {
  mkdir -p "$W/net/templates" && cp "$TOP/tests/lab/plugin.yaml" "$W/shop/templates/hooks.yaml" "$W/net/templates"
  sed s/shop/net/ "$W/shop/Chart.yaml" >"$W/net/Chart.yaml" && cp "$W/shop/values.yaml" "$W/net"
  sed -i "/^networkPlugin/c networkPlugin: {chart: $W/net}" "$W/hactl.yaml"
  echo "addons: [{name: shop, namespace: shop, values: $W/values.yaml, $1}]" >>"$W/hactl.yaml"
  values 'color: red'
}

earlier_cluster() {
  fresh --bare 1 0
  with_charts "chart: $W/shop"
  must "the last release installs the charts" last_release apply --install "${C[@]}"
  hactl kubeconfig --out "$W/admin.conf" "${C[@]}" 2>/dev/null
  k set env deployment/shop COLOR=edited >/dev/null
  must "    their pods run" eval 'k rollout status deployment/shop && within 30 eval "[ \$(k get pods -o name | wc -l) = 1 ]"'
  secret password >"$W/password"
  pods >"$W/pods"
}

stage_takeover() {
  refuses 6 "diff names the charts" 'addons.shop: it is not a Helm release' 'networkPlugin: it is not' -- hactl diff "${C[@]}"
  refuses 6 "and so does a dry run" 'would make it a Helm release' -- apply --dry-run
  values 'color: blue'
  refuses 6 "    with what changed values would do" 'would change Deployment shop' 'would change Secret shop' \
    'would run the hook Job shop-pre-upgrade' 'would keep the generated value of Secret shop' -- apply --dry-run
  holds "    and no more" test "$(sed -En 's/^would (change|create|run the hook) ([A-Za-z]+) .*/\2/p' "$W/said" | xargs)" = 'Secret Deployment Thing Job'
  values 'color: red'
  must "apply takes them over" apply
  holds "    helm lists both" eval 'is_deployed shop && is_deployed network-plugin -n kube-system'
  keeps_password
  holds "    no pod has restarted, and no hook has run" same_as "$W/pods" pods
  changes_nothing
}

stage_change() {
  values 'color: blue' 'extra: false'
  refuses 6 "diff shows a changed value" 'addons.shop: its chart or its values have changed' -- hactl diff "${C[@]}"
  refuses 6 "a dry run shows the objects" 'would change Deployment shop' 'would leave ConfigMap shop-extra' \
    'would run the hook Job shop-pre-upgrade' 'would keep the generated value of Secret shop' -- apply --dry-run
  holds "apply upgrades the release" apply
  keeps_password
  holds "    also in a file whose other settings change" has_setting blue
  holds "    the dropped object stays" k get configmap shop-extra
  holds "    the dropped variable goes" lacks EXTRA k get deployment shop -o yaml
  holds "    the lookup has read the cluster" eval 'k get thing shop -o "jsonpath={.spec.cluster}" | grep -e -'
  holds "    no log has the password" finds_nothing grep -rF -e "$(cat "$W/password")" -e "$(base64 "$W/password")" "$W/home"
  changes_nothing
  k delete secret shop >/dev/null
  holds "apply creates a deleted Secret again" apply
  keeps_password
}

stage_failure() {
  local before
  apply >/dev/null 2>&1
  before=$(cat "$W/values.yaml")
  values "$before" 'hook: exit 1'
  refuses 5 "a failing hook is named, and rolled back" 'shop-pre-upgrade' 'rolled back to revision' -- apply
  values 'color: green' 'port: 70000'
  refuses 5 "and so is an object that the API refuses" 'Service.*70000' 'rolled back to revision' -- apply
  holds "    the release has its earlier settings" eval 'is_deployed shop && lacks green secret settings'
  values "$before"
  changes_nothing
  values 'color: green' 'extra: false'
  holds "corrected values are installed" eval 'apply && has_setting green'
  holds "helm can roll back" eval 'releases rollback shop && lacks green secret settings'
  keeps_password
  refuses 6 "    and diff notices it" 'its release was changed with helm' -- hactl diff "${C[@]}"
}

stage_kill() {
  values 'color: black' 'hook: sleep 8'
  must "hactl is killed during a hook" killed_when 'k get job shop-pre-upgrade' apply "${C[@]}"
  holds "    helm ends, and leaves no file" within 10 eval 'finds_nothing pgrep -f "^helm .*$W" && finds_nothing compgen -G "/tmp/hactl-helm.*"'
  holds "the same command continues" eval 'apply --wait && is_deployed shop && has_setting black'
  values 'color: white' 'hook: sleep 8'
  must "hactl is killed again" killed_when 'k get job shop-pre-upgrade' apply "${C[@]}"
  values 'color: gray'
  holds "    and continues with other values" eval 'apply --wait && has_setting gray && releases history shop | tail -n 2 | grep Rollback'
  keeps_password
}

webhook() { k get secret webhook-tls -o "jsonpath={.data.$1\\.key}"; }
# serves NAME: the certificate that the pod has loaded is valid for it, by the webhook's CA.
serves() {
  k get validatingwebhookconfiguration webhook -o 'jsonpath={.webhooks[0].clientConfig.caBundle}' | base64 -d >"$W/ca.crt" &&
    k logs deployment/webhook | openssl verify -CAfile "$W/ca.crt" -verify_hostname "$1"
}

stage_certificates() {
  k create configmap expire >/dev/null
  values 'names: [a.shop]'
  refuses 7 "the chart gets a certificate that has expired, and apply says so" 'upgraded shop' 'Secret shop/webhook-tls expired' -- apply
  webhook tokens >"$W/tokens"
  k delete configmap expire >/dev/null
  refuses 6 "a dry run shows its renewal" 'would replace the generated certificates.*has expired' 'would restart Deployment webhook' -- apply --dry-run
  holds "apply renews it, and restarts its pod" eval 'apply && within 40 serves a.shop'
  changes_nothing
  webhook tls >"$W/key"
  values 'names: [a.shop]' 'color: pink'
  holds "another change keeps it" eval 'apply && same_as "$W/key" webhook tls'
  holds "    and its pod" eval '[ "$(k get deployment webhook -o "jsonpath={.metadata.generation}")" = 2 ]'
  values 'names: [a.shop, b.shop]'
  holds "a new name replaces it" eval 'apply && within 40 serves b.shop'
  holds "    the key for tokens stays" same_as "$W/tokens" webhook tokens
  keeps_password
}

# afar CMD...: only the bastion leads to m1 meanwhile. The checks need the direct way.
afar() {
  local status=0
  op ip route add prohibit "$VIP" && op ip route add prohibit "$(address m1)" || return
  "$@" || status=$?
  op ip route del prohibit "$VIP" && op ip route del prohibit "$(address m1)" && return $status
}

stage_afar() {
  local transport
  fresh --bare 1 1
  mkdir "$W/repository" && helm package "$W/shop" -d "$W/repository" >/dev/null && helm repo index "$W/repository"
  exec_op python3 -m http.server -d "$W/repository" -b 127.0.0.1 8480 2>/dev/null >&2 &
  disown   # it ends with the laboratory
  with_charts "chart: shop, repository: 'http://127.0.0.1:8480', version: 1.0.0"
  within 10 op curl -sf http://127.0.0.1:8480/index.yaml
  must "download saves the chart" hactl download "$W/kit" "${C[@]}"
  lab cut mirror && rm -r "$W/repository"
  sed -i "/^ssh:/s/}/, bastion: root@$(address w1), transport: auto}/" "$W/hactl.yaml"
  must "apply --from makes the cluster through a bastion" afar apply --from "$W/kit"
  holds "    both install hooks have run" eval 'k wait --for condition=complete job/shop-post-install &&
    k -n kube-system wait --for condition=complete job/network-plugin-post-install'
  secret password >"$W/password"
  changes_nothing --from "$W/kit"
  for transport in libssh2 openssh; do
    sed -i "/^ssh:/s/transport: [a-z0-9]*/transport: $transport/" "$W/hactl.yaml"
    values "color: $transport"
    holds "a value changes with $transport" eval 'afar apply --from "$W/kit" && has_setting $transport'
  done
}

[ "${stages[*]}" = afar ] || earlier_cluster
run_stages
