/*
 * Reconnects to nodes after a lost connection.
 *
 * Creating a cluster takes minutes. If a laptop, a VPN or a firewall loses a connection meanwhile,
 * the node itself is fine. So the interrupted step runs again, and a kubeadm that is still running
 * on the node is found and followed to its end.
 */
#define _GNU_SOURCE
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "run/lock.h"
#include "run/node.h"
#include "tmpl/tmpl.h"

#define RECONNECT_MS 30000
#define FIRST_PAUSE_MS 1000 /* a refused login must not be repeated thirty times */
#define MAX_PAUSE_MS 5000
#define ALIVE_MS 10000
#define QUIET_MS 15000 /* as in templates/kubeadm-follow.sh */
#define MAX_LOST 5 /* connections during one kubeadm */
#define NEVER_BEGAN 74
#define ENDED_IN_THE_MIDDLE 76
#define QUIET 77

/* Leaves out the next step after the semicolon, because hactl does it here. */
static void say(const struct node *n, const char *why_again, const struct err *told)
{
	run_warn(n, "reconnecting%s: %.*s", why_again, (int)strcspn(told->msg, ";"), told->msg);
}

/* Takes the lock, because other nodes use the API through the seed's session. */
static void replace(struct node *n, struct remote *fresh)
{
	pthread_mutex_lock(&n->run->lock);
	remote_close(n->remote);
	n->remote = fresh;
	pthread_mutex_unlock(&n->run->lock);
}

static struct remote *try_for_a_while(struct node *n, enum remote_contact *contact, struct err *why)
{
	const struct run_options *opt = &n->run->opt;
	struct clock_poll poll = run_poll(n->run, RECONNECT_MS, MAX_PAUSE_MS);
	struct remote *fresh;

	poll.pause_ms = opt->patience_ms ? poll.pause_ms : FIRST_PAUSE_MS;
	do {
		err_clear(why);
		fresh = opt->connect(opt->ctx, n->inv, n->address, contact, why);
	} while (!fresh && *contact != REMOTE_UNTRUSTED && !remote_interrupted() &&
		 run_pause(n->run, &poll));
	return fresh;
}

/* Adds to err, the reason for the lost connection, why reconnecting failed. Returns -1. */
static int give_up(struct node *n, bool untrusted, struct err *why, struct err *err)
{
	bool stopped = run_stopped(n->run) || remote_interrupted();

	n->lost = true;
	if (untrusted)
		__atomic_store_n(&n->run->untrusted, true, __ATOMIC_RELAXED);
	if (stopped) {
		err->kind = ERR_INTERRUPTED;
	} else if (untrusted || why->kind == ERR_LOCKED) {
		err_clear(err);
		err_set(err, why->kind, "%s", why->msg);
	} else {
		auto_free char *first = strdup(err->msg);

		err_clear(err);
		err_set(err, ERR_CONNECT, "%s; reconnecting failed: %s", first ? first : "",
			why->msg);
	}
	err_clear(why);
	return -1;
}

/* Keeps the old session until there is a new one: the run also continues without the node. */
static int connect_again(struct node *n, struct err *err)
{
	struct err why = ERR_INIT;
	enum remote_contact contact = REMOTE_SILENT;
	struct remote *fresh;

	run_lock_forget(n);
	fresh = try_for_a_while(n, &contact, &why);
	if (!fresh)
		return give_up(n, contact == REMOTE_UNTRUSTED, &why, err);
	if (run_lock_move(n, fresh, &why) < 0) {
		remote_close(fresh);
		return give_up(n, false, &why, err);
	}
	replace(n, fresh);
	run_lock_moved(n);
	return 0;
}

int node_renew(struct node *n, struct err *err)
{
	enum remote_contact contact = REMOTE_SILENT;
	struct remote *fresh = n->run->opt.connect(n->run->opt.ctx, n->inv, n->address, &contact,
						   err);

	if (!fresh)
		return -1;
	run_lock_forget(n);
	replace(n, fresh);
	return 0;
}

/* ---- steps ---- */

static bool is_lost(struct node *n, struct err *why)
{
	const struct remote_cmd nothing = { .script = ":", .timeout_ms = ALIVE_MS };
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	int rc;

	pthread_mutex_lock(&n->run->lock);
	rc = remote_run(n->remote, &nothing, &res, why);
	pthread_mutex_unlock(&n->run->lock);
	return rc < 0 && why->kind == ERR_CONNECT;
}

/* Returns 1 if the node has a new session, 0 if it needs none, or -1 if it cannot be reached. */
static int restore_node(struct node *n, struct err *err)
{
	auto_err struct err why = ERR_INIT;

	if (n->again) {
		n->again = false;
		return 1;
	}
	if (!n->remote || n->run->untrusted || run_stopped(n->run) || remote_interrupted())
		return 0;
	if (n->lost)
		return -1;
	if (!is_lost(n, &why))
		return 0;
	say(n, "", &why);
	return connect_again(n, err) == 0 ? 1 : -1;
}

bool node_reconnect(struct node *n, struct err *err)
{
	struct run *r = n->run;
	bool restored = false;

	if (n != &r->all)
		return restore_node(n, err) > 0;
	for (size_t i = 0; i < r->n; i++) {
		int rc = restore_node(&r->nodes[i], err);

		if (rc < 0)
			return false;
		restored |= rc;
	}
	return restored;
}

/* ---- kubeadm ---- */

static bool only_lost(const struct node *n, const struct remote_result *res, const struct err *err)
{
	return err->kind == ERR_CONNECT && res->late == REMOTE_IN_TIME && !run_stopped(n->run) &&
	       !remote_interrupted();
}

static int run(struct node *n, const struct remote_cmd *cmd, struct remote_result *res,
	       struct err *err)
{
	remote_result_release(res);
	*res = (struct remote_result)REMOTE_RESULT_INIT;
	return remote_run(n->remote, cmd, res, err);
}

/* Handles the exit statuses that templates/kubeadm-follow.sh adds to kubeadm's. */
static int judge(struct node *n, struct remote_result *res, struct err *err)
{
	switch (res->status) {
	case NEVER_BEGAN: /* run_step() reconnects, and the step's check decides what to do */
		n->again = true;
		return err_set(err, ERR_CONNECT, "lost the connection before the step began");
	case NODE_LOCKED:
		res->late = REMOTE_TOO_LONG;
		return err_set(err, ERR_REMOTE, "still running");
	case ENDED_IN_THE_MIDDLE:
		return err_set(err, ERR_REMOTE,
			       "stopped unexpectedly; the node may have rebooted, or its disk may "
			       "be full; log: %s; run hactl again to continue",
			       n->log_path);
	default: return 0;
	}
}

static int follow(struct node *n, const struct node_job *job, struct remote_cmd cmd,
		  struct remote_result *res, struct err *err)
{
	char heard[24];
	const struct remote_var vars[] = { { "id", job->id }, { "heard", heard }, { NULL, NULL } };

	cmd.script = tmpl_text("kubeadm-follow.sh");
	cmd.name = NULL;
	cmd.vars = vars;
	snprintf(heard, sizeof(heard), "%zu", *job->heard);
	return run(n, &cmd, res, err) < 0 ? -1 : judge(n, res, err);
}

/* Runs the job or, if it has begun, follows it, with new time limits. They count across the pauses
 * in which on_quiet has the session. */
static int attend(struct node *n, const struct node_job *job, bool begun, struct remote_result *res,
		  struct err *err)
{
	struct remote_cmd cmd = *job->cmd;
	int64_t end_ms = clock_ms() + cmd.timeout_ms, heard_ms = clock_ms();
	size_t heard = *job->heard;
	int rc = begun ? follow(n, job, cmd, res, err) : run(n, &cmd, res, err);

	while (rc == 0 && res->status == QUIET) {
		heard += res->out.len;
		*job->heard = heard; /* on_line cannot tell that the last line has not ended */
		heard_ms = res->out.len ? clock_ms() - QUIET_MS : heard_ms;
		if (clock_ms() >= end_ms || clock_ms() >= heard_ms + cmd.silence_ms) {
			res->late = clock_ms() >= end_ms ? REMOTE_TOO_LONG : REMOTE_TOO_SILENT;
			return err_set(err, ERR_REMOTE, "still running");
		}
		job->on_quiet(cmd.ctx);
		cmd.timeout_ms = clock_timeout(end_ms, INT_MAX);
		rc = follow(n, job, cmd, res, err);
	}
	return rc;
}

int node_run_job(struct node *n, const char *what, const struct node_job *job,
		 struct remote_result *res, struct err *err)
{
	auto_free char *goes_on = buf_text(", while %s may still be running there", what);
	int rc;

	n->again = false;
	rc = attend(n, job, false, res, err);
	for (int lost = 0; rc < 0 && !n->again && only_lost(n, res, err); lost++) {
		n->lost = lost == MAX_LOST;
		if (n->lost)
			return -1;
		say(n, goes_on, err);
		if (connect_again(n, err) < 0)
			return -1;
		err_clear(err);
		rc = attend(n, job, true, res, err);
	}
	return rc;
}
