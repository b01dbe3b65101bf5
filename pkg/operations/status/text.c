#include <stdarg.h>
#include <string.h>
#include <time.h>

#include "base/clock.h"
#include "ha/ha.h"
#include "status/view.h"
#include "term/term.h"
#include "units/maintenance.h"

enum tone { PLAIN, GOOD, POOR, BAD, FAINT };

struct cell {
	char text[48];
	enum tone tone;
};

enum { NODE, ROLE, READY, KUBELET, API, ETCD, VIP, KEEPALIVED, CERTS, COLUMNS };

static const char *const heads[COLUMNS] = {
	[NODE] = "NODE",   [ROLE] = "ROLE", [READY] = "READY", [KUBELET] = "KUBELET",
	[API] = "API",     [ETCD] = "ETCD", [VIP] = "VIP",     [KEEPALIVED] = "KEEPALIVED",
	[CERTS] = "CERTS",
};

static struct cell cell(enum tone tone, const char *fmt, ...) PRINTF(2, 3);
static struct cell cell(enum tone tone, const char *fmt, ...)
{
	struct cell c = { .tone = tone };
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(c.text, sizeof(c.text), fmt, ap);
	va_end(ap);
	return c;
}

static const struct cell none = { "-", FAINT };
static const struct cell unknown = { "?", FAINT };

static struct cell ready_cell(const struct status *st, const struct status_node *n)
{
	if (!st->listed_known)
		return unknown;
	if (!n->listed)
		return cell(BAD, "absent");
	return n->not_ready ? cell(BAD, "no") : cell(GOOD, "yes");
}

static struct cell kubelet_cell(const struct status_node *n)
{
	const char *version = n->node->facts.kubelet;

	if (n->ssh.answer != STATUS_OK)
		return n->listed ? cell(FAINT, "%s", n->listed->version) : unknown;
	if (n->last_words)
		return cell(BAD, "crashes");
	if (!n->kubelet_active)
		return cell(BAD, "stopped");
	return cell(PLAIN, "%s", version && *version ? version : "?");
}

static struct cell api_cell(const struct status_node *n)
{
	if (!n->inv->control_plane)
		return none;
	if (n->api.answer == STATUS_UNASKED)
		return unknown;
	return n->api.answer == STATUS_OK ? cell(GOOD, "%d ms", n->api.ms) : cell(BAD, "no");
}

static struct cell etcd_cell(const struct status_node *n)
{
	if (!n->inv->control_plane)
		return none;
	if (n->etcd_reply.answer == STATUS_UNASKED)
		return n->ssh.answer == STATUS_OK && !n->node->facts.has_etcd_manifest ? none :
											 unknown;
	if (n->etcd_reply.answer == STATUS_BAD)
		return cell(BAD, "no");
	if (!n->etcd.leader)
		return cell(BAD, "no leader");
	return cell(n->alarms.n ? BAD : GOOD, "%s %.1f MB",
		    n->etcd.learner              ? "learner" :
		    n->etcd.leader == n->etcd.id ? "leader" :
						   "member",
		    (double)n->etcd.db_size / 1e6);
}

static struct cell vip_cell(const struct status *st, const struct status_node *n)
{
	if (!n->inv->control_plane || !run_has_vip(st->run))
		return none;
	if (n->ssh.answer != STATUS_OK)
		return unknown;
	return n->holds_vip ? cell(st->holders > 1 ? BAD : GOOD, "held") : none;
}

static struct cell keepalived_cell(const struct status *st, const struct status_node *n)
{
	static const char *const confs[] = { "", "", " (config differs)", " (foreign)",
					     " (no config)" };

	if (!n->inv->control_plane || !run_has_vip(st->run))
		return none;
	if (n->ssh.answer != STATUS_OK)
		return unknown;
	if (!n->keepalived_active)
		return cell(BAD, "stopped");
	return cell(n->keepalived_conf <= STATUS_CONF_SAME ? GOOD : POOR, "runs%s",
		    confs[n->keepalived_conf]);
}

static struct cell cert_cell(const struct status *st, const struct status_node *n)
{
	const struct facts_cert *c = status_first_cert(n);
	long long days = c ? (c->expires - st->now) / 86400 : 0;

	if (n->ssh.answer == STATUS_OK && certs_lacks_kubelet(n->node))
		return cell(BAD, "missing");
	if (n->ssh.answer == STATUS_OK && certs_has_early(n->node))
		return cell(BAD, "not yet");
	if (!c)
		return n->ssh.answer == STATUS_OK ? none : unknown;
	return c->expires <= st->now ? cell(BAD, "expired") :
				       cell(days < 30 ? POOR : PLAIN, "%lld days", days);
}

static void fill_row(const struct status *st, const struct status_node *n, struct cell *row)
{
	bool seen = n->ssh.answer == STATUS_OK;

	row[NODE] = cell(seen ? PLAIN : BAD, "%s", n->inv->name);
	row[ROLE] = cell(PLAIN, "%s", n->inv->control_plane ? "control-plane" : "worker");
	row[READY] = ready_cell(st, n);
	row[KUBELET] = kubelet_cell(n);
	row[API] = api_cell(n);
	row[ETCD] = etcd_cell(n);
	row[VIP] = vip_cell(st, n);
	row[KEEPALIVED] = keepalived_cell(st, n);
	row[CERTS] = cert_cell(st, n);
}

static void print_toned(const char *text, int width, enum tone tone, bool color, FILE *out)
{
	static const char *const codes[] = {
		[PLAIN] = "",       [GOOD] = "\033[32m", [POOR] = "\033[33m",
		[BAD] = "\033[31m", [FAINT] = "\033[2m",
	};
	int len = (int)strlen(text);

	fputs(color ? codes[tone] : "", out);
	term_print_safe(out, text);
	fputs(color && *codes[tone] ? "\033[0m" : "", out);
	fprintf(out, "%*s", width > len ? width - len : 0, "");
}

static void print_table(const struct status *st, bool color, FILE *out)
{
	struct cell(*rows)[COLUMNS] = calloc(st->n + 1, sizeof(*rows));
	int width[COLUMNS];

	if (!rows)
		abort();
	for (size_t i = 0; i < st->n; i++)
		fill_row(st, &st->nodes[i], rows[i]);
	for (int c = 0; c < COLUMNS; c++) {
		width[c] = (int)strlen(heads[c]);
		for (size_t i = 0; i < st->n; i++)
			width[c] = (int)strlen(rows[i][c].text) > width[c] ?
					   (int)strlen(rows[i][c].text) :
					   width[c];
	}
	for (int c = 0; c < COLUMNS; c++)
		print_toned(heads[c], c + 1 < COLUMNS ? width[c] + 2 : 0, FAINT, color, out);
	fputc('\n', out);
	for (size_t i = 0; i < st->n; i++) {
		for (int c = 0; c < COLUMNS; c++)
			print_toned(rows[i][c].text, c + 1 < COLUMNS ? width[c] + 2 : 0,
				    rows[i][c].tone, color, out);
		fputc('\n', out);
	}
	free(rows);
}

/* ---- below the table ---- */

static void print_endpoint(const struct status *st, FILE *out)
{
	const char *words[] = { "not checked", "answers", "does not answer" };

	fprintf(out, "endpoint      %s%s %s",
		inventory_has_outside(st->inv) ? "" : "a server behind the proxies at ",
		st->inv->endpoint, words[st->endpoint.answer]);
	if (st->endpoint.answer == STATUS_OK)
		fprintf(out, " in %d ms%s", st->endpoint.ms,
			st->endpoint_tunnelled ? ", but only through SSH" : "");
	for (size_t i = 0; i < st->n && st->holders == 1; i++)
		if (st->nodes[i].holds_vip)
			fprintf(out, "; %s holds the VIP", st->nodes[i].inv->name);
	if (st->holders == 0)
		fputs("; no reachable node holds the VIP", out);
	if (st->holders > 1)
		fprintf(out, "; %d nodes hold the VIP", st->holders);
	fputc('\n', out);
}

static void print_external(const struct status *st, FILE *out)
{
	int survives = status_survives(st);

	if (!st->external.checked) {
		fputs("external, not checked\n", out);
		return;
	}
	fprintf(out, "external: %d of %zu endpoints answer and have a leader", st->external.running,
		st->external.n);
	if (survives >= 0)
		fprintf(out, "; survives %d more failure%s", survives, survives == 1 ? "" : "s");
	fputc('\n', out);
}

void status_print_etcd(const struct status *st, FILE *out)
{
	int survives = status_survives(st);

	if (!run_has_members(st->run)) {
		print_external(st, out);
		return;
	}
	if (!st->etcd.members.n) {
		fputs("unknown: no member answered\n", out);
		return;
	}
	term_printf(out, "%d of %d voting members answer, %s%s; ", st->etcd.running,
		    st->etcd.voting, st->leader ? "leader " : "no leader",
		    st->leader ? st->leader : "");
	if (survives < 0)
		fputs(st->endpoint.answer == STATUS_OK ?
			      "the API answers, so the others have a quorum\n" :
			      "no quorum\n",
		      out);
	else
		fprintf(out, "survives %d more failure%s\n", survives, survives == 1 ? "" : "s");
}

static void print_certs(const struct status *st, FILE *out)
{
	const struct status_node *whose = NULL;
	const struct facts_cert *c = status_first_of_all(st, &whose),
				*hosted = status_first_hosted(st);
	char date[CLOCK_TEXT];

	if (hosted && (!c || hosted->expires <= c->expires))
		term_printf(out, "certificates  first to expire: %s, %.10s\n", hosted->name,
			    clock_date((time_t)hosted->expires, date));
	else if (c)
		term_printf(out, "certificates  first to expire: %s on %s, %.10s\n", c->name,
			    whose->inv->name, clock_date((time_t)c->expires, date));
}

/* Each task has the time of the node that is furthest behind. */
static void print_maintenance(const struct status *st, FILE *out)
{
	auto_buf struct buf line = BUF_INIT;
	struct maintenance_result r;
	char date[CLOCK_TEXT];

	for (enum maintenance_task t = 0; t < MAINTENANCE_TASKS; t++) {
		int64_t oldest = INT64_MAX;

		for (const struct status_node *n = st->nodes; n < st->nodes + st->n; n++)
			if (n->ssh.answer == STATUS_OK && maintenance_read_result(n->node, t, &r) &&
			    r.success < oldest)
				oldest = r.success;
		if (oldest != INT64_MAX)
			buf_printf(&line, "%s %s %s", line.len ? "," : "", r.task,
				   oldest ? clock_date((time_t)oldest, date) : "none yet");
	}
	if (line.len)
		fprintf(out, "maintenance   last success:%s\n", line.data);
	status_print_last_snapshot(st, out);
}

/* Names the latest boot, and counts the others. */
static void print_last_day(const struct status *st, FILE *out)
{
	const struct status_node *last = nullptr;
	auto_buf struct buf line = BUF_INIT;
	int64_t from = st->now - 86400;
	char date[CLOCK_TEXT];
	int boots = 0;

	for (const struct status_node *n = st->nodes; n < st->nodes + st->n; n++) {
		if (n->vip_since > from)
			buf_printf(&line, "%s took the VIP at %s; ", n->inv->name,
				   clock_date((time_t)n->vip_since, date));
		if (n->booted > from && (!boots++ || n->booted > last->booted))
			last = n;
	}
	if (boots > 1)
		buf_printf(&line, "%d nodes booted, last %s", boots, last->inv->name);
	else if (last)
		buf_printf(&line, "%s booted", last->inv->name);
	if (last)
		buf_printf(&line, " at %s; ", clock_date((time_t)last->booted, date));
	if (line.len)
		fprintf(out, "last day      %ssee 'hactl history'\n", line.data);
}

/* Prints the problems, or else the risks. */
static void print_findings(const struct cluster *c, bool risks, bool color, FILE *out)
{
	const char *title = risks ? "single points of failure and other risks" : "problems";

	for (size_t i = 0; i < c->nproblems; i++) {
		auto_free char *line = problem_shared_line(&c->problems[i]);

		if (!line || (c->problems[i].cause ?: &c->problems[i])->risk != risks)
			continue;
		if (title) {
			fputc('\n', out);
			print_toned(title, 0, risks ? POOR : BAD, color, out);
			fputc('\n', out);
			title = NULL;
		}
		term_printf(out, "  %s%s\n", c->problems[i].cause ? "    " : "", line);
	}
}

void status_print_problems(const struct run *r, bool color, FILE *out)
{
	print_findings(r->now, false, color, out);
	print_findings(r->now, true, color, out);
}

static const char *why_silent(const struct status_node *n)
{
	if (n->slow_login)
		return "the SSH login takes too long; check 'top' on the node, or set "
		       "ssh.connectTimeout to 30s or more";
	return n->ssh.why ? n->ssh.why : "not checked";
}

/* A table would have nothing but question marks. */
static void print_silence(const struct status *st, bool color, FILE *out)
{
	print_toned("cannot reach any node", 0, BAD, color, out);
	fputs("\n\n", out);
	for (size_t i = 0; i < st->n; i++) {
		const struct status_node *n = &st->nodes[i];

		fprintf(out, "%s: ", n->inv->name);
		term_print_between(out, i ? why_silent(n - 1) : NULL, why_silent(n),
				   i + 1 < st->n ? why_silent(n + 1) : NULL);
		fputc('\n', out);
	}
}

void status_print_text(const struct status *st, bool color, FILE *out)
{
	size_t problems = problem_count_faults(st->run);
	auto_free char *many = buf_text("%zu problem%s", problems, problems == 1 ? "" : "s");

	fprintf(out, "%s at %s: ", st->inv->name, st->inv->endpoint);
	if (status_is_silent(st)) {
		print_silence(st, color, out);
		return;
	}
	print_toned(problems ? many : "healthy", 0, problems ? BAD : GOOD, color, out);
	fputs("\n\n", out);
	status_print_replicas(st, out);
	fputs(st->replicas.n && st->n ? "\n" : "", out);
	if (st->n)
		print_table(st, color, out);
	fputc('\n', out);
	print_endpoint(st, out);
	fputs("etcd          ", out);
	status_print_etcd(st, out);
	print_certs(st, out);
	print_maintenance(st, out);
	print_last_day(st, out);
	status_print_guests(st, out);
	status_print_problems(st->run, color, out);
}

/* ---- states, for lines of changes ---- */

static void add_state(struct strs *out, const struct status_node *n, int column, const char *text)
{
	strs_printf(out, "%s: %s: %s", n->inv->name, heads[column], text);
}

/* Response times and sizes do not count as changes. */
static const char *state_of(const struct cell *c)
{
	return c->tone == GOOD || c->tone == PLAIN ? "ok" : c->text;
}

void status_list_states(const struct status *st, struct strs *out)
{
	for (size_t i = 0; i < st->n; i++) {
		const struct status_node *n = &st->nodes[i];
		struct cell row[COLUMNS];

		fill_row(st, n, row);
		add_state(out, n, NODE, n->ssh.answer == STATUS_OK ? "reached" : "unreachable");
		for (int c = READY; c < CERTS; c++)
			add_state(out, n, c,
				  c == API               ? state_of(&row[c]) :
				  c == VIP || c == READY ? row[c].text :
							   state_of(&row[c]));
		if (n->etcd_reply.answer == STATUS_OK)
			add_state(out, n, ETCD,
				  n->etcd.leader == n->etcd.id ? "leader" : "follows");
	}
	if (st->external.checked)
		strs_printf(out, "etcd: %d of %zu endpoints answer and have a leader",
			    st->external.running, st->external.n);
	strs_printf(out, "endpoint: %s",
		    st->endpoint.answer == STATUS_OK ? "answers" : "does not answer");
}

enum err_kind status_verdict(const struct status *st)
{
	return status_is_silent(st)   ? ERR_CONNECT :
	       problem_count(st->run) ? ERR_UNHEALTHY :
					ERR_NONE;
}
