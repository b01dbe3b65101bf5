#include "inventory/keys.h"

#include "ha/ha.h"
#include "inventory/inventory.h"

static const char *const api_versions[] = { "hactl/v1", NULL };
static const char *const kinds[] = { "Cluster", NULL };
static const char *const providers[] = { "keepalived", "none", NULL }; /* enum inv_vip_provider */
static const char *const balancers[] = { "none", "haproxy", NULL }; /* enum inv_load_balancer */
static const char *const sudos[] = { "auto", "sudo", "doas", "none", NULL }; /* enum inv_sudo */
static const char *const transports[] = { "auto", "libssh2", "openssh", NULL }; /* enum inv_transport */
static const char *const effects[] = { "NoSchedule", "PreferNoSchedule", "NoExecute", NULL };

/* Offsets in struct inv_ssh. There are no fixed defaults for what ssh_config can set. */
static const struct inv_key ssh_keys[] = {
	{ .name = "user", .type = INV_STR, .offset = offsetof(struct inv_ssh, user),
	  .rule = &inv_user_rule, .example = "root", .otherwise = "User in ssh_config, else root",
	  .help = "The login user. Users other than root need sudo or doas on the nodes." },
	{ .name = "port", .type = INV_INT, .offset = offsetof(struct inv_ssh, port),
	  .min = 1, .max = 65535, .example = "22", .otherwise = "Port in ssh_config, else 22",
	  .help = "The SSH port." },
	{ .name = "identityFile", .type = INV_PATH, .offset = offsetof(struct inv_ssh, identity_file),
	  .rule = &inv_path_rule, .example = "~/.ssh/id_ed25519",
	  .otherwise = "IdentityFile in ssh_config, else the keys in the SSH agent and the usual "
	  	"files in ~/.ssh",
	  .help = "The private key to log in with." },
	{ .name = "passwordFile", .type = INV_PATH, .offset = offsetof(struct inv_ssh, password_file),
	  .rule = &inv_path_rule, .example = "~/.config/hactl/password",
	  .otherwise = "none; on a terminal, hactl asks for the password if no key works",
	  .help = "A file with the login password in its first line. Keys are tried first." },
	{ .name = "passwordEnv", .type = INV_STR, .offset = offsetof(struct inv_ssh, password_env),
	  .rule = &inv_variable_rule, .secret = true, .example = "HACTL_PASSWORD", .otherwise = "none",
	  .help = "The environment variable with the login password, instead of passwordFile." },
	{ .name = "sudo", .type = INV_CHOICE, .offset = offsetof(struct inv_ssh, sudo),
	  .choices = sudos, .fallback = "auto",
	  .help = "How a login user other than root becomes root. auto uses sudo, or doas if "
	  	"there is no sudo; none stays the login user." },
	{ .name = "sudoPasswordFile", .type = INV_PATH,
	  .offset = offsetof(struct inv_ssh, sudo_password_file),
	  .rule = &inv_path_rule, .example = "~/.config/hactl/sudo-password",
	  .otherwise = "the login password; on a terminal, hactl asks if sudo needs another one",
	  .help = "A file with the sudo password in its first line." },
	{ .name = "bastion", .type = INV_HOPS, .offset = offsetof(struct inv_ssh, bastion),
	  .rule = &inv_hop_rule, .word = "none", .example = "ops@bastion.example.com",
	  .otherwise = "ProxyJump in ssh_config, else none",
	  .help = "The jump host for the nodes, or a list of jump hosts, nearest first. All "
	  	"nodes share one connection to it. none connects directly, whatever ssh_config "
	  	"says." },
	{ .name = "transport", .type = INV_CHOICE, .offset = offsetof(struct inv_ssh, transport),
	  .choices = transports, .fallback = "auto",
	  .help = "The SSH client: libssh2, built into hactl, or OpenSSH's ssh. auto uses "
	  	"libssh2 to log in with keys, and ssh for everything else." },
	{ .name = "config", .type = INV_PATH, .offset = offsetof(struct inv_ssh, config_file),
	  .rule = &inv_path_rule, .word = "none", .example = "ssh_config",
	  .otherwise = "~/.ssh/config and /etc/ssh/ssh_config",
	  .help = "The ssh_config file to read. Fields in hactl.yaml override it. none ignores "
	  	"ssh_config." },
	{ .name = "knownHostsFile", .type = INV_PATH,
	  .offset = offsetof(struct inv_ssh, known_hosts_file),
	  .rule = &inv_path_rule, .example = "known_hosts",
	  .otherwise = "UserKnownHostsFile and GlobalKnownHostsFile in ssh_config, else "
	  	"~/.ssh/known_hosts and /etc/ssh/ssh_known_hosts",
	  .help = "The known_hosts file. Unknown host keys are refused." },
	{ .name = "connectTimeout", .type = INV_DURATION,
	  .offset = offsetof(struct inv_ssh, connect_timeout_ms),
	  .min = 100, .max = 600000, .example = "10s", .otherwise = "ConnectTimeout in "
	  	"ssh_config, else 10s",
	  .help = "How long to wait for a node to answer: 10s, 1500ms, or a number of seconds. "
		"The login has at least three times as long. Above 10s, 'hactl status' also waits longer." },
	{ .type = INV_END },
};

/* Offsets in struct inv_taint. */
const struct inv_key inv_taint_keys[] = {
	{ .name = "key", .type = INV_STR, .offset = offsetof(struct inv_taint, key), .required = true,
	  .rule = &inv_label_key_rule, .example = "dedicated", .help = "The taint's key." },
	{ .name = "value", .type = INV_STR, .offset = offsetof(struct inv_taint, value),
	  .rule = &inv_label_value_rule, .fallback = "", .help = "The taint's value." },
	{ .name = "effect", .type = INV_STR, .offset = offsetof(struct inv_taint, effect),
	  .required = true, .choices = effects, .example = "NoSchedule", .help = "The taint's "
	  	"effect." },
	{ .type = INV_END },
};

/* Offsets in struct inv_node. */
const struct inv_key inv_node_keys[] = {
	{ .name = "name", .type = INV_STR, .offset = offsetof(struct inv_node, name),
	  .rule = &inv_name_rule, .example = "m1", .otherwise = "the address, if it is a DNS name",
	  .help = "The name of the node in Kubernetes." },
	{ .name = "address", .type = INV_STR, .offset = offsetof(struct inv_node, address),
	  .required = true, .rule = &inv_host_rule, .example = "192.0.2.11",
	  .help = "The node's own address: IPv4, IPv6 or a DNS name." },
	{ .name = "ssh", .type = INV_MAP, .offset = offsetof(struct inv_node, ssh), .keys = ssh_keys,
	  .like = "ssh", .otherwise = "the cluster's ssh fields",
	  .help = "SSH fields for this node only. They override those of the cluster." },
	{ .name = "sshAddress", .type = INV_STR, .offset = offsetof(struct inv_node, ssh_address),
	  .rule = &inv_host_rule, .example = "203.0.113.11", .otherwise = "address",
	  .help = "Where SSH reaches the node, for example through NAT. The cluster does not use it." },
	{ .name = "sshHostKey", .type = INV_STR, .offset = offsetof(struct inv_node, ssh_host_key),
	  .rule = &inv_host_key_rule,
	  .example = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIFkRp5MY6ZnEJpzwI9hmzQVxxJRCyTFjVz0EOoKmsTdQ",
	  .otherwise = "the key in known_hosts",
	  .help = "The node's SSH host key, as in its /etc/ssh/ssh_host_*_key.pub. hactl then "
	  	"accepts only this key and ignores known_hosts." },
	{ .name = "labels", .type = INV_LABELS, .offset = offsetof(struct inv_node, labels),
	  .example = "{zone: a}", .otherwise = "none", .help = "The node's labels, as a map." },
	{ .name = "taints", .type = INV_TAINTS, .offset = 0, .keys = inv_taint_keys,
	  .example = "[dedicated=db:NoSchedule]", .otherwise = "none",
	  .help = "The node's taints: a list of KEY[=VALUE]:EFFECT, or of maps with the fields "
	  	"key, value and effect." },
	{ .type = INV_END },
};

/* All other offsets are in struct inventory. */
static const struct inv_key vip_keys[] = {
	{ .name = "provider", .type = INV_CHOICE, .offset = offsetof(struct inventory, vip.provider),
	  .choices = providers, .fallback = "keepalived",
	  .help = "What moves the VIP to a node with a working API server. Use none if the "
	  	"endpoint is an external load balancer." },
	{ .name = "address", .type = INV_HOPS, .offset = offsetof(struct inventory, vip.address),
	  .rule = &inv_vip_rule, .example = "192.0.2.9/24",
	  .otherwise = "the endpoint, if it is an address; the prefix length of the interface",
	  .help = "The virtual IP (VIP): an unused address in the nodes' subnet, with or without "
	  	"a prefix length. Or a list of one IPv4 and one IPv6 address, which move "
	  	"together." },
	{ .name = "interface", .type = INV_STR, .offset = offsetof(struct inventory, vip.interface),
	  .rule = &inv_interface_rule, .example = "eth0",
	  .otherwise = "on each node, the interface that has the node's address",
	  .help = "The network interface for the VIP." },
	{ .name = "virtualRouterID", .type = INV_INT,
	  .offset = offsetof(struct inventory, vip.virtual_router_id),
	  .min = 1, .max = 255, .fallback = "51",
	  .help = "Keeps this cluster's VRRP traffic apart from others. Must be unique in the "
	  	"subnet." },
	{ .name = "unicast", .type = INV_BOOL, .offset = offsetof(struct inventory, vip.unicast),
	  .fallback = "true",
	  .help = "Whether the nodes send VRRP adverts to each other's addresses. false uses "
	  	"multicast, which many networks block." },
	{ .name = "advertInterval", .type = INV_DURATION, .offset = offsetof(struct inventory, vip.advert_ms),
	  .min = HA_ADVERT_MIN_MS, .max = HA_ADVERT_MAX_MS, .fallback = "200ms",
	  .help = "How often the holder of the VIP sends an advert. After three missed adverts, "
	  	"another node takes over. Must be a multiple of 10ms." },
	{ .name = "preempt", .type = INV_BOOL, .offset = offsetof(struct inventory, vip.preempt),
	  .fallback = "false",
	  .help = "Whether the first healthy node in the file takes the VIP back. With false, "
	  	"the VIP stays where it is while that node is healthy. Every move breaks open "
	  	"connections." },
	{ .name = "notify", .type = INV_STR, .offset = offsetof(struct inventory, vip.notify),
	  .rule = &inv_program_rule, .example = "/usr/local/sbin/move-floating-ip", .otherwise = "nothing is run",
	  .help = "A program on the control-plane nodes that keepalived runs as root when a node "
	  	"becomes MASTER, BACKUP or FAULT, with the new state as third argument. Use it "
	  	"for addresses that a provider routes, or for NAT that follows the VIP. Only one "
	  	"call runs at a time, for at most 60 s, and the last one has the newest state." },
	{ .type = INV_END },
};

static const struct inv_key kubeadm_keys[] = {
	{ .name = "config", .type = INV_PATH, .offset = offsetof(struct inventory, kubeadm.config),
	  .rule = &inv_path_rule, .example = "kubeadm-config.yaml",
	  .otherwise = "documents that hactl generates",
	  .help = "Your own kubeadm configuration file, in any API version. hactl converts it to "
	  	"the version that the nodes' kubeadm reads, and adds missing fields." },
	{ .name = "files", .type = INV_PATH, .offset = offsetof(struct inventory, kubeadm.files),
	  .rule = &inv_path_rule, .example = "./files", .otherwise = "nothing is copied",
	  .help = "A directory whose files are copied to all control-plane nodes before kubeadm runs: "
	  	"files/etc/kubernetes/audit.yaml becomes /etc/kubernetes/audit.yaml. Use it for an "
	  	"audit policy, an encryption configuration, and other files of extraVolumes." },
	{ .name = "ignorePreflightErrors", .type = INV_STRS,
	  .offset = offsetof(struct inventory, kubeadm.ignore_preflight_errors),
	  .rule = &inv_preflight_rule, .example = "[Swap]", .otherwise = "none",
	  .help = "kubeadm checks to ignore. hactl skips its own checks of the same things, too. "
	  	"Network stands for hactl's tests of ports, VRRP and disks." },
	{ .type = INV_END },
};

static const struct inv_key drill_keys[] = {
	{ .name = "powerCommand", .type = INV_STR, .offset = offsetof(struct inventory, drill.power_command),
	  .rule = &inv_command_rule, .example = "./power.sh", .otherwise = "none; the power "
	  	"scenario is skipped",
	  .help = "A command on this machine that cuts a node's power and switches it on again. "
	  	"It gets two more arguments: off or on, and the name of the node." },
	{ .type = INV_END },
};

#define ONE_DAY_MS (24 * 60 * 60 * 1000)

static const struct inv_key timeout_keys[] = {
	{ .name = "kubeadm", .type = INV_DURATION, .offset = offsetof(struct inventory, timeouts.kubeadm_ms),
	  .min = 1000, .max = ONE_DAY_MS, .fallback = "15m",
	  .help = "Time limit for kubeadm init or join on a node, including image downloads. "
	  	"When it is reached, hactl reports the likely cause; kubeadm keeps running, and "
	  	"the next run waits for it." },
	{ .name = "silence", .type = INV_DURATION, .offset = offsetof(struct inventory, timeouts.silence_ms),
	  .min = 1000, .max = ONE_DAY_MS, .fallback = "10m",
	  .help = "Time limit for silence from kubeadm. It prints nothing while it downloads "
	  	"images, and for up to 4 minutes while it waits for the control plane." },
	{ .name = "install", .type = INV_DURATION, .offset = offsetof(struct inventory, timeouts.install_ms),
	  .min = 1000, .max = ONE_DAY_MS, .fallback = "15m",
	  .help = "Time limit for installing packages on a node." },
	{ .name = "ready", .type = INV_DURATION, .offset = offsetof(struct inventory, timeouts.ready_ms),
	  .min = 1000, .max = ONE_DAY_MS, .fallback = "3m",
	  .help = "Time limit for a node to become Ready after it has joined." },
	{ .name = "drain", .type = INV_DURATION, .offset = offsetof(struct inventory, timeouts.drain_ms),
	  .min = 1000, .max = ONE_DAY_MS, .fallback = "10m",
	  .help = "Time limit for all pods to leave a node. Then the node becomes schedulable again." },
	{ .type = INV_END },
};

const struct inv_key inv_root_keys[] = {
	{ .name = "apiVersion", .type = INV_CHOICE, .offset = INV_NOWHERE, .required = true,
	  .choices = api_versions, .example = "hactl/v1", .help = "The version of the file "
	  	"format." },
	{ .name = "kind", .type = INV_CHOICE, .offset = INV_NOWHERE, .required = true,
	  .choices = kinds, .example = "Cluster", .help = "The type of the file." },
	{ .name = "name", .type = INV_STR, .offset = offsetof(struct inventory, name),
	  .rule = &inv_name_rule, .fallback = "kubernetes", .help = "The name of the cluster." },
	{ .name = "endpoint", .type = INV_STR, .offset = offsetof(struct inventory, endpoint),
	  .required = true, .rule = &inv_endpoint_rule, .example = "192.0.2.9:6443",
	  .help = "The address of the API for all clients: the VIP or a DNS name for it, with a "
	  	"port (default 6443). It goes into certificates and kubeconfigs, so choose one "
	  	"that can stay." },
	{ .name = "kubernetesVersion", .type = INV_STR,
	  .offset = offsetof(struct inventory, kubernetes_version),
	  .rule = &inv_version_rule, .example = "v1.31.0",
	  .otherwise = "the version of kubeadm on the nodes",
	  .help = "The Kubernetes version: v1.31.0, stable, or stable-1.31." },
	{ .name = "podSubnet", .type = INV_STR, .offset = offsetof(struct inventory, pod_subnet),
	  .rule = &inv_subnets_rule, .example = "10.244.0.0/16", .otherwise = "none",
	  .help = "The address range for pods, which most network plugins need. It cannot change after the "
	  	"cluster was created." },
	{ .name = "schedulable", .type = INV_BOOL, .offset = offsetof(struct inventory, schedulable),
	  .fallback = "false", .help = "Whether ordinary pods can run on control-plane nodes." },
	{ .name = "controlPlane", .type = INV_NODES, .required = true, .keys = inv_node_keys,
	  .help = "The control-plane nodes; the cluster starts on the first. Use an odd number: "
	  	"3 nodes survive 1 failure, 5 survive 2." },
	{ .name = "workers", .type = INV_NODES, .keys = inv_node_keys, .like = "controlPlane",
	  .otherwise = "none", .help = "The workers, with the same fields." },
	{ .name = "ssh", .type = INV_MAP, .offset = offsetof(struct inventory, ssh), .keys = ssh_keys,
	  .help = "How to connect to the nodes. A node's own ssh fields override these." },
	{ .name = "loadBalancer", .type = INV_CHOICE, .offset = offsetof(struct inventory, load_balancer),
	  .choices = balancers, .fallback = "none",
	  .help = "haproxy runs HAProxy on every control-plane node, so that all API servers "
	  	"share the load behind the VIP. The API servers then need a port of their own: "
	  	"set endpoint to ADDRESS:8443, or localAPIEndpoint.bindPort in the kubeadm "
	  	"documents." },
	{ .name = "vip", .type = INV_MAP, .offset = 0, .keys = vip_keys,
	  .help = "How clients reach the API when a control-plane node fails." },
	{ .name = "kubeadm", .type = INV_MAP, .offset = 0, .keys = kubeadm_keys,
	  .help = "Settings for kubeadm." },
	{ .name = "drill", .type = INV_MAP, .offset = 0, .keys = drill_keys,
	  .help = "Settings for hactl drill." },
	{ .name = "timeouts", .type = INV_MAP, .offset = 0, .keys = timeout_keys,
	  .help = "Time limits for slow steps. ssh.connectTimeout limits connecting, and "
	  	"--timeout the whole run. hactl closes a connection that is silent for 10 "
	  	"seconds." },
	{ .type = INV_END },
};
