/* What comes before a rotation can use the API: after an interruption, or with expired CAs. */
#include "cluster/certs.h"
#include "cluster/serve.h"
#include "renew/renew.h"
#include "rotate/parts.h"
#include "round/round.h"
#include "run/connect.h"
#include "run/job.h"

#define SILENT_MS 45000
#define START_MS (4 * 60 * 1000) /* for a whole control plane on a slow machine */

static void turn_back(struct rotation *x)
{
	const struct rotate_side old = x->old;

	x->old = x->new;
	x->new = old;
	x->stage = x->stage == ROTATE_SIGN ? ROTATE_SIGN : ROTATE_DROP;
	x->undoes = true;
}

/* The nodes may need each other to start. */
static int change_at_once(struct run *r, struct err *err)
{
	r->opt.patience_ms = r->opt.patience_ms ?: START_MS;
	if (rotate_save(r, err) < 0 || keys_read_signer(r, err) < 0 ||
	    run_each_machine(r, rotate_takes_part, 0, rotate_node, err) < 0)
		return -1;
	buf_clear(&r->now->signer.ca);
	return node_facts_all(r, err);
}

/* Gives the API server of the last change time to start, so that the proof includes it. */
static bool has_api(struct run *r)
{
	struct clock_poll poll = run_long_poll(r, SILENT_MS, 1000);
	auto_strs struct strs sick = STRS_INIT;
	auto_err struct err ignored = ERR_INIT;
	int serving;

	if (rotate_open_api(r, &ignored) < 0)
		return false;
	do
		serving = cluster_count_serving(r, NULL, &sick);
	while (sick.n && run_pause(r, &poll));
	serving = serving || !cluster_is_unserved(r, NULL, &sick);
	kube_close(TAKE(r->now->api));
	return serving;
}

/* A stage that was cut short, or has failed, may keep the only API server down. */
int rotate_recover(struct run *r, struct err *err)
{
	struct rotation *x = r->now->rotation;

	if (!x->stage)
		return 0;
	if (x->wish->undoes && !x->undoes)
		turn_back(x);
	if (run_each_machine(r, rotate_takes_part, 0, node_await_job, err) < 0)
		return -1;
	return !has_api(r) && r->opt.allows_outage ? change_at_once(r, err) : 0;
}

/* With the front proxy's CA alone, the API works. */
static bool has_early_ca(const struct run *r)
{
	const struct pki_pair *old = r->now->rotation->old.pairs;

	for (int p = 0; p < ROTATE_ACCOUNTS; p++)
		if (p != ROTATE_PROXY && (certs_is_early(r->nodes, rotate_find_ca(r, p)) ||
					  rotate_is_early(r->nodes, &old[p].pub)))
			return true;
	return false;
}

static bool has_expired_ca(const struct run *r)
{
	for (int p = 0; p < ROTATE_ACCOUNTS; p++) {
		const struct facts_cert *c = facts_cert(&r->nodes->facts, rotate_names[p].pub);
		struct pki_block ca = { .expires = c ? c->expires : INT64_MAX };

		pki_describe(&r->now->rotation->old.pairs[p].pub, &ca, 1);
		if (ca.expires < rotate_now(r))
			return true;
	}
	return false;
}

/* The extension needs an API, unless a CA has expired or is not valid yet. */
int rotate_renew_expired(struct run *r, struct err *err)
{
	struct rotation *x = r->now->rotation;

	if (x->wish->kind != ROTATE_EXTEND)
		return 0;
	if (has_expired_ca(r) || has_early_ca(r)) {
		if (!x->stage && rotate_make_keys(r, err) < 0)
			return -1;
		x->stage = ROTATE_DROP;
		if (change_at_once(r, err) < 0)
			return -1;
	}
	if (!x->stage && rotate_find_early_ca(r))
		return 0;
	return renew_has_expired(r) ? run_list(r, LIST(renew_due, node_facts_all), err) : 0;
}
