/* Runs kubeadm on a node: writes its output to a log, and reports its phases and errors. */
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/address.h"
#include "base/file.h"
#include "cause/cause.h"
#include "cluster/etcd.h"
#include "kubeadm/releases.h"
#include "preflight/preflight.h"
#include "run/job.h"
#include "run/script.h"
#include "steps/kubeadm.h"
#include "tmpl/tmpl.h"

#define GRACE_S 60 /* how long after its time limit the node ends kubeadm */
#define MAX_CAUSE 2000
#define SLOW_PROMOTION 60 /* tries; kubeadm makes two a second, for two minutes */
#define STUCK_PROMOTION 6

/* Collects kubeadm's output while it runs. */
struct listener {
	struct node *node;
	const char *step;
	FILE *log;
	char phase[32];
	struct buf cause; /* its error lines */
	char last[500];   /* the last line with text */
	const char *told; /* ID of the last cause that was reported while it waited */
	int promotions;   /* that etcd has refused */
	int refusals;     /* by the learner, in a row */
};

static FILE *open_log(struct node *n, struct err *err)
{
	FILE *log;
	int fd;
	auto_free char *path = buf_text("%s/%s.log", n->run->opt.log_dir, n->name);

	if (file_mkdirs(n->run->opt.log_dir, 0700, err) < 0)
		return NULL;
	fd = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC | O_NOFOLLOW, 0600);
	log = fd < 0 ? NULL : fdopen(fd, "a");
	if (!log)
		err_errno(err, "%s", path);
	free(n->log_path);
	n->log_path = TAKE(path);
	return log;
}

/* Reads the phase from lines such as "[control-plane] Using ...". */
static void note_phase(struct listener *l, const char *line)
{
	const char *close = line[0] == '[' ? strchr(line, ']') : NULL;
	char phase[sizeof(l->phase)];

	if (!close || close - line > (int)sizeof(phase) - 1 || !islower((unsigned char)line[1]))
		return;
	snprintf(phase, sizeof(phase), "%.*s", (int)(close - line - 1), line + 1);
	if (!strcmp(phase, l->phase))
		return;
	memcpy(l->phase, phase, sizeof(phase));
	run_progress(l->node, l->step, phase);
}

static bool is_error(const char *line)
{
	return !strncmp(line, "[ERROR ", 7) || !strncmp(line, "error", 5) ||
	       !strncmp(line, "Error", 5) || strstr(line, "] FATAL: ");
}

/* A registry that fails does so for each image. */
static bool repeats(const struct buf *cause, const char *line)
{
	static const char pull[] = "[ERROR ImagePull]";

	return strstr(buf_str(cause), strstr(line, pull) ? pull : line);
}

static void note_cause(struct listener *l, const char *line)
{
	bool details = l->cause.len && l->cause.data[l->cause.len - 1] == ':';

	while (isspace((unsigned char)*line))
		line++;
	if (!(details && *line == '-') && !is_error(line))
		return;
	if (l->cause.len + strlen(line) > MAX_CAUSE || repeats(&l->cause, line))
		return;
	buf_puts(&l->cause, l->cause.len ? "; " : "");
	cause_add_briefly(&l->cause, line);
}

/* An error can begin with any word, but this advice always follows it. */
static void note_unmarked_cause(struct listener *l, const char *line)
{
	if (!l->cause.len && strstr(line, "To see the stack trace"))
		buf_puts(&l->cause, l->last);
	if (*line)
		snprintf(l->last, sizeof(l->last), "%s", line);
}

/* kubeadm lists the members through whichever connects first, and a learner refuses that. With a
 * delay between the nodes, its own learner always does (kubernetes/kubeadm#3287). */
static void free_learner(struct listener *l, const char *line)
{
	if (!strstr(line, "/MemberList") || !strstr(line, "not supported for learner"))
		l->refusals = 0;
	else if (++l->refusals % STUCK_PROMOTION == 0 && cluster_promote_learner(l->node))
		fputs("# hactl has promoted the learner\n", l->log);
}

static void hear(void *ctx, const char *line)
{
	struct listener *l = ctx;

	fprintf(l->log, "%s\n", line);
	note_phase(l, line);
	note_cause(l, line);
	note_unmarked_cause(l, line);
	free_learner(l, line);
	if (strstr(line, "can only promote a learner") && ++l->promotions == SLOW_PROMOTION)
		run_warn(l->node, "kubeadm is waiting; likely cause: the node's etcd member has "
				  "not caught up with the leader; check the node's disk and the "
				  "network, unless etcd has gigabytes of data");
}

/* kubeadm waits for minutes, and does not print for what. */
static void tell_cause(void *ctx)
{
	struct listener *l = ctx;
	auto_cause struct cause c = CAUSE_INIT;

	if (node_find_lasting_cause(l->node, &c) == 0 && (!l->told || strcmp(l->told, c.id))) {
		run_warn(l->node, "kubeadm is waiting; likely cause: %s; %s", c.text, c.remedy);
		l->told = c.id;
	}
}

#define MARGIN_MS 60000 /* for the rest of kubeadm's work */

int steps_kubeadm_ms(const struct run *run)
{
	int least = run->kubeadm.patience_ms + 5 * MARGIN_MS, given = run->inv->timeouts.kubeadm_ms;

	return run->kubeadm.patience_ms > 4 * MARGIN_MS && given < least ? least : given;
}

int steps_silence_ms(const struct run *run)
{
	int least = run->kubeadm.patience_ms + MARGIN_MS, given = run->inv->timeouts.silence_ms;

	return run->kubeadm.patience_ms > 4 * MARGIN_MS && given < least ? least : given;
}

void steps_list_ignored(const struct node *n, struct strs *out)
{
	const struct strs *given = &n->run->inv->kubeadm.ignore_preflight_errors;
	auto_free char *etcd = kubeadm_path_check("DirAvailable", node_plane(n)->etcd_dir);

	for (size_t i = 0; i < given->n; i++)
		strs_add(out, given->v[i]);
	if (strs_has(out, "all"))
		return;               /* kubeadm refuses names beside it */
	if (n->facts.etcd_disk_empty) /* a separate disk, as etcd's documentation recommends */
		strs_add(out, etcd);
	if (n->facts.external_ca) {
		strs_add(out, "FileAvailable--etc-kubernetes-kubelet.conf");
		strs_add(out, "FileAvailable--etc-kubernetes-pki-ca.crt");
	}
	if (n->facts.swaps && n->run->kubeadm.swap && !strs_has(out, "Swap"))
		strs_add(out, "Swap"); /* older kubeadms refuse it in any case */
}

/* Of what the kubeadm file ignores, only the check of the machine is meant for upgrades, too. */
char *steps_upgrade_ignores(const struct node *n)
{
	auto_strs struct strs list = STRS_INIT, all = STRS_INIT;

	steps_list_ignored(n, &list);
	kubeadm_ignored(n->run->documents, &list, &all);
	if (!strs_has(&list, "all") &&
	    (strs_has(&all, "all") || strs_has(&all, "SystemVerification")))
		strs_add(&list, "SystemVerification");
	return strs_join(&list, ",");
}

/* Writes kubeadm's configuration to the node. kubeadm-run.sh removes it if it has a token. */
static int put_config(struct node *n, const char *path, const struct buf *config, struct err *err)
{
	const struct remote_file file = { path, buf_str(config), config->len, 0600 };

	return remote_put(n->remote, &file, 1, NULL, err);
}

/* Adds "; likely cause: ..." if the diagnostics show one. Call this right after the failure. */
static void add_cause(struct node *n, struct buf *text)
{
	auto_cause struct cause c = CAUSE_INIT;

	if (node_find_cause(n, NODE_CAUSE_MS, &c) == 0)
		buf_printf(text, "; likely cause: %s; %s", c.text, c.remedy);
}

static int explain(struct node *n, const char *verb, int status, const struct listener *l,
		   struct err *err)
{
	auto_buf struct buf cause = BUF_INIT;

	add_cause(n, &cause);
	return err_set(err, ERR_REMOTE, "kubeadm %s failed%s; kubeadm (status %d): %s; log: %s",
		       verb, buf_str(&cause), status,
		       l->cause.len ? buf_str(&l->cause) : "no reason given", n->log_path);
}

/* Replaces err, which is only the timeout, with the full message. */
static int explain_late(struct node *n, const char *verb, const struct remote_result *res,
			const struct listener *l, struct err *err)
{
	bool silent = res->late == REMOTE_TOO_SILENT;
	auto_buf struct buf cause = BUF_INIT;

	err_clear(err);
	add_cause(n, &cause);
	return err_set(err, ERR_REMOTE,
		       "kubeadm %s %s %d s (timeouts.%s)%s%s%s; kubeadm: %s; it keeps running on "
		       "the node, and the next run waits for it; log: %s",
		       verb, silent ? "printed nothing for" : "did not finish within",
		       (silent ? steps_silence_ms(n->run) : steps_kubeadm_ms(n->run)) / 1000,
		       silent ? "silence" : "kubeadm", *l->phase ? ", in phase " : "", l->phase,
		       buf_str(&cause), l->cause.len ? buf_str(&l->cause) : "no reason given",
		       n->log_path);
}

/* Reports how kubeadm ended. rc is 0 if it finished. If it is still running, it needs the token. */
static int tell_end(struct node *n, const char *verb, int rc, const struct remote_result *res,
		    const struct listener *l, struct err *err)
{
	bool left = rc < 0 && !n->again &&
		    (err->kind == ERR_INTERRUPTED || err->kind == ERR_CONNECT);

	if (left || (rc < 0 && res->late))
		n->run->now->token_used = true;
	if (left)
		return err_wrap(
			err, "kubeadm %s keeps running on the node, and the next run waits for it",
			verb);
	if (rc < 0 && res->late)
		return explain_late(n, verb, res, l, err);
	if (rc < 0)
		return err_wrap(err, "kubeadm %s", verb);
	return res->status ? explain(n, verb, res->status, l, err) : 0;
}

char *steps_node_ip(const struct node *n)
{
	const char *first = n->address ? n->address : n->inv->address;
	const char *second = strchr(run_plane(n->run)->service_subnet, ',') ?
				     preflight_second_address(n, first) :
				     NULL;

	return buf_text("%s%s%s", first, second ? "," : "", second ? second : "");
}

const char *steps_patches(const struct node *n)
{
	bool reads = releases_get(n->run->opt.upgrade.version)->api >= KUBEADM_V1BETA3;

	return (reads ? run_patches(n, false) : NULL) ?: "";
}

static int run_job(struct listener *l, const char *verb, const char *part, const char *config,
		   struct err *err)
{
	struct node *n = l->node;
	const struct run *r = n->run;
	auto_free char *ignored = steps_upgrade_ignores(n),
		       *limit = buf_text("%d", steps_kubeadm_ms(r) / 1000 + GRACE_S),
		       *what = buf_text("kubeadm %s", verb),
		       *script = node_script(n, tmpl_text("kubeadm-run.sh"));
	const struct remote_var vars[] = {
		{ "verb", verb },
		{ "part", part },
		{ "config", config },
		{ "limit", limit },
		{ "version", r->opt.upgrade.version ? r->opt.upgrade.version : "" },
		{ "ignored", ignored },
		{ "patches", steps_patches(n) },
		{ "external_ca", n->facts.external_ca ? "yes" : "" },
		{ "endpoint", inventory_inside(r->inv).host ? inventory_inside(r->inv).host : "" },
		{ NULL, NULL },
	};
	const struct node_job job = {
		.name = "kubeadm",
		.what = what,
		.cmd = { .script = script,
			 .name = "kubeadm-run.sh",
			 .vars = vars,
			 .timeout_ms = steps_kubeadm_ms(r),
			 .silence_ms = steps_silence_ms(r) },
		.appends = !strcmp(part, "etcd"),
		.once = true, /* steps_settle() deals with what an earlier one has left */
		.on_line = hear,
		.on_quiet = tell_cause,
		.ctx = l,
	};
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	int rc = node_run_job(n, &job, &res, err);

	fflush(l->log);
	return tell_end(n, verb, rc, &res, l, err);
}

int steps_run_kubeadm(struct node *n, const char *step, const char *verb, const char *part,
		      const struct buf *config, struct err *err)
{
	const char *path = strcmp(verb, "init") ? STEPS_JOIN_CONFIG : STEPS_INIT_CONFIG;
	struct listener l = { .node = n, .step = step, .log = open_log(n, err) };
	int rc;

	if (!l.log)
		return -1;
	n->is_new |= config != NULL;
	fprintf(l.log, "# kubeadm %s\n", verb);
	if (config && put_config(n, path, config, err) < 0)
		rc = err_wrap(err, "kubeadm %s", verb);
	else
		rc = run_job(&l, verb, part, path, err);
	fclose(l.log);
	buf_release(&l.cause);
	return rc;
}
