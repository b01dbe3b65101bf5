/*
 * What differs between releases of Kubernetes and their kubeadm. No other file compares versions.
 *
 * A version is a text such as "v1.20.2", "1.31.0-rc.1+x" or "1.31". A release that is newer than
 * the table counts as the last one in it.
 */
#ifndef KUBEADM_RELEASES_H
#define KUBEADM_RELEASES_H

#include <time.h>

#include "kubeadm/kubeadm.h"

struct release {
	enum kubeadm_api api;       /* the newest that kubeadm reads without a flag */
	const char *etcd;           /* "3.5": what kubeadm runs, without the patch release */
	const char *kubelet_config; /* the ConfigMap with the kubelets' settings */
	bool master_taint, control_plane_taint; /* what kubeadm sets on control-plane nodes */
	bool socket_url;                        /* criSocket is a URL, not a path */
	bool learners;                          /* kubeadm adds etcd members as learners */
	bool needs_cgroup_v2;                   /* the kubelet does not start with cgroup v1 */
	bool systemd_cgroups; /* kubeadm configures kubelets for systemd's control groups */
	bool ends_watches;    /* an API server that shuts down can end its watches */
	bool stays_ready; /* a kubelet that starts does not report NotReady (pull request 124430) */
	bool asks_cgroups; /* the kubelet asks the runtime for its cgroup driver (KEP 4033) */
	int kubelet_skew;  /* how many releases behind kubelets can be when kubeadm upgrades a
			      cluster */
};

/* Never returns NULL. What is not a version counts as the newest release. */
const struct release *releases_get(const char *version);

/* Returns NULL and sets err if this is not a version, or too old for hactl. */
const struct release *releases_find(const char *version, struct err *err) MUST_CHECK;

/* Returns the first release that reads an API version, or the newest one if the version is
 * experimental. */
const struct release *releases_first(enum kubeadm_api api);
int releases_first_minor(enum kubeadm_api api); /* 31 for v1beta4 */

/* Refuses a text that is not a version. */
int releases_check(const char *version, struct err *err) MUST_CHECK;

/* Returns a warning if the release is newer than the table, or else NULL. The caller frees it. */
char *releases_warning(const char *version);

/* Checks that this kubeadm installs this version of Kubernetes. */
int releases_check_install(const char *kubeadm, const char *version, struct err *err) MUST_CHECK;

/* Returns whether this kubeadm has `config validate`, and reads this API version with it. */
bool releases_validates(const char *kubeadm, enum kubeadm_api api);

/* Checks that some kubeadm both reads this API version and installs this version of Kubernetes. */
int releases_check_api(enum kubeadm_api api, const char *version, struct err *err) MUST_CHECK;

/* An upgrade goes through every minor release. Returns 1 and the next version: either to, or a
 * minor release on the way ("v1.34"), of which any patch release will do. Returns 0 if from is to,
 * and -1 if to is older. Compares only the numbers. */
int releases_next(const char *from, const char *to, char next[32], struct err *err) MUST_CHECK;

/* Returns whether two versions belong to the same minor release. */
bool releases_same_minor(const char *a, const char *b);

/* Returns whether kubeadm upgrades a control plane to this version while a node has this
 * kubelet. */
bool releases_allows_kubelet(const char *version, const char *kubelet);

/* Returns "1.34" for the label stable-1.34, and any other text as it is. Borrowed. May be NULL. */
const char *releases_without_label(const char *text);
/* Returns a warning if a version or label is too old or too new, or NULL. The caller frees it. */
char *releases_doubt(const char *text);
/* Returns 34 for v1.34.3. What is not a version counts as the newest release. */
int releases_minor(const char *version);
/* Returns true if its kubeadm may take what kubeadm_validate() refuses. version may be NULL. */
bool releases_predates_rules(const char *version);
/* Returns the newest minor release that both hactl and a network plugin support. name may be NULL.
 * version is the plugin's, or NULL for the one that hactl installs. */
int releases_newest_for_plugin(const char *name, const char *version);
/* Returns a warning if Kubernetes' version or label is too old or too new for that plugin, or else
 * NULL. Each may be NULL. The caller frees it. */
char *releases_doubt_plugin(const char *kubernetes, const char *name, const char *version);
/* Returns the day of a release's end of life ("2026-10-27") if it has passed, or else NULL. */
const char *releases_ended_on(const char *version, time_t now);
/* Returns 35 for 1.35, or 0 if all releases of the table have ended. */
int releases_oldest_maintained(time_t now);
/* Returns whether its KubeletConfiguration has this field, which 1.34 lacks. */
bool releases_has_later_field(const char *version, const char *name);
/* Returns whether its API server has defaults for the age, number and size of audit logs. */
bool releases_rotates_audit_logs(const char *version);
/* Returns whether this upgrade ends the controller manager's mount for FlexVolume. */
bool releases_drops_flex_mount(const char *from, const char *to);
/* Returns true if kubelets then mount volumes with an SELinux context (pull request 139956). */
bool releases_begins_context_mounts(const char *from, const char *to);
/* Lists the minor releases ("v1.36") to look for in a mirror, which may lack some: the preferred
 * one, a few before it, and then the later ones. */
void releases_list_choices(int preferred, struct strs *out);
/* Lists those whose repository may have the extended signing key for a version, the latest first.
 * A repository shows it only after its next publication. So for weeks, only a release that is newer
 * than hactl may have it. version may be NULL. */
void releases_list_for_key(const char *version, struct strs *out);
/* Returns the oldest patch release of each containerd that its project recommends for the release:
 * "1.7.28 or 2.1.5". All after the last one fit, too. */
const char *releases_containerd(const char *version);
bool releases_fits_containerd(const char *version, const char *containerd);
/* Returns how safe this upgrade is, or 0 for a step back. */
enum { RELEASES_LATER = 1, RELEASES_LONG_TERM, RELEASES_PATCH };
int releases_rank_containerd(const char *from, const char *to);
/* Returns whether to is of the next minor release, or of the next with long-term support: the steps
 * that containerd supports. version is that of Kubernetes. */
bool releases_is_next_containerd(const char *version, const char *from, const char *to);

/* Returns the oldest containerd with which the kubelet works at all: "1.6". */
const char *releases_needed_containerd(const char *version);
/* runtime is what a Node reports: "containerd://1.6.20". */
bool releases_allows_runtime(const char *version, const char *runtime);

/* Returns how many minor releases one etcd ("3.6", "v3.6.5-0") is ahead of another, or -1 if a text
 * is not a version. */
int releases_etcd_steps(const char *from, const char *to);
/* Returns the tag of the patch release that etcd's guide asks for before this etcd ("3.5.21",
 * "v3.6.5-0", "3.6") gets its next minor release. NULL if it needs none. */
const char *releases_etcd_patch(const char *etcd);
/* The same for a cluster of the minor release before version, whose upgrade brings this etcd. */
const char *releases_etcd_on_the_way(const char *version, const char *etcd);
/* Returns whether etcd 3.6 can take this one's voting members for learners (etcd's issue 20793). */
bool releases_etcd_loses_voters(const char *etcd);
/* Returns whether this etcd crashes on log entries of etcd 3.5. "3.7" may be such a one. */
bool releases_etcd_needs_new_log(const char *etcd);
/* Returns false if this etcd lacks options that the release's kubeadm always writes. */
bool releases_starts_etcd(const char *version, const char *etcd);
/* Returns the first release with this minor release of etcd, or NULL if there is none. */
const struct release *releases_with_etcd(const char *etcd);

/* Returns whether kubeadm upgrade skips an addon that is disabled. Earlier releases skip one
 * without its ConfigMap. */
bool releases_disables_addons(const char *version);
/* Returns whether this can be the tag of kubeadm's CoreDNS in a cluster of this version. */
bool releases_has_dns(const char *version, const char *tag);

/* These two also take a label, or NULL. A Service can prefer its client's node (KEP 3015): */
bool releases_prefers_same_node(const char *version);
/* Returns the default of node-monitor-grace-period. */
int releases_node_grace_s(const char *version);
bool releases_has_slices(const char *version);
bool releases_has_config_dir(const char *version); /* its kubelet */
bool releases_reloads_serving_cert(const char *version);
/* its kubelet, without a restart */ /* EndpointSlices
					of
					discovery.k8s.io/v1
				      */

/* Returns the version in kubeadm's form, "v1.34.3". The caller frees it. */
char *releases_text(const char *version, struct err *err) MUST_CHECK;
/* Returns whether the version has a patch release. "v1.34" has none. */
bool releases_is_exact(const char *version);

/* An option with which newer components do not start. */
struct releases_option {
	const char *component; /* "kubelet"; "kubeadm" for its feature gates; NULL: all but etcd */
	const char *name;      /* without dashes; a final * stands for any text */
	const char *value;     /* one of several, separated by commas; NULL means any */
	int gone;              /* the first release without it: 24 for 1.24 */
	const char *instead;   /* "use secure-port" */
};

bool releases_has_lost(const struct release *r, const struct releases_option *o);

/* Returns the entry if the release does not have this option any more, or else NULL. value may be
 * NULL. */
const struct releases_option *releases_gone(const struct release *r, const char *component,
					    const char *name, const char *value);

#endif
