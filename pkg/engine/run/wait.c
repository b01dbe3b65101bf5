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

int run_retry(struct node *n, run_work *work, int usual_ms, struct err *err)
{
	struct clock_poll poll = run_poll(n->run, usual_ms, 500);

	while (work(n, err) < 0) {
		run_saw("%s", err->msg);
		if (!run_pause(n->run, &poll))
			return -1;
		err_clear(err);
	}
	return 0;
}
