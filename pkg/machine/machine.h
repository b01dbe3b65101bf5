/* Turns a fresh system into one that kubeadm accepts. It is the one installer of packages, also for
 * upgrades. */
#ifndef MACHINE_MACHINE_H
#define MACHINE_MACHINE_H

#include "cluster/cluster.h"

/* With opt.install, provides what the targets lack. Checks all of them before it changes one. A dry
 * run leaves their facts as they would be afterwards. Needs cluster_find(). */
int machine_prepare(struct run *r, struct err *err);

/* Installs these packages of Kubernetes, which have spaces between them. Those that were held stay
 * so. */
int machine_install_release(struct node *n, const char *names, const char *version, struct err *err)
	MUST_CHECK;
/* Lists the patch releases ("v1.34.3") of a version's minor release that the node can install, the
 * newest first. Fails if there is none, unless the version is exact and the source is the user's
 * own. */
int machine_list_patches(struct node *n, const char *version, struct strs *out, struct err *err)
	MUST_CHECK;
/* Completes an installation during which the node lost power. */
int machine_finish(struct node *n, struct err *err);

#endif
