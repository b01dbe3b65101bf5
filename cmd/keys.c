#include "cmd.h"
#include "session/session.h"
#include "settings/settings.h"

struct rotate_opts {
	struct session_opts run;
	bool allow_outage;
};

static const struct cli_opt rotate_options[] = {
	OPT_FLAG(struct rotate_opts, allow_outage, 0, "allow-outage",
		 "restart API servers even if the API is gone meanwhile"),
	SESSION_OPT_SKIP_PROOF,
	SESSION_OPT_DRY_RUN,
	SESSION_OPTS_LOCK,
	OPT_END,
};

static enum run_part part(const void *ctx, const struct inv_node *n)
{
	(void)ctx;
	return n->control_plane ? RUN_TARGET : RUN_ABSENT;
}

static int rotate(struct run *r, struct err *err)
{
	const struct rotate_opts *o = r->data;

	r->opt.allows_outage = o->allow_outage;
	return settings_rotate_secrets(r, err);
}

static int run_secrets(const void *data, char **operands, struct err *err)
{
	const struct session s = {
		.command = "keys rotate secrets",
		.part = part,
		.data = (void *)data,
		.recipe = rotate,
		.changes = true,
	};

	(void)operands;
	return session(data, &s, err);
}

static const struct cli_cmd rotate_secrets = {
	.name = "secrets",
	.summary = "replace the key that encrypts the Secrets",
	.description =
		"Needs security.encryptSecrets, and all control-plane nodes. In each of three "
		"stages, the API servers restart one at a time: they accept the new key, they "
		"encrypt with it, and the earlier key retires. Before the last stage, hactl "
		"rewrites all Secrets, checks each in etcd, and defragments etcd.\n\n"
		"The same command continues a rotation that was interrupted. Retired keys stay on "
		"the control plane, where 'hactl etcd restore' finds them.",
	.examples = "hactl keys rotate secrets --dry-run\nhactl keys rotate secrets",
	.opts = rotate_options,
	.common = session_common_opts,
	.opts_size = sizeof(struct rotate_opts),
	.run = run_secrets,
};

static const struct cli_cmd keys_rotate = {
	.name = "rotate",
	.summary = "replace a key without an outage",
	.subs = (const struct cli_cmd *const[]){ &rotate_secrets, NULL },
};

const struct cli_cmd cmd_keys = {
	.name = "keys",
	.summary = "list and replace the cluster's keys",
	.subs = (const struct cli_cmd *const[]){ &cmd_keys_status, &keys_rotate, NULL },
};
