/* The settings of the members on etcd machines. */
#include "members/members.h"

#include "kubeadm/releases.h"
#include "round/round.h"
#include "run/job.h"
#include "settings/parts.h"

static bool has_work(const struct node *n, const struct members_settings *s)
{
	return members_lags(s) || (s->edits.n && n->run->opt.discards_edits);
}

static int look_member(struct node *n, struct err *err)
{
	auto_members struct members_settings s = {};

	if (members_read(n, &s, err) < 0)
		return -1;
	const char *version = json_find_text(s.stored, "kubernetesVersion");

	if (has_work(n, &s) && !releases_same_minor(n->facts.kubeadm_text, version))
		PROBLEM(n, "etcd-machine-kubeadm",
			"kubeadm cannot write its manifests: it runs '%s', and has kubeadm '%s'\n"
			"install the kubeadm of the release that runs, or finish the upgrade",
			version, n->facts.kubeadm_text);
	for (size_t i = 0; i < s.edits.n && has_work(n, &s); i++) {
		auto_free char *text = plane_describe(s.runs, s.written, s.edits.v[i]);

		if (!settings_discards(n, s.edits.v[i]))
			PROBLEM(n, "etcd-machine-edited",
				"was edited by hand: %s\n"
				"add that to the kubeadm file, and use --discard-edits",
				text);
	}
	*(bool *)n->ctx |= has_work(n, &s);
	return 0;
}

static int check_member(struct node *n, struct err *err)
{
	auto_members struct members_settings s = {};

	if (members_read(n, &s, err) < 0)
		return -1;
	for (size_t i = 0; i < s.lags.n; i++) {
		auto_free char *text = plane_describe(s.stored, s.wanted, s.lags.v[i]);

		if (!members_why_fixed(s.lags.v[i]))
			run_todo(n, "%s", text);
	}
	return !has_work(n, &s);
}

STEP(change, .name = "member-settings", .doing = "changing the settings",
     .action = "change the settings", .done = "changed the settings", .check = check_member,
     .apply = members_reconfigure);

static int change_member(struct node *n, struct err *err)
{
	return members_has_pod(n) ? change(n, err) : 0;
}

int settings_change_members(struct run *r, struct err *err)
{
	static const struct step look = { .name = "settings-look",
					  .doing = "reading the member's settings",
					  .check = look_member };
	static const struct round round = { .work = change_member,
					    .takes_etcd = true,
					    .skips_nodes = true };
	bool any = false;

	problem_forget(r);
	if (run_each_machine(r, members_has_pod, 0, node_await_job, err) < 0)
		return -1;
	for (struct node *n = r->nodes + r->n; n < run_end(r); n++)
		if (n->target && members_has_pod(n) && run_step_with(n, &look, &any, err) < 0)
			return -1;
	if (problem_stop(r, err) < 0)
		return -1;
	return any ? round_each(r, &round, err) : 0;
}
