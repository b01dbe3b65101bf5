/* Upgrades an etcd machine: its member and its kubelet in one stop, before any API server. */
#include <string.h>

#include "members/members.h"
#include "preflight/preflight.h"
#include "upgrade/upgrade.h"

/* A machine that joined later may have a newer patch release. */
static bool has_reached(const char *version, const struct run *r)
{
	return strverscmp(version, r->opt.upgrade.version) >= 0;
}

static int check_member(struct node *n, struct err *err)
{
	auto_members struct members_settings s = {};

	if (members_read(n, &s, err) < 0)
		return -1;
	const char *version = json_find_text(s.stored, "kubernetesVersion");

	return run_done_if(has_reached(version, n->run) && !s.is_unfinished,
			   "its etcd is that of Kubernetes %s", version);
}

static int replace_member(struct node *n, struct err *err)
{
	if (upgrade_install_kubelet(n, err) < 0)
		return -1;
	return members_upgrade(n, n->run->opt.upgrade.version, err);
}

int upgrade_member(struct node *n, struct err *err)
{
	static const struct step step = { .name = "upgrade-member",
					  .doing = "upgrading etcd and the kubelet",
					  .action = "upgrade etcd and the kubelet",
					  .done = "upgraded etcd and the kubelet",
					  .check = check_member,
					  .apply = replace_member };

	return members_has_pod(n) ? run_step(n, &step, err) : 0;
}

int upgrade_check_member(struct node *n, struct err *err)
{
	const struct run_upgrade *u = &n->run->opt.upgrade;
	auto_members struct members_settings s = {};

	if (members_read(n, &s, err) < 0 || programs_check_runtime(n, err) < 0)
		return err_wrap(err, "%s", n->name);
	preflight_check_cgroups(n, u->last);
	if (!u->binaries && !n->run->opt.install && !upgrade_is_at(n->facts.kubelet, n->run))
		PROBLEM(n, "kubelet-release",
			"kubelet is %s, not %s\n"
			"use --install or --binaries, or install it yourself; on an etcd machine, "
			"it "
			"goes first",
			n->facts.kubelet, u->version);
	for (size_t i = 0; i < s.edits.n && !u->discard_edits; i++) {
		auto_free char *text = plane_describe(s.runs, s.written, s.edits.v[i]);

		PROBLEM(n, "etcd-upgrade-loses-edit",
			"was edited by hand: %s\n"
			"add that to the kubeadm file, and run 'hactl apply --reconfigure "
			"--discard-edits' first",
			text);
	}
	return 0;
}
