/* Hands the VIP over before planned work, and lets the node take it again. */
#include <string.h>

#include "vip/vip.h"

#define MOVE_MS 10000 /* for another node to take over */
#define ANSWER_MS 1000
#define PING_MS 32000 /* client-go pings after 30 s of silence, and the new holder resets it */
/* If hactl cannot start keepalived again, a timer on the node does. */
#define TIMER "1800"

static int check_vip(struct node *n, struct err *err)
{
	int holds = vip_ask_holds(n, err);

	if (holds < 0)
		return -1;
	return run_done_if(!holds, "the node holds the VIP");
}

/* The former holder resets its connections, unless its kernel lacks CONFIG_INET_DIAG_DESTROY. An
 * idle kube-proxy would then miss that this API server leaves the Service kubernetes. */
static int await_clients(struct node *n, struct err *err)
{
	const char *vip = n->run->inv->vip.address;
	auto_free char *source = buf_text(strchr(vip, ':') ? "[%s]" : "%s", vip);
	const struct remote_var vars[] = { { "source", source }, { NULL, NULL } };
	const struct remote_cmd cmd = {
		.script = "ss -Htn state established src \"$source\" 2>/dev/null | head -n 1",
		.name = "connections to the VIP",
		.vars = vars,
	};
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	struct clock_poll poll = clock_poll_start(PING_MS, 1000);

	if (remote_check(n->remote, &cmd, &res, err) < 0)
		return -1;
	if (!res.out.len)
		return 0;
	run_note(n, "has not reset its connections to the VIP; giving clients %d s to notice",
		 PING_MS / 1000);
	RUN_AWAIT(n->run, &poll, false);
	return 0;
}

/* With proxies, the run's own client does not use it. */
static int ask_vip(const struct run *r, struct err *err)
{
	if (!run_has_proxies(r))
		return kube_healthy(r->now->api, ANSWER_MS, err);
	auto_kube struct kube *k = kube_open_at(r->now->api, r->inv->vip.address,
						r->inv->endpoint_port);

	return kube_healthy(k, ANSWER_MS, err);
}

static int move_vip(struct node *n, struct err *err)
{
	static const char script[] = "systemctl stop hactl-keepalived.timer "
				     "hactl-maintenance-vip.timer 2>/dev/null\n"
				     /* or systemd-run refuses the name */
				     "systemctl reset-failed hactl-keepalived.service 2>/dev/null\n"
				     "systemd-run -q --unit=hactl-keepalived --on-active=" TIMER
				     " systemctl start keepalived || exit\n"
				     "systemctl stop keepalived\n";
	struct clock_poll poll = run_poll(n->run, MOVE_MS, 100);
	const struct remote_cmd cmd = { .script = script };

	if (remote_check(n->remote, &cmd, NULL, err) < 0)
		return -1;
	if (RUN_RETRY(n->run, &poll, ask_vip(n->run, err), err) < 0)
		return err_wrap(err, "no other node has taken the VIP %s",
				n->run->inv->vip.address);
	return run_has_proxies(n->run) ? 0 : await_clients(n, err);
}

static int check_keepalived(struct node *n, struct err *err)
{
	const struct remote_cmd cmd = { .script = "systemctl -q is-active keepalived || echo no" };
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	if (remote_check(n->remote, &cmd, &res, err) < 0)
		return -1;
	return run_done_if(!res.out.len, "keepalived is not running, or gives way");
}

static int start_keepalived(struct node *n, struct err *err)
{
	const struct remote_cmd cmd = { .script = "systemctl stop hactl-keepalived.timer "
						  "2>/dev/null; systemctl start keepalived" };

	return remote_check(n->remote, &cmd, NULL, err);
}

int vip_yield(struct node *n, bool is_repeat, struct err *err)
{
	const struct step step = {
		.name = "yield-vip",
		.doing = "handing over the VIP",
		.action = "hand over the VIP",
		.done = "handed over the VIP",
		.check = check_vip,
		.apply = move_vip,
		.live = is_repeat,
	};

	if (n->run->inv->ncontrol_plane == 1 && !n->rests && !n->leaving)
		return 0; /* no other node could take it */
	return n->inv->control_plane && run_has_vip(n->run) ? run_step(n, &step, err) : 0;
}

int vip_claim(struct node *n, struct err *err)
{
	static const struct step step = {
		.name = "keepalived-start",
		.doing = "starting keepalived",
		.action = "start keepalived",
		.check = check_keepalived,
		.apply = start_keepalived,
		.cleanup = true,
	};

	return run_has_vip(n->run) ? run_step(n, &step, err) : 0;
}
