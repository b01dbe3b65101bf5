/* What the hosts' maintenance does for hosted clusters. */
#ifndef STATUS_JOBS_H
#define STATUS_JOBS_H

#include "status/status.h"
#include "units/maintenance.h"

/* One task of one host for one hosted cluster. */
struct status_job {
	const struct node *host;
	const char *guest;
	enum maintenance_task task;
	struct maintenance_result result;
	bool is_overdue;
};
typedef void status_job_visit(void *ctx, const struct status_job *job);
/* Visits those of a hosted cluster, or all of a management cluster. */
void status_each_job(const struct status *st, status_job_visit *visit, void *ctx);

/* Returns when a host last saved a snapshot of it, since 1970: 0 if none has, and -1 if none will.
 */
int64_t status_last_snapshot(const struct status *st, const char *guest);

void status_judge_jobs(struct status *st);

#endif
