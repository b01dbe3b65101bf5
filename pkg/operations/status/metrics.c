/* The status in Prometheus's text format. */
#include "status/metrics.h"

#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>

#include "kube/client.h"
#include "status/jobs.h"
#include "run/stamp.h"
#include "status/status.h"
#include "units/maintenance.h"

#define NO_SAMPLE INT64_MIN
#define LABELS_MAX 3

struct writer {
	const struct status *st;
	const struct metric *metric;
	bool with_cluster;
	FILE *out;
};

struct metric {
	const char *name, *help;
	const char *labels[LABELS_MAX + 1];
	bool (*exists)(const struct status *st); /* NULL if it always does */
	/* One of these: */
	int64_t (*of_cluster)(const struct status *st);
	int64_t (*of_node)(const struct status_node *n);
	void (*put_samples)(const struct writer *w);
};

/* Control characters cannot be in a label, so none are printed. */
static void put_label(FILE *out, bool is_first, const char *name, const char *value)
{
	fprintf(out, "%c%s=\"", is_first ? '{' : ',', name);
	for (const char *c = value; *c; c++) {
		if (*c == '\\' || *c == '"')
			fputc('\\', out);
		fputc((unsigned char)*c < ' ' || *c == 0x7f ? '?' : *c, out);
	}
	fputc('"', out);
}

#define LABELS(...) ((const char *const[]){ __VA_ARGS__, NULL })

static void put_sample(const struct writer *w, const char *const *labels, int64_t value)
{
	if (value == NO_SAMPLE)
		return;
	fputs(w->metric->name, w->out);
	if (w->with_cluster)
		put_label(w->out, true, "cluster", w->st->inv->name);
	for (int i = 0; labels[i]; i++)
		put_label(w->out, !i && !w->with_cluster, w->metric->labels[i], labels[i]);
	fprintf(w->out, "%s %" PRId64 "\n", w->with_cluster || *labels ? "}" : "", value);
}

/* ---- values ---- */

static void put_info(const struct writer *w)
{
	put_sample(w, LABELS(w->st->inv->name, w->st->inv->endpoint), 1);
}

/* Prometheus refuses a second line with the same labels. */
static bool is_repeated(const struct problem *first, const struct problem *p)
{
	for (const struct problem *q = first; q < p; q++)
		if (q->node == p->node && q->risk == p->risk && !strcmp(q->code, p->code))
			return true;
	return false;
}

static void put_problems(const struct writer *w)
{
	const struct cluster *now = w->st->run->now;

	for (size_t i = 0; i < now->nproblems; i++) {
		const struct problem *p = &now->problems[i];

		if (!is_repeated(now->problems, p))
			put_sample(w, LABELS(p->code, p->node->name ?: "", p->risk ? "1" : "0"), 1);
	}
}

static void put_guests(const struct writer *w)
{
	const struct facts_cert *own = status_first_hosted(w->st);
	const json_t *guest;

	if (own)
		put_sample(w, LABELS(w->st->inv->name), own->expires);
	JSON_EACH(guest, w->st->guests) {
		int64_t expires = json_integer_value(json_object_get(guest, "expiresSeconds"));

		put_sample(w, LABELS(kube_text(guest, "name")), expires ?: NO_SAMPLE);
	}
}

static void put_tasks(const struct writer *w, bool successes)
{
	struct maintenance_result r;

	for (const struct status_node *n = w->st->nodes; n < w->st->nodes + w->st->n; n++)
		for (enum maintenance_task t = 0;
		     t < MAINTENANCE_TASKS && n->ssh.answer == STATUS_OK; t++)
			if (maintenance_read_result(n->node, t, &r))
				put_sample(w, LABELS(n->inv->name, r.task),
					   successes ?
						   r.success :
						   r.error || maintenance_is_overdue(n->node, t));
}

static void put_job(const struct writer *w, const struct status_job *job, int64_t value)
{
	auto_free char *task = buf_text("%s.%s", job->result.task, job->guest);

	put_sample(w, LABELS(job->host->name, w->st->run->hosted ? job->result.task : task), value);
}

static void put_job_success(void *w, const struct status_job *job)
{
	put_job(w, job, job->result.success);
}

static void put_job_failure(void *w, const struct status_job *job)
{
	put_job(w, job, job->result.error || job->is_overdue);
}

static void put_successes(const struct writer *w)
{
	put_tasks(w, true);
	status_each_job(w->st, put_job_success, (void *)w);
}

static void put_failures(const struct writer *w)
{
	put_tasks(w, false);
	status_each_job(w->st, put_job_failure, (void *)w);
}

static bool has_maintenance(const struct status *st)
{
	return inventory_maintains(st->inv) || st->run->hosted;
}

static int64_t reachable(const struct status *st)
{
	return !status_is_silent(st);
}

static int64_t healthy(const struct status *st)
{
	return !problem_count(st->run);
}

static int64_t endpoint_up(const struct status *st)
{
	return st->endpoint.answer == STATUS_OK;
}

static int64_t readiness_known(const struct status *st)
{
	return st->listed_known;
}

/* If the API answers, members that hactl does not reach have a quorum. */
static int64_t etcd_known(const struct status *st)
{
	return st->etcd.voting && (status_survives(st) >= 0 || !endpoint_up(st));
}

static int64_t etcd_members(const struct status *st)
{
	return st->etcd.voting;
}

static int64_t etcd_members_up(const struct status *st)
{
	return st->etcd.running;
}

static int64_t etcd_survives(const struct status *st)
{
	return status_survives(st);
}

static int64_t etcd_endpoints(const struct status *st)
{
	return (int64_t)st->external.n;
}

static int64_t etcd_endpoints_up(const struct status *st)
{
	return st->external.running;
}

/* Cron jobs that fail are seldom noticed. */
static int64_t snapshot_time(const struct status *st)
{
	auto_free char *path = run_find_stamp(st->run);
	struct stat stamp;

	return stat(path, &stamp) < 0 ? NO_SAMPLE : stamp.st_mtime;
}

static int64_t node_reachable(const struct status_node *n)
{
	return n->ssh.answer == STATUS_OK;
}

static int64_t node_ready(const struct status_node *n)
{
	return n->listed && !n->not_ready;
}

static int64_t node_holds_vip(const struct status_node *n)
{
	return n->inv->control_plane ? n->holds_vip : NO_SAMPLE;
}

static int64_t node_etcd_size(const struct status_node *n)
{
	return n->etcd_reply.answer == STATUS_OK ? n->etcd.db_size : NO_SAMPLE;
}

static int64_t node_etcd_quota(const struct status_node *n)
{
	return n->etcd_reply.answer == STATUS_OK ? cluster_etcd_quota(n->node) : NO_SAMPLE;
}

static int64_t node_expiry(const struct status_node *n)
{
	const struct facts_cert *c = status_first_cert(n);

	return c ? c->expires : NO_SAMPLE;
}

static bool has_members(const struct status *st)
{
	return st->etcd.voting || run_has_members(st->run);
}

static bool has_endpoints(const struct status *st)
{
	return st->external.checked;
}

static bool has_snapshot(const struct status *st)
{
	return snapshot_time(st) != NO_SAMPLE;
}

/* ---- the table ---- */

static const struct metric metrics[] = {
	{ .name = "hactl_cluster_info",
	  .labels = { "name", "endpoint" },
	  .put_samples = put_info,
	  .help = "Always 1. The labels have the cluster's name and endpoint." },
	{ .name = "hactl_cluster_reachable",
	  .of_cluster = reachable,
	  .help = "Whether a node or the endpoint answers. If 0, the cluster is down, or this "
		  "machine cannot connect to it." },
	{ .name = "hactl_healthy",
	  .of_cluster = healthy,
	  .help = "Whether hactl status reports no problem." },
	{ .name = "hactl_endpoint_up",
	  .of_cluster = endpoint_up,
	  .help = "Whether the API answers at the endpoint." },
	{ .name = "hactl_problem",
	  .labels = { "code", "node", "risk" },
	  .put_samples = put_problems,
	  .help = "A problem (risk=\"0\") or a risk (risk=\"1\") that hactl status reports." },
	{ .name = "hactl_node_reachable",
	  .labels = { "node" },
	  .of_node = node_reachable,
	  .help = "Whether the node reports its state over SSH. If 0, its hactl_vip_held means "
		  "unknown." },
	{ .name = "hactl_node_ready",
	  .labels = { "node" },
	  .of_node = node_ready,
	  .help = "Whether the API lists the node as Ready." },
	{ .name = "hactl_node_ready_known",
	  .of_cluster = readiness_known,
	  .help = "Whether the API has listed the nodes. If 0, hactl_node_ready means unknown." },
	{ .name = "hactl_vip_held",
	  .labels = { "node" },
	  .of_node = node_holds_vip,
	  .help = "Whether the node has the virtual IP." },
	{ .name = "hactl_etcd_members",
	  .exists = has_members,
	  .of_cluster = etcd_members,
	  .help = "Number of voting members." },
	{ .name = "hactl_etcd_members_up",
	  .exists = has_members,
	  .of_cluster = etcd_members_up,
	  .help = "Number of voting members that answer." },
	{ .name = "hactl_etcd_survives",
	  .exists = has_members,
	  .of_cluster = etcd_survives,
	  .help = "How many more etcd members may fail; -1 without a quorum, or if unknown." },
	{ .name = "hactl_etcd_survives_known",
	  .exists = has_members,
	  .of_cluster = etcd_known,
	  .help = "Whether hactl has found the state of the quorum. If 0, hactl_etcd_survives "
		  "means unknown." },
	{ .name = "hactl_etcd_size_bytes",
	  .labels = { "node" },
	  .exists = has_members,
	  .of_node = node_etcd_size,
	  .help = "Size of the member's database." },
	{ .name = "hactl_etcd_quota_bytes",
	  .labels = { "node" },
	  .exists = has_members,
	  .of_node = node_etcd_quota,
	  .help = "Size at which the member stops accepting writes." },
	{ .name = "hactl_etcd_endpoints",
	  .exists = has_endpoints,
	  .of_cluster = etcd_endpoints,
	  .help = "Number of endpoints of the external etcd." },
	{ .name = "hactl_etcd_endpoints_up",
	  .exists = has_endpoints,
	  .of_cluster = etcd_endpoints_up,
	  .help = "Number of endpoints that answer and have a leader." },
	{ .name = "hactl_etcd_snapshot_seconds",
	  .exists = has_snapshot,
	  .of_cluster = snapshot_time,
	  .help = "When this user last ran hactl etcd snapshot, in seconds since 1970." },
	{ .name = "hactl_maintenance_success_seconds",
	  .labels = { "node", "task" },
	  .exists = has_maintenance,
	  .put_samples = put_successes,
	  .help = "When the task last succeeded on the node, in seconds since 1970; 0 if it never "
		  "has. The tasks are certificates, etcd, snapshots and copy; a management "
		  "cluster also has snapshots.NAME and certificates.NAME for each hosted one." },
	{ .name = "hactl_maintenance_failing",
	  .labels = { "node", "task" },
	  .exists = has_maintenance,
	  .put_samples = put_failures,
	  .help = "Whether the task's last attempt has failed, or its next success is overdue." },
	{ .name = "hactl_certificate_expiry_seconds",
	  .labels = { "node" },
	  .of_node = node_expiry,
	  .help = "When the node's first certificate expires, in seconds since 1970." },
	{ .name = "hactl_hosted_certificate_expiry_seconds",
	  .labels = { "hosted" },
	  .put_samples = put_guests,
	  .help = "When the hosted cluster's first certificate expires, in seconds since 1970." },
	{ .name = NULL },
};

static void put_metric(const struct writer *w)
{
	const struct metric *m = w->metric;
	const struct status *st = w->st;

	fprintf(w->out, "# HELP %s %s\n# TYPE %s gauge\n", m->name, m->help, m->name);
	if (m->put_samples)
		m->put_samples(w);
	if (m->of_cluster)
		put_sample(w, LABELS(NULL), m->of_cluster(st));
	for (size_t i = 0; m->of_node && i < st->n; i++)
		put_sample(w, LABELS(st->nodes[i].inv->name), m->of_node(&st->nodes[i]));
}

void status_write_metrics(const struct status *st, bool with_cluster, FILE *out)
{
	for (const struct metric *m = metrics; m->name; m++)
		if (!m->exists || m->exists(st))
			put_metric(&(struct writer){ st, m, with_cluster, out });
	fflush(out);
}

void status_metrics_markdown(FILE *out)
{
	fputs("| metric | labels | meaning |\n|---|---|---|\n", out);
	for (const struct metric *m = metrics; m->name; m++) {
		fprintf(out, "| `%s` |", m->name);
		for (int i = 0; m->labels[i]; i++)
			fprintf(out, "%s `%s`", i ? "," : "", m->labels[i]);
		fprintf(out, " | %s |\n", m->help);
	}
}
