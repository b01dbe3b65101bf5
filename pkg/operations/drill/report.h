/* Prints the results of `hactl drill` as text, JSON or an HTML page. */
#ifndef DRILL_REPORT_H
#define DRILL_REPORT_H

#include "drill/drill.h"

struct drill_report {
	struct drill *drill;
	const struct inventory *inv;
	int budget_ms;
	bool only_return;             /* count only the outage after restoring */
	const struct drill_result *v; /* in the order in which they ran */
	size_t n;
};

static inline bool drill_report_has_vip(const struct drill_report *r)
{
	return r->inv->vip.provider == INV_VIP_KEEPALIVED;
}

/* Returns the outage in ms that counts against the budget. */
int64_t drill_report_cost(const struct drill_report *r, const struct drill_result *one);

/* Returns a node's name, or "no node", "several" or "?". */
const char *drill_report_holder(const struct drill_report *r, int node);

void drill_report_text(const struct drill_report *r, FILE *out);
void drill_report_passed(const struct drill_report *r, FILE *out);
/* Prints the median and the worst outage of each scenario, and of each row of its workloads. */
void drill_report_medians(const struct drill_report *r, FILE *out);
/* Prints one line: {"event":"scenario", ...}. */
void drill_report_json(const struct drill_report *r, const struct drill_result *one, FILE *out);
/* Writes a single HTML file that needs no others. */
int drill_report_html(const struct drill_report *r, const char *path, struct err *err) MUST_CHECK;

#endif
