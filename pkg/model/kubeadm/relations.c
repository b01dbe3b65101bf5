/* kubeadm's rules between fields. Any value can still have a wrong type. */
#include <ctype.h>
#include <string.h>

#include "base/near.h"
#include "base/pattern.h"
#include "kubeadm/args.h"
#include "kubeadm/releases_rules.h"
#include "kubeadm/values.h"

#define NODE_BITS_MAX 16

#define REFUSE(c, at, ...) kubeadm_find(c, KUBEADM_REFUSED, at, __VA_ARGS__)

/* Returns a value of this type, or NULL. */
static const struct yaml_node *find(const struct yaml_node *map, const char *path,
				    enum yaml_type type)
{
	const struct yaml_node *n = yaml_find(map, path);

	return !yaml_is_null(n) && n->type == type && (n->type != YAML_SCALAR || n->len) ? n : NULL;
}

static const struct yaml_node *first_item(const struct yaml_node *map, const char *path)
{
	const struct yaml_node *list = find(map, path, YAML_SEQ);

	return list ? list->child : NULL;
}

static const struct yaml_node *key_of(const struct yaml_node *n)
{
	return n->key ? n->key : n;
}

/* A value of a wrong type has been reported already. */
static bool lacks(const struct yaml_node *map, const char *path)
{
	const struct yaml_node *n = yaml_find(map, path);

	return yaml_is_null(n) || (n->type == YAML_SCALAR && !n->len);
}

/* Kubernetes' programs do not start with such a value. The two exceptions count seconds. */
static void check_unit(const struct kubeadm_config *c, const struct yaml_node *arg)
{
	const struct yaml_node *name = arg->key ?: find(arg, "name", YAML_SCALAR),
			       *value = arg->key ? arg : find(arg, "value", YAML_SCALAR);

	if (name && name->value && value && value->value && value->len < 10 &&
	    pattern_matches("[1-9]*([0-9])", value->value, 0) &&
	    pattern_matches("*-@(period|duration|ttl|timeout|interval|deadline)", name->value, 0) &&
	    !pattern_matches("@(min-request-timeout|eviction-max-pod-grace-period)", name->value,
			     0))
		kubeadm_find(c, KUBEADM_ADVICE, value, "%.100s needs a unit, as in %ss",
			     name->value, value->value);
}

static void check_arguments(const struct kubeadm_config *c, const struct kubeadm_doc *d,
			    const char *path)
{
	const struct yaml_node *args = find(d->root, path,
					    d->api < KUBEADM_V1BETA4 ? YAML_MAP : YAML_SEQ);

	for (const struct yaml_node *n = args ? args->child : NULL; n; n = n->next)
		if (n->key ? !n->key->len :
			     (n->type == YAML_MAP || yaml_is_null(n)) && lacks(n, "name"))
			REFUSE(c, key_of(n), "the argument has no name; add one, or remove it");
		else if (strncmp(path, "etcd", strlen("etcd")) != 0) /* it counts milliseconds */
			check_unit(c, n);
}

/* ---- ClusterConfiguration ---- */

static void check_external(const struct kubeadm_config *c, const struct yaml_node *external)
{
	const struct yaml_node *url = first_item(external, "endpoints");
	bool has_ca = !lacks(external, "caFile"), has_cert = !lacks(external, "certFile"),
	     has_key = !lacks(external, "keyFile");

	if (has_cert != has_key)
		REFUSE(c, key_of(external), "certFile and keyFile go together; add %s",
		       has_cert ? "keyFile" : "certFile");
	if (has_cert && !has_ca)
		REFUSE(c, key_of(external), "a client certificate needs etcd's CA; add caFile");
	if (!url)
		kubeadm_find(c, kubeadm_weigh_rule(c, RELEASES_NEEDS_ENDPOINTS), key_of(external),
			     "the API servers cannot find this etcd; list its endpoints");
	for (; url && (has_ca || has_cert || has_key); url = url->next)
		if (url->value && strncasecmp(url->value, "https:", 6) != 0 &&
		    isalpha((unsigned char)*url->value) && strchr(url->value, ':'))
			REFUSE(c, url, "with certificates, the endpoint needs TLS; use https://");
}

/* The next release's kubeadm also installs this one. */
static void check_http_endpoints(const struct kubeadm_config *c, const struct yaml_node *n)
{
	const char *version = kubeadm_checked_release(c);

	if (n && releases_is_known(version) &&
	    !releases_has_rule(version, RELEASES_READS_HTTP_ENDPOINTS))
		kubeadm_find(
			c, KUBEADM_ADVICE, key_of(n),
			"kubeadm before 1.%d has no field 'httpEndpoints'; remove it, or use a "
			"newer kubeadm",
			releases_first_with_rule(RELEASES_READS_HTTP_ENDPOINTS));
}

static void check_etcd(const struct kubeadm_config *c, const struct yaml_node *root)
{
	const struct yaml_node *external = find(root, "etcd.external", YAML_MAP);

	if (external && find(root, "etcd.local", YAML_MAP))
		REFUSE(c, key_of(external), "etcd is either local or external; remove one of them");
	if (external)
		check_external(c, external);
	check_http_endpoints(c, yaml_get(external, "httpEndpoints"));
}

/* The controller manager gives each node a part of the subnet. */
static void check_node_mask(const struct kubeadm_config *c, const struct yaml_node *root,
			    const struct yaml_node *at, const struct kubeadm_subnet *s)
{
	const struct yaml_node *args = yaml_find(root, "controllerManager.extraArgs");
	const char *name = s->bits == 32 ? "node-cidr-mask-size-ipv4" : "node-cidr-mask-size-ipv6",
		   *allocates = args_value(args, "allocate-node-cidrs"),
		   *given = args_value(args, name);
	char *end = NULL;
	long mask = given && *given ? strtol(given, &end, 10) : s->bits == 32 ? 24 : 64;

	if (allocates && !strcmp(allocates, "false"))
		return;
	if (end && *end)
		REFUSE(c, args_find(args, name), "%s is not a number; use one such as 24", name);
	else if (s->prefix > mask || mask > s->prefix + NODE_BITS_MAX)
		REFUSE(c, at,
		       "a /%d is too %s for nodes that each get a /%ld; change it, or the "
		       "controller manager's %s",
		       s->prefix, s->prefix > mask ? "small" : "large", mask, name);
}

static void check_sizes(const struct kubeadm_config *c, const struct yaml_node *root, bool of_pods)
{
	const struct yaml_node *n = find(root,
					 of_pods ? "networking.podSubnet" :
						   "networking.serviceSubnet",
					 YAML_SCALAR);
	struct kubeadm_subnet all[2];
	size_t count = n ? kubeadm_read_subnets(n->value, all) : 0;

	for (const struct kubeadm_subnet *s = all; s < all + count; s++)
		if (s->bits - s->prefix < KUBEADM_HOST_BITS_MIN)
			REFUSE(c, n, "a /%d has too few addresses; use at least a /%d", s->prefix,
			       s->bits - KUBEADM_HOST_BITS_MIN);
		else if (of_pods)
			check_node_mask(c, root, n, s);
		else if (s->bits - s->prefix > KUBEADM_SERVICE_BITS_MAX)
			REFUSE(c, n, "a /%d is too large for Services; use at most a /%d",
			       s->prefix, s->bits - KUBEADM_SERVICE_BITS_MAX);
}

/* version is NULL unless the file has an exact one. */
static void check_gate(const struct kubeadm_config *c, const struct kubeadm_doc *d,
		       const struct yaml_node *key, const char *version)
{
	static const char *const gates[] = {
		"ControlPlaneKubeletLocalMode",
		"NodeLocalCRISocket",
		"PublicKeysECDSA",
		"RootlessControlPlane",
		"WaitForAllControlPlaneComponents",
		NULL,
	};
	const struct release *oldest = version ? releases_get(version) : releases_first(d->api);
	const struct releases_option *gone = releases_gone(releases_get(NULL), "kubeadm",
							   key->value, NULL);
	const char *near = gone ? NULL : near_match(key->value, gates);
	bool is_newer = version && releases_minor(version) > KUBEADM_CHECKED_MINOR;
	bool is_refused = releases_gone(oldest, "kubeadm", key->value, NULL);
	bool is_open = !version && !c->report->is_completed; /* else see kubeadm_list_removed() */

	if (gone && (is_refused || is_open))
		kubeadm_find(c, is_refused ? KUBEADM_REFUSED : KUBEADM_ADVICE, key,
			     "kubeadm dropped '%s' in 1.%d; %s", key->value, gone->gone,
			     gone->instead);
	else if (near && strcmp(near, key->value) != 0)
		REFUSE(c, key, "unknown feature gate '%.100s'; did you mean '%s'?", key->value,
		       near);
	else if (!near && !gone)
		kubeadm_find(c, is_newer ? KUBEADM_ADVICE : KUBEADM_REFUSED, key,
			     "'%.100s' is not a feature gate of kubeadm itself; move it to a "
			     "component's argument feature-gates",
			     key->value);
}

/* gates is the map, or the value of a merge key in it. */
static void check_gates(const struct kubeadm_config *c, const struct kubeadm_doc *d,
			const struct yaml_node *gates, const char *version)
{
	for (const struct yaml_node *n = gates ? gates->child : NULL;
	     n && !kubeadm_is_full(c->report, KUBEADM_REFUSED); n = n->next)
		if (n->merge || !n->key)
			check_gates(c, d, n, version);
		else
			check_gate(c, d, n->key, version);
}

static void check_cluster(const struct kubeadm_config *c, const struct kubeadm_doc *d)
{
	static const char *const lists[] = { "apiServer.extraArgs", "controllerManager.extraArgs",
					     "scheduler.extraArgs", "etcd.local.extraArgs" };
	const struct yaml_node *n = find(d->root, "kubernetesVersion", YAML_SCALAR),
			       *gates = find(d->root, "featureGates", YAML_MAP);
	const char *version = n && releases_is_exact(n->value) ? n->value : NULL;
	auto_err struct err old = ERR_INIT;

	for (size_t i = 0; i < countof(lists); i++)
		check_arguments(c, d, lists[i]);
	check_etcd(c, d->root);
	if (version && releases_check_api(d->api, version, &old) < 0)
		REFUSE(c, n,
		       "%s: set a newer kubernetesVersion, or convert the original file with "
		       "'hactl config migrate --kubernetes-version %s'",
		       old.msg, version);
	if (d->api < KUBEADM_V1BETA3) /* its releases have other limits, and other gates */
		return;
	check_sizes(c, d->root, true);
	check_sizes(c, d->root, false);
	check_gates(c, d, gates, version);
}

/* ---- InitConfiguration and JoinConfiguration ---- */

/* kubeadm gives each token a ttl and a group. */
static void check_token(const struct kubeadm_config *c, const struct yaml_node *item)
{
	const struct yaml_node *token = yaml_get(item, "token"),
			       *expires = find(item, "expires", YAML_SCALAR),
			       *first = first_item(item, "usages"), *usage = first;

	if (yaml_is_string(token) && !token->len)
		REFUSE(c, token, "the token is empty; remove the field, and kubeadm creates one");
	if (expires)
		REFUSE(c, key_of(expires),
		       "kubeadm always sets ttl, which excludes expires; use ttl");
	while (usage && (!usage->value || strcmp(usage->value, "authentication") != 0))
		usage = usage->next;
	if (first && !usage)
		REFUSE(c, first, "the token's groups need another usage; add authentication");
}

static void check_discovery(const struct kubeadm_config *c, const struct yaml_node *root)
{
	const struct yaml_node *token = find(root, "discovery.bootstrapToken", YAML_MAP),
			       *file = find(root, "discovery.file", YAML_MAP),
			       *at = yaml_get(root, "discovery");
	bool is_unsafe = false;

	if (lacks(root, "discovery.bootstrapToken") && lacks(root, "discovery.file"))
		REFUSE(c, at ? key_of(at) : root,
		       "the node cannot find its cluster; add discovery.bootstrapToken or "
		       "discovery.file");
	if (token && file)
		REFUSE(c, key_of(file), "discovery uses a bootstrapToken or a file; remove one");
	if (file && lacks(file, "kubeConfigPath"))
		REFUSE(c, key_of(file), "the file has no path; add kubeConfigPath");
	if (!token)
		return;
	if (lacks(token, "token"))
		REFUSE(c, key_of(token),
		       "the token is missing; add one from 'kubeadm token create'");
	if (lacks(token, "apiServerEndpoint"))
		REFUSE(c, key_of(token), "the cluster's address is missing; add apiServerEndpoint");
	(void)!yaml_bool(yaml_get(token, "unsafeSkipCAVerification"), &is_unsafe);
	if (!is_unsafe && !first_item(token, "caCertHashes") &&
	    !find(token, "caCertHashes", YAML_SCALAR))
		REFUSE(c, key_of(token),
		       "the node cannot verify its cluster; add caCertHashes, from 'kubeadm token "
		       "create --print-join-command'");
}

/* ---- UpgradeConfiguration ---- */

static void check_patches(const struct kubeadm_config *c, const struct yaml_node *root,
			  const char *path)
{
	const struct yaml_node *patches = find(root, path, YAML_MAP),
			       *dir = find(patches, "directory", YAML_SCALAR);

	if (patches && lacks(patches, "directory"))
		kubeadm_find(c, kubeadm_weigh_upgrade(c, root), key_of(patches),
			     "the patches have no directory; add one, or remove the field");
	else if (yaml_is_string(dir))
		kubeadm_check_value(c, RULE_PATH, dir, "directory", kubeadm_weigh_upgrade(c, root));
}

void kubeadm_check_relations(const struct kubeadm_config *c, const struct kubeadm_doc *d)
{
	if (d->api == KUBEADM_V1)
		REFUSE(c, yaml_get(d->root, "apiVersion"),
		       "v1 is experimental, and no kubeadm creates a cluster from it; "
		       "use " KUBEADM_GROUP "v1beta4");
	if (d->kind == CLUSTER)
		check_cluster(c, d);
	if (d->kind == INIT || d->kind == JOIN)
		check_arguments(c, d, "nodeRegistration.kubeletExtraArgs");
	if (d->kind == JOIN && !c->report->is_completed)
		check_discovery(c, d->root);
	if (d->kind == UPGRADE) {
		check_patches(c, d->root, "apply.patches");
		check_patches(c, d->root, "node.patches");
	}
	for (const struct yaml_node *n = d->kind == INIT ? first_item(d->root, "bootstrapTokens") :
							   NULL;
	     n; n = n->next)
		check_token(c, n);
}
