#include "certs.h"

#include <stdlib.h>
#include <string.h>

#include "base/duration.h"
#include "cluster/begun.h"
#include "cmd.h"
#include "kubeconfig.h"
#include "renew/renew.h"
#include "rotate/rotate.h"
#include "round/round.h"
#include "session/session.h"
#include "steps/security.h"
#include "steps/steps.h"

/* ---- push ---- */

static const struct cli_opt push_options[] = {
	SESSION_OPT_NEEDLESS_YES,
	SESSION_OPT_DRY_RUN,
	SESSION_OPTS_LOCK,
	OPT_END,
};

static enum run_part part(const void *ctx, const struct inv_node *n)
{
	char *const *names = ctx;

	if (!n->control_plane)
		return RUN_ABSENT;
	for (char *const *name = names; *name; name++)
		if (!strcmp(*name, n->name))
			return RUN_TARGET;
	return *names ? RUN_HELPER : RUN_TARGET;
}

static int accept(const void *ctx, const struct inventory *inv, struct err *err)
{
	for (char *const *name = ctx; *name; name++) {
		const struct inv_node *n = inventory_named(inv, *name, err);

		if (!n)
			return -1;
		if (!n->control_plane)
			return err_set(err, ERR_USAGE, "'%s' is not a control-plane node in %s",
				       *name, inv->path);
	}
	return 0;
}

static int push(struct run *r, struct err *err)
{
	if (begun_open(r, WORK_CERTS, err) < 0 || steps_copy_pki(r, true, err) < 0)
		return -1;
	return steps_own_files(r, err);
}

static int run_push(const void *data, char **operands, struct err *err)
{
	const struct session s = {
		.command = "certs push",
		.not_hosted = true,
		.part = part,
		.accept = accept,
		.data = operands,
		.recipe = push,
		.changes = true,
	};

	return session(data, &s, err);
}

static const struct cli_cmd certs_push = {
	.name = "push",
	.summary = "copy the cluster's certificates to control-plane nodes",
	.description = "Copies the PKI and admin.conf from the first control-plane node to the "
		       "others. Checks that each key matches its certificate, sends all files of a "
		       "node in one stream, compares SHA-256 sums, and moves the files into place "
		       "together, with mode 0600. Identical files are not touched.",
	.examples = "hactl certs push\nhactl certs push m3",
	.operands = "[NODE...]",
	.max_operands = -1,
	.opts = push_options,
	.common = session_common_opts,
	.opts_size = sizeof(struct session_opts),
	.run = run_push,
};

/* ---- renew ---- */

struct renew_opts {
	struct session_opts run;
	int64_t within_ms;
	bool all, ca, allow_outage;
};

static const struct renew_opts renew_defaults = { .within_ms = 90 * DURATION_DAY };

static const struct cli_opt renew_options[] = {
	OPT_TIME(struct renew_opts, within_ms, CLI_DAYS, "within",
		 "renew certificates that expire within this time, rounded up to days (default: "
		 "90d)"),
	OPT_FLAG(struct renew_opts, all, 0, "all", "renew all certificates of the control plane"),
	OPT_FLAG(struct renew_opts, ca, 0, "ca",
		 "also extend the CAs to 10 years from now, with the same keys"),
	OPT_FLAG(struct renew_opts, allow_outage, 0, "allow-outage",
		 "with --ca: also restart a cluster that survives no failure"),
	SESSION_OPT_SKIP_PROOF,
	SESSION_OPT_NEEDLESS_YES,
	SESSION_OPT_DRY_RUN,
	SESSION_OPTS_LOCK,
	OPT_END,
};

static int renew(struct run *r, struct err *err)
{
	static const struct rotate_wish extension = { .kind = ROTATE_EXTEND,
						      .follow = kubeconfig_follow };
	const struct renew_opts *o = r->data;
	auto_err struct err why = ERR_INIT;

	r->opt.renew_all = o->all;
	r->opt.allows_outage = o->allow_outage;
	r->continues_with = o->ca ? rotate_commands[ROTATE_EXTEND] : NULL;
	r->opt.renew_days = (int)((o->within_ms + DURATION_DAY - 1) / DURATION_DAY);
	if ((o->ca ? rotate_keys(r, &extension, err) : renew_cluster(r, err)) < 0)
		return -1;
	bool is_unchanged = !r->changed && !r->would_change;

	if (run_live(r, kubeconfig_renew, &why) < 0)
		run_warn(&r->all, "%s; run 'hactl kubeconfig'", why.msg);
	if (!(o->ca && r->would_change) && renew_check_done(r, err) < 0)
		return -1;
	if (is_unchanged)
		run_note(
			&r->all,
			"no certificate needs renewal within %d day%s; use --all to renew those of "
			"the control plane anyway",
			r->opt.renew_days, r->opt.renew_days == 1 ? "" : "s");
	return 0;
}

static int run_renew(const void *data, char **operands, struct err *err)
{
	const struct renew_opts *o = data;
	const struct session s = {
		.command = "certs renew",
		.row = o->ca ? "certs renew --ca" : nullptr,
		.not_hosted = o->ca,
		.names = operands,
		.part = session_ask_control_plane,
		.data = (void *)data,
		.recipe = renew,
		.changes = true,
	};

	if (o->ca && *operands)
		return err_set(err, ERR_USAGE, "certs renew: --ca changes all nodes; name none");
	if (o->allow_outage && !o->ca)
		return err_set(err, ERR_USAGE, "certs renew: --allow-outage needs --ca");
	return session(&o->run, &s, err);
}

static const struct cli_cmd certs_renew = {
	.name = "renew",
	.summary = "renew certificates, expired or not, without an outage",
	.description =
		"kubeadm renews the certificates of one control-plane node after the other, with "
		"the cluster's own configuration. hactl continues when the API server of the node "
		"uses its new certificate. Only the controller manager and the scheduler restart. "
		"Kubelets get new certificates, too, if theirs expire within the time.\n\n"
		"Certificates that have expired or are not valid yet are renewed on all nodes at "
		"once, without the API, and the "
		"control planes restart.\n\n"
		"Also renews the certificate that 'hactl kubeconfig' has put into ~/.kube/config. "
		"Exit status 7 means that a CA, or a certificate that kubeadm did not make, "
		"expires within the time.\n\n"
		"With --ca, the control planes and kubelets restart one at a time. That revokes "
		"nothing; 'hactl keys rotate' does.",
	.examples = "hactl certs renew\nhactl certs renew --all",
	.operands = "[NODE...]",
	.max_operands = -1,
	.opts = renew_options,
	.common = session_common_opts,
	.opts_size = sizeof(struct renew_opts),
	.defaults = &renew_defaults,
	.run = run_renew,
};

static const struct cli_cmd *const subs[] = { &certs_check, &certs_renew, &certs_push, NULL };

const struct cli_cmd cmd_certs = {
	.name = "certs",
	.summary = "check, renew and copy the cluster's certificates",
	.subs = subs,
};
