/* Waits until the controller manager and the scheduler do their work again. */
#include <string.h>

#include "round/round.h"
#include "run/script.h"

#define ACTIVE_MS 20000 /* to take over the lease, which lasts 15 s, and is renewed every 2 s */
#define RENEWAL_MS 10000
#define RENEWALS 4

/* Returns true once the lease is renewed. Clusters older than 1.20 have none. */
static bool is_active(struct run *r, const char *lease)
{
	struct clock_poll poll = run_poll(r, ACTIVE_MS, 500);
	auto_buf struct buf first = BUF_INIT;

	do {
		auto_err struct err ignored = ERR_INIT;
		auto_buf struct buf now = BUF_INIT;

		if (kube_lease(r->now->api, "kube-system", lease, &now, &ignored) < 0 || !now.len)
			return true;
		if (first.len && strcmp(buf_str(&first), buf_str(&now)))
			return true;
		if (!first.len)
			buf_puts(&first, buf_str(&now));
	} while (run_pause(r, &poll));
	return false;
}

static bool work(struct run *r)
{
	return is_active(r, "kube-controller-manager") && is_active(r, "kube-scheduler");
}

/* A leader that fails at its start has taken the lease, and may have renewed it once. */
static bool keeps_leading(struct run *r, const char *lease)
{
	struct clock_poll poll = run_poll(r, 3 * ACTIVE_MS, 500);
	auto_buf struct buf last = BUF_INIT;
	int64_t renewed_ms = 0;
	int renewals = 0;

	do {
		auto_err struct err ignored = ERR_INIT;
		auto_buf struct buf now = BUF_INIT;

		if (kube_lease(r->now->api, "kube-system", lease, &now, &ignored) < 0 || !now.len)
			return true;
		if (!strcmp(buf_str(&last), buf_str(&now)))
			continue;
		renewals = clock_ms() - renewed_ms < RENEWAL_MS ? renewals + 1 : 0;
		renewed_ms = clock_ms();
		buf_clear(&last);
		buf_puts(&last, buf_str(&now));
	} while (renewals < RENEWALS && run_pause(r, &poll));
	return renewals == RENEWALS || run_stopped(r);
}

const char *round_find_idle_manager(struct run *r)
{
	if (!keeps_leading(r, "kube-controller-manager"))
		return "kube-controller-manager";
	return is_active(r, "kube-scheduler") || run_stopped(r) ? NULL : "kube-scheduler";
}

static bool is_server(const struct node *n)
{
	return node_is_seen(n) && n->inv->control_plane && n->facts.has_apiserver_manifest;
}

STEP(wake, .name = "managers-wake", .doing = "restarting the kubelet",
     .action = "restart the kubelet", .apply = node_restart_kubelet);

static int look_managers(struct node *all, struct err *err)
{
	all->run->now->managers_work = work(all->run);
	return run_stopped(all->run) ? err_set(err, ERR_INTERRUPTED, "interrupted") : 0;
}

STEP(await, .name = "managers", .doing = "waiting for the controller manager and the scheduler",
     .check = look_managers);

/* Both end when they find no API. Then the kubelet waits for up to 5 minutes before it starts them
 * again, unless it was restarted itself. */
static int await_or_wake(struct run *r, struct err *err)
{
	if (await(&r->all, err) < 0)
		return -1;
	if (r->now->managers_work)
		return 0;
	if (run_each(r, is_server, 0, wake, err) < 0 || await(&r->all, err) < 0)
		return -1;
	if (!r->now->managers_work)
		run_warn(&r->all, "the controller manager or the scheduler does not work yet; run "
				  "'hactl status'");
	return 0;
}

int round_wait_managers(struct run *r, struct err *err)
{
	return run_live(r, await_or_wake, err);
}
