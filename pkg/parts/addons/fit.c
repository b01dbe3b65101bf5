/* Holds the plugin's settings against the cluster: its endpoint, its subnets and kube-proxy. */
#include <string.h>
#include <strings.h>

#include "addons/judge.h"
#include "addons/parts.h"
#include "base/address.h"
#include "kubeadm/addons.h"

#define CILIUM_POOL "10.0.0.0/8" /* its default */
#define SUBNETS_MAX 16 /* that are checked, because each is compared with all nodes */

struct fit {
	const struct run *run;
	struct verdict *verdict;
	const char *plugin; /* one that hactl has a name for, or NULL */
	bool replaces_proxy, has_own_pool, lacks_host, has_topology;
	int subnets;
};

/* ---- the endpoint ---- */

static bool is_endpoint(const struct inventory *inv, const char *host)
{
	return !strcasecmp(host, inv->endpoint_host) || address_same(host, inv->endpoint_host) ||
	       address_same(host, inventory_inside(inv).host) ||
	       (inv->vip.address && address_same(host, inv->vip.address)) ||
	       (inv->vip.second && address_same(host, inv->vip.second));
}

/* Returns the control-plane node that is this host, unless that is the endpoint. */
static const struct inv_node *find_node(const struct inventory *inv, const char *host)
{
	for (const struct inv_node *n = inv->nodes; n < inv->nodes + inv->ncontrol_plane; n++)
		if (address_same(host, n->address) || !strcasecmp(host, n->address) ||
		    !strcasecmp(host, n->name))
			return is_endpoint(inv, host) ? NULL : n;
	return NULL;
}

static void warn_of_node(struct fit *f, const char *key, const struct inv_node *n)
{
	verdict_add(f->verdict, false,
		    "networkPlugin: %.100s ties the plugin to the node %s, so the pod network "
		    "fails with that node; use the endpoint %s",
		    key, n->name, inventory_inside(f->run->inv).text);
}

static void check_host(struct fit *f, const char *key, const char *value)
{
	const struct inventory *inv = f->run->inv;
	auto_free char *host = address_same(value, value) ? strs_copy(value) :
							    address_of_url(value);
	const struct inv_node *n = find_node(inv, host);

	f->lacks_host = !*value;
	if (n)
		warn_of_node(f, key, n);
	else if (*value && strcmp(value, "auto") && !is_endpoint(inv, host))
		verdict_add(f->verdict, false,
			    "networkPlugin: %s is not the cluster's endpoint; set it to %s", key,
			    inventory_inside(inv).host);
}

static void check_port(struct fit *f, const char *key, const char *value)
{
	long port = strtol(value, NULL, 10);

	if (*value && port != f->run->inv->endpoint_port &&
	    port != inventory_inside(f->run->inv).port)
		verdict_add(
			f->verdict, false,
			"networkPlugin: %s is not the port of the cluster's endpoint; set it to %d",
			key, inventory_inside(f->run->inv).port);
}

/* For any text, such as an option or a kubeconfig. URLs of several nodes are fine. */
static void check_urls(struct fit *f, const char *key, const char *value)
{
	auto_free char *words = strs_copy(value);
	const struct inv_node *only = NULL;

	for (char *rest = words, *word; (word = strsep(&rest, " ,\"'\n"));) {
		auto_free char *host = strstr(word, "://") ? address_of_url(word) : NULL;
		const struct inv_node *n = host ? find_node(f->run->inv, host) : NULL;

		if (n && only && n != only)
			return;
		only = n ?: only;
	}
	if (only)
		warn_of_node(f, key, only);
}

/* ---- subnets ---- */

/* Returns true if one of the subnets, which have commas between them, has the start of another. */
static bool contains(const char *subnets, const char *other)
{
	auto_free char *list = strs_copy(subnets),
		       *address = MUST(strndup(other, strcspn(other, "/")));

	for (char *rest = list, *prefix; (prefix = strsep(&rest, ","));) {
		const char *start = strsep(&prefix, "/");

		if (prefix && address_same_subnet(start, address, (int)strtol(prefix, NULL, 10)))
			return true;
	}
	return false;
}

static const char *pod_subnet(const struct run *r)
{
	const char *known = run_plane(r)->pod_subnet;

	return *known || !r->inv->pod_subnet ? known : r->inv->pod_subnet;
}

/* Returns what is wrong with a subnet for pods, or NULL. The caller frees it. */
static char *find_clash(const struct run *r, const char *subnet)
{
	const char *services = run_plane(r)->service_subnet, *pods = pod_subnet(r);

	if (strstr(pods, subnet))
		return NULL;
	for (const struct inv_node *n = r->inv->nodes; n < r->inv->nodes + r->inv->nnodes; n++)
		if (contains(subnet, n->address))
			return buf_text("has the address of %s", n->name);
	if (contains(subnet, services) || contains(services, subnet))
		return buf_text("overlaps the serviceSubnet %s", services);
	return *pods && !contains(pods, subnet) ? buf_text("is not in the podSubnet %s", pods) :
						  NULL;
}

static void check_pool(struct fit *f, const char *key, const char *value)
{
	if (!contains(value, value) || f->subnets++ >= SUBNETS_MAX)
		return;
	auto_free char *clash = find_clash(f->run, value);

	if (clash)
		verdict_add(f->verdict, false,
			    "networkPlugin: the subnet %.100s (%s) %s; give the plugin the "
			    "cluster's podSubnet",
			    value, key, clash);
}

/* Charts have a default for it, which counts only in a cluster with IPv6. */
static void check_pool_six(struct fit *f, const char *key, const char *value)
{
	if (strchr(pod_subnet(f->run), ':'))
		check_pool(f, key, value);
}

static void check_routed(struct fit *f, const char *key, const char *value)
{
	const char *pods = pod_subnet(f->run);

	if (*pods && contains(value, value) && !contains(value, pods) && !contains(pods, value))
		verdict_add(f->verdict, false,
			    "networkPlugin: the subnet %.100s (%s) does not have the podSubnet %s; "
			    "use one that has",
			    value, key, pods);
}

static void check_flannel(struct fit *f, const char *key, const char *value)
{
	auto_json json_t *settings = json_loads(value, 0, NULL);

	check_pool(f, key, json_find_text(settings, "Network"));
	check_pool_six(f, key, json_find_text(settings, "IPv6Network"));
}

/* ---- all settings ---- */

/* The keys are those of values, ConfigMaps and resources, or names of environment variables. */
static const struct {
	const char *parent, *key; /* the former is NULL for any */
	void (*check)(struct fit *f, const char *key, const char *value);
} checks[] = {
	{ NULL, "k8sServiceHost", check_host },
	{ NULL, "KUBERNETES_SERVICE_HOST", check_host },
	{ "kubernetesServiceEndpoint", "host", check_host },
	{ NULL, "k8sServicePort", check_port },
	{ NULL, "KUBERNETES_SERVICE_PORT", check_port },
	{ NULL, "clusterPoolIPv4PodCIDRList", check_pool },
	{ NULL, "clusterPoolIPv6PodCIDRList", check_pool_six },
	{ NULL, "cluster-pool-ipv4-cidr", check_pool },
	{ NULL, "cluster-pool-ipv6-cidr", check_pool_six },
	{ NULL, "CALICO_IPV4POOL_CIDR", check_pool },
	{ NULL, "CALICO_IPV6POOL_CIDR", check_pool_six },
	{ "ipPools", "cidr", check_pool },
	{ NULL, "podCidr", check_pool },
	{ NULL, "ipv4NativeRoutingCIDR", check_routed },
	{ NULL, "ipv4-native-routing-cidr", check_routed },
	{ NULL, "net-conf.json", check_flannel },
};

static const struct {
	const char *key, *value;
} replacements[] = {
	{ "kubeProxyReplacement", "true" },
	{ "kubeProxyReplacement", "strict" },
	{ "kube-proxy-replacement", "true" },
	{ "kube-proxy-replacement", "strict" },
	{ "FELIX_BPFENABLED", "true" },
	{ "bpfEnabled", "true" },
	{ "linuxDataplane", "BPF" },
	{ "args", "--run-service-proxy=true" },
	{ "proxyAll", "true" },
	{ "name", "kube-proxy" },
};

static const struct {
	const char *container, *plugin;
} agents[] = { { "kube-flannel", "flannel" },
	       { "calico-node", "calico" },
	       { "cilium-agent", "cilium" } };

static void check_setting(struct fit *f, const char *parent, const char *key, const char *value)
{
	for (size_t i = 0; i < countof(checks); i++)
		if (!strcmp(key, checks[i].key) &&
		    (!checks[i].parent || !strcmp(parent, checks[i].parent)))
			checks[i].check(f, key, value);
	for (size_t i = 0; i < countof(replacements); i++)
		f->replaces_proxy |= !strcmp(key, replacements[i].key) &&
				     !strcasecmp(value, replacements[i].value);
	for (size_t i = 0; !f->plugin && i < countof(agents); i++)
		if (!strcmp(parent, "containers") && !strcmp(value, agents[i].container))
			f->plugin = agents[i].plugin;
	if (!strcmp(key, "serviceTopology") || !strcmp(key, "enable-service-topology"))
		f->has_topology = !strcmp(value, "true");
	f->has_own_pool |= !strcmp(parent, "ipam") && !strcmp(value, "cluster-pool");
}

/* The texts of a list count as one. */
static void check_texts(struct fit *f, const char *key, const json_t *value)
{
	auto_wipe struct buf all = BUF_INIT;
	json_t *item;

	JSON_EACH(item, value)
		buf_printf(&all, "%s ", json_string_value(item) ?: "");
	check_urls(f, key, json_string_value(value) ?: buf_str(&all));
}

static void walk(struct fit *f, const char *parent, const char *key, json_t *value)
{
	const char *name = json_string_value(json_object_get(value, "name"));
	json_t *item;

	if (json_is_string(value)) {
		check_setting(f, parent, key, json_string_value(value));
	} else if (json_is_integer(value) || json_is_boolean(value)) {
		auto_free char *text = MUST(json_dumps(value, JSON_ENCODE_ANY));

		check_setting(f, parent, key, text);
	} else if (name && json_object_get(value, "value")) {
		check_texts(f, name, json_object_get(value, "value"));
		walk(f, key, name, json_object_get(value, "value"));
	} else if (strcmp(key, "openAPIV3Schema") != 0) {
		JSON_EACH(item, value)
			walk(f, parent, key, item);
		for (void *at = json_object_iter(value); at;
		     at = json_object_iter_next(value, at)) {
			check_texts(f, json_object_iter_key(at), json_object_iter_value(at));
			walk(f, key, json_object_iter_key(at), json_object_iter_value(at));
		}
	}
}

/* ---- kube-proxy ---- */

static const char *other_cure(const char *plugin)
{
	if (!plugin)
		return ", unless the plugin replaces kube-proxy";
	if (!strcmp(plugin, "cilium"))
		return ", or set 'kubeProxyReplacement: true' in the plugin's values";
	return strcmp(plugin, "calico") ? "" : ", or use a manifest with Calico's eBPF data plane";
}

bool addons_lacks_proxy(const struct run *r)
{
	return (!r->inv->hosted.config && kubeadm_skips(r->documents, "proxy")) ||
	       kubeadm_disables(r->documents, "proxy");
}

static void check_proxy(const struct fit *f, const struct addons_seen *seen)
{
	const struct run *r = f->run;
	bool is_skipped = !r->inv->hosted.config && kubeadm_skips(r->documents, "proxy");
	bool is_absent = addons_lacks_proxy(r);
	const char *plugin = seen->is_partial ? NULL : f->plugin;

	if (is_absent && !f->replaces_proxy)
		verdict_add(f->verdict, f->verdict->creates && plugin && !seen->has_proxy,
			    "%s: with %s, the cluster gets no kube-proxy, and %s needs it for "
			    "Services; remove that setting%s",
			    r->inv->kubeadm.config, is_skipped ? "skipPhases" : "proxy.disabled",
			    plugin ?: "the network plugin",
			    seen->has_proxy ? ", unless an addon replaces kube-proxy" :
					      other_cure(plugin));
	else if (is_absent && f->lacks_host && f->plugin && !seen->is_partial)
		verdict_add(f->verdict, false,
			    "networkPlugin: without kube-proxy, %s cannot reach the API through "
			    "its Service; set k8sServiceHost or KUBERNETES_SERVICE_HOST to %s",
			    f->plugin, inventory_inside(r->inv).host);
	else if (!is_absent && f->replaces_proxy && f->verdict->creates)
		verdict_add(f->verdict, false,
			    "networkPlugin: the plugin replaces kube-proxy, but the cluster gets "
			    "both; set 'proxy: {disabled: true}' in the ClusterConfiguration of "
			    "the kubeadm file");
}

void addons_judge_fit(const struct run *r, const struct addons_seen *seen, struct verdict *v)
{
	const char *name = r->inv->plugin.name;
	bool gets_host = name && !strcmp(name, "cilium"); /* from addons_plugin_values() */
	struct fit f = { .run = r, .verdict = v, .plugin = name, .lacks_host = !gets_host };

	walk(&f, "", "", seen->settings);
	if (f.has_own_pool && !f.subnets)
		check_pool(&f, "the default of clusterPoolIPv4PodCIDRList", CILIUM_POOL);
	check_proxy(&f, seen);
	if (f.plugin && !strcmp(f.plugin, "cilium"))
		v->dns_doubt = f.has_topology ? NULL : ADDON_DNS_CILIUM;
	else if (f.replaces_proxy || addons_lacks_proxy(r))
		v->dns_doubt = ADDON_DNS_NO_PROXY;
}
