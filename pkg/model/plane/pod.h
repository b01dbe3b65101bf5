/* A static pod, as its manifest describes it. Only its first container counts. */
#ifndef PLANE_POD_H
#define PLANE_POD_H

#include "base/buf.h"
#include "base/strs.h"

struct plane_pod {
	char *file;          /* its manifest on the node; NULL if there is no such pod */
	char *name;          /* "kube-system/etcd" */
	char *image;         /* may be "" */
	char *endpoint;      /* of an API server, as kubeadm has noted it; may be "" */
	struct strs options; /* "name=value", without dashes */
	struct strs mounts;  /* pairs: a path in the container, and the node's path or "" */
};

/* Returns false, and leaves out empty, if the text is not a pod. The kubelet skips such files. */
bool plane_pod_read(const char *file, const struct buf *text, struct plane_pod *out);
void plane_pod_copy(const struct plane_pod *p, struct plane_pod *out);
void plane_pod_release(struct plane_pod *p);
#define auto_plane_pod AUTO(plane_pod_release)

/* Returns the last value of an option, or NULL if there is none. Borrowed. */
const char *plane_option(const struct plane_pod *p, const char *name);

/* Returns where the node has a path of the container, or NULL if that is not on one of the node's
 * directories. path may be NULL. The caller frees it. */
char *plane_on_node(const struct plane_pod *p, const char *path);

/* Returns the path without repeated and final slashes. The caller frees it. */
char *plane_clean_path(const char *path);

#endif
