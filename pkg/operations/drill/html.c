/* The HTML report of `hactl drill`, with a timeline of each scenario. The colors come from the
 * page. */
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/file.h"
#include "base/safe.h"
#include "drill/effect.h"
#include "drill/holder.h"
#include "drill/report.h"
#include "tmpl/tmpl.h"

/* Sizes in units of the viewBox, which is as wide as the page on a large screen. */
#define WIDTH 1070
#define LEFT 92
#define RIGHT (WIDTH - 20)
#define TOP 40       /* marks */
#define LANE 26
#define BAR 18
#define LEAD_MS 2000 /* shown before the break */

#define OUTAGE \
	"The API is unreachable while the endpoint does not answer, but some node's own API " \
	"server does. "

struct picture {
	struct buf *out;
	int64_t from_ms, to_ms;
};

/* Escapes text for HTML and its attributes. */
static void escape(struct buf *out, const char *text)
{
	auto_buf struct buf safe = BUF_INIT;

	safe_add(&safe, text, strlen(text), "\n\t");
	for (text = buf_str(&safe); *text; text++)
		if (strchr("<>&\"", *text))
			buf_printf(out, "&#%d;", *text);
		else
			buf_add(out, text, 1);
}

static double x_of(const struct picture *p, int64_t ms)
{
	double share = (double)(ms - p->from_ms) / (double)(p->to_ms - p->from_ms);

	share = share < 0 ? 0 : share > 1 ? 1 : share;
	return LEFT + share * (RIGHT - LEFT);
}

static void add_text(struct buf *out, double x, double y, const char *class, const char *text)
{
	buf_printf(out, "<text x=\"%.1f\" y=\"%.1f\" class=\"%s\">", x, y, class);
	escape(out, text);
	buf_puts(out, "</text>\n");
}

static void add_bar(const struct picture *p, int64_t from_ms, int64_t to_ms, double y,
		    double height, const char *class)
{
	double x = x_of(p, from_ms);

	buf_printf(p->out,
		   "<rect x=\"%.1f\" y=\"%.1f\" width=\"%.1f\" height=\"%.1f\" class=\"%s\"/>\n", x,
		   y, x_of(p, to_ms) - x, height, class);
}

/* Draws a line at a moment, with its label beside it. */
static void add_mark(const struct picture *p, int64_t ms, double bottom, const char *label,
		     bool left)
{
	double x = x_of(p, ms);

	if (!ms)
		return;
	buf_printf(p->out, "<line x1=\"%.1f\" x2=\"%.1f\" y1=\"16\" y2=\"%.0f\" class=\"mark\"/>\n",
		   x, x, bottom);
	if (!left && x + 7 * (double)strlen(label) > WIDTH) /* below the label before it */
		add_text(p->out, x - 4, 32, "t e", label);
	else
		add_text(p->out, left ? x - 4 : x + 4, 14, left ? "t e" : "t", label);
}

static void add_seconds(const struct picture *p, int64_t zero_ms, double bottom)
{
	int64_t span = p->to_ms - p->from_ms, tick = span < 15000 ? 1000 :
						     span < 75000 ? 5000 :
								    30000;

	for (int64_t at = 0; zero_ms + at <= p->to_ms; at += tick) {
		char label[32];

		snprintf(label, sizeof(label), "%jd s", (intmax_t)at / 1000);
		add_text(p->out, x_of(p, zero_ms + at), bottom + 14, "t m", label);
	}
}

static const char *class_of(const struct probe_sample *s)
{
	return s->result != PROBE_OK ? "bad" : s->took_ms > PROBE_SLOW_MS ? "slow" : "ok";
}

/* Draws consecutive requests of the same kind as one bar. */
static void add_answers(const struct picture *p, const struct probe_log *log, unsigned target,
			double y)
{
	const char *class = "none";
	int64_t since = p->from_ms;

	for (size_t i = 0; i < log->n; i++) {
		const struct probe_sample *s = &log->v[i];

		if (s->target != target || s->ms < p->from_ms || s->ms > p->to_ms ||
		    !strcmp(class_of(s), class))
			continue;
		add_bar(p, since, s->ms, y, BAR, class);
		since = s->ms;
		class = class_of(s);
	}
	add_bar(p, since, p->to_ms, y, BAR, class);
}

static void add_holder(const struct picture *p, const struct drill_report *r, int holder,
		       int64_t from_ms, int64_t to_ms, double y)
{
	const char *name = drill_report_holder(r, holder);
	char class[16] = "none";

	if (holder >= 0)
		snprintf(class, sizeof(class), "h%d", holder % 6);
	else if (holder != DRILL_UNKNOWN)
		snprintf(class, sizeof(class), "bad");
	add_bar(p, from_ms, to_ms, y, BAR, class);
	if (x_of(p, to_ms) - x_of(p, from_ms) > 8 * (double)strlen(name))
		add_text(p->out, x_of(p, from_ms) + 4, y + 13, holder == DRILL_UNKNOWN ? "t" : "w",
			 name);
}

static void add_holders(const struct picture *p, const struct drill_report *r,
			const struct drill_result *one, const struct drill_holdings *h, double y)
{
	size_t nodes = drill_nodes(r->drill);
	int64_t since = p->from_ms;
	int was = drill_holder_at(h, nodes, DRILL_NOBODY, since);

	for (size_t i = 0; i < h->n; i++) {
		int64_t ms = h->v[i].ms;
		bool cut = ms > one->break_ms && ms < one->restore_ms &&
			   drill_traits[one->kind].cuts_off;
		int is = drill_holder_at(h, nodes, cut ? one->node : DRILL_NOBODY, ms);

		if (ms <= since || ms > p->to_ms || is == was)
			continue;
		add_holder(p, r, was, since, ms, y);
		since = ms;
		was = is;
	}
	add_holder(p, r, was, since, p->to_ms, y);
}

static void add_workload(const struct picture *p, const struct drill_result *one,
			 enum drill_row row, double y)
{
	struct drill_effect e = drill_effect_of(one, row);
	bool is_event = drill_rows[row].measure == DRILL_EVENT;

	add_text(p->out, LEFT - 10, y + 13, "e", drill_rows[row].lane);
	if (drill_rows[row].measure == DRILL_REQUESTS) {
		add_answers(p, &one->samples, row, y);
		return;
	}
	add_bar(p, p->from_ms, p->to_ms, y, BAR, "none");
	if (!is_event && !e.open)
		add_bar(p, p->from_ms, drill_measured_until(one), y, BAR, "ok");
	if (!is_event || !e.open)
		add_bar(p, e.from_ms, e.from_ms + e.ms, y, BAR, is_event ? "wait" : "bad");
}

static void add_timeline(const struct drill_report *r, const struct drill_result *one,
			 const struct drill_holdings *h, struct buf *out)
{
	const struct picture p = { out, one->break_ms - LEAD_MS, one->end_ms };
	auto_probe_log struct probe_log log = { 0 };
	size_t nodes = drill_nodes(r->drill);
	int rows = one->seen_from ? DRILL_ROWS : 0;
	bool has_endpoint = inventory_has_outside(r->inv), has_vip = drill_report_has_vip(r);
	double bottom = TOP + (double)(nodes + has_endpoint + has_vip + rows) * LANE,
	       y = TOP - LANE;

	drill_read(r->drill, p.from_ms, &log);
	buf_printf(out,
		   "<svg viewBox=\"0 0 %d %.0f\" role=\"img\" aria-label=\"Timeline of scenario "
		   "%s\">\n",
		   WIDTH, bottom + 20, drill_kind_name(one->kind));
	add_bar(&p, one->break_ms, one->restore_ms, 20, bottom - 20, "broken");
	add_seconds(&p, one->break_ms, bottom);
	if (has_endpoint) {
		add_text(out, LEFT - 10, (y += LANE) + 13, "e s", has_vip ? "VIP" : "endpoint");
		add_answers(&p, &log, 0, y);
	}
	if (has_vip) {
		add_text(out, LEFT - 10, (y += LANE) + 13, "e", "holder");
		add_holders(&p, r, one, h, y);
	}
	for (size_t i = 0; i < nodes; i++) {
		add_text(out, LEFT - 10, (y += LANE) + 13, (int)i == one->node ? "e s" : "e",
			 drill_node_name(r->drill, (int)i));
		add_answers(&p, &log, (unsigned)i + 1, y);
	}
	for (int row = 0; row < rows; row++)
		add_workload(&p, one, row, y += LANE);
	add_mark(&p, one->break_ms, bottom, "broken", false);
	add_mark(&p, one->restore_ms, bottom, "restored", true);
	add_mark(&p, one->whole_ms, bottom, "all healthy", false);
	buf_puts(out, "</svg>\n");
}

static void add_sections(const struct drill_report *r, struct buf *out)
{
	struct drill_holdings h = drill_holdings(r->drill);

	for (size_t i = 0; i < r->n; i++) {
		const struct drill_result *one = &r->v[i];

		buf_printf(out, "<section id=\"%s\">\n<h2>", drill_kind_name(one->kind));
		escape(out, drill_node_name(r->drill, one->node));
		buf_printf(out, ": %s</h2>\n", drill_traits[one->kind].doing);
		if (inventory_has_outside(r->inv))
			buf_printf(out,
				   "<p class=\"soft\">unreachable for %jd ms while broken, %jd "
				   "ms after restore</p>\n",
				   (intmax_t)one->broken.sum_ms, (intmax_t)one->restored.sum_ms);
		add_timeline(r, one, &h, out);
		if (one->seen_from)
			buf_puts(out, "<p class=\"soft\">The lanes from DNS on show what pods see. "
				      "Their requests fail after 2 s, and do not count against the "
				      "budget. A dark gray bar ends when the node is NotReady, or "
				      "the new pod runs.</p>\n");
		buf_puts(out, "</section>\n");
	}
	free(h.v);
}

/* Adds the table that is also printed. */
static void add_table(const struct drill_report *r, struct buf *out)
{
	char *text = NULL;
	size_t len;
	FILE *f = open_memstream(&text, &len);

	if (!f)
		abort();
	drill_report_text(r, f);
	fclose(f);
	escape(out, text);
	free(text);
}

int drill_report_html(const struct drill_report *r, const char *path, struct err *err)
{
	auto_buf struct buf name = BUF_INIT, endpoint = BUF_INIT, table = BUF_INIT,
			    sections = BUF_INIT, page = BUF_INIT;
	bool good = true, has_endpoint = inventory_has_outside(r->inv);
	char slow[16], limit[16], verdict[48], when[40] = "";
	time_t now = time(NULL);
	struct tm tm;

	for (size_t i = 0; i < r->n; i++)
		good &= drill_report_cost(r, &r->v[i]) <= r->budget_ms;
	snprintf(slow, sizeof(slow), "%d", PROBE_SLOW_MS);
	snprintf(limit, sizeof(limit), "%d", DRILL_LIMIT_MS);
	snprintf(verdict, sizeof(verdict), "%s the budget of %d ms", good ? "within" : "over",
		 r->budget_ms);
	strftime(when, sizeof(when), "%Y-%m-%d %H:%M %Z", localtime_r(&now, &tm));
	escape(&name, r->inv->name);
	escape(&endpoint, has_endpoint ? r->inv->endpoint : "no endpoint");
	add_table(r, &table);
	add_sections(r, &sections);
	const struct tmpl_var vars[] = {
		{ "name", buf_str(&name) },
		{ "endpoint", buf_str(&endpoint) },
		{ "when", when },
		{ "verdict", has_endpoint ? verdict : "no budget applies" },
		{ "verdict-class", !has_endpoint ? "plain" :
				   good          ? "good" :
						   "bad" },
		{ "outage", has_endpoint ? OUTAGE : "" },
		{ "table", buf_str(&table) },
		{ "sections", buf_str(&sections) },
		{ "slow", slow },
		{ "limit", limit },
		{ "version", HACTL_VERSION },
		{ NULL, NULL },
	};

	if (tmpl_render("drill-report.html", vars, &page, err) < 0)
		return -1;
	return file_write(path, page.data, page.len, 0644, err);
}
