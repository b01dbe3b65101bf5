# shellcheck shell=bash disable=SC2154
# What the scenarios of loadBalancer: local share.
PROXY=198.18.0.1:6445
# shellcheck disable=SC2034 # the scenarios use it
FAST='localAPI: true, nodeTimeout: 16s, evictAfter: 30s'

healthy() { hactl status "${C[@]}"; }
reports() { { hactl status -o json "${C[@]}" || :; } | grep -o "\"code\": *\"$1\""; }
kubelets_use_proxy() { local n; for n; do lab ssh "$n" grep -F "https://$PROXY" /etc/kubernetes/kubelet.conf || return; done; }
service_leads_to() {
  [ "$(kubectl get endpointslices -l kubernetes.io/service-name=kubernetes -o json | jq -r '[.items[].endpoints[]?.addresses[]] | unique | join(" ")' | tee /dev/stderr)" = "$*" ]
}

# An event that repeats raises its count, and an old one expires.
given_up() {
  kubectl get events -A -o json | jq -c '.items[] | select(.reason == "NodeNotReady" and .involvedObject.kind == "Node" and .source.component != "kubelet") |
    [.involvedObject.name, .metadata.name, .count]' || echo "no answer at $(now)"
}
note_ready() { given_up >"$W/given-up"; }
stayed_ready() { finds_nothing grep -vxFf "$W/given-up" <(given_up); }
