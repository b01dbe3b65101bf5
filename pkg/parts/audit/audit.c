/* Sums up each check over all nodes, and prints the report. */
#include "audit/parts.h"
#include "term/term.h"

static const char *const keys[AUDIT_RESULTS] = {
	[AUDIT_LEFT_OUT] = "leftOut",
	[AUDIT_PASSED] = "passed",
	[AUDIT_UNKNOWN] = "notChecked",
	[AUDIT_FAILED] = "failed",
};
static const char *const words[AUDIT_RESULTS] = {
	[AUDIT_LEFT_OUT] = "left out",
	[AUDIT_PASSED] = "passed",
	[AUDIT_UNKNOWN] = "NOT CHECKED",
	[AUDIT_FAILED] = "FAILED",
};

/* Nodes with the same finding share an entry. */
static void add_finding(json_t *findings, const char *node, const struct strs *seen,
			const struct strs *fix)
{
	auto_free char *what = strs_join(seen, ", "), *advice = strs_join(fix, ", ");
	json_t *f;

	JSON_EACH(f, findings)
		if (!strcmp(json_find_text(f, "seen"), what)) {
			json_array_append_new(json_object_get(f, "nodes"), json_string(node));
			return;
		}
	json_array_append_new(findings,
			      json_pack("{s:[s], s:o, s:o}", "nodes", node, "seen",
					term_json_string(what), "fix", term_json_string(advice)));
}

static bool applies_to(const struct node *n, enum audit_place place)
{
	if (place == ON_ETCD)
		return n->inv->control_plane && !node_plane(n)->external_etcd;
	return place != ON_CONTROL_PLANE || n->inv->control_plane;
}

static const char *why_on_no_node(const struct run *r, enum audit_place place)
{
	if (place == ON_ALL || place == WHERE_IT_RUNS)
		return "no node runs this program";
	if (r->inv->hosted.config)
		return "the control plane is hosted, and does not run on this cluster's nodes";
	return "etcd is external";
}

static enum audit_result judge_all(const struct run *r, const struct audit_check *c,
				   const json_t *nodes, json_t *findings)
{
	enum audit_result worst = AUDIT_LEFT_OUT;

	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++) {
		auto_strs struct strs seen = STRS_INIT, fix = STRS_INIT;
		enum audit_result result;

		if (!applies_to(n, c->subject->place))
			continue;
		result = audit_judge(c, json_object_get(nodes, n->name), &seen, &fix);
		if (result > AUDIT_PASSED && !c->left_out)
			add_finding(findings, n->name, &seen, &fix);
		if (result > worst)
			worst = result;
	}
	return worst;
}

static char *title_of(const struct audit_check *c)
{
	if (c->test == MODE)
		return buf_text("%s: mode %s at most", c->subject->title, c->expected);
	if (c->test == OWNER)
		return buf_text("%s: owner %s", c->subject->title, c->expected);
	return buf_text("%s %s", c->subject->title, c->title);
}

/* Sets *out to the check's entry in the report. The caller frees it. */
static enum audit_result run_check(const struct run *r, const struct audit_check *c,
				   const json_t *nodes, json_t **out)
{
	json_t *findings = json_array();
	enum audit_result result = judge_all(r, c, nodes, findings);
	auto_free char *title = title_of(c);
	const char *reason = NULL;

	if (result == AUDIT_LEFT_OUT)
		reason = why_on_no_node(r, c->subject->place);
	else if (result != AUDIT_PASSED)
		reason = c->left_out;
	if (reason)
		result = AUDIT_LEFT_OUT;
	*out = json_pack("{s:s, s:s, s:b, s:s, s:o, s:o}", "id", c->id, "title", title, "scored",
			 !c->unscored, "result", keys[result], "reason", term_json_string(reason),
			 "findings", findings);
	return result;
}

static void print_check(const struct audit_check *c, enum audit_result result, const json_t *entry)
{
	const json_t *f, *node;

	printf("%-6s  %-11s  %s%s\n", c->id, words[result], json_find_text(entry, "title"),
	       c->unscored ? " (unscored)" : "");
	if (result == AUDIT_LEFT_OUT)
		printf("%23swhy: %s\n", "", json_find_text(entry, "reason"));
	JSON_EACH(f, json_object_get(entry, "findings")) {
		auto_buf struct buf names = BUF_INIT;

		JSON_EACH(node, json_object_get(f, "nodes"))
			buf_printf(&names, "%s%s", names.len ? ", " : "", json_string_value(node));
		term_printf(stdout, "%23s%s: %s\n%23sfix: %s\n", "", buf_str(&names),
			    json_find_text(f, "seen"), "", json_find_text(f, "fix"));
	}
}

static void print_counts(const char *kind, const int *n)
{
	printf(AUDIT_PROFILE ", %s checks: %d passed, %d failed, %d left out, %d not checked\n",
	       kind, n[AUDIT_PASSED], n[AUDIT_FAILED], n[AUDIT_LEFT_OUT], n[AUDIT_UNKNOWN]);
}

static json_t *counts(const int *n)
{
	json_t *o = json_object();

	for (int i = 0; i < AUDIT_RESULTS; i++)
		json_object_set_new(o, keys[i], json_integer(n[i]));
	return o;
}

int audit_cluster(struct run *r, bool as_json, struct err *err)
{
	auto_json json_t *nodes = json_object(), *checks = json_array();
	int scored[AUDIT_RESULTS] = { 0 }, unscored[AUDIT_RESULTS] = { 0 };

	if (audit_gather(r, nodes, err) < 0)
		return -1;
	if (!as_json && !json_object_size(nodes))
		return err_set(err, ERR_UNHEALTHY,
			       "cannot read any node, so nothing was checked; check that the nodes "
			       "are up, and run 'hactl status'");
	for (const struct audit_check *c = audit_checks; c->id; c++) {
		json_t *entry;
		enum audit_result result = run_check(r, c, nodes, &entry);
		int *count = c->unscored ? unscored : scored;

		count[result]++;
		if (result > AUDIT_PASSED)
			err->kind = ERR_UNHEALTHY;
		if (!as_json)
			print_check(c, result, entry);
		json_array_append_new(checks, entry);
	}
	if (as_json) {
		term_print_json(stdout,
				json_pack("{s:s, s:s, s:o, s:o, s:O}", "cluster", r->inv->name,
					  "profile", AUDIT_PROFILE, "scored", counts(scored),
					  "unscored", counts(unscored), "checks", checks));
		return 0;
	}
	puts("\nThe benchmark has more unscored checks, such as those on workloads. Review them by "
	     "hand.");
	print_counts("unscored", unscored);
	print_counts("scored", scored);
	return 0;
}
