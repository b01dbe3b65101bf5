#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cmd.h"
#include "connect/ask.h"
#include "connect/connect.h"
#include "remove/copies.h"
#include "remove/remove.h"
#include "round/round.h"
#include "session/session.h"
#include "units/maintenance.h"

struct remove_opts {
	struct session_opts run;
	struct run_drain drain;
	bool dead, strands, loses_volumes;
	char **names;          /* of the nodes that leave */
	const char *successor; /* for replace; may be one of them */
	bool control_plane;    /* one of these leaves */
	const char *apply;     /* the command that continues once the old machine has left */
};

#define OPTS_LEAVE \
	SESSION_OPTS_DRAIN(struct remove_opts), \
	OPT_FLAG(struct remove_opts, loses_volumes, 0, "allow-volume-loss", \
		"also remove a node that has the only copy of a volume"), \
	OPT_FLAG(struct remove_opts, strands, 0, "allow-stale-proxies", \
		"also remove the last API server in the proxy of a node that is off")

static const struct cli_opt opts[] = {
	OPT_FLAG(struct remove_opts, dead, 0, "dead",
		 "the machines are gone for good; do not contact them"),
	OPTS_LEAVE,
	SESSION_OPT_YES,
	SESSION_OPT_DRY_RUN,
	SESSION_OPTS_LOCK,
	OPT_END,
};

static bool is_removed(const struct node *n)
{
	const struct remove_opts *o = n->run->data;

	return n->target && (!o->successor || strcmp(o->successor, n->name) != 0);
}

/* Asks before anything is changed. Without a control-plane node, there would be no cluster. */
static int confirm(struct run *r, struct err *err)
{
	const struct remove_opts *o = r->data;
	auto_strs struct strs names = STRS_INIT;
	auto_free char *list = NULL;
	auto_buf struct buf question = BUF_INIT;
	bool any_left = r->hosts;

	for (size_t i = 0; i < r->n + r->netcd; i++)
		if (r->nodes[i].target)
			strs_add(&names, r->nodes[i].name);
		else
			any_left |= r->nodes[i].inv->control_plane;
	if (!any_left)
		return err_set(err, ERR_QUORUM,
			       "no control-plane node would be left; use 'hactl reset' to delete "
			       "the cluster");
	const char *fate = remove_keeps_a_snapshot(r) ?
				   "the reset deletes the scheduled ones" :
				   "they move to a node that stays, if that has none";

	maintenance_note_snapshots(r, is_removed, fate);
	maintenance_note_guests(r, is_removed, fate);
	run_flush(r);
	list = strs_join(&names, ", ");
	buf_puts(&question, "This ");
	if (o->successor && !o->dead)
		buf_printf(&question, "joins %s, then ", o->successor);
	buf_printf(&question, "removes %s from cluster '%s'%s. Continue? [y/N] ", list,
		   r->inv->name, o->dead ? "" : " and resets the machine");
	if (session_is_confirmed(&o->run) || ask_yes(buf_str(&question)))
		return 0;
	return err_set(err, ERR_INTERRUPTED, "cancelled; nothing was changed");
}

static void tell_left(const struct run *r)
{
	for (size_t i = 0; i < r->n + r->netcd && !r->would_change; i++)
		if (r->nodes[i].leaving)
			run_note(&r->nodes[i],
				 "has left the cluster; delete it from %s, or the next 'hactl "
				 "apply' adds it again",
				 r->inv->path);
}

static void take_options(struct run *r, const struct remove_opts *o)
{
	r->opt.drain = o->drain;
	r->opt.strands = o->strands;
	r->opt.loses_volumes = o->loses_volumes;
}

static int remove_nodes(struct run *r, struct err *err)
{
	const struct remove_opts *o = r->data;

	take_options(r, o);
	if (cluster_open(r, err) < 0 || remove_check(r, err) < 0 || confirm(r, err) < 0 ||
	    remove_targets(r, err) < 0)
		return -1;
	tell_left(r);
	return 0;
}

/* Workers take part if their kubelets may name a node that leaves. */
static enum run_part part(const void *data, const struct inv_node *n)
{
	const struct remove_opts *o = data;

	if (o->successor && !strcmp(o->successor, n->name))
		return RUN_TARGET;
	return n->control_plane ? RUN_HELPER : o->control_plane ? RUN_BYSTANDER : RUN_ABSENT;
}

/* After the names were checked, so that a typo is named first. */
static int accept_removal(const void *data, const struct inventory *inv, struct err *err)
{
	struct remove_opts *o = (struct remove_opts *)data;

	for (char **name = o->names; *name; name++) {
		const struct inv_node *n = inventory_node(inv, *name);

		o->control_plane |= n && n->control_plane;
	}
	return session_is_confirmed(&o->run) ? 0 : ask_need_terminal("remove:", err);
}

static int run(const void *data, char **operands, struct err *err)
{
	struct remove_opts o = *(const struct remove_opts *)data;
	const struct session s = {
		.command = "remove",
		.names = operands,
		.dead = o.dead,
		.part = part,
		.accept = accept_removal,
		.data = &o,
		.recipe = remove_nodes,
		.changes = true,
		.removes = true,
	};

	o.names = operands;
	return session(&o.run, &s, err);
}

/* ---- replace ---- */

static const struct cli_opt replace_opts[] = {
	OPT_FLAG(struct remove_opts, dead, 0, "dead",
		 "OLD's machine is gone for good; do not contact it"),
	OPT_FLAG(struct remove_opts, run.install, 0, "install",
		 "install and set up what NEW lacks"),
	SESSION_OPT_FROM,
	SESSION_OPT_REJOIN,
	SESSION_OPT_SKIP_VERIFY,
	OPTS_LEAVE,
	SESSION_OPT_YES,
	SESSION_OPT_DRY_RUN,
	SESSION_OPTS_LOCK,
	OPT_END,
};

static const struct inv_node *find_named(const struct inventory *inv, const char *name,
					 struct err *err)
{
	return inventory_etcd(inv, name) ?: inventory_named(inv, name, err);
}

/* Both nodes must be known before the first of them is changed. */
static int accept_exchange(const void *data, const struct inventory *inv, struct err *err)
{
	struct remove_opts *o = (struct remove_opts *)data;
	const struct inv_node *old = find_named(inv, *o->names, err),
			      *new = old ? find_named(inv, o->successor, err) : NULL;

	if (!new)
		return err_wrap(err, "both nodes must be listed until the old one has left");
	if (old->control_plane != new->control_plane || old->is_etcd != new->is_etcd)
		return err_set(err, ERR_USAGE, "%s cannot replace %s: only one of them is %s",
			       new->name, old->name,
			       old->is_etcd != new->is_etcd ? "an etcd machine" :
							      "a control-plane node");
	o->control_plane = old->control_plane;
	return session_is_confirmed(&o->run) ? 0 : ask_need_terminal("replace:", err);
}

/* A second run keeps the key that the user has added. */
static int forget_host_key(struct run *r, struct err *)
{
	const struct remove_opts *o = r->data;
	auto_err struct err why = ERR_INIT;

	if (r->changed &&
	    connect_forget_key(r->opt.ctx, run_machine(r, o->successor)->inv, &why) < 0)
		run_warn(&r->all, "%s", why.msg);
	return 0;
}

static int replace(struct run *r, struct err *err)
{
	const struct remove_opts *o = r->data;
	const struct replace_pair x = { .old = run_machine(r, *o->names),
					.new = run_machine(r, o->successor),
					.confirm = confirm,
					.forget_key = forget_host_key,
					.apply = o->apply };

	take_options(r, o);
	if (replace_node(&x, err) < 0)
		return -1;
	tell_left(r);
	return 0;
}

static int run_replace(const void *data, char **operands, struct err *err)
{
	struct remove_opts o = *(const struct remove_opts *)data;
	char *old[] = { operands[0], NULL };
	bool comes_back = !operands[1] || !strcmp(operands[0], operands[1]);
	const struct session s = {
		.command = "replace",
		.names = old,
		.dead = o.dead || comes_back,
		.part = part,
		.accept = accept_exchange,
		.data = &o,
		.recipe = replace,
		.changes = true,
		.needs_kubeadm_file = true,
		.removes = !comes_back,
	};

	auto_free char *apply = session_carry_options(&o.run, "apply");

	o.apply = apply;
	o.names = old;
	o.successor = comes_back ? operands[0] : operands[1];
	o.dead = s.dead;
	return session(&o.run, &s, err);
}

const struct cli_cmd cmd_remove = {
	.name = "remove",
	.synonym = "delete",
	.summary = "remove nodes from the cluster for good",
	.description =
		"One node at a time: drains it, hands over the VIP and etcd's leadership, "
		"removes its etcd member, resets the machine, and deletes the Node. Refuses "
		"if etcd would lose its quorum (exit status 9). Pods that block the drain "
		"and volumes that only these nodes have stop it before anything is changed.\n\n"
		"No secret of hactl's stays on the machine, unless it is --dead. What a restore "
		"or repair has set aside moves to /var/lib/hactl/removed on a control-plane "
		"node that stays. So do the snapshots from before an upgrade, and the scheduled "
		"ones if no other node has any. The "
		"passwords of mirrors and the proxy are deleted, so the machine needs "
		"--install to join again.\n\n"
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
