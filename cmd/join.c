#include <string.h>

#include <jansson.h>

#include "cluster/begun.h"
#include "cluster/etcd.h"
#include "cmd.h"
#include "history/record.h"
#include "apply/apply.h"
#include "groups/groups.h"
#include "hosted/hosted.h"
#include "members/members.h"
#include "proxy/proxy.h"
#include "round/round.h"
#include "session/session.h"
#include "steps/kubeadm.h"
#include "steps/steps.h"
#include "steps/timers.h"
#include "term/term.h"
#include "vip/vip.h"

/* Leaves time to run the printed command by hand on another machine. */
#define PRINTED_TTL_S (2 * 3600)

struct join_opts {
	struct session_opts run;
	bool control_plane, print;
};

static const struct cli_opt opts[] = {
	SESSION_OPTS_CHANGE,
	SESSION_OPT_SKIP_VERIFY,
	OPT_FLAG(struct join_opts, control_plane, 0, "control-plane",
		 "join control-plane nodes; copies the PKI and admin.conf to them first"),
	OPT_FLAG(struct join_opts, print, 0, "print",
		 "print a kubeadm join command instead, with a token that is valid for 2 hours"),
	OPT_END,
};

/* The nodes that the command line selects. */
struct join_request {
	const struct join_opts *opts;
	char **names; /* ends in NULL */
	bool changes_proxies;
};

static bool is_named(const struct join_request *w, const struct inv_node *n)
{
	for (char **name = w->names; *name; name++)
		if (!strcmp(*name, n->name))
			return true;
	return !*w->names;
}

static enum run_part part(const void *ctx, const struct inv_node *n)
{
	const struct join_request *w = ctx;

	if (n->control_plane == w->opts->control_plane && is_named(w, n))
		return RUN_TARGET;
	return n->control_plane ? RUN_HELPER : w->changes_proxies ? RUN_BYSTANDER : RUN_ABSENT;
}

static int accept(const void *ctx, const struct inventory *inv, struct err *err)
{
	struct join_request *w = (struct join_request *)ctx;

	w->changes_proxies = w->opts->control_plane && inv->load_balancer == INV_LB_LOCAL;
	if (inv->hosted.config && w->opts->control_plane)
		return err_set(
			err, ERR_USAGE,
			"a hosted cluster has no control-plane nodes; join one to %s, and it "
			"gets a replica",
			inv->hosted.config);
	for (char **name = w->names; *name; name++) {
		const struct inv_node *n = inventory_named(inv, *name, err);

		if (!n)
			return -1;
		if (n->control_plane && !w->opts->control_plane)
			return err_set(
				err, ERR_USAGE,
				"'%s' is a control-plane node; use 'hactl join --control-plane %s'",
				*name, *name);
		if (!n->control_plane && w->opts->control_plane)
			return err_set(err, ERR_USAGE, "'%s' is a worker; use 'hactl join %s'",
				       *name, *name);
	}
	return 0;
}

#define PKI_FIRST \
	"copy the PKI to the node first: add the node to hactl.yaml and run 'hactl certs push " \
	"NODE'"

#define PROXY_FIRST \
	"the node needs its proxy first: install haproxy there, and run the output of 'hactl " \
	"config render proxy' with sh as root; hactl updates only the proxies of nodes in " \
	"hactl.yaml"
#define UNNAMED \
	"the node joins under its hostname, with the address of its default route; use " \
	"--node-name and node-ip in KUBELET_EXTRA_ARGS for others"

static void print_json(const struct run *run, const struct join_opts *o, const char *command,
		       const struct strs *ignored)
{
	json_t *j = json_pack("{s:s, s:s, s:s, s:s, s:b, s:i, s:o, s:s?}", "command", command,
			      "endpoint", inventory_inside(run->inv).text, "token", run->now->token,
			      "caCertHash", buf_str(&run->now->ca_hash), "controlPlane",
			      o->control_plane, "ttlSeconds", PRINTED_TTL_S,
			      "ignorePreflightErrors", term_json_list(ignored), "criSocket",
			      run->kubeadm.join_socket);

	if (o->control_plane)
		json_object_set_new(j, "first", json_string(PKI_FIRST));
	if (run_has_proxies(run))
		json_object_set_new(j, "proxyFirst", json_string(PROXY_FIRST));
	term_print_json(stdout, j);
}

static int print_command(struct run *r, struct err *err)
{
	const struct join_request *w = r->data;
	const struct join_opts *o = w->opts;
	auto_wipe struct buf command = BUF_INIT;
	auto_strs struct strs ignored = STRS_INIT;

	if (begun_open(r, WORK_JOIN, err) < 0 || steps_read_pki(r, err) < 0 ||
	    apply_join_command(r, o->control_plane, PRINTED_TTL_S, &ignored, &command, err) < 0)
		return -1;
	if (!record_end(&(struct record){ .began_ms = clock_ms() }, r, 0, err))
		run_note(&r->all, RECORD_FAILED);
	run_flush(r);
	if (session_is_json(&o->run)) {
		print_json(r, o, buf_str(&command), &ignored);
		return 0;
	}
	puts(buf_str(&command));
	if (run_has_proxies(r))
		fprintf(stderr, "hactl: %s\n", PROXY_FIRST);
	fprintf(stderr, "hactl: %s\n", UNNAMED);
	if (o->control_plane)
		fprintf(stderr, "hactl: %s\n", PKI_FIRST);
	return 0;
}

static int join(struct run *r, struct err *err)
{
	const struct join_request *w = r->data;

	if (apply_prepare(r, err) < 0 || cluster_need(r, err) < 0 || proxy_apply(r, err) < 0 ||
	    steps_settle(r, err) < 0 || steps_timers(r, err) < 0 || groups_apply(r, err) < 0)
		return -1;
	if (w->opts->control_plane && (members_apply(r, err) < 0 || apply_make_room(r, err) < 0 ||
				       vip_apply_haproxy(r, err) < 0 ||
				       vip_apply_keepalived(r, err) < 0 || steps_files(r, err) < 0))
		return -1;
	if (apply_join(r, err) < 0 || steps_ready(r, err) < 0 ||
	    (w->opts->control_plane &&
	     (round_aim_kubelets(r, err) < 0 || hosted_place(r, err) < 0)))
		return -1;
	return apply_finish(r, err) < 0 ? -1 : apply_check_absent(r, err);
}

static int run(const void *data, char **operands, struct err *err)
{
	const struct join_opts *o = data;
	struct join_request wish = { .opts = o, .names = operands };
	struct session s = {
		.command = "join",
		.part = part,
		.accept = accept,
		.data = &wish,
		.recipe = join,
		.changes = true,
		.needs_kubeadm_file = true,
	};

	if (o->print && *operands)
		return err_set(err, ERR_USAGE,
			       "join --print takes no NODE; the command works on every machine");
	if (o->print && o->run.dry_run)
		return err_set(err, ERR_USAGE,
			       "join --print creates a token, so it cannot be a dry run");
	if (o->print)
		s = (struct session){ .command = "join",
				      .part = session_ask_control_plane,
				      .data = &wish,
				      .recipe = print_command,
				      .quiet = true };
	return session(&o->run, &s, err);
}

const struct cli_cmd cmd_join = {
	.name = "join",
	.synonym = "add",
	.summary = "add control-plane nodes or workers to the cluster",
	.description =
		"Joins the workers in hactl.yaml or, with --control-plane, its "
		"control-plane nodes; name nodes to join only those. Nodes join in "
		"parallel, as far as etcd allows, with a bootstrap token that is valid for "
		"15 minutes and deleted afterwards. Every node verifies the cluster's CA.\n\n"
		"If the cluster has a pod network, hactl then tests each new node with pods. Exit "
		"status 7 means that they do not work; the same command tests them again.",
	.examples = "hactl join --control-plane\n"
		    "hactl join w3 w4\n"
		    "# for a machine that hactl cannot reach\n"
		    "hactl join --print -o json",
	.operands = "[NODE...]",
	.max_operands = -1,
	.opts = opts,
	.common = session_common_opts,
	.opts_size = sizeof(struct join_opts),
	.run = run,
};
