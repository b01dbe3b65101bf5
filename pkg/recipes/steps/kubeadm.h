/* What hactl lets kubeadm do on a node, and its configuration for that. */
#ifndef STEPS_KUBEADM_H
#define STEPS_KUBEADM_H

#include "cluster/cluster.h"
#include "kube/config.h"
#include "pki/pki.h"

#define STEPS_INIT_CONFIG "/var/lib/hactl/kubeadm-init.yaml"
#define STEPS_JOIN_CONFIG "/var/lib/hactl/kubeadm-join.yaml"

/* Uses the user's documents.
 * version is that of Kubernetes. NULL takes it from hactl.yaml, the kubeadm file, or the node's
 * kubeadm, in this order. */
int steps_render_init(const struct run *r, const struct node *n, const char *version,
		      struct buf *out, struct err *err) MUST_CHECK;

/* Runs kubeadm with a configuration file. Its output goes to the node's log, its phases are
 * reported as progress. part is "all" or, for a join, "prepare" or "etcd". An upgrade has no file
 * (NULL); its part is "apply" or "node". */
int steps_run_kubeadm(struct node *n, const char *step, const char *verb, const char *part,
		      const struct buf *config, struct err *err) MUST_CHECK;

/* Returns the directory on the nodes with patches for an upgrade, or "". */
const char *steps_patches(const struct node *n);

/* Returns the addresses that the node's kubelet reports: one or, in a dual-stack cluster, one of
 * each family. The caller frees them. */
char *steps_node_ip(const struct node *n);

/* Time limits for kubeadm, in total and without output. From hactl.yaml, but raised if kubeadm
 * itself was told to wait longer. */
int steps_kubeadm_ms(const struct run *r);
int steps_silence_ms(const struct run *r);
/* Lists the kubeadm preflight checks to ignore on a node. */
void steps_list_ignored(const struct node *n, struct strs *out);
/* The same for an upgrade, separated by commas. The caller frees it. */
char *steps_upgrade_ignores(const struct node *n);

/* Renders the configuration with which kubeadm signs certificates. Without one, and without an API,
 * it would use defaults. Fails if the node does not have the CA's key. */
int steps_render_signer(const struct node *n, struct buf *out, struct err *err) MUST_CHECK;
/* Appends the InitConfiguration that describes a running control-plane node, and the line that ends
 * that document. patches may be NULL. */
void steps_render_running(const struct node *n, const char *api_version, const char *patches,
			  struct buf *out);
/* Returns the address that its API server advertises. */
const char *steps_advertised(const struct node *n);
/* Renders now->documents for the phases of kubeadm init on this node. */
int steps_render_stored(const struct node *n, struct buf *out, struct err *err) MUST_CHECK;
/* Creates a client certificate on a control-plane node, with kubeadm. 0 minutes are a year. A host
 * signs for the guest of its run. */
int steps_sign_client(const struct node *signer, const struct pki_client *who, int minutes,
		      struct kube_config *out, struct err *err) MUST_CHECK;

/* For pkg/front/kinds. */
int steps_sign_on_node(const struct node *signer, const struct pki_client *who, int minutes,
		       struct kube_config *out, struct err *err);
int steps_sign_on_host(const struct node *signer, const struct pki_client *who, int minutes,
		       struct kube_config *out, struct err *err);

#endif
