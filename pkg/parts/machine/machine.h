/* Turns a fresh system into one that kubeadm accepts. It is the one installer of packages, also for
 * upgrades. */
#ifndef MACHINE_MACHINE_H
#define MACHINE_MACHINE_H

#include "cluster/cluster.h"

/* With opt.install, provides what the targets lack. Checks all of them before it changes one. A dry
 * run leaves their facts as they would be afterwards. Needs cluster_find(). */
int machine_prepare(struct run *r, struct err *err);
/* Two of its steps, for a node that has joined. */
int machine_restore_kernel(struct node *n, struct err *err);
int machine_open_firewall(struct node *n, struct err *err);
int machine_turn_swap_off(struct node *n, struct err *err);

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

/* ---- on this machine, for nodes that have no source ---- */

/* The packages for a bare node. Owns system, arch and version. */
struct machine_order {
	struct node *node;             /* its remote is this machine */
	const char *work, *top;        /* a temporary directory, and the kit's or NULL */
	char *system, *arch, *version; /* NULL for the default; set by machine_order() */
};
/* Appends "FILE SIZE SHA256 URL" for each package. SIZE is 0 if it needs machine_get_order(). */
int machine_order(struct machine_order *o, struct buf *list, struct err *err) MUST_CHECK;
/* Lets the package manager download them into top/packages. files have spaces between them. */
int machine_get_order(const struct machine_order *o, const char *files, struct err *err) MUST_CHECK;
/* Writes work/list, which makes a source of them on a node. */
int machine_index_order(const struct machine_order *o, const char *files, struct err *err)
	MUST_CHECK;
/* Writes work/kubeadm, for this machine. file is its package in top/packages, or NULL. */
int machine_unpack_kubeadm(const struct machine_order *o, const char *file, struct err *err)
	MUST_CHECK;
void machine_release_order(struct machine_order *o);
/* Replaces the error of a script on this machine by its last line. Returns -1. */
int machine_tell_plainly(const struct remote_result *res, struct err *err);

#endif
