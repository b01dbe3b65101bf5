/* Runs a script that outlives its connection, and finds it again. */
#ifndef RUN_JOB_H
#define RUN_JOB_H

#include "run/run.h"

/* templates/kubeadm-run.sh is such a script. */
struct node_job {
	const struct remote_cmd *cmd;
	const char *id;              /* of this execution; the script gets it, too */
	size_t *heard;               /* bytes of its output that on_line has received */
	void (*on_quiet)(void *ctx); /* called when it prints nothing for a while; may use the
					session */
};
#define NODE_LOCKED 75 /* exit status of the scripts if kubeadm is still running */

/* Like remote_run(), but if only the connection is lost, it reconnects and follows the script over
 * the new session, which becomes the node's. what is for the warning: "kubeadm join". */
int node_run_job(struct node *n, const char *what, const struct node_job *job,
		 struct remote_result *res, struct err *err) MUST_CHECK;

#endif
