#include "session/session.h"

#include <pwd.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/pattern.h"
#include "cluster/cluster.h"
#include "connect/ask.h"
#include "connect/connect.h"
#include "history/record.h"
#include "hosted/hosted.h"
#include "kinds/kinds.h"
#include "kit/kit.h"
#include "proof/proof.h"
#include "run/limits.h"
#include "run/lock.h"
#include "session/identity.h"
#include "session/log.h"
#include "session/output.h"
#include "session/stop.h"
#include "steps/units.h"

const char *session_user(void)
{
	const char *name = getenv("SUDO_USER") ? getenv("SUDO_USER") : getenv("USER");
	const struct passwd *pw = name && *name ? NULL : getpwuid(getuid());

	return pw ? pw->pw_name : name && *name ? name : "unknown-user";
}

/* Returns the text that other runs show if they find the cluster locked. The caller frees it. */
static char *lock_owner(const char *command)
{
	char host[256] = "?", since[CLOCK_TEXT];

	(void)!gethostname(host, sizeof(host) - 1);
	return buf_text("%s on %s (pid %d) since %s: hactl %s", session_user(), host, (int)getpid(),
			clock_date(time(NULL), since), command);
}

static bool is_named(const struct strs *yes, const char *node)
{
	size_t len = strlen(node);

	for (size_t i = 0; i < yes->n; i++)
		for (const char *at = yes->v[i]; at;
		     at = strchr(at, ',') ? strchr(at, ',') + 1 : NULL)
			if (strcspn(at, ",") == len && !strncmp(at, node, len))
				return true;
	return false;
}

static bool is_skipped(const struct session_opts *o, const struct inventory *inv,
		       const struct inv_node *n)
{
	for (size_t i = 0; i < inv->groups.n; i++)
		if (is_named(&o->skip, inv->groups.v[i]) &&
		    inventory_selects(inv, inv->groups.v[i], n))
			return true;
	return is_named(&o->skip, n->name);
}

static bool confirm_reset(void *ctx, const char *node, const char *why)
{
	const struct session_opts *o = ctx;
	auto_free char *question = NULL;

	if (is_named(&o->rejoin, node))
		return true;
	if (o->yes) /* a reset needs the name of its node */
		return false;
	question = buf_text("An earlier run on %s was interrupted, but %s.\n"
			    "Reset it and join it again? [y/N] ",
			    node, why);
	return ask_yes(question);
}

/* Rejects names that are not nodes, because they are probably typos. */
static int check_list(const char *option, const struct strs *names, const struct inventory *inv,
		      struct err *err)
{
	for (size_t i = 0; i < names->n; i++) {
		auto_free char *list = MUST(strdup(names->v[i]));
		char *save = NULL;

		for (char *name = strtok_r(list, ",", &save); name;
		     name = strtok_r(NULL, ",", &save))
			if (!(strcmp(option, "--skip") ? !!inventory_etcd(inv, name) :
							 inventory_is_group(inv, name)) &&
			    !inventory_named(inv, name, err))
				return err_wrap(err, "%s", option);
	}
	return 0;
}

static int check_options(const struct session_opts *o, const struct inventory *inv, struct err *err)
{
	if (check_list("--rejoin", &o->rejoin, inv, err) < 0 ||
	    check_list("--skip", &o->skip, inv, err) < 0)
		return -1;
	for (size_t i = 0; i < inv->ncontrol_plane; i++)
		if (is_skipped(o, inv, &inv->nodes[i]))
			return err_set(err, ERR_USAGE,
				       "--skip: %s is a control-plane node; name only workers",
				       inv->nodes[i].name);
	if (o->max_unavailable && !inventory_count_of(o->max_unavailable, 0))
		return err_set(err, ERR_USAGE, "--max-unavailable: '%s' is not valid; use %s",
			       o->max_unavailable, INVENTORY_COUNT);
	return proof_check_names(&o->skip_proof, err);
}

static enum kinds_use use_of(const struct session *s)
{
	return kinds_use_machines(s->row ?: s->command);
}

/* One word must not destroy many nodes. */
static bool needs_each_name(const struct session *s)
{
	return s->removes || s->dead;
}

static bool is_meant(const struct session *s, const struct inventory *inv, const struct inv_node *n,
		     const char *name)
{
	if (n->is_etcd && use_of(s) < KINDS_NAMED)
		return false;
	if (needs_each_name(s))
		return !strcmp(name, n->name);
	if (s->takes_groups || n->is_etcd)
		return inventory_selects(inv, name, n);
	return !strcmp(name, n->name) ||
	       !strcmp(name, n->control_plane ? "control-plane" : "workers");
}

static enum run_part part_of_etcd(const struct session *s, const struct inventory *inv,
				  const struct inv_node *n)
{
	if (use_of(s) < KINDS_NAMED)
		return use_of(s) == KINDS_TARGETS ? RUN_TARGET :
		       use_of(s) == KINDS_HELP    ? RUN_HELPER :
						    RUN_ABSENT;
	for (char **name = s->names; name && *name; name++)
		if (is_meant(s, inv, n, *name))
			return s->dead ? RUN_DEAD : RUN_TARGET;
	if (s->names && *s->names)
		return use_of(s) == KINDS_NAMED ? RUN_HELPER : RUN_ABSENT;
	return s->part && !s->names ? RUN_HELPER : RUN_TARGET;
}

static enum run_part part(const void *output, const struct inv_node *n)
{
	const struct output *out = output;
	const struct session *s = out->session;

	if (n->is_etcd)
		return part_of_etcd(s, out->inv, n);
	if (is_skipped(out->opts, out->inv, n))
		return RUN_ABSENT;

	for (char **name = s->names; name && *name; name++)
		if (is_meant(s, out->inv, n, *name))
			return s->dead ? RUN_DEAD : RUN_TARGET;
	if (s->part && !(s->names && !*s->names))
		return s->part(s->data, n);
	return s->names && *s->names ? RUN_ABSENT : RUN_TARGET;
}

static int check_names(const struct session *s, const struct inventory *inv, struct err *err)
{
	if (inv->netcd && use_of(s) == KINDS_UNKNOWN)
		return err_set(err, ERR_CONFIG, "'hactl %s' does not support etcd machines",
			       s->row ?: s->command);
	for (char **name = s->names; name && *name; name++) {
		bool found = false;

		for (size_t i = 0; i < inventory_machines(inv); i++)
			found |= is_meant(s, inv, &inv->nodes[i], *name);
		if (!found && needs_each_name(s) &&
		    pattern_matches("@(all|control-plane|workers)", *name, 0))
			return err_set(err, ERR_USAGE, "'%s' is a group; here, name each node",
				       *name);
		if (!found && !strcmp(*name, "workers"))
			return err_set(err, ERR_USAGE, "%s has no workers", inv->path);
		if (!found && s->takes_groups && !s->dead && inventory_is_group(inv, *name))
			return err_set(err, ERR_USAGE, "the group '%s' in %s has no nodes", *name,
				       inv->path);
		if (!found && !strcmp(*name, "all"))
			return err_set(err, ERR_USAGE,
				       "'all' is not a node in %s; 'hactl help %s' explains how to "
				       "choose nodes",
				       inv->path, s->command);
		if (!found && !inventory_named(inv, *name, err))
			return -1;
	}
	return 0;
}

/* Prepares the run, and opens the display once the nodes are known. */
static int prepare(struct output *out, const struct inventory *inv, const struct run_options *opt,
		   struct run *run, struct err *err)
{
	auto_err struct err no_log = ERR_INIT;
	int rc;

	if (output_open_log(out, inv, &no_log, err) < 0)
		return -1;
	((struct connect *)opt->ctx)->log = log_hook(out->log);
	out->inv = inv;
	rc = run_init(run, inv, opt, part, out, err);
	run->opt.log_dir = out->dir;
	cluster_new(run);
	run->now->ops = &kinds_machines;
	output_follow(out, run, &no_log);
	ask_configure(out->display, &stop_asked);
	run->parallel = out->opts->parallel;
	run->dry_run = out->opts->dry_run;
	run->stop = &stop_asked;
	run->data = out->session->data;
	return rc < 0 ? -1 : run_raise_limits(run->n + run->netcd, err);
}

/* The second run of a hosted cluster. */
struct hosts {
	struct inventory inv;
	struct run run;
};

static void release_hosts(struct hosts *h)
{
	if (h->run.guest)
		hosted_detach(h->run.guest);
	cluster_free(&h->run);
	run_release(&h->run);
	inventory_release(&h->inv);
}

static int prepare_hosts(struct hosts *h, struct run *guest, const struct output *out,
			 struct err *err)
{
	struct run_options opt = guest->opt;

	if (out->session->not_hosted)
		return inventory_need_machines(guest->inv, err);
	opt.file_is_optional = true;
	opt.install = false;
	if (inventory_load_hosts(guest->inv, &h->inv, err) < 0 ||
	    session_take_login(out->opts, &h->inv, false, err) < 0 ||
	    ask_take_environment(&h->inv, err) < 0 ||
	    run_init(&h->run, &h->inv, &opt, session_ask_control_plane, NULL, err) < 0)
		return -1;
	cluster_new(&h->run);
	h->run.now->ops = &kinds_machines;
	guest->now->ops = &kinds_hosted;
	h->run.dry_run = guest->dry_run;
	h->run.stop = guest->stop;
	hosted_attach(guest, &h->run);
	return 0;
}

static int run_nodes(struct output *out, const struct inventory *inv, struct connect *connect,
		     struct run *run, struct err *err)
{
	const struct session_opts *o = out->opts;
	const struct session *s = out->session;
	auto_free char *who = lock_owner(s->command), *own_files = units_list_paths();
	struct record record = {};
	const struct run_options opt = {
		.replaces_files = o->force,
		.file_is_optional = !s->needs_kubeadm_file,
		.install = o->install || o->from,
		.who = s->changes ? who : NULL,
		.wait = o->wait,
		.own_files = own_files,
		.skips_verify = o->skip_verify,
		.max_unavailable = o->max_unavailable,
		.skipped_proofs = &o->skip_proof,
		.has_only_nodes = use_of(s) == KINDS_AS_NODES,
		.reconnects = s->changes,
		.connect = connect_node,
		.hostname = connect_hostname,
		.ctx = connect,
		.confirm_reset = confirm_reset,
		.yes_ctx = (void *)o,
		.before_change = s->changes && !o->dry_run ? record_change : NULL,
		.record = &record,
	};
	AUTO(release_hosts) struct hosts hosts = { .inv.path = NULL };
	auto_kit struct kit *kit = o->from ? kit_open(o->from, err) : NULL;
	int rc;

	if ((o->from && !kit) || check_options(o, inv, err) < 0 || check_names(s, inv, err) < 0)
		return -1;
	session_find_name(s, inv, &opt);
	if (s->accept && s->accept(s->data, inv, err) < 0)
		return -1;
	rc = prepare(out, inv, &opt, run, err);
	run->kit = kit;
	if (rc == 0 && inv->hosted.config)
		rc = prepare_hosts(&hosts, run, out, err);
	if (rc == 0)
		rc = run_start(run, s->recipe, err);
	if (rc < 0 && !s->quiet)
		output_save_reports(out, run);
	ask_configure(NULL, NULL);
	if (rc < 0 && err->kind == ERR_INTERRUPTED && stop_out_of_time())
		err_wrap(err, "stopped after %.10g s (--timeout)", (double)o->timeout_ms / 1000);
	run_unlock(run);
	if (!record_end(&record, run, rc, err))
		output_note(out, RECORD_FAILED);
	run->opt.who = run->opt.record = NULL; /* local variables */
	run->kit = NULL;
	return rc;
}

static int run_connected(struct output *out, const struct inventory *inv, struct run *run,
			 struct err *err)
{
	auto_connect struct connect connect = { 0 };
	auto_strs struct strs notes = STRS_INIT;

	connect_init(&connect, out->opts->accept_new_host_keys, !session_is_json(out->opts));
	int rc = run_nodes(out, inv, &connect, run, err);

	connect_list_changes(&connect, &notes);
	for (size_t i = 0; i < notes.n; i++)
		output_note(out, notes.v[i]);
	return rc;
}

/* Each node's error has been printed already, so this replaces the message with how to continue. */
static void sum_up(const struct session *s, const struct session_opts *o, const struct run *run,
		   struct err *err)
{
	auto_free char *failed = run_name_failed(run);
	bool reached = err->kind != ERR_CONNECT;

	if (!failed)
		return;
	for (size_t i = 0; i < run->n + run->netcd; i++)
		reached |= run->nodes[i].failed && run->nodes[i].remote;
	free(err->msg);
	const char *what = reached ? "failed on" : "cannot connect to";

	auto_free char *next = run->continues_with ? session_carry_options(o, run->continues_with) :
						     NULL;

	if (next)
		err->msg = buf_text("%s %s; fix the cause, then run 'hactl %s' to continue", what,
				    failed, next);
	else if (run->attempted)
		err->msg = buf_text("%s %s; fix the cause, then run 'hactl %s' again to continue",
				    what, failed, session_typed() ?: s->command);
	else
		err->msg = buf_text("%s %s; nothing was changed", what, failed);
}

int session(const struct session_opts *o, const struct session *s, struct err *err)
{
	auto_inventory struct inventory inv = { 0 };
	struct run run = { 0 };
	struct output out = { .opts = o, .session = s };
	int64_t start = clock_ms();
	int rc;

	ask_forbid(session_is_json(o));
	if (s->inventory)
		rc = inventory_parse("hactl.yaml", s->inventory, strlen(s->inventory), &inv, err);
	else
		rc = inventory_load(o->config ? o->config : "hactl.yaml", &inv, err);
	/* before this, there is nothing to finish */
	stop_begin(o->timeout_ms ? start + o->timeout_ms : 0, s->hasty);
	if (rc == 0 && (rc = session_take_login(o, &inv, s->inventory, err)) == 0)
		rc = ask_take_environment(&inv, err);
	if (rc == 0 && (rc = connect_start(err)) == 0)
		rc = run_connected(&out, &inv, &run, err);
	if (rc == 0 && (run.would_change || run.unapplied))
		err->kind = ERR_CHANGE;
	output_end(&out, &run, rc, err, start);
	if (rc < 0 && (!s->quiet || s->sums_up) && !session_is_json(o))
		sum_up(s, o, &run, err);
	cluster_free(&run);
	run_release(&run);
	return rc;
}

enum run_part session_ask_control_plane(const void *, const struct inv_node *n)
{
	return n->control_plane ? RUN_HELPER : RUN_ABSENT;
}

enum run_part session_ask_all(const void *, const struct inv_node *)
{
	return RUN_HELPER;
}
