/* Finds Secrets in etcd that have another key, and lets an API server store them again. */
#define _GNU_SOURCE
#include <string.h>

#include "keys/keys.h"
#include "kube/client.h"
#include "kube/etcd.h"

#define ASK_MS 30000
#define ENCRYPTED "k8s:enc:"
#define PROGRESS 500 /* Secrets between two reports */

struct walk {
	struct run *run;
	const char *step;
	char start[80]; /* of each value, in the end; "" for plain text */
	bool is_trial;
	size_t count;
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

/* An empty patch stores an object again if its key is not the first, also an immutable one. After
 * 404 or 409, someone else has deleted or written it. */
static int patch(struct kube *api, const char *path, struct err *err)
{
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

	if (kube_send_patiently(api, &q, &a, &tries, err) < 0)
		return -1;
	if (a.status == 200 || a.status == 404 || a.status == 409 ||
	    strstr(buf_str(&a.body), "does not support dry run"))
		return 0;
	return kube_refused(api, &q, &a, err);
}

static int rewrite_one(void *ctx, const char *key, const char *start, struct err *err)
{
	struct walk *w = ctx;
	auto_free char *path = path_of(key, w->is_trial);
	auto_err struct err why = ERR_INIT;

	if (run_stopped(w->run))
		return err_set(err, ERR_INTERRUPTED, "interrupted between two Secrets");
	if (!w->is_trial && is_current(w, start))
		return 0;
	if (patch(w->run->now->api, path, &why) < 0)
		return err_set(err, why.kind, "cannot rewrite the Secret %.320s: %s%s", key,
			       why.msg,
			       why.kind == ERR_FAILED ?
				       "; let webhooks and policies accept an update that changes "
				       "nothing, or delete the Secret" :
				       "");
	if (++w->count % PROGRESS == 0) {
		auto_free char *text = buf_text("%zu Secrets", w->count);

		run_progress(&w->run->all, w->step, text);
	}
	return 0;
}

static int rewrite_all(struct node *all, struct err *err)
{
	return each_secret(all->ctx, rewrite_one, err);
}

static int find_other(void *ctx, const char *key, const char *start, struct err *err)
{
	(void)err;
	return !run_done_if(is_current(ctx, start),
			    "etcd has the Secret %.320s in its earlier form", key);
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
