/* HAProxy on every control-plane node, in front of all API servers. */
#include <string.h>

#include "cluster/live.h"
#include "ha/ha.h"
#include "tmpl/tmpl.h"
#include "vip/vip.h"

#define CFG "/etc/haproxy/haproxy.cfg"
#define STAGED "/etc/haproxy/.haproxy.cfg.hactl"
#define CFG_MODE 0644

const struct unit vip_haproxy_unit = { .paths = CFG,
				       .removal = "remove_haproxy",
				       .goes_last = true };

static bool runs_haproxy(const struct node *n)
{
	return n->inv->control_plane && n->remote && !n->leaving && run_has_haproxy(n->run);
}

static bool is_same(const struct buf *a, const struct buf *b)
{
	return a->len == b->len && !memcmp(buf_str(a), buf_str(b), a->len);
}

/* Nodes that are not targets of this run are updated only if that is safe. */
static bool is_left_alone(struct node *n)
{
	if (n->target ||
	    (*n->facts.haproxy && (!vip_foreign_haproxy(n) || n->run->opt.replaces_files)))
		return false;
	run_warn(n, *n->facts.haproxy ? "skipped: hactl did not write " CFG ", so it is unchanged" :
					"skipped: haproxy is not installed");
	return true;
}

static int check_haproxy(struct node *n, struct err *err)
{
	auto_buf struct buf cfg = BUF_INIT;
	const struct facts *f = &n->facts;
	bool same, runs;

	if (node_facts(n, err) < 0 || vip_render_haproxy(n, &cfg, err) < 0)
		return -1;
	same = f->has_haproxy_cfg && is_same(&cfg, &f->haproxy_cfg) &&
	       f->haproxy_cfg_mode == CFG_MODE;
	runs = live_is_up(n, LIVE_HAPROXY);
	if ((same && f->haproxy_enabled && runs) || is_left_alone(n))
		return 1;
	run_todo_file(n, CFG, &f->haproxy_cfg, &cfg);
	if (!runs)
		run_todo(n, "would enable and start haproxy");
	return 0;
}

static int apply_haproxy(struct node *n, struct err *err)
{
	auto_buf struct buf cfg = BUF_INIT;
	const struct remote_var vars[] = {
		{ "keep", vip_foreign_haproxy(n) ? "yes" : "" },
		{ NULL, NULL },
	};
	const struct remote_cmd cmd = {
		.script = tmpl_text("haproxy-apply.sh"),
		.vars = vars,
		.survives = true,
	};

	if (vip_render_haproxy(n, &cfg, err) < 0)
		return -1;
	const struct remote_file file = { STAGED, cfg.data, cfg.len, CFG_MODE };

	n->stale = true;
	if (remote_put(n->remote, &file, 1, NULL, err) < 0)
		return -1;
	return remote_check(n->remote, &cmd, NULL, err);
}

STEP(haproxy, .name = "haproxy", .doing = "configuring HAProxy", .action = "configure HAProxy",
     .done = "configured HAProxy", .check = check_haproxy, .apply = apply_haproxy);

int vip_apply_haproxy(struct run *r, struct err *err)
{
	run_phase(r, "haproxy");
	return run_each(r, runs_haproxy, 0, haproxy, err) < 0 ? -1 : vip_balance(r, err);
}

/* ---- planned work ---- */

/* Returns 1 if HAProxy has these states, or takes no orders because its configuration is older. */
static int check_balance(struct node *n, struct err *err)
{
	static const char script[] = "[ -S " HA_HAPROXY_ADMIN " ] || exit 0\n"
				     "said=$(echo 'show servers state api_servers' | curl -q -sS "
				     "-m 5 --unix-socket " HA_HAPROXY_ADMIN
				     " telnet://haproxy 2>&1) ||\n"
				     "	{ echo \"$said\" >&2; exit 0; }\n"
				     "echo \"$said\" | awk '$1 ~ /^[0-9]+$/ && NF > 6 { print ($7 "
				     "% 16 >= 8 ? \"drain\" : \"ready\"), $4 }'\n";
	const struct remote_cmd cmd = { .script = script };
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	const struct run *r = n->run;
	bool same = true;

	if (remote_check(n->remote, &cmd, &res, err) < 0)
		return -1;
	if (res.err.len)
		run_warn(n,
			 "cannot set the state of HAProxy's servers, so its own checks decide: "
			 "%.100s",
			 buf_str(&res.err));
	for (size_t i = 0; i < r->n; i++) {
		auto_free char *wrong = buf_text("%s %s\n", r->nodes[i].rests ? "ready" : "drain",
						 r->nodes[i].name);

		same &= !strstr(buf_str(&res.out), wrong);
	}
	return run_done_if(same, "HAProxy's servers have other states than those that were set");
}

/* If hactl does not end the drain, a timer on the node does. */
static int set_balance(struct node *n, struct err *err)
{
	static const char script[] =
		"systemctl stop hactl-haproxy.timer 2>/dev/null\n"
		"systemctl reset-failed hactl-haproxy.service 2>/dev/null\n"
		"tell='curl -q -s -m 5 --unix-socket " HA_HAPROXY_ADMIN " telnet://haproxy'\n"
		"case $orders in *drain*) systemd-run -q --unit=hactl-haproxy --on-active=1800 sh "
		"-c \"echo '$undo' | $tell\" || exit ;; esac\n"
		"echo \"${orders%;}\" | $tell\n";
	auto_buf struct buf orders = BUF_INIT, undo = BUF_INIT;
	const struct run *r = n->run;

	for (size_t i = 0; i < r->n; i++)
		if (r->nodes[i].inv->control_plane) {
			buf_printf(&orders, "set server api_servers/%s state %s;", r->nodes[i].name,
				   r->nodes[i].rests ? "drain" : "ready");
			buf_printf(&undo, "set server api_servers/%s state ready;",
				   r->nodes[i].name);
		}
	const struct remote_var vars[] = { { "orders", buf_str(&orders) },
					   { "undo", buf_str(&undo) },
					   { NULL, NULL } };
	const struct remote_cmd cmd = { .script = script, .vars = vars };

	return remote_check(n->remote, &cmd, NULL, err);
}

STEP(balance, .name = "balance", .doing = "setting the state of HAProxy's servers",
     .action = "set the state of HAProxy's servers", .check = check_balance, .apply = set_balance,
     .cleanup = true);

int vip_balance(struct run *r, struct err *err)
{
	return run_each(r, runs_haproxy, 0, balance, err);
}
