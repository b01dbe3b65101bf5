#include <stdio.h>
#include <stdlib.h>

#include "cmd.h"
#include "connect/ask.h"
#include "hosted/hosted.h"
#include "run/lock.h"
#include "session/session.h"
#include "steps/reset.h"
#include "units/maintenance.h"

struct reset_opts {
	struct session_opts run;
	const char *yes_destroy;
	bool with_hosted;
};

static const struct cli_opt opts[] = {
	OPT_STR(struct reset_opts, yes_destroy, 0, "yes-destroy", "NAME",
		"the cluster's name, as confirmation"),
	OPT_FLAG(struct reset_opts, with_hosted, 0, "with-hosted",
		 "also delete the control planes of the clusters that it hosts"),
	SESSION_OPT_DRY_RUN,
	SESSION_OPTS_LOCK,
	OPT_END,
};

/* Needs no API, so it also works on a broken cluster. */
static int reset(struct run *r, struct err *err)
{
	const struct reset_opts *o = r->data;

	if (node_connect_all(r, err) < 0) {
		if (!r->untrusted)
			run_note(&r->all,
				 "machines that are gone for good cannot be reset; delete them "
				 "from %s first",
				 r->inv->path);
		return -1;
	}
	if (run_lock(r, err) < 0 || node_facts_all(r, err) < 0 ||
	    hosted_check_loss(r,
			      &(struct hosted_loss){ .all = "deletes", .agrees = o->with_hosted },
			      err) < 0)
		return -1;
	if (r->hosted && hosted_open(r, err) < 0)
		return -1;
	maintenance_note_snapshots(r, NULL,
				   r->hosted && !hosted_exists(r->hosted) ?
					   "they stay for a restore, so delete them yourself" :
					   "the reset deletes them");
	maintenance_note_guests(r, NULL, "the reset deletes them");
	if (steps_reset_all(r, err) < 0)
		return -1;
	if (!run_has_members(r))
		run_note(&r->all, "the external etcd still has the cluster's data; empty it before "
				  "you create a new cluster");
	return 0;
}

static int accept(const void *data, const struct inventory *inv, struct err *err)
{
	const struct reset_opts *o = data;
	auto_free char *what =
		buf_text("This deletes cluster '%s' with all its data%s, and resets %zu machines.",
			 inv->name,
			 inv->hosted.config        ? " and the hosts' snapshots of it" :
			 inv->maintenance.every_ms ? " and the nodes' snapshots" :
						     "",
			 inventory_machines(inv));

	if (o->run.dry_run && !o->yes_destroy)
		return 0;
	return ask_destroy(o->yes_destroy, inv, what, err);
}

static int run(const void *data, char **operands, struct err *err)
{
	const struct reset_opts *o = data;
	const struct session s = {
		.command = "reset",
		.accept = accept,
		.destroys = true,
		.typed_name = o->yes_destroy,
		.data = (void *)data,
		.recipe = reset,
		.changes = true,
	};

	if (*operands)
		return err_set(err, ERR_USAGE,
			       "reset: deletes the whole cluster, and takes no arguments; "
			       "to remove one node, run 'hactl remove NODE'");
	return session(&o->run, &s, err);
}

const struct cli_cmd cmd_reset = {
	.name = "reset",
	.summary = "delete the cluster and reset all its machines",
	.description =
		"Deletes the cluster from the nodes in hactl.yaml, etcd's data and snapshots "
		"included: workers "
		"first. Works without an API, too. Packages, images, your own files and the data "
		"of an external etcd stay. So does all that --install has set up, such as firewall "
		"rules and disabled swap, but not the passwords of mirrors and the proxy. Then "
		"'hactl apply' creates a new cluster on the same machines; with such passwords, it "
		"needs --install.",
	.examples = "hactl reset --dry-run\nhactl reset\nhactl reset --yes-destroy prod",
	.max_operands = -1,
	.opts = opts,
	.common = session_common_opts,
	.opts_size = sizeof(struct reset_opts),
	.run = run,
};
