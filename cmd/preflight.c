#include <string.h>

#include <jansson.h>

#include "cluster/net.h"
#include "cmd.h"
#include "ha/ha.h"
#include "preflight/preflight.h"
#include "session/session.h"
#include "status/view.h"
#include "term/term.h"

struct warnings {
	const struct session_opts *opts;
	struct strs nodes, texts; /* parallel; node is "" for the whole cluster */
};

static void hear(void *ctx, const struct run_event *e)
{
	struct warnings *w = ctx;

	if (e->type != RUN_WARNING)
		return;
	strs_add(&w->nodes, e->node ? e->node : "");
	strs_add(&w->texts, e->text);
}

/* ---- table of connections between nodes ---- */

/* Returns "ok", a list of what failed (ports and "vrrp"), "?" if nothing could be tested, or "-" if
 * no port is needed. The caller frees it. */
static char *pair(const struct node *from, const struct node *to)
{
	auto_strs struct strs failed = STRS_INIT;
	int ports[NET_PORTS];
	size_t n = net_ports(from, to, ports), tried = 0;
	enum net_result vrrp = net_vrrp(from, to);

	for (size_t i = 0; i < n; i++) {
		enum net_result r = net_port(from, to, ports[i]);

		tried += r != NET_NOT_MADE;
		if (r > NET_OPEN)
			strs_printf(&failed, "%d", ports[i]);
	}
	if (vrrp > NET_OPEN)
		strs_add(&failed, "vrrp");
	if (failed.n)
		return strs_join(&failed, ",");
	return strdup(!n ? "-" : tried ? "ok" : "?");
}

static void print_row(const struct run *run, const struct node *from, int name_width,
		      const int *width)
{
	printf("  %-*s", name_width, from->inv->name);
	for (size_t j = 0; j < run->n + run->netcd; j++) {
		auto_free char *cell = pair(from, &run->nodes[j]);

		printf("  %-*s", width[j], cell);
	}
	putchar('\n');
}

static void print_matrix(const struct run *run)
{
	int name_width = 7, *width = MUST(calloc(run->n + run->netcd + 1, sizeof(*width)));

	for (size_t i = 0; i < run->n + run->netcd; i++) {
		int len = (int)strlen(run->nodes[i].name);

		name_width = len > name_width ? len : name_width;
		width[i] = len;
		for (size_t j = 0; j < run->n + run->netcd; j++) {
			auto_free char *cell = pair(&run->nodes[j], &run->nodes[i]);

			width[i] = (int)strlen(cell) > width[i] ? (int)strlen(cell) : width[i];
		}
	}
	printf("  %-*s", name_width, "from/to");
	for (size_t j = 0; j < run->n + run->netcd; j++)
		printf("  %-*s", width[j], run->nodes[j].name);
	putchar('\n');
	for (size_t i = 0; i < run->n + run->netcd; i++)
		print_row(run, &run->nodes[i], name_width, width);
	free(width);
}

static void print_disks(const struct run *run)
{
	for (size_t i = 0; i < run->n + run->netcd; i++) {
		const struct net_test *p = run->nodes[i].net;

		if (p && p->writes)
			printf("  %s: etcd disk writes take %.1f ms (median), %.1f ms (99th "
			       "percentile)\n",
			       run->nodes[i].name, p->write_ms, p->write_p99_ms);
	}
}

static void print_finding(const char *label, const char *node, const char *text, const char *fix)
{
	term_printf(stdout, "%s%s%s%s%s%s\n", label, node ? node : "", node && *node ? ": " : "",
		    text, fix ? "\n    " : "", fix ? fix : "");
}

static bool has_seen_any(const struct run *run)
{
	for (size_t i = 0; i < run->n; i++)
		if (node_is_seen(&run->nodes[i]))
			return true;
	return false;
}

static enum err_kind verdict(const struct run *run)
{
	if (!has_seen_any(run->n ? run : run_machines(run)))
		return ERR_CONNECT;
	return problem_count(run) ? ERR_FAILED : ERR_NONE;
}

static const char *why_skipped(const struct warnings *w, const struct node *n)
{
	static const char skipped[] = "skipped: ";

	for (size_t i = 0; i < w->texts.n; i++)
		if (!strcmp(w->nodes.v[i], n->name) &&
		    !strncmp(w->texts.v[i], skipped, strlen(skipped)))
			return w->texts.v[i] + strlen(skipped);
	return "check that the node is up, and that SSH works";
}

/* Without any node, the reasons are all there is to say. */
static int print_unreachable(const struct run *run, const struct warnings *w, struct err *err)
{
	for (size_t i = 0; i < run->n; i++) {
		const struct node *n = &run->nodes[i];

		fprintf(stderr, "%s: ", n->name);
		term_print_between(stderr, i ? why_skipped(w, n - 1) : NULL, why_skipped(w, n),
				   i + 1 < run->n ? why_skipped(w, n + 1) : NULL);
		fputc('\n', stderr);
	}
	return err_set(err, ERR_CONNECT, "cannot reach any node");
}

static void print_text(const struct run *run, const struct warnings *w)
{
	const struct cluster *c = run->now;

	if (run->n) {
		puts("connections between nodes (TCP ports and VRRP):");
		print_matrix(run);
		print_disks(run);
		putchar('\n');
	}
	for (size_t i = 0; i < w->texts.n; i++)
		print_finding("warning: ", w->nodes.v[i], w->texts.v[i], NULL);
	for (size_t i = 0; i < c->nproblems; i++)
		print_finding("problem: ", c->problems[i].node->name, c->problems[i].text,
			      c->problems[i].fix);
	if (!c->nproblems)
		puts(w->texts.n ? "no problems found; warnings do not stop 'hactl apply'" :
				  "no problems found");
}

/* ---- JSON ---- */

static const char *word_of(enum net_result r)
{
	static const char *const words[] = { "not-made", "open", "refused", "no-answer", "error" };

	return words[r];
}

static void add_pair(json_t *list, const struct node *from, const struct node *to)
{
	int ports[NET_PORTS];
	size_t n = net_ports(from, to, ports);

	for (size_t i = 0; i < n; i++)
		json_array_append_new(list, json_pack("{s:s, s:s, s:s, s:i, s:s}", "from",
						      from->inv->name, "to", to->inv->name,
						      "protocol", "tcp", "port", ports[i], "result",
						      word_of(net_port(from, to, ports[i]))));
	if (from != to && from->inv->control_plane && to->inv->control_plane &&
	    run_has_vip(from->run))
		json_array_append_new(list, json_pack("{s:s, s:s, s:s, s:n, s:s}", "from",
						      from->inv->name, "to", to->inv->name,
						      "protocol", "112", "port", "result",
						      word_of(net_vrrp(from, to))));
}

static json_t *disks(const struct run *run)
{
	json_t *list = json_array();

	for (size_t i = 0; i < run->n + run->netcd; i++) {
		const struct net_test *p = run->nodes[i].net;

		if (p && p->writes)
			json_array_append_new(list, json_pack("{s:s, s:i, s:f, s:f}", "node",
							      run->nodes[i].name, "writes",
							      p->writes, "medianMs", p->write_ms,
							      "p99Ms", p->write_p99_ms));
	}
	return list;
}

static json_t *warnings(const struct warnings *w)
{
	json_t *list = json_array();

	for (size_t i = 0; i < w->texts.n; i++) {
		const char *node = *w->nodes.v[i] ? w->nodes.v[i] : NULL;

		json_array_append_new(list, json_pack("{s:o, s:o}", "node", term_json_string(node),
						      "text", term_json_string(w->texts.v[i])));
	}
	return list;
}

static void print_json(const struct run *run, const struct warnings *w)
{
	json_t *network = json_array(), *o;

	for (size_t i = 0; i < run->n + run->netcd; i++)
		for (size_t j = 0; j < run->n + run->netcd; j++)
			add_pair(network, &run->nodes[i], &run->nodes[j]);
	o = json_pack("{s:s, s:b, s:i, s:o, s:o, s:o, s:o}", "cluster", run->inv->name, "ok",
		      !problem_count(run), "exitStatus", (int)verdict(run), "problems",
		      status_findings(run), "warnings", warnings(w), "network", network, "disks",
		      disks(run));
	term_print_json(stdout, o);
}

/* ---- the command ---- */

/* Unreachable nodes become problems. */
static void note_unseen(struct run *run, const struct warnings *w)
{
	for (size_t i = 0; i < run->n + run->netcd; i++)
		if (!node_is_seen(&run->nodes[i]))
			PROBLEM(&run->nodes[i], "not-checked",
				"unreachable, so not checked\n"
				"%s",
				why_skipped(w, &run->nodes[i]));
	if (!run->hosts && !run->netcd && ha_advice((int)run->inv->ncontrol_plane))
		run_warn(&run->all, "%s", ha_advice((int)run->inv->ncontrol_plane));
}

/* Checks all nodes as if they were to join. No node is required: an unreachable one is a problem
 * like any other. */
static int check(struct run *run, struct err *err)
{
	struct warnings *w = run->data;
	auto_err struct err found = ERR_INIT;
	int rc = node_connect_all(run, &found);

	if (rc == 0)
		rc = node_facts_all(run, &found) < 0 || cluster_find(run, &found) < 0 ? -1 : 0;
	if (rc == 0)
		rc = run_list(run, run->now->ops->look_new, &found);
	if (rc < 0 && found.kind != ERR_CONNECT) {
		*err = found;
		found = (struct err)ERR_INIT;
		return -1;
	}
	for (size_t i = 0; i < run->n + run->netcd; i++)
		run->nodes[i].target = true;
	run_flush(run); /* the warnings have the reasons */
	note_unseen(run, w);
	if (rc < 0 && run->hosts)
		PROBLEM(&run->all, "hosts-not-checked",
			"the hosts were not checked: %s\n"
			"make the hosts and the workers reachable",
			found.msg);
	if (preflight_check(run, true, &found) < 0 && run_stopped(run))
		return err_set(err, ERR_INTERRUPTED, "interrupted");
	run_flush(run);
	if (session_is_json(w->opts))
		print_json(run, w);
	else if (verdict(run) == ERR_CONNECT && !run->hosts)
		return print_unreachable(run, w, err);
	else
		print_text(run, w);
	err->kind = verdict(run); /* the list is the message */
	return 0;
}

static int run(const void *data, char **, struct err *err)
{
	const struct session_opts *o = data;
	struct warnings w = { .opts = o };
	const struct session s = {
		.command = "preflight",
		.needs_kubeadm_file = true,
		.part = session_ask_all,
		.recipe = check,
		.hear = hear,
		.data = &w,
		.quiet = true,
	};
	int rc = session(o, &s, err);

	strs_release(&w.nodes);
	strs_release(&w.texts);
	return rc;
}

const struct cli_cmd cmd_preflight = {
	.name = "preflight",
	.summary = "check the nodes and the network between them",
	.description =
		"Changes nothing. Runs the checks that init, join and apply start with, and lists "
		"every problem on every node with its fix. Checks programs, ports, swap, clocks, "
		"host names, machine IDs and leftovers of other clusters. The VIP must be unused "
		"and in the nodes' subnet, and no other cluster may use its virtual router ID. "
		"For a new hosted cluster, also checks the ports and memory of its hosts.\n\n"
		"Tests the network for real: for a few seconds, each node listens on the ports "
		"that a cluster needs (6443, 2379, 2380, 10250), connects to the other nodes, and "
		"sends them VRRP packets (IP protocol 112). Also measures how fast etcd's disk "
		"writes. Needs perl or python3 on the nodes; checks that cannot run are listed.\n\n"
		"Exit status: 0 no problems, 1 problems, 4 no node reachable.",
	.examples = "hactl preflight\nhactl preflight -o json | jq '.network[] | select(.result != "
		    "\"open\")'",
	.opts = session_timeout_opts,
	.common = session_common_opts,
	.opts_size = sizeof(struct session_opts),
	.run = run,
};
