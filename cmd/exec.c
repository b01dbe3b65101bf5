#include <limits.h>
#include <stdio.h>
#include <limits.h>
#include <string.h>
#include <sys/param.h>

#include <jansson.h>

#include "base/clock.h"
#include "base/safe.h"
#include "cmd.h"
#include "session/session.h"
#include "session/ssh_only.h"
#include "term/term.h"

/* After the last node has connected or failed: for host keys of nodes that answer, and for
 * others. */
#define KEY_PATIENCE_MS 2000
#define ANSWER_PATIENCE_MS 250
/* What the guard prints on a wrong machine, before the machine's name. */
#define WRONG_NODE "hactl: this is "
#define MAX_OUTPUT (16 << 20) /* per stream and node */

struct exec_opts {
	struct session_opts run;
	bool no_sudo;
	int64_t timeout_ms; /* 0 for none */
};

static const struct cli_opt opts[] = {
	OPT_FLAG(struct exec_opts, no_sudo, 0, "no-sudo", "run as the login user, not as root"),
	OPT_TIME(struct exec_opts, timeout_ms, CLI_SECONDS, "timeout",
		 "stop the command on a node after this long, such as 90s (default: no limit)"),
	OPT_END,
};

/* One node's part. Its own thread writes it; others read it after the run. */
struct job {
	_Atomic enum { WAITING, CONNECTING, SETTLED } state;
	bool reached;         /* logged in, and not refused by sudo */
	bool held_back;       /* because another node's host key was refused */
	enum err_kind failed; /* ERR_NONE if the command finished */
	int status;
};

struct exec {
	const struct exec_opts *opts;
	const char *script;
	struct job *jobs;           /* parallel to run.nodes */
	_Atomic int64_t settled_ms; /* when a node last connected or failed */
	bool safe[3]; /* stdout and stderr are terminals, which get no control characters */
};

static struct job *job_of(const struct node *n)
{
	return &((struct exec *)n->run->data)->jobs[n - n->run->nodes];
}

/* ---- nodes and command ---- */

/* One argument is a shell command line. Several are a program and its arguments, and are quoted. */
static void write_script(char **words, struct buf *script)
{
	if (!words[1]) {
		buf_puts(script, words[0]);
		return;
	}
	for (char **w = words; *w; w++) {
		buf_puts(script, w == words ? "" : " ");
		remote_quote(script, *w);
	}
}

/* If hactl.yaml has the address of another of its nodes, the command must not run there. */
static void add_guard(const struct node *n, struct buf *script)
{
	const struct inventory *inv = n->run->inv;

	if (inventory_machines(inv) < 2)
		return;
	buf_printf(script, "case $(uname -n) in %s | %s.*) ;; ", n->name, n->name);
	for (size_t i = 0, k = 0; i < inventory_machines(inv); i++)
		if (&inv->nodes[i] != n->inv)
			buf_printf(script, "%s%s | %s.*", k++ ? " | " : "", inv->nodes[i].name,
				   inv->nodes[i].name);
	buf_puts(script, ") echo \"" WRONG_NODE "$(uname -n)\" >&2; exit 125 ;; esac\n");
}

static bool is_wrong_node(const char *line)
{
	return !strncmp(line, WRONG_NODE, sizeof(WRONG_NODE) - 1);
}

/* ---- output: whole lines, each with its node ---- */

static void print_line(void *ctx, int fd, const char *line, size_t len)
{
	const struct node *n = ctx;
	const struct exec *x = n->run->data;
	FILE *out = fd == 1 ? stdout : stderr;
	auto_buf struct buf b = BUF_INIT;

	if (fd == 2 && is_wrong_node(line))
		return;
	buf_printf(&b, "%s: ", n->name);
	if (x->safe[fd])
		safe_add(&b, line, len, "\t");
	else
		buf_add(&b, line, len);
	buf_puts(&b, "\n");
	fwrite(b.data, 1, b.len, out);
	fflush(out);
}

static void print_json(const char *node, const struct remote_result *res, const char *error,
		       int64_t ms)
{
	json_t *o = json_object();

	json_object_set_new(o, "node", json_string(node));
	json_object_set_new(o, "status", error ? json_null() : json_integer(res->status));
	json_object_set_new(o, "stdout", term_json_text(buf_str(&res->out), res->out.len));
	json_object_set_new(o, "stderr", term_json_text(buf_str(&res->err), res->err.len));
	if (error)
		json_object_set_new(o, "error", term_json_text(error, strlen(error)));
	json_object_set_new(o, "seconds", json_real((double)ms / 1000));
	term_print_json(stdout, o);
}

/* Prints why a node failed. The command itself prints its result when it ends. */
static void hear(void *data, const struct run_event *e)
{
	static const struct remote_result none = REMOTE_RESULT_INIT;
	const struct exec *x = data;

	if (e->type != RUN_STEP || e->state != RUN_FAILED)
		return;
	if (session_is_json(&x->opts->run) && strcmp(e->step, "run"))
		print_json(e->node, &none, e->text, e->step_ms);
	term_printf(stderr, "hactl: %s: %s\n", e->node, e->text);
}

/* ---- one node ---- */

static int connect_one(struct node *n, struct err *err)
{
	struct exec *x = n->run->data;
	struct job *j = job_of(n);
	int rc;

	j->state = CONNECTING;
	rc = session_connect_ssh_only(n, err);
	x->settled_ms = clock_ms();
	j->state = SETTLED;
	return rc;
}

/* Returns how long to wait for nodes that are still connecting; 0 if there are none. */
static int patience(const struct run *r)
{
	const struct exec *x = r->data;
	int ms = 0;

	for (size_t i = 0; i < r->n && ms < KEY_PATIENCE_MS; i++)
		if (x->jobs[i].state == CONNECTING)
			ms = r->nodes[i].contact == REMOTE_SILENT ? ANSWER_PATIENCE_MS :
								    KEY_PATIENCE_MS;
	return ms;
}

/* Returns false if any host key was refused: then no other node runs the command. Nodes that do
 * not answer keep no other node waiting. */
static bool all_are_trusted(struct run *r)
{
	struct clock_poll poll = clock_poll_start(INT_MAX, 50);
	const struct exec *x = r->data;

	for (int ms; (ms = patience(r)) && !r->untrusted && !remote_interrupted();
	     clock_poll_pause(&poll))
		if (clock_ms() >= x->settled_ms + ms)
			break;
	return !r->untrusted;
}

static int run_command(struct node *n, struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	const struct exec *x = n->run->data;
	bool json = session_is_json(&x->opts->run);
	auto_buf struct buf script = BUF_INIT;
	struct job *j = job_of(n);

	add_guard(n, &script);
	buf_puts(&script, x->script);
	const struct remote_cmd cmd = {
		.script = buf_str(&script),
		.max_output = MAX_OUTPUT,
		.ctx = n,
		.timeout_ms = x->opts->timeout_ms ? (int)MIN(x->opts->timeout_ms, INT_MAX) :
						    REMOTE_NO_TIMEOUT,
		.on_line = json ? NULL : print_line,
		.name = "exec",
		.private = true, /* only the user knows what is secret in it */
	};
	int64_t since = clock_ms();
	int rc;

	j->held_back = !all_are_trusted(n->run);
	rc = j->held_back ? err_set(err, ERR_CONNECT,
				    "command not run: the host key of another node was refused") :
			    remote_run(n->remote, &cmd, &res, err);
	if (rc == 0 && res.status == 125 && is_wrong_node(buf_str(&res.err)))
		rc = err_set(err, ERR_CONFIG, "command not run: its address in %s belongs to %.*s",
			     n->run->inv->path,
			     (int)strcspn(buf_str(&res.err) + sizeof(WRONG_NODE) - 1, "\n"),
			     buf_str(&res.err) + sizeof(WRONG_NODE) - 1);
	j->reached = !res.refused;
	j->failed = rc < 0 ? err->kind : ERR_NONE;
	j->status = res.status;
	if (json)
		print_json(n->name, &res, rc < 0 ? err->msg : NULL, clock_ms() - since);
	else if (rc == 0 && res.status)
		fprintf(stderr, "hactl: %s: exit status %d\n", n->name, res.status);
	return rc;
}

/* Each node runs the command soon after it has connected. None waits for a dead node. */
static int run_on(struct node *n, struct err *err)
{
	static const struct step step = {
		.name = "run",
		.doing = "running the command",
		.apply = run_command,
	};
	struct exec *x = n->run->data;
	int rc = connect_one(n, err);

	if (rc < 0) {
		job_of(n)->failed = err->kind;
		return -1;
	}
	if (x->opts->no_sudo)
		n->remote->root = REMOTE_ROOT_NONE;
	rc = run_step(n, &step, err);
	remote_close(TAKE(n->remote));
	return rc;
}

/* ---- the result ---- */

/* Counts the nodes that ended with kind or, with invert, all others. */
static int count(const struct run *r, enum err_kind kind, bool invert)
{
	const struct exec *x = r->data;
	int n = 0;

	for (size_t i = 0; i < r->n; i++)
		n += (x->jobs[i].failed == kind) != invert;
	return n;
}

static const char *noun_for(size_t nodes)
{
	return nodes == 1 ? "node" : "nodes";
}

/* Reports nodes that were not reached, were lost, or were skipped because of a host key. */
static int judge_connections(const struct run *r, struct err *err)
{
	const struct exec *x = r->data;
	int unreached = 0, held = 0, lost = 0;

	for (size_t i = 0; i < r->n; i++) {
		const struct job *j = &x->jobs[i];

		unreached += j->failed == ERR_CONNECT && !j->reached;
		held += j->held_back;
		lost += j->failed == ERR_CONNECT && j->reached && !j->held_back;
	}
	if (held)
		return err_set(err, ERR_CONNECT,
			       "command not run on %d of %zu %s: a host key was refused", held,
			       r->n, noun_for(r->n));
	if (unreached)
		return err_set(err, ERR_CONNECT, "cannot reach %d of %zu %s", unreached, r->n,
			       noun_for(r->n));
	return lost ? err_set(err, ERR_CONNECT,
			      "lost the connection to %d of %zu %s while the command ran", lost,
			      r->n, noun_for(r->n)) :
		      0;
}

/* Returns the command's exit status in err->kind if all nodes agree. */
static int judge(const struct run *r, struct err *err)
{
	const struct exec *x = r->data;
	int unended = count(r, ERR_NONE, true), bad = 0, status = x->jobs[0].status;
	bool agree = true;

	for (size_t i = 0; i < r->n; i++) {
		bad += x->jobs[i].failed != ERR_NONE || x->jobs[i].status;
		agree &= x->jobs[i].status == status;
	}
	if (run_stopped(r))
		return err_set(err, ERR_INTERRUPTED,
			       "interrupted; stopped the command on %d of %zu %s",
			       count(r, ERR_INTERRUPTED, false), r->n, noun_for(r->n));
	if (judge_connections(r, err) < 0)
		return -1;
	if (unended || !agree)
		return err_set(err, ERR_REMOTE, "failed on %d of %zu %s", bad, r->n,
			       noun_for(r->n));
	if (status)
		err->kind = (enum err_kind)status;
	return 0;
}

static int exec(struct run *r, struct err *err)
{
	struct exec *x = r->data;
	auto_err struct err ignored = ERR_INIT; /* each job records its failure */

	x->jobs = MUST(calloc(r->n + 1, sizeof(*x->jobs)));
	for (size_t i = 0; i < r->n; i++)
		x->jobs[i].failed = ERR_INTERRUPTED;
	(void)run_each(r, NULL, x->opts->run.parallel > 0 ? x->opts->run.parallel : (int)r->n,
		       run_on, &ignored);
	run_flush(r);
	return judge(r, err);
}

static int run(const void *data, char **operands, struct err *err)
{
	const struct exec_opts *o = data;
	auto_buf struct buf script = BUF_INIT;
	struct exec x = { .opts = o, .safe = { false, isatty(1), isatty(2) } };
	const struct session s = {
		.command = "exec",
		.names = operands,
		.takes_groups = true,
		.recipe = exec,
		.hear = hear,
		.data = &x,
		.quiet = true,
		.hasty = true,
	};
	char **dashes = operands;
	int rc;

	while (*dashes && strcmp(*dashes, "--"))
		dashes++;
	if (!*dashes || !dashes[1])
		return err_set(err, ERR_USAGE,
			       "exec: missing command; use 'hactl exec [NODE...] -- COMMAND'");
	*dashes = NULL;
	write_script(dashes + 1, &script);
	x.script = buf_str(&script);
	rc = session(&o->run, &s, err);
	free(x.jobs);
	return rc;
}

const struct cli_cmd cmd_exec = {
	.name = "exec",
	.summary = "run a command on nodes as root",
	.description =
		"Runs on all nodes, or on those you name; 'control-plane' and 'workers' stand for "
		"all nodes of that role. A single argument is a shell command line; several are a "
		"program and its arguments, passed unchanged. Standard input is empty. Users other "
		"than root use sudo or doas, unless --no-sudo is given.\n\n"
		"Each line of output starts with 'NODE: ' and goes to the stream that the command "
		"wrote it to; hactl's own messages go to stderr. Lines longer than 64 KiB are cut. "
		"With -o json, prints one object per node with node, status, stdout, stderr, "
		"seconds and, if the command did not finish, error.\n\n"
		"Exit status: the command's own if all nodes agree, 4 if a node could not be "
		"reached, otherwise 5. Ctrl-C stops the command on the nodes. If a host key is "
		"refused, the command starts on no other node. hactl waits 2 seconds for the host "
		"keys of slow nodes, and with --parallel only for nodes whose turn it is.",
	.examples = "hactl exec -- uptime\n"
		    "hactl exec control-plane -- 'crictl ps | grep etcd'\n"
		    "hactl exec --parallel 1 m1 m2 -- systemctl restart kubelet",
	.operands = "[NODE...] -- COMMAND...",
	.max_operands = -1,
	.keeps_dashes = true,
	.opts = opts,
	.common = session_common_opts,
	.opts_size = sizeof(struct exec_opts),
	.run = run,
};
