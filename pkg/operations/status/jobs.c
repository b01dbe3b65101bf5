/* What the hosts' maintenance does for hosted clusters, in the status of either. */
#include "status/jobs.h"

#include <string.h>

static void visit_guest(const struct status *st, const char *guest, status_job_visit *visit,
			void *ctx)
{
	const struct run *hosts = run_machines(st->run);
	struct status_job job = { .guest = guest };

	for (job.host = hosts->nodes; job.host < hosts->nodes + hosts->n; job.host++)
		for (job.task = 0; job.task < MAINTENANCE_TASKS && job.host->remote; job.task++)
			if (maintenance_read_hosted(job.host, job.task, guest, &job.result,
						    &job.is_overdue))
				visit(ctx, &job);
}

void status_each_job(const struct status *st, status_job_visit *visit, void *ctx)
{
	auto_strs struct strs guests = STRS_INIT;

	if (st->run->hosted)
		strs_add(&guests, st->run->hosted->name);
	else
		hosted_list_names(st->run, &guests);
	for (size_t i = 0; i < guests.n; i++)
		visit_guest(st, guests.v[i], visit, ctx);
}

struct newest {
	const char *guest;
	int64_t time;
};

static void note_snapshot(void *ctx, const struct status_job *job)
{
	struct newest *newest = ctx;

	if (job->task == MAINTENANCE_SAVE && !strcmp(job->guest, newest->guest) &&
	    job->result.success > newest->time)
		newest->time = job->result.success;
}

int64_t status_last_snapshot(const struct status *st, const char *guest)
{
	struct newest newest = { guest, -1 };

	status_each_job(st, note_snapshot, &newest);
	return newest.time;
}

static void judge_job(void *ctx, const struct status_job *job)
{
	const struct status *st = ctx;
	const struct maintenance_result *r = &job->result;
	auto_free char *option = st->run->hosted ? buf_text(" -c %s", st->inv->hosted.config) :
						   strs_copy("");
	auto_free char *waits = buf_text("waits for %.400s", r->waits_for ?: "");

	if (r->error || job->is_overdue)
		RISK(&st->run->all, "hosted-maintenance-fails",
		     "maintenance (%s) of the hosted cluster %s on %s: %.420s\n"
		     "fix that cause, and run 'hactl maintenance%s' to try again",
		     r->task, job->guest, job->host->name,
		     job->is_overdue && r->waits_for ? waits :
		     r->error                        ?:
						       "it is overdue",
		     option);
}

static void judge_snapshots(const struct status *st)
{
	const char *file = st->inv->hosted.config;
	auto_free char *advice = buf_text("check that %s does not turn maintenance.snapshots off, "
					  "and run 'hactl apply -c %s'",
					  file, file);

	if (status_last_snapshot(st, st->run->hosted->name) < 0)
		RISK(&st->run->all, "hosted-snapshots-off",
		     "the hosts save no snapshots of this cluster\n%s",
		     run_plane(st->run->hosts)->external_etcd ?
			     "run 'hactl etcd snapshot' from a timer" :
			     advice);
}

void status_judge_jobs(struct status *st)
{
	status_each_job(st, judge_job, st);
	if (st->run->hosted)
		judge_snapshots(st);
}
