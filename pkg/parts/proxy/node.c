/* Sets up, updates and removes the nodes' proxies. */
#include <string.h>

#include "base/address.h"
#include "cluster/api.h"
#include "cluster/cluster.h"
#include "cluster/live.h"
#include "kube/client.h"
#include "proxy/proxy.h"
#include "proxy/service.h"

const struct unit proxy_unit = {
	.paths = PROXY_CONF " " PROXY_UNIT,
	.removal = "remove_proxy",
	.goes_last = true,
};

bool proxy_is_on(const struct node *n)
{
	return n->remote && !n->leaving && n->facts.proxy.conf.len && !n->run->hosts;
}

bool proxy_has_address(const struct node *n)
{
	auto_free char *host = address_of_url(n->facts.proxy.endpoint);

	return facts_addr(&n->facts, host);
}

const char *proxy_describe_lag(const struct node *n, const struct proxy_servers *s)
{
	return proxy_describe(n, s, n->facts.proxy.conf.len && live_is_up(n, LIVE_PROXY));
}

const char *proxy_describe(const struct node *n, const struct proxy_servers *s, bool is_active)
{
	const struct facts_proxy *has = &n->facts.proxy;
	auto_proxy_files struct proxy_files f = { 0 };
	auto_err struct err ignored = ERR_INIT;

	if (!has->conf.len)
		return "is not set up";
	if (!is_active || !proxy_has_address(n))
		return is_active ? "has lost its address" : "is not running";
	if (!has->is_enabled)
		return "does not start at boot";
	if (proxy_count_known(s, has->servers) < s->names.n)
		return "does not list all API servers";
	if (proxy_render(n, s, &f, &ignored) < 0 ||
	    strcmp(buf_str(&f.conf), buf_str(&has->conf)) != 0 ||
	    strcmp(buf_str(&f.unit), buf_str(&has->unit)) != 0)
		return "has an outdated configuration";
	return NULL;
}

/* ---- the files ---- */

static int check_files(struct node *n, struct err *err)
{
	auto_proxy_files struct proxy_files f = { 0 };
	const char *lag;

	if (node_facts(n, err) < 0)
		return -1;
	lag = proxy_describe_lag(n, n->ctx);
	if (!lag)
		return 1;
	if (proxy_render(n, n->ctx, &f, err) < 0)
		return -1;
	run_todo_file(n, PROXY_CONF, &n->facts.proxy.conf, &f.conf);
	run_todo_file(n, PROXY_UNIT, &n->facts.proxy.unit, &f.unit);
	return run_done_if(false, "the proxy %s", lag);
}

static int apply_files(struct node *n, struct err *err)
{
	auto_proxy_files struct proxy_files f = { 0 };

	if (proxy_render(n, n->ctx, &f, err) < 0)
		return -1;
	const struct remote_cmd cmd = { .script = buf_str(&f.script),
					.name = "proxy-apply.sh",
					.survives = true };

	n->stale = true;
	return remote_check(n->remote, &cmd, NULL, err);
}

static const struct step configuring = {
	.name = "local-proxy",
	.doing = "configuring the node's proxy",
	.action = "configure the node's proxy",
	.done = "configured the node's proxy",
	.check = check_files,
	.apply = apply_files,
};

static int lead_to_all(struct node *n, struct err *err)
{
	auto_proxy_servers struct proxy_servers s;

	proxy_list_servers(n->run, PROXY_JOINING, &s);
	return run_step_with(n, &configuring, &s, err);
}

/* A broken node must not hold up a removal, a restore, or the installation that repairs it. */
static int try_files(struct node *n, struct err *err)
{
	auto_err struct err why = ERR_INIT;

	if (apply_files(n, &why) < 0)
		run_warn(n, "cannot configure its proxy: %s; repair that, and run 'hactl apply'",
			 why.msg);
	else
		run_note(n, "updated the node's proxy");
	return node_facts(n, err);
}

static int lead_to_members(struct node *n, struct err *err)
{
	static const struct step step = { .name = "local-proxy-update",
					  .doing = "updating the node's proxy",
					  .action = "update the node's proxy",
					  .apply = try_files };
	auto_proxy_servers struct proxy_servers s;

	proxy_list_servers(n->run, PROXY_MEMBERS, &s);
	return proxy_describe_lag(n, &s) ? run_step_with(n, &step, &s, err) : 0;
}

/* A wrong address in hactl.yaml must not lead another cluster's node to these servers. */
static bool is_ours(const struct node *n)
{
	return proxy_is_on(n) && (cluster_has(n) || n->run->now->ops->owns(n));
}

static bool needs_proxy(const struct node *n)
{
	return is_ours(n) ||
	       (run_has_proxies(n->run) && n->target && n->remote && !n->leaving && !n->skipped);
}

static int revive_node(struct node *n, struct err *err)
{
	auto_proxy_servers struct proxy_servers s;

	proxy_list_servers(n->run, PROXY_MEMBERS, &s);
	if (proxy_has_address(n) && proxy_count_known(&s, n->facts.proxy.servers) &&
	    !live_is_down(n, LIVE_PROXY))
		return 0;
	return lead_to_members(n, err);
}

int proxy_apply(struct run *r, struct err *err)
{
	return run_each(r, needs_proxy, 0, lead_to_all, err);
}

int proxy_update(struct run *r, struct err *err)
{
	return run_each(r, is_ours, 0, lead_to_members, err) < 0 ? -1 : proxy_record(r, err);
}

static int revive(struct run *r, struct err *err)
{
	return run_each(r, is_ours, 0, revive_node, err);
}

int proxy_revive(struct run *r, struct err *err)
{
	return r->now->api ? run_live(r, revive, err) : 0; /* a dry run shows proxy_apply() */
}

/* ---- the record ---- */

static bool lacks_record(const struct node *n)
{
	const struct kube_node *k = cluster_member(n->run, n->name);

	return k && n->remote && !n->leaving && n->facts.is_complete &&
	       strcmp(k->servers, n->facts.proxy.servers) != 0;
}

static int check_record(struct node *all, struct err *err)
{
	if (cluster_read_members_patiently(all->run, err) < 0)
		return -1;
	return run_done_if(!run_any(all->run, lacks_record), "a Node has another " KUBE_SERVERS);
}

static int annotate(const struct node *n, struct err *err)
{
	auto_free char *path = kube_path("/api/v1/nodes/", n->name);
	const char *servers = n->facts.proxy.servers;

	return kube_patch(n->run->now->api, path,
			  json_pack("{s:{s:{s:s?}}}", "metadata", "annotations", KUBE_SERVERS,
				    *servers ? servers : NULL),
			  err);
}

static int apply_record(struct node *all, struct err *err)
{
	struct run *r = all->run;

	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (lacks_record(n) && annotate(n, err) < 0)
			return -1;
	cluster_forget_members(r);
	return 0;
}

STEP(record, .name = "local-proxy-record", .doing = "recording the proxies' servers",
     .action = "record the proxies' servers", .check = check_record, .apply = apply_record,
     .live = true);

int proxy_record(struct run *r, struct err *err)
{
	return !r->hosts && run_any(r, lacks_record) ? record(&r->all, err) : 0;
}

/* ---- the way back ---- */

static int check_removed(struct node *n, struct err *err)
{
	return node_facts(n, err) < 0 ? -1 : run_done_if(!proxy_is_on(n), PROXY_CONF " exists");
}

static int apply_removal(struct node *n, struct err *err)
{
	return unit_remove(n, &proxy_unit, err);
}

STEP(remove_one, .name = "local-proxy-remove", .doing = "removing the node's proxy",
     .action = "remove the node's proxy", .done = "removed the node's proxy",
     .check = check_removed, .apply = apply_removal);

static bool is_unused(const struct node *n)
{
	const char *former = n->run->inv->former_endpoint, *own = n->facts.proxy.endpoint;

	if (!proxy_is_on(n) || (former && address_same_server(former, own)))
		return false;
	return n->run->would_change || !address_same_server(n->facts.kubelet_server, own);
}

int proxy_remove(struct run *r, struct err *err)
{
	struct proxy_service service;

	if (run_has_proxies(r) || !run_any(r, is_unused))
		return 0;
	if (proxy_compare_service(r, r->now->api, &service, err) < 0)
		return -1;
	if (service.is_on && !r->would_change) {
		run_warn(&r->all, "kept the proxies, because the Service kubernetes leads to them; "
				  "remove endpoint-reconciler-type from the kubeadm file");
		r->unapplied++;
		return 0;
	}
	return run_each(r, is_unused, 0, remove_one, err) < 0 ? -1 : proxy_record(r, err);
}
