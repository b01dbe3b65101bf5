#include <string.h>

#include <jansson.h>

#include "cmd.h"
#include "session/session.h"
#include "steps/steps.h"
#include "term/term.h"

struct taint_opts {
	struct session_opts run;
	bool remove;
};

static const struct cli_opt opts[] = {
	OPT_FLAG(struct taint_opts, remove, 0, "remove",
		 "remove the taint, so that pods can run on control-plane nodes"),
	SESSION_OPT_NEEDLESS_YES,
	SESSION_OPT_DRY_RUN,
	SESSION_OPTS_LOCK,
	OPT_END,
};

struct taint_request {
	const struct taint_opts *opts;
	char **names;
};

/* Returns a node's taints in kubectl's notation, as they are once the NoSchedule taints with these
 * keys are set and removed. The caller frees it. */
static char *taints_after(const struct kube_node *k, const struct strs *set,
			  const struct strs *removed)
{
	auto_strs struct strs l = STRS_INIT, found = STRS_INIT;

	for (size_t i = 0; k && i < k->ntaints; i++) {
		const struct kube_taint *t = &k->taints[i];
		bool is_meant = !strcmp(t->effect, "NoSchedule");

		if (is_meant)
			strs_add(&found, t->key);
		if (!is_meant || !strs_has(removed, t->key))
			strs_printf(&l, "%s%s%s:%s", t->key, *t->value ? "=" : "", t->value,
				    t->effect);
	}
	for (size_t i = 0; i < set->n; i++)
		if (!strs_has(&found, set->v[i]))
			strs_printf(&l, "%s:NoSchedule", set->v[i]);
	return l.n ? strs_join(&l, ",") : strs_copy("none");
}

static char *taints_of(const struct run *run, const char *node)
{
	const struct strs none = STRS_INIT;

	return taints_after(cluster_member(run, node), &none, &none);
}

static bool is_reverted(const struct run *run)
{
	const struct taint_request *w = run->data;

	return run->inv->schedulable != w->opts->remove;
}

static void tell_reversal(const struct run *run)
{
	const struct taint_request *w = run->data;
	bool is_schedulable = run->inv->schedulable;
	auto_free char *text = buf_text("%s has schedulable: %s, so the next 'hactl apply' reverts "
					"this; to keep it, set schedulable: %s",
					run->inv->path, is_schedulable ? "true" : "false",
					is_schedulable ? "false" : "true");

	term_printf(stderr, "hactl: note: %s\n", text);
	if (session_is_json(&w->opts->run))
		term_print_event(stdout, "note",
				 json_pack("{s:o}", "text", term_json_string(text)));
}

static void print_change(const struct run *run, const char *node, const char *before,
			 const char *after, bool changed)
{
	const struct taint_request *w = run->data;

	if (!session_is_json(&w->opts->run)) {
		term_printf(stdout, "%s: %s%s%s\n", node, before, changed ? " -> " : " (unchanged)",
			    changed ? after : "");
		return;
	}
	json_t *o = json_pack("{s:s, s:s, s:s, s:b}", "node", node, "before", before, "after",
			      after, "changed", changed && !w->opts->run.dry_run);

	if (w->opts->run.dry_run)
		json_object_set_new(o, "wouldChange", json_boolean(changed));
	json_object_set_new(o, "revertedByApply", json_boolean(is_reverted(run)));
	term_print_event(stdout, "taint", o);
}

struct change {
	struct run *run;
	const char *node;
	bool sets, differs;
	char **after; /* the planned taints, until the API has the real ones */
};

static int write_taints(void *change, struct err *err)
{
	struct change *c = change;

	c->differs = false;
	if (steps_set_taints(c->run, c->node, c->sets, &c->differs, err) < 0 ||
	    cluster_read_members_again(c->run, err) < 0)
		return -1;
	free(*c->after);
	*c->after = taints_of(c->run, c->node);
	return 0;
}

static int change(struct run *run, const struct taint_request *w, const char *node, struct err *err)
{
	auto_strs struct strs set = STRS_INIT, removed = STRS_INIT;

	steps_plan_taints(run, node, !w->opts->remove, &set, &removed);
	auto_free char *before = taints_of(run, node),
		       *after = taints_after(cluster_member(run, node), &set, &removed);
	struct change c = { run, node, !w->opts->remove, strcmp(before, after) != 0, &after };

	if (c.differs)
		run_would(&run->all, NULL);
	if (run_live_with(run, write_taints, &c, err) < 0)
		return err_wrap(err, "%s", node);
	if (c.differs && !w->opts->run.dry_run)
		run->changed = true;
	print_change(run, node, before, after, c.differs);
	return 0;
}

static int change_all(struct run *run, struct err *err)
{
	const struct taint_request *w = run->data;
	auto_strs struct strs names = STRS_INIT;

	if (cluster_open(run, err) < 0)
		return -1;
	run_flush(run);
	for (char **name = w->names; *name; name++) {
		const struct kube_node *k = cluster_member(run, *name);

		if (!k)
			return err_set(err, ERR_FAILED, "node '%s' is not in the cluster", *name);
		if (!k->control_plane)
			return err_set(err, ERR_FAILED,
				       "'%s' is a worker; only control-plane nodes have this taint",
				       *name);
		strs_add(&names, *name);
	}
	for (size_t i = 0; i < run->now->members.n && !*w->names; i++)
		if (run->now->members.v[i].control_plane)
			strs_add(&names, run->now->members.v[i].name);
	for (size_t i = 0; i < names.n; i++)
		if (change(run, w, names.v[i], err) < 0)
			return -1;
	if (is_reverted(run))
		tell_reversal(run);
	if (w->opts->run.dry_run)
		fputs("dry run: nothing was changed\n", stderr);
	return 0;
}

static int run(const void *data, char **operands, struct err *err)
{
	const struct taint_opts *o = data;
	struct taint_request wish = { o, operands };
	const struct session s = {
		.command = "taint",
		.not_hosted = true,
		.part = session_ask_control_plane,
		.recipe = change_all,
		.data = &wish,
		.changes = true,
		.quiet = true,
		.has_result = true,
	};

	return session(&o->run, &s, err);
}

const struct cli_cmd cmd_taint = {
	.name = "taint",
	.summary = "add or remove the control-plane taint",
	.description = "Changes all control-plane nodes, or those you name, through the API. Sets "
		       "the same taint as kubeadm of the node's release: "
		       "node-role.kubernetes.io/control-plane, or node-role.kubernetes.io/master "
		       "in older ones. --remove removes both.\n\n"
		       "'hactl apply' sets the taint by schedulable in hactl.yaml, so change that "
		       "field to keep the result.",
	.examples = "hactl taint --remove\nhactl taint m2",
	.operands = "[NODE...]",
	.max_operands = -1,
	.opts = opts,
	.common = session_common_opts,
	.opts_size = sizeof(struct taint_opts),
	.run = run,
};
