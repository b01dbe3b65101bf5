/* Charts and their releases. Private to pkg/parts/addons. */
#ifndef ADDONS_CHART_H
#define ADDONS_CHART_H

#include "addons/parts.h"

constexpr size_t CHART_VALUES_MAX = 1 << 20;

/* ---- helm.c ---- */

/* Sets r->addons->helm. Fails if this machine's is too old. */
int helm_check(const struct run *r, struct err *err) MUST_CHECK;
/* Returns the path of the chart's archive, which lasts until helm_clean_up(). The caller frees the
 * path. */
char *helm_pull(const struct run *r, const struct inv_addon *a, struct err *err) MUST_CHECK;
void helm_clean_up(struct addons *all);
/* Appends the checksums of a chart's files. */
int helm_list_directory(const char *chart, struct buf *out, struct err *err) MUST_CHECK;
const char *helm_release_name(const struct addon *a);
/* Renders it without the cluster. Returns 1, with err set, if that may be why it has failed. */
int helm_template(const struct addon *a, const char *kubernetes, struct buf *out, struct err *err)
	MUST_CHECK;

/* See helm-release.sh. The last three may be NULL. */
struct helm_order {
	const char *how;
	int revision;
	const char *option, *prepared;
	struct buf *out;
};
/* Works on the release of the current addon. err has only helm's reason. */
int helm_run(const struct run *r, const struct helm_order *order, struct err *err) MUST_CHECK;

/* ---- chart.c ---- */

/* Sets the addon's objects and hooks. version is that of Kubernetes. */
int chart_render(const struct run *r, struct addon *a, const char *version, struct err *err)
	MUST_CHECK;
/* Returns true if it is a hook for an event such as "install". */
bool chart_is_hook(const json_t *object, const char *event);
/* Returns true if an install hook has a pod that cannot run on a node without a network. */
bool chart_needs_network(const struct addon *a);

/* ---- certs.c ---- */

/* The certificates and keys that a chart generates, as PEM. The lists have the same order. */
struct certs {
	struct strs rendered, again, kept, places;
};
void certs_release(struct certs *c);
/* Adds those of one value, as it is in two renderings and as it would be kept. */
void certs_add(struct certs *c, const char *place, const char *now, const char *again,
	       const char *kept);
/* Returns why they cannot be kept, or NULL. The caller frees it. */
char *certs_judge(const struct certs *c, bool *is_due);
/* Returns the text with the certificates and their keys of now. The caller frees it. */
char *certs_renew(const struct certs *c, const char *text, const char *now);
/* Returns false if text keeps an old certificate, or has lost a key that belongs to none. */
bool certs_is_renewal(const struct certs *c, const char *live, const char *text);
/* Lists all certificates in an object, which may be NULL. */
void certs_list(const json_t *object, struct strs *out);
/* Returns true if it has less than a third of its life left. */
bool certs_is_due(const char *certificate);

/* ---- keep.c ---- */

struct chart_kept {
	struct strs values; /* "Secret db (password)" */
	struct strs whole;  /* those of them that may hold back a wanted change */
	char *renewal;      /* why the certificates need to be replaced, or NULL */
	bool is_due;        /* that reason is their age */
	/* With one of these, which the caller sets, they stay all the same. */
	char *obstacle;
	bool is_takeover;
};
bool chart_renews(const struct chart_kept *kept);
/* Finds what a chart generates, which differs in a second rendering, and gives it the value that
 * it has in live. space is for objects without a namespace. */
void chart_keep_generated(json_t *objects, const json_t *again, const json_t *live,
			  const char *space, struct chart_kept *kept);
/* Appends a Secret's value, whether it is in data or stringData. Returns false if it has none. */
bool chart_read_secret(const json_t *secret, const char *key, struct buf *out);

/* ---- takeover.c ---- */

/* Returns what hactl has applied or the chart now renders of an object, with the values that it
 * has in live. Applying that changes nothing. The caller frees it. */
json_t *chart_describe_live(const json_t *live, const json_t *rendered);

/* ---- plan.c ---- */

/* What Helm is to do with the current addon. All lists have objects. */
struct plan {
	const char *how;         /* "install" or "upgrade" */
	json_t *objects, *hooks; /* of the next revision */
	json_t *old;             /* of the last good one */
	json_t *live;            /* those of all three that exist */
	bool is_edited;          /* it is not what the chart renders */
	bool needs_upgrade;      /* after this takeover */
	struct strs restarted;   /* workloads, for their new certificates */
	struct chart_kept kept;
};
void plan_release(struct plan *p);
#define auto_plan AUTO(plan_release)

/* These change nothing in the cluster. */
int plan_change(struct run *r, struct plan *p, struct err *err) MUST_CHECK;
/* Returns 0 if there is nothing to take over. */
int plan_takeover(struct run *r, struct plan *p, struct err *err) MUST_CHECK;
/* Works out what the release will be after the takeover first, and takes its lists. */
int plan_after_takeover(struct run *r, struct plan *first, struct plan *p, struct err *err)
	MUST_CHECK;
/* Returns the objects of a revision; none for 0. The caller frees the list. */
json_t *plan_read_manifest(const struct run *r, int revision, struct err *err) MUST_CHECK;

/* ---- plan_show.c ---- */

void plan_show(const struct run *r, const struct plan *p); /* for a dry run */
void plan_note_generated(const struct run *r, const struct plan *p);
void plan_warn_of_obstacle(const struct run *r, const struct plan *p);
void plan_warn_of_kept(const struct run *r, const struct plan *p); /* also of an obstacle */
void plan_warn_of_hooks(const struct run *r, const struct plan *p);

/* ---- renewal.c ---- */

/* Returns 1 if one of the objects or the chart's hooks has an old certificate in the cluster. It
 * may not be a generated one. */
int renewal_may_be_due(struct run *r, const json_t *objects, struct err *err) MUST_CHECK;
/* Returns why a hook cannot get new certificates, and the next step; or NULL. The caller frees it.
 */
char *renewal_find_obstacle(const struct addons *all, const json_t *hooks, const json_t *again,
			    const char *event);
/* Edits the workloads that use a new certificate. now and again are the renderings. */
void renewal_restart_pods(struct plan *p, const json_t *now, const json_t *again,
			  const char *space);

/* ---- release.c ---- */

#define RELEASE_BEGUN "begun" /* begins the record's digest while hactl's helm works */

int release_read(const struct run *r, const struct addon *a, struct chart_release *out,
		 struct err *err) MUST_CHECK;
/* Returns why it has work. */
const char *release_describe(const struct addon *a, const struct chart_release *release);
bool release_changes_objects(const struct addon *a, const struct chart_release *release);
/* Adds the label and the annotations by which Helm knows an object of the release. */
void release_claim(const struct addon *a, json_t *object);

/* These are for the current addon. */
/* Returns its objects as Helm has applied them. The caller frees the list. */
json_t *release_list_objects(const struct run *r, struct err *err) MUST_CHECK;
/* Lists the work for a dry run. Returns 0, or -1 if the real run would refuse it. */
int release_preview(struct run *r, struct err *err) MUST_CHECK;
/* For a release without other work: returns 0 if its certificates are to be renewed, otherwise 1.
 */
int release_check_certificates(struct run *r, const json_t *objects, struct err *err) MUST_CHECK;
/* Does that work. The caller then notes the digest and the last revision. */
int release_apply(struct run *r, struct err *err) MUST_CHECK;

#endif
