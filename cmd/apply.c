#include <string.h>

#include "addons/addons.h"
#include "cmd.h"
#include "health.h"
#include "apply/apply.h"
#include "proof/proof.h"
#include "session/session.h"
#include "settings/settings.h"

struct apply_opts {
	struct session_opts run;
	bool reconfigure, discard_edits, allow_outage, ignore_policies;
	bool changes_proxies; /* a named node may enter their lists */
	char **names;
};

static const struct cli_opt opts[] = {
	OPT_FLAG(struct apply_opts, reconfigure, 0, "reconfigure",
		 "roll out changed settings, one node at a time"),
	OPT_FLAG(struct apply_opts, discard_edits, 0, "discard-edits",
		 "with --reconfigure: replace what was edited by hand on the nodes"),
	OPT_FLAG(struct apply_opts, allow_outage, 0, "allow-outage",
		 "with --reconfigure: also restart a cluster that survives no failure"),
	OPT_FLAG(struct apply_opts, ignore_policies, 0, "ignore-network-policies",
		 "with --reconfigure: switch failover.localAPI although it may break policies"),
	SESSION_OPT_WINDOW,
	SESSION_OPT_SKIP_PROOF,
	SESSION_OPT_SKIP_VERIFY,
	SESSION_OPTS_CHANGE,
	OPT_END,
};

static int apply(struct run *r, struct err *err)
{
	const struct apply_opts *o = r->data;
	int rc;

	r->reads_health = r->installs_addons = true;
	r->opt.discards_edits = o->discard_edits;
	r->opt.allows_outage = o->allow_outage;
	r->opt.ignores_policies = o->ignore_policies;
	r->continues_with = o->reconfigure ? session_typed() : NULL;
	rc = o->reconfigure ? settings_apply(r, err) : apply_cluster(r, err);
	addons_free(r);
	return rc < 0 ? -1 : health_check(r, err);
}

static int check_names(const void *data, const struct inventory *inv, struct err *err)
{
	struct apply_opts *o = (struct apply_opts *)data;

	for (char **name = o->names; *name; name++) {
		bool has_plane = !strcmp(*name, "control-plane");

		for (size_t i = 0; i < inv->ncontrol_plane; i++)
			has_plane |= inventory_selects(inv, *name, &inv->nodes[i]);
		if (!has_plane)
			continue;
		o->changes_proxies = inv->load_balancer == INV_LB_LOCAL;
		if (o->reconfigure)
			return err_set(err, ERR_USAGE,
				       "apply: --reconfigure changes the control plane as a whole; "
				       "name no nodes, or only workers");
	}
	return 0;
}

static enum run_part part(const void *data, const struct inv_node *n)
{
	const struct apply_opts *o = data;

	return !n->control_plane && o->changes_proxies ? RUN_BYSTANDER :
							 session_ask_control_plane(data, n);
}

/* Other commands have --skip NODE. Here, that is short for --skip-proof. */
static int check_skipped(const struct strs *tests, struct err *err)
{
	auto_err struct err why = ERR_INIT;

	if (proof_check_names(tests, &why) == 0)
		return 0;
	return err_set(err, ERR_USAGE,
		       "%s\n  apply has no --skip NODE: it skips nodes that are off, and 'hactl "
		       "apply NODE...' works only on those that you name",
		       why.msg);
}

static int run(const void *data, char **operands, struct err *err)
{
	struct apply_opts named = *(const struct apply_opts *)data, *o = &named;
	const struct session s = {
		.command = "apply",
		.data = o,
		.accept = check_names,
		.names = operands,
		.takes_groups = true,
		.part = part,
		.recipe = apply,
		.changes = true,
		.completes = !(o->reconfigure && *operands),
		.needs_kubeadm_file = true,
	};

	if (check_skipped(&o->run.skip_proof, err) < 0)
		return -1;
	if (!o->reconfigure && (o->discard_edits || o->allow_outage))
		return err_set(err, ERR_USAGE, "apply: --%s needs --reconfigure",
			       o->discard_edits ? "discard-edits" : "allow-outage");
	if (!o->reconfigure && o->ignore_policies)
		return err_set(err, ERR_USAGE,
			       "apply: --ignore-network-policies needs --reconfigure");
	if (!o->reconfigure && (o->run.skip_proof.n || o->run.max_unavailable))
		return err_set(err, ERR_USAGE, "apply: --%s needs --reconfigure",
			       o->run.max_unavailable ? "max-unavailable" : "skip-proof");
	o->names = operands;
	return session(&o->run, &s, err);
}

const struct cli_cmd cmd_apply = {
	.name = "apply",
	.synonym = "create",
	.summary = "create or complete the cluster described in hactl.yaml",
	.description =
		"Checks every node, configures the VIP, runs kubeadm init on the first "
		"control-plane node, copies the PKI to the others, joins them and the "
		"workers, and waits until every node is Ready or lacks only a network "
		"plugin. It installs networkPlugin and addons, if hactl.yaml has them. It "
		"tests each new node with pods, and all nodes after a change of the plugin. Until "
		"that test has passed, each apply repeats it.\n\n"
		"With --install, the nodes need only sshd: hactl installs and sets up "
		"everything else. It checks all of them before it changes one, and never "
		"upgrades a node that has joined.\n\n"
		"Run it again at any time: it skips what is done and continues an "
		"interrupted run. Name nodes or groups to work only on those.\n\n"
		"Without --reconfigure, it restarts no running control plane. It may restart a "
		"kubelet, such as for a signed certificate, and with --install also containerd.\n\n"
		"Exit status 6 means that the cluster lacks "
		"settings of the files. --reconfigure rolls them out: options, volumes and "
		"variables of the control plane, kubeadm.files, names in certificates, "
		"settings of the kubelets and kube-proxy, and another endpoint or VIP. "
		"hactl runs smoke tests before the rollout and after each node. If a test that "
		"passed now fails, it rolls the change back, prints the cause, and ends with "
		"status 7. 'hactl diff' lists the differences. Name "
		"workers to try a setting of the kubelet only there.\n\n"
		"Once there is a cluster, a node that is off does not stop the others. Exit "
		"status 4 means that hactl has skipped such a node.\n\n"
		"At the end it checks the cluster's health. Exit status 7 means that the "
		"cluster is not healthy, even if nothing was changed.\n\n"
		"kubeadm's output is in ~/.local/state/hactl/NAME/NODE.log.",
	.examples = "# create a cluster in one line\n"
		    "hactl config init --vip 10.0.0.9 root@m1 root@m2 root@m3 | hactl apply "
		    "--install --config -\n"
		    "# show what would change\n"
		    "hactl apply --dry-run\n"
		    "# roll out a changed kubeadm file\n"
		    "hactl apply --reconfigure",
	.operands = "[NODE...]",
	.max_operands = -1,
	.opts = opts,
	.common = session_common_opts,
	.opts_size = sizeof(struct apply_opts),
	.run = run,
};
