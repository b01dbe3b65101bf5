/* Finds risks: what works now, but can or will take the cluster down. */
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "ha/ha.h"
#include "kubeadm/releases.h"
#include "status/look.h"
#include "status/status.h"

#define UNUSED_MUCH (500LL << 20) /* of etcd's database, in bytes */

const struct facts_cert *status_first_cert(const struct status_node *n)
{
	const struct facts *f = &n->node->facts;
	const struct facts_cert *first = NULL;

	for (size_t i = 0; i < f->ncerts && n->ssh.answer == STATUS_OK; i++)
		if (!certs_is_harmless(&f->certs[i]) &&
		    (!first || f->certs[i].expires < first->expires))
			first = &f->certs[i];
	return first;
}

const struct facts_cert *status_first_of_all(const struct status *st,
					     const struct status_node **whose)
{
	const struct facts_cert *first = NULL;

	for (size_t i = 0; i < st->n; i++) {
		const struct facts_cert *c = status_first_cert(&st->nodes[i]);

		if (!c || (first && c->expires >= first->expires))
			continue;
		first = c;
		*whose = &st->nodes[i];
	}
	return first;
}

static void risk_outdated(const struct status_node *n)
{
	auto_free char *names = strs_join(&n->node->facts.outdated, ", ");

	if (*names && n->ssh.answer == STATUS_OK)
		RISK(n->node, "certificate-not-loaded",
		     "%s: still using an earlier certificate\n"
		     "run 'hactl restart %s'",
		     names, n->inv->name);
}

/* kubeadm creates it on the first node only. RBAC cannot limit its user. */
static void risk_super_admin(struct status *st)
{
	const struct status_node *first = NULL;

	for (size_t i = 0; i < st->n; i++) {
		const struct status_node *n = &st->nodes[i];

		if (n->ssh.answer != STATUS_OK || !facts_cert(&n->node->facts, "super-admin.conf"))
			continue;
		if (first)
			RISK(n->node, "super-admin-copied",
			     "/etc/kubernetes/super-admin.conf is on %s and here\n"
			     "delete it on all nodes but one",
			     first->inv->name);
		else
			first = n;
	}
}

static void risk_certs(struct status *st)
{
	for (size_t i = 0; i < st->n; i++)
		risk_outdated(&st->nodes[i]);
	risk_super_admin(st);
	status_judge_expiry(st);
}

/* ---- the control plane ---- */

static void risk_numbers(struct status *st)
{
	bool external = run_plane(st->run)->external_etcd;
	int n = st->etcd.voting && !external ? st->etcd.voting : (int)st->inv->ncontrol_plane;
	int survives = status_survives(st);
	const char *advice = external && n > 1 ? NULL : ha_advice(n);

	if (advice)
		RISK(&st->run->all, "control-plane-size", "control plane: %s", advice);
	else if (st->etcd.voting && survives == 0)
		RISK(&st->run->all, "etcd-no-spare-member",
		     "etcd: %d of %d members answer; another failure stops the cluster",
		     st->etcd.running, st->etcd.voting);
}

static void risk_balancer(struct status *st)
{
	for (size_t i = 0; i < st->n && !run_has_vip(st->run); i++)
		if (address_same(st->inv->endpoint_host, st->nodes[i].inv->address)) {
			RISK(&st->run->all, "endpoint-on-one-node",
			     "endpoint: %s is the address of %s, and fails with that node\n"
			     "set a VIP as the endpoint, and run 'hactl apply --reconfigure'",
			     st->inv->endpoint, st->nodes[i].inv->name);
			return;
		}
	if (!run_has_vip(st->run) && !run_has_proxies(st->run))
		RISK(&st->run->all, "load-balancer-not-checked",
		     "endpoint: all traffic goes through the load balancer at %s, which hactl "
		     "cannot check\n"
		     "make sure that it is redundant",
		     st->inv->endpoint);
}

static void risk_conf(const struct status_node *n)
{
	if (n->keepalived_conf == STATUS_CONF_DIFFERS)
		RISK(n->node, "keepalived-conf-differs",
		     "keepalived is not configured as in hactl.yaml\n"
		     "run 'hactl apply --dry-run' to see the difference");
	else if (n->keepalived_conf == STATUS_CONF_MISSING)
		RISK(n->node, "keepalived-conf-missing",
		     "keepalived.conf is missing\n"
		     "run 'hactl apply' to write it");
	else if (n->keepalived_conf == STATUS_CONF_FOREIGN)
		RISK(n->node, "keepalived-conf-foreign",
		     "hactl did not write keepalived.conf, so it cannot tell whether the VIP fails "
		     "over");
}

static void risk_tools(const struct node *n)
{
	struct vip_tool missing[VIP_TOOLS];

	for (size_t i = 0, count = vip_missing_tools(n, missing); i < count; i++)
		RISK(n, "vip-tool-missing",
		     "%s is not installed, so %s\n"
		     "install %s",
		     missing[i].name, missing[i].harm, missing[i].package);
}

static void risk_keepalived(struct status *st)
{
	const char *last = NULL;
	int active = 0, unknown = 0;

	for (size_t i = 0; i < st->n; i++) {
		const struct status_node *n = &st->nodes[i];

		unknown += n->ssh.answer != STATUS_OK && n->inv->control_plane;
		if (n->ssh.answer != STATUS_OK || !n->inv->control_plane ||
		    (n->listed && !n->listed->control_plane))
			continue;
		if (n->keepalived_active && ++active)
			last = n->inv->name;
		risk_conf(n);
		risk_tools(n->node);
		status_risk_check(n);
		if (n->keepalived_active && !n->node->facts.keepalived_enabled)
			RISK(n->node, "keepalived-disabled",
			     "keepalived does not start at boot\n"
			     "run 'systemctl enable keepalived' on the node");
	}
	if (active == 1 && !unknown && st->inv->ncontrol_plane > 1)
		RISK(&st->run->all, "keepalived-only-one",
		     "VIP: keepalived is running only on %s; no other node can take over", last);
}

/* hactl's own value, 3s, is no reason to restart an API server: see plane_is_added(). */
static void risk_restarts(struct status *st)
{
	auto_strs struct strs sudden = STRS_INIT;

	for (size_t i = 0; i < st->n; i++)
		if (st->nodes[i].api_no_delay)
			strs_add(&sudden, st->nodes[i].inv->name);
	auto_free char *names = strs_join(&sudden, ", ");

	if (sudden.n && st->inv->ncontrol_plane > 1)
		RISK(&st->run->all, "api-server-ends-at-once",
		     "%s: the API server shuts down without a delay, so a planned restart costs "
		     "requests\n"
		     "add shutdown-delay-duration with the value 3s to apiServer.extraArgs in the "
		     "kubeadm file, and run 'hactl apply --reconfigure'",
		     names);
}

/* Finds control-plane nodes that were removed from hactl.yaml, but not from the cluster. */
static void risk_unlisted_nodes(struct status *st)
{
	const struct kube_nodes *members = &st->run->now->members;

	for (size_t i = 0; i < members->n; i++) {
		const struct kube_node *k = &members->v[i];

		if (k->control_plane && !inventory_node(st->inv, k->name))
			RISK(&st->run->all, "control-plane-unlisted",
			     "%s is a control-plane node of the cluster, but not in %s\n"
			     "add it there, or run 'systemctl disable --now keepalived' on it and "
			     "remove it from the cluster",
			     k->name, st->inv->path);
	}
}

static void risk_haproxy(struct status *st)
{
	for (size_t i = 0; i < st->n; i++) {
		const struct status_node *n = &st->nodes[i];
		const struct facts *f = &n->node->facts;

		if (n->ssh.answer == STATUS_OK && n->inv->control_plane && n->haproxy_active &&
		    !f->haproxy_enabled)
			RISK(n->node, "haproxy-disabled",
			     "HAProxy does not start at boot\n"
			     "run 'systemctl enable haproxy' on the node");
	}
}

/* ---- releases ---- */

static bool is_older(const char *version, const char *than)
{
	auto_err struct err ignored = ERR_INIT;
	char next[32];

	return releases_next(version, than, next, &ignored) > 0;
}

/* Adds the versions that a node runs, and the one that kubeadm was to install. */
static void add_versions(const struct status_node *n, struct strs *out)
{
	const char *begun = n->ssh.answer == STATUS_OK ? facts_upgrading_to(&n->node->facts) : NULL;

	if (begun)
		strs_add(out, begun);
	if (n->listed)
		strs_add(out, n->listed->version);
	if (n->ssh.answer == STATUS_OK && n->inv->control_plane && n->node->facts.control_plane)
		strs_add(out, n->node->facts.control_plane);
}

static const char *find_newest(const struct status *st, struct strs *all)
{
	const char *newest = "v1.0.0";

	for (size_t i = 0; i < st->n; i++)
		add_versions(&st->nodes[i], all);
	for (size_t i = 0; i < all->n; i++)
		newest = is_older(newest, all->v[i]) ? all->v[i] : newest;
	return newest;
}

static bool lacks_control_plane(const struct status_node *n, const char *version)
{
	const struct facts *f = &n->node->facts;

	return n->ssh.answer == STATUS_OK && n->inv->control_plane &&
	       (*f->upgrading || is_older(f->control_plane, version));
}

static void risk_upgrade(struct status *st)
{
	auto_strs struct strs all = STRS_INIT, planes = STRS_INIT, kubelets = STRS_INIT;
	const char *newest = find_newest(st, &all);

	for (size_t i = 0; i < st->n; i++) {
		const struct status_node *n = &st->nodes[i];

		if (lacks_control_plane(n, newest))
			strs_add(&planes, n->inv->name);
		if (n->listed && is_older(n->listed->version, newest))
			strs_add(&kubelets, n->inv->name);
	}
	auto_free char *first = strs_join(&planes, ", "), *then = strs_join(&kubelets, ", ");

	if (planes.n || kubelets.n)
		RISK(&st->run->all, "upgrade-incomplete",
		     "the upgrade to %s is not complete (control planes left: %s; kubelets left: "
		     "%s)\n"
		     "run 'hactl upgrade %s' again, with the same options",
		     newest, planes.n ? first : "none", kubelets.n ? then : "none", newest);
}

static void risk_end_of_life(struct status *st)
{
	auto_strs struct strs all = STRS_INIT;
	const char *newest = find_newest(st, &all), *day = releases_ended_on(newest, st->now);
	int maintained = releases_oldest_maintained(st->now);
	auto_free char *upgrade = buf_text("run 'hactl upgrade --install 1.%d'", maintained);

	if (day && !problem_find(&st->run->all, "upgrade-incomplete"))
		RISK(&st->run->all, "release-end-of-life",
		     "Kubernetes 1.%d reached its end of life on %s, and gets no more security "
		     "fixes\n"
		     "%s",
		     releases_minor(newest), day,
		     maintained ? upgrade :
				  "install a newer hactl, and upgrade the cluster with it");
}

/* ---- kubelets that depend on one node ---- */

/* Since 1.33, kubeadm has a control-plane node's kubelet use the API server beside it. */
static bool is_own(const struct status_node *n, const char *host)
{
	return address_same(host, n->node->address ? n->node->address : n->inv->address) ||
	       (n->listed && address_same(host, n->listed->internal_ip));
}

static void risk_kubelets(struct status *st)
{
	for (size_t i = 0; i < st->n; i++) {
		const struct status_node *n = &st->nodes[i];
		auto_free char *host = address_of_url(n->kubelet_server ? n->kubelet_server : "");

		if (!*host || !strcasecmp(host, st->inv->endpoint_host) ||
		    address_same(host, st->inv->endpoint_host) || is_own(n, host) ||
		    cluster_is_proxy(n->node, host))
			continue;
		if (!address_is_localhost(n->kubelet_server))
			RISK(n->node, "kubelet-without-endpoint",
			     "its kubelet uses %s instead of the endpoint %s, and stops working if "
			     "that machine fails",
			     n->kubelet_server, inventory_inside(st->inv).text);
		else if (!n->inv->control_plane)
			RISK(n->node, "kubelet-uses-proxy",
			     "its kubelet uses a proxy on the node, which hactl does not "
			     "configure\n"
			     "update the proxy's list when control-plane nodes join or leave");
	}
}

/* ---- shared hardware ---- */

/* Returns true for placeholders that manufacturers use instead of a serial number. */
static bool says_nothing(const char *id)
{
	static const char *const words[] = { "",
					     "0",
					     "None",
					     "Not Specified",
					     "Not Available",
					     "Default string",
					     "System Serial Number",
					     "To Be Filled By O.E.M.",
					     "To be filled by O.E.M.",
					     "N/A",
					     "Unknown",
					     NULL };

	for (const char *const *w = words; *w; w++)
		if (!strcasecmp(id, *w))
			return true;
	return false;
}

static bool same_host(const struct status_node *a, const struct status_node *b)
{
	for (int i = 0; i < 4; i++)
		if (a->hosts[i] && b->hosts[i] && !says_nothing(a->hosts[i]) &&
		    !strcmp(a->hosts[i], b->hosts[i]))
			return true;
	return false;
}

static bool is_server(const struct node *n)
{
	return n->inv->control_plane;
}

/* Counts the picked nodes on the same machine as node number first, and adds their names.
 * Returns 0 if an earlier node is on that machine, too. */
static int count_neighbours(const struct status *st, run_pick *pick, size_t first,
			    struct strs *names)
{
	int n = 0;

	for (size_t i = 0; i < st->machines; i++) {
		if (!pick(st->nodes[i].node) ||
		    (i != first && !same_host(&st->nodes[first], &st->nodes[i])))
			continue;
		if (i < first)
			return 0; /* counted there */
		n++;
		strs_add(names, st->nodes[i].inv->name);
	}
	return n;
}

/* The cluster survives the loss of so many of the picked nodes. */
static void risk_shared(struct status *st, run_pick *pick, int survives)
{
	for (size_t i = 0; i < st->machines; i++) {
		auto_strs struct strs names = STRS_INIT;
		int n = pick(st->nodes[i].node) ? count_neighbours(st, pick, i, &names) : 0;
		auto_free char *list = strs_join(&names, ", ");

		if (n > 1 && n > survives)
			RISK(&st->run->all, "same-machine",
			     "hardware: %s run on the same machine; if it fails, so does the "
			     "cluster (they share a kernel, a serial number or a Hyper-V host)",
			     list);
	}
}

static void risk_hosts(struct status *st)
{
	int servers = (int)st->inv->ncontrol_plane;

	risk_shared(st, is_server, st->inv->netcd ? servers - 1 : ha_survives(servers));
	if (st->inv->netcd)
		risk_shared(st, run_holds_member, ha_survives((int)run_count_members(st->run)));
}

/* ---- workers and etcd ---- */

static void risk_workers(struct status *st)
{
	size_t workers = st->inv->nnodes - st->inv->ncontrol_plane;

	if (st->inv->schedulable)
		return;
	if (!workers)
		RISK(&st->run->all, "no-workers",
		     "workers: there are none, and schedulable is false, so ordinary pods cannot "
		     "run");
	else if (workers == 1)
		RISK(&st->run->all, "only-one-worker",
		     "workers: %s is the only node for ordinary pods",
		     st->inv->nodes[st->inv->ncontrol_plane].name);
}

static void risk_etcd(struct status *st)
{
	for (size_t i = 0; i < st->machines; i++) {
		const struct status_node *n = &st->nodes[i];
		int64_t size = n->etcd.db_size, quota = cluster_etcd_quota(n->node);
		int64_t unused = n->etcd.db_used ? size - n->etcd.db_used : 0;

		if (n->etcd_reply.answer != STATUS_OK)
			continue;
		if (size > quota / 4 * 3)
			RISK(n->node, "etcd-database-large",
			     "etcd's database has %lld of %lld MiB; when it is full, all writes "
			     "fail\n"
			     "run 'hactl etcd defrag', or raise etcd's quota-backend-bytes",
			     (long long)(size >> 20), (long long)(quota >> 20));
		else if (unused > UNUSED_MUCH && unused > size / 2)
			RISK(n->node, "etcd-database-unused",
			     "more than half of etcd's database (%lld MiB) is unused\n"
			     "run 'hactl etcd defrag'",
			     (long long)(size >> 20));
	}
}

void status_judge_risks(struct status *st)
{
	risk_numbers(st);
	risk_balancer(st);
	if (run_has_vip(st->run))
		risk_keepalived(st);
	if (run_has_haproxy(st->run))
		risk_haproxy(st);
	risk_restarts(st);
	risk_unlisted_nodes(st);
	risk_upgrade(st);
	risk_end_of_life(st);
	risk_kubelets(st);
	risk_hosts(st);
	risk_workers(st);
	status_judge_dns(st);
	risk_certs(st);
	risk_etcd(st);
	status_judge_unattended(st);
}
