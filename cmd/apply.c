#include <string.h>

#include "addons/addons.h"
#include "base/clock.h"
#include "cmd.h"
#include "run/lock.h"
#include "session/session.h"
#include "status/status.h"
#include "steps/steps.h"
#include "verify/verify.h"

static const struct cli_opt opts[] = {
	SESSION_OPTS_CHANGE,
	OPT_END,
};

#define PASSING_MS 20000 /* for a busy node to catch up */
#define PATIENCE_MS 30000
#define PAUSE_MS 5000    /* each check costs the nodes time */

/* Leaves out the fix, because most problems pass by themselves. */
static void show_wait(struct run *r, const struct problem *p)
{
	auto_free char *line = problem_line(&(struct problem){ .node = p->node, .text = p->text });

	run_progress(&r->all, "health", line);
}

/* Of all risks, only this one leaves the user something to do before the cluster is usable. */
static void warn_of_requests(const struct run *r)
{
	for (const struct problem *p = r->now->problems; p < r->now->problems + r->now->nproblems;
	     p++)
		if (!strcmp(p->code, "serving-certificate-waits"))
			run_warn(p->node, "%s; %s", p->text, p->fix);
}

/* Waits longer if this run changed something. */
static int look_health(struct node *all, struct err *err)
{
	struct run *r = all->run;
	struct clock_poll poll = clock_poll_start(r->changed ? r->inv->timeouts.ready_ms :
							       PASSING_MS,
						  PAUSE_MS);
	auto_status struct status st = { 0 };

	poll.pause_ms = PAUSE_MS;
	status_init(&st, r);
	st.without_network = true;
	st.nodes_ms = PATIENCE_MS;
	for (status_look(&st); problem_count(r) && run_pause(r, &poll); status_look(&st))
		show_wait(r, r->now->problems);
	if (run_stopped(r))
		return err_set(err, ERR_INTERRUPTED,
			       "interrupted while checking the cluster's health");
	warn_of_requests(r);
	problem_tell(r);
	if (problem_count(r))
		return err_set(err, ERR_UNHEALTHY,
			       "the cluster is not healthy; check 'hactl status'");
	return 0;
}

/* Checks the cluster's health like `hactl status`, even if there was nothing to change. */
static int check_health(struct run *r, struct err *err)
{
	static const struct step step = {
		.name = "health",
		.doing = "checking the cluster's health",
		.check = look_health,
	};

	if (r->would_change)
		return 0;
	run_unlock(r); /* nothing changes from here on, and status_look closes slow sessions */
	run_phase(r, "health");
	return run_step(&r->all, &step, err);
}

static int apply(struct run *r, struct err *err)
{
	int rc;

	r->reads_health = r->installs_addons = true;
	rc = steps_apply(r, err);
	addons_free(r);
	if (rc < 0 || (r->changed_plugin && verify_cluster(r, r->inv->timeouts.ready_ms, err) < 0))
		return -1;
	return check_health(r, err);
}

static int run(const void *data, char **operands, struct err *err)
{
	const struct session s = {
		.command = "apply",
		.names = operands,
		.part = session_ask_control_plane,
		.recipe = apply,
		.changes = true,
		.completes = true,
		.needs_kubeadm_file = true,
	};

	return session(data, &s, err);
}

const struct cli_cmd cmd_apply = {
	.name = "apply",
	.synonym = "create",
	.summary = "create or complete the cluster described in hactl.yaml",
	.description = "Checks every node, configures the VIP, runs kubeadm init on the first "
		       "control-plane node, copies the PKI to the others, joins them and the "
		       "workers, and waits until every node is Ready or lacks only a network "
		       "plugin. It installs networkPlugin and addons, if hactl.yaml has them, and "
		       "runs 'hactl verify' after it has changed the plugin.\n\n"
		       "With --install, the nodes need only sshd: hactl installs and sets up "
		       "everything else. It checks all of them before it changes one, and never "
		       "upgrades a node that has joined.\n\n"
		       "Run it again at any time: it skips what is done and continues an "
		       "interrupted run. Name nodes to work only on those.\n\n"
		       "Once there is a cluster, a node that is off does not stop the others. Exit "
		       "status 4 means that hactl has skipped such a node.\n\n"
		       "At the end it checks the cluster's health. Exit status 7 means that the "
		       "cluster is not healthy, even if nothing was changed.\n\n"
		       "kubeadm's output is in ~/.local/state/hactl/NAME/NODE.log.",
	.examples = "# create a cluster in one line\n"
		    "hactl config init --vip 10.0.0.9 root@m1 root@m2 root@m3 | hactl apply "
		    "--install --config -\n"
		    "# show what would change\n"
		    "hactl apply --dry-run",
	.operands = "[NODE...]",
	.max_operands = -1,
	.opts = opts,
	.common = session_common_opts,
	.opts_size = sizeof(struct session_opts),
	.run = run,
};
