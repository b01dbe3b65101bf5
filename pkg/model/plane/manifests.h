/* The files from which a node's kubelet starts static pods. */
#ifndef PLANE_MANIFESTS_H
#define PLANE_MANIFESTS_H

#include "plane/plane.h"

#define PLANE_MANIFESTS "/etc/kubernetes/manifests/"

struct plane_manifests {
	struct plane_pod pods[PLANE_PARTS]; /* of the control plane */
	struct strs seen;   /* pairs: the name of any static pod, and its first file */
	struct strs copies; /* pairs: a file, and another one for the same pod */
};

/* Adds a file. One outside PLANE_MANIFESTS stands in for a missing one: hactl has moved it. */
void plane_add_manifest(struct plane_manifests *m, const char *file, const struct buf *text);
void plane_manifests_release(struct plane_manifests *m);

#endif
