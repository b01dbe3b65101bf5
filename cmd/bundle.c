#include "base/clock.h"
#include "cmd.h"
#include "history/history.h"
#include "hosted/hosted.h"
#include "session/session.h"
#include "session/ssh_only.h"
#include "term/term.h"

struct bundle_opts {
	struct session_opts run;
	const char *out;
};

static const struct cli_opt opts[] = {
	OPT_STR(struct bundle_opts, out, 0, "out", "FILE",
		"write to FILE (default: ./hactl-bundle-TIME.tar)"),
	SESSION_OPT_TIMEOUT,
	OPT_END,
};

static int save(struct run *run, struct err *err)
{
	const struct bundle_opts *o = run->data;
	char stamp[CLOCK_TEXT];
	auto_free char *path = o->out ? MUST(strdup(o->out)) :
					buf_text("hactl-bundle-%s.tar",
						 clock_stamp(time(NULL), stamp));
	auto_history struct history h = {};
	auto_buf struct buf story = BUF_INIT;
	bool written;

	run_phase(run, "connect");
	if (run_each(run, NULL, (int)run->n, session_connect_ssh_only, err) < 0 ||
	    node_facts_all(run, err) < 0 || node_report_all(run, err) < 0)
		return -1;
	if (run->hosted)
		hosted_collect_logs(run->hosted);
	run_flush(run);
	history_read(run, HISTORY_USUAL_MS, &h);
	history_describe(&h, &story, &story);
	const struct node_bundle_file more[] = { { "history.txt", buf_str(&story) }, {} };

	if (node_write_bundle(run, path, more, &written, err) < 0)
		return -1;
	if (!written)
		return err_set(err, ERR_CONNECT, "cannot reach any node");
	if (session_is_json(&o->run))
		term_print_json(stdout, json_pack("{s:o}", "file", term_json_string(path)));
	else
		puts(path);
	return 0;
}

static int run(const void *data, char **, struct err *err)
{
	struct bundle_opts o = *(const struct bundle_opts *)data;
	const struct session s = { .command = "bundle",
				   .part = session_ask_all,
				   .recipe = save,
				   .data = &o,
				   .quiet = true };

	return session(&o.run, &s, err);
}

const struct cli_cmd cmd_bundle = {
	.name = "bundle",
	.summary = "collect logs and diagnostics from all nodes in one tar file",
	.description = "Includes the logs of the kubelet, keepalived, the container runtime and "
		       "the control plane's containers, static pods, ports, routes, disks, memory, "
		       "expired certificates, kubeadm's output, and a week of 'hactl history'. "
		       "Keys, tokens and passwords are masked; "
		       "addresses and host names are not. Prints the name of the file.\n\n"
		       "hactl also writes a bundle when kubeadm fails.",
	.examples = "hactl bundle\nhactl bundle --out /tmp/problem.tar",
	.opts = opts,
	.common = session_common_opts,
	.opts_size = sizeof(struct bundle_opts),
	.run = run,
};
