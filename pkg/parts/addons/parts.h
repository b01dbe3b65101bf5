/* The parts of pkg/parts/addons. Private to this module. */
#ifndef ADDONS_PARTS_H
#define ADDONS_PARTS_H

#include "addons/addons.h"
#include "kube/client.h"

/* An addon's chart. path is NULL if it has none, or if it could not be read. */
struct chart {
	char *path;        /* on this machine */
	char *defaults;    /* hactl's values */
	json_t *hooks;     /* as rendered without the cluster */
	size_t start, end; /* of the release's objects, in those of the addon */
	bool is_put_off;   /* until the nodes are Ready */
};

/* A chart's release, as the cluster has it. */
struct chart_release {
	enum release_work {
		RELEASE_NOTHING,
		RELEASE_TAKE_OVER,
		RELEASE_INSTALL,
		RELEASE_UPGRADE
	} work;
	int last, good; /* revisions; 0 if there is none */
	int undone;     /* the one that good has rolled back; or 0 */
	int noted;      /* the revision that hactl has left; -1 if it has never run Helm */
	bool is_pending;
	char digest[65]; /* from the record */
};

struct addon {
	const struct inv_addon *inv;
	bool is_plugin;
	const char *name; /* for messages */
	json_t *objects;  /* as they are applied; a chart's as rendered without the cluster */
	char digest[65];  /* changes with what the user asks for; a chart may render random keys */
	size_t starts[INV_MANIFESTS_MAX]; /* in objects: of each of inv->manifests */
	struct chart chart;
};

struct addons {
	struct addon *v; /* the plugin first */
	size_t n;
	struct addon policies;      /* has objects if it is to be installed */
	bool lacks_image;           /* of that addon */
	struct addons_needs *needs; /* during addons_list_needs(); otherwise NULL */
	bool needs_only_digests;    /* so nothing is downloaded or rendered */
	bool has_ready_nodes;
	char *work; /* a temporary directory for charts, or NULL */
	int helm;   /* its major version; 0 until it is known */

	struct addon *current;
	json_t *due;  /* the objects of current that kubectl is to apply */
	json_t *lost; /* and those that its release has, but not the cluster */
	struct chart_release release;
	bool precedes_helm; /* kubectl creates the release's objects */
	bool renews;        /* the certificates of a release that has not changed */
};

/* ---- apply.c ---- */

int addon_install(struct run *r, struct addon *a, struct err *err) MUST_CHECK;
/* If the current addon is part of the plugin, notes that all nodes need a test. */
int addon_mark_nodes(struct run *r, struct err *err) MUST_CHECK;

/* ---- kubectl.c: for the current addon ---- */

/* Returns a control-plane node with kubectl, or NULL. */
struct node *addon_find_node(const struct run *r);
/* Returns those of the objects that exist, as the API has them. The caller frees the list. */
json_t *addon_read_objects(struct run *r, const json_t *objects, struct err *err) MUST_CHECK;
/* Returns those that do not, apart from Jobs. The caller frees the list. */
json_t *addon_find_missing(struct run *r, const json_t *objects, struct err *err) MUST_CHECK;
/* how is "keep" or "delete"; see addon-apply.sh. */
int addon_kubectl(struct run *r, const char *how, const json_t *objects, struct err *err)
	MUST_CHECK;
/* An error names what is left of due, which includes the objects. */
int addon_apply_objects(struct run *r, const json_t *objects, const json_t *due,
			bool awaits_operator, struct err *err) MUST_CHECK;

struct addon_tries {
	bool awaits_operator;
	int failures, waits;
	struct clock_poll api, start;
};
/* Waits and returns true if what kubectl or helm has printed may pass by itself. */
bool addon_may_retry(struct run *r, struct addon_tries *tries, const char *said);
bool addon_lacks_definition(const char *said);

/* ---- record.c ---- */

#define ADDON_RECORD "hactl-addons" /* a ConfigMap in kube-system with the digest of each */
#define ADDON_WORKLOAD "network.workload" /* its key for the plugin's addon_workload() */
#define ADDON_MANAGER "hactl-" /* and an addon's key: the manager of its fields */

#define ADDON_NO_IMAGE "no-image" /* in the place of a digest: a node could not pull it */

/* Appends the digest with which it was last applied. Returns 0 if it never was. */
int addon_read_record(const struct run *r, const struct addon *a, struct buf *digest,
		      struct err *err) MUST_CHECK;
/* Sets it to -1 if the record has none. */
int addon_read_revision(const struct run *r, const struct addon *a, int *revision, struct err *err)
	MUST_CHECK;
/* NULL removes the digest, and -1 the revision of its release. */
int addon_write_record(const struct run *r, const struct addon *a, const char *digest, int revision,
		       struct err *err) MUST_CHECK;
const char *addon_key(const struct addon *a);
/* Returns the path in the API of its first DaemonSet or else Deployment, or "". The caller frees
 * it. */
char *addon_workload(const struct addon *a);
bool addon_has_workload(const struct addon *a, const char *path);

/* ---- why failover.localDNS does not work, or may not ---- */

#define ADDON_DNS_TOO_OLD \
	"it has no effect before Kubernetes 1.34; set it to false, or run 'hactl apply' " \
	"after an upgrade"
#define ADDON_DNS_ABSENT \
	"it has no effect without kubeadm's Deployment coredns and Service kube-dns; set it " \
	"to false"
#define ADDON_DNS_CILIUM \
	"Cilium sends lookups to any node; set 'loadBalancer.serviceTopology: true' in its " \
	"values, with a release that supports PreferSameNode"
#define ADDON_DNS_NO_PROXY \
	"without kube-proxy, lookups may go to any node; check that its replacement supports " \
	"'trafficDistribution: PreferSameNode'"

/* ---- objects.c ---- */

/* Appends the objects of a manifest to a list. Takes a List apart. */
int addon_parse(const char *name, const struct buf *text, json_t *objects, struct err *err)
	MUST_CHECK;
/* Adds the images of all containers in these objects, however deep they are. */
void addon_list_images(const json_t *objects, struct strs *images);
bool addon_is(const json_t *object, const char *kind);
/* The same for what helm prints, which may be empty, and may have a generateName. */
int addon_parse_rendered(const char *text, json_t *objects, struct err *err) MUST_CHECK;
/* kubectl ignores the namespace of objects that cannot have one. */
void addon_fill_namespaces(json_t *objects, const char *space);
/* Returns the same object in a list, or NULL. space is for those without a namespace. Borrowed. */
json_t *addon_find(const json_t *objects, const json_t *object, const char *space);
/* Returns true if kubectl has applied some of this object of the API for hactl. */
bool addon_is_from_hactl(const json_t *object);
/* Returns "" for the core group. The caller frees it. */
char *addon_group(const json_t *object);
const char *addon_annotation(const json_t *object, const char *key);

#define ADDON_OBJECT "%s %s"
#define ADDON_OBJECT_OF(o) json_find_text(o, "kind"), json_find_text(o, "metadata.name")

/* ---- load.c ---- */

/* Sets objects and digest. version is that of Kubernetes. A chart that cannot be rendered has its
 * digest all the same. */
int addon_load(const struct run *r, struct addon *a, const char *version, struct err *err)
	MUST_CHECK;

void addon_release(struct addon *a);
void addon_set_digest(struct addon *a); /* from its objects */

/* ---- policies.c ---- */

/* Installs what addons_prepare_policies() has chosen, or removes it. */
int addon_apply_policies(struct run *r, struct err *err) MUST_CHECK;

/* ---- pull.c ---- */

/* Sets *why to the first failure and its fix. The caller frees it. A dry run pulls nothing. */
int addon_pull(struct run *r, run_pick *pick, const char *image, char **why, struct err *err)
	MUST_CHECK;

/* ---- operator.c ---- */

bool addon_has(const json_t *objects, const char *kind);
bool addon_has_custom(const json_t *objects);
/* Counts what is applied before the nodes are Ready: the plugin and, if it starts no pods on the
 * nodes by itself, the addons up to the one that does. */
size_t addons_count_early(const struct addons *all);
/* Returns the object that configures Calico's operator, or NULL. Borrowed. */
json_t *addon_find_installation(const json_t *objects);
/* One of the subnets may be NULL. */
void addon_adapt_installation(json_t *installation, const char *four, const char *six);
bool addon_needs_nat(const char *subnet);

/* ---- plugins.c ---- */

bool addons_is_chart(const struct inv_addon *plugin); /* as its project publishes it */
/* Completes a copy of the plugin's fields with the file that its project publishes. The caller
 * frees *url. */
int addons_find_plugin(struct inv_addon *plugin, char **url, struct err *err) MUST_CHECK;
/* Appends the values for its chart, which the user's override. */
int addons_plugin_values(const struct run *r, struct buf *out, struct err *err) MUST_CHECK;
/* Gives it the pod subnet, and keeps it off the VIP. */
/* Returns the values with which a changed ConfigMap restarts the chart's pods, one at a time. They
 * are no part of the digest: a cluster that lacks them gets them with its next change. */
const char *addons_restart_values(const struct run *r);
int addons_adapt_plugin(const struct run *r, json_t *objects, struct err *err) MUST_CHECK;
/* Sets what Calico reads only when it creates its pools. Call it after the digest is set: these
 * values are no reason to restart a running plugin. */
void addons_set_first_pools(const struct inv_addon *plugin, json_t *objects);

#endif
