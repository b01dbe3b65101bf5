#include "session/output.h"

#include <string.h>
#include <time.h>

#include "base/clock.h"
#include "base/file.h"
#include "cluster/cluster.h"
#include "connect/ask.h"
#include "ha/ha.h"
#include "session/leftovers.h"
#include "session/log.h"
#include "session/stop.h"
#include "term/term.h"

/* ---- events ---- */

static const char *kind_of(enum run_event_type type)
{
	static const char *const names[] = {
		[RUN_PHASE] = "phase",     [RUN_STEP] = "step",       [RUN_PROGRESS] = "progress",
		[RUN_PROBLEM] = "problem", [RUN_WARNING] = "warning", [RUN_NOTE] = "note",
		[RUN_DIFF] = "diff",
	};

	return names[type];
}

static enum term_mark mark_of(enum run_state state)
{
	static const enum term_mark marks[] = { TERM_RUNNING, TERM_SAME,   TERM_CHANGED,
						TERM_WOULD,   TERM_FAILED, TERM_LOOKED };

	return marks[state];
}

static void log_event(struct log *log, const struct run_event *e)
{
	if (e->type == RUN_STEP && e->state == RUN_RUNNING)
		log_line(log, e->node, "step '%s' started", e->step);
	else if (e->type == RUN_STEP)
		log_line(log, e->node, "step '%s' %s (%d.%03d s)%s%s", e->step,
			 run_state_name(e->state), e->step_ms / 1000, e->step_ms % 1000,
			 e->text ? ": " : "", e->text ? e->text : "");
	else if (e->type != RUN_DIFF)
		log_line(log, e->node, "%s: %s%s%s", kind_of(e->type), e->text, e->more ? "; " : "",
			 e->more ? e->more : "");
}

/* Shows only the name and size of a new file. With --verbose, the whole file is shown instead. */
static void show_new_file(const struct output *t, const struct run_event *e)
{
	struct term_event file = { .kind = "note", .node = e->node, .ms = e->ms };
	auto_free char *text = NULL;
	int lines = -3; /* without the diff's own header */

	for (const char *at = e->text; (at = strchr(at, '\n')); at++)
		lines++;
	text = buf_text("new file %s (%d lines)", e->more, lines);
	file.text = text;
	term_event(t->display, &file);
}

static bool is_verbose(const struct output *t)
{
	return t->opts->verbose || session_is_json(t->opts);
}

/* Not in the signal handler, because the next table would erase the line. */
static void answer_signal(struct output *t)
{
	if (!stop_signal || t->answered || t->session->hasty)
		return;
	t->answered = true;
	ask_lock();
	term_hide(t->display);
	fputs("\nhactl: finishing the current steps; press Ctrl-C again to stop now\n", stderr);
	ask_unlock();
}

static void show(void *ctx, const struct run_event *e)
{
	struct output *t = ctx;
	bool diff = e->type == RUN_DIFF;

	stop_check_time(); /* a quick run has no tick */
	answer_signal(t);
	log_event(t->log, e);
	if (t->session->hear) {
		t->session->hear(t->session->data, e);
		return;
	}
	ask_lock();
	if (diff && e->more && !is_verbose(t))
		show_new_file(t, e);
	else
		term_event(t->display,
			   &(struct term_event){
				   .kind = kind_of(e->type),
				   .phase = e->phase,
				   .node = e->node,
				   .step = e->step,
				   .title = e->title,
				   .code = e->code,
				   .text = e->text,
				   .more = diff ? NULL : e->more,
				   .mark = mark_of(e->state),
				   .state = e->type == RUN_STEP ? run_state_name(e->state) : NULL,
				   .ms = e->ms,
				   .step_ms = e->step_ms });
	ask_unlock();
}

static void tick(void *ctx)
{
	struct output *t = ctx;

	stop_check_time();
	answer_signal(t);
	ask_lock();
	term_tick(t->display);
	ask_unlock();
}

/* ---- the log ---- */

/* Returns the directory for logs and diagnostics of this cluster, ~/.local/state/hactl/NAME. The
 * caller frees it. */
static char *state_dir(const struct inventory *inv)
{
	const char *state = getenv("XDG_STATE_HOME");
	auto_free char *base = file_resolve(state && *state == '/' ? state : "~/.local/state",
					    NULL);

	return buf_text("%s/hactl/%s", base, inv->name);
}

int output_open_log(struct output *t, const struct inventory *inv, struct err *why, struct err *err)
{
	struct log_options o = {
		.file = t->opts->log_file,
		.command = t->session->command,
		.config = inv->path,
	};
	auto_free char *dir = NULL;

	t->dir = state_dir(inv);
	dir = buf_text("%s/log", t->dir);
	o.dir = dir;
	t->log = log_open(&o, why);
	if (t->log || !o.file)
		return 0;
	*err = *why;
	*why = (struct err)ERR_INIT;
	return -1;
}

/* ---- the display ---- */

static struct term *open_display(const struct output *t, const struct run *run, bool quiet)
{
	const char **rows = MUST(calloc(run->n + run->netcd + 1, sizeof(*rows)));
	struct term *display;

	for (size_t i = 0; i < run->n + run->netcd; i++)
		rows[i] = run->nodes[i].name;
	display = term_new(session_is_json(t->opts) && !quiet ? TERM_JSON :
			   quiet || log_on_terminal(t->log)   ? TERM_PLAIN :
								TERM_AUTO,
			   t->session->command, rows, t->opts->verbose);
	free(rows);
	return display;
}

static void warn_of_inventory(struct term *t, const struct session *s, const struct run *run)
{
	const struct inventory *inv = run->inv;
	const char *outdated = NULL;

	for (size_t i = 0; i < run->n; i++)
		if (s->removes && run->nodes[i].target && run->nodes[i].inv->control_plane)
			outdated = inventory_advice(inv);
	for (size_t i = 0; i < inv->warnings.n; i++)
		if (!outdated || !strstr(inv->warnings.v[i], outdated))
			term_event(t, &(struct term_event){ .kind = "warning",
							    .text = inv->warnings.v[i] });
}

static void warn_of_log(struct term *t, const struct err *why)
{
	auto_free char *text = buf_text(
		"this run is not logged: %s; use --log-file FILE for another place", why->msg);

	term_event(t, &(struct term_event){ .kind = "warning", .text = text });
}

static void warn_of_leftovers(const struct output *t)
{
	auto_free char *state = file_dir(t->dir);
	auto_strs struct strs files = STRS_INIT;

	leftovers_list(state, !t->opts->dry_run, &files);
	if (!files.n)
		return;
	auto_free char *list = strs_join(&files, "\n    "),
		       *text = buf_text(
			       "an earlier release has left Secrets or keys in these files; "
			       "delete them, or move them to your backups:\n    %s",
			       list);

	log_line(t->log, NULL, "warning: %s", text);
	term_event(t->display, &(struct term_event){ .kind = "warning", .text = text });
}

void output_follow(struct output *t, struct run *run, const struct err *no_log)
{
	t->display = open_display(t, run, t->session->quiet);
	if (!t->session->hear && !t->session->inventory)
		warn_of_inventory(t->display, t->session, run);
	if (no_log->msg && !t->session->quiet)
		warn_of_log(t->display, no_log);
	if (t->session->changes && !t->session->quiet && !t->session->hear)
		warn_of_leftovers(t);
	run->observer = (struct run_observer){ show, tick, t };
}

/* ---- the end ---- */

#define MAX_LOG (64 << 20)

void output_note(const struct output *t, const char *text)
{
	log_line(t->log, NULL, "%s", text);
	if (t->display)
		term_event(t->display, &(struct term_event){ .kind = "note", .text = text });
	else
		term_printf(stderr, "%s\n", text);
}

void output_save_reports(const struct output *t, struct run *run)
{
	auto_free char *path = NULL, *text = NULL;
	auto_buf struct buf log = BUF_INIT;
	auto_err struct err why = ERR_INIT, no_log = ERR_INIT;
	struct node_bundle_file more[] = { { "hactl.log", NULL }, { NULL, NULL } };
	bool written = false;
	char stamp[CLOCK_TEXT];

	path = buf_text("%s/bundle-%s.tar", t->dir, clock_stamp(time(NULL), stamp));
	if (log_path(t->log) && file_read(log_path(t->log), MAX_LOG, &log, &no_log) == 0)
		more[0].text = buf_str(&log);
	if (node_write_bundle(run, path, more[0].text ? more : NULL, &written, &why) == 0 &&
	    !written)
		return;
	file_keep_newest(t->dir, "bundle-[0-9]*.tar", LOG_KEPT);
	text = buf_text(written ? "saved diagnostics to %s" : "cannot save diagnostics: %s",
			written ? path : why.msg);
	output_note(t, text);
}

#define AFTER_APPLY "  hactl kubeconfig    give kubectl access to the cluster\n" \
		    "  hactl status        show its health\n"
#define WITHOUT_NETWORK \
	"  hactl apply         install one, after you have set networkPlugin in hactl.yaml\n" \
	"  hactl kubeconfig    give kubectl access to the cluster, to install another\n"

/* A network plugin that runs on other nodes needs a moment to reach a new one. */
static bool needs_network(const struct run *run)
{
	for (const struct node *n = run->nodes; n < run->nodes + run->n; n++)
		if (n->facts.cni && *n->facts.cni && n->facts.has_kubelet_conf)
			return false;
	return run->without_network;
}

static char *describe_cluster(const struct run *run)
{
	const struct inventory *inv = run->inv;
	size_t workers = inv->nnodes - inv->ncontrol_plane;
	int waiting = run->without_network;

	if (waiting)
		return buf_text("\nCluster %s is complete, but %d %s not Ready without a network "
				"plugin",
				inv->name, waiting, waiting == 1 ? "node is" : "nodes are");
	if (inv->hosted.config)
		return buf_text("\nCluster %s is ready: a hosted control plane, %zu worker%s",
				inv->name, workers, workers == 1 ? "" : "s");
	auto_free char *etcd = buf_text(", %zu etcd machine%s", inv->netcd,
					inv->netcd == 1 ? "" : "s");

	return buf_text("\nCluster %s is ready: %zu control-plane node%s, %zu worker%s%s",
			inv->name, inv->ncontrol_plane, inv->ncontrol_plane == 1 ? "" : "s",
			workers, workers == 1 ? "" : "s", inv->netcd ? etcd : "");
}

static char *summary_of(const struct output *t, const struct run *run)
{
	if (t->session->summary)
		return strdup(t->session->summary);
	if (t->session->completes && run->inv && run->changed && !run->unapplied)
		return describe_cluster(run);
	if (t->opts->dry_run)
		return strdup(run->would_change ?
				      "dry run: nothing was changed; repeat the command "
				      "without --dry-run to make the changes" :
				      "dry run: nothing to change");
	if (run->unapplied)
		return strdup(
			run->changed ?
				"done, but some settings in hactl.yaml were not applied" :
				"nothing changed; some settings in hactl.yaml were not applied");
	return strdup(run->changed ? "done" : "nothing to change");
}

static void log_result(struct log *log, int rc, const struct err *err, int64_t since_ms)
{
	log_line(log, NULL, "exit status %d after %.1f s%s%s", (int)err->kind,
		 (double)(clock_ms() - since_ms) / 1000, rc < 0 && err->msg ? ": " : "",
		 rc < 0 && err->msg ? err->msg : "");
}

static void show_result(const struct output *t, const struct run *run, int rc,
			const struct err *err, int64_t since_ms)
{
	auto_free char *summary = summary_of(t, run);
	const char *next = needs_network(run) ? WITHOUT_NETWORK : AFTER_APPLY;
	bool is_late = err->kind == ERR_INTERRUPTED && stop_out_of_time();

	term_result(t->display, &(struct term_result){
					.err = rc < 0 ? err : NULL,
					.reason = is_late ? "timeout" : NULL,
					.changed = run->changed,
					.would_change = run->would_change,
					.dry_run = t->opts->dry_run,
					.problems = (int)problem_count(run),
					.exit_status = (int)err->kind,
					.seconds = (double)(clock_ms() - since_ms) / 1000,
					.summary = summary,
					.next = t->session->completes && run->changed ? next : NULL,
					.log = log_path(t->log) });
}

void output_end(struct output *t, const struct run *run, int rc, const struct err *err,
		int64_t since_ms)
{
	bool json = session_is_json(t->opts), quiet = t->session->quiet;
	bool has_result = (rc < 0 && !t->session->is_part) || !quiet ||
			  (json && t->session->has_result);

	if (run->lock_lost)
		term_event(t->display,
			   &(struct term_event){
				   .kind = "warning",
				   .node = run->lock_lost,
				   .text = "lost the lock on this node before the run ended; "
					   "another run may have changed the cluster" });
	if (!t->display || (has_result && quiet && json)) {
		term_free(t->display);
		t->display = open_display(t, run, quiet && !json);
	}
	log_result(t->log, rc, err, since_ms);
	if (has_result)
		show_result(t, run, rc, err, since_ms);
	term_free(t->display);
	if (log_path(t->log) && !json &&
	    (t->opts->verbose || (rc < 0 && !quiet && err->kind != ERR_USAGE)))
		fprintf(stderr, "log: %s\n", log_path(t->log));
	log_close(t->log);
	free(t->dir);
}
