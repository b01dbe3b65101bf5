#include <string.h>

#include "cmd.h"
#include "defaults/defaults.h"
#include "session/session.h"
#include "settings/settings.h"
#include "term/term.h"

static const struct {
	const char *name, *heading;
} kinds[PLANE_KINDS] = {
	{ "rolling", "'hactl apply --reconfigure' rolls these out:" },
	{ "command", "Another command does these:" },
	{ "fixed", "A running cluster cannot get these:" },
	{ "drift", "Edited by hand. Add these to the kubeadm file, or use 'hactl apply "
		   "--reconfigure --discard-edits':" },
};

static void print_kind(const struct settings_report *report, enum plane_kind kind)
{
	bool is_first = true, has_advice = kind == PLANE_COMMAND || kind == PLANE_FIXED;

	for (const struct settings_difference *d = report->v; d && d < report->v + report->n; d++) {
		auto_free char *nodes = strs_join(&d->nodes, ", ");

		if (d->kind != kind)
			continue;
		if (is_first)
			printf("%s\n", kinds[kind].heading);
		is_first = false;
		term_printf(stdout, "  %s%s%s%s%s\n", nodes, *nodes ? ": " : "", d->text,
			    has_advice ? "; " : "", has_advice ? d->advice : "");
	}
	if (!is_first)
		putchar('\n');
}

static void print_list(const char *heading, const struct strs *list)
{
	if (list->n)
		printf("%s\n", heading);
	for (size_t i = 0; i < list->n; i++)
		term_printf(stdout, "  %s\n", list->v[i]);
	if (list->n)
		putchar('\n');
}

static void print_text(const struct inventory *inv, const struct settings_report *report)
{
	auto_buf struct buf defaults = BUF_INIT;

	defaults_describe(inv, false, &defaults);
	if (defaults.len)
		printf("Without a line in hactl.yaml:\n%s\n", buf_str(&defaults));
	for (enum plane_kind kind = 0; kind < PLANE_KINDS; kind++)
		print_kind(report, kind);
	print_list("All nodes run these. 'hactl apply --reconfigure' stores them for joins and "
		   "upgrades, without a restart:",
		   &report->unstored);
	print_list("Not compared:", &report->uncompared);
	if (report->n)
		printf("%zu difference%s\n", report->n, report->n == 1 ? "" : "s");
	else
		puts("no differences");
}

static void print_json(const struct inventory *inv, const struct settings_report *report,
		       enum err_kind status)
{
	json_t *list = json_array();

	for (const struct settings_difference *d = report->v; d && d < report->v + report->n; d++)
		json_array_append_new(list, json_pack("{s:o, s:s, s:o, s:o, s:o, s:o, s:o}", "path",
						      term_json_string(d->path), "kind",
						      kinds[d->kind].name, "has",
						      term_json_string(d->has), "wants",
						      term_json_string(d->wants), "nodes",
						      term_json_list(&d->nodes), "text",
						      term_json_string(d->text), "advice",
						      term_json_string(d->advice)));
	term_print_json(stdout,
			json_pack("{s:o, s:o, s:o, s:o, s:i}", "differences", list, "notStored",
				  term_json_list(&report->unstored), "notCompared",
				  term_json_list(&report->uncompared), "defaults",
				  defaults_list(inv), "exitStatus", (int)status));
}

static int compare(struct run *r, struct err *err)
{
	auto_settings_report struct settings_report report = { .n = 0 };

	r->opt.reconfigures = true;
	r->reads_certs = true;
	if (cluster_open(r, err) < 0 || settings_compare(r, &report, err) < 0)
		return -1;
	run_flush(r);
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		err->kind = n->remote ? err->kind : ERR_CONNECT;
	err->kind = report.n ? ERR_CHANGE : err->kind; /* the output is the message */
	if (session_is_json(r->data))
		print_json(r->inv, &report, err->kind);
	else
		print_text(r->inv, &report);
	return 0;
}

static int run(const void *data, char **, struct err *err)
{
	const struct session s = {
		.command = "diff",
		.part = session_ask_all,
		.recipe = compare,
		.data = (void *)data,
		.needs_kubeadm_file = true,
		.quiet = true,
	};

	return session(data, &s, err);
}

const struct cli_cmd cmd_diff = {
	.name = "diff",
	.summary = "list where the cluster differs from its files",
	.description =
		"Compares hactl.yaml and the kubeadm file with what runs: the settings of kubeadm, "
		"the kubelets and kube-proxy, kubeadm.files, the names in certificates, the "
		"endpoint, the VIP, failover, nodes, labels, taints and the releases of charts. It "
		"changes nothing, masks secrets, "
		"and lists what it has not compared, and what each missing line means for this "
		"cluster.\n\n"
		"Each difference has a kind. rolling: 'hactl apply --reconfigure' rolls it out. "
		"command: another command does it. fixed: a running cluster cannot get it. drift: "
		"a node was edited by hand.\n\n"
		"Exit status 6 means that there are differences. 4 means that hactl has found "
		"none, but cannot reach every node.",
	.examples =
		"hactl diff\nhactl diff -o json | jq '.differences[] | select(.kind == \"drift\")'",
	.opts = session_timeout_opts,
	.common = session_common_opts,
	.opts_size = sizeof(struct session_opts),
	.run = run,
};
