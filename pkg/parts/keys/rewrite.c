/* Finds Secrets in etcd that have another key, and lets an API server store them again. */
#include <string.h>

#include "keys/keys.h"
#include "kube/client.h"
#include "kube/etcd.h"

#define ASK_MS 30000
#define ENCRYPTED "k8s:enc:"
#define PROGRESS 500 /* Secrets between two reports */
#define MAX_REFUSED 500

struct walk {
	struct run *run;
	const char *step;
	char start[80]; /* of each value, in the end; "" for plain text */
	bool is_trial;
	size_t count;
	struct strs *refused; /* a message for each Secret */
};

/* An empty directory would prove anything, so another key must be beside it. */
static int each_secret(struct walk *w, etcd_visit *visit, struct err *err)
{
	const struct keys_store *store = keys_store(w->run);
	auto_free char *option = store->option(w->run, PLANE_API_OPTION "etcd-prefix"),
		       *others = store->option(w->run, PLANE_API_OPTION "etcd-servers-overrides"),
		       *given = buf_text("/%s/secrets", *option ? option : "registry"),
		       *dir = plane_clean_path(given),
		       *witness = buf_text("%.*s/namespaces/kube-system",
					   (int)(strrchr(dir, '/') - dir), dir);
	auto_kube struct kube *etcd = store->open_etcd(w->run, err);
	uint64_t revision;

	if (!etcd || etcd_key_revision(etcd, ASK_MS, witness, &revision, err) < 0)
		return err_wrap(err, "cannot read the Secrets in etcd");
	if (!revision || strstr(others, "/secrets#"))
		return err_set(err, ERR_FAILED,
			       "the cluster's Secrets are not below %s in its etcd; encrypt them "
			       "with a file of your own",
			       dir);
	return etcd_each(etcd, ASK_MS, dir, visit, w, err);
}

static bool is_current(const struct walk *w, const char *start)
{
	if (*w->start)
		return !strncmp(start, w->start, strlen(w->start));
	return strncmp(start, ENCRYPTED, strlen(ENCRYPTED)) != 0;
}

/* key is "NAMESPACE/NAME". The caller frees the result. */
static char *path_of(const char *key, bool is_trial)
{
	const char *name = key + strcspn(key, "/");
	auto_free char *space = MUST(strndup(key, (size_t)(name - key))),
		       *first = kube_path("/api/v1/namespaces/", space),
		       *second = kube_path("/secrets/", name + !!*name);

	return buf_text("%s%s%s", first, second, is_trial ? "?dryRun=All" : "");
}

static bool has_text(const struct kube_answer *a, const char *text)
{
	return strstr(buf_str(&a->body), text);
}

static bool is_about(const struct kube_answer *a, const char *kind)
{
	auto_json json_t *status = json_loads(buf_str(&a->body), 0, NULL);

	return !strcmp(json_find_text(status, "details.kind"), kind);
}

/* Someone else may have deleted or written it. Admission can answer with the same statuses. */
static bool is_done(const struct kube_answer *a)
{
	if (a->status == 404 || a->status == 409)
		return is_about(a, "secrets");
	return a->status == 200 || has_text(a, "does not support dry run");
}

/* Returns NULL if the fault is not this Secret's. The caller frees the result. */
static char *find_fix(const struct kube_answer *a, const char *key)
{
	int len = (int)strspn(key, "abcdefghijklmnopqrstuvwxyz0123456789-");

	if (a->status == 404 && is_about(a, "namespaces"))
		return buf_text("create its namespace again with 'kubectl create namespace %.*s'",
				len < 63 ? len : 63, key);
	if (has_text(a, "failed calling webhook"))
		return strs_copy("repair that webhook, or delete its configuration");
	if (a->status == 413 || has_text(a, "too large"))
		return strs_copy("make the Secret smaller, or delete it");
	if (a->status == 500 &&
	    plane_matches(buf_str(&a->body),
			  "*@(transform|no matching|decrypt|decod|corrupt|encrypted data)*"))
		return strs_copy("give the API servers its key, or delete it with etcdctl");
	if (a->status == 401 || a->status == 429 || (a->status >= 500 && !has_text(a, "denied")))
		return NULL;
	if (a->status == 422 && !has_text(a, "denied"))
		return strs_copy("correct the Secret, or delete it");
	return strs_copy("let webhooks and policies accept an update that changes nothing, or "
			 "delete the Secret");
}

/* Returns 0 if the other Secrets are worth a try. A dead webhook would delay each of them. */
static int note_refusal(struct walk *w, const char *key, const struct kube_answer *a,
			const struct err *why, struct err *err)
{
	auto_free char *fix = a ? find_fix(a, key) : NULL,
		       *text = buf_text("cannot rewrite the Secret %.320s: %s%s%s", key, why->msg,
					fix ? "; " : "", fix ?: "");

	if (!fix || has_text(a, "failed calling webhook") || w->refused->n + 1 == MAX_REFUSED)
		return err_set(err, why->kind, "%s", text);
	strs_add(w->refused, text);
	return 0;
}

/* An empty patch stores an object again if its key is not the first, also an immutable one. */
static int patch(struct walk *w, const char *key, struct err *err)
{
	auto_free char *path = path_of(key, w->is_trial);
	auto_err struct err why = ERR_INIT;
	struct kube *api = w->run->now->api;
	const struct kube_request q = {
		.method = "PATCH",
		.path = path,
		.type = "application/merge-patch+json",
		.body = "{}",
		.len = 2,
		.metadata_only = true,
	};
	auto_answer struct kube_answer a = { 0 };
	int tries;

	if (kube_send_patiently(api, &q, &a, &tries, &why) < 0)
		return note_refusal(w, key, NULL, &why, err);
	if (is_done(&a))
		return 0;
	kube_refused(api, &q, &a, &why);
	return note_refusal(w, key, &a, &why, err);
}

static int rewrite_one(void *ctx, const char *key, const char *start, struct err *err)
{
	struct walk *w = ctx;

	if (run_stopped(w->run))
		return err_set(err, ERR_INTERRUPTED, "interrupted between two Secrets");
	if (!w->is_trial && is_current(w, start))
		return 0;
	if (patch(w, key, err) < 0)
		return -1;
	if (++w->count % PROGRESS == 0) {
		auto_free char *text = buf_text("%zu Secrets", w->count);

		run_progress(&w->run->all, w->step, text);
	}
	return 0;
}

static int rewrite_all(struct node *all, struct err *err)
{
	auto_strs struct strs refused = STRS_INIT;
	struct walk w = *(struct walk *)all->ctx;
	int rc;

	w.refused = &refused;
	rc = each_secret(&w, rewrite_one, err);
	for (size_t i = 0; i < refused.n; i++) {
		if (rc == 0 && i + 1 == refused.n)
			return err_set(err, ERR_FAILED, "%s", refused.v[i]);
		run_warn(all, "%s", refused.v[i]);
	}
	return rc;
}

static int find_other(void *ctx, const char *key, const char *start, struct err *)
{
	return !run_done_if(is_current(ctx, start),
			    "etcd has the Secret %.320s in its earlier form; change it with "
			    "'kubectl annotate', or delete it",
			    key);
}

static int check_all(struct node *all, struct err *err)
{
	int found = each_secret(all->ctx, find_other, err);

	if (found < 0)
		return -1;
	return !found;
}

int keys_try_change(struct run *r, struct err *err)
{
	static const struct step step = { .name = "secrets-check",
					  .doing = "checking that all Secrets can be rewritten",
					  .check = rewrite_all };
	struct walk w = { .run = r, .step = step.name, .is_trial = true };

	if (keys_store(r)->check_servers(r, err) < 0)
		return -1;
	return run_step_with(&r->all, &step, &w, err);
}

int keys_rewrite(struct run *r, const struct keys_ring *ring, struct err *err)
{
	static const struct step step = {
		.name = "secrets-rewrite",
		.doing = "rewriting the Secrets",
		.action = "rewrite the Secrets",
		.done = "rewrote the Secrets, and checked each in etcd",
		.check = check_all,
		.apply = rewrite_all,
	};
	struct walk w = { .run = r, .step = step.name };

	if (keys_writer(ring))
		snprintf(w.start, sizeof(w.start),
			 ENCRYPTED "secretbox:v1:%s:", keys_writer(ring)->name);
	return run_step_with(&r->all, &step, &w, err);
}
