/* PersistentVolumes, and the nodes that can use them. */
#ifndef KUBE_VOLUME_H
#define KUBE_VOLUME_H

#include "kube/node.h"

struct kube_volume {
	const char *name, *claim; /* "namespace/name" */
	bool tied;                /* it has a node affinity */
	const char *host_path;    /* NULL for another kind of volume */
	const void *terms;        /* for kube_volume_fits() */
};

/* Calls found for each bound volume, which is borrowed. Fails if there are more than 5 million. */
int kube_each_volume(struct kube *k, void (*found)(void *ctx, const struct kube_volume *v),
		     void *ctx, struct err *err) MUST_CHECK;

/* Returns whether the volume's node affinity selects the node. labels are "key=value". */
bool kube_volume_fits(const struct kube_volume *v, const char *node, const struct strs *labels);

#endif
