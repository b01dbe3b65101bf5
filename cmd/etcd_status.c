/* hactl etcd status: every member as it sees itself. */
#include <inttypes.h>
#include <string.h>

#include "cmd.h"
#include "session/session.h"
#include "status/view.h"
#include "term/term.h"

static const char *role_of(const struct etcd_state *e)
{
	if (!e->leader)
		return "no leader";
	if (e->learner)
		return "learner";
	return e->leader == e->id ? "leader" : "member";
}

static void print_member(const struct status *st, const struct status_node *n, int width)
{
	const struct etcd_state *e = &n->etcd;

	if (n->etcd_reply.answer != STATUS_OK)
		term_printf(stdout, "%-*s  ?\n", width, n->inv->name);
	else
		term_printf(stdout,
			    "%-*s  %-9s  %-7s  %7.1f MB  %7.1f MB  %7.1f MB  %6lld  %16" PRIx64
			    "\n",
			    width, n->inv->name, role_of(e), e->version, (double)e->db_size / 1e6,
			    (double)e->db_used / 1e6, (double)cluster_etcd_quota(n->node) / 1e6,
			    (long long)status_lag(st, n), e->cluster);
}

static void print_endpoint(const struct external_endpoint *e, int width)
{
	term_printf(stdout, "%-*s  ", width, e->url);
	if (e->answer == EXTERNAL_ANSWERS)
		term_printf(stdout, "%-9s  %-7s  %7.1f MB  %7.1f MB  %16" PRIx64,
			    role_of(&e->state), e->state.version, (double)e->state.db_size / 1e6,
			    (double)e->state.db_used / 1e6, e->state.cluster);
	else
		putchar('?');
	if (external_is_local(e))
		term_printf(stdout, "  on %s", e->through->name);
	putchar('\n');
}

static void print_endpoints(const struct status_external *x)
{
	int width = 8;

	for (size_t i = 0; i < x->n; i++) {
		int len = (int)strlen(x->v[i]->url);

		width = len > width ? len : width;
	}
	printf("%-*s  %-9s  %-7s  %10s  %10s  %16s\n", width, "ENDPOINT", "ROLE", "VERSION", "SIZE",
	       "IN USE", "CLUSTER ID");
	for (size_t i = 0; i < x->n; i++)
		print_endpoint(x->v[i], width);
}

static void print_members(const struct status *st)
{
	size_t first = st->machines > st->n ? st->n : 0;
	int width = 4;

	for (size_t i = first; i < st->machines; i++) {
		int len = (int)strlen(st->nodes[i].inv->name);

		width = len > width ? len : width;
	}
	printf("%-*s  %-9s  %-7s  %10s  %10s  %10s  %6s  %16s\n", width, "NODE", "ROLE", "VERSION",
	       "SIZE", "IN USE", "QUOTA", "BEHIND", "CLUSTER ID");
	for (size_t i = first; i < st->machines; i++)
		print_member(st, &st->nodes[i], width);
}

static void print_text(const struct status *st)
{
	if (st->run->hosts)
		status_print_replicas(st, stdout);
	else if (!run_has_members(st->run))
		print_endpoints(&st->external);
	else
		print_members(st);
	putchar('\n');
	status_print_etcd(st, stdout);
	status_print_problems(st->run, false, stdout);
}

static void print_json(const struct status *st)
{
	json_t *nodes = json_array();

	for (size_t i = 0; i < st->n; i++)
		json_array_append_new(nodes, json_pack("{s:s, s:o}", "name", st->nodes[i].inv->name,
						       "etcd", status_etcd_of(st, &st->nodes[i])));
	term_print_json(stdout,
			json_pack("{s:s, s:b, s:i, s:o, s:o, s:o, s:o*}", "cluster", st->inv->name,
				  "healthy", !problem_count(st->run), "exitStatus",
				  (int)status_verdict(st), "nodes", nodes, "etcd", status_etcd(st),
				  "findings", status_findings(st->run), "replicas",
				  st->run->hosts ? status_replicas(st) : NULL));
}

/* Keeps the reasons why etcd may be unknown, too. */
static bool is_about_etcd(const struct problem *p)
{
	static const char *const others[] = { "unreachable",     "all-unreachable",
					      "no-cluster",      "own-clock-wrong",
					      "one-clock-wrong", "slow",
					      "slow-login",      NULL };

	for (const char *const *code = others; *code; code++)
		if (!strcmp(p->code, *code))
			return true;
	return !strncmp(p->code, "etcd-", 5);
}

static int look(struct run *run, struct err *err)
{
	auto_status struct status st = { 0 };

	status_init(&st, run);
	status_look(&st);
	if (run_stopped(run))
		return err_set(err, ERR_INTERRUPTED, "interrupted");
	if (st.external.n && !st.external.checked)
		return err_set(
			err, ERR_CONFIG,
			"cannot check the external etcd at %s: %s; run 'etcdctl endpoint status'",
			st.external.v[0]->url, st.external.v[0]->why);
	problem_filter(run, is_about_etcd);
	if (session_is_json(run->data))
		print_json(&st);
	else
		print_text(&st);
	err->kind = status_verdict(&st); /* the output is the message */
	return 0;
}

static int run(const void *data, char **, struct err *err)
{
	const struct session s = {
		.command = "etcd status",
		.part = session_ask_control_plane,
		.recipe = look,
		.data = (void *)data,
		.quiet = true,
	};

	return session(data, &s, err);
}

const struct cli_cmd cmd_etcd_status = {
	.name = "status",
	.summary = "show the etcd members, their size and their health",
	.description =
		"Asks every member for its role, version and database size, for how many changes "
		"it is behind the others, and for its cluster's ID, which must be the same on all "
		"nodes. Lists alarms, learners and other problems below the table. Of an external "
		"etcd, "
		"it shows the endpoints that the API servers use.\n\n"
		"Exit status: 0 healthy, 7 unhealthy, 4 no node reachable.",
	.examples = "hactl etcd status\nhactl etcd status -o json | jq '.nodes[].etcd.dbSize'",
	.opts = session_timeout_opts,
	.common = session_common_opts,
	.opts_size = sizeof(struct session_opts),
	.run = run,
};
