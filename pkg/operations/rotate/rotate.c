/* The recipes of a rotation. */
#include "cluster/begun.h"
#include "cluster/serve.h"
#include "renew/renew.h"
#include "rotate/parts.h"
#include "round/round.h"
#include "run/connect.h"
#include "settings/settings.h"
#include "snapshot/snapshot.h"
#include "steps/steps.h"
#include "units/maintenance.h"

/* ---- before ---- */

/* Before it waits for the API, only a restore counts. */
static int admit(struct run *r, struct err *err)
{
	return begun_admit(r, r->now->certain ? WORK_KEYS : WORK_REPAIR, err);
}

/* All that the round would refuse only once the rotation is on record. */
static int check_restarts(struct run *r, struct err *err)
{
	for (const struct node *n = r->nodes; n < run_end(r); n++)
		if (n->target && !r->opt.allows_outage && round_can_spare(n, err) < 0)
			return -1;
	if (cluster_wait_healthy(r, NULL, err) < 0)
		return -1;
	return round_check_restart(r, false, err);
}

static int plan_secrets(struct run *r, struct err *err)
{
	auto_ring struct keys_ring ring = { 0 };

	if (r->now->rotation->kind != ROTATE_ALL || keys_use(r) == KEYS_UNUSED)
		return 0;
	if (keys_use(r) == KEYS_USERS) {
		run_warn(&r->all, "the key for Secrets is in your own file; replace it yourself");
		return 0;
	}
	if (keys_store(r)->read_ring(r, &ring, err) < 0)
		return -1;
	buf_puts(&r->now->rotation->secrets_key, ring.v->name);
	return keys_try_change(r, err);
}

static int save_all(struct node *all, struct err *err)
{
	struct node *n = snapshot_choose(all->run, err);

	return n ? snapshot_save(n, NULL, "rotation", err) :
		   err_wrap(err, "cannot save etcd and the keys");
}

STEP(take_snapshot, .name = "snapshot", .doing = "saving etcd and the keys",
     .action = "save etcd and the keys", .apply = save_all);

/* With one of them, an intruder could get a node's certificate from the new CA. */
static int end_joins(struct run *r, struct err *err)
{
	const struct rotation *x = r->now->rotation;

	return x->kind == ROTATE_ALL && !x->undoes ? keys_delete_bootstrap_tokens(r, err) : 0;
}

static int begin(struct run *r, struct err *err)
{
	struct rotation *x = r->now->rotation;

	if (run_list(r, LIST(rotate_make_keys, check_restarts, plan_secrets), err) < 0)
		return -1;
	x->stage = x->kind == ROTATE_EXTEND ? ROTATE_DROP : ROTATE_TRUST;
	if (rotate_name_users(r, err) < 0)
		return -1;
	if (x->kind != ROTATE_EXTEND && take_snapshot(&r->all, err) < 0)
		return -1;
	return end_joins(r, err);
}

/* Refuses a command that does not fit the record. */
static int check_wish(struct run *r, struct err *err)
{
	const struct rotation *x = r->now->rotation;
	auto_free char *command = rotate_command(x);

	if (!x->stage && x->wish->undoes)
		return err_set(err, ERR_FAILED, "--undo: no rotation is under way");
	if (x->stage && (x->kind != x->wish->kind || (x->undoes && !x->wish->undoes)))
		return err_set(
			err, ERR_FAILED,
			"a change of the cluster's keys is under way; finish it with 'hactl %s'",
			command);
	if (x->wish->pause_after && x->wish->pause_after < x->stage)
		return err_set(err, ERR_FAILED,
			       "--pause-after: the stage '%s' is over; continue with 'hactl %s'",
			       rotate_stages[x->wish->pause_after], command);
	if (x->stage == ROTATE_DROP && x->wish->undoes && !x->undoes)
		return err_set(err, ERR_FAILED,
			       "--undo: the nodes have begun to drop the old keys; finish that "
			       "with 'hactl %s'",
			       command);
	return 0;
}

static int resume(struct run *r, struct err *err)
{
	const struct rotation *x = r->now->rotation;

	if (round_resume(r, !x->undoes, err) < 0)
		return -1;
	return x->undoes || x->stage == ROTATE_DROP ? rotate_read_pods(r, err) :
						      rotate_name_users(r, err);
}

/* ---- the stages ---- */

static int roll(struct run *r, struct err *err)
{
	const struct rotation *x = r->now->rotation;
	const struct round round = { .work = rotate_node,
				     .takes_etcd = true,
				     .serves = rotate_keeps_serving,
				     .stops_managers = run_target,
				     .pods = rotate_patience(x),
				     .proves = &(struct proof_change){ .take_back = NULL } };
	const struct strs *given = r->opt.skipped_proofs;
	auto_strs struct strs skipped = STRS_INIT;
	int rc;

	strs_add_all(&skipped, given);
	if (x->stage == ROTATE_DROP && x->wish->is_urgent)
		strs_add(&skipped, "pod-token");
	r->opt.skipped_proofs = &skipped;
	rc = round_each(r, &round, err);
	r->opt.skipped_proofs = given;
	return rc;
}

/* hactl and its user are clients, too. */
static int follow(struct run *r, struct err *err)
{
	const struct rotation *x = r->now->rotation;
	auto_buf struct buf cas = BUF_INIT;
	auto_err struct err why = ERR_INIT;

	if (!rotate_changes(x, ROTATE_CLUSTER))
		return 0;
	if (renew_use_admin_conf(r, err) < 0 || keys_publish(r, err) < 0)
		return -1;
	pki_add_blocks(&cas, &x->old.pairs[ROTATE_CLUSTER].pub, 1);
	pki_add_blocks(&cas, &x->new.pairs[ROTATE_CLUSTER].pub, 1);
	if (x->wish->follow && x->wish->follow(r, &cas, &why) < 0)
		run_warn(&r->all, "%s; run 'hactl kubeconfig'", why.msg);
	return 0;
}

/* Also after the last stage, because a restore of etcd meanwhile brings old ones back. */
static int renew_stored(struct run *r, struct err *err)
{
	const struct buf *keys = &r->now->rotation->old.pairs[ROTATE_ACCOUNTS].pub;

	return keys->len ? keys_renew_stored_tokens(r, keys, NULL, err) : 0;
}

static const struct stage {
	const char *text, *undo_text, *pause_text;
	run_recipe *const *before, *const *after; /* the round */
} stages[ROTATE_STAGES] = {
	[ROTATE_TRUST] = { "all nodes trust the old and the new keys", NULL,
			   "the old keys still sign", NULL,
			   LIST(follow, round_wait_managers, rotate_make_bridge) },
	[ROTATE_SIGN] = { "the new keys sign", "the earlier keys sign again",
			  "old and new logins work, so hand out new ones now", NULL, LIST(follow) },
	[ROTATE_DROP] = { "all nodes drop the old keys", "all nodes drop the rotation's keys", NULL,
			  LIST(rotate_name_mounts, rotate_await_tokens, rotate_check_members,
			       renew_stored),
			  LIST(follow, end_joins, renew_stored, rotate_check_members,
			       rotate_prove_dead, round_wait_managers) },
};

static void tell_stage(struct run *r, const char *then, enum rotate_stage stage)
{
	const struct rotation *x = r->now->rotation;

	if (x->kind == ROTATE_EXTEND)
		run_note(&r->all, "all nodes get the extended CAs");
	else
		run_note(&r->all, "%sstage '%s': %s", then, rotate_stages[stage],
			 x->undoes ? stages[stage].undo_text : stages[stage].text);
}

/* A dry run can plan only the stage that comes next. */
static int tell_rest(struct run *r)
{
	const struct rotation *x = r->now->rotation;
	enum rotate_stage stage = x->stage;

	while (stage != x->wish->pause_after && stage != ROTATE_DROP)
		tell_stage(r, "then ", ++stage);
	if (stage == ROTATE_DROP && x->secrets_key.len && !x->undoes)
		run_note(&r->all, "then the key for Secrets is replaced");
	return 0;
}

static int open_stage(struct run *r, struct err *err)
{
	return run_list(r, stages[r->now->rotation->stage].before, err);
}

static int close_stage(struct run *r, struct err *err)
{
	return run_list(r, stages[r->now->rotation->stage].after, err);
}

/* Returns 1 if it paused. */
static int go_through(struct run *r, struct err *err)
{
	struct rotation *x = r->now->rotation;

	for (;;) {
		run_phase(r, rotate_stages[x->stage]);
		tell_stage(r, "", x->stage);
		if (run_list(r, LIST(rotate_save, node_facts_all, roll, node_facts_all), err) < 0 ||
		    run_live(r, close_stage, err) < 0)
			return -1;
		if (r->would_change)
			return tell_rest(r);
		if (x->stage == ROTATE_DROP)
			return 0;
		if (x->stage == x->wish->pause_after)
			break;
		x->stage++;
		if (run_live(r, open_stage, err) < 0)
			return -1;
	}
	if (round_wait_managers(r, err) < 0 || run_live(r, rotate_name_users, err) < 0)
		return -1;
	run_note(&r->all, "%s; continue without --pause-after, or use --undo",
		 stages[x->stage].pause_text);
	return 1;
}

/* ---- afterwards ---- */

/* It comes last, so that the old logins never get near the new key. */
static int replace_secrets_key(struct run *r, struct err *err)
{
	const struct buf *old = &r->now->rotation->secrets_key;
	auto_ring struct keys_ring ring = { 0 };
	int lags = old->len ? keys_store(r)->read_ring(r, &ring, err) : 0;

	if (lags < 0)
		return -1;
	if (!old->len || (!lags && !ring.stage && strcmp(ring.v->name, old->data) != 0))
		return 0;
	for (struct node *n = r->nodes; n < r->nodes + r->n; n++)
		n->target &= n->inv->control_plane;
	run_note(&r->all, "the key for Secrets is next");
	return settings_rotate_secrets(r, err);
}

/* What stops that key may need a command that would wait for this rotation. */
static int replace_or_leave_secrets_key(struct run *r, struct err *err)
{
	auto_err struct err later = ERR_INIT;

	if (replace_secrets_key(r, err) == 0)
		return 0;
	if (err->kind == ERR_INTERRUPTED || err->kind == ERR_CONNECT || rotate_end(r, &later) < 0)
		return -1;
	(void)!rotate_name_leftovers(r, &later);
	r->continues_with = "keys rotate secrets";
	return err_wrap(err, "all is done but 'hactl keys rotate secrets'");
}

static int finish(struct run *r, struct err *err)
{
	const struct rotation *x = r->now->rotation;

	buf_clear(&r->now->signer.ca);
	if (x->kind == ROTATE_ALL && !x->undoes &&
	    run_list(r, LIST(node_facts_all, replace_or_leave_secrets_key, rotate_name_leftovers),
		     err) < 0)
		return -1;
	if (rotate_name_copies(r, err) < 0)
		return -1;
	if (rotate_is_early(r->nodes, &x->old.pairs[ROTATE_CLUSTER].pub))
		run_note(&r->all,
			 "older pods and kubeconfigs have a ca.crt that is not valid yet; run "
			 "'hactl "
			 "kubeconfig', and restart pods that call the API, as with 'kubectl "
			 "-n kube-system rollout restart daemonset,deployment'");
	else if (x->kind == ROTATE_EXTEND)
		run_note(&r->all, "running pods and other kubeconfigs still have the earlier "
				  "ca.crt; restart and replace them before it expires");
	else if (!x->undoes)
		run_note(&r->all, "give people and CI jobs new %s",
			 x->kind == ROTATE_TOKENS ? "tokens" :
						    "kubeconfigs with 'hactl kubeconfig'");
	if (!x->undoes && x->kind != ROTATE_EXTEND && rotate_changes(x, ROTATE_CLUSTER))
		run_note(&r->all, "saved join commands have the old CA's hash; get a new one with "
				  "'hactl join --print'");
	if (!x->undoes && x->kind != ROTATE_EXTEND)
		maintenance_note_snapshots(r, NULL,
					   "until newer ones replace them, they and their copies "
					   "have the earlier keys");
	if (!x->undoes)
		run_note(&r->all, "save the keys with 'hactl etcd snapshot FILE'");
	return 0;
}

/* ---- all of it ---- */

static int rotate(struct run *r, struct err *err)
{
	const struct rotation *x = r->now->rotation;
	int paused, patience_ms = r->opt.patience_ms;

	if (run_list(r,
		     LIST(renew_read_certs, keys_store(r)->open, rotate_read, check_wish,
			  rotate_recover, rotate_renew_expired),
		     err) < 0)
		return -1;
	if (r->would_change) /* the API needs those changes */
		return 0;
	if (run_list(r,
		     LIST(admit, cluster_find, cluster_need, cluster_read_documents, admit,
			  rotate_choose_members),
		     err) < 0)
		return -1;
	r->opt.patience_ms = patience_ms;
	if (run_list(r, LIST(x->stage ? resume : begin, keys_read_signer), err) < 0)
		return -1;
	round_tell_window(r);
	paused = go_through(r, err);
	if (paused || r->would_change)
		return paused;
	if (run_live(r, finish, err) < 0 || rotate_end(r, err) < 0)
		return -1;
	return x->kind == ROTATE_EXTEND ? run_list(r, LIST(node_facts_all, renew_due), err) : 0;
}

int rotate_keys(struct run *r, const struct rotate_wish *wish, struct err *err)
{
	AUTO(rotate_release) struct rotation x = { .wish = wish };
	int rc;

	r->now->rotation = &x;
	rc = rotate(r, err);
	r->now->rotation = NULL;
	return rc;
}
