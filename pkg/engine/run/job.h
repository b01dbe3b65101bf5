/*
 * Jobs are for work that is slow, or dangerous to cut short: kubeadm, package managers, restores.
 * A job outlives hactl and its connection, writes its output to a log on the node, and is the only
 * one there. If only the connection is lost, hactl reconnects and follows the job to its end.
 */
#ifndef RUN_JOB_H
#define RUN_JOB_H

#include "run/run.h"

struct node_job {
	const char *name; /* its log is /run/hactl-jobs/NAME.log; the script knows it as $log */
	const char *what; /* for messages: "kubeadm join"; NULL means name */
	/* Has a timeout, and no on_line. A line of the script that begins with "hactl: " becomes a
	 * warning. */
	struct remote_cmd cmd;
	bool appends; /* continues the log of the last job with this name */
	/* It is not safe to repeat. So its files are in /var/lib/hactl, where they outlast a
	 * reboot. It fails if it was cut short, and does not wait for the job of an earlier run. */
	bool once;
	void (*on_line)(void *ctx, const char *line); /* secrets are masked; may be NULL */
	void (*on_quiet)(void *ctx); /* after 15 s without output; may use the session, or be NULL
				      */
	void *ctx;
};

/* Like remote_check(). The error has the last lines of the output. */
int node_job(struct node *n, const struct node_job *job, struct err *err) MUST_CHECK;
/* Like remote_run(). res->out has only the last lines of the output, joined to one. */
int node_run_job(struct node *n, const struct node_job *job, struct remote_result *res,
		 struct err *err) MUST_CHECK;

/* Scripts that are not jobs can take the same lock. They exit with this status if it is held. */
#define NODE_LOCKED 75
int node_is_busy(struct err *err); /* sets the error for that, and returns -1 */

/* A step: waits until the job of an earlier run has ended. */
int node_await_job(struct node *n, struct err *err);

#endif
