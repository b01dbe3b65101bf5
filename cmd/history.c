#include "history/history.h"
#include "cmd.h"
#include "session/session.h"
#include "term/term.h"

struct history_opts {
	struct session_opts run;
	int64_t since_ms;
};

static const struct history_opts defaults = { .since_ms = HISTORY_USUAL_MS };

static const struct cli_opt opts[] = {
	OPT_TIME(struct history_opts, since_ms, CLI_TIME, "since",
		 "go back this far, such as 12h or 30d (default: 7d)"),
	SESSION_OPT_TIMEOUT,
	OPT_END,
};

static int show(struct run *r, struct err *err)
{
	const struct history_opts *o = r->data;
	auto_buf struct buf events = BUF_INIT, gaps = BUF_INIT;
	auto_history struct history h = {};

	if (node_connect_all(r, err) < 0)
		return -1;
	history_read(r, o->since_ms, &h);
	run_flush(r);
	if (run_stopped(r))
		return err_set(err, ERR_INTERRUPTED, "interrupted");
	if (!h.from_ms)
		return err_set(err, ERR_CONNECT,
			       "cannot read the journal of any node; run 'hactl status'");
	if (session_is_json(&o->run)) {
		term_print_json(stdout, history_json(&h));
		return 0;
	}
	history_describe(&h, &events, &gaps);
	term_print_safe(stdout, buf_str(&events));
	fflush(stdout);
	term_printf(stderr, "%s%s", events.len ? "" : "no events in that time\n", buf_str(&gaps));
	return 0;
}

static int run(const void *data, char **, struct err *err)
{
	const struct history_opts *o = data;
	const struct session s = { .command = "history",
				   .part = session_ask_all,
				   .recipe = show,
				   .data = (void *)data,
				   .quiet = true,
				   .hasty = true };

	if (o->since_ms < 1000)
		return err_set(err, ERR_USAGE, "--since: use at least 1s");
	return session(&o->run, &s, err);
}

const struct cli_cmd cmd_history = {
	.name = "history",
	.synonym = "events",
	.summary = "show what has happened to the cluster, and who changed it",
	.description = "Merges the nodes' journals by time: runs of hactl, signed kubeconfigs, "
		       "boots, shutdowns, power cuts, moves of the VIP, elections, starts of the "
		       "control plane's programs, and maintenance. Names each node whose journal "
		       "is missing, volatile or too short. Needs SSH, but not the API.",
	.examples = "hactl history --since 12h\n"
		    "hactl history --since 365d | grep kubeconfig",
	.opts = opts,
	.common = session_common_opts,
	.opts_size = sizeof(struct history_opts),
	.defaults = &defaults,
	.run = run,
};
