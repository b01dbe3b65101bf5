/*
 * Sets up the VIP: configures and starts keepalived on every control-plane node, and waits until
 * one node holds the VIP.
 *
 * New files are staged and tested on all nodes before any node uses them. If the adverts stay the
 * same, one node after the other activates them. Otherwise all do at the same time: nodes with
 * different router IDs do not hear each other, but this lasts no longer than an election, so the
 * VIP does not move. If the addresses change, or the files are not hactl's, only the holder's
 * keepalived runs meanwhile.
 */
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "cluster/live.h"
#include "ha/found.h"
#include "ha/ha.h"
#include "run/connect.h"
#include "tmpl/tmpl.h"
#include "vip/vip.h"

#define DIR "/etc/keepalived"
#define CONF DIR "/keepalived.conf" /* unless the facts have another path */
#define STAGED DIR "/.keepalived.conf.hactl"
#define CHECK HA_CHECK_SCRIPT
#define STAGED_CHECK DIR "/.check_apiserver.sh.hactl"
#define CONF_MODE 0600
#define CHECK_MODE 0755
#define VIP_PATIENCE_MS 30000
#define VIP_ANSWER_MS 2000
#define SLOW_MS 500 /* how much longer an election takes on a slow machine */

const struct unit vip_keepalived_unit = {
	.paths = "/etc/keepalived/* /etc/systemd/system/hactl-vip.service "
		 "/etc/systemd/system/keepalived.service.d/hactl.conf "
		 "/etc/systemd/system/cri-containerd-.scope.d/hactl.conf "
		 "/etc/systemd/system/crio-.scope.d/hactl.conf",
	.removal = "remove_ours",
	.goes_last = true,
};

static bool runs_keepalived(const struct node *n)
{
	return n->inv->control_plane && n->remote && !n->leaving && run_has_vip(n->run);
}

static const char *conf_path(const struct facts *f)
{
	return f->keepalived_conf_path && *f->keepalived_conf_path ? f->keepalived_conf_path : CONF;
}

static bool same(const struct buf *a, const struct buf *b)
{
	return a->len == b->len && !memcmp(buf_str(a), buf_str(b), a->len);
}

static void show_changes(struct node *n, const struct buf *conf, const struct buf *script)
{
	const struct facts *f = &n->facts;

	run_todo_file(n, conf_path(f), &f->keepalived_conf, conf);
	run_todo_file(n, CHECK, &f->check_script, script);
	if (f->drop_in_missing)
		run_todo(n,
			 "would write the check's service and keepalived's drop-ins for systemd");
	if (!f->keepalived_enabled || !live_is_up(n, LIVE_KEEPALIVED))
		run_todo(n, "would enable and start keepalived");
	else if (f->check_stopped && !f->drop_in_missing)
		run_todo(n, "would start the service hactl-vip");
}

/* Warns and returns true if the node is not a target of this run and is not safe to update. */
static bool is_left_alone(struct node *n)
{
	auto_free char *foreign = vip_foreign_files(n);

	if (n->target || (*n->facts.keepalived && (!*foreign || n->run->opt.replaces_files)))
		return false;
	if (!*foreign && n->run->opt.install && !n->facts.has_kubelet_conf)
		return true; /* it gets keepalived when it joins */
	run_warn(n,
		 *foreign ? "skipped: hactl did not write %s in /etc/keepalived" :
			    "skipped: keepalived is not installed%s",
		 foreign);
	return true;
}

int vip_has_keepalived(const struct node *n, struct err *err)
{
	auto_buf struct buf conf = BUF_INIT, script = BUF_INIT;
	const struct facts *f = &n->facts;

	if (vip_render_keepalived(n->run, n, &conf, &script, err) < 0)
		return -1;
	return f->has_keepalived_conf && same(&conf, &f->keepalived_conf) && f->has_check_script &&
	       same(&script, &f->check_script) && f->keepalived_conf_mode == CONF_MODE &&
	       f->check_script_mode == CHECK_MODE && f->keepalived_enabled && !f->drop_in_missing &&
	       !f->check_stopped && live_is_up(n, LIVE_KEEPALIVED);
}

static int check_keepalived(struct node *n, struct err *err)
{
	auto_buf struct buf conf = BUF_INIT, script = BUF_INIT;
	int rc = n->vip_staged ? 1 : node_facts(n, err) < 0 ? -1 : vip_has_keepalived(n, err);

	if (rc || is_left_alone(n))
		return rc < 0 ? -1 : 1;
	if (vip_render_keepalived(n->run, n, &conf, &script, err) < 0)
		return -1;
	show_changes(n, &conf, &script);
	return 0;
}

static int apply_keepalived(struct node *n, struct err *err)
{
	auto_buf struct buf conf = BUF_INIT, script = BUF_INIT;
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	if (vip_render_keepalived(n->run, n, &conf, &script, err) < 0)
		return -1;
	const struct remote_file files[] = {
		{ STAGED_CHECK, script.data, script.len, CHECK_MODE },
		{ STAGED, conf.data, conf.len, CONF_MODE },
	};
	const struct remote_var vars[] = { { "dir", DIR },
					   { "conf", conf_path(&n->facts) },
					   { NULL, NULL } };
	const struct remote_cmd cmd = { .script = tmpl_text("keepalived-stage.sh"), .vars = vars };

	if (remote_put(n->remote, files, 2, NULL, err) < 0 ||
	    remote_check(n->remote, &cmd, &res, err) < 0)
		return -1;
	if (res.out.len)
		run_warn(n, "keepalived reports about the new configuration: %.*s",
			 (int)strcspn(buf_str(&res.out), "\n"), buf_str(&res.out));
	n->vip_staged = true;
	return 0;
}

static bool is_staged(const struct node *n)
{
	return n->vip_staged;
}

static int check_switched(struct node *n, struct err *)
{
	return run_done_if(!n->vip_staged, "keepalived runs with its earlier files");
}

/* Lists the node's addresses that both its present and its new configuration have. Returns true if
 * its keepalived holds any, and gets other ones or files of hactl for the first time. */
static bool hands_over(const struct node *n, struct strs *kept)
{
	const struct facts *f = &n->facts;
	auto_buf struct buf conf = BUF_INIT, script = BUF_INIT;
	auto_ha_found struct ha_found has = { .instances = 0 }, gets = { .instances = 0 };
	auto_err struct err ignored = ERR_INIT;
	size_t held = 0;

	if (vip_render_keepalived(n->run, n, &conf, &script, &ignored) < 0)
		return false;
	ha_read_conf(buf_str(&f->keepalived_conf), &has);
	ha_read_conf(buf_str(&conf), &gets);
	for (const struct facts_addr *a = f->addrs; a < f->addrs + f->naddrs; a++) {
		held += ha_found_address(&has, a->address) != NULL;
		if (ha_found_address(&has, a->address) && ha_found_address(&gets, a->address))
			strs_add(kept, a->address);
	}
	return held &&
	       (!ha_is_ours(buf_str(&f->keepalived_conf)) ||
		ha_found_address(&has, n->run->inv->vip.address) != has.addresses.v[0]) &&
	       !live_is_down(n, LIVE_KEEPALIVED);
}

static int apply_switch(struct node *n, struct err *err)
{
	auto_strs struct strs kept = STRS_INIT;
	auto_free char *foreign = vip_foreign_files(n),
		       *bridged = hands_over(n, &kept) ? strs_join(&kept, " ") : strs_copy("");
	const struct remote_var vars[] = {
		{ "bridged", bridged },           { "dir", DIR }, { "foreign", foreign },
		{ "conf", conf_path(&n->facts) }, { NULL, NULL },
	};
	const struct remote_cmd cmd = {
		.script = tmpl_text("keepalived-switch.sh"),
		.vars = vars,
		.survives = true,
	};

	n->stale = true;
	if (remote_check(n->remote, &cmd, NULL, err) < 0)
		return node_explain(n, err);
	n->vip_staged = false;
	return 0;
}

/* ---- the holder ---- */

/* Prints whether the node has the VIP, and for how many ms keepalived has been running. */
static const char holder_script[] =
	"ip -o addr show to \"$vip\" | grep -q . && echo yes || echo no\n"
	"since=$(systemctl show -p ActiveEnterTimestampMonotonic --value keepalived)\n"
	"read -r up _ </proc/uptime\n"
	"echo $(( ${up%.*}${up#*.}0 - ${since:-0} / 1000 ))\n";

struct holders {
	int n;
	struct node *one; /* of the holders */
	long youngest_ms;
};

static int look_holders(struct run *run, struct holders *h, struct err *err)
{
	const struct remote_var vars[] = { { "vip", run->inv->vip.address }, { NULL, NULL } };
	const struct remote_cmd cmd = { .script = holder_script, .vars = vars };

	*h = (struct holders){ .youngest_ms = INT_MAX };
	for (size_t i = 0; i < run->n; i++) {
		auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
		char word[4] = "";
		long age = 0;

		if (!runs_keepalived(&run->nodes[i]))
			continue;
		if (remote_check(run->nodes[i].remote, &cmd, &res, err) < 0)
			return err_wrap(err, "%s", run->nodes[i].name);
		if (sscanf(buf_str(&res.out), "%3s %ld", word, &age) == 2 && age < h->youngest_ms)
			h->youngest_ms = age;
		if (!strcmp(word, "yes")) {
			h->n++;
			h->one = &run->nodes[i];
		}
	}
	return 0;
}

/* If none of the nodes that were asked has the VIP, but the API answers there, returns who may have
 * it. */
static const char *unseen_holder(const struct run *run)
{
	const char *who = run->now->strangers.n ? "a node that is not in hactl.yaml" : NULL;
	auto_err struct err ignored = ERR_INIT;

	for (size_t i = 0; i < run->n; i++)
		if (run->nodes[i].inv->control_plane && !run->nodes[i].remote)
			who = "a node that hactl cannot reach";
	if (who && !run->now->direct && kube_healthy(run->now->api, VIP_ANSWER_MS, &ignored) == 0)
		return who;
	return NULL;
}

/* Returns true if this run has just found the API on the VIP, and one holder, and has changed
 * nothing.
 */
static bool is_settled(const struct run *run)
{
	int holders = 0;

	for (size_t i = 0; i < run->n; i++)
		holders += node_is_seen(&run->nodes[i]) && vip_is_on(&run->nodes[i]) &&
			   clock_ms() - run->nodes[i].facts.asked_ms < LIVE_LAST_MS;
	return holders == 1 && run->now->api && !run->now->direct && !run->changed;
}

/* Waits until exactly one node holds the VIP. A keepalived that has been running for less than
 * the election timeout may still take the VIP, too. */
static int look_vip(struct node *all, struct err *err)
{
	struct run *run = all->run;
	struct clock_poll poll = run_poll(run, VIP_PATIENCE_MS, 300);
	struct holders h;
	const struct ha_timing timing = vip_timing(run->inv);
	int settled_ms = ha_holder_timeout_ms(&timing) + SLOW_MS;

	if (is_settled(run))
		return 0;
	do {
		const char *unseen;

		if (look_holders(run, &h, err) < 0)
			return -1;
		unseen = h.n ? NULL : unseen_holder(run);
		if ((h.n == 1 || unseen) && h.youngest_ms >= settled_ms) {
			if (run->changed || unseen)
				run_note(unseen ? all : h.one, "%s%sholds the VIP %s for now",
					 unseen ? unseen : "", unseen ? " " : "",
					 run->inv->vip.address);
			cluster_end_direct(run);
			return 0;
		}
	} while (run_pause(run, &poll));
	if (run_stopped(run))
		return err_set(err, ERR_INTERRUPTED, "interrupted while waiting for the VIP");
	return err_set(err, ERR_UNHEALTHY,
		       "the VIP %s is on %d nodes instead of one; %s; 'journalctl -u keepalived' "
		       "on the nodes shows more",
		       run->inv->vip.address, h.n,
		       h.n ? "check that VRRP (IP protocol 112) gets through between them, and "
			     "that no other cluster uses the same virtualRouterID" :
			     "check that keepalived is running on them");
}

STEP(stage, .name = "keepalived", .doing = "preparing keepalived's configuration",
     .action = "configure keepalived", .check = check_keepalived, .apply = apply_keepalived);

STEP(activate, .name = "keepalived-switch", .doing = "configuring keepalived",
     .action = "configure keepalived", .done = "configured keepalived", .check = check_switched,
     .apply = apply_switch);

/* Returns the lines that decide who hears a node's adverts, or NULL. The caller frees them. */
static char *advert_lines(const struct buf *conf)
{
	const char *from = strstr(buf_str(conf), "\tversion 3\n"),
		   *to = from ? strstr(from, "\tvirtual_ipaddress {") : NULL;

	return to ? MUST(strndup(from, (size_t)(to - from))) : NULL;
}

static bool changes_adverts(const struct node *n)
{
	auto_buf struct buf conf = BUF_INIT, script = BUF_INIT;
	auto_err struct err ignored = ERR_INIT;

	if (vip_render_keepalived(n->run, n, &conf, &script, &ignored) < 0)
		return true;
	auto_free char *has = advert_lines(&n->facts.keepalived_conf), *wants = advert_lines(&conf);

	return !has || !wants || strcmp(has, wants) || live_is_down(n, LIVE_KEEPALIVED);
}

static int switch_in_turn(struct run *r, bool holders, struct err *err)
{
	for (struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (n->vip_staged && (!holders || vip_is_on(n)) && activate(n, err) < 0)
			return -1;
	return 0;
}

static int stop_keepalived(struct node *n, struct err *err)
{
	return remote_check(n->remote,
			    &(struct remote_cmd){ .script = "systemctl stop keepalived" }, NULL,
			    err);
}

STEP(stand_by, .name = "keepalived-stop", .doing = "stopping keepalived",
     .action = "stop keepalived", .apply = stop_keepalived);

static bool is_old_holder(const struct node *n)
{
	auto_strs struct strs kept = STRS_INIT;

	return n->vip_staged && hands_over(n, &kept);
}

static bool is_old_backup(const struct node *n)
{
	return n->vip_staged && !live_is_down(n, LIVE_KEEPALIVED) && !is_old_holder(n);
}

/* keepalived drops adverts with other addresses or of another version, and would take the VIP. */
static int switch_holder_alone(struct run *r, struct err *err)
{
	struct node *holder = r->nodes;

	while (holder < r->nodes + r->n && !is_old_holder(holder))
		holder++;
	if (holder == r->nodes + r->n)
		return 0;
	if (run_each(r, is_staged, 0, node_facts_again, err) < 0 ||
	    run_each(r, is_old_backup, 0, stand_by, err) < 0)
		return -1;
	return run_each(r, is_old_holder, 1, activate, err);
}

/* The holder goes first: with the files of an earlier hactl, the others could outbid it. */
static int switch_all(struct run *r, struct err *err)
{
	for (struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (n->vip_staged && changes_adverts(n))
			return run_each(r, is_staged, (int)r->n, activate, err);
	return switch_in_turn(r, true, err) < 0 ? -1 : switch_in_turn(r, false, err);
}

int vip_apply_keepalived(struct run *r, struct err *err)
{
	static const struct step wait = {
		.name = "vip",
		.doing = "waiting for the VIP",
		.check = look_vip,
		.live = true,
	};

	if (!run_has_vip(r))
		return 0;
	run_phase(r, "keepalived");
	if (run_each(r, runs_keepalived, 0, stage, err) < 0 || switch_holder_alone(r, err) < 0 ||
	    switch_all(r, err) < 0)
		return -1;
	run_phase(r, "vip");
	return run_step(&r->all, &wait, err);
}
