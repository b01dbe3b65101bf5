/* Judges the network plugin and the addons by their files on this machine. Runs no helm. */
#ifndef ADDONS_JUDGE_H
#define ADDONS_JUDGE_H

#include "run/verdict.h"
#include "yaml/json.h"

void addons_judge(const struct run *r, struct verdict *v);

/* What addons_judge() has read. */
struct addons_seen {
	json_t *settings; /* a list of the plugin's objects, or of its values */
	bool is_partial;  /* one of the user's files for the plugin was not read */
	bool has_proxy;   /* an addon seems to bring kube-proxy, or a replacement */
};
/* Holds the plugin against the cluster. */
void addons_judge_fit(const struct run *r, const struct addons_seen *seen, struct verdict *v);
/* Returns true if the kubeadm file leaves kube-proxy out. */
bool addons_lacks_proxy(const struct run *r);
/* Returns true if Services may not prefer a pod's own node, which failover.localDNS needs. */
bool addons_may_ignore_dns(const struct run *r);

#endif
