#include "drill/report.h"
#include "drill/effect.h"
#include "term/term.h"

#include <jansson.h>

int64_t drill_report_cost(const struct drill_report *r, const struct drill_result *one)
{
	return one->restored.sum_ms + (r->only_return ? 0 : one->broken.sum_ms);
}

const char *drill_report_holder(const struct drill_report *r, int node)
{
	switch (node) {
	case DRILL_NOBODY: return "no node";
	case DRILL_SEVERAL: return "several";
	case DRILL_UNKNOWN: return "?";
	default: return drill_node_name(r->drill, node);
	}
}

static const char *time_text(int64_t ms, char text[16])
{
	snprintf(text, 16, ms < 0 ? "-" : "%jd ms", (intmax_t)ms);
	return text;
}

#define ROW "%-27s %12s %11s  %s\n"

/* The caller frees it. */
static char *effect_text(const struct drill_effect *e, enum drill_measure measure)
{
	if (!e->ms)
		return strs_copy(e->open ? "?" : "none");
	if (e->open && measure == DRILL_EVENT)
		return buf_text("not in %jd s", (intmax_t)e->ms / 1000);
	return buf_text("%s%.1f s", e->open ? "over " : "", (double)e->ms / 1000);
}

static void print_workloads(const struct drill_report *r, const struct drill_result *one, FILE *out)
{
	bool stays_away = drill_traits[one->kind].cuts_off && one->kind != DRILL_REBOOT;
	bool open = false;
	int others = 0;

	fprintf(out, "\n%s on %s, seen from a pod on %s:\n" ROW, drill_kind_name(one->kind),
		drill_node_name(r->drill, one->node), one->seen_from, "", "time", "failed",
		"shortened by");
	for (int row = 0; row < DRILL_ROWS; row++) {
		const struct drill_row_trait *t = &drill_rows[row];
		struct drill_effect e = drill_effect_of(one, row);
		auto_free char *time = effect_text(&e, t->measure),
			       *failed = buf_text("%d of %d", e.failed, e.sent);

		fprintf(out, ROW, t->title, time, e.failed ? failed : "-", t->setting);
		open |= e.open && (t->measure != DRILL_EVENT || stays_away);
		others += e.failed_outside;
	}
	if (others)
		fprintf(out, "%d more request%s failed at other times\n", others,
			others == 1 ? "" : "s");
	if (open)
		fputs("the scenario was over before every row had ended; use a longer --hold, such "
		      "as 8m\n",
		      out);
}

void drill_report_text(const struct drill_report *r, FILE *out)
{
	fprintf(out, "%-9s %-12s", "scenario", "node");
	if (inventory_has_outside(r->inv))
		fprintf(out, " %11s %14s %16s", "unreachable", "after restore", "failed requests");
	fprintf(out, " %9s %9s%s\n", "no write", "no event",
		drill_report_has_vip(r) ? "  VIP holder" : "");
	for (size_t i = 0; i < r->n; i++) {
		const struct drill_result *one = &r->v[i];

		fprintf(out, "%-9s %-12s", drill_kind_name(one->kind),
			drill_node_name(r->drill, one->node));
		if (inventory_has_outside(r->inv))
			fprintf(out, " %8jd ms %11jd ms %16d", (intmax_t)one->broken.sum_ms,
				(intmax_t)one->restored.sum_ms, one->counts.failed);
		fprintf(out, " %9s %9s", time_text(one->unwritten_ms, (char[16]){ "" }),
			time_text(one->unseen_ms, (char[16]){ "" }));
		if (drill_report_has_vip(r))
			fprintf(out, "  %s > %s > %s", drill_report_holder(r, one->before),
				drill_report_holder(r, one->during),
				drill_report_holder(r, one->after));
		if (one->leads_etcd > 0)
			fprintf(out, "  (%s led etcd)", drill_node_name(r->drill, one->node));
		fputc('\n', out);
	}
	for (size_t i = 0; i < r->n; i++)
		if (r->v[i].seen_from)
			print_workloads(r, &r->v[i], out);
}

void drill_report_passed(const struct drill_report *r, FILE *out)
{
	int64_t worst = 0;

	if (!inventory_has_outside(r->inv)) {
		fputs("\npassed: the cluster recovered; without an endpoint, no budget applies\n",
		      out);
		return;
	}
	for (size_t i = 0; i < r->n; i++)
		if (drill_report_cost(r, &r->v[i]) > worst)
			worst = drill_report_cost(r, &r->v[i]);
	fprintf(out, "\npassed: the API was unreachable for %s%jd ms; the budget is %d ms\n",
		r->n > 1 && worst ? "up to " : "", (intmax_t)worst, r->budget_ms);
}

static int by_cost(const void *a, const void *b)
{
	const int64_t *x = a, *y = b;

	return (*x > *y) - (*x < *y);
}

static void print_outage_medians(const struct drill_report *r, FILE *out)
{
	auto_free int64_t *costs = MUST(calloc(r->n + 1, sizeof(*costs)));

	fprintf(out, "\n%-9s %5s %10s %10s\n", "scenario", "runs", "median", "worst");
	for (int kind = 0; kind < DRILL_KINDS; kind++) {
		size_t n = 0;

		for (size_t i = 0; i < r->n; i++)
			if (r->v[i].kind == (enum drill_kind)kind)
				costs[n++] = drill_report_cost(r, &r->v[i]);
		qsort(costs, n, sizeof(*costs), by_cost);
		if (n)
			fprintf(out, "%-9s %5zu %7jd ms %7jd ms\n",
				drill_kind_name((enum drill_kind)kind), n,
				(intmax_t)(costs[(n - 1) / 2] + costs[n / 2]) / 2,
				(intmax_t)costs[n - 1]);
	}
}

/* Both figures are lower bounds if that of any run is. */
static void print_row_median(const struct drill_report *r, enum drill_kind kind, enum drill_row row,
			     FILE *out)
{
	auto_free int64_t *ms = MUST(calloc(r->n + 1, sizeof(*ms)));
	bool open = false;
	size_t n = 0;

	for (const struct drill_result *one = r->v; one < r->v + r->n; one++) {
		if (one->kind != kind || !one->seen_from)
			continue;
		struct drill_effect e = drill_effect_of(one, row);

		ms[n++] = e.ms;
		open |= e.open;
	}
	if (!n)
		return;
	qsort(ms, n, sizeof(*ms), by_cost);
	const struct drill_effect middle = { .ms = (ms[(n - 1) / 2] + ms[n / 2]) / 2,
					     .open = open },
				  last = { .ms = ms[n - 1], .open = open };
	auto_free char *median = effect_text(&middle, drill_rows[row].measure),
		       *worst = effect_text(&last, drill_rows[row].measure);

	if (row == 0)
		fprintf(out, "\n%-27s %12s %12s\n", drill_kind_name(kind), "median", "worst");
	fprintf(out, "%-27s %12s %12s\n", drill_rows[row].title, median, worst);
}

void drill_report_medians(const struct drill_report *r, FILE *out)
{
	if (inventory_has_outside(r->inv))
		print_outage_medians(r, out);
	for (int kind = 0; kind < DRILL_KINDS; kind++)
		for (int row = 0; row < DRILL_ROWS; row++)
			print_row_median(r, kind, row, out);
}

static json_t *gaps_json(const struct drill_result *one, const struct probe_gaps *g)
{
	json_t *list = json_array();

	for (size_t i = 0; i < g->n; i++)
		json_array_append_new(list,
				      json_pack("{s:I, s:I, s:b}", "atMs",
						(json_int_t)(g->v[i].from_ms - one->break_ms), "ms",
						(json_int_t)(g->v[i].to_ms - g->v[i].from_ms),
						"open", g->v[i].open));
	return json_pack("{s:I, s:I, s:o}", "longestMs", (json_int_t)g->longest_ms, "sumMs",
			 (json_int_t)g->sum_ms, "gaps", list);
}

static json_t *node_json(const struct drill_report *r, int node)
{
	return node >= 0             ? json_string(drill_node_name(r->drill, node)) :
	       node == DRILL_SEVERAL ? json_string("several") :
				       json_null();
}

static json_t *workloads_json(const struct drill_result *one)
{
	json_t *all = json_pack("{s:s}", "seenFrom", one->seen_from);

	for (int row = 0; row < DRILL_ROWS; row++) {
		struct drill_effect e = drill_effect_of(one, row);
		json_t *o = json_pack("{s:I, s:I, s:b, s:s?}", "atMs",
				      (json_int_t)(e.from_ms - one->break_ms), "ms",
				      (json_int_t)e.ms, "open", e.open, "shortenedBy",
				      drill_rows[row].setting);

		if (drill_rows[row].measure == DRILL_REQUESTS)
			json_object_set_new(o, "requests",
					    json_pack("{s:i, s:i, s:i}", "sent", e.sent, "failed",
						      e.failed, "failedOutside", e.failed_outside));
		json_object_set_new(all, drill_rows[row].key, o);
	}
	return all;
}

static void clear_unmeasured(const struct drill_report *r, json_t *o)
{
	static const char *const of_endpoint[] = { "withinBudget",     "broken",   "restored",
						   "longestSilenceMs", "requests", NULL };

	if (!drill_report_has_vip(r))
		json_object_set_new(o, "holder", json_null());
	for (const char *const *key = of_endpoint; *key && !inventory_has_outside(r->inv); key++)
		json_object_set_new(o, *key, json_null());
}

void drill_report_json(const struct drill_report *r, const struct drill_result *one, FILE *out)
{
	const struct probe_counts *c = &one->counts;
	json_t *o = json_pack("{s:s, s:s, s:s, s:o, s:b, s:o, s:o, s:I, s:I, s:I, s:{s:i, s:i, "
			      "s:i, s:i, s:i}, s:{s:o, s:o, s:o, s:i}, s:{s:I, s:I, s:I}}",
			      "event", "scenario", "scenario", drill_kind_name(one->kind), "node",
			      drill_node_name(r->drill, one->node), "ledEtcd",
			      one->leads_etcd < 0 ? json_null() : json_boolean(one->leads_etcd),
			      "withinBudget", drill_report_cost(r, one) <= r->budget_ms, "broken",
			      gaps_json(one, &one->broken), "restored",
			      gaps_json(one, &one->restored), "longestSilenceMs",
			      (json_int_t)one->silent_ms, "longestWithoutWriteMs",
			      (json_int_t)one->unwritten_ms, "longestWithoutEventMs",
			      (json_int_t)one->unseen_ms, "requests", "sent", c->requests, "failed",
			      c->failed, "slow", c->slow, "medianMs", c->median_ms, "maxMs",
			      c->max_ms, "holder", "before", node_json(r, one->before), "during",
			      node_json(r, one->during), "after", node_json(r, one->after),
			      "switches", one->switches, "times", "struckMs",
			      (json_int_t)(one->struck_ms ? one->struck_ms - one->break_ms : -1),
			      "restoreMs", (json_int_t)(one->restore_ms - one->break_ms), "wholeMs",
			      (json_int_t)(one->whole_ms ? one->whole_ms - one->break_ms : -1));

	clear_unmeasured(r, o);
	if (one->seen_from)
		json_object_set_new(o, "workloads", workloads_json(one));
	term_print_json(out, o);
}
