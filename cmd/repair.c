#include "repair/repair.h"

#include "cmd.h"
#include "connect/ask.h"
#include "session/session.h"

struct repair_opts {
	struct session_opts run;
	bool dead;
	bool has_names;
};

static const struct cli_opt opts[] = {
	OPT_FLAG(struct repair_opts, dead, 0, "dead",
		 "the machines are off; free their pods and volumes, and keep the nodes"),
	SESSION_OPT_YES,
	SESSION_OPT_DRY_RUN,
	SESSION_OPTS_LOCK,
	OPT_END,
};

static int confirm(struct run *r, const char *question, struct err *err)
{
	const struct repair_opts *o = r->data;

	if (session_is_confirmed(&o->run))
		return 0;
	run_flush(r);
	if (ask_need_terminal("repair:", err) < 0)
		return -1;
	if (ask_yes(question))
		return 0;
	return err_set(err, ERR_INTERRUPTED, "cancelled; nothing %swas changed",
		       r->attempted ? "else " : "");
}

static int repair(struct run *r, struct err *err)
{
	const struct repair_opts *o = r->data;
	const struct repair_wish wish = { .has_names = o->has_names, .confirm = confirm };

	return o->dead ? repair_dead(r, &wish, err) : repair_cluster(r, &wish, err);
}

static int run(const void *data, char **operands, struct err *err)
{
	struct repair_opts o = *(const struct repair_opts *)data;
	const struct session s = {
		.command = "repair",
		.names = operands,
		.takes_groups = true,
		.dead = o.dead,
		.part = o.dead ? session_ask_control_plane : session_ask_all,
		.data = &o,
		.recipe = repair,
		.changes = true,
	};

	o.has_names = *operands;
	if (o.dead && !o.has_names)
		return err_set(err, ERR_USAGE,
			       "repair: --dead needs the names of the nodes that are off");
	return session(&o.run, &s, err);
}

const struct cli_cmd cmd_repair = {
	.name = "repair",
	.synonym = "fix",
	.summary = "find what is broken, and repair it",
	.description = "Finds the causes as 'hactl status' does, with or without an API. Shows its "
		       "plan, asks, runs one cure after the "
		       "other, and checks again. It tries no cure twice, and does not change a "
		       "healthy cluster. A problem must last 15 s, and a node gets 2 minutes after "
		       "its boot. Name nodes to repair only "
		       "these, including faults that do no harm yet.\n\n"
		       "Before it ends with exit status 0, it tests the named nodes, or all, with "
		       "pods as 'hactl verify' does. --dry-run and --dead start no pod.\n\n"
		       "It replaces a damaged etcd member only while all others are healthy and "
		       "have the same data, and "
		       "after a snapshot. It never "
		       "restores a snapshot, forces a quorum, or deletes your objects or volumes. "
		       "Each node keeps what was replaced "
		       "in /var/lib/hactl. Exit status 7 means that a problem is left; the message "
		       "has the next step.\n\n"
		       "With --dead, the StatefulSets and volumes of a machine that is off move to "
		       "other nodes. That corrupts volumes "
		       "if the machine still runs, so hactl refuses while it answers, and --yes "
		       "confirms that its power is off. When it is back, "
		       "'hactl repair' lets it take pods again.",
	.examples = "hactl repair --dry-run\nhactl repair --yes m3\n# w2 has lost power\nhactl "
		    "repair --dead w2",
	.operands = "[NODE...]",
	.max_operands = -1,
	.opts = opts,
	.common = session_common_opts,
	.opts_size = sizeof(struct repair_opts),
	.run = run,
};
