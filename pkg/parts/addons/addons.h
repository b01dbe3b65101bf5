/* Installs the network plugin and the addons: manifests with kubectl on a node, and charts with
 * helm on this machine. */
#ifndef ADDONS_ADDONS_H
#define ADDONS_ADDONS_H

#include "cluster/cluster.h"

/* Reads all of them into r->addons, and checks that the cluster can take them. Changes nothing.
 * Needs cluster_find(). */
int addons_load(struct run *r, struct err *err);
/* Checks that a control-plane node has kubectl, if any addon needs it. */
int addons_check_kubectl(struct run *r, struct err *err);
/* Also applies networkPlugin.policies. Marks the nodes as untested before it changes either. */
int addons_install_plugin(struct run *r, struct err *err);
/* Applies what the plugin still needs once the nodes have joined, before they can be Ready. */
int addons_start_plugin(struct run *r, struct err *err);
int addons_install_others(struct run *r, struct err *err);
/* Returns 1 if hactl has installed a network plugin, and its DaemonSet no longer exists. */
int addons_lacks_plugin(struct kube *k, struct err *err) MUST_CHECK;
void addons_free(struct run *r);
/* Appends their sources, and the values that hactl sets. Needs no cluster and no network. */
int addons_describe(const struct run *r, struct buf *out, struct err *err) MUST_CHECK;

struct addons_lags {
	struct strs *fields, *texts; /* of each chart whose release differs from the files */
	struct strs *uncompared;
};
/* Downloads nothing, and runs no helm. Needs the API. */
int addons_compare_charts(struct run *r, const struct addons_lags *lags, struct err *err)
	MUST_CHECK;

/* What the addons need from outside. */
struct addons_needs {
	const char *work;          /* a temporary directory; borrowed */
	struct strs places, paths; /* where each file is from, and its copy on this machine */
	struct strs images;
};
/* version is that of Kubernetes. Needs no cluster. */
int addons_list_needs(struct run *r, const char *version, struct addons_needs *needs,
		      struct err *err) MUST_CHECK;
void addons_release_needs(struct addons_needs *needs);

#endif
