#include "cmd.h"
#include "restart/record.h"
#include "restart/restart.h"
#include "round/round.h"
#include "session/session.h"

struct restart_opts {
	struct session_opts run;
	struct run_drain drain;
	bool all, reboot, allow_outage;
	const char *check, *exec;
	const char *command; /* as far as it decides what is restarted */
};

static const struct cli_opt opts[] = {
	OPT_FLAG(struct restart_opts, all, 0, "all", "restart all nodes"),
	OPT_FLAG(struct restart_opts, reboot, 0, "reboot",
		 "drain each node and reboot its machine"),
	OPT_STR(struct restart_opts, exec, 0, "exec", "COMMAND",
		"with --reboot: run COMMAND as root on each node once it is drained, such as an "
		"update"),
	OPT_JOINED(struct restart_opts, check, "check", "COMMAND", CLI_ALL_PASS,
		   "run COMMAND on this machine first and after each node, and stop if it fails; "
		   "can be repeated"),
	OPT_FLAG(struct restart_opts, allow_outage, 0, "allow-outage",
		 "also restart a cluster that survives no failure"),
	SESSION_OPTS_DRAIN(struct restart_opts),
	SESSION_OPT_WINDOW,
	SESSION_OPT_SKIP,
	SESSION_OPT_NEEDLESS_YES,
	SESSION_OPT_DRY_RUN,
	SESSION_OPTS_LOCK,
	OPT_END,
};

/* Unlike the same command, this also works once the record has expired. */
static void tell_left(const struct run *r)
{
	auto_buf struct buf left = BUF_INIT;

	for (const struct node *n = r->nodes; n < run_end(r); n++)
		if (n->target && (n->failed || !(run_is_core(n) ? n->changed : *n->started)))
			buf_printf(&left, " %s", n->name);
	if (r->changed && left.len)
		run_note(&r->all,
			 "to continue without restarting the others again, name these nodes:%s",
			 left.data);
}

static int restart(struct run *r, struct err *err)
{
	const struct restart_opts *o = r->data;
	const struct round round = {
		.work = o->reboot ? restart_machine : restart_programs,
		.drains = o->reboot ? run_target : NULL,
		.finished = restart_record_node,
		.takes_etcd = true,
	};

	r->opt.drain = o->drain;
	r->opt.check = o->check;
	r->opt.exec = o->exec;
	r->opt.allows_outage = o->allow_outage;
	if ((o->reboot && restart_await_reboots(r, o->command, err) < 0) ||
	    cluster_open(r, err) < 0)
		return -1;
	bool continues = restart_skip_recorded(r, o->command);

	if (round_check_restart(r, o->reboot, err) < 0)
		return -1;
	if (o->reboot && (restart_check_reboot(r, err) < 0 || round_resume(r, false, err) < 0 ||
			  round_check_drain(r, run_target, err) < 0))
		return -1;
	round_tell_window(r);
	if (!continues && restart_begin_record(r, o->command, err) < 0)
		return -1;
	if (round_each(r, &round, err) == 0)
		return restart_end_record(r, err);
	auto_err struct err later = ERR_INIT;

	if (!continues && !r->attempted) /* a refusal leaves no unfinished work */
		(void)!restart_end_record(r, &later);
	tell_left(r);
	return -1;
}

/* After an outage, hactl waits for the workers' kube-proxy, too. */
static enum run_part part(const void *data, const struct inv_node *n)
{
	const struct restart_opts *o = data;

	return n->control_plane ? RUN_HELPER : o->allow_outage ? RUN_BYSTANDER : RUN_ABSENT;
}

/* The caller frees it. */
static char *describe_command(const struct restart_opts *o, char **names)
{
	struct buf text = BUF_INIT;

	buf_printf(&text, "restart%s%s", o->reboot ? " --reboot" : "", o->all ? " --all" : "");
	for (; *names; names++)
		buf_printf(&text, " %s", *names);
	if (o->exec) /* which may have a secret */
		buf_puts(&text, " --exec COMMAND");
	return buf_detach(&text);
}

static int run(const void *data, char **operands, struct err *err)
{
	struct restart_opts named = *(const struct restart_opts *)data, *o = &named;
	auto_free char *command = describe_command(o, operands);
	const struct session s = {
		.command = "restart",
		.names = operands,
		.takes_groups = true,
		.part = part,
		.data = o,
		.recipe = restart,
		.changes = true,
	};

	if (!*operands && !o->all)
		return err_set(err, ERR_USAGE, "restart: name the nodes, or use --all");
	if (*operands && o->all)
		return err_set(err, ERR_USAGE,
			       "restart: name the nodes or use --all, but not both");
	if (o->exec && (!o->reboot || !*o->exec))
		return err_set(err, ERR_USAGE,
			       "restart: --exec needs a command and --reboot; without a reboot, "
			       "use 'hactl exec'");
	o->command = command;
	return session(&o->run, &s, err);
}

const struct cli_cmd cmd_restart = {
	.name = "restart",
	.synonym = "reboot",
	.summary = "restart nodes one by one, without an outage",
	.description =
		"Restarts the control plane's pods and, on workers, the kubelet. With --reboot, "
		"drains each node, reboots its machine and waits until it is healthy: for kernel "
		"updates. --exec first runs a shell command there, within timeouts.install. If it "
		"fails, or changes the version of Kubernetes, hactl stops before the reboot. "
		"NODE can also be a group, or 'control-plane', 'workers' or 'etcd'.\n\n"
		"Workers go last, up to --max-unavailable at a time. Control-plane nodes go one at "
		"a time, the one with the VIP last. Before each, hactl waits until all "
		"other "
		"control-plane nodes are healthy. etcd's quorum must allow it (exit status "
		"9 if not), and the node hands over the VIP and etcd's leadership. Stops at the "
		"first failure; within 4 hours, the same command continues, and names the nodes "
		"that it skips. At the end, prints for how long the API was unreachable.",
	.examples = "hactl restart control-plane\nhactl restart --all --reboot --check "
		    "'./smoke-test.sh'",
	.operands = "[NODE...]",
	.max_operands = -1,
	.opts = opts,
	.common = session_common_opts,
	.opts_size = sizeof(struct restart_opts),
	.run = run,
};
