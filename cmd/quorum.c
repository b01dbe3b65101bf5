#include <errno.h>
#include <string.h>

#include <jansson.h>

#include "cmd.h"
#include "ha/ha.h"
#include "session/session.h"
#include "term/term.h"

#define MOST_MEMBERS 99 /* etcd recommends at most 7 */
#define TABLE_ROWS 7

struct quorum_opts {
	const char *config;
	enum session_output output;
};

static const struct cli_opt opts[] = {
	OPT_STR(struct quorum_opts, config, 'c', "config", "FILE",
		"count the control-plane nodes, or the etcd machines, in FILE (default: "
		"./hactl.yaml if it exists)"),
	OPT_CHOICE(struct quorum_opts, output, 'o', "output", session_outputs,
		   "output format (default: text)"),
	OPT_END,
};

static int parse_count(const char *text, int *n, struct err *err)
{
	char *end;
	long value = strtol(text, &end, 10);

	if (end == text || *end || value < 1 || value > MOST_MEMBERS)
		return err_set(err, ERR_USAGE, "quorum: '%s' is not a number from 1 to %d", text,
			       MOST_MEMBERS);
	*n = (int)value;
	return 0;
}

/* Sets *n to 0 if there is neither an argument nor a hactl.yaml. */
static int count(const struct quorum_opts *o, char **operands, int *n, bool *are_machines,
		 struct err *err)
{
	auto_inventory struct inventory inv = { 0 };

	*n = 0;
	if (*operands)
		return parse_count(*operands, n, err);
	if (!o->config && access("hactl.yaml", F_OK) < 0 && errno == ENOENT)
		return 0;
	if (inventory_load(o->config ? o->config : "hactl.yaml", &inv, err) < 0 ||
	    inventory_need_machines(&inv, err) < 0)
		return -1;
	*are_machines = inv.netcd;
	*n = (int)(inv.netcd ?: inv.ncontrol_plane);
	return 0;
}

static void print_table(int n, bool are_machines)
{
	int rows = n > TABLE_ROWS ? n : TABLE_ROWS;

	if (n)
		printf("%d %s%s %d failure%s\n\n", n,
		       are_machines ? "etcd machine" : "control-plane node",
		       n == 1 ? " survives" : "s survive", ha_survives(n),
		       ha_survives(n) == 1 ? "" : "s");
	puts("  NODES  MAJORITY  SURVIVES");
	for (int i = 1; i <= rows; i++)
		if (i <= TABLE_ROWS || i == n)
			printf("  %5d  %8d  %d failure%s\n", i, ha_majority(i), ha_survives(i),
			       ha_survives(i) == 1 ? "" : "s");
	if (!n) {
		puts("\nuse 3 nodes to survive 1 failure, or 5 to survive 2");
		return;
	}
	if (ha_advice(n) && !are_machines)
		printf("\n%s\n", ha_advice(n));
}

static json_t *row(int n)
{
	json_t *o = json_pack("{s:i, s:i, s:i}", "controlPlaneNodes", n, "majority", ha_majority(n),
			      "survives", ha_survives(n));

	json_object_set_new(o, "advice", ha_advice(n) ? json_string(ha_advice(n)) : json_null());
	return o;
}

static void print_json(int n, bool are_machines)
{
	json_t *o = are_machines ? json_pack("{s:i, s:i, s:i}", "etcdMachines", n, "majority",
					     ha_majority(n), "survives", ha_survives(n)) :
		    n            ? row(n) :
				   json_object(),
	       *table = json_array();

	for (int i = 1; i <= TABLE_ROWS; i++)
		json_array_append_new(table, row(i));
	json_object_set_new(o, "table", table);
	term_print_json(stdout, o);
}

static int run(const void *data, char **operands, struct err *err)
{
	const struct quorum_opts *o = data;
	bool are_machines = false;
	int n;

	if (count(o, operands, &n, &are_machines, err) < 0)
		return -1;
	if (o->output == SESSION_JSON)
		print_json(n, are_machines);
	else
		print_table(n, are_machines);
	return 0;
}

const struct cli_cmd cmd_quorum = {
	.name = "quorum",
	.summary = "show how many control-plane nodes can fail",
	.description = "N is the number of control-plane nodes (default: those in hactl.yaml). If "
		       "that file has etcd machines, they count instead, and the JSON has "
		       "etcdMachines in place of controlPlaneNodes and advice. "
		       "Contacts no node; 'hactl status' shows how many more failures the running "
		       "cluster survives.",
	.examples = "hactl quorum 5\nhactl quorum -o json",
	.operands = "[N]",
	.max_operands = 1,
	.opts = opts,
	.opts_size = sizeof(struct quorum_opts),
	.run = run,
};
