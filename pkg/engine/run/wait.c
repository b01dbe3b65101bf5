#include "run/wait.h"

#include "run/run.h"

bool run_stopped(const struct run *r)
{
	return r->stop && *r->stop;
}

struct clock_poll run_poll(const struct run *r, int usual_ms, int max_ms)
{
	return clock_poll_start(r->opt.patience_ms ? r->opt.patience_ms : usual_ms, max_ms);
}

struct clock_poll run_long_poll(const struct run *r, int usual_ms, int max_ms)
{
	return r->dry_run ? (struct clock_poll){ 0 } : run_poll(r, usual_ms, max_ms);
}

struct clock_poll run_guard_poll(const struct run *r, int usual_ms, int dry_ms, int max_ms)
{
	return run_poll(r, r->dry_run ? dry_ms : usual_ms, max_ms);
}

bool run_pause_after(const struct run *r, struct clock_poll *poll, struct err *err)
{
	run_saw("%s", err->msg);
	bool has_time = run_pause(r, poll);

	run_saw("%s", ""); /* or the error of a later wait would quote it */
	if (has_time)
		err_clear(err);
	return has_time;
}
