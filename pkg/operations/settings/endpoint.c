/*
 * Moves the cluster's own clients to another endpoint. The certificates have its name by then, and
 * both addresses answer. The seed's admin.conf goes last: it shows the next run where the cluster
 * comes from.
 */
#include <string.h>

#include "cluster/endpoint.h"
#include "kube/config.h"
#include "preflight/proxy.h"
#include "proxy/proxy.h"
#include "run/connect.h"
#include "settings/parts.h"
#include "steps/pods.h"
#include "steps/steps.h"
#include "vip/vip.h"

#define CLUSTER_INFO "/api/v1/namespaces/kube-public/configmaps/cluster-info"
#define ANSWER_MS 2000
#define PATIENCE_MS 60000

static bool is_loopback(const char *url)
{
	auto_free char *host = address_of_url(url);

	return plane_matches(host, "@(localhost|127.*|::1)");
}

/* kubeadm connects a control plane to its own API server, and some installers give each node a
 * load balancer. */
bool settings_accepts_server(const struct node *n, const char *kubeconfig, const char *url)
{
	const char *own = plane_option(&node_plane(n)->pods[PLANE_API], "advertise-address");
	auto_free char *host = address_of_url(url);

	if (address_same_server(url, inventory_inside(n->run->inv).text))
		return true;
	if (strstr(kubeconfig, "admin"))
		return address_is_localhost(url);
	return (is_loopback(url) && (n->inv->control_plane || !run_has_proxies(n->run))) ||
	       (n->inv->control_plane && own && address_same(host, own));
}

/* ---- where it stands ---- */

/* Returns the URL in a kubeconfig, and sets its length. NULL if there is none. */
static const char *find_server(const char *kubeconfig, int *len)
{
	const char *at = strstr(kubeconfig, "server: ");

	at = at ? strstr(at, "https://") : NULL;
	*len = at ? (int)strcspn(at, "\"' \r\n,}") : 0;
	return at;
}

static const char *kubeconfig_of(const json_t *map, const char *key)
{
	return kube_text(json_object_get(map, "data"), key);
}

static void note_server(struct run *r, const char *map, const char *url)
{
	if (!*url || address_same_server(url, inventory_inside(r->inv).text) ||
	    (!strcmp(map, "kube-proxy") && is_loopback(url) && !preflight_moves_proxy(r)))
		return;
	strs_add(&r->settings->servers, map);
	strs_add(&r->settings->servers, url);
}

static void note_kubeconfig(struct run *r, const char *map, const char *text)
{
	int len;
	const char *at = find_server(text, &len);
	auto_free char *url = buf_text("%.*s", len, at ? at : "");

	note_server(r, map, url);
}

const char *settings_former(const struct run *r)
{
	const struct cluster *c = r->now;
	bool drops_proxies = !run_has_proxies(r) && !r->hosts && proxy_is_on(c->seed);

	return c->former ?: drops_proxies ? c->seed->facts.proxy.endpoint : c->dropped_vip;
}

static bool has_variable(const json_t *daemon_set, const char *host)
{
	const json_t *container, *variable;

	JSON_EACH(container, json_find(daemon_set, "spec.template.spec.containers"))
		JSON_EACH(variable, json_object_get(container, "env"))
			if (!strcmp(kube_text(variable, "name"), "KUBERNETES_SERVICE_HOST") &&
			    !strcasecmp(kube_text(variable, "value"), host))
				return true;
	return false;
}

/* Cilium has the address in its DaemonSet, and Calico in a ConfigMap of this name. */
static int find_plugins(struct run *r, struct err *err)
{
	auto_free char *host = address_of_url(settings_former(r));
	auto_json json_t *sets = kube_get(r->now->api, "/apis/apps/v1/daemonsets", err);
	auto_json json_t *maps = sets ? kube_get(r->now->api,
						 "/api/v1/configmaps?fieldSelector=metadata.name%3D"
						 "kubernetes-services-endpoint",
						 err) :
					NULL;
	const json_t *item;

	JSON_EACH(item, json_object_get(sets, "items"))
		if (has_variable(item, host))
			strs_printf(&r->settings->plugins, "the DaemonSet %s/%s",
				    json_find_text(item, "metadata.namespace"),
				    json_find_text(item, "metadata.name"));
	JSON_EACH(item, json_object_get(maps, "items"))
		if (!strcasecmp(json_find_text(item, "data.KUBERNETES_SERVICE_HOST"), host))
			strs_printf(&r->settings->plugins,
				    "the ConfigMap %s/kubernetes-services-endpoint",
				    json_find_text(item, "metadata.namespace"));
	return maps ? 0 : -1;
}

int settings_find_servers(struct run *r, struct err *err)
{
	struct settings *s = r->settings;

	s->cluster_info = kube_get(r->now->api, CLUSTER_INFO, err);
	if (!s->cluster_info)
		return -1;
	note_server(r, "kubeadm-config", kube_text(s->read.has, "controlPlaneEndpoint"));
	note_kubeconfig(r, "cluster-info", kubeconfig_of(s->cluster_info, "kubeconfig"));
	note_kubeconfig(r, "kube-proxy",
			kubeconfig_of(s->read.maps[PLANE_PROXY], "kubeconfig.conf"));
	if (!settings_former(r) ||
	    address_same_server(settings_former(r), inventory_inside(r->inv).text))
		return 0;
	return find_plugins(r, err);
}

bool settings_moves_endpoint(const struct run *r)
{
	const struct settings *s = r->settings;

	for (const struct settings_node *n = s->nodes; n < s->nodes + r->n; n++)
		for (size_t i = 0; i < n->lags.n; i++)
			if (plane_matches(n->lags.v[i], SETTINGS_SERVER "*"))
				return true;
	return s->servers.n;
}

/* ---- the move ---- */

static struct kube *open_endpoint(struct run *r, struct err *err)
{
	const struct kube_dial dial = cluster_dial(r->now->seed);
	const struct buf *cert, *key;
	struct kube_config config;

	kube_identity(r->now->api, &cert, &key);
	if (kube_config_make(ADMIN_CONF, inventory_inside(r->inv).host,
			     inventory_inside(r->inv).port, kube_ca(r->now->api), cert, key,
			     &config, err) < 0)
		return NULL;
	return kube_open_config(&config, &dial);
}

/* From here on, this run and the nodes that it joins use the new endpoint. */
static int look_endpoint(struct node *all, struct err *err)
{
	struct run *r = all->run;
	struct clock_poll poll = run_poll(r, PATIENCE_MS, 500);
	auto_kube struct kube *api = open_endpoint(r, err);

	if (!api)
		return -1;
	if (RUN_RETRY(r, &poll, kube_healthy(api, ANSWER_MS, err), err) < 0)
		return err_wrap(err, "the API does not answer on %s, so no client was moved",
				inventory_inside(r->inv).text);
	kube_close(r->now->api);
	r->now->api = TAKE(api);
	r->now->direct = false;
	kube_write_config(r->now->api, NULL, &r->now->admin_conf);
	kube_set_patience(r->now->api, r->opt.patience_ms, r->stop);
	return 0;
}

static int move_kubeconfig(struct run *r, const char *path, const json_t *map, const char *key,
			   struct err *err)
{
	const char *old = kubeconfig_of(map, key);
	int len;
	const char *at = find_server(old, &len);
	auto_free char *text = buf_text("%.*shttps://%s%s", (int)(at - old), old,
					inventory_inside(r->inv).text, at + len);

	return kube_patch(r->now->api, path, json_pack("{s:{s:s}}", "data", key, text), err);
}

static int check_maps(struct node *all, struct err *)
{
	const struct strs *l = &all->run->settings->servers;

	for (size_t i = 0; i < l->n; i += 2)
		run_todo(all, "the ConfigMap %s has %s", l->v[i], l->v[i + 1]);
	return !l->n;
}

static int move_maps(struct node *all, struct err *err)
{
	struct run *r = all->run;
	struct settings *s = r->settings;
	auto_json json_t *cluster = json_deep_copy(s->stored);

	json_object_set_new(cluster, "controlPlaneEndpoint",
			    json_string(inventory_inside(r->inv).text));
	if (settings_mark(r, err) < 0 || settings_store_doc(r, PLANE_CLUSTER, cluster, err) < 0)
		return -1;
	if (strs_has(&s->servers, "cluster-info") &&
	    move_kubeconfig(r, CLUSTER_INFO, s->cluster_info, "kubeconfig", err) < 0)
		return -1;
	if (strs_has(&s->servers, "kube-proxy") &&
	    move_kubeconfig(r, s->read.paths[PLANE_PROXY], s->read.maps[PLANE_PROXY],
			    "kubeconfig.conf", err) < 0)
		return -1;
	strs_release(&s->servers);
	return 0;
}

STEP(await_endpoint, .name = "endpoint", .doing = "waiting for the new endpoint",
     .check = look_endpoint, .live = true);
STEP(change_maps, .name = "maps-endpoint", .doing = "moving the ConfigMaps to the endpoint",
     .action = "move the ConfigMaps to the endpoint",
     .done = "moved the ConfigMaps to the endpoint", .check = check_maps, .apply = move_maps);

static int check_proxy(struct node *all, struct err *)
{
	const struct settings *s = all->run->settings;

	return run_done_if(!strs_has(&s->begun, SETTINGS_PROXY_SERVER),
			   "kube-proxy uses the earlier endpoint");
}

static int restart_proxy(struct node *all, struct err *err)
{
	return settings_restart_proxy(all->run, err) < 0 ? -1 :
							   settings_unmark_proxy(all->run, err);
}

STEP(move_proxy, .name = "proxy-endpoint", .doing = "restarting kube-proxy",
     .action = "restart kube-proxy", .done = "restarted kube-proxy", .check = check_proxy,
     .apply = restart_proxy);

/* Lets go of the former VIP, unless hactl.yaml keeps it. */
static int finish(struct run *r, struct err *err)
{
	const char *former = r->now->former ?: "";
	bool keeps_outside = run_has_proxies(r) && address_same_server(former, r->inv->endpoint);

	if (node_facts_all(r, err) < 0 || cluster_check_endpoint(r, err) < 0)
		return -1;
	if (!keeps_outside)
		run_note(&r->all,
			 "the cluster's endpoint is %s now; run 'hactl kubeconfig' to use it",
			 inventory_has_outside(r->inv) ? r->inv->endpoint : "each API server");
	return vip_apply_keepalived(r, err);
}

int settings_move_endpoint(struct run *r, struct err *err)
{
	r->settings->pass = SETTINGS_ENDPOINT;
	run_phase(r, "endpoint");
	if (await_endpoint(&r->all, err) < 0)
		return -1;
	for (struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (n != r->now->seed && settings_is_known(n) &&
		    steps_keep_pods(n, settings_change, err) < 0)
			return -1;
	if (change_maps(&r->all, err) < 0 || move_proxy(&r->all, err) < 0 ||
	    run_list(r, r->now->ops->move_seed, err) < 0)
		return -1;
	return run_live(r, finish, err);
}

int settings_move_seed(struct run *r, struct err *err)
{
	return settings_change(r->now->seed, err);
}
