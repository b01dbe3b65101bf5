#define _GNU_SOURCE
#include "run/job.h"

#include <limits.h>
#include <stdio.h>

#include "run/connect.h"
#include "tmpl/tmpl.h"

#define QUIET_MS 15000 /* as in templates/kubeadm-follow.sh */
#define MAX_LOST 5 /* connections during one kubeadm */
#define NEVER_BEGAN 74
#define ENDED_IN_THE_MIDDLE 76
#define QUIET 77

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
		if (node_connect_again(n, goes_on, err) < 0)
			return -1;
		err_clear(err);
		rc = attend(n, job, true, res, err);
	}
	return rc;
}
