/* The one way to other pods of a guest: guards, record, round, proof, and the way back. */
#include <string.h>

#include "cluster/order.h"
#include "hosted/parts.h"

#define BASELINE "baseline" /* in the record, until the change has passed the proof */

/* ---- guards ---- */

/* Adds the options that kubeadm gives each API server. The caller frees the result. */
static json_t *with_token_options(const json_t *settings)
{
	json_t *all = hosted_complete(settings);
	auto_json json_t *options = json_pack("{s:s+, s:s, s:s}", PLANE_ISSUER,
					      "https://kubernetes.default.svc.",
					      kube_text(all, "networking/dnsDomain"),
					      PLANE_SIGNING_KEY, "/etc/kubernetes/pki/sa.key",
					      PLANE_ACCEPTED_KEYS, "/etc/kubernetes/pki/sa.pub");

	json_object_update_missing(all, options);
	return all;
}

/* Returns all that pods can read. The caller frees it. */
static json_t *with_keys(const struct hosted *g, const json_t *given)
{
	json_t *files = hosted_merge_files(g, given);

	json_object_update_new(files, hosted_unpack(g->objects[HOSTED_KEYS]));
	return files;
}

static bool lacks_encryption_file(const struct order_side *side)
{
	auto_err struct err ignored = ERR_INIT;
	auto_wipe struct buf text = BUF_INIT;

	return plane_value(side->settings, PLANE_ENCRYPTION) &&
	       order_read_option(side, PLANE_ENCRYPTION, &text, &ignored) == 0 && !text.len;
}

/* A record that has lost its encryption file must be able to get it back. */
const char *hosted_find_unordered(const struct hosted *g, const struct hosted_wish *wish)
{
	auto_json json_t *stored = hosted_settings(g), *runs = with_token_options(stored);
	auto_json json_t *wanted = with_token_options(wish->settings);
	auto_json json_t *had = with_keys(g, NULL), *gets = with_keys(g, wish->files);
	const struct order_side old = { runs, had, NULL }, new = { wanted, gets, NULL };
	auto_err struct err ignored = ERR_INIT; /* only a node's files can fail */

	if (!lacks_encryption_file(&old) && order_check_encryption(&old, &new, &ignored) <= 0)
		return PLANE_ENCRYPTION;
	if (!order_check_issuers(&old, &new))
		return PLANE_ISSUER;
	if (order_check_signers(&old, &old, &ignored) > 0 &&
	    order_check_signers(&old, &new, &ignored) <= 0)
		return PLANE_SIGNING_KEY;
	return NULL;
}

static int check_fixed(const struct hosted *g, const struct hosted_wish *wish, struct err *err)
{
	auto_json json_t *runs = hosted_settings(g), *wanted = hosted_complete(wish->settings);
	auto_strs struct strs keys = STRS_INIT;

	hosted_list_changes(runs, wanted, &keys);
	for (size_t i = 0; i < keys.n; i++) {
		const char *key = keys.v[i], *why = plane_why_fixed(key);
		auto_free char *path = plane_show_key(key);

		if (wish->upgrades &&
		    plane_matches(key, "@(kubernetesVersion|" HOSTED_UPGRADED ")"))
			continue;
		if (why && strcmp(key, "apiVersion") != 0)
			return err_set(err, ERR_CONFIG, "cannot change %s: %s", path, why);
	}
	return 0;
}

int hosted_guard(const struct hosted *g, const struct hosted_wish *wish, struct err *err)
{
	auto_free char *unsafe = plane_judge_settings(wish->settings, *hosted_patches(g));
	const char *unordered = hosted_find_unordered(g, wish);

	if (hosted_check_whole(g, err) < 0 ||
	    hosted_check_release(g, kube_text(wish->settings, "kubernetesVersion"), err) < 0)
		return -1;
	if (unsafe)
		return err_set(err, ERR_CONFIG, "cannot make etcd's pods: %s", unsafe);
	if (!hosted_exists(g))
		return 0;
	if (hosted_check_files(g, wish->files, err) < 0)
		return -1;
	if (unordered)
		return err_set(err, ERR_FAILED,
			       "API servers cannot change %s like this one at a time; %s",
			       strrchr(unordered, '/') + 1, plane_order_of(unordered));
	return check_fixed(g, wish, err);
}

int hosted_check_hosts(const struct hosted *g, struct err *err)
{
	for (const struct node *n = g->hosts->nodes; n < g->hosts->nodes + g->hosts->n; n++)
		if (hosted_is_on(g, n) && !n->remote)
			return err_set(
				err, ERR_UNHEALTHY,
				"the host %s is unreachable; start it, or remove it from the "
				"management cluster",
				n->name);
	for (const struct node *n = g->hosts->nodes; n < g->hosts->nodes + g->hosts->n; n++)
		if (hosted_is_on(g, n) && hosted_count(g) < 3 && !hosted_is_down(g))
			return hosted_check_spare(g, n, err);
	return 0;
}

/* ---- the proof ---- */

bool hosted_is_unproven(const struct hosted *g)
{
	return *hosted_text(g, BASELINE);
}

/* An interrupted run has seen what worked before its first replica changed. */
static int take_baseline(struct hosted *g, struct proof *p, struct err *err)
{
	auto_json json_t *earlier = json_loads(hosted_text(g, BASELINE), 0, NULL);

	if (!g->run->now->api)
		g->run->now->api = hosted_open_api(g, err);
	if (!g->run->now->api)
		return -1;
	for (struct node *n = g->hosts->nodes; n < g->hosts->nodes + g->hosts->n; n++)
		if (hosted_is_on(g, n))
			proof_add_server(p, n, g->port + HOSTED_PORT_API);
	proof_resume(p, earlier);
	proof_baseline_controllers(p);
	auto_json json_t *saved = proof_save(p);
	auto_free char *text = MUST(json_dumps(saved, JSON_COMPACT));

	return hosted_note(g, json_pack("{s:s}", BASELINE, text), err);
}

static int finish_proof(struct hosted *g, struct hosted_round *round, struct err *err)
{
	if (proof_cluster(round->proof, err) == 0)
		return hosted_note(g, json_pack("{s:s}", BASELINE, ""), err);
	round->is_broken = err->kind == ERR_UNHEALTHY;
	return -1;
}

int hosted_prove_data(struct run *r, struct err *err)
{
	const struct hosted *g = r->hosted;
	auto_proof struct proof *p = proof_new(r);
	auto_json json_t *demands = json_object();

	for (struct node *n = g->hosts->nodes; n < g->hosts->nodes + g->hosts->n; n++)
		if (hosted_is_on(g, n) && n->remote) {
			proof_add_server(p, n, g->port + HOSTED_PORT_API);
			json_object_set_new(demands, n->name,
					    json_pack("{s:b, s:b}", "administrator", 1, "secrets",
						      1));
		}
	proof_resume(p, demands);
	return proof_cluster(p, err);
}

/* ---- there and back ---- */

static void remember(struct hosted *g)
{
	for (int i = 0; i < HOSTED_OBJECTS; i++) {
		json_decref(g->earlier[i]);
		g->earlier[i] = json_incref(g->objects[i]);
	}
}

int hosted_revert(struct hosted *g, struct err *err)
{
	if (!g->earlier[HOSTED_RECORD])
		return 0;
	for (enum hosted_object i = HOSTED_RECORD; i <= HOSTED_PLANE; i++) {
		const char *field = i < HOSTED_ETCD ? "data" : "spec";

		if (g->earlier[i] != g->objects[i] &&
		    hosted_put(g, i,
			       json_pack("{s:O*}", field, json_object_get(g->earlier[i], field)),
			       err) < 0)
			return -1;
	}
	json_decref(TAKE(g->earlier[HOSTED_RECORD]));
	return hosted_roll(g, &(struct hosted_round){ .proof = NULL }, err);
}

void hosted_take_back(struct hosted *g)
{
	auto_err struct err why = ERR_INIT;

	if (run_stopped(g->run))
		return;
	if (hosted_revert(g, &why) < 0)
		run_warn(&g->run->all, "cannot start the control plane as it was before: %s",
			 why.msg);
	else
		run_note(&g->run->all,
			 "the control plane has its earlier settings and certificates");
}

/* A guest without an API has nothing that a proof could demand. */
static int replace(struct hosted *g, const struct hosted_wish *wish, struct hosted_round *round,
		   struct err *err)
{
	if (round->proof && take_baseline(g, round->proof, err) < 0)
		return -1;
	if (hosted_store(g, wish, err) < 0 || hosted_roll(g, round, err) < 0)
		return -1;
	if (!round->proof)
		return 0;
	if (finish_proof(g, round, err) < 0)
		return -1;
	return wish->files ? hosted_drop_unused(g, wish->files, err) : 0;
}

/* If kubeadm has refused the wish, nothing is left to prove. */
static void forget_baseline(struct hosted *g)
{
	const char *had = kube_text(json_find(g->earlier[HOSTED_RECORD], "data"), BASELINE);
	auto_err struct err ignored = ERR_INIT;

	for (enum hosted_object i = HOSTED_KEYS; i <= HOSTED_PLANE; i++)
		if (g->earlier[i] != g->objects[i])
			return;
	(void)!hosted_note(g, json_pack("{s:s}", BASELINE, had), &ignored);
}

int hosted_change(struct hosted *g, const struct hosted_wish *wish, bool *is_broken,
		  struct err *err)
{
	if (hosted_guard(g, wish, err) < 0)
		return -1;
	if (!hosted_exists(g))
		return hosted_store(g, wish, err);
	if (hosted_check_hosts(g, err) < 0)
		return -1;
	auto_proof struct proof *proof = hosted_is_down(g) ? NULL : proof_new(g->run);
	struct hosted_round round = {
		.proof = proof,
		.restarts_plane = wish->restarts,
		.restarts_etcd = wish->restarts && hosted_find_editor(g, HOSTED_ETCD),
	};

	remember(g);
	if (replace(g, wish, &round, err) == 0)
		return 0;
	forget_baseline(g);
	*is_broken = round.is_broken;
	return -1;
}

/* ---- repair ---- */

/* Returns the record's settings, with those wanted ones that a running cluster can get. The caller
 * frees them. */
static json_t *find_target(const struct hosted *g, const json_t *wanted)
{
	auto_strs struct strs keys = STRS_INIT;
	json_t *target = hosted_settings(g);

	plane_differ(wanted, target, true, &keys);
	for (size_t i = 0; i < keys.n; i++)
		if (!plane_why_fixed(keys.v[i]) && !plane_matches(keys.v[i], "etcd/external/*"))
			plane_copy(target, wanted, keys.v[i]);
	return target;
}

static int revive(struct node *all, struct err *err)
{
	struct hosted *g = all->run->hosted;
	bool is_broken = false;

	if (hosted_change(g, all->ctx, &is_broken, err) == 0)
		return 0;
	if (is_broken && hosted_is_down(g)) /* one replica that serves is better than before */
		hosted_take_back(g);
	return -1;
}

int hosted_revive(struct run *r, const struct hosted_wish *wish, struct err *err)
{
	static const struct step step = {
		.name = "hosted-revive",
		.doing = "starting the control plane with the settings of the files",
		.action = "start the control plane with the settings of the files",
		.done = "started the control plane with the settings of the files",
		.apply = revive,
	};
	struct hosted *g = r->hosted;
	auto_json json_t *target = find_target(g, wish->settings);
	struct hosted_wish repair = { .settings = target, .files = wish->files, .restarts = true };

	if (hosted_guard(g, &repair, err) < 0 || run_step_with(&r->all, &step, &repair, err) < 0)
		return -1;
	json_decref(TAKE(g->earlier[HOSTED_RECORD])); /* no later failure leads back to that */
	if (r->would_change)
		return err_set(err, ERR_CHANGE,
			       "dry run: nothing was changed; the other steps depend on the API");
	return 0;
}
