#include "restart/restart.h"

#include <string.h>

#include "run/connect.h"
#include "run/job.h"
#include "run/lock.h"
#include "run/script.h"
#include "tmpl/tmpl.h"

#define ETCD_MS (5 * 60 * 1000)
#define BOOT_MS (15 * 60 * 1000)

static int restart_pods(struct node *n, struct err *err)
{
	return round_restart_pods(n, ROUND_ALL_PODS, false, err);
}

int restart_programs(struct node *n, struct err *err)
{
	static const struct step pods = {
		.name = "restart-pods",
		.doing = "restarting the control plane",
		.action = "restart the control plane",
		.done = "restarted the control plane",
		.apply = restart_pods,
	};
	static const struct step kubelet = {
		.name = "restart-kubelet",
		.doing = "restarting the kubelet",
		.action = "restart the kubelet",
		.done = "restarted the kubelet",
		.apply = node_restart_kubelet,
	};

	return run_step(n, run_is_core(n) ? &pods : &kubelet, err);
}

/* ---- the machine ---- */

/* Two boots differ in the kernel's ID or, in a container, in the start of process 1. */
static int read_boot(struct node *n, struct buf *out, struct err *err)
{
	static const char script[] =
		"cat /proc/sys/kernel/random/boot_id; cut -d ' ' -f 22 /proc/1/stat";
	const struct remote_cmd cmd = { .script = script };
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	buf_clear(out);
	if (remote_check(n->remote, &cmd, &res, err) < 0)
		return -1;
	buf_puts(out, buf_str(&res.out));
	return 0;
}

/* Returns true once the node has booted and accepts a session. */
static bool is_back(struct node *n, const struct buf *before, struct err *err)
{
	auto_buf struct buf now = BUF_INIT;

	err_clear(err);
	return node_renew(n, err) == 0 && read_boot(n, &now, err) == 0 &&
	       strcmp(buf_str(&now), buf_str(before));
}

static int start_etcd(struct node *n, struct err *err)
{
	auto_free char *script = node_script(n, "start_etcd_alone || :\n");
	const struct remote_cmd cmd = {
		.script = script, .name = "start etcd", .timeout_ms = ETCD_MS, .survives = true
	};

	return n->inv->control_plane ? remote_check(n->remote, &cmd, NULL, err) : 0;
}

static int reboot(struct node *n, struct err *err)
{
	static const char booted[] = "s=$(($(sed -n 's/^btime //p' /proc/stat) + $(cut -d ' ' -f "
				     "22 /proc/1/stat) / $(getconf CLK_TCK))) || exit\n"
				     "TZ=UTC0 date -d \"@$s\" +%Y-%m-%dT%H:%M:%SZ";
	/* The API server gets its 3 s while etcd still runs, also where keepalived has stopped: see
	 * end_api in check_apiserver.sh. The last pause lets this command finish first. */
	auto_free char *script = node_script(n,
					     "(pod_signal TERM kube-apiserver && sleep 2; sleep 1; "
					     "systemctl reboot) >/dev/null 2>&1 &");
	const struct remote_cmd cmd = { .script = script, .name = "reboot" };
	struct clock_poll poll = run_poll(n->run, BOOT_MS, 1000);
	auto_buf struct buf before = BUF_INIT;

	if (read_boot(n, &before, err) < 0)
		return -1;
	run_lock_leave(n);
	if (remote_check(n->remote, &cmd, NULL, err) < 0)
		return -1;
	if (!RUN_AWAIT(n->run, &poll, is_back(n, &before, err))) {
		if (run_stopped(n->run)) {
			err_clear(err);
			return err_set(err, ERR_INTERRUPTED,
				       "interrupted while the machine was rebooting");
		}
		if (err->msg)
			return err_wrap(err, "the machine did not come back after its reboot");
		return err_set(err, ERR_CONNECT, "the machine did not reboot");
	}
	run_lock_again(n);
	if (start_etcd(n, err) < 0)
		return -1;
	return node_note_start(n, booted, err);
}

static int run_command(struct node *n, struct err *err)
{
	const struct remote_var vars[] = { { "command", n->run->opt.exec }, { NULL, NULL } };
	const struct node_job job = {
		.name = "exec",
		.what = "the command",
		.cmd = { .script = tmpl_text("restart-exec.sh"),
			 .name = "restart-exec.sh",
			 .vars = vars,
			 .timeout_ms = n->run->inv->timeouts.install_ms,
			 .private = true },
	};

	n->stale = true;
	return node_job(n, &job, err);
}

STEP(execute, .name = "exec", .doing = "running the command", .action = "run the command",
     .done = "ran the command", .apply = run_command);

int restart_machine(struct node *n, struct err *err)
{
	static const struct step step = {
		.name = "reboot",
		.doing = "rebooting",
		.action = "reboot",
		.done = "rebooted",
		.apply = reboot,
	};

	if (round_yield_vip(n, err) < 0 || (n->run->opt.exec && execute(n, err) < 0))
		return -1;
	return run_step(n, &step, err);
}

int restart_check_reboot(const struct run *r, struct err *err)
{
	for (size_t i = 0; i < r->n + r->netcd; i++)
		if (r->nodes[i].target && r->nodes[i].remote && remote_is_local(r->nodes[i].remote))
			return err_set(err, ERR_USAGE,
				       "%s: hactl runs on this machine, and would end with its "
				       "reboot; name the other nodes, or run it elsewhere",
				       r->nodes[i].name);
	return 0;
}
