#include <limits.h>
#include <poll.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

#include "base/clock.h"
#include "cmd.h"
#include "session/session.h"
#include "status/metrics.h"
#include "status/view.h"
#include "term/term.h"

struct status_opts {
	struct session_opts run;
	bool cluster_label;
	bool watch;
	int64_t interval_ms;
};

static const struct status_opts defaults = { .interval_ms = 2000 };

static const struct cli_opt opts[] = {
	OPT_FLAG(struct status_opts, cluster_label, 0, "cluster-label",
		 "with -o prometheus: add the label cluster=NAME to every metric"),
	OPT_FLAG(struct status_opts, watch, 'w', "watch",
		 "refresh continuously; without a terminal, print only what changes"),
	OPT_TIME(struct status_opts, interval_ms, CLI_SECONDS, "interval",
		 "with --watch: wait this long between refreshes (default: 2s)"),
	SESSION_OPT_TIMEOUT,
	OPT_END,
};

static bool has_color(void)
{
	const char *term = getenv("TERM");

	return isatty(1) && term && strcmp(term, "dumb") && !getenv("NO_COLOR");
}

/* Clears the screen and prints the status in one write, so that nothing flickers. */
static void draw(const struct status *st)
{
	static char screen[1 << 16];

	setvbuf(stdout, screen, _IOFBF, sizeof(screen));
	fputs("\033[H\033[J", stdout);
	status_print_text(st, has_color(), stdout);
	fflush(stdout);
}

/* ---- changes as lines ---- */

static void print_stamped(const struct status *st, const char *sign, const char *text)
{
	time_t when = (time_t)st->now;
	char stamp[32];
	struct tm tm;

	gmtime_r(&when, &tm);
	strftime(stamp, sizeof(stamp), "%Y-%m-%dT%H:%M:%SZ", &tm);
	term_printf(stdout, "%s %s%s\n", stamp, sign, text);
	fflush(stdout);
}

/* What the last lines were about. */
struct known {
	struct strs states;
	struct strs problems, lines; /* parallel: "unreachable m1", and the problem's line */
};

static void release_known(struct known *k)
{
	strs_release(&k->states);
	strs_release(&k->problems);
	strs_release(&k->lines);
}

static void take_known(const struct status *st, struct known *k)
{
	const struct cluster *c = st->run->now;

	*k = (struct known){ .states = STRS_INIT };
	status_list_states(st, &k->states);
	for (size_t i = 0; i < c->nproblems; i++) {
		const struct problem *p = &c->problems[i];
		auto_free char *line = problem_line(p);

		if (p->risk)
			continue;
		strs_printf(&k->problems, "%s %s", p->code, p->node->name ? p->node->name : "");
		strs_add(&k->lines, line);
	}
}

/* Prints only problems the first time, then changed states and problems that ended. A problem whose
 * reason changes stays the same one. */
static void print_changes(const struct status *st, struct known *known, bool first)
{
	struct known now;

	take_known(st, &now);
	for (size_t i = 0; i < known->problems.n; i++)
		if (!strs_has(&now.problems, known->problems.v[i]))
			print_stamped(st, "ended: ", known->lines.v[i]);
	for (size_t i = 0; i < now.states.n && !first; i++)
		if (!strs_has(&known->states, now.states.v[i]))
			print_stamped(st, "", now.states.v[i]);
	for (size_t i = 0; i < now.problems.n; i++)
		if (!strs_has(&known->problems, now.problems.v[i]))
			print_stamped(st, "problem: ", now.lines.v[i]);
	if (first && !now.problems.n)
		print_stamped(st, "", "healthy");
	release_known(known);
	*known = now;
}

/* ---- the command ---- */

static void show(const struct status *st, const struct status_opts *o, struct known *known,
		 bool first)
{
	if (o->run.output == SESSION_PROMETHEUS)
		status_write_metrics(st, o->cluster_label, stdout);
	else if (session_is_json(&o->run))
		status_print_json(st);
	else if (!o->watch)
		status_print_text(st, has_color(), stdout);
	else if (isatty(1))
		draw(st);
	else
		print_changes(st, known, first);
}

/* Returns false if no more can be written: the pipe's reader has ended, or the disk is full. */
static bool has_reader(void)
{
	struct pollfd out = { .fd = 1 };

	return !fflush(stdout) && !ferror(stdout) &&
	       (poll(&out, 1, 0) <= 0 || !(out.revents & (POLLERR | POLLNVAL)));
}

static bool pause_between(const struct run *run, int64_t ms)
{
	struct clock_poll poll = clock_poll_start((int)MIN(ms, INT_MAX), 100);

	while (!run_stopped(run))
		if (!clock_poll_pause(&poll))
			return true;
	return false;
}

static int look(struct run *run, struct err *err)
{
	const struct status_opts *o = run->data;
	auto_status struct status st = { 0 };
	AUTO(release_known) struct known known = { .states = STRS_INIT };
	bool first = true;

	status_init(&st, run);
	st.with_guards = st.with_causes = !o->watch;
	st.with_workloads = true;
	do {
		status_look(&st);
		if (run_stopped(run))
			return err_set(err, ERR_INTERRUPTED, "interrupted");
		show(&st, o, &known, first);
		first = false;
	} while (o->watch && has_reader() && pause_between(run, o->interval_ms));
	if (o->watch && !has_reader())
		return err_set(
			err, ERR_FAILED,
			"cannot write all output to standard output; it may have been closed");
	/* the output is the message */
	err->kind = o->watch ? ERR_INTERRUPTED : status_verdict(&st);
	return 0;
}

static int run(const void *data, char **, struct err *err)
{
	const struct status_opts *o = data;
	const struct session s = {
		.command = "status", .recipe = look, .data = (void *)data, .quiet = true
	};

	if (o->cluster_label && o->run.output != SESSION_PROMETHEUS)
		return err_set(err, ERR_USAGE, "--cluster-label is for metrics; add -o prometheus");
	if (o->interval_ms < 1000)
		return err_set(err, ERR_USAGE, "--interval: use at least 1s");
	return session(&o->run, &s, err);
}

const struct cli_cmd cmd_status = {
	.name = "status",
	.synonym = "health",
	.summary = "show the health of nodes, API, etcd, VIP and certificates",
	.description =
		"Checks all nodes in parallel: API server, etcd member, keepalived and "
		"certificates, which node holds the VIP, and whether pods start and reach each "
		"other, Services and DNS. Creates nothing. Takes at most 10 seconds, even "
		"if nodes are down, unless ssh.connectTimeout is longer; '?' marks what "
		"could not be checked. Problems and "
		"remaining single points of failure are listed below the table.\n\n"
		"Exit status: 0 healthy, 7 unhealthy, 4 neither a node nor the endpoint "
		"answers. With --watch and -o json, prints one object per refresh.",
	.examples = "hactl status\nhactl status --watch\nhactl status -o json | jq .etcd.survives\n"
		    "hactl status -o prometheus >hactl.prom",
	.opts = opts,
	.common = session_status_opts,
	.opts_size = sizeof(struct status_opts),
	.defaults = &defaults,
	.run = run,
};
