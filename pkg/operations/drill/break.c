#include "drill/break.h"

#include <arpa/inet.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/safe.h"
#include "run/connect.h"
#include "run/script.h"
#include "tmpl/tmpl.h"

#define COMMAND_TIMEOUT_MS 20000
/* How late the timer on the node may be. */
#define TIMER_GRACE_MS 15000

/* Appends a line with the VIP and its 32-bit words in decimal, as packet filters compare them. */
static void add_vip(struct buf *out, const char *vip)
{
	uint32_t words[4];
	int n = inet_pton(AF_INET, vip, words) == 1  ? 1 :
		inet_pton(AF_INET6, vip, words) == 1 ? 4 :
						       0;

	buf_printf(out, "%s%s", out->len ? "\n" : "", vip);
	for (int i = 0; i < n; i++)
		buf_printf(out, " %" PRIu32, ntohl(words[i]));
}

static char *list_peers(const struct node *n)
{
	auto_strs struct strs peers = STRS_INIT;

	for (const struct node *x = n->run->nodes; x < run_end(n->run); x++)
		if (x != n && run_is_core(x) && x->address)
			strs_add(&peers, x->address);
	return strs_join(&peers, " ");
}

static int run_break(struct drill_damage *dm, struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	const struct inventory *inv = dm->node->run->inv;
	auto_buf struct buf vips = BUF_INIT, note = BUF_INIT;
	auto_free char *seconds = NULL, *peers = list_peers(dm->node);
	auto_free char *script = node_script(dm->node, tmpl_text("drill-break.sh")),
		       *undo = node_script(dm->node, tmpl_text("drill-undo.sh"));

	seconds = buf_text("%d", dm->seconds);
	if (run_has_vip(dm->node->run))
		add_vip(&vips, inv->vip.address);
	if (vips.len && inv->vip.second)
		add_vip(&vips, inv->vip.second);
	const struct remote_var vars[] = {
		{ "what", drill_kind_name(dm->kind) },
		{ "seconds", seconds },
		{ "undo", undo },
		{ "vips", buf_str(&vips) },
		{ "address", dm->node->address },
		{ "peers", peers },
		{ NULL, NULL },
	};
	const struct remote_cmd cmd = {
		.script = script,
		.name = "drill-break.sh",
		.vars = vars,
		.timeout_ms = COMMAND_TIMEOUT_MS,
	};

	dm->armed_ms = clock_ms();
	if (remote_check(dm->node->remote, &cmd, &res, err) < 0)
		return -1;
	safe_add(&note, buf_str(&res.out), res.out.len, "\n");
	snprintf(dm->note, sizeof(dm->note), "%s", buf_str(&note));
	for (char *end = dm->note; (end = strchr(end, '\n'));)
		*end = end[1] ? ';' : '\0';
	return 0;
}

/* Resets the node without writing anything to disk. The pause lets this command finish first. */
static int reset(struct drill_damage *dm, struct err *err)
{
	static const char script[] =
		"[ -w /proc/sysrq-trigger ] || { echo 'this kernel has no sysrq' >&2; exit 1; }\n"
		"echo 1 >/proc/sys/kernel/sysrq || exit 1\n"
		"(sleep 0.5; echo b >/proc/sysrq-trigger) >/dev/null 2>&1 &\n";
	const struct remote_cmd cmd = { .script = script, .timeout_ms = COMMAND_TIMEOUT_MS };

	return remote_check(dm->node->remote, &cmd, NULL, err);
}

/* As a person would, without a drain. */
static int reboot(struct drill_damage *dm, struct err *err)
{
	const struct remote_cmd cmd = {
		.script = ": >" DRILL_REBOOTS " && systemd-run -q --on-active 1 --timer-property "
			  "AccuracySec=100ms systemctl reboot",
		.timeout_ms = COMMAND_TIMEOUT_MS
	};

	return remote_check(dm->node->remote, &cmd, NULL, err);
}

int drill_break(struct drill_damage *dm, struct err *err)
{
	const char *command = dm->node->run->inv->drill.power_command;

	if (drill_traits[dm->kind].cuts_off)
		run_lock_leave(dm->node);
	if (dm->kind == DRILL_REBOOT)
		return reboot(dm, err);
	if (dm->kind != DRILL_POWER)
		return run_break(dm, err);
	if (dm->sysrq)
		return reset(dm, err);
	dm->power = drill_power_guard(command, dm->node->name, err);
	return dm->power ? drill_power_run(command, "off", dm->node->name, err) : -1;
}

static int run_restore(struct node *n, bool reconnect, struct err *err)
{
	const struct remote_cmd cmd = {
		.script = tmpl_text("drill-restore.sh"),
		.timeout_ms = COMMAND_TIMEOUT_MS,
	};

	if (reconnect && node_renew(n, err) < 0)
		return -1;
	return remote_check(n->remote, &cmd, NULL, err);
}

/* Waits for the timer on the node if the cut has also broken this connection. */
static int restore_node(struct drill_damage *dm, struct err *err)
{
	int64_t left = dm->armed_ms + dm->seconds * 1000 + TIMER_GRACE_MS - clock_ms();
	struct clock_poll poll = clock_poll_start(left > 0 ? (int)left : 0, 1000);
	struct err why = ERR_INIT;
	bool lost;

	do {
		lost = why.kind == ERR_CONNECT;
		err_clear(&why);
		if (run_restore(dm->node, lost, &why) == 0)
			return 0;
	} while (why.kind != ERR_INTERRUPTED && clock_poll_pause(&poll));
	*err = why;
	return err_wrap(err,
			"cannot restore %s yet; it restores itself within %d s, or run 'sh "
			"/run/hactl-drill/undo' on it now",
			dm->node->name, dm->seconds);
}

int drill_restore(struct drill_damage *dm, struct err *err)
{
	int rc;

	if (!drill_traits[dm->kind].boots)
		return restore_node(dm, err);
	if (dm->sysrq || !dm->power)
		return 0;
	rc = drill_power_run(dm->node->run->inv->drill.power_command, "on", dm->node->name, err);
	/* if this fails, the guard tries again when this process ends */
	if (rc == 0)
		drill_power_release(TAKE(dm->power));
	return rc;
}
