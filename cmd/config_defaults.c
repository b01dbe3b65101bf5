/* hactl config explain defaults: what a new cluster gets beside the lines of its file. */
#include "config_defaults.h"

#include "defaults/defaults.h"
#include "run/start.h"
#include "term/term.h"

static enum run_part no_node(const void *, const struct inv_node *)
{
	return RUN_ABSENT;
}

static int imagine(const struct inventory *inv, struct err *err)
{
	struct run run;
	int rc = run_init(&run, inv, &(struct run_options){ .install = true }, no_node, nullptr,
			  err);

	cluster_new(&run);
	if (rc == 0)
		rc = defaults_resolve(&run, err);
	cluster_free(&run);
	run_release(&run);
	return rc;
}

int config_explain_defaults(const struct inventory *inv, bool is_json, struct err *err)
{
	auto_buf struct buf table = BUF_INIT;

	if (imagine(inv, err) < 0)
		return -1;
	if (is_json) {
		term_print_json(stdout, json_pack("{s:o}", "defaults", defaults_list(inv)));
		return 0;
	}
	defaults_describe(inv, true, &table);
	printf("A new cluster gets:\n%s\n"
	       "Without a line, a running cluster keeps what it has; 'hactl diff' lists that.\n"
	       "Only false or none turns a field off.\n",
	       buf_str(&table));
	return 0;
}
