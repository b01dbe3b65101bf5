/* Upgrades of a cluster to another release of Kubernetes. */
#ifndef UPGRADE_UPGRADE_H
#define UPGRADE_UPGRADE_H

#include "cluster/cluster.h"

/* Connects, and upgrades the cluster to opt.upgrade.version, one node at a time. If that is NULL,
 * upgrades only the container runtimes. */
int upgrade_cluster(struct run *r, struct err *err);

/* The quick guards of an upgrade to opt.upgrade.version. They add problems, and skip what does not
 * answer in time. settings is from upgrade_read_settings(). */
void upgrade_foresee(struct run *r);
void upgrade_foresee_webhooks(struct run *r);
void upgrade_foresee_node(struct node *n, const char *settings, int timeout_ms);

/* Adds a risk for each containerd that does not fit its kubelet. */
void upgrade_judge_runtimes(struct run *r);

/* ---- its parts ---- */

/* Returns whether this is the version of the upgrade. version may be NULL or no version. */
bool upgrade_is_at(const char *version, const struct run *r);

/* Sets version to the newest patch release of a minor one ("v1.34") that the nodes can install. If
 * label names a patch release, refuses one that their package source does not list. */
int upgrade_find_patch(struct run *r, const char *label, char version[32], struct err *err)
	MUST_CHECK;
/* Sets version to the target, or to a release on the way there. Returns 1 if that is not the last
 * one. Sets *kubelets if these must follow before the release after it. */
int upgrade_next_release(struct run *r, const char *target, char version[32], bool *kubelets,
			 struct err *err) MUST_CHECK;

/* Returns whether kubeadm has nothing left to do for the node's control plane. */
bool upgrade_has_control_plane(const struct node *n);
/* Returns whether kubeadm has begun an upgrade of the node, and not finished it. */
bool upgrade_was_interrupted(const struct node *n);
/* Goes before a node's last change. Then a repeated run that finds no work still ends with the
 * test. */
int upgrade_mark_untested(struct node *n, struct err *err) MUST_CHECK;
/* Returns whether a control-plane node has this version, or an interrupted upgrade. */
bool upgrade_has_begun(const struct run *r);
/* Returns whether the node changes before the upgrade ends, now or on the way to a later
 * release. */
bool upgrade_concerns(const struct node *n);
/* Checks the cluster and the nodes before anything changes. */
int upgrade_check(struct run *r, struct err *err);
int upgrade_check_health(struct run *r, struct err *err);

/* Appends the KubeletConfiguration that kubeadm writes to all nodes, or nothing if there is
 * none. */
int upgrade_read_settings(struct run *r, struct buf *out, struct err *err) MUST_CHECK;
/* Adds problems for options that the new kubelet does not know or kubeadm would remove, for a full
 * disk, and for cgroup v1. */
int upgrade_check_node(struct node *n, struct err *err);
/* Starts the new components with the cluster's options, as far as to print their version. Skips
 * those whose image is missing. */
int upgrade_try_options(struct run *r, struct err *err) MUST_CHECK;
/* kubeadm waits in vain for a member that cannot vote yet. Adds a problem if the new etcd may take
 * others for such members. */
int upgrade_check_learners(struct run *r, struct err *err) MUST_CHECK;
/* Adds a problem if etcd would not start with the image that it gets. */
void upgrade_check_etcd_image(struct run *r);
/* Adds problems for edits of CoreDNS, and for addons that were removed and would come back. */
int upgrade_check_addons(struct run *r, struct err *err) MUST_CHECK;

/* For a hosted control plane: returns 1 if it has the version; refuses what it cannot get; and
 * upgrades it. */
int upgrade_has_hosted(struct run *r, struct err *err) MUST_CHECK;
int upgrade_check_hosted(struct run *r, struct err *err) MUST_CHECK;
int upgrade_hosted(struct run *r, struct err *err);

/* ---- programs and images of the new release ---- */

/* Finds the files of --binaries and --images. Call programs_close() also after a failure. */
int programs_open(struct run *r, struct err *err) MUST_CHECK;
void programs_close(struct run *r);
/* Returns how many MB the new programs and this machine's images need on a node. */
int programs_size_mb(const struct run *r);
/* Fails if the node cannot import the archives of --images. */
int programs_check_runtime(struct node *n, struct err *err) MUST_CHECK;

/* Copies all programs to the node (opt.upgrade.binaries), but installs only kubeadm. With
 * opt.install, it comes as a package. */
int programs_provide(struct node *n, struct err *err);
/* Installs the others from the same source, if there is one. names have spaces between them. */
int programs_install(struct node *n, const char *names, struct err *err) MUST_CHECK;
/* Completes an installation of packages during which the node lost power. */
int programs_finish(struct node *n, struct err *err);

/* Imports the images into containerd. */
int programs_import(struct node *n, struct err *err);
/* Pulls the images that the node needs. */
int programs_pull(struct node *n, struct err *err);

/* Reports a webhook that keeps the API from creating kubeadm's pods, and then fails. */
int upgrade_check_webhooks(struct run *r, struct err *err) MUST_CHECK;

/* The step for an etcd machine, and its problems before. The first does nothing for a node. */
int upgrade_member(struct node *n, struct err *err);
int upgrade_check_member(struct node *n, struct err *err) MUST_CHECK;
/* Returns the documents that may pin etcd's image, or NULL. */
const struct kubeadm_config *upgrade_find_pins(const struct run *r);

/* Installs the new kubelet, but does not restart it. */
int upgrade_install_kubelet(struct node *n, struct err *err) MUST_CHECK;
/* The round that follows the control planes. */
extern const struct round upgrade_kubelets;
/* Returns whether it can begin before all of them are upgraded. */
bool upgrade_can_overlap(const struct run *r);
/* Returns whether the node is drained on the way to the last release. */
bool upgrade_will_drain(const struct node *n);

/* Returns whether a kubelet of this version needs a drain. */
bool upgrade_disturbs_pods(const struct node *n, const char *version);

/* ---- the container runtime ---- */

/* Finds which nodes get another containerd, and names those that keep an old one. */
int upgrade_plan_runtimes(struct run *r, struct err *err) MUST_CHECK;
/* It is due with the last release, or with an earlier one that needs it. */
bool upgrade_runtime_is_due(const struct node *n);
int upgrade_runtime(struct node *n, struct err *err);
/* These end an interrupted one. Only the second needs the API. */
int upgrade_settle_runtime(struct node *n, struct err *err);
int upgrade_confirm_runtime(struct node *n, struct err *err);
/* A whole round. Returns 1 if it paused. */
int upgrade_only_runtimes(struct run *r, struct err *err) MUST_CHECK;

/* For pkg/front/kinds. */
int upgrade_has_only_nodes(struct run *r, struct err *err);

#endif
