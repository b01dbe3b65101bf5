#include "run/job.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/mask.h"
#include "base/safe.h"
#include "remote/frame.h"
#include "run/connect.h"
#include "tmpl/tmpl.h"

#define QUIET_MS 15000 /* as in templates/run/job.sh */
#define MAX_LOST 5 /* connections during one job */
#define MAX_OUTPUT (8 << 20)
#define TAIL 1024 /* bytes of output that are kept at least */

/* Exit statuses of templates/run/job.sh, beside NODE_LOCKED. */
enum { NEVER_BEGAN = 74, CUT_SHORT = 76, QUIET = 77 };

/* One execution of a job. */
struct execution {
	struct node *node;
	const struct node_job *job;
	char id[48];
	const char *files; /* on the node, without a suffix */
	bool begun;
	int lost;     /* connections */
	size_t heard; /* bytes of its output */
	struct buf tail;
};

static const char *what(const struct node_job *job)
{
	return job->what ? job->what : job->name;
}

static void add_to_tail(struct buf *tail, const char *line)
{
	buf_printf(tail, "%s\n", line);
	if (tail->len < 2 * TAIL)
		return;
	memmove(tail->data, tail->data + tail->len - TAIL, TAIL + 1);
	tail->len = TAIL;
}

static void hear(void *ctx, int fd, const char *line, size_t len)
{
	struct execution *x = ctx;
	auto_wipe struct buf safe = BUF_INIT;

	x->heard += fd == 1 ? len + 1 : 0;
	buf_reserve(&safe, len + 1);
	safe_add(&safe, line, len, "\t");
	mask_secrets(safe.data);
	if (x->job->on_line)
		x->job->on_line(x->job->ctx, safe.data);
	if (!strncmp(safe.data, "hactl: ", 7))
		run_warn(x->node, "%.300s", safe.data + 7);
	else
		add_to_tail(&x->tail, safe.data);
}

static void write_script(const struct execution *x, struct buf *out)
{
	const struct node_job *job = x->job;

	buf_printf(out, "job_id='%s' job_files=", x->id);
	remote_quote(out, x->files);
	if (x->begun)
		buf_printf(out, "\nheard='%zu'\n", x->heard);
	else
		buf_printf(out, " job_appends=%s heard=\njob() {\n%s\n}\n",
			   job->appends ? "yes" : "", job->cmd.script);
	buf_puts(out, tmpl_text("job.sh"));
}

/* Starts the job or, if that has been done, follows it. */
static int call(struct execution *x, int timeout_ms, struct remote_result *res, struct err *err)
{
	auto_buf struct buf script = BUF_INIT;
	struct remote_cmd cmd = x->job->cmd;

	write_script(x, &script);
	cmd.script = buf_str(&script);
	cmd.name = x->begun ? "job.sh" : cmd.name ? cmd.name : x->job->name;
	cmd.vars = x->begun ? NULL : cmd.vars;
	cmd.timeout_ms = timeout_ms;
	cmd.max_output = MAX_OUTPUT;
	cmd.survives = true;
	cmd.on_line = hear;
	cmd.ctx = x;
	x->begun = true;
	remote_result_release(res);
	return remote_run(x->node->remote, &cmd, res, err);
}

/* Stays with the job while the session lasts. Its time limits count across the pauses in which
 * on_quiet has the session. */
static int attend(struct execution *x, struct remote_result *res, struct err *err)
{
	const struct node_job *job = x->job;
	int64_t end_ms = clock_ms() + job->cmd.timeout_ms, heard_ms = clock_ms();
	size_t heard = x->heard;
	int rc = call(x, job->cmd.timeout_ms, res, err);

	while (rc == 0 && res->status == QUIET) {
		heard += res->out.len;
		x->heard = heard; /* hear() cannot tell that the last line has not ended */
		heard_ms = res->out.len ? clock_ms() - QUIET_MS : heard_ms;
		if (clock_ms() >= end_ms)
			res->late = REMOTE_TOO_LONG;
		else if (job->cmd.silence_ms && clock_ms() >= heard_ms + job->cmd.silence_ms)
			res->late = REMOTE_TOO_SILENT;
		if (res->late)
			return err_set(err, ERR_REMOTE, "still running");
		if (job->on_quiet)
			job->on_quiet(job->ctx);
		rc = call(x, clock_timeout(end_ms, INT_MAX), res, err);
	}
	return rc;
}

static bool only_lost(const struct node *n, const struct remote_result *res, const struct err *err)
{
	return err->kind == ERR_CONNECT && res->late == REMOTE_IN_TIME && !run_stopped(n->run) &&
	       !remote_interrupted();
}

static int attend_to_end(struct execution *x, struct remote_result *res, struct err *err)
{
	auto_free char *goes_on = buf_text(", while %s may still be running there", what(x->job));
	struct node *n = x->node;

	while (attend(x, res, err) < 0) {
		if (!only_lost(n, res, err))
			return -1;
		n->lost = x->lost++ == MAX_LOST;
		if (n->lost || node_connect_again(n, goes_on, err) < 0)
			return -1;
		err_clear(err);
	}
	return 0;
}

static int wait_and_attend(struct execution *x, struct remote_result *res, struct err *err)
{
	struct clock_poll poll = run_poll(x->node->run, x->job->cmd.timeout_ms, 1000);

	for (int tries = 0; attend_to_end(x, res, err) == 0; tries++) {
		if (res->status != NODE_LOCKED)
			return 0;
		if (x->job->once || !run_pause(x->node->run, &poll))
			return node_is_busy(err);
		if (!tries)
			run_note(x->node, "waiting for the work of an earlier run");
		x->begun = false;
	}
	return -1;
}

int node_is_busy(struct err *err)
{
	return err_set(err, ERR_LOCKED,
		       "an earlier run of hactl is still working on the node; wait until it has "
		       "finished, then run hactl again");
}

/* With n->again, run_step() repeats the step, whose check decides what to do. */
static int judge(const struct execution *x, int status, struct err *err)
{
	x->node->again = status == NEVER_BEGAN || (status == CUT_SHORT && x->lost && !x->job->once);
	if (x->node->again)
		return err_set(err, ERR_CONNECT, "lost the connection before the step %s",
			       status == NEVER_BEGAN ? "began" : "ended");
	if (status != CUT_SHORT)
		return 0;
	return err_set(err, ERR_REMOTE,
		       "stopped unexpectedly; the node may have rebooted, or its disk may be full; "
		       "log on the node: %s.log; run hactl again to continue",
		       x->files);
}

static int explain_late(const struct execution *x, const struct buf *last, struct err *err)
{
	err_clear(err);
	return err_set(err, ERR_REMOTE,
		       "%s did not finish within %d s (last output: %s); it keeps running, and the "
		       "next run waits for "
		       "it; log on the node: %s.log",
		       what(x->job), x->job->cmd.timeout_ms / 1000, last->len ? last->data : "none",
		       x->files);
}

/* Files in memory can also be written if the disk is full. The caller frees the path. */
static char *files_of(const struct node_job *job)
{
	return buf_text("%s/%s", job->once ? "/var/lib/hactl" : "/run/hactl-jobs", job->name);
}

int node_run_job(struct node *n, const struct node_job *job, struct remote_result *res,
		 struct err *err)
{
	static _Atomic unsigned count; /* two jobs can begin within a millisecond */
	auto_free char *files = files_of(job);
	struct execution x = { .node = n, .job = job, .files = files };
	int rc;

	snprintf(x.id, sizeof(x.id), "%d-%lld%u", (int)getpid(), (long long)clock_wall_ms(),
		 ++count);
	n->again = false;
	n->stale = true;
	rc = wait_and_attend(&x, res, err);
	buf_wipe(&res->out);
	frame_last_lines(&x.tail, &res->out);
	buf_wipe(&x.tail);
	if (rc < 0)
		return res->late ? explain_late(&x, &res->out, err) : -1;
	return judge(&x, res->status, err);
}

int node_job(struct node *n, const struct node_job *job, struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_free char *files = files_of(job);

	if (node_run_job(n, job, &res, err) < 0)
		return -1;
	if (!res.status)
		return 0;
	return err_set(err, ERR_REMOTE, "%s failed with status %d%s%s; log on the node: %s.log",
		       what(job), res.status, res.out.len ? ": " : "", buf_str(&res.out), files);
}

static int await_job(struct node *n, struct err *err)
{
	const struct remote_cmd cmd = {
		.script = "[ ! -e /var/lib/hactl/lock ] || flock -w 480 /var/lib/hactl/lock true",
		.timeout_ms = 500 * 1000,
	};

	return remote_check(n->remote, &cmd, NULL, err);
}

int node_await_job(struct node *n, struct err *err)
{
	static const struct step step = { .name = "job-wait",
					  .doing = "waiting for the change of an earlier run",
					  .check = await_job,
					  .live = true };

	return run_step(n, &step, err);
}
