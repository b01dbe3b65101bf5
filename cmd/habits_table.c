/* A quoted field has a value, so that the tests can try it. Advice for a habit that would remove
 * something says what hactl's command removes, and never includes the consent. */
#include "habits.h"

#define HINT(commands, words, advice) { commands, words, advice, false, false }
#define SHARED(commands, words, advice) { commands, words, advice, true, false }
#define FORMER(commands, words, advice) { commands, words, advice, false, true }

#define IN_FILE(kind) " in the " kind "Configuration of the file in 'kubeadm.config'"
#define ONE_NODE \
	"use 'hactl remove NODE' for one node, because 'hactl reset' deletes the whole cluster"
#define COPIES_PKI "'hactl join --control-plane' copies the certificates over SSH"

const struct habit habit_commands[] = {
	SHARED("init", "", "run 'hactl init', which also sets up the virtual IP"),
	HINT("init", "phase preflight", "run 'hactl preflight'"),
	HINT("init", "phase upload-certs",
	     "run 'hactl certs push', which copies the certificates over SSH"),
	HINT("init", "phase mark-control-plane", "run 'hactl taint'"),
	HINT("init", "phase show-join-command", "run 'hactl join --print'"),
	HINT("init", "phase certs|phase control-plane|phase etcd|phase upload-config",
	     "to change a running cluster, edit the file in 'kubeadm.config', check 'hactl diff', "
	     "and run 'hactl apply --reconfigure'"),
	HINT("init", "phase",
	     "run 'hactl init' again to continue, or a single phase with 'hactl exec NODE -- "
	     "kubeadm init phase PHASE'"),
	HINT("join", HABIT_ENDPOINT,
	     "add the node to hactl.yaml, and run 'hactl join NODE' or 'hactl join --control-plane "
	     "NODE'"),
	HINT("join", "phase",
	     "run 'hactl join NODE' again to continue, or 'hactl preflight' for the checks alone"),
	SHARED("reset", "", ONE_NODE),
	HINT("reset", "phase", ONE_NODE),
	HINT("upgrade", "plan|diff", "run 'hactl upgrade --install VERSION --dry-run'"),
	HINT("upgrade", "apply|node",
	     "run 'hactl upgrade --install VERSION' once, which upgrades all nodes and their "
	     "kubelets"),
	HINT("", "token list",
	     "run 'hactl exec NODE -- kubeadm token list' with a control-plane node"),
	HINT("", "token delete",
	     "run 'hactl exec NODE -- kubeadm token delete ID' with a control-plane node"),
	HINT("", "token create|token generate",
	     "run 'hactl join NODE', which needs no token, or 'hactl join --print' for a join "
	     "command with one that is valid for 2 hours"),
	HINT("", "token", "run 'hactl join --print' for a join command with a new token"),
	HINT("certs", "check-expiration", "run 'hactl certs check'"),
	HINT("certs renew", "all",
	     "run 'hactl certs renew --all', which renews them on all control-plane nodes"),
	HINT("certs renew",
	     "apiserver|apiserver-etcd-client|apiserver-kubelet-client|front-proxy-client|"
	     "etcd-server|etcd-peer|etcd-healthcheck-client|"
	     "admin.conf|super-admin.conf|controller-manager.conf|scheduler.conf",
	     "run 'hactl certs renew --all NODE', which renews all certificates of that "
	     "control-plane node"),
	HINT("certs", "certificate-key", "skip this step, because " COPIES_PKI),
	HINT("certs", "generate-csr", "run 'hactl exec NODE -- kubeadm certs generate-csr'"),
	HINT("", "alpha certs", "run 'hactl certs check' or 'hactl certs renew'"),
	HINT("kubeconfig", "user", "run 'hactl kubeconfig --user NAME --out FILE'"),
	SHARED("config migrate", "",
	       "run 'hactl config migrate', which takes the same flags and keeps comments"),
	SHARED("config validate", "", "run 'hactl config validate FILE'"),
	HINT("config", "print|view",
	     "run 'hactl config render kubeadm' for the files that kubeadm gets, or 'hactl config "
	     "init --full' for hactl's defaults"),
	HINT("config", "images pull",
	     "run 'hactl apply', which pulls the images, or 'hactl download DIR' for air-gapped "
	     "nodes"),
	HINT("config", "images list|images",
	     "run 'hactl download --list', which lists images and packages"),
	SHARED("version", "",
	       "run 'hactl version' for hactl's version, or 'hactl status' for those of the nodes"),
	SHARED("completion", "", "run 'hactl completion bash', or the same for zsh or fish"),
	{ 0 },
};

const struct habit habit_flags[] = {
	SHARED("init|join", "--config",
	       "set 'kubeadm.config: FILE' in hactl.yaml, because hactl's own flag names the "
	       "hactl.yaml"),
	SHARED("init|join|upgrade|reset", "--dry-run", "use the same flag"),
	SHARED("join", "--control-plane", "use the same flag"),
	SHARED("upgrade", "-y|--yes", "use the same flag, or omit it"),
	HINT("init|apply", "--control-plane-endpoint", "set 'endpoint: HOST:PORT' in hactl.yaml"),
	HINT("init|apply", "--pod-network-cidr", "set 'podSubnet: CIDR' in hactl.yaml"),
	HINT("init|apply", "--service-cidr", "set 'serviceSubnet: CIDR' in hactl.yaml"),
	HINT("init|apply", "--kubernetes-version",
	     "set 'kubernetesVersion: VERSION' in hactl.yaml"),
	HINT("init|join|apply", "--apiserver-advertise-address",
	     "set the node's 'address: ADDRESS' in hactl.yaml"),
	HINT("init|join|apply", "--node-name", "set the node's 'name: NAME' in hactl.yaml"),
	HINT("init|join|apply|preflight|upgrade", "--ignore-preflight-errors",
	     "set 'kubeadm.ignorePreflightErrors: [CHECK]' in hactl.yaml"),
	HINT("init|apply", "--apiserver-cert-extra-sans",
	     "set a list such as 'apiServer.certSANs: [api.example.com]'" IN_FILE("Cluster")),
	HINT("init|apply", "--image-repository",
	     "set a value such as 'imageRepository: registry.example.com'" IN_FILE("Cluster")),
	HINT("init|apply", "--service-dns-domain",
	     "set a value such as 'networking.dnsDomain: cluster.local'" IN_FILE("Cluster")),
	HINT("init|apply", "--feature-gates", "add them to 'featureGates: {}'" IN_FILE("Cluster")),
	HINT("init|apply", "--cert-dir",
	     "set a value such as 'certificatesDir: /srv/pki'" IN_FILE("Cluster")),
	HINT("init|join|apply", "--apiserver-bind-port",
	     "set a value such as 'localAPIEndpoint.bindPort: 6444'" IN_FILE("Init")),
	HINT("init|join|apply", "--cri-socket",
	     "set a value such as 'nodeRegistration.criSocket: unix:///run/crio/crio.sock'" IN_FILE(
		     "Init")),
	HINT("init|join|apply|upgrade", "--patches",
	     "set a value such as 'patches.directory: /etc/kubernetes/patches'" IN_FILE(
		     "Init") ", and add the patches to 'kubeadm.files'"),
	HINT("init|apply", "--skip-phases",
	     "set a list such as 'skipPhases: [addon/kube-proxy]'" IN_FILE("Init")),
	HINT("join", "--skip-phases", "omit it, because hactl chooses the phases of a join"),
	HINT("init|join|apply",
	     "--upload-certs|--experimental-upload-certs|--certificate-key|--skip-certificate-key-"
	     "print",
	     "omit it, because " COPIES_PKI),
	HINT("init|join|apply",
	     "--token|--token-ttl|--skip-token-print|--tls-bootstrap-token|--discovery-token|"
	     "--discovery-file|--discovery-token-ca-cert-hash|"
	     "--discovery-token-unsafe-skip-ca-verification",
	     "omit the flags for tokens and discovery, because 'hactl join' creates a token and "
	     "pins the cluster's CA"),
	HINT("join", "--experimental-control-plane", "use 'hactl join --control-plane'"),
	HINT("join", "--print-join-command", "use 'hactl join --print'"),
	HINT("config init", "--config", "use 'hactl config init --kubeadm-config FILE'"),
	HINT("config init", "--control-plane-endpoint",
	     "use 'hactl config init --vip ADDRESS' or 'hactl config init --load-balancer HOST'"),
	HINT("config init", "--pod-network-cidr", "use 'hactl config init --pod-subnet CIDR'"),
	HINT("config init", "--service-cidr", "use 'hactl config init --service-subnet CIDR'"),
	HINT("reset",
	     "-f|--force|--cert-dir|--cleanup-tmp-dir|--cri-socket|--ignore-preflight-errors|"
	     "--skip-phases",
	     ONE_NODE),
	HINT("upgrade", "--force",
	     "omit it, or use 'hactl upgrade --allow-pod-loss' to evict pods that nothing will "
	     "create again"),
	HINT("upgrade", "-f", "omit it, because 'hactl upgrade' asks for no confirmation"),
	HINT("upgrade", "--allow-experimental-upgrades|--allow-release-candidate-upgrades",
	     "omit it, and use 'hactl upgrade --allow-unknown' for a release that is newer than "
	     "hactl supports"),
	HINT("upgrade", "--certificate-renewal|--etcd-upgrade",
	     "omit it, because hactl keeps kubeadm's default"),
	HINT("upgrade", "--skip-phases",
	     "to leave out an addon from 1.32 on, set 'proxy.disabled: true' or 'dns.disabled: "
	     "true' in the ConfigMap kubeadm-config"),
	HINT("upgrade", "--print-config", "run 'hactl config render kubeadm'"),
	HINT("certs check|certs renew", "--cert-dir",
	     "omit it, because hactl finds the directory on the nodes"),
	HINT("kubeconfig", "--client-name", "use 'hactl kubeconfig --user NAME --out FILE'"),
	HINT("kubeconfig", "--org", "use 'hactl kubeconfig --user NAME --group GROUP --out FILE'"),
	HINT("kubeconfig", "--validity-period",
	     "use a time as in 'hactl kubeconfig --user NAME --valid 30d --out FILE'"),
	HINT("kubeconfig", "--token",
	     "omit it, because 'hactl kubeconfig' creates a client certificate"),
	HINT("config validate", "--allow-experimental-api",
	     "omit it, because hactl reads every API version"),
	HINT(NULL, "--kubeconfig",
	     "omit it, because hactl.yaml selects the cluster, and the credentials come from its "
	     "nodes"),
	HINT("init|join|apply|upgrade|reset", "-v|--v|--vmodule",
	     "print the log as in 'hactl init --log-file -'"),
	HINT(NULL, "--rootfs", "omit it, because hactl runs kubeadm on the nodes over SSH"),
	FORMER("apply|init|join", "--force", "use --overwrite-files"),
	FORMER("remove|replace|restart", "--force", "use --allow-pod-loss"),
	FORMER("apply|init|join", "--yes", "use --rejoin NODE to allow a reset of that node"),
	{ 0 },
};
