#include <string.h>
#include <sys/stat.h>

#include "base/file.h"
#include "base/duration.h"
#include "cmd.h"
#include "connect/ask.h"
#include "drill/holder.h"
#include "drill/report.h"
#include "inventory/inventory.h"
#include "session/session.h"

#define EVERY_MS 40 /* 25 requests per second */
#define WORKLOADS_EVERY_MS 100 /* the load lasts for minutes, and must not slow the pods */

/* Those between all and return are in the order of enum drill_kind. */
static const char *const scenarios[] = { "all",     "stop",  "api",       "api-crash", "api-hang",
					 "restart", "etcd",  "etcd-hang", "vrrp",      "isolate",
					 "network", "power", "reboot",    "return",    NULL };
enum { UNSET = -1, ALL, FIRST, RETURN = FIRST + DRILL_KINDS };
static const char *const powers[] = { "command", "sysrq", NULL };

struct drill_opts {
	struct session_opts run;
	int scenarios; /* a bit for each */
	int power, repeat;
	int64_t budget_ms, hold_ms, settle_ms;
	const char *report, *node;
	bool workloads;
};

static const struct cli_opt opts[] = {
	OPT_CHOICES(struct drill_opts, scenarios, "scenario", scenarios,
		    "what to break; can be repeated (default: all, which includes a power cut if "
		    "drill.powerCommand "
		    "or --power sysrq is set)"),
	OPT_STR(struct drill_opts, node, 0, "node", "NODE",
		"break this node, which can be a worker (default: the holder of the VIP, or else "
		"the controller manager's leader)"),
	OPT_FLAG(struct drill_opts, workloads, 0, "workloads",
		 "also measure what pods see; without --scenario, only for the loss of the node"),
	OPT_TIME(struct drill_opts, budget_ms, CLI_TIME, "budget",
		 "longest acceptable outage per scenario (default: 2s)"),
	OPT_TIME(struct drill_opts, hold_ms, CLI_TIME, "hold",
		 "restore the node at the latest after this long; after a reboot, wait this long "
		 "for the workloads to recover (default: 20s; 2m with --workloads)"),
	OPT_TIME(struct drill_opts, settle_ms, CLI_TIME, "settle",
		 "keep measuring for this long after recovery (default: 8s)"),
	OPT_INT(struct drill_opts, repeat, 0, "repeat", "N",
		"do everything N times, and print the median and the worst outage"),
	OPT_CHOICE(struct drill_opts, power, 0, "power", powers,
		   "cut power with drill.powerCommand, or reset the node through its kernel"),
	OPT_STR(struct drill_opts, report, 0, "report", "FILE",
		"write an HTML report with timelines"),
	SESSION_OPT_YES,
	SESSION_OPT_DRY_RUN,
	SESSION_OPTS_LOCK,
	OPT_END,
};

static const struct drill_opts defaults = {
	.budget_ms = 2000, .hold_ms = UNSET, .settle_ms = 8000, .repeat = 1
};

struct drill_request {
	const struct drill_opts *opts;
	enum drill_kind kinds[DRILL_KINDS];
	size_t n;
};

static int check_time(const char *option, int64_t ms, int max_minutes, struct err *err)
{
	if (ms <= max_minutes * DURATION_MINUTE)
		return 0;
	return err_set(err, ERR_USAGE, "--%s: use at most %dm", option, max_minutes);
}

static int hold_ms(const struct drill_opts *o)
{
	if (o->hold_ms != UNSET)
		return (int)o->hold_ms;
	return o->workloads ? 120000 : 20000;
}

static bool breaks_worker(const struct drill_opts *o, const struct inventory *inv)
{
	const struct inv_node *n = o->node ? inventory_node(inv, o->node) : NULL;

	return o->node && !(n && n->control_plane);
}

static bool breaks_machine(const struct drill_opts *o, const struct inventory *inv)
{
	return o->node && inventory_etcd(inv, o->node);
}

/* Returns true if the node of --node has what the scenario breaks. */
static bool fits_node(const struct drill_opts *o, const struct inventory *inv, int kind)
{
	if (drill_is_of_etcd(kind) && inv->netcd)
		return !o->workloads && (!o->node || breaks_machine(o, inv));
	return !breaks_worker(o, inv) || drill_traits[kind].cuts_off;
}

static bool can_break(const struct drill_opts *o, const struct run *r, int kind)
{
	if (drill_traits[kind].needs_vip && !run_has_vip(r))
		return false;
	return fits_node(o, r->inv, kind) && (run_has_members(r) || !drill_is_of_etcd(kind));
}

static void choose(struct drill_request *w, const struct run *r)
{
	const struct drill_opts *o = w->opts;
	bool power = r->inv->drill.power_command || o->power;
	int named = o->scenarios ?: 1 << (o->workloads ? RETURN : ALL);

	if (named & 1 << RETURN) /* a power cut, if that is possible */
		named |= 1 << (FIRST + (power ? DRILL_POWER : DRILL_NETWORK));
	w->n = 0;
	for (int kind = 0; kind < DRILL_KINDS; kind++)
		if (named & 1 << (FIRST + kind) ||
		    (named & 1 << ALL && kind < DRILL_POWER + power && can_break(o, r, kind)))
			w->kinds[w->n++] = (enum drill_kind)kind;
}

static enum run_part part(const void *ctx, const struct inv_node *n)
{
	const struct drill_opts *o = ((const struct drill_request *)ctx)->opts;

	if (o->workloads || (o->node && !strcmp(o->node, n->name)))
		return RUN_HELPER;
	return session_ask_control_plane(ctx, n);
}

static int accept_kind(const struct drill_opts *o, const struct inventory *inv, int kind,
		       struct err *err)
{
	const struct drill_trait *t = &drill_traits[kind];

	if (t->needs_vip && inv->vip.provider == INV_VIP_NONE)
		return err_set(err, ERR_CONFIG,
			       "scenario '%s' needs a VIP with keepalived, but %s has none; use "
			       "--workloads with another scenario, such as 'network'",
			       t->name, inv->path);
	if (!fits_node(o, inv, kind) && drill_is_of_etcd(kind) && inv->netcd)
		return err_set(
			err, ERR_USAGE,
			"scenario '%s' breaks an etcd machine; omit --workloads, and name no "
			"other node",
			t->name);
	if (!fits_node(o, inv, kind))
		return err_set(err, ERR_USAGE,
			       "scenario '%s' needs a control-plane node, but %s is %s; use "
			       "'network', 'power' or 'reboot'",
			       t->name, o->node,
			       breaks_machine(o, inv) ? "an etcd machine" : "a worker");
	if (kind == DRILL_POWER && !o->power && !inv->drill.power_command)
		return err_set(err, ERR_CONFIG,
			       "%s: scenario 'power' needs drill.powerCommand, or --power sysrq",
			       inv->path);
	return 0;
}

/* Runs before hactl connects to the nodes. */
static int accept_wish(const void *ctx, const struct inventory *inv, struct err *err)
{
	const struct drill_request *w = ctx;

	if (w->opts->node && !breaks_machine(w->opts, inv) &&
	    !inventory_named(inv, w->opts->node, err))
		return -1;
	if (w->opts->workloads && breaks_machine(w->opts, inv))
		return err_set(err, ERR_USAGE,
			       "%s is an etcd machine, and has no pods; omit --workloads",
			       w->opts->node);
	for (int kind = 0; kind < DRILL_KINDS; kind++)
		if (w->opts->scenarios & 1 << (FIRST + kind) &&
		    accept_kind(w->opts, inv, kind, err) < 0)
			return -1;
	return session_is_confirmed(&w->opts->run) ?
		       0 :
		       ask_need_terminal("drill interrupts the API;", err);
}

static void say(void *, const char *scenario, const char *node, const char *text)
{
	fprintf(stderr, "%s: %s%s%s\n", scenario, node ? node : "", node ? ": " : "", text);
}

static int confirm(const struct drill_request *w, const struct inventory *inv, struct err *err)
{
	auto_buf struct buf question = BUF_INIT;

	if (session_is_confirmed(&w->opts->run))
		return 0;
	if (w->opts->node)
		buf_printf(&question, "On %s", w->opts->node);
	else if (inv->vip.provider == INV_VIP_NONE)
		buf_puts(&question, "On the node that leads the controller manager");
	else
		buf_printf(&question, "On the node that holds the VIP %s", inv->vip.address);
	if (!w->opts->node && inv->netcd)
		buf_puts(&question, " or, for etcd, on the machine of its leader");
	buf_puts(&question, ", hactl will cause and undo these faults:");
	for (size_t i = 0; i < w->n; i++)
		buf_printf(&question, "\n  %-9s  %s", drill_kind_name(w->kinds[i]),
			   drill_traits[w->kinds[i]].doing);
	if (w->opts->workloads || w->opts->node)
		buf_printf(&question,
			   "\nA fault lasts up to %d s. It also affects the node's own pods, "
			   "which may be evicted.",
			   hold_ms(w->opts) / 1000);
	buf_printf(&question,
		   "\n"
		   "The API of cluster '%s' may be unreachable for a few seconds. Continue? [y/N] ",
		   inv->name);
	if (ask_yes(buf_str(&question)))
		return 0;
	return err_set(err, ERR_INTERRUPTED, "cancelled; nothing was changed");
}

/* Checks the VIP's holder first: no holder, or several, is worse than an outage over budget. */
static int judge(const struct drill_report *r, struct err *err)
{
	auto_strs struct strs over = STRS_INIT;
	auto_free char *names = NULL;

	for (size_t i = 0; i < r->n; i++)
		if (drill_holder_problem(&r->v[i]))
			return err_set(err, ERR_UNHEALTHY,
				       "scenario '%s': %s; run 'hactl preflight' to check that the "
				       "nodes receive each other's VRRP adverts",
				       drill_kind_name(r->v[i].kind),
				       drill_holder_problem(&r->v[i]));
	for (size_t i = 0; i < r->n; i++)
		if (drill_report_cost(r, &r->v[i]) > r->budget_ms)
			strs_printf(&over, "%s (%jd ms)", drill_kind_name(r->v[i].kind),
				    (intmax_t)drill_report_cost(r, &r->v[i]));
	if (!over.n)
		return 0;
	names = strs_join(&over, ", ");
	return err_set(err, ERR_UNHEALTHY, "over budget (%d ms): %s", r->budget_ms, names);
}

/* If the median response takes this long, a 1 s outage looks like a slow answer. */
#define BUSY_MS 150

static void warn_of_noise(const struct drill_report *r)
{
	for (size_t i = 0; i < r->n; i++)
		if (r->v[i].counts.median_ms > BUSY_MS)
			fprintf(stderr,
				"hactl: note: %s: the API usually took %d ms to answer; the nodes "
				"or this machine are too busy for meaningful figures\n",
				drill_kind_name(r->v[i].kind), r->v[i].counts.median_ms);
}

static int tell(const struct drill_request *w, const struct drill_report *r, struct err *err)
{
	if (!r->n)
		return 0;
	if (!session_is_json(&w->opts->run)) {
		drill_report_text(r, stdout);
		if (w->opts->repeat > 1)
			drill_report_medians(r, stdout);
	}
	warn_of_noise(r);
	return w->opts->report ? drill_report_html(r, w->opts->report, err) : 0;
}

/* Keeps the run from adding that nothing was changed. A failed restore has its own message. */
static void note_restored(struct err *err)
{
	if (err->kind != ERR_INTERRUPTED || strchr(err->msg, ';'))
		return;
	auto_free char *msg = TAKE(err->msg);

	err->msg = buf_text("%s; the fault has ended, but check 'hactl status'", msg);
}

static int rehearse(struct drill *d, const struct drill_request *w, struct drill_report *report,
		    struct drill_result *results, struct err *err)
{
	size_t rounds = w->opts->run.dry_run ? 1 : (size_t)w->opts->repeat;

	for (size_t i = 0; i < w->n; i++)
		if (drill_check(d, w->kinds[i], err) < 0)
			return -1;
	for (size_t i = 0; i < w->n * rounds; i++) {
		int rc = drill_run(d, w->kinds[i % w->n], &results[i], err);

		report->n += results[i].break_ms != 0;
		if (results[i].break_ms && session_is_json(&w->opts->run))
			drill_report_json(report, &results[i], stdout);
		if (rc < 0)
			return -1;
	}
	return 0;
}

static int drill(struct run *run, struct err *err)
{
	struct drill_request *w = run->data;
	const struct drill_options o = {
		.every_ms = w->opts->workloads ? WORKLOADS_EVERY_MS : EVERY_MS,
		.hold_ms = hold_ms(w->opts),
		.settle_ms = (int)w->opts->settle_ms,
		.sysrq = w->opts->power,
		.workloads = w->opts->workloads,
		.node = w->opts->node,
		.say = say,
	};
	auto_free struct drill_result *results = MUST(
		calloc(DRILL_KINDS * (size_t)w->opts->repeat, sizeof(*results)));
	struct drill_report report = {
		.budget_ms = (int)w->opts->budget_ms,
		.v = results,
		.only_return = w->opts->scenarios == 1 << RETURN,
	};
	auto_err struct err why = ERR_INIT;
	int rc;

	if (cluster_open(run, err) < 0 || drill_find_vip(run, o.workloads, err) < 0)
		return -1;
	report.inv = run->inv; /* it follows the cluster now */
	run_flush(run);
	choose(w, run);
	if (confirm(w, run->inv, err) < 0 || !(report.drill = drill_open(run, &o, err)))
		return -1;
	rc = rehearse(report.drill, w, &report, results, err);
	if (rc < 0 && report.n)
		note_restored(err);
	/* Print what was measured, even after a failure. */
	if (tell(w, &report, rc < 0 ? &why : err) < 0)
		rc = -1;
	if (rc == 0)
		rc = judge(&report, err);
	if (rc == 0 && !run->would_change && !session_is_json(&w->opts->run))
		drill_report_passed(&report, stdout);
	drill_close(report.drill);
	for (size_t i = 0; i < report.n; i++)
		drill_result_release(&results[i]);
	return rc;
}

/* A drill costs an outage, so its report must not fail afterwards. */
static int check_report(const char *path, struct err *err)
{
	auto_file_new struct file_new trial = { .fd = -1 };
	struct stat st;

	if (stat(path, &st) == 0 && (S_ISCHR(st.st_mode) || S_ISFIFO(st.st_mode)))
		return 0;
	return file_begin(&trial, path, err) < 0 ? err_wrap(err, "--report") : 0;
}

static int run(const void *data, char **, struct err *err)
{
	const struct drill_opts *o = data;
	struct drill_request wish = { .opts = o };
	const struct session s = {
		.command = "drill",
		.not_hosted = true,
		.part = part,
		.accept = accept_wish,
		.recipe = drill,
		.data = &wish,
		.changes = true,
		.quiet = !session_is_json(&o->run) && !o->run.dry_run,
	};

	if (o->repeat < 1 || o->repeat > 1000)
		return err_set(err, ERR_USAGE, "--repeat: %d is not a number from 1 to 1000",
			       o->repeat);
	if (check_time("budget", o->budget_ms, 60, err) < 0 ||
	    check_time("hold", o->hold_ms, 10, err) < 0 ||
	    check_time("settle", o->settle_ms, 10, err) < 0)
		return -1;
	if (o->report && check_report(o->report, err) < 0)
		return -1;
	return session(&o->run, &s, err);
}

const struct cli_cmd cmd_drill = {
	.name = "drill",
	.summary = "rehearse a failover and measure the outage",
	.description =
		"Rehearses a failover on the running cluster. hactl breaks one thing on the node "
		"that holds the VIP, restores it, and measures for how long the API was "
		"unreachable. Scenarios: stop (stops keepalived), api (shuts the API server down "
		"by moving its manifest away), api-crash (kills it with SIGKILL and freezes the "
		"kubelet), api-hang (freezes the API server), restart (restarts it), etcd "
		"(stops etcd and freezes the kubelet), etcd-hang (freezes etcd), vrrp (drops VRRP "
		"packets), isolate (cuts the node off the other control-plane nodes), network "
		"(cuts it off the whole network), power (cuts its power; needs drill.powerCommand "
		"or --power sysrq), reboot (runs 'systemctl reboot' without a drain; only on "
		"request), return (counts only the outage when the node returns).\n\n"
		"Without --scenario, hactl runs all that apply. If hactl.yaml has "
		"drill.powerCommand, it then also cuts the node's power. --dry-run lists the "
		"scenarios, and checks that the cluster can survive them.\n\n"
		"The API counts as unreachable while no object can be read at the endpoint, but "
		"some node's own API server answers. Only that time counts against the budget. A "
		"read fails after 0.9 s. 'VIP holder' names the holder "
		"before, during and after the fault; '?' means unknown. 'no write' is the longest "
		"time without a "
		"successful write, and 'no event' the longest time without an event for a client "
		"that watches. Exit status 7 means that a scenario was over budget, or that no "
		"node or several nodes hold the VIP at its end.\n\n"
		"--node breaks another node than the holder. A worker has the scenarios network, "
		"power, reboot and return.\n\n"
		"--workloads also measures from a pod on another node: DNS, new connections to the "
		"Service kubernetes, an idle watch with the timers of client-go, and a Service "
		"with one of its two pods on the broken node. It adds the pause of the "
		"controllers, and the times until the node is NotReady and its pod is replaced. "
		"Each row names the setting that shortens it; extraArgs are in the kubeadm file. "
		"No row counts against the budget. The default scenario is then power if it is "
		"configured, and otherwise network. The node stays broken until the pod is "
		"replaced or --hold has passed, which also affects its own pods. With the defaults "
		"of Kubernetes, the replacement needs --hold 8m. The drill's pods run the pause "
		"image in kube-system, and the measuring node needs bash and openssl. If hactl is "
		"killed, the cluster deletes them after 90 s.\n\n"
		"--workloads needs no VIP. Without one, hactl breaks the node that leads the "
		"controller manager, and the scenarios stop and vrrp do not apply. If hactl.yaml "
		"has no endpoint either, no budget applies, and 'no write' and 'no event' are "
		"measured at the API server of another node.\n\n"
		"hactl refuses to start if etcd would lose its quorum (exit status 9) or if "
		"something is already broken. A timer on the node restores it even if hactl is "
		"killed. The kubelet delays repeated restarts. If the program is not back 10 s "
		"after the scenario api-crash, restart or etcd, hactl restarts the kubelet; after "
		"etcd, it also kills the API server, which hangs without etcd.",
	.examples = "hactl drill --dry-run\n"
		    "hactl drill --report drill.html\nhactl drill --scenario api --budget 1500ms "
		    "--yes\n"
		    "hactl drill --workloads --node w1",
	.opts = opts,
	.common = session_common_opts,
	.opts_size = sizeof(struct drill_opts),
	.defaults = &defaults,
	.run = run,
};
