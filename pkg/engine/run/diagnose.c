/* Collects diagnostics after a failure, finds the likely cause, and writes it all as one tar. */
#include <stdio.h>
#include <string.h>

#include "base/safe.h"
#include "base/file.h"
#include "base/mask.h"
#include "cause/cause.h"
#include "remote/tar.h"
#include "run/run.h"
#include "tmpl/tmpl.h"

#define MAX_REPORT (8 << 20)
#define MAX_LOG (16 << 20)
#define BUNDLE_LINES 400 /* of each log */
#define CAUSE_LINES 150
#define SLOW_CLOCK_MS 150000
#define WAITING_MS 12000 /* short, because kubeadm may end meanwhile */
#define CAUSE_RECENT "900" /* seconds; older messages do not explain a failure now */
#define CAUSE_PRESENT "45" /* a kubelet that runs repeats its errors within that time */

/* Appends a report as text: makes other bytes visible, and masks secrets. */
static void add_text(struct buf *out, const char *text, size_t len)
{
	safe_add(out, text, len, "\n\t");
	if (out->len)
		mask_secrets(out->data);
}

/* Fills the node's report. recent: how many seconds back logs count, "0" for all. */
static int diagnose(struct node *n, int lines, const char *recent, int timeout_ms, struct err *err)
{
	char count[16];
	const struct remote_var vars[] = {
		{ "vip", n->run->inv->vip.address ? n->run->inv->vip.address : "" },
		{ "endpoint", n->run->inv->endpoint_host ? n->run->inv->endpoint_host : "" },
		{ "pki_dir", node_plane(n)->pki_dir },
		{ "lines", count },
		{ "recent_s", recent },
		{ "hurried", timeout_ms < NODE_CAUSE_MS ? "yes" : "" },
		{ NULL, NULL },
	};
	const struct remote_cmd cmd = {
		.script = tmpl_text("diagnose.sh"),
		.vars = vars,
		.timeout_ms = timeout_ms,
		.max_output = MAX_REPORT,
	};
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	snprintf(count, sizeof(count), "%d", lines);
	if (remote_run(n->remote, &cmd, &res, err) < 0)
		return -1;
	buf_wipe(&n->report);
	add_text(&n->report, buf_str(&res.out), res.out.len);
	if (n->facts.clock_late_ms < -SLOW_CLOCK_MS)
		buf_puts(&n->report, CAUSE_CLOCK_IS_SLOW);
	return 0;
}

static int find_cause(struct node *n, const char *recent, int timeout_ms, struct cause *c)
{
	auto_err struct err none = ERR_INIT;

	if (diagnose(n, CAUSE_LINES, recent, timeout_ms, &none) == 0 &&
	    cause_find(buf_str(&n->report), n->report.len, c))
		return 0;
	return -1;
}

int node_find_cause(struct node *n, int timeout_ms, struct cause *c)
{
	return find_cause(n, CAUSE_RECENT, timeout_ms, c);
}

int node_find_present_cause(struct node *n, int timeout_ms, struct cause *c)
{
	return find_cause(n, CAUSE_PRESENT, timeout_ms, c);
}

int node_find_lasting_cause(struct node *n, struct cause *c)
{
	auto_err struct err none = ERR_INIT;
	bool found = diagnose(n, CAUSE_LINES, CAUSE_RECENT, WAITING_MS, &none) == 0 &&
		     cause_find_lasting(buf_str(&n->report), n->report.len, c);

	buf_wipe(&n->report);
	return found ? 0 : -1;
}

int node_explain(struct node *n, struct err *err)
{
	auto_cause struct cause c = CAUSE_INIT;
	auto_free char *msg = NULL;

	if (!n->remote || err->kind == ERR_INTERRUPTED || node_find_cause(n, NODE_CAUSE_MS, &c) < 0)
		return -1;
	msg = buf_text("%s; likely cause: %s; %s", err->msg, c.text, c.remedy);
	free(err->msg);
	err->msg = TAKE(msg);
	return -1;
}

static bool is_reached(const struct node *n)
{
	return n->remote;
}

static int look_report(struct node *n, struct err *err)
{
	return diagnose(n, BUNDLE_LINES, "0", NODE_CAUSE_MS, err);
}

STEP(report, .name = "report", .doing = "collecting diagnostics", .check = look_report);

int node_report_all(struct run *r, struct err *err)
{
	run_phase(r, "report");
	return run_each_machine(r, is_reached, 0, report, err);
}

/* ---- the bundle ---- */

/* A log was masked line by line, and perhaps by an earlier release. */
static void add_file(struct buf *tar, const char *name, const char *text, size_t len)
{
	auto_wipe struct buf safe = BUF_INIT;

	add_text(&safe, text, len);
	tar_add(tar, name, 0600, buf_str(&safe), safe.len);
}

/* Adds a node's report, and the log of its kubeadm. */
static void add_node(struct buf *tar, const struct node *n, const char *log_dir, bool *any)
{
	auto_free char *report = NULL, *name = NULL, *path = NULL;
	auto_buf struct buf log = BUF_INIT;
	auto_err struct err none = ERR_INIT;

	report = buf_text("%.60s/report.txt", n->name);
	name = buf_text("%.60s/kubeadm.log", n->name);
	path = buf_text("%s/%s.log", log_dir, n->name);
	if (n->report.len) {
		tar_add(tar, report, 0600, n->report.data, n->report.len);
		*any = true;
	}
	if (file_read(path, MAX_LOG, &log, &none) == 0)
		add_file(tar, name, buf_str(&log), log.len);
}

int node_write_bundle(const struct run *run, const char *path, const struct node_bundle_file *more,
		      bool *written, struct err *err)
{
	auto_buf struct buf tar = BUF_INIT;

	*written = false;
	for (size_t i = 0; i < run->n + run->netcd; i++)
		add_node(&tar, &run->nodes[i], run->opt.log_dir, written);
	for (size_t i = 0; run->hosts && i < run->hosts->n; i++)
		add_node(&tar, &run->hosts->nodes[i], run->opt.log_dir, written);
	for (; *written && more && more->name; more++)
		add_file(&tar, more->name, more->text, strlen(more->text));
	tar_end(&tar);
	return *written ? file_write(path, buf_str(&tar), tar.len, 0600, err) : 0;
}
