/* Checks a file for the machines that it is for. */
#ifndef RENDER_SITE_H
#define RENDER_SITE_H

#include "kubeadm/kubeadm.h"

struct site_machine {
	const char *name, *address;
	bool joins; /* with this configuration */
};
struct site {
	const struct site_machine *nodes; /* control-plane nodes first */
	size_t n, ncontrol_plane;
	const char *vips[2];                     /* of both IP families; NULL for none */
	bool has_cluster;                        /* check only what matters for nodes that join */
	const char *endpoint;                    /* host:port */
	const char *outside;                     /* as in struct render_init */
	const char *pod_subnet, *service_subnet; /* of hactl.yaml; may be NULL */
	const char *plugin; /* its name, if it needs a subnet for each node; or NULL */
};
/* Refuses settings that cannot work on these machines: arguments that fit only one node, an API
 * server that does not listen on the VIP, subnets of pods or services that contain a machine,
 * subnets of pods that are too small, and kubelets that do not start or do not find the DNS server.
 * Sets ERR_CONFIG with all of them, and their positions in the file. c may be NULL. */
int site_check(const struct kubeadm_config *c, const struct site *site, struct err *err) MUST_CHECK;
/* Lists only those among the control plane's options, which a running cluster can change. */
void site_list_unfit(const struct kubeadm_config *c, const struct site *site, struct strs *errors);

/* Returns plane_judge_settings() for a file. c may be NULL. The caller frees it. */
char *site_judge_etcd(const struct kubeadm_config *c, bool has_patches);

#endif
