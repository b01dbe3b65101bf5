/* The network plugins that hactl knows: where their files are, and what it changes in them. */
#include <string.h>

#include "addons/parts.h"

struct subnets {
	char *four, *six;   /* NULL if the cluster has none of that family */
	bool has_six_nodes; /* the first address of every node is IPv6 */
};

static void release_subnets(struct subnets *s)
{
	free(s->four);
	free(s->six);
}

static bool has_six_nodes(const struct run *r)
{
	for (const struct node *n = r->nodes; r->n && n < r->nodes + r->n; n++) {
		const struct kube_node *k = cluster_member(r, n->name);
		const char *address = k && *k->internal_ip ? k->internal_ip : n->address;

		if (address && *address && !strchr(address, ':'))
			return false;
	}
	return r->n > 0;
}

static int find_subnets(const struct run *r, struct subnets *s, struct err *err)
{
	const char *running = run_plane(r)->pod_subnet;
	auto_free char *all = strs_copy(
		*running || r->now->api || !r->inv->pod_subnet ? running : r->inv->pod_subnet);

	for (char *rest = all, *one; (one = strsep(&rest, ","));) {
		char **which = strchr(one, ':') ? &s->six : &s->four;

		if (*one && !*which)
			*which = strs_copy(one);
	}
	s->has_six_nodes = s->six && has_six_nodes(r);
	if (s->four || s->six)
		return 0;
	return err_set(err, ERR_CONFIG, "it needs a subnet for pods; %s",
		       r->now->api ? "this cluster has none, so install a plugin that assigns "
				     "addresses itself, by its own manifest" :
				     "set podSubnet, for example to 10.244.0.0/16");
}

/* ---- changes of objects ---- */

/* Returns the list of environment variables of a DaemonSet's container, or NULL. Borrowed. */
static json_t *environment_of(json_t *objects, const char *name)
{
	json_t *object, *container;

	JSON_EACH(object, objects)
		JSON_EACH(container, json_find(object, "spec.template.spec.containers"))
			if (addon_is(object, "DaemonSet") &&
			    !strcmp(json_find_text(container, "name"), name)) {
				if (!json_is_array(json_object_get(container, "env")))
					json_object_set_new(container, "env", json_array());
				return json_object_get(container, "env");
			}
	return NULL;
}

/* Returns the variable's place in the list, or the list's size. */
static size_t place_of(const json_t *env, const char *name)
{
	size_t i = 0;

	while (i < json_array_size(env) &&
	       strcmp(json_find_text(json_array_get(env, i), "name"), name))
		i++;
	return i;
}

static void set_variable(json_t *env, const char *name, const char *value)
{
	json_array_remove(env, place_of(env, name));
	json_array_append_new(env, json_pack("{s:s, s:s}", "name", name, "value", value));
}

/* For what the user's own manifest may set in another way. */
static void offer_variable(json_t *env, const char *name, const char *value)
{
	if (place_of(env, name) == json_array_size(env))
		set_variable(env, name, value);
}

/* Returns false if the manifest has that variable. */
static bool offer_host_address(json_t *env, const char *name)
{
	if (place_of(env, name) < json_array_size(env))
		return false;
	json_array_append_new(env, json_pack("{s:s, s:{s:{s:s}}}", "name", name, "valueFrom",
					     "fieldRef", "fieldPath", "status.hostIP"));
	return true;
}

/* Returns the data of the ConfigMap that has this key, or NULL. Borrowed. */
static json_t *data_with(json_t *objects, const char *key)
{
	json_t *object;

	JSON_EACH(object, objects)
		if (addon_is(object, "ConfigMap") &&
		    json_is_string(json_object_get(json_find(object, "data"), key)))
			return json_find(object, "data");
	return NULL;
}

static int lacks(const char *what, struct err *err)
{
	return err_set(err, ERR_CONFIG,
		       "its manifest has no %s; remove networkPlugin.name to apply it as it is",
		       what);
}

static void set_network(json_t *settings, const char *key, const char *subnet)
{
	if (subnet)
		json_object_set_new(settings, key, json_string(subnet));
	else
		json_object_del(settings, key);
}

/* From 0.28 on, Flannel prefers a permanent address to a leased one, and that can be the VIP. */
static int adapt_flannel(json_t *objects, const struct subnets *s, struct err *err)
{
	json_t *env = environment_of(objects, "kube-flannel"),
	       *data = data_with(objects, "net-conf.json");
	auto_json json_t *settings = json_loads(kube_text(data, "net-conf.json"), 0, NULL);

	if (!env || !json_is_object(settings))
		return lacks(env ? "ConfigMap with a net-conf.json" :
				   "DaemonSet with the container kube-flannel",
			     err);
	set_network(settings, "Network", s->four);
	set_network(settings, "IPv6Network", s->six);
	json_object_set_new(settings, "EnableIPv4", json_boolean(s->four));
	json_object_set_new(settings, "EnableIPv6", json_boolean(s->six));
	auto_free char *text = MUST(json_dumps(settings, JSON_INDENT(2)));

	json_object_set_new(data, "net-conf.json", json_string(text));
	/* in dual stack, it finds the interface of an IPv6 address only by the public one */
	if (offer_host_address(env, "FLANNELD_IFACE") && s->four && s->has_six_nodes)
		offer_host_address(env, "FLANNELD_PUBLIC_IPV6");
	return 0;
}

/* That configuration has placeholders, so it is not JSON yet. */
static void assign_six(json_t *objects, const struct subnets *s)
{
	static const char type[] = "\"type\": \"calico-ipam\"";
	json_t *data = data_with(objects, "cni_network_config");
	const char *old = kube_text(data, "cni_network_config"), *at = strstr(old, type);

	if (at && !strstr(old, "assign_ipv6"))
		json_object_set_new(
			data, "cni_network_config",
			json_sprintf("%.*s\"assign_ipv4\": \"%s\", \"assign_ipv6\": \"true\", %s",
				     (int)(at - old), old, s->four ? "true" : "false", at));
}

/* By default, Calico takes the first address that it finds, and an IPv6 VIP comes first. */
static int adapt_calico(json_t *objects, const struct subnets *s, struct err *err)
{
	json_t *env = environment_of(objects, "calico-node"),
	       *installation = addon_find_installation(objects);

	if (!env && !installation)
		return err_set(err, ERR_CONFIG,
			       "it has no DaemonSet with the container calico-node, and no "
			       "Installation; list the operator's file and its custom resources in "
			       "networkPlugin.manifests, or remove networkPlugin.name");
	if (!env) {
		addon_adapt_installation(installation, s->four, s->six);
		return 0;
	}
	offer_variable(env, "IP_AUTODETECTION_METHOD", "kubernetes-internal-ip");
	offer_variable(env, "IP6_AUTODETECTION_METHOD", "kubernetes-internal-ip");
	if (s->four) {
		set_variable(env, "CALICO_IPV4POOL_CIDR", s->four);
	} else {
		set_variable(env, "IP", "none");
		offer_variable(env, "CALICO_ROUTER_ID", "hash");
	}
	if (!s->six)
		return 0;
	set_variable(env, "CALICO_IPV6POOL_CIDR", s->six);
	set_variable(env, "IP6", "autodetect");
	set_variable(env, "FELIX_IPV6SUPPORT", "true");
	assign_six(objects, s);
	return 0;
}

/* Calico's file sends packets bare within a subnet, and clouds drop those. */
void addons_set_first_pools(const struct inv_addon *plugin, json_t *objects)
{
	if (!plugin->name || strcmp(plugin->name, "calico"))
		return;
	json_t *env = environment_of(objects, "calico-node");
	const char *six = json_find_text(json_array_get(env, place_of(env, "CALICO_IPV6POOL_CIDR")),
					 "value");

	if (*six && addon_needs_nat(six))
		offer_variable(env, "CALICO_IPV6POOL_NAT_OUTGOING", "true");
	if (plugin->manifest || plugin->nmanifests)
		return;
	set_variable(env, "CALICO_IPV4POOL_VXLAN", "Always");
	set_variable(env, "CALICO_IPV6POOL_VXLAN", "Always");
}

/* ---- the table ---- */

static const struct plugin {
	const char *name, *version, *sha256;
	const char *before, *after; /* the version in its URL */
	int (*adapt)(json_t *objects, const struct subnets *s, struct err *err); /* NULL for a chart
										  */
} plugins[] = {
	{ "flannel", "0.28.9", "e875824be2f552b45711dbda91af81b17eb961d00025d914d9fef18fad8f09c0",
	  "https://raw.githubusercontent.com/flannel-io/flannel/v",
	  "/Documentation/kube-flannel.yml", adapt_flannel },
	{ "calico", "3.32.1", "c2ab4f9a4ecde01d66e6f040d6745cd7f174d5ded573164c809ffb9f40a9d566",
	  "https://raw.githubusercontent.com/projectcalico/calico/v",
	  "/manifests/calico-vxlan.yaml", adapt_calico },
	{ "cilium", "1.20.0", "c5f013912360d1a334f44ef25f36da59ba3414cdb48f466ee12d0c4fdff27883",
	  "https://helm.cilium.io/cilium-", ".tgz", NULL },
};

static const struct plugin *known(const char *name)
{
	for (size_t i = 0; name && i < countof(plugins); i++)
		if (!strcmp(plugins[i].name, name))
			return &plugins[i];
	return NULL;
}

bool addons_is_chart(const struct inv_addon *plugin)
{
	return known(plugin->name) && !known(plugin->name)->adapt;
}

int addons_find_plugin(struct inv_addon *plugin, char **url, struct err *err)
{
	const struct plugin *p = known(plugin->name);

	if (!p || plugin->manifest || plugin->chart || (p->adapt && plugin->nmanifests))
		return 0;
	const char *version = plugin->version ? plugin->version + (*plugin->version == 'v') :
						p->version;

	*url = buf_text("%s%s%s", p->before, version, p->after);
	*(p->adapt ? &plugin->manifest : &plugin->chart) = *url;
	if (!plugin->sha256 && !strcmp(version, p->version))
		plugin->sha256 = p->sha256;
	if (plugin->sha256)
		return 0;
	return err_set(err, ERR_CONFIG,
		       "hactl has the checksum of %s only; download %s, check it, and set "
		       "networkPlugin.sha256 to what sha256sum prints",
		       p->version, *url);
}

/* Cilium takes its address from the Node. Each rendering would make a new CA for Hubble. */
int addons_plugin_values(const struct run *r, struct buf *out, struct err *err)
{
	AUTO(release_subnets) struct subnets s = { 0 };

	if (!known(r->inv->plugin.name))
		return 0;
	if (find_subnets(r, &s, err) < 0)
		return -1;
	buf_printf(out,
		   "ipam: {mode: kubernetes}\nhubble: {enabled: false}\nipv4: {enabled: %s}\nipv6: "
		   "{enabled: %s}\n"
		   "k8sServiceHost: '%s'\nk8sServicePort: %d\n",
		   s.four ? "true" : "false", s.six ? "true" : "false",
		   inventory_inside(r->inv).host, inventory_inside(r->inv).port);
	buf_puts(out, s.four ? "" : "underlayProtocol: ipv6\n");
	return 0;
}

const char *addons_restart_values(const struct run *r)
{
	return known(r->inv->plugin.name) ?
		       "rollOutCiliumPods: true\noperator: {rollOutPods: true}\n"
		       "updateStrategy: {rollingUpdate: {maxUnavailable: 1}}\n"
		       "envoy: {rollOutPods: true, updateStrategy: {rollingUpdate: "
		       "{maxUnavailable: 1}}}\n" :
		       "";
}

int addons_adapt_plugin(const struct run *r, json_t *objects, struct err *err)
{
	const struct plugin *p = known(r->inv->plugin.name);
	AUTO(release_subnets) struct subnets s = { 0 };

	if (!p || !p->adapt)
		return 0;
	return find_subnets(r, &s, err) < 0 ? -1 : p->adapt(objects, &s, err);
}
