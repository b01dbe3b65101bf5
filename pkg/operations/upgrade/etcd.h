/* What etcd needs before it gets its next minor release. */
#ifndef UPGRADE_ETCD_H
#define UPGRADE_ETCD_H

#include "cluster/cluster.h"

/* Gives etcd the patch release and the log that opt.upgrade.version needs. Call it after
 * the checks and the import of images, before a control plane changes. Does nothing for an external
 * etcd or a hosted cluster. */
int upgrade_prepare_etcd(struct run *r, struct err *err) MUST_CHECK;

/* ---- its parts, which hosted clusters share ---- */

struct upgrade_member {
	struct node *node;          /* where it runs */
	char version[32];           /* "3.5.24"; "" if it is not known */
	const char *dir;            /* of its data; borrowed */
	const char *snapshot_count; /* borrowed; NULL or "" for the default */
};

struct upgrade_etcd {
	const char *next; /* the pinned tag, or else kubeadm's minor release */
	struct upgrade_member *v;
	size_t n;
	struct kube *(*open)(struct run *r, struct node *n, struct err *err);
};
void upgrade_add_member(struct upgrade_etcd *e, const struct upgrade_member *m);
void upgrade_release_etcd(struct upgrade_etcd *e);
#define auto_upgrade_etcd AUTO(upgrade_release_etcd)

/* Returns the tag of the patch release that a member needs first, or NULL. */
const char *upgrade_find_etcd_patch(const struct upgrade_etcd *e);
/* Returns whether the next etcd is known not to start without that patch release. */
bool upgrade_breaks_etcd(const struct run *r, const struct upgrade_etcd *e);
/* Refuses a log that upgrade_renew_logs() cannot renew. Changes nothing. */
int upgrade_check_logs(struct run *r, const struct upgrade_etcd *e, struct err *err) MUST_CHECK;
/* A step: lets members save a raft snapshot if the next etcd would crash on their log. */
int upgrade_renew_logs(struct run *r, struct upgrade_etcd *e, struct err *err) MUST_CHECK;

#endif
