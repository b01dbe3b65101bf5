/* Finds settings that cannot work on these machines. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "render/site.h"

#include "base/address.h"
#include "base/strs.h"
#include "kubeadm/args.h"
#include "kubeadm/places.h"
#include "plane/options.h"
#include "render/agree.h"
#include "render/completion.h"
#include "render/subnets.h"

struct look {
	const struct kubeadm_config *config; /* or NULL */
	const struct site *site;
	struct err *err;
	struct strs *errors; /* so far, because the checks continue after one */
};

enum { ERRORS_MAX = 20 };

/* Moves l->err to the errors if rc, the result of a check, is a failure. */
static void keep_error(const struct look *l, int rc)
{
	if (rc == 0)
		return;
	if (l->errors->n < ERRORS_MAX && !strs_has(l->errors, l->err->msg))
		strs_add(l->errors, l->err->msg);
	err_clear(l->err);
}

/* ---- settings of one node that others get, too ---- */

enum receivers { FIRST, JOINING, CONTROL_PLANE, EVERY };

static bool receives(const struct site *s, enum receivers who, size_t i)
{
	return who == FIRST         ? i == 0 :
	       who == JOINING       ? s->nodes[i].joins :
	       who == CONTROL_PLANE ? i < s->ncontrol_plane :
				      true;
}

/* Returns true for settings with a name or address of the node itself. */
static bool is_own(const char *name)
{
	static const char *const parts[] = { "listen-", "advertise", "bind", "hostname" };
	static const char *const names[] = { "address", "name", "node-ip", "provider-id",
					     "providerID" };

	for (size_t i = 0; i < countof(parts); i++)
		if (strcasestr(name, parts[i]))
			return true;
	for (size_t i = 0; i < countof(names); i++)
		if (!strcmp(name, names[i]))
			return true;
	return false;
}

/* The issuer of tokens may run on one of the nodes. Clients read external-hostname; nothing listens
 * there. */
static bool is_for_clients(const char *name)
{
	return !strncmp(name, "oidc-", 5) || !strcmp(name, "service-account-issuer") ||
	       !strcmp(name, "service-account-jwks-uri") || !strcmp(name, "external-hostname");
}

/* Returns true if an item of a value is this address or name: "m1", "10.0.0.1:2379",
 * "m1=https://[fd00::1]". */
static bool is_host(const char *item, const char *address, const char *name)
{
	const char *url = strstr(item, "://"), *at = url ? url + 3 : item;
	auto_free char *host = MUST(strdup(*at == '[' ? at + 1 : at));

	if (address_same(host, address))
		return true;
	host[strcspn(host, *at == '[' ? "]" : ":/")] = '\0';
	return address_same(host, address) || (name && !strcmp(host, name));
}

/* Returns the node that a value refers to, or NULL. If own, the first of several. */
static const struct site_machine *find_node(const struct site *s, size_t n, const char *value,
					    bool own)
{
	const struct site_machine *found = NULL;
	auto_free char *list = MUST(strdup(value));
	char *save = NULL;

	for (char *item = strtok_r(list, ", ", &save); item; item = strtok_r(NULL, ", ", &save))
		for (size_t i = 0; i < n; i++) {
			const struct site_machine *m = &s->nodes[i];

			if (m == found ||
			    !is_host(item, m->address, own || strstr(item, "://") ? m->name : NULL))
				continue;
			if (found)
				return own ? found : NULL;
			found = m;
		}
	return found;
}

static int check_vips(const struct look *l, const char *name, const struct yaml_node *value)
{
	for (int i = 0; i < 2; i++)
		if (l->site->vips[i] && is_own(name) &&
		    is_host(value->value, l->site->vips[i], NULL))
			return yaml_error(
				l->config->stream, value, l->err,
				"'%.100s' is the VIP, which only one node has at a time; remove it",
				name);
	return 0;
}

/* Returns the next step for a setting that fits only one node. The caller frees it. */
static char *advise_on_own(enum receivers who, const char *name, const struct site_machine *fits)
{
	bool listens = !strncmp(name, "listen-", 7) || !strcmp(name, "bind-address");
	const char *any = !strchr(fits->address, ':') ? "0.0.0.0" : *name == 'l' ? "[::]" : "::";

	if (who != CONTROL_PLANE)
		return buf_text("remove it");
	return buf_text("remove it, %s%s%sor set it with a kubeadm patch, which can differ on each "
			"node (patches.directory in the InitConfiguration)",
			listens ? "use " : "", listens ? any : "",
			listens ? " for all addresses, " : "");
}

static int check_own(const struct look *l, enum receivers who, const char *name,
		     const struct yaml_node *value)
{
	const struct site *s = l->site;
	const struct site_machine *fits = find_node(s,
						    who == CONTROL_PLANE ? s->ncontrol_plane : s->n,
						    value->value, is_own(name));
	bool unique = !strcmp(name, "provider-id") || !strcmp(name, "providerID");

	if (is_for_clients(name))
		return 0;
	for (size_t i = 0, n = 0; i < s->n; i++) {
		if (!receives(s, who, i))
			continue;
		if (unique && n++)
			return yaml_error(l->config->stream, value, l->err,
					  "%s gets the same '%s' as other nodes; remove it",
					  s->nodes[i].name, name);
		if (fits && fits != &s->nodes[i]) {
			auto_free char *advice = advise_on_own(who, name, fits);

			return yaml_error(l->config->stream, value, l->err,
					  "'%.100s' only works on %s, but %s gets it, too; %s",
					  name, fits->name, s->nodes[i].name, advice);
		}
	}
	return check_vips(l, name, value);
}

/* ---- arguments ---- */

typedef int check_argument(const struct look *l, const char *of, const char *name,
			   const struct yaml_node *value);

/* Arguments that a cluster of several nodes needs, and that are off. */
static const struct {
	const char *component, *name, *why;
	size_t ncontrol_plane; /* only with this many control-plane nodes or more */
} unfit[] = {
	{ "apiServer", "anonymous-auth",
	  "kubeadm cannot join nodes, and the kubelet restarts the API server", 1 },
	{ "controllerManager", "leader-elect",
	  "the controller managers of all control-plane nodes work against each other", 2 },
	{ "scheduler", "leader-elect",
	  "the schedulers of all control-plane nodes work against each other", 2 },
};

static int check_fitness(const struct look *l, const char *component, const char *name,
			 const struct yaml_node *value)
{
	for (size_t i = 0; args_is_off(value->value) && i < countof(unfit); i++)
		if (!strcmp(component, unfit[i].component) && !strcmp(name, unfit[i].name) &&
		    l->site->ncontrol_plane >= unfit[i].ncontrol_plane)
			return yaml_error(l->config->stream, value, l->err,
					  "with '%s: %s', %s; remove it", name, value->value,
					  unfit[i].why);
	return 0;
}

static int check_file(const struct look *l, const char *component, const char *name,
		      const struct yaml_node *value)
{
	if (!strcmp(component, "etcd.local") ||
	    !kubeadm_lacks_file(l->config, component, name, value->value))
		return 0;
	return yaml_error(l->config->stream, value, l->err,
			  "the %s cannot read '%.200s', because its container does not "
			  "have it; add the file or its directory to %s.extraVolumes",
			  strcmp(component, "apiServer") ? component : "API server", value->value,
			  component);
}

static int check_component(const struct look *l, const char *component, const char *name,
			   const struct yaml_node *value)
{
	bool server = !strcmp(component, "apiServer");

	if (check_fitness(l, component, name, value) < 0)
		return -1;
	if (check_own(l, CONTROL_PLANE, name, value) < 0 ||
	    check_file(l, component, name, value) < 0)
		return -1;
	if (server && !strcmp(name, "bind-address") && l->site->vips[0] &&
	    strcmp(value->value, "0.0.0.0") && strcmp(value->value, "::"))
		return yaml_error(
			l->config->stream, value, l->err,
			"with this 'bind-address', no API server answers on the VIP %s; remove it",
			l->site->vips[0]);
	return 0;
}

static int check_port(const struct look *l)
{
	const struct kubeadm_place port = kubeadm_in_effect(l->config, KUBEADM_API_PORT);
	long known = 0;

	if (yaml_int(kubeadm_read_field(l->config, KUBEADM_API_PORT).at, &known) < 0 || !known)
		known = 6443;
	if (!port.is_option || strtol(port.text, NULL, 10) == known)
		return 0;
	return yaml_error(l->config->stream, port.at, l->err,
			  "kubeadm does not see this port; set localAPIEndpoint.bindPort in an "
			  "InitConfiguration instead");
}

/* Returns true if a label's domain is this one, or below it. */
static bool is_below(const char *label, const char *domain)
{
	size_t len = strcspn(label, "/"), n = strlen(domain);

	return label[len] && len >= n && !memcmp(label + len - n, domain, n) &&
	       (len == n || label[len - n - 1] == '.');
}

/* Returns true if a kubelet may give itself this label. It does not start with others of
 * Kubernetes. */
static bool is_free_label(const char *label)
{
	static const char *const known[] = {
		"kubernetes.io/hostname",
		"kubernetes.io/os",
		"kubernetes.io/arch",
		"topology.kubernetes.io/zone",
		"topology.kubernetes.io/region",
		"failure-domain.beta.kubernetes.io/zone",
		"failure-domain.beta.kubernetes.io/region",
		"beta.kubernetes.io/instance-type",
		"beta.kubernetes.io/os",
		"beta.kubernetes.io/arch",
	};

	for (size_t i = 0; i < countof(known); i++)
		if (!strcmp(label, known[i]))
			return true;
	return is_below(label, "kubelet.kubernetes.io") || is_below(label, "node.kubernetes.io") ||
	       !(is_below(label, "kubernetes.io") || is_below(label, "k8s.io"));
}

static int check_labels(const struct look *l, const struct yaml_node *value)
{
	auto_free char *list = MUST(strdup(value->value));
	char *save = NULL;

	for (char *label = strtok_r(list, ", ", &save); label;
	     label = strtok_r(NULL, ", ", &save)) {
		label[strcspn(label, "=")] = '\0';
		if (!is_free_label(label))
			return yaml_error(l->config->stream, value, l->err,
					  "the kubelet does not start with the label '%.200s'; use "
					  "'labels' of the node in hactl.yaml",
					  label);
	}
	return 0;
}

/* Nodes that join inherit most arguments of the first node's kubelet. */
static int check_kubelet(const struct look *l, const char *kind, const char *name,
			 const struct yaml_node *value)
{
	static const char *const unlike[] = { "node-ip", "hostname-override", "provider-id" };
	enum receivers who = !strcmp(kind, "JoinConfiguration") ? JOINING : EVERY;

	if (!strcmp(name, "node-labels"))
		return check_labels(l, value);
	for (size_t i = 0; who == EVERY && i < countof(unlike); i++)
		if (!strcmp(name, unlike[i]))
			who = FIRST;
	return is_own(name) ? check_own(l, who, name, value) : 0;
}

/* Checks arguments: a map of names and values or, since v1beta4, a list of both. */
static void check_each(const struct look *l, const struct yaml_node *args, const char *of,
		       check_argument *check)
{
	for (const struct yaml_node *n = args && args->type != YAML_SCALAR ? args->child : NULL; n;
	     n = n->next) {
		const struct yaml_node *name = n->key ? n->key : yaml_get(n, "name"),
				       *value = n->key ? n : yaml_get(n, "value");

		if (n->key && n->key->value && !strcmp(n->key->value, "<<"))
			check_each(l, n, of, check);
		if (name && name->value && value && value->value)
			keep_error(l, check(l, of, name->value, value));
	}
}

static void check_components(const struct look *l, const struct yaml_node *root)
{
	static const char *const components[] = { "apiServer", "controllerManager", "scheduler",
						  "etcd.local" };

	for (size_t i = 0; i < countof(components); i++) {
		const struct yaml_node *component = yaml_find(root, components[i]);

		if (component)
			check_each(l, yaml_get(component, "extraArgs"), components[i],
				   check_component);
	}
}

/* ---- fields ---- */

static const struct {
	const char *kind, *path;
	enum receivers who;
} fields[] = {
	{ "InitConfiguration", "nodeRegistration.name", FIRST },
	{ "InitConfiguration", "localAPIEndpoint.advertiseAddress", FIRST },
	{ "JoinConfiguration", "nodeRegistration.name", JOINING },
	{ "JoinConfiguration", "controlPlane.localAPIEndpoint.advertiseAddress", JOINING },
	{ "KubeletConfiguration", "address", EVERY },
	{ "KubeletConfiguration", "healthzBindAddress", EVERY },
	{ "KubeletConfiguration", "providerID", EVERY },
	{ "KubeProxyConfiguration", "bindAddress", EVERY },
	{ "KubeProxyConfiguration", "healthzBindAddress", EVERY },
	{ "KubeProxyConfiguration", "metricsBindAddress", EVERY },
	{ "KubeProxyConfiguration", "hostnameOverride", EVERY },
};

static void check_document(const struct look *l, const struct yaml_node *root)
{
	const struct yaml_node *kind = root ? yaml_get(root, "kind") : NULL;

	if (!kind || !kind->value)
		return;
	for (size_t i = 0; i < countof(fields); i++) {
		const struct yaml_node *value = strcmp(kind->value, fields[i].kind) ?
							NULL :
							yaml_find(root, fields[i].path);
		const char *dot = strrchr(fields[i].path, '.');

		if (value && value->value && *value->value)
			keep_error(l, check_own(l, fields[i].who, dot ? dot + 1 : fields[i].path,
						value));
	}
	check_each(l, yaml_find(root, "nodeRegistration.kubeletExtraArgs"), kind->value,
		   check_kubelet);
}

/* ---- the whole ---- */

/* render_init() refuses the same, but only once other steps have run. */
static void check_first(const struct look *l)
{
	const struct site_machine *m = l->site->nodes;
	const struct completion_node named = { .kind = INIT, .name = m->name };
	const struct completion_node addressed = {
		.kind = INIT,
		.endpoint_path = "localAPIEndpoint",
		/* not yet known for a DNS name */
		.address = l->site->n && address_same(m->address, m->address) ? m->address : NULL,
	};

	keep_error(l, completion_check_endpoint(l->config, CLUSTER, "controlPlaneEndpoint",
						l->site->endpoint, l->site->outside, l->err));
	if (!l->site->ncontrol_plane)
		return;
	keep_error(l, completion_check_node(l->config, &named, l->err));
	keep_error(l, completion_check_node(l->config, &addressed, l->err));
}

/* Different names in hactl.yaml can resolve to one address, as with forwarded ports in ssh_config.
 */
static int check_addresses(const struct look *l)
{
	const struct site_machine *m = l->site->nodes;

	for (size_t i = 0; i < l->site->n; i++)
		for (size_t j = 0; j < i; j++)
			if (address_same(m[i].address, m[j].address))
				return err_set(
					l->err, ERR_CONFIG,
					"%s and %s both have the address %s; in hactl.yaml, set "
					"address to each node's own address in the cluster's "
					"network, and sshAddress to the one that SSH connects to",
					m[j].name, m[i].name, m[i].address);
	return 0;
}

char *site_judge_etcd(const struct kubeadm_config *c, bool has_patches)
{
	const struct kubeadm_doc *d = c ? kubeadm_doc(c, CLUSTER) : NULL;
	const struct yaml_node *etcd = d && d->root ? yaml_find(d->root, "etcd.local") : NULL;
	auto_json json_t *settings = json_object(), *map = etcd ? yaml_to_json(etcd) : NULL;

	plane_flatten(settings, plane_prefix(PLANE_ETCD), map);
	return plane_judge_settings(settings, has_patches);
}

static int check_etcd(const struct look *l, const struct yaml_node *root)
{
	struct kubeadm_facts f;

	kubeadm_facts(l->config, &f);
	auto_free char *why = site_judge_etcd(l->config, f.patches_dir);

	if (!why)
		return 0;
	return yaml_error(l->config->stream, yaml_find(root, "etcd.local"), l->err, "%s", why);
}

void site_list_unfit(const struct kubeadm_config *c, const struct site *site, struct strs *errors)
{
	const struct kubeadm_doc *d = c ? kubeadm_doc(c, CLUSTER) : NULL;
	auto_err struct err one = ERR_INIT;
	const struct look l = { c, site, &one, errors };

	if (!d || !d->root)
		return;
	check_components(&l, d->root);
	keep_error(&l, check_port(&l));
	keep_error(&l, check_etcd(&l, d->root));
}

static void check_new_cluster(const struct look *l)
{
	keep_error(l, check_addresses(l));
	agree_check(l->config, l->site, l->errors);
	check_first(l);
	site_list_unfit(l->config, l->site, l->errors);
	keep_error(l, subnets_check(l->config, l->site, l->err));
}

int site_check(const struct kubeadm_config *c, const struct site *site, struct err *err)
{
	auto_strs struct strs errors = STRS_INIT;
	auto_err struct err one = ERR_INIT;
	const struct look l = { c, site, &one, &errors };
	auto_free char *all = NULL;

	for (size_t i = 0; c && i < yaml_count(c->stream); i++)
		check_document(&l, yaml_root(c->stream, i));
	if (!site->has_cluster)
		check_new_cluster(&l);
	if (!errors.n)
		return 0;
	all = strs_join(&errors, "\n");
	return err_set(err, ERR_CONFIG, "%s%s", all,
		       errors.n >= ERRORS_MAX ? "\ntoo many errors; there may be more" : "");
}
