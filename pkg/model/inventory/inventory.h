/*
 * Reads and validates hactl.yaml, which describes a cluster.
 *
 * One key table (inventory/keys.c) drives reading, defaults, the annotated example and the
 * reference. The strings belong to struct inventory and are freed with it. Values that are not set
 * are NULL or 0, unless they have a fixed default.
 */
#ifndef INVENTORY_INVENTORY_H
#define INVENTORY_INVENTORY_H

#include <stdio.h>

#include "base/buf.h"
#include "base/strs.h"

enum inv_sudo { INV_SUDO_AUTO, INV_SUDO_SUDO, INV_SUDO_DOAS, INV_SUDO_NONE };
enum inv_transport { INV_TRANSPORT_AUTO, INV_TRANSPORT_LIBSSH2, INV_TRANSPORT_OPENSSH };

/* Values that are not set here may still be set in ssh_config. */
struct inv_ssh {
	const char *user;          /* NULL if not set */
	int port;                  /* 0 if not set */
	const char *identity_file; /* resolved path, or NULL */
	const char *password_file; /* resolved path, or NULL; never with password_env */
	const char *password_env;  /* name of a variable, or NULL */
	enum inv_sudo sudo;
	const char *sudo_password_file; /* resolved path, or NULL */
	const char *bastion;            /* like ProxyJump: [user@]host[:port] of each hop, in
					 * order, separated by commas; "none"; or NULL if not set */
	enum inv_transport transport;
	const char *config_file;      /* resolved path, "none", or NULL for ssh's default */
	const char *known_hosts_file; /* resolved path, or NULL for the user's and the system's */
	int connect_timeout_ms;       /* 0 if not set */
};

struct inv_taint {
	const char *key, *value, *effect;
};

struct inv_node {
	const char *name;
	const char *address; /* IPv4, IPv6 or a host name */
	bool control_plane;
	bool is_etcd;             /* an etcd machine, which is not a node of Kubernetes */
	struct inv_ssh ssh;       /* includes the cluster's settings */
	const char *ssh_address;  /* if SSH does not use address; or NULL */
	const char *ssh_host_key; /* "TYPE BASE64": the only accepted key; or NULL */
	struct strs labels;       /* "key=value" */
	struct inv_taint *taints;
	size_t ntaints;
	struct strs groups; /* only for inventory_selects() */
	/* From its groups, as may be labels and taints: */
	struct strs managed; /* those of them that leave the node with hactl.yaml: "label KEY",
				"taint KEY:EFFECT" */
	struct strs packages, modules, sysctls; /* the last are "name=value" */
	struct strs files;                      /* resolved directories that stand for its / */
	struct json_t *kubelet;                 /* fields of its KubeletConfiguration, or NULL */
};

#define INV_MANIFESTS_MAX 16

/* The first if hactl cannot tell what is wanted. */
enum inv_switch : int { INV_KEEP, INV_OFF, INV_ON };

/* Documents for the cluster: a manifest, or a Helm chart. */
struct inv_addon {
	const char *name;             /* of the network plugin: NULL for the user's own */
	const char *manifest, *chart; /* resolved paths, or URLs */
	const char *repository;       /* URL; chart is then a name in it */
	const char *version, *sha256;
	const char *space;           /* for objects without a namespace */
	const char *values;          /* resolved path */
	const char *login_file;      /* resolved path, or NULL */
	struct inv_addon *manifests; /* of the plugin, in order: in place of manifest, or after
					chart */
	size_t nmanifests;
	struct strs images;       /* that the plugin's operator starts */
	enum inv_switch policies; /* of the plugin */
};

struct inv_mirror {
	const char *url;        /* without a final slash; NULL for the public address */
	const char *key;        /* resolved path; NULL for the publisher's */
	const char *login_file; /* resolved path, or NULL */
};

struct inv_registry {
	const char *name; /* "registry.k8s.io" */
	const char *url;
	const char *ca;         /* resolved path, or NULL */
	const char *login_file; /* resolved path, or NULL */
};

/* In a loaded file, INV_VIP_KUBE_VIP has become INV_VIP_NONE and vip.kube_vip. */
enum inv_vip_provider { INV_VIP_KEEPALIVED, INV_VIP_NONE, INV_VIP_KUBE_VIP };
enum inv_load_balancer { INV_LB_NONE, INV_LB_HAPROXY, INV_LB_LOCAL };
enum inv_profile { INV_PROFILE_NONE, INV_PROFILE_CIS };

struct inv_security {
	bool signs_kubelets, encrypts_secrets;
	enum inv_profile profile;
	/* From pkg/parts/defaults: */
	bool verifies_kubelets;  /* API servers demand certificates from the cluster's CA */
	bool refuses_encryption; /* it was turned off, so a restore does not turn it on */
};

#define INV_SNAPSHOTS "maintenance.snapshots"
#define INV_SNAPSHOTS_EVERY INV_SNAPSHOTS ".every"

struct inv_maintenance {
	bool renews, etcd;
	int every_ms; /* 0 without snapshots */
	int keep, copy_timeout_ms;
	const char *copy_command; /* may be NULL; can contain a secret */
};

struct inv_endpoint {
	const char *text; /* host:port, always with the port */
	const char *host;
	int port;
};

#define INV_USUAL_NAME "kubernetes"
#define INV_LEAST_TIMEOUT_MS 40000 /* the shortest default that Kubernetes has had */

struct inventory {
	char *path;           /* as given, for messages; "-" is standard input */
	const char *text;     /* of that file */
	struct strs included; /* resolved paths */
	const char *name;
	const char *offered_name; /* what a new cluster gets if the file has no name; or NULL */
	bool is_unnamed; /* the file has no name, and pkg/parts/defaults has not found the cluster's
			  * yet
			  */
	const char *endpoint; /* host:port, for people; see inventory_has_outside() */
	const char *endpoint_host;
	int endpoint_port;              /* default: 6443 */
	const char *max_unavailable;    /* see inventory_count_of(); may be NULL */
	const char *former_endpoint;    /* with or without a port; may be NULL */
	const char *kubernetes_version; /* NULL for the version of kubeadm on the nodes */
	const char *pod_subnet;         /* "10.244.0.0/16,fd01::/48"; may be NULL */
	const char *service_subnet;     /* likewise */
	bool schedulable;
	struct inv_addon plugin; /* see inventory_has_plugin() */
	struct inv_addon *addons;
	size_t naddons;
	struct {
		struct inv_mirror kubernetes, containerd;
		struct inv_registry *registries;
		size_t nregistries;
	} mirrors;
	struct {
		const char *url, *url_file; /* at most one; the latter is a resolved path */
		struct strs except;
	} proxy;
	struct {
		const char *system, *arch;   /* NULL for this machine's */
		struct inv_mirror packages;  /* of the distribution */
		const char *etcd;            /* URL of its releases; NULL for the public one */
		const char *etcd_login_file; /* resolved path, or NULL */
	} download;
	const char *containerd_config; /* resolved path, or NULL */
	struct inv_ssh ssh;            /* of the cluster; each node's ssh includes it */
	struct {
		const char *config; /* resolved path of the management cluster's file, or NULL */
		const char *balancer_image;
	} hosted;
	/* The control plane and the workers, each in the file's order. The etcd machines follow,
	 * and do not count in nnodes. */
	struct inv_node *nodes;
	size_t nnodes, ncontrol_plane, netcd;
	bool stacks_etcd; /* etcd is none */
	enum inv_load_balancer load_balancer;
	struct inv_endpoint local; /* of the proxies; read it with inventory_inside() */
	struct {
		enum inv_vip_provider provider;
		bool kube_vip;         /* the file names kube-vip, which counts as provider none */
		const char *address;   /* without prefix length; NULL only if provider is none */
		int prefix;            /* 0 if not set: found on the nodes */
		const char *second;    /* of the other IP family, or NULL */
		int second_prefix;     /* 0 if not set: found on the nodes */
		const char *interface; /* NULL for the one with the node's address */
		int virtual_router_id; /* default: 51 */
		bool unicast;          /* default: true */
		int advert_ms;         /* default: 200 */
		bool preempt;          /* default: false */
		const char *notify;    /* a program on the nodes, or NULL */
	} vip;
	struct {
		const char *config; /* resolved path, or NULL */
		const char *files;  /* stands for / of the control-plane nodes; or NULL */
		struct strs ignore_preflight_errors;
	} kubeadm;
	struct {
		enum inv_switch local_dns;
		bool local_api;
		int node_timeout_ms, evict_after_ms; /* 0 if not set */
	} failover;
	struct inv_security security;
	struct inv_maintenance maintenance;
	int shutdown_ms;    /* 0 without gracefulShutdown */
	int reserves;       /* 1 for auto */
	struct strs groups; /* their names */
	struct {
		const char *power_command; /* NULL if hactl drill must not cut the power */
	} drill;
	struct {
		int kubeadm_ms, silence_ms, install_ms, ready_ms, drain_ms;
	} timeouts;
	struct strs warnings;   /* "file:line:column: ...", for example about quorum */
	struct json_t *origins; /* of the fields that protect; private to pkg/parts/defaults */
	void *owner;            /* holds the strings */
};

static inline size_t inventory_machines(const struct inventory *inv)
{
	return inv->nnodes + inv->netcd;
}

/* Reads a file, or standard input if path is "-". */
int inventory_load(const char *path, struct inventory *inv, struct err *err) MUST_CHECK;
/* Same from text that was read from path. */
int inventory_parse(const char *path, const char *text, size_t len, struct inventory *inv,
		    struct err *err) MUST_CHECK;
/* Turns err, from reading path, into the error that inventory_load() gives. Returns -1. */
int inventory_unreadable(const char *path, struct err *err);
/* Reads the file that a hosted cluster names, and checks that the two fit. */
int inventory_load_hosts(const struct inventory *guest, struct inventory *hosts, struct err *err)
	MUST_CHECK;
/* Returns "an Ansible inventory" or the like, or NULL if the text is of no other known tool. */
const char *inventory_name_other(const char *text, size_t len);

/* Returns a copy that is freed with inv. */
const char *inventory_keep(struct inventory *inv, const char *text);
void inventory_release(struct inventory *inv);
#define auto_inventory AUTO(inventory_release)

/* Returns the endpoint that nodes use: kubeadm's controlPlaneEndpoint. */
struct inv_endpoint inventory_inside(const struct inventory *inv);
/* Returns false if people connect to each API server. inv->endpoint is then the nodes' endpoint,
 * which no other machine reaches. */
bool inventory_has_outside(const struct inventory *inv);

/* Returns what is wrong with the number of control-plane nodes, or NULL. */
const char *inventory_advice(const struct inventory *inv);

/* Refuses a hosted cluster. */
int inventory_need_machines(const struct inventory *inv, struct err *err) MUST_CHECK;

bool inventory_has_plugin(const struct inventory *inv);
bool inventory_maintains(const struct inventory *inv); /* any task is on */
bool inventory_is_url(const char *place);
/* Appends the "USER:PASSWORD" of a loginFile, or nothing if path is NULL. field is for messages. */
int inventory_read_login(const char *field, const char *path, struct buf *login, struct err *err)
	MUST_CHECK;

/* Refuses settings that work only for a cluster that exists. */
int inventory_check_new_cluster(const struct inventory *inv, struct err *err) MUST_CHECK;

/* Returns the node of that name, or NULL. */
const struct inv_node *inventory_node(const struct inventory *inv, const char *name);
/* The same for an etcd machine. */
const struct inv_node *inventory_etcd(const struct inventory *inv, const char *name);
/* Returns the node with a name that the user typed. The error suggests a similar one. */
const struct inv_node *inventory_named(const struct inventory *inv, const char *name,
				       struct err *err) MUST_CHECK;

/* Returns true if the name is the node's, or that of one of its groups. */
bool inventory_selects(const struct inventory *inv, const char *name, const struct inv_node *n);
bool inventory_is_group(const struct inventory *inv, const char *name); /* under 'groups' */
bool inventory_fits_group(const char *field); /* of KubeletConfiguration */
/* Returns the node's taint with the same key and effect, or NULL. */
const struct inv_taint *inventory_find_taint(const struct inv_node *n,
					     const struct inv_taint *like);
/* Visits each map of the kubelet's fields as it is in the file, for messages with their lines. */
struct yaml_stream;
struct yaml_node;
typedef void inventory_visit(void *ctx, const struct yaml_stream *stream,
			     const struct yaml_node *map);
void inventory_each_kubelet(const struct inventory *inv, inventory_visit *visit, void *ctx);

/* Parses "10s", "1500ms", "2m" or a number of seconds, as in hactl.yaml. Returns -1 on error. */
int inventory_duration_ms(const char *s, long *ms);

/* Write the reference of all fields, as the body of a manual page in roff, as a table in Markdown,
 * and as a JSON schema. */
void inventory_man(FILE *out);
void inventory_markdown(FILE *out);
void inventory_schema(FILE *out);

/* Reads "3", or "10%" of all, rounded down to at least 1. Returns 0 if the text is not valid. */
int inventory_count_of(const char *text, size_t all);
#define INVENTORY_ETCD_MAX 10 /* machines */
#define INVENTORY_COUNT "a number from 1 to 1000, or a share from 1% to 100%"

#endif
