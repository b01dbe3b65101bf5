#include "cluster/begun.h"
#include "cmd.h"
#include "connect/ask.h"
#include "kubeconfig.h"
#include "rotate/rotate.h"
#include "session/session.h"
#include "settings/settings.h"

struct rotate_opts {
	struct session_opts run;
	bool allow_outage;
	const char *yes_destroy, *pause_after;
	struct rotate_wish wish;
	struct session *session;
	const char *again; /* the command that continues, if its options matter */
};

/* ---- the key for Secrets ---- */

static const struct cli_opt rotate_options[] = {
	OPT_FLAG(struct rotate_opts, allow_outage, 0, "allow-outage",
		 "restart API servers even if the API is gone meanwhile"),
	SESSION_OPT_NEEDLESS_YES,
	SESSION_OPT_SKIP_PROOF,
	SESSION_OPT_DRY_RUN,
	SESSION_OPTS_LOCK,
	OPT_END,
};

static enum run_part part(const void *, const struct inv_node *n)
{
	return n->control_plane ? RUN_TARGET : RUN_ABSENT;
}

static int rotate(struct run *r, struct err *err)
{
	const struct rotate_opts *o = r->data;

	r->opt.allows_outage = o->allow_outage;
	if (begun_open(r, WORK_SECRETS, err) < 0)
		return -1;
	return settings_rotate_secrets(r, err);
}

static int run_secrets(const void *data, char **, struct err *err)
{
	const struct session s = {
		.command = "keys rotate secrets",
		.part = part,
		.data = (void *)data,
		.recipe = rotate,
		.changes = true,
	};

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

/* ---- the CAs and the key for tokens ---- */

static const struct cli_opt stage_options[] = {
	OPT_STR(struct rotate_opts, yes_destroy, 0, "yes-destroy", "NAME",
		"the cluster's name, as confirmation"),
	OPT_STR(struct rotate_opts, pause_after, 0, "pause-after", "trust|sign",
		"stop after this stage"),
	OPT_FLAG(struct rotate_opts, wish.undoes, 0, "undo",
		 "return to the old keys, until the stage 'drop' begins"),
	OPT_FLAG(struct rotate_opts, wish.is_urgent, 0, "now",
		 "if the key for tokens changes: do not wait for programs that use it"),
	OPT_FLAG(struct rotate_opts, allow_outage, 0, "allow-outage",
		 "also restart a cluster that survives no failure"),
	SESSION_OPT_WINDOW,
	SESSION_OPT_SKIP_PROOF,
	SESSION_OPT_DRY_RUN,
	SESSION_OPTS_LOCK,
	OPT_END,
};

static int accept(const void *data, const struct inventory *inv, struct err *err)
{
	static const char *const logins[] = {
		[ROTATE_CA] = "client certificates",
		[ROTATE_TOKENS] = "tokens of service accounts",
		[ROTATE_ALL] = "client certificates and tokens",
	};
	const struct rotate_opts *o = data;
	auto_free char *what =
		buf_text("This ends all %s of cluster '%s', also those in kubeconfigs.",
			 logins[o->wish.kind], inv->name);

	if (inv->hosted.config)
		return err_set(err, ERR_USAGE,
			       "a hosted cluster supports only 'hactl keys rotate secrets'; for "
			       "other new keys, create it again");
	if (!o->yes_destroy && (o->run.dry_run || o->wish.undoes))
		return 0;
	return ask_destroy(o->yes_destroy, inv, what, err);
}

static int go_through_stages(struct run *r, struct err *err)
{
	const struct rotate_opts *o = r->data;
	int rc;

	r->opt.allows_outage = o->allow_outage;
	r->continues_with = o->again;
	rc = rotate_keys(r, &o->wish, err);
	if (rc <= 0)
		return rc;
	if (!o->run.dry_run)
		o->session->summary = "paused; the old keys are still valid";
	return 0;
}

static int run_kind(const void *data, enum rotate_kind kind, struct err *err)
{
	struct rotate_opts o = *(const struct rotate_opts *)data;
	struct session s = {
		.command = rotate_commands[kind],
		.accept = accept,
		.destroys = true,
		.typed_name = o.yes_destroy,
		.data = &o,
		.recipe = go_through_stages,
		.changes = true,
	};

	o.session = &s;
	o.wish.kind = kind;
	o.wish.follow = kubeconfig_follow;
	for (int stage = ROTATE_TRUST; o.pause_after && stage < ROTATE_DROP; stage++)
		if (!strcmp(o.pause_after, rotate_stages[stage]))
			o.wish.pause_after = stage;
	if (o.pause_after && !o.wish.pause_after)
		return err_set(err, ERR_USAGE,
			       "--pause-after: '%s' is not valid; use trust or sign",
			       o.pause_after);
	if (o.pause_after && o.wish.undoes)
		return err_set(err, ERR_USAGE, "%s: use --undo or --pause-after, but not both",
			       s.command);
	auto_free char *again = buf_text("%s --%s%s", s.command,
					 o.pause_after ? "pause-after " : "undo",
					 o.pause_after ?: "");

	o.again = o.pause_after || o.wish.undoes ? again : NULL;
	return session(&o.run, &s, err);
}

static int run_ca(const void *data, char **, struct err *err)
{
	return run_kind(data, ROTATE_CA, err);
}

static int run_tokens(const void *data, char **, struct err *err)
{
	return run_kind(data, ROTATE_TOKENS, err);
}

static int run_all(const void *data, char **, struct err *err)
{
	return run_kind(data, ROTATE_ALL, err);
}

static const struct cli_cmd rotate_all = {
	.name = "all",
	.summary = "replace all keys, after a kubeconfig has leaked",
	.description =
		"Replaces the CAs and the key for tokens together, and then the key for Secrets if "
		"hactl keeps one. Also deletes all bootstrap tokens. Running pods keep working.\n\n"
		"Needs all nodes, and saves etcd and the keys first. The stages are 'trust' (both "
		"keys), 'sign' (with the new ones) and 'drop' (the old ones). In each, the "
		"control-plane nodes restart one at a time. At the end, hactl proves that the old "
		"keys no longer work.\n\n"
		"The same command continues after a pause or an interruption. Until then, nodes "
		"cannot join, be upgraded, or get new settings or certificates.",
	.examples = "hactl keys rotate all --dry-run\nhactl keys rotate all --yes-destroy prod",
	.opts = stage_options,
	.common = session_common_opts,
	.opts_size = sizeof(struct rotate_opts),
	.run = run_all,
};

static const struct cli_cmd rotate_ca = {
	.name = "ca",
	.summary = "replace the CAs, and all that they have signed",
	.description = "Replaces the CAs of the cluster, the front proxy and etcd, in the stages "
		       "of 'hactl keys rotate all'. Renews your own kubeconfig, and names copies "
		       "of the old CAs. All other client certificates end; hand out new ones after "
		       "the stage 'sign'.\n\n"
		       "Refuses an external or intermediate CA. An external etcd keeps its CA.",
	.examples = "hactl keys rotate ca --pause-after sign\nhactl keys rotate ca --undo",
	.opts = stage_options,
	.common = session_common_opts,
	.opts_size = sizeof(struct rotate_opts),
	.run = run_ca,
};

static const struct cli_cmd rotate_tokens = {
	.name = "tokens",
	.summary = "replace the key for the tokens of service accounts",
	.description = "Has the stages of 'hactl keys rotate all'. Before 'drop', pods and Secrets "
		       "get new tokens, and hactl waits a minute for programs to read them. If one "
		       "still has an old token, hactl names it and stops with exit status 7. "
		       "Tokens outside the cluster end.",
	.examples = "hactl keys rotate tokens\nhactl keys rotate tokens --now",
	.opts = stage_options,
	.common = session_common_opts,
	.opts_size = sizeof(struct rotate_opts),
	.run = run_tokens,
};

static const struct cli_cmd keys_rotate = {
	.name = "rotate",
	.summary = "replace a key without an outage",
	.subs = (const struct cli_cmd *const[]){ &rotate_all, &rotate_ca, &rotate_tokens,
						 &rotate_secrets, NULL },
};

const struct cli_cmd cmd_keys = {
	.name = "keys",
	.summary = "list and replace the cluster's keys",
	.subs = (const struct cli_cmd *const[]){ &cmd_keys_status, &keys_rotate, NULL },
};
