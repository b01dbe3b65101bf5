/* Writes the files for kubeadm init and kubeadm join. */
#ifndef RENDER_RENDER_H
#define RENDER_RENDER_H

#include "base/buf.h"

struct kubeadm_config;

enum render_security { RENDER_ENCRYPTION = 1, RENDER_KUBELET_CA = 2, RENDER_CIS = 4 };

/* Returns true if one of these parts sets an option of this name. */
bool render_secures(unsigned parts, const char *option);
struct plane;
/* Returns true if a control plane has all options of these parts, with any values. */
bool render_is_secured(unsigned parts, const struct plane *p);

struct render_failover {
	bool local_api;
	int node_timeout_s, evict_after_s; /* 0 for the defaults */
};
/* Returns the kubelets' nodeLeaseDurationSeconds. */
int render_lease_s(int node_timeout_s);
/* Returns node-monitor-grace-period of the user's file, or 0. c may be NULL. */
double render_own_grace_s(const struct kubeadm_config *c);
double render_heartbeat_s(const struct kubeadm_config *c, const struct render_failover *f);
/* Refuses options of the user's file with which these cannot work. c may be NULL. */
int render_check_failover(const struct kubeadm_config *c, const struct render_failover *f,
			  struct err *err) MUST_CHECK;
/* Returns true if the file has a KubeletConfiguration. c may be NULL. */
bool render_has_kubelet(const struct kubeadm_config *c);

/* What hactl.yaml has for one node. Each may be NULL or empty, and the user's file takes
 * precedence. */
struct render_own {
	const char *labels, *taints; /* as the kubelet's options have them */
	const char *patches;         /* a directory */
};

struct render_init {
	const char *kubeadm;            /* version on the first node; decides the API version */
	const char *kubernetes_version; /* "v1.20.2", or a label such as "stable-1" */
	const char *cluster_name;       /* may be NULL */
	const char *endpoint;           /* host:port */
	const char *outside;            /* another one that the user's file can have; may be NULL */
	const char *const *cert_sans;   /* ends in NULL; existing ones are not repeated */
	const char *node_name, *advertise_address, *cri_socket; /* of the first node */
	const char *node_ip; /* "10.0.0.1,fd00::1" for two families; NULL: advertise_address */
	bool schedulable;    /* no control-plane taint (taints: []) */
	const char *const *ignore_preflight_errors; /* ends in NULL; may be NULL */
	const char *certificates_dir;               /* takes the place of the user's; may be NULL */
	const char *pod_subnet, *service_subnet;    /* may be NULL */
	unsigned security;                          /* of enum render_security */
	const char *pki_dir;                        /* for its files */
	bool has_etcd_machines;
	struct render_failover failover;
	struct render_own own;
	bool creates;     /* a cluster; single phases keep kubeadm's time limit for the API */
	bool is_imagined; /* the node does not exist, and kubernetes_version replaces the user's */
};

/*
 * Writes the file for `kubeadm init --config`, from the user's documents, or from those in
 * templates/ if c is NULL. It has the newest API version that this kubeadm reads. Comments and
 * documents of other API groups (KubeletConfiguration, KubeProxyConfiguration) stay. Other kubeadm
 * documents, such as JoinConfiguration, are left out. The only secrets in it are the user's own.
 *
 * Adds these values if they are missing, empty or null:
 *   ClusterConfiguration: clusterName, kubernetesVersion, controlPlaneEndpoint,
 *     networking.podSubnet, networking.serviceSubnet
 *   InitConfiguration: localAPIEndpoint.advertiseAddress, timeouts.kubernetesAPICall
 *   InitConfiguration.nodeRegistration: name, criSocket (a URL since kubeadm 1.24, before that a
 *     path), node-ip in kubeletExtraArgs, taints (an empty list if schedulable)
 *
 * Adds missing entries to apiServer.certSANs and nodeRegistration.ignorePreflightErrors. v1beta1
 * does not have the latter, so kubeadm 1.13 and 1.14 need the option instead. Replaces a label in
 * kubernetesVersion (stable-1) with the version given here. Drops public example tokens.
 *
 * Sets ERR_CONFIG if a document is newer than this kubeadm, or if the user's controlPlaneEndpoint,
 * kubernetesVersion, advertiseAddress, name or criSocket differs from the value given here. The
 * error names both.
 */
int render_init(const struct kubeadm_config *c, const struct render_init *in, struct buf *out,
		struct err *err) MUST_CHECK;

struct render_member {
	const char *kubeadm;                  /* its version, 1.31 or newer */
	const char *version;                  /* of Kubernetes; NULL for that of kubeadm */
	const struct kubeadm_config *kubelet; /* has the kubelet's settings; may be NULL */
	const char *name, *address, *cri_socket, *pki_dir;
	const char *peers; /* etcd's option initial-cluster; NULL for the first member */
};
/* Writes the file for kubeadm's phases on an etcd machine, with the settings for etcd in c.
 * c may be NULL. */
int render_member(const struct kubeadm_config *c, const struct render_member *in, struct buf *out,
		  struct err *err) MUST_CHECK;

struct render_join {
	const char *resolv_conf;                /* for this node only; NULL if the cluster's fits */
	const char *kubeadm;                    /* its version on this node */
	const char *endpoint, *token, *ca_hash; /* "sha256:..." */
	const char *outside;                    /* as in struct render_init */
	const char *node_name, *advertise_address, *cri_socket;
	const char *node_ip; /* as in struct render_init */
	bool control_plane;
	bool schedulable; /* a control-plane node without its taint (taints: []) */
	int bind_port;    /* default: 6443 */
	struct render_own own;
	const char *const *ignore_preflight_errors;
};
/*
 * Writes the JoinConfiguration for one node, from the user's document of this kind, or from the one
 * in templates/. Adds the same values as for init; the address goes to controlPlane. The result has
 * a token: the caller must wipe out. out does not grow with the token in it, which would leave
 * copies.
 *
 * Always sets the token, the CA hash and the endpoint. Removes the user's caCertHashes,
 * unsafeSkipCAVerification, tlsBootstrapToken and certificateKey, because hactl creates the token
 * and copies the keys itself. A worker's file has no controlPlane.
 *
 * Sets ERR_CONFIG for the same contradictions as init, and for discovery.file.
 */
int render_join(const struct kubeadm_config *c, const struct render_join *in, struct buf *out,
		struct err *err) MUST_CHECK;

/* Adds the argument to a running cluster's ClusterConfiguration that keeps an etcd member without
 * data from starting a new cluster. Returns 1 if out has the changed document, or 0 if nothing
 * needs to change or etcd is external. */
int render_keep_etcd(const struct buf *cluster, struct buf *out, struct err *err) MUST_CHECK;

/* Writes a running cluster's ClusterConfiguration for another release, in an API version that the
 * kubeadm of that release reads. */
int render_version(const struct kubeadm_config *cluster, const char *version, struct buf *out,
		   struct err *err) MUST_CHECK;

#endif
