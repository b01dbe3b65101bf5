/* Finds all that stands in the way of a change, before the first node gets it. */
#include <string.h>

#include "kube/client.h"
#include "preflight/etcd.h"
#include "preflight/preflight.h"
#include "settings/parts.h"

bool settings_can_sign(const struct node *n, const char *key)
{
	const char *cert = settings_cert_of(key);

	return !cert || facts_pki(&n->facts, strcmp(cert, "apiserver") ? "etcd/ca.key" : "ca.key");
}

/* kubeadm writes a whole manifest, but hactl changes single names and settings of the kubelet. */
static bool would_lose(const struct node *n, const struct settings_work *w, const char *key)
{
	const struct settings_node *own = settings_of(n);

	if (settings_part_of(key) < PLANE_PARTS && w->writes[settings_part_of(key)])
		return true;
	return !settings_cert_of(key) && !plane_agree(own->old, own->new, key);
}

static void check_edits(const struct node *n, const struct settings_work *w)
{
	const struct strs *edits = &settings_of(n)->edits;

	for (size_t i = 0; i < edits->n; i++) {
		auto_free char *text = settings_describe(n, edits->v[i]);
		const char *why = plane_why_fixed(edits->v[i]);

		if (settings_discards(n, edits->v[i]) || !would_lose(n, w, edits->v[i]))
			continue;
		if (why)
			PROBLEM(n, "edit-must-stay",
				"was edited by hand: %s; hactl cannot discard that: %s\n"
				"give it to all nodes, and add it to the kubeadm file or to a "
				"patch",
				text, why);
		else
			PROBLEM(n, "edit-would-be-lost",
				"was edited by hand: %s\n"
				"add that to the kubeadm file, or use --discard-edits",
				text);
	}
}

static bool is_provided(const struct tree *t, const char *path)
{
	auto_free char *clean = plane_clean_path(path);
	size_t len = strlen(clean);

	for (size_t i = 0; i < t->paths.n; i++)
		if (!strncmp(t->paths.v[i], clean, len) && strchr("/", t->paths.v[i][len]))
			return true;
	return false;
}

static void check_needs(const struct node *n, const struct settings_work *w)
{
	const struct settings *s = n->run->settings;
	const struct settings_node *own = settings_of(n);

	for (size_t i = 0; i < own->missing.n; i++)
		if (!is_provided(&s->files, own->missing.v[i]))
			PROBLEM(n, "setting-needs-file",
				"the new settings need %s, which does not exist\n"
				"add it to the directory kubeadm.files, or copy it to the node",
				own->missing.v[i]);
	for (size_t i = 0; i < w->keys.n; i++) {
		auto_free char *text = settings_describe(n, w->keys.v[i]),
			       *override = settings_find_override(n, w->keys.v[i]);

		if (override)
			run_warn(n,
				 "%s; remove the option from the unit kubelet.service or its "
				 "variables",
				 override);
		if (!settings_can_sign(n, w->keys.v[i]))
			PROBLEM(n, "names-need-ca",
				"%s, and the node does not have the CA's key\n"
				"sign a certificate with the wanted names where you keep it",
				text);
	}
	if (own->unrendered &&
	    (w->certs.n || !settings_docs_agree(s->read.has, s->target, PLANE_CLUSTER)))
		PROBLEM(n, "manifests-unknown",
			"kubeadm cannot write its manifests: %s\n"
			"install the kubeadm of the release that runs or, if an upgrade has begun, "
			"finish it",
			own->unrendered);
}

static void refuse_etcd(const struct node *n, const char *why)
{
	if (why)
		PROBLEM(n, "etcd-manifest-unsafe", "cannot write etcd's manifest: %s", why);
}

/* A new manifest takes a one-time option away, but cannot save data from a container. */
static void check_etcd(const struct node *n, const struct settings_work *w)
{
	const struct plane_pod *next = &settings_of(n)->etcd;
	auto_free char *why = plane_judge_etcd(next),
		       *dir = plane_on_node(next, plane_option(next, "data-dir"));

	if (!w->restarts[PLANE_ETCD])
		return;
	if (!w->writes[PLANE_ETCD] || plane_find_lost_data(&n->plane.pods[PLANE_ETCD]))
		preflight_check_member(n);
	else if (why)
		refuse_etcd(n, why);
	else if (dir && strcmp(dir, n->plane.etcd_dir) != 0)
		PROBLEM(n, "etcd-data-left-behind",
			"etcd has its data in %s, but the new manifest names %s\n"
			"correct etcd.local.dataDir in the kubeadm file, or the patch for etcd",
			n->plane.etcd_dir, dir);
}

/* A node that joins gets what kubeadm makes of the target on the others. */
static void check_newcomers(const struct run *r)
{
	auto_free char *why = plane_judge_settings(r->settings->target, r->kubeadm.patches_dir);

	for (size_t i = 0; i < r->n && !why; i++)
		why = plane_judge_etcd(&r->settings->nodes[i].etcd);
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (n->target && n->inv->control_plane && n->remote && !settings_is_known(n))
			refuse_etcd(n, why);
}

void settings_refuse_order(const struct node *n, const char *key)
{
	PROBLEM(n, "change-needs-steps",
		"API servers cannot change %s like this one at a time\n"
		"%s",
		strrchr(key, '/') + 1, plane_order_of(key));
}

static int check_order(struct node *n, struct err *err)
{
	const char *key, *order;

	if (settings_check_order(n, &key, &order, err) < 0)
		return -1;
	if (order)
		settings_refuse_order(n, key);
	return 0;
}

static int check_node(struct node *n, struct err *err)
{
	auto_settings_work struct settings_work w;

	settings_find_work(n, &w);
	check_edits(n, &w);
	check_needs(n, &w);
	check_etcd(n, &w);
	return settings_check_own(n, &w, err) < 0 || check_order(n, err) < 0 ?
		       err_wrap(err, "%s", n->name) :
		       0;
}

/* Returns true if the former endpoint stops answering, or leaves the certificates. */
static bool drops_former(const struct run *r)
{
	auto_free char *host = address_of_url(settings_former(r));

	for (size_t i = 0; i < r->inv->ncontrol_plane; i++)
		if (address_same(host, r->inv->nodes[i].address))
			return false;
	if (address_same_server(r->inv->endpoint, settings_former(r)))
		return false;
	return !r->inv->former_endpoint ||
	       !address_same_server(r->inv->former_endpoint, settings_former(r));
}

/* A keepalived with the earlier files would not hear the others, and take the VIP. */
static void check_reached(struct run *r, bool workers)
{
	for (size_t i = 0; i < r->now->members.n; i++) {
		const struct inv_node *inv = inventory_node(r->inv, r->now->members.v[i].name);
		const struct node *n = r->nodes;

		while (n < r->nodes + r->n && n->inv != inv)
			n++;
		if ((workers || r->now->members.v[i].control_plane) &&
		    (n == r->nodes + r->n || !n->remote || n->skipped))
			PROBLEM(&r->all, "node-keeps-endpoint",
				"%s would keep the earlier endpoint or VIP\n"
				"add it to hactl.yaml and start it, or remove it from the cluster",
				r->now->members.v[i].name);
	}
}

static void check_plugins(struct run *r)
{
	const struct strs *plugins = &r->settings->plugins;

	for (size_t i = 0; i < plugins->n; i++)
		if (drops_former(r))
			PROBLEM(&r->all, "plugin-keeps-endpoint",
				"%s has the earlier endpoint, which would stop working\n"
				"set formerEndpoint: %s in hactl.yaml until you have changed that",
				plugins->v[i], settings_former(r));
}

/* kubeadm has copied the first node's variables into the DaemonSet. */
static int check_http_proxy(struct run *r, struct err *err)
{
	auto_json json_t *set = kube_get(
		r->now->api, "/apis/apps/v1/namespaces/kube-system/daemonsets/kube-proxy", err);
	const json_t *container = json_array_get(json_find(set, "spec.template.spec.containers"),
						 0),
		     *variable;
	const char *host = inventory_inside(r->inv).host;
	bool has_proxy = false, is_exempt = false;

	JSON_EACH(variable, json_find(container, "env")) {
		const char *name = kube_text(variable, "name"),
			   *value = kube_text(variable, "value");

		has_proxy |= !strcasecmp(name, "https_proxy") && *value;
		is_exempt |= !strcasecmp(name, "no_proxy") &&
			     (strstr(value, host) || address_is_within(host, value));
	}
	if (has_proxy && !is_exempt)
		PROBLEM(&r->all, "proxy-behind-http-proxy",
			"kube-proxy has an HTTP proxy, and would use it for %s\n"
			"add that address to NO_PROXY with 'kubectl -n kube-system edit daemonset "
			"kube-proxy'",
			host);
	return set ? 0 : -1;
}

static int look(struct node *all, struct err *err)
{
	struct run *r = all->run;

	for (struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (n->target && settings_is_known(n) && check_node(n, err) < 0)
			return -1;
	if (settings_moves_endpoint(r) || r->now->vip_is_new)
		check_reached(r, settings_moves_endpoint(r));
	if (run_has_proxies(r) && settings_moves_endpoint(r) && check_http_proxy(r, err) < 0)
		return -1;
	check_plugins(r);
	check_newcomers(r);
	return run_list(r, r->now->ops->check_settings, err);
}

STEP(check_all, .name = "settings-check", .doing = "checking the change", .check = look);

static bool has_work(const struct node *n)
{
	const struct settings_node *own = settings_of(n);

	return n->target && (own->lags.n || (own->edits.n && n->run->opt.discards_edits));
}

/* A worker that would not come back is skipped, unless it must follow to another endpoint. */
static bool stops_all(const struct problem *p)
{
	struct run *r = p->node->run;

	if (!p->node->name || p->node->inv->control_plane || settings_moves_endpoint(r))
		return true;
	problem_skip_node(p);
	return false;
}

int settings_check(struct run *r, struct err *err)
{
	problem_forget(r); /* risks that preflight has let pass */
	if (preflight_check_restarts(r, has_work, false, err) < 0)
		return -1;
	problem_filter(r, stops_all);
	if (check_all(&r->all, err) < 0)
		return -1;
	return problem_stop(r, err);
}
