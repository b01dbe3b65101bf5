/* Lists each difference between the files and what runs, for hactl diff and adopt. */
#include <string.h>

#include "vip/vip.h"
#include "hosted/hosted.h"
#include "proxy/proxy.h"
#include "proxy/service.h"
#include "settings/parts.h"
#include "groups/groups.h"
#include "steps/steps.h"
#include "steps/units.h"

static void release(struct settings_difference *d)
{
	free(d->path);
	free(d->has);
	free(d->wants);
	free(d->text);
	free(d->advice);
	strs_release(&d->nodes);
}

void settings_release_report(struct settings_report *report)
{
	for (size_t i = 0; i < report->n; i++)
		release(&report->v[i]);
	free(report->v);
	strs_release(&report->uncompared);
	strs_release(&report->unstored);
	*report = (struct settings_report){ .n = 0 };
}

/* Takes d. Nodes with the same difference share an entry. node may be NULL. */
static void add(struct settings_report *out, struct settings_difference d, const char *node)
{
	struct settings_difference *at = out->v;

	while (at && at < out->v + out->n && (at->kind != d.kind || strcmp(at->text, d.text) != 0))
		at++;
	if (at && at < out->v + out->n) {
		release(&d);
	} else {
		out->v = MUST(realloc(out->v, (out->n + 1) * sizeof(*out->v)));
		at = &out->v[out->n++];
		*at = d;
	}
	if (node)
		strs_add(&at->nodes, node);
}

/* Takes the text. */
static struct settings_difference plain(enum plane_kind kind, const char *path, char *text,
					const char *advice)
{
	return (struct settings_difference){
		.kind = kind, .path = strs_copy(path), .text = text, .advice = strs_copy(advice)
	};
}

/* ---- settings ---- */

static void add_of_node(struct settings_report *out, const struct node *n, const char *key,
			enum plane_kind kind, const char *advice)
{
	const struct settings_node *own = settings_of(n);
	bool is_own = plane_matches(key, SETTINGS_OWN "*");
	auto_free char *path = is_own ? settings_name_own(n, key) : plane_show_key(key);
	struct settings_difference d = plain(kind, path, settings_describe(n, key), advice);

	if (is_own) {
		d.has = settings_show_own(own->runs, key);
		d.wants = settings_show_own(own->new, key);
	} else if (!plane_matches(key, "@(" SETTINGS_FILE "*|" SETTINGS_TIMERS ")")) {
		d.has = plane_show_value(own->runs, key);
		d.wants = plane_show_value(own->new, key);
	}
	add(out, d, n->name);
}

static void list_kubelet(struct settings_report *out, const struct node *n)
{
	auto_free char *rest = buf_text("settings in %s that the kubeadm file does not name",
					n->facts.kubelet_file);
	const char *key;

	if (*n->facts.kubelet_file && !strs_has(&out->uncompared, rest))
		strs_add(&out->uncompared, rest);
	PLANE_EACH(key, n->run->settings->read.wanted) {
		auto_free char *override = settings_find_override(n, key);

		if (override)
			run_warn(n, "%s", override);
	}
}

static int list_node(struct settings_report *out, struct node *n, struct err *err)
{
	const struct settings_node *own = settings_of(n);
	const char *ordered, *order;

	for (size_t i = 0; i < own->lags.n; i++)
		if (settings_can_sign(n, own->lags.v[i]))
			add_of_node(out, n, own->lags.v[i], PLANE_ROLLING, STEPS_RECONFIGURE);
		else
			add_of_node(out, n, own->lags.v[i], PLANE_COMMAND,
				    "sign a certificate where you keep the CA's key");
	for (size_t i = 0; i < own->edits.n; i++)
		add_of_node(out, n, own->edits.v[i], PLANE_DRIFT, SETTINGS_DISCARD);
	if (own->is_unfinished)
		add(out,
		    plain(PLANE_ROLLING, "unfinished", strs_copy("a change has not finished"),
			  STEPS_RECONFIGURE),
		    n->name);
	list_kubelet(out, n);
	if (own->unrendered)
		strs_printf(&out->uncompared, "the manifests of %s: %s", n->name, own->unrendered);
	if (settings_check_order(n, &ordered, &order, err) < 0)
		return err_wrap(err, "%s", n->name);
	auto_free char *path = plane_show_key(ordered);

	if (order)
		add(out,
		    plain(PLANE_FIXED, path,
			  buf_text("%s cannot change like this in one step", path), order),
		    n->name);
	return 0;
}

static bool is_on_a_node(const struct run *r, const char *key)
{
	for (size_t i = 0; i < r->n; i++)
		if (strs_has(&r->settings->nodes[i].lags, key) ||
		    strs_has(&r->settings->nodes[i].edits, key))
			return true;
	return false;
}

static void list_key(struct settings_report *out, const struct run *r, const char *key)
{
	const struct steps_settings *s = &r->settings->read;
	auto_free char *advice = NULL, *path = plane_show_key(key);
	enum plane_kind kind = steps_judge_setting(s, key, &advice);
	struct settings_difference d;

	if (plane_agree(r->settings->target, s->wanted, key) && settings_is_in_effect(r, key)) {
		strs_add(&out->unstored, path);
	} else if (kind != PLANE_ROLLING || !is_on_a_node(r, key)) {
		d = plain(kind, path, plane_describe(s->has, s->wanted, key), advice);
		d.has = plane_show_value(s->has, key);
		d.wants = plane_show_value(s->wanted, key);
		add(out, d, NULL);
	}
}

/* ---- the endpoint ---- */

static void list_servers(struct settings_report *out, const struct run *r)
{
	const struct settings *s = r->settings;

	for (size_t i = 0; i < s->servers.n; i += 2) {
		auto_free char *path = buf_text(SETTINGS_SERVER "%s", s->servers.v[i]);
		struct settings_difference d = plain(PLANE_ROLLING, path,
						     buf_text("the ConfigMap %s has %s, not %s",
							      s->servers.v[i], s->servers.v[i + 1],
							      inventory_inside(r->inv).text),
						     STEPS_RECONFIGURE);

		d.has = strs_copy(s->servers.v[i + 1]);
		d.wants = strs_copy(inventory_inside(r->inv).text);
		add(out, d, NULL);
	}
	for (size_t i = 0; i < s->plugins.n; i++)
		add(out,
		    plain(PLANE_COMMAND, SETTINGS_SERVER "plugin",
			  buf_text("%s has the earlier endpoint", s->plugins.v[i]),
			  "change it there once the new one answers"),
		    NULL);
	if (settings_is_proxy_pending(s))
		add(out,
		    plain(PLANE_ROLLING, "kubeProxy",
			  strs_copy("kube-proxy may not have restarted since its last change"),
			  STEPS_RECONFIGURE),
		    NULL);
}

static void add_vip(struct settings_report *out, const struct node *n, const char *text)
{
	const struct run *r = n->run;
	bool moves = r->now->vip_is_new || settings_moves_endpoint(r);

	add(out,
	    plain(moves ? PLANE_ROLLING : PLANE_COMMAND, "vip",
		  buf_text("%s %s", text, r->inv->vip.address),
		  moves ? STEPS_RECONFIGURE : SETTINGS_APPLY),
	    n->name);
}

static int list_vip(struct settings_report *out, const struct node *n, struct err *err)
{
	auto_buf struct buf haproxy = BUF_INIT;
	int has = run_has_vip(n->run) ? vip_has_keepalived(n, err) : 1;

	if (has < 0 || (run_has_haproxy(n->run) && vip_render_haproxy(n, &haproxy, err) < 0))
		return -1;
	if (!has)
		add_vip(out, n,
			n->run->now->vip_is_new ? "hactl's keepalived does not carry the VIP" :
						  "keepalived is stopped, or has other files for");
	if (haproxy.len && strcmp(buf_str(&haproxy), buf_str(&n->facts.haproxy_cfg)) != 0)
		add_vip(out, n, "HAProxy has another configuration for");
	if (vip_is_stale(n))
		add(out,
		    plain(PLANE_COMMAND, "vip",
			  strs_copy("keepalived runs, but vip.provider is none"),
			  "run 'systemctl disable --now keepalived' on the node"),
		    n->name);
	return 0;
}

/* ---- nodes ---- */

static void list_unreached(struct settings_report *out, const struct node *n)
{
	const struct strs *pending = &n->run->settings->pending;

	strs_printf(&out->uncompared, "the files of %s, which was not reached", n->name);
	for (size_t i = 0; i < pending->n; i++) {
		auto_free char *path = plane_show_key(pending->v[i]);

		if (n->inv->control_plane || plane_doc_of(pending->v[i]) == PLANE_KUBELET)
			add(out,
			    plain(PLANE_ROLLING, path,
				  buf_text("the last change of %s may not have reached the node",
					   path),
				  STEPS_RECONFIGURE),
			    n->name);
	}
}

static void list_marks(struct settings_report *out, const struct node *n)
{
	const struct kube_node *k = cluster_member(n->run, n->name);
	auto_strs struct strs lacks = STRS_INIT;

	if (k)
		steps_list_lacks(n, k, &lacks);
	for (size_t i = 0; i < lacks.n; i++)
		add(out,
		    plain(PLANE_COMMAND, strstr(lacks.v[i], "taint ") ? "taints" : "labels",
			  buf_text("the node should have %s", lacks.v[i]), SETTINGS_APPLY),
		    n->name);
	if (!k || (n->remote && !settings_is_known(n)))
		add(out,
		    plain(PLANE_COMMAND, "nodes", strs_copy("the node has not joined"),
			  SETTINGS_APPLY),
		    n->name);
	else if (!n->remote)
		list_unreached(out, n);
}

/* lags has pairs: a field, and how the node differs. */
static void add_lags(struct settings_report *out, const struct node *n, const struct strs *lags)
{
	for (size_t i = 0; i < lags->n; i += 2)
		add(out,
		    plain(PLANE_COMMAND, lags->v[i], buf_text("%s: %s", lags->v[i], lags->v[i + 1]),
			  strstr(lags->v[i], "packages") ? "run 'hactl apply --install'" :
							   SETTINGS_APPLY),
		    n->name);
}

static void list_units(struct settings_report *out, const struct node *n)
{
	auto_strs struct strs lags = STRS_INIT;

	if (settings_is_known(n))
		units_list_lags(n, false, &lags);
	add_lags(out, n, &lags);
}

static int list_outfit(struct settings_report *out, const struct node *n, struct err *err)
{
	auto_strs struct strs lags = STRS_INIT, marks = STRS_INIT;

	if (groups_list_differences(n, &lags, err) < 0)
		return -1;
	groups_list_stale_labels(n, &marks);
	for (size_t i = 0; i < marks.n; i++)
		add(out,
		    plain(PLANE_COMMAND, *marks.v[i] == 't' ? "taints" : "labels",
			  buf_text("the %s has left hactl.yaml", marks.v[i]), SETTINGS_APPLY),
		    n->name);
	add_lags(out, n, &lags);
	return 0;
}

static void list_strangers(struct settings_report *out, const struct run *r)
{
	for (size_t i = 0; i < r->now->members.n; i++)
		if (!inventory_node(r->inv, r->now->members.v[i].name))
			add(out,
			    plain(PLANE_COMMAND, "nodes",
				  strs_copy("the node is not in hactl.yaml"),
				  "add it there; 'hactl remove' then takes it out of the cluster"),
			    r->now->members.v[i].name);
}

static bool has_cni(const struct node *n)
{
	return settings_is_known(n) && *n->facts.cni;
}

static void list_plugin(struct settings_report *out, const struct run *r)
{
	if (inventory_has_plugin(r->inv) && run_any(r, settings_is_known) && !run_any(r, has_cni))
		add(out,
		    plain(PLANE_COMMAND, "networkPlugin", strs_copy("no node has a network plugin"),
			  SETTINGS_APPLY),
		    NULL);
}

static void list_uncompared(struct settings_report *out, const struct run *r)
{
	const struct steps_settings *s = &r->settings->read;

	for (enum plane_doc doc = PLANE_KUBELET; doc < PLANE_DOCS; doc++)
		if (!plane_has_doc(s->wanted, doc) || !plane_has_doc(s->has, doc))
			strs_printf(&out->uncompared, "the %s, which the %s does not have",
				    plane_doc_kind(doc),
				    plane_has_doc(s->has, doc) ? "kubeadm file" : "cluster");
	if (strcmp(run_plane(r)->api_cert, "apiserver.crt") != 0)
		strs_printf(&out->uncompared, "the names in %s, which is not from kubeadm",
			    run_plane(r)->api_cert);
	strs_add(&out->uncompared, "nodeRegistration, which counts only when a node joins");
	strs_add(&out->uncompared, "images, kubeadm's CoreDNS, and what addons installs");
	strs_add(&out->uncompared, "labels, taints and files that hactl.yaml does not name");
}

/* Earlier releases of hactl have recorded the images that a tenant chose. */
static void list_unnamed_images(struct settings_report *out, const struct run *r)
{
	const struct settings *s = r->settings;
	const char *key;

	PLANE_EACH(key, s->read.has)
		if (plane_matches(key, HOSTED_UPGRADED) && !plane_is_default(s->read.has, key) &&
		    !json_object_get(s->read.wanted, key))
			list_key(out, r, key);
}

static int list_hosted(struct settings_report *out, const struct run *r, struct err *err)
{
	auto_strs struct strs lags = STRS_INIT, edits = STRS_INIT, drift = STRS_INIT;

	if (settings_list_hosted(r, &lags, &edits, err) < 0 ||
	    hosted_list_drift(r->hosted, &drift, err) < 0)
		return -1;
	list_unnamed_images(out, r);
	for (size_t i = 0; i < drift.n; i++)
		add(out,
		    plain(PLANE_DRIFT, "kubeadm-config", strs_copy(drift.v[i]),
			  SETTINGS_APPLY " to write it again"),
		    NULL);
	for (size_t i = 0; i < lags.n; i++)
		add(out, plain(PLANE_ROLLING, "hosted", strs_copy(lags.v[i]), STEPS_RECONFIGURE),
		    NULL);
	for (size_t i = 0; i < edits.n; i++)
		add(out, plain(PLANE_DRIFT, "hosted", strs_copy(edits.v[i]), SETTINGS_DISCARD),
		    NULL);
	return 0;
}

void settings_list_text(struct settings_report *out, enum plane_kind kind, const char *path,
			const char *text, const char *advice, const char *node)
{
	add(out, plain(kind, path, strs_copy(text), advice), node);
}

void settings_list_switch(struct settings_report *out, const char *field, const char *lag, bool has,
			  bool wants)
{
	auto d = plain(PLANE_COMMAND, field, buf_text("%s: %s", field, lag), SETTINGS_APPLY);

	d.has = strs_copy(has ? "true" : "false");
	d.wants = strs_copy(wants ? "true" : "false");
	add(out, d, NULL);
}

void settings_list_lag(struct settings_report *out, const char *field, const char *lag)
{
	add(out, plain(PLANE_COMMAND, field, buf_text("%s: %s", field, lag), SETTINGS_APPLY), NULL);
}

static void list_proxy(struct settings_report *out, const struct node *n,
		       const struct proxy_servers *s)
{
	const struct run *r = n->run;
	bool rolls = !run_has_proxies(r) || settings_moves_endpoint(r);
	const char *lag = proxy_is_on(n) ? "still exists" : NULL;

	if (run_has_proxies(r))
		lag = proxy_describe_lag(n, s);
	else if (lag && address_same_server(r->inv->former_endpoint ?: "", n->facts.proxy.endpoint))
		return;
	if (lag)
		add(out,
		    plain(rolls ? PLANE_ROLLING : PLANE_COMMAND, "loadBalancer",
			  buf_text("the node's proxy %s", lag),
			  rolls ? STEPS_RECONFIGURE : SETTINGS_APPLY),
		    n->name);
}

static int list_proxies(struct settings_report *out, const struct run *r, struct err *err)
{
	auto_proxy_servers struct proxy_servers s;
	struct proxy_service service;

	proxy_list_servers(r, PROXY_MEMBERS, &s);
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (settings_is_known(n))
			list_proxy(out, n, &s);
	if (proxy_compare_service(r, r->now->api, &service, err) < 0)
		return -1;
	if (service.lag)
		add(out,
		    plain(PLANE_COMMAND, "failover.localAPI", strs_copy(service.lag),
			  SETTINGS_APPLY),
		    NULL);
	return 0;
}

void settings_list_values(struct settings_report *out, const struct node *n, const json_t *has,
			  const json_t *wants, const char *key, enum plane_kind kind,
			  const char *advice)
{
	auto_free char *path = plane_show_key(key);
	auto d = plain(kind, path, plane_describe(has, wants, key), advice);

	d.has = plane_show_value(has, key);
	d.wants = plane_show_value(wants, key);
	add(out, d, n->name);
}

static int list_all(struct run *r, struct settings_report *out, struct err *err)
{
	for (size_t i = 0; i < r->settings->keys.n; i++)
		list_key(out, r, r->settings->keys.v[i]);
	for (struct node *n = r->nodes; n < r->nodes + r->n; n++) {
		list_marks(out, n);
		list_units(out, n);
		if (settings_is_known(n) &&
		    (list_node(out, n, err) < 0 || list_outfit(out, n, err) < 0 ||
		     (n->inv->control_plane && list_vip(out, n, err) < 0)))
			return -1;
	}
	if (settings_list_security(out, r, err) < 0 || settings_list_addons(out, r, err) < 0 ||
	    list_proxies(out, r, err) < 0 || settings_list_machines(out, r, err) < 0)
		return -1;
	list_servers(out, r);
	list_plugin(out, r);
	list_strangers(out, r);
	list_uncompared(out, r);
	return r->hosts ? list_hosted(out, r, err) : 0;
}

int settings_compare(struct run *r, struct settings_report *out, struct err *err)
{
	int rc = settings_plan(r, err) < 0 ? -1 : list_all(r, out, err);

	settings_free(r);
	return rc;
}
