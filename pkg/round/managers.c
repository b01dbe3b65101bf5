/* Waits until the controller manager and the scheduler do their work again. */
#define _GNU_SOURCE
#include <string.h>

#include "round/round.h"

#define ACTIVE_MS 20000 /* to take over the lease, which lasts 15 s, and is renewed every 2 s */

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

static bool is_server(const struct node *n)
{
	return node_is_seen(n) && n->inv->control_plane && n->facts.has_apiserver_manifest;
}

static int restart_kubelet(struct node *n, struct err *err)
{
	const struct remote_cmd cmd = { .script = "systemctl restart kubelet" };

	return remote_check(n->remote, &cmd, NULL, err);
}

/* Both end when they find no API. Then the kubelet waits for up to 5 minutes before it starts them
 * again, unless it was restarted itself. */
static int await_managers(struct node *all, struct err *err)
{
	if (work(all->run))
		return 0;
	if (run_stopped(all->run))
		return err_set(err, ERR_INTERRUPTED, "interrupted");
	if (run_each(all->run, is_server, 0, restart_kubelet, err) < 0)
		return -1;
	if (!work(all->run))
		run_warn(all, "the controller manager or the scheduler does not work yet; run "
			      "'hactl status'");
	return 0;
}

int round_wait_managers(struct run *r, struct err *err)
{
	static const struct step step = {
		.name = "managers",
		.doing = "waiting for the controller manager and the scheduler",
		.check = await_managers,
		.live = true,
	};

	return run_step(&r->all, &step, err);
}
