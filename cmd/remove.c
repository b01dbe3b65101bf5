#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cluster/serve.h"
#include "cmd.h"
#include "connect/ask.h"
#include "connect/connect.h"
#include "round/round.h"
#include "session/session.h"
#include "steps/steps.h"
#include "term/term.h"

struct remove_opts {
	struct session_opts run;
	struct run_drain drain;
	bool dead, yes;
	bool comes_back; /* a new machine takes its name and address */
	bool has_left;   /* this run removed the node */
};

static const struct cli_opt opts[] = {
	OPT_FLAG(struct remove_opts, dead, 0, "dead",
		 "the machines are gone for good; do not contact them"),
	OPT_FLAG(struct remove_opts, drain.force, 0, "force",
		 "also evict pods that nothing will create again"),
	OPT_FLAG(struct remove_opts, drain.delete_local_data, 0, "delete-emptydir-data",
		 "also evict pods with local data"),
	OPT_FLAG(struct remove_opts, yes, 'y', "yes",
		 "do not ask for confirmation; required without a terminal"),
	SESSION_OPT_DRY_RUN,
	SESSION_OPTS_LOCK,
	OPT_END,
};

/* Asks before anything is changed. Without a control-plane node, there would be no cluster. */
static int confirm(const struct remove_opts *o, const struct run *r, struct err *err)
{
	auto_strs struct strs names = STRS_INIT;
	auto_free char *list = NULL;
	auto_buf struct buf question = BUF_INIT;
	bool any_left = false;

	for (size_t i = 0; i < r->n; i++)
		if (r->nodes[i].target)
			strs_add(&names, r->nodes[i].name);
		else
			any_left |= r->nodes[i].inv->control_plane;
	if (!any_left)
		return err_set(err, ERR_QUORUM,
			       "no control-plane node would be left; use 'hactl reset' to delete "
			       "the cluster");
	list = strs_join(&names, ", ");
	buf_printf(&question, "This removes %s from cluster '%s'%s. Continue? [y/N] ", list,
		   r->inv->name, o->dead ? "" : " and resets the machine");
	if (o->yes || ask_yes(buf_str(&question)))
		return 0;
	return err_set(err, ERR_INTERRUPTED, "cancelled; nothing was changed");
}

static int remove_nodes(struct run *r, struct err *err)
{
	struct remove_opts *o = r->data;

	r->opt.drain = o->drain;
	if (cluster_open(r, err) < 0 || (!o->dead && round_check_drain(r, run_target, err) < 0))
		return -1;
	run_flush(r);
	if (confirm(o, r, err) < 0 || round_remove(r, err) < 0)
		return -1;
	o->has_left = r->changed;
	for (size_t i = 0; i < r->n && !o->comes_back && !r->would_change; i++)
		if (r->nodes[i].target)
			run_note(&r->nodes[i],
				 "has left the cluster; delete it from %s, or the next 'hactl "
				 "apply' adds it again",
				 r->inv->path);
	return 0;
}

static int check_terminal(const struct remove_opts *o, const char *command, struct err *err)
{
	if (o->yes || (isatty(0) && isatty(2)))
		return 0;
	return err_set(err, ERR_USAGE, "%s: confirm with --yes when there is no terminal", command);
}

/* After the names were checked, so that a typo is named first. */
static int accept_removal(const void *data, const struct inventory *inv, struct err *err)
{
	(void)inv;
	return check_terminal(data, "remove", err);
}

static int run(const void *data, char **operands, struct err *err)
{
	struct remove_opts o = *(const struct remove_opts *)data;
	const struct session s = {
		.command = "remove",
		.names = operands,
		.dead = o.dead,
		.part = session_ask_control_plane,
		.accept = accept_removal,
		.data = &o,
		.recipe = remove_nodes,
		.changes = true,
		.removes = true,
	};

	o.yes |= o.run.dry_run;
	return session(&o.run, &s, err);
}

/* ---- replace ---- */

static const struct cli_opt replace_opts[] = {
	OPT_FLAG(struct remove_opts, dead, 0, "dead",
		 "OLD's machine is gone for good; do not contact it"),
	OPT_FLAG(struct remove_opts, run.install, 0, "install",
		 "install keepalived, kubeadm and kubelet on NEW if they are missing"),
	OPT_FLAG(struct remove_opts, drain.force, 0, "force",
		 "also evict pods that nothing will create again"),
	OPT_FLAG(struct remove_opts, drain.delete_local_data, 0, "delete-emptydir-data",
		 "also evict pods with local data"),
	OPT_FLAG(struct remove_opts, yes, 'y', "yes",
		 "do not ask for confirmation; required without a terminal"),
	SESSION_OPTS_LOCK,
	OPT_END,
};

struct exchange {
	struct remove_opts o; /* first, for remove_nodes() */
	/* lists of one node; the same if the new machine has the old one's address */
	char *old[2], *new[2];
};

/* Both nodes must be known before the first of them is changed. */
static int accept_exchange(const void *data, const struct inventory *inv, struct err *err)
{
	const struct exchange *x = data;
	const struct inv_node *old = inventory_named(inv, *x->old, err),
			      *new = old ? inventory_named(inv, *x->new, err) : NULL;
	auto_buf struct buf question = BUF_INIT;

	if (!new)
		return err_wrap(err, "both nodes must be listed until the old one has left");
	if (old->control_plane != new->control_plane)
		return err_set(err, ERR_USAGE,
			       "%s cannot replace %s: only one of them is a control-plane node",
			       new->name, old->name);
	if (x->o.yes || x->o.dead) /* then it leaves first, and remove_nodes() asks */
		return 0;
	buf_printf(&question,
		   "This joins %s, then removes %s from cluster '%s' and resets its machine. "
		   "Continue? [y/N] ",
		   new->name, old->name, inv->name);
	if (ask_yes(buf_str(&question)))
		return 0;
	return err_set(err, ERR_INTERRUPTED, "cancelled; nothing was changed");
}

/* Only now is it certain that the old machine is off. A second run keeps the key that the user has
 * added. */
static int forget_host_key(const void *data, const struct inventory *inv, struct err *err)
{
	const struct exchange *x = data;
	auto_err struct err why = ERR_INIT;

	(void)err;
	if (x->o.comes_back && x->o.has_left &&
	    connect_forget_key(inventory_node(inv, *x->new), &why) < 0)
		term_printf(stderr, "hactl: %s\n", why.msg);
	return 0;
}

/* A running node leaves last, so that the cluster survives a failure throughout. */
static int run_replace(const void *data, char **operands, struct err *err)
{
	struct exchange x = { *(const struct remove_opts *)data,
			      { operands[0] },
			      { operands[1] ? operands[1] : operands[0] } };
	struct session join = {
		.command = "replace",
		.names = x.new,
		.part = session_ask_control_plane,
		.data = &x,
		.recipe = steps_apply,
		.changes = true,
	};
	struct session leave = {
		.command = "replace",
		.names = x.old,
		.part = session_ask_control_plane,
		.data = &x,
		.recipe = remove_nodes,
		.changes = true,
	};

	if (check_terminal(&x.o, "replace", err) < 0)
		return -1;
	x.o.comes_back = !operands[1] || !strcmp(operands[0], operands[1]);
	x.o.dead |= x.o.comes_back;
	join.removes = leave.removes = !x.o.comes_back;
	if (x.o.dead) {
		leave.dead = true;
		leave.accept = accept_exchange;
		join.accept = forget_host_key;
		join.command = "apply"; /* which continues */
		return session(&x.o.run, &leave, err) < 0 ? -1 : session(&x.o.run, &join, err);
	}
	join.accept = accept_exchange;
	if (session(&x.o.run, &join, err) < 0)
		return -1;
	x.o.yes = true;
	return session(&x.o.run, &leave, err);
}

const struct cli_cmd cmd_remove = {
	.name = "remove",
	.synonym = "delete",
	.summary = "remove nodes from the cluster for good",
	.description = "One node at a time: drains it, hands over the VIP and etcd's leadership, "
		       "removes its etcd member, resets the machine, and deletes the Node. Refuses "
		       "if etcd would lose its quorum (exit status 9). Pods that block the drain "
		       "are listed before anything is changed.\n\n"
		       "hactl.yaml is not changed: delete the node there, too. Removing a node "
		       "that has already left does nothing.",
	.examples = "hactl remove w3\n# after a machine has died\nhactl remove --dead m2",
	.operands = "NODE...",
	.min_operands = 1,
	.max_operands = -1,
	.opts = opts,
	.common = session_common_opts,
	.opts_size = sizeof(struct remove_opts),
	.run = run,
};

const struct cli_cmd cmd_replace = {
	.name = "replace",
	.summary = "put one machine in the place of another",
	.description =
		"Joins NEW, then removes OLD as 'hactl remove' does, so that the cluster survives "
		"a failure throughout. Both must be in hactl.yaml; delete OLD there afterwards.\n\n"
		"Without NEW, the new machine has OLD's name and address. hactl makes sure that "
		"the old one is off, removes it from the cluster, forgets its host key and joins "
		"the new one. If OLD has sshHostKey in hactl.yaml, first set it to the new "
		"machine's key.",
	.examples = "hactl replace m2 m4\n# m2 has died\nhactl replace --dead m2 m4\n"
		    "# m2 has died, and a new machine has its address\nhactl replace m2 "
		    "--accept-new-host-keys",
	.operands = "OLD [NEW]",
	.min_operands = 1,
	.max_operands = 2,
	.opts = replace_opts,
	.common = session_common_opts,
	.opts_size = sizeof(struct remove_opts),
	.run = run_replace,
};
