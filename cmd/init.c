#include "addons/addons.h"
#include "addons/dns.h"
#include "cmd.h"
#include "apply/apply.h"
#include "members/members.h"
#include "groups/groups.h"
#include "proxy/proxy.h"
#include "session/session.h"
#include "steps/steps.h"
#include "steps/timers.h"
#include "steps/units.h"
#include "verify/verify.h"
#include "vip/vip.h"

static const struct cli_opt opts[] = {
	SESSION_OPTS_CHANGE,
	OPT_END,
};

/* All nodes were checked, but only the first one enters the cluster. */
static void narrow_targets(struct run *r)
{
	for (size_t i = 0; i < r->n; i++)
		r->nodes[i].target = &r->nodes[i] == r->now->seed;
}

static int create(struct run *r, struct err *err)
{
	if (apply_prepare(r, err) < 0)
		return -1;
	narrow_targets(r);
	if (proxy_apply(r, err) < 0 || steps_settle(r, err) < 0 || steps_timers(r, err) < 0 ||
	    groups_apply(r, err) < 0 || members_apply(r, err) < 0 ||
	    vip_apply_haproxy(r, err) < 0 || vip_apply_keepalived(r, err) < 0 ||
	    steps_files(r, err) < 0 || apply_seed(r, err) < 0 || addons_install_plugin(r, err) < 0)
		return -1;
	r->opt.skips_verify = true; /* the network plugin comes later */
	return steps_ready(r, err) < 0 || addons_apply_dns(r, err) < 0 || units_apply(r, err) < 0 ||
			       addons_await_dns(r, err) < 0 || verify_new_nodes(r, err) < 0 ?
		       -1 :
		       apply_check_absent(r, err);
}

static int init(struct run *r, struct err *err)
{
	int rc;

	r->installs_addons = true;
	rc = create(r, err);
	addons_free(r);
	return rc;
}

static int run(const void *data, char **, struct err *err)
{
	const struct session s = {
		.command = "init",
		.not_hosted = true,
		.recipe = init,
		.changes = true,
		.needs_kubeadm_file = true,
	};

	return session(data, &s, err);
}

const struct cli_cmd cmd_init = {
	.name = "init",
	.summary = "create the control plane on the first node",
	.description =
		"Checks every node in hactl.yaml, and lists all problems before it changes "
		"anything. Then configures, tests and starts keepalived on every "
		"control-plane node, makes sure that exactly one of them holds the VIP, and "
		"runs kubeadm init on the first. Installs networkPlugin, if hactl.yaml has it.\n\n"
		"Succeeds only when that node is Ready through the VIP.",
	.examples = "hactl init\nhactl init --dry-run\nhactl init --install --accept-new-host-keys",
	.opts = opts,
	.common = session_common_opts,
	.opts_size = sizeof(struct session_opts),
	.run = run,
};
