#include "inventory/keys.h"

#include "ha/ha.h"
#include "inventory/inventory.h"

static const char *const api_versions[] = { "hactl/v1", NULL };
static const char *const kinds[] = { "Cluster", NULL };
/* enum inv_vip_provider */
static const char *const providers[] = { "keepalived", "none", "kube-vip", NULL };
/* enum inv_load_balancer */
static const char *const balancers[] = { "none", "haproxy", "local", NULL };

/* All offsets are in struct inventory. */
static const struct inv_key vip_keys[] = {
	{ .name = "provider",
	  .type = INV_CHOICE,
	  .offset = offsetof(struct inventory, vip.provider),
	  .choices = providers,
	  .fallback = "keepalived",
	  .help = "The program that fails the VIP over to a node with a healthy API server. Use "
		  "none if the endpoint is an external load balancer, and kube-vip for an adopted "
		  "cluster that has it; hactl does not manage kube-vip." },
	{ .name = "address",
	  .type = INV_HOPS,
	  .offset = offsetof(struct inventory, vip.address),
	  .rule = &inv_vip_rule,
	  .example = "192.0.2.9/24",
	  .otherwise = "the endpoint, if it is an address; the prefix length of the interface",
	  .help = "The virtual IP (VIP): an unused address in the nodes' subnet, with or without a "
		  "prefix length. Or a list of one IPv4 and one IPv6 address, which move "
		  "together." },
	{ .name = "interface",
	  .type = INV_STR,
	  .offset = offsetof(struct inventory, vip.interface),
	  .rule = &inv_interface_rule,
	  .example = "eth0",
	  .otherwise = "on each node, the interface that has the node's address",
	  .help = "The network interface for the VIP." },
	{ .name = "virtualRouterID",
	  .type = INV_INT,
	  .offset = offsetof(struct inventory, vip.virtual_router_id),
	  .min = 1,
	  .max = 255,
	  .fallback = "51",
	  .help = "The VRRP virtual router ID (VRID). It must differ from that of every other "
		  "cluster or router in the subnet. 'hactl config init' writes the VIP's last "
		  "byte." },
	{ .name = "unicast",
	  .type = INV_BOOL,
	  .offset = offsetof(struct inventory, vip.unicast),
	  .fallback = "true",
	  .help = "Whether the nodes send VRRP adverts to each other's addresses. false uses "
		  "multicast, which many networks block." },
	{ .name = "advertInterval",
	  .type = INV_DURATION,
	  .offset = offsetof(struct inventory, vip.advert_ms),
	  .min = HA_ADVERT_MIN_MS,
	  .max = HA_ADVERT_MAX_MS,
	  .fallback = "200ms",
	  .help = "How often the holder of the VIP sends an advert. After three missed adverts, "
		  "another node takes over. Must be a multiple of 10ms." },
	{ .name = "preempt",
	  .type = INV_BOOL,
	  .offset = offsetof(struct inventory, vip.preempt),
	  .fallback = "false",
	  .help = "Whether the VIP fails back to the first healthy node in the file. With false, "
		  "the VIP stays where it is while that node is healthy. Every move breaks open "
		  "connections." },
	{ .name = "notify",
	  .type = INV_STR,
	  .offset = offsetof(struct inventory, vip.notify),
	  .rule = &inv_program_rule,
	  .example = "/usr/local/sbin/move-floating-ip",
	  .otherwise = "nothing is run",
	  .help = "A program on the control-plane nodes that keepalived runs as root when a node "
		  "becomes MASTER, BACKUP or FAULT, with the new state as third argument. Use it "
		  "for addresses that a provider routes, or for NAT that follows the VIP. Only one "
		  "call runs at a time, for at most 60 s, and the last one has the newest state." },
	{ .type = INV_END },
};

static const struct inv_key kubeadm_keys[] = {
	{ .name = "config",
	  .type = INV_PATH,
	  .offset = offsetof(struct inventory, kubeadm.config),
	  .rule = &inv_path_rule,
	  .example = "kubeadm-config.yaml",
	  .otherwise = "documents that hactl generates",
	  .help = "Your own kubeadm configuration file, in any API version. hactl converts it to "
		  "the version that the nodes' kubeadm reads, and adds missing fields." },
	{ .name = "files",
	  .type = INV_PATH,
	  .offset = offsetof(struct inventory, kubeadm.files),
	  .rule = &inv_path_rule,
	  .example = "./files",
	  .otherwise = "nothing is copied",
	  .help = "A directory whose files are copied to all control-plane nodes before kubeadm "
		  "runs: files/etc/kubernetes/audit.yaml becomes /etc/kubernetes/audit.yaml. Use "
		  "it for an audit policy, an encryption configuration, and other files of "
		  "extraVolumes. Only root can read a new file; one that is replaced keeps its "
		  "owner and mode, but is never more public than your copy. hactl skips .git, and "
		  "top-level names that start with a dot." },
	{ .name = "ignorePreflightErrors",
	  .type = INV_STRS,
	  .offset = offsetof(struct inventory, kubeadm.ignore_preflight_errors),
	  .rule = &inv_preflight_rule,
	  .example = "[Swap]",
	  .otherwise = "none",
	  .help = "Preflight checks to ignore, like kubeadm's flag --ignore-preflight-errors. "
		  "hactl also skips its own matching checks, and has four more names: "
		  "ManifestEdits (manifests that were edited by hand), Network "
		  "(ports, packet sizes and filters, name servers, VRRP and disks), Volumes "
		  "(extraVolumes) and ProductUUID (duplicate "
		  "UUIDs)." },
	{ .type = INV_END },
};

static const struct inv_key failover_keys[] = {
	{ .name = "localDNS",
	  .type = INV_BOOL,
	  .is_switch = true,
	  .offset = offsetof(struct inventory, failover.local_dns),
	  .safe = "true",
	  .help = "Whether CoreDNS runs on every node, and pods prefer the one on their node. DNS "
		  "lookups on other nodes then keep working when a node fails. It needs Kubernetes "
		  "1.34, and kube-proxy or a replacement that supports PreferSameNode. 'hactl "
		  "apply' turns it on and off." },
	{ .name = "localAPI",
	  .type = INV_BOOL,
	  .offset = offsetof(struct inventory, failover.local_api),
	  .fallback = "false",
	  .example = "true",
	  .help = "Whether the kubernetes Service routes pods through HAProxy on their node, whose "
		  "health check drops a failed API server within seconds. It needs loadBalancer: "
		  "local and Kubernetes 1.21. Network policies must allow localEndpoint." },
	{ .name = "nodeTimeout",
	  .type = INV_DURATION,
	  .offset = offsetof(struct inventory, failover.node_timeout_ms),
	  .min = 12000,
	  .max = 600000,
	  .example = "16s",
	  .otherwise = "that of Kubernetes, 50s since 1.32",
	  .help = "The node monitor grace period: after this long without a heartbeat, a node is "
		  "NotReady, and its pods leave their Services. That also happens to a node that "
		  "only stalls. Less than 40s needs loadBalancer: local. Flags in your kubeadm "
		  "file take precedence." },
	{ .name = "evictAfter",
	  .type = INV_DURATION,
	  .offset = offsetof(struct inventory, failover.evict_after_ms),
	  .min = 15000,
	  .max = 3600000,
	  .example = "30s",
	  .otherwise = "that of Kubernetes, 5m",
	  .help = "The default tolerationSeconds: after this long on a node that is NotReady, pods "
		  "are evicted and start elsewhere. Existing pods keep the time that they were "
		  "created with." },
	{ .type = INV_END },
};

static const struct inv_key security_keys[] = {
	{ .name = "signKubeletCertificates",
	  .type = INV_BOOL,
	  .offset = offsetof(struct inventory, security.signs_kubelets),
	  .safe = "true",
	  .help = "Whether the cluster's CA signs the serving certificate of each kubelet. Clients "
		  "such as metrics-server can then verify the kubelets." },
	{ .name = "encryptSecrets",
	  .type = INV_BOOL,
	  .offset = offsetof(struct inventory, security.encrypts_secrets),
	  .safe = "true",
	  .help = "Encryption at rest: whether etcd stores Secrets encrypted, with a key that "
		  "hactl generates. Your own "
		  "EncryptionConfiguration takes precedence." },
	{ .name = "profile",
	  .type = INV_CHOICE,
	  .offset = offsetof(struct inventory, security.profile),
	  .choices = (const char *const[]){ "none", "cis-1.12", NULL },
	  .safe = "none",
	  .help = "Settings from the CIS Kubernetes Benchmark of that edition, except those that "
		  "break workloads. Values in your kubeadm file take precedence. Not for hosted "
		  "clusters." },
	{ .type = INV_END },
};

static const struct inv_key drill_keys[] = {
	{ .name = "powerCommand",
	  .type = INV_STR,
	  .offset = offsetof(struct inventory, drill.power_command),
	  .rule = &inv_command_rule,
	  .example = "./power.sh",
	  .otherwise = "none; the power scenario is skipped",
	  .help = "A command on this machine that cuts a node's power and switches it on again, "
		  "for example through IPMI. It gets two more arguments: off or on, and the name "
		  "of the node." },
	{ .type = INV_END },
};

static const struct inv_key hosted_keys[] = {
	{ .name = "config",
	  .type = INV_PATH,
	  .offset = offsetof(struct inventory, hosted.config),
	  .rule = &inv_path_rule,
	  .required = true,
	  .example = "../management/hactl.yaml",
	  .help = "The hactl.yaml of the management cluster." },
	{ .name = "balancerImage",
	  .type = INV_STR,
	  .offset = offsetof(struct inventory, hosted.balancer_image),
	  .rule = &inv_image_rule,
	  .fallback = "docker.io/library/haproxy:3.2-alpine",
	  .help = "The image of HAProxy, the load balancer for the hosted API servers. hactl reads "
		  "this field only when it creates the cluster." },
	{ .type = INV_END },
};

const struct inv_key inv_root_keys[] = {
	{ .name = "apiVersion",
	  .type = INV_CHOICE,
	  .offset = INV_NOWHERE,
	  .required = true,
	  .choices = api_versions,
	  .example = "hactl/v1",
	  .help = "The version of the file format." },
	{ .name = "kind",
	  .type = INV_CHOICE,
	  .offset = INV_NOWHERE,
	  .required = true,
	  .choices = kinds,
	  .example = "Cluster",
	  .help = "The type of the file." },
	{ .name = "include",
	  .type = INV_FILES,
	  .example = "../common.yaml",
	  .otherwise = "none",
	  .help = "Up to 8 files with settings that clusters share. This file overrides them, and "
		  "a "
		  "later one an earlier one: maps merge, lists and single values are replaced, and "
		  "null removes a field. They cannot have include, or a cluster's name, endpoint, "
		  "VIP, router ID and nodes." },
	{ .name = "name",
	  .type = INV_STR,
	  .offset = offsetof(struct inventory, name),
	  .rule = &inv_name_rule,
	  .fallback = INV_USUAL_NAME,
	  .help = "The name of the cluster. Without it, a new cluster takes clusterName from its "
		  "kubeadm file, and a running one keeps its name." },
	{ .name = "endpoint",
	  .type = INV_STR,
	  .offset = offsetof(struct inventory, endpoint),
	  .required = true,
	  .unless = "loadBalancer",
	  .rule = &inv_endpoint_rule,
	  .example = "192.0.2.9:6443",
	  .help = "The control-plane endpoint: the VIP, an external load balancer or a DNS name "
		  "for either, with a port (default 6443). It goes into certificates and "
		  "kubeconfigs. 'hactl apply --reconfigure' moves a running cluster to another "
		  "one. With loadBalancer: local, it is only for clients outside the cluster, and "
		  "you can leave it out. Without it, hactl takes controlPlaneEndpoint from the "
		  "kubeadm "
		  "file." },
	{ .name = "formerEndpoint",
	  .type = INV_STR,
	  .offset = offsetof(struct inventory, former_endpoint),
	  .rule = &inv_endpoint_rule,
	  .example = "192.0.2.8:6443",
	  .help = "The endpoint that the cluster had before. It stays in the certificates and, if "
		  "it was a VIP, keeps answering. Remove it when no client uses it any more." },
	{ .name = "kubernetesVersion",
	  .type = INV_STR,
	  .offset = offsetof(struct inventory, kubernetes_version),
	  .rule = &inv_version_rule,
	  .example = "v1.36.2",
	  .otherwise = "the version of kubeadm on the nodes; without one, the newest that hactl "
		       "and the network plugin support",
	  .help = "The Kubernetes version: v1.36.2, stable, or the newest patch release of a minor "
		  "one, as v1.36 or stable-1.36." },
	{ .name = "podSubnet",
	  .type = INV_STR,
	  .offset = offsetof(struct inventory, pod_subnet),
	  .rule = &inv_subnets_rule,
	  .example = "10.244.0.0/16",
	  .otherwise = "none",
	  .help = "The pod network CIDR, which most CNI plugins need. For dual-stack, give one "
		  "range of each IP family. It cannot change after the cluster was created." },
	{ .name = "serviceSubnet",
	  .type = INV_STR,
	  .offset = offsetof(struct inventory, service_subnet),
	  .rule = &inv_subnets_rule,
	  .example = "10.96.0.0/12",
	  .otherwise = "the value in your kubeadm file, or 10.96.0.0/12",
	  .help = "The Service CIDR: the range for cluster IPs. Set it for IPv6, or if the default "
		  "overlaps your network. It cannot change after the cluster was created." },
	{ .name = "networkPlugin",
	  .type = INV_MAP,
	  .offset = offsetof(struct inventory, plugin),
	  .keys = inv_plugin_keys,
	  .has_short_form = true,
	  .example = "flannel",
	  .otherwise = "none",
	  .help = "The CNI plugin that 'hactl apply' installs: flannel, calico, cilium or none. "
		  "For another version or your own manifest, use a map." },
	{ .name = "schedulable",
	  .type = INV_BOOL,
	  .offset = offsetof(struct inventory, schedulable),
	  .fallback = "false",
	  .help = "Whether workloads can run on control-plane nodes, which then have no "
		  "control-plane taint." },
	{ .name = "maxUnavailable",
	  .type = INV_STR,
	  .offset = offsetof(struct inventory, max_unavailable),
	  .rule = &inv_count_rule,
	  .otherwise = "1",
	  .example = "10%",
	  .help = "How many workers can be unavailable during a rolling upgrade, restart or apply "
		  "--reconfigure: a number, or a percentage of the workers." },
	{ .name = "controlPlane",
	  .type = INV_NODES,
	  .required = true,
	  .unless = "hostedBy",
	  .keys = inv_node_keys,
	  .help = "The control-plane nodes, by default with stacked etcd. The cluster starts on "
		  "the first. Use an odd number for etcd's quorum: 3 nodes survive 1 failure, 5 "
		  "survive 2. Each is a map, or only [USER@]ADDRESS[:PORT]: 192.0.2.11 is named "
		  "node-192-0-2-11." },
	{ .name = "hostedBy",
	  .type = INV_MAP,
	  .keys = hosted_keys,
	  .has_short_form = true,
	  .example = "../management/hactl.yaml",
	  .otherwise = "none",
	  .help = "For a hosted control plane, instead of controlPlane: the management cluster, "
		  "whose control-plane nodes run it as pods. The endpoint is then the management "
		  "cluster's VIP, with another port." },
	{ .name = "workers",
	  .type = INV_NODES,
	  .keys = inv_node_keys,
	  .like = "controlPlane",
	  .otherwise = "none",
	  .help = "The workers, with the same fields as controlPlane." },
	{ .name = "etcd",
	  .type = INV_NODES,
	  .keys = inv_node_keys,
	  .like = "controlPlane",
	  .word = "none",
	  .otherwise = "as the cluster has it; in a new one, a member on each control-plane node",
	  .help = "Machines that run only etcd. They are not nodes of Kubernetes, so they have no "
		  "labels, taints or groups. Use an odd number; two control-plane nodes then "
		  "survive a failure, too. 'hactl apply --reconfigure' moves the etcd of a running "
		  "cluster there. none undoes a move that has not finished." },
	{ .name = "groups",
	  .type = INV_GROUPS,
	  .keys = inv_group_keys,
	  .example = "{storage: {labels: {disk: ssd}, packages: [open-iscsi]}}",
	  .otherwise = "none",
	  .help = "Settings for some nodes, by the name that these list in their own groups. The "
		  "groups all, control-plane and "
		  "workers need no list. The name also selects the nodes in apply, restart, exec, "
		  "repair and --skip." },
	{ .name = "ssh",
	  .type = INV_MAP,
	  .offset = offsetof(struct inventory, ssh),
	  .keys = inv_ssh_keys,
	  .help = "How to connect to the nodes. A node's own ssh fields override these." },
	{ .name = "loadBalancer",
	  .type = INV_CHOICE,
	  .offset = offsetof(struct inventory, load_balancer),
	  .choices = balancers,
	  .advice = "for an external load balancer, remove this field, set endpoint to its "
		    "address, and set vip.provider to none",
	  .fallback = "none",
	  .help = "haproxy runs HAProxy on every control-plane node, so that all API servers share "
		  "the load behind the VIP. The API servers then need a separate port: set "
		  "endpoint to ADDRESS:8443, or localAPIEndpoint.bindPort in the kubeadm "
		  "documents. local runs HAProxy on every node, for the cluster's own clients. It "
		  "works with a VIP, with an external load balancer, and with neither." },
	{ .name = "localEndpoint",
	  .type = INV_STR,
	  .offset = offsetof(struct inventory, local.text),
	  .rule = &inv_local_rule,
	  .example = "198.18.0.1:6445",
	  .otherwise = "198.18.0.1:6445, or [fd68:6163:746c::1]:6445 for nodes with IPv6",
	  .help = "With loadBalancer: local, where each node's proxy listens. The address is on "
		  "the loopback interface, and must be unused in your networks. It cannot change "
		  "while the cluster uses it." },
	{ .name = "vip",
	  .type = INV_MAP,
	  .offset = 0,
	  .keys = vip_keys,
	  .help = "How clients reach the API when a control-plane node fails." },
	{ .name = "kubeadm",
	  .type = INV_MAP,
	  .offset = 0,
	  .keys = kubeadm_keys,
	  .help = "Settings for kubeadm." },
	{ .name = "addons",
	  .type = INV_LIST,
	  .offset = offsetof(struct inventory, addons),
	  .keys = inv_addon_keys,
	  .size = sizeof(struct inv_addon),
	  .example = "[{name: storage, manifest: storage.yaml}]",
	  .otherwise = "none",
	  .help = "Manifests and Helm charts that 'hactl apply' installs in this order, once the "
		  "nodes are Ready. It deletes nothing that you remove from them." },
	{ .name = "mirrors",
	  .type = INV_MAP,
	  .keys = inv_mirror_keys,
	  .help = "Private package repositories and registries for --install, for example in an "
		  "air-gapped network. Other packages come from each node's own repositories." },
	{ .name = "proxy",
	  .type = INV_MAP,
	  .keys = inv_proxy_keys,
	  .help = "The HTTP proxy through which nodes get packages and images with --install." },
	{ .name = "containerd",
	  .type = INV_MAP,
	  .keys = inv_containerd_keys,
	  .help = "Settings for the containerd that --install sets up." },
	{ .name = "download",
	  .type = INV_MAP,
	  .keys = inv_download_keys,
	  .help = "Settings for hactl download, which prepares an air-gapped installation. It also "
		  "uses mirrors." },
	{ .name = "failover",
	  .type = INV_MAP,
	  .keys = failover_keys,
	  .help = "How quickly workloads recover when a node fails. 'hactl config explain "
		  "failover' prints the expected times." },
	{ .name = "security",
	  .type = INV_MAP,
	  .keys = security_keys,
	  .help = "Hardening. A running cluster gets it with hactl apply --reconfigure." },
	{ .name = "maintenance",
	  .type = INV_MAP,
	  .offset = offsetof(struct inventory, maintenance),
	  .keys = inv_maintenance_keys,
	  .advice =
		  "to turn it off, write {renewCertificates: false, etcd: false, snapshots: none}",
	  .help = "What a timer on each control-plane node does as root, while hactl does not run. "
		  "'hactl apply' installs and removes it. Not for hosted clusters." },
	{ .name = "gracefulShutdown",
	  .type = INV_DURATION,
	  .offset = offsetof(struct inventory, shutdown_ms),
	  .min = 5000,
	  .max = 1200000,
	  .safe = "1m",
	  .word = "none",
	  .help = "The longest time that pods can delay a reboot or power-off. The node first "
		  "takes them out of their "
		  "Services. With none, a reboot is like a power cut for them." },
	{ .name = "reserve",
	  .type = INV_CHOICE,
	  .offset = offsetof(struct inventory, reserves),
	  .choices = (const char *const[]){ "none", "auto", NULL },
	  .safe = "auto",
	  .help = "auto keeps memory, CPU, disk and process IDs from pods, by each node's size, "
		  "and gives etcd and the API "
		  "server requests. It needs Kubernetes 1.30. 'hactl config explain reserve' "
		  "prints the amounts." },
	{ .name = "drill",
	  .type = INV_MAP,
	  .offset = 0,
	  .keys = drill_keys,
	  .help = "Settings for hactl drill, the failover test." },
	{ .name = "timeouts",
	  .type = INV_MAP,
	  .offset = 0,
	  .keys = inv_timeout_keys,
	  .help = "Time limits for slow steps. ssh.connectTimeout limits connecting, and --timeout "
		  "the whole run. hactl closes a connection that is silent for 10 seconds." },
	{ .type = INV_END },
};
