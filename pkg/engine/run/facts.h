/* Facts about a node. One script, templates/run/facts.sh, gathers them; they are parsed here. */
#ifndef RUN_FACTS_H
#define RUN_FACTS_H

#include <stdint.h>

#include "base/address.h"
#include "base/buf.h"
#include "base/strs.h"
#include "plane/manifests.h"
#include "remote/remote.h"

struct facts_addr {
	char *interface, *address;
	int prefix;
};

struct facts_file {
	char *name; /* relative to the PKI directory: "etcd/ca.key" */
	char sha256[65];
	unsigned mode;
};

struct facts_cert {
	char *name;      /* "etcd/server.crt", "admin.conf" */
	int64_t expires; /* seconds since 1970 */
	struct buf pem;
	int64_t begins;
};

/* The proxy of loadBalancer: local. */
struct facts_proxy {
	struct buf conf, unit; /* empty if they do not exist */
	char *endpoint;        /* that it listens on; "" if the node has no proxy */
	char *servers;         /* their addresses: " 10.0.0.1 10.0.0.2 " */
	char *route;           /* that covers facts_ask.proxy, other than a default route; or "" */
	bool is_enabled;
};

struct facts_size {
	int cpus;                     /* 0 if the size is unknown */
	int64_t memory_mib, disk_mib; /* the latter of the kubelet's directory */
};

struct facts {
	char *hostname, *machine_id, *product_uuid, *os, *os_id, *keepalived, *haproxy, *kubelet,
		*kubeadm_text;
	bool systemd, keepalived_enabled, kubelet_enabled;
	bool haproxy_enabled, haproxy_cfg_packaged;
	bool etcd_disk_empty;          /* etcd's directory is a file system with only lost+found */
	bool resolved;                 /* systemd-resolved is running; it has its own resolv.conf */
	char *resolv_conf;             /* in the cluster's KubeletConfiguration; "" before a join */
	char *resolv_missing;          /* the kubelet's resolv.conf if it does not exist, else "" */
	char *keepalived_conf_path;    /* keepalived.conf, or hactl's file that it includes */
	bool keepalived_conf_packaged; /* keepalived.conf is as its package installed it */
	int swaps;
	char *forwarding_off; /* what is 0 below /proc/sys/net: "ipv4/ip_forward ", or "" */
	char *locked_by;      /* describes the run that holds the node's lock, or "" */
	char *vip_answers, *second_vip_answers; /* yes, no, unknown, or "" if there is no VIP */
	char *macs;                             /* the node's own MAC addresses */
	char *vip_mac; /* MAC address that has the VIP; "" for this node, a router, or none */
	char *endpoint_addresses; /* of the endpoint's name, as resolved here; NULL if numeric */
	struct facts_addr *addrs;
	size_t naddrs;
	struct strs listening; /* "6443 nginx"; names only before a join, or with HAProxy */
	char *cri_socket;      /* the first one found, or NULL */
	char *cri_others;      /* all others, or "" */
	char *cri_missing;     /* those of facts_ask.sockets that do not exist, or "" */
	char *cgroup_v1;       /* "allowed" or "refused" by its kubelet; "" with cgroup v2 */
	char *containerd;      /* its fault: "broken", "without-cri", "[tells-]cgroupfs", "" */
	char *plugin_needs; /* what network plugins would miss, of "br_netfilter bin_dir vxlan" */
	bool lacks_queue;   /* the kernel has no nft_queue */
	char *cgroups_missing;  /* controllers that kubeadm requires: "cpuset, memory", or "" */
	char *resolv_empty;     /* files without a name server, as below */
	char *resolv_loops;     /* files with only loopback name servers: " /etc/resolv.conf " */
	char *sshd;             /* "10.0.0.11:22", until the node has joined; may be "" */
	char *selinux_denies;   /* booleans that keepalived or HAProxy lack, or "" */
	char *apparmor_denies;  /* of curl and haproxy, those that cannot use hactl's files */
	char *runtime_no_proxy; /* ",10.0.0.0/8,.svc,"; "" without a proxy, or after the join */
	bool external_ca; /* the user has provided kubelet.conf, and kubeadm has not run yet */
	char *cni;        /* names of CNI configurations, or "" */
	char *guests;     /* names of hosted clusters that have a directory here: "a b " */
	char *manifests;  /* names of static pod manifests */
	struct plane_manifests static_pods;
	char *kubelet_server;             /* "https://10.0.0.9:6443", or "" */
	char *admin_server;               /* the same for admin.conf */
	char *kubelet_file;               /* its --config; "" if that is FACTS_KUBELET_FILE */
	char *kubelet_root, *kubelet_pki; /* read them with facts_kubelet_root() and _pki() */
	char *kubelet_options;            /* their names: "config max-pods " */
	char *kubelet_name; /* what its kubelet will call the node at its next start, or "" */
	bool has_admin_conf, has_kubelet_conf, has_apiserver_manifest, has_etcd_manifest;
	/* since what it has not passed the test with pods: "join", "plugin", "upgrade",
	 * "restore" or "" */
	char *untested;
	bool has_selinux, selinux_permissive;
	bool has_etcd_data, drilled; /* drilled: a drill has not restored the node yet */
	bool stale_watches;          /* see pkg/operations/apply/watches.c */
	char *control_plane; /* "v1.34.3", of its pods; several if an upgrade was interrupted, with
			      * "none" for a missing manifest */
	char *upgrading;  /* its unfinished part and release: etcd, plane, apply or node; or "" */
	char *rotation;   /* the first line of its record (rotate/parts.h), or "" */
	char *ring;       /* the state of keys/ring.h: "7 rotate write", or "" */
	char *installing; /* "1.34.3 kubeadm" until the package manager has finished, or "" */
	bool tries_settings, upgrades_runtime; /* and has not finished */
	struct strs trusted, retired; /* PEM: of ca.crt, then sa.pub; and of PLANE_RETIRED_FILE */
	bool missed_rotation;         /* see run_find_missed() */
	bool is_complete;             /* the script has reached its end */
	/* What hactl did not finish here. REJOIN: etcd no longer has this node as a member. */
	enum { FACTS_INIT = 1, FACTS_JOIN, FACTS_RESET, FACTS_RESTORE, FACTS_REJOIN } interrupted;
	struct buf keepalived_conf, check_script; /* file contents; the first may have a secret */
	bool has_keepalived_conf, has_check_script, drop_in_missing; /* see keepalived-switch.sh */
	bool check_stopped; /* the service hactl-vip exists, but has not reported lately */
	unsigned keepalived_conf_mode, check_script_mode;
	struct buf haproxy_cfg;
	bool has_haproxy_cfg, curl, arping, nft, kubectl, lacks_tar, lacks_openssl;
	unsigned haproxy_cfg_mode;
	struct facts_proxy proxy;
	struct strs own; /* lines of templates/run/facts-own.sh; read them with facts_own() */
	struct facts_size size;
	bool has_timers; /* its kubelet, from failover.nodeTimeout */
	struct facts_file *pki;
	size_t npki;
	struct facts_cert *certs; /* only with facts_ask.certs or health, as is outdated */
	size_t ncerts;
	bool kubelet_needs_cert;  /* its kubeconfig has or names one */
	bool awaits_serving_cert; /* the kubelet has requested one, and has none yet */
	struct strs outdated;     /* processes that still use an earlier certificate */
	struct buf health; /* with facts_ask.health: all output, even if incomplete; has keys */
	struct buf units;  /* lines on their states; private to cluster/live.h */
	int64_t asked_ms;  /* a time of clock_ms() */
	int64_t booted_ms; /* the same; 0 if it is unknown */
	int64_t api_started_ms;                /* likewise */
	int64_t clock_early_ms, clock_late_ms; /* the node's clock minus ours is between these */
};

struct facts_ask {
	const char *vip, *second_vip; /* may be NULL */
	const char *sockets;          /* of container runtimes, between spaces; may be NULL */
	const char *endpoint_host, *node;
	const char *proxy; /* the address that it should have; may be NULL */
	const char *packages, *patches, *own_files; /* see facts-own.sh; may be NULL */
	const struct plane *plane;                  /* for its paths */
	bool certs;                                 /* read all certificates, too */
	bool sshd;                                  /* also if the node has joined */
	bool health;                                /* the same, and run status.sh */
	bool haproxy;                               /* otherwise, all facts about it are empty */
	int timeout_ms;                             /* 0 means 2 min */
};

/* Replaces the contents of f. Takes one round trip. */
int facts_gather(struct remote *r, const struct facts_ask *ask, struct facts *f, struct err *err)
	MUST_CHECK;

/* Lists the plane's certificates that are not where kubeadm puts them. */
void facts_list_unusual_certs(const struct plane *p, struct strs *out);

/* Forgets files that only lie beside the certificates, and copies of the cluster's CA. */
void facts_drop_unused_certs(struct facts *f, const struct plane *p);

/* Parses the output of the script. */
int facts_parse(const char *text, struct facts *f, struct err *err) MUST_CHECK;
void facts_release(struct facts *f);

/* A pattern for the CNI files of runtimes' packages. They make a node Ready, but connect no nodes.
 */
#define FACTS_RUNTIMES_CNI "+([0-9])-@(podman|crio|containerd-net)*([! ])"
#define FACTS_KUBELET_FILE "/var/lib/kubelet/config.yaml" /* kubeadm writes it */
/* Returns the path of the file that the kubelet reads its settings from. */
const char *facts_kubelet_file(const struct facts *f);
/* Return the directories of its --root-dir and --cert-dir. */
const char *facts_kubelet_root(const struct facts *f);
const char *facts_kubelet_pki(const struct facts *f);
/* Returns true if both nodes have the record of the same rotation. */
bool facts_share_rotation(const struct facts *a, const struct facts *b);

/* Returns the value of a line of facts.own, or NULL if there is none. name may be NULL for any.
 * Borrowed. */
const char *facts_own(const struct facts *f, const char *kind, const char *name);
/* Lists the names of a kind whose values have no spaces. */
void facts_list_own(const struct facts *f, const char *kind, struct strs *out);
/* Adds the hosted clusters of which the node has snapshots. */
void facts_list_saved_guests(const struct facts *f, struct strs *out);

/* Returns the resolv.conf that kubeadm chooses on this node. */
const char *facts_resolv_conf(const struct facts *f);

/* Takes a path or a URL such as "unix:///run/crio/crio.sock". Forgets the other runtimes. */
void facts_choose_socket(struct facts *f, const char *socket);

/* Returns the version of an upgrade that kubeadm did not finish, or NULL. */
const char *facts_upgrading_to(const struct facts *f);
/* Returns the entry with this address, or NULL. Compares numerically. */
const struct facts_addr *facts_addr(const struct facts *f, const char *address);
const struct facts_file *facts_pki(const struct facts *f, const char *name);
const struct facts_cert *facts_cert(const struct facts *f, const char *name);
/* Returns the name of the process that listens on the port, "" if it is unknown, or NULL if the
 * port is unused. */
const char *facts_listener(const struct facts *f, int port);

#endif
