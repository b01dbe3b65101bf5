/* Finds what a file sets and a running cluster does not have. */
#define _GNU_SOURCE
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "kubeadm/config.h"

#define MAX_VALUE 80 /* bytes shown of a value */

static void differ(const struct yaml_node *want, const struct yaml_node *have, const char *path,
		   struct strs *out);

/* kubeadm adds the "v". */
static bool is_same_version(const char *a, const char *b)
{
	a += *a == 'v';
	b += *b == 'v';
	return isdigit((unsigned char)*a) && !strcmp(a, b);
}

static bool same_scalar(const struct yaml_node *a, const struct yaml_node *b)
{
	long long first, second;
	bool yes, no;

	if (!strcmp(a->value, b->value) || is_same_version(a->value, b->value))
		return true;
	if (kubeadm_duration(a->value, &first) == 0 && kubeadm_duration(b->value, &second) == 0)
		return first == second;
	return yaml_bool(a, &yes) == 0 && yaml_bool(b, &no) == 0 && yes == no;
}

/* Returns true for arguments that the user did not set: kubeadm 1.20, render_init and
 * render_keep_etcd add them. value may be NULL. */
static bool is_added(const char *name, const char *value)
{
	static const struct {
		const char *name, *value;
	} added[] = {
		{ "authorization-mode", "Node,RBAC" },
		{ "IPv6DualStack", "true" }, /* to kube-proxy, from its own gates */
		{ "pre-vote", "true" },
		{ "initial-cluster-state", NULL },
		{ "shutdown-delay-duration", "3s" },
		{ "shutdown-watch-termination-grace-period", "5s" },
	};

	for (size_t i = 0; i < sizeof(added) / sizeof(*added); i++)
		if (!strcmp(name, added[i].name) &&
		    (!value || !added[i].value || !strcmp(value, added[i].value)))
			return true;
	return false;
}

/* Returns true if everything in want is also in have. */
static bool is_there(const struct yaml_node *want, const struct yaml_node *have)
{
	auto_strs struct strs ignored = STRS_INIT;

	differ(want, have, "", &ignored);
	return ignored.n == 0;
}

/* In certSANs, for example: kubeadm writes names in lower case. */
static bool is_same_name(const struct yaml_node *a, const struct yaml_node *b)
{
	return a->type == YAML_SCALAR && b->type == YAML_SCALAR && !strcasecmp(a->value, b->value);
}

static const struct yaml_node *find_same(const struct yaml_node *list, const struct yaml_node *item)
{
	for (const struct yaml_node *n = list && list->type == YAML_SEQ ? list->child : NULL; n;
	     n = n->next)
		if (is_same_name(item, n) || is_there(item, n))
			return n;
	return NULL;
}

/* Returns a scalar's value, or the name in a map. */
static const char *name_of(const struct yaml_node *n)
{
	const struct yaml_node *name = n->type == YAML_MAP ? yaml_get(n, "name") : n;

	return name && name->type == YAML_SCALAR ? name->value : "an entry";
}

static const struct yaml_node *find_named(const struct yaml_node *list,
					  const struct yaml_node *item)
{
	for (const struct yaml_node *n = list && list->type == YAML_SEQ ? list->child : NULL; n;
	     n = n->next)
		if (n->type == YAML_MAP && item->type == YAML_MAP && yaml_get(n, "name") &&
		    !strcmp(name_of(n), name_of(item)))
			return n;
	return NULL;
}

static const char *value_of(const struct yaml_node *n)
{
	return n->key                                      ? n->value :
	       n->type == YAML_MAP && yaml_get(n, "value") ? yaml_get(n, "value")->value :
							     NULL;
}

static void find_left(const struct yaml_node *want, const struct yaml_node *have, const char *path,
		      struct strs *out);

/* Looks in the maps that only the cluster has. */
static void find_below(const struct yaml_node *want, const struct yaml_node *have, const char *path,
		       struct strs *out)
{
	for (const struct yaml_node *n = have->child; n; n = n->next) {
		auto_free char *below = NULL;

		if (n->type == YAML_SCALAR || !yaml_is_null(yaml_get(want, n->key->value)))
			continue;
		below = buf_text("%s%s%s", path, *path ? "." : "", n->key->value);
		find_left(NULL, n, below, out);
	}
}

/* Reports entries that only the cluster has, in lists and maps that only users fill. */
static void find_left(const struct yaml_node *want, const struct yaml_node *have, const char *path,
		      struct strs *out)
{
	static const char *const filled[] = { "extraArgs", "certSANs", "extraVolumes",
					      "featureGates" };
	const char *last = strrchr(path, '.') ? strrchr(path, '.') + 1 : path;
	bool ours = false;

	for (size_t i = 0; i < sizeof(filled) / sizeof(*filled); i++)
		ours |= !strcmp(last, filled[i]);
	for (const struct yaml_node *n = ours && have && have->type != YAML_SCALAR ? have->child :
										     NULL;
	     n; n = n->next) {
		const char *name = n->key ? n->key->value : name_of(n);
		bool wanted = n->key ? yaml_get(want, name) != NULL :
				       find_same(want, n) || find_named(want, n);

		if (!wanted && !is_added(name, value_of(n)))
			strs_printf(out, "%s still has '%.*s'", path, MAX_VALUE, name);
	}
	if (!ours && have && have->type == YAML_MAP)
		find_below(want, have, path, out);
}

/* part: want, or a map that is merged into it. */
static void differ_map(const struct yaml_node *want, const struct yaml_node *part,
		       const struct yaml_node *have, const char *path, struct strs *out)
{
	for (const struct yaml_node *n = part->child; n; n = n->next) {
		auto_free char *below = NULL;

		if (n->merge || part->type == YAML_SEQ) {
			differ_map(want, n, have, path, out);
			continue;
		}
		if (is_added(n->key->value, n->value) || yaml_get(want, n->key->value) != n)
			continue;
		below = buf_text("%s%s%s", path, *path ? "." : "", n->key->value);
		differ(n, have ? yaml_get(have, n->key->value) : NULL, below, out);
	}
}

/* kubeadm adds the endpoint's name to the certificate itself. */
static bool is_endpoint(const struct yaml_node *item)
{
	const struct yaml_node *root = item, *endpoint;
	const char *host;

	while (root->parent)
		root = root->parent;
	endpoint = yaml_get(root, "controlPlaneEndpoint");
	if (item->type != YAML_SCALAR || !item->len || !endpoint || endpoint->type != YAML_SCALAR)
		return false;
	host = endpoint->value + (*endpoint->value == '[');
	return !strncasecmp(host, item->value, item->len) &&
	       strspn(host + item->len, ":]") == !!host[item->len];
}

static void differ_item(const struct yaml_node *want, const struct yaml_node *list,
			const char *path, struct strs *out)
{
	const struct yaml_node *named = find_named(list, want);
	auto_free char *below = NULL;

	if (find_same(list, want) || is_endpoint(want) ||
	    (!named && is_added(name_of(want), value_of(want))))
		return;
	below = buf_text("%s.%s", path, name_of(want));
	if (named)
		differ(want, named, below, out);
	else
		strs_printf(out, "%s lacks '%.*s'", path, MAX_VALUE, name_of(want));
}

/* kubeadm does not store fields with Go's zero value. Arguments and feature gates are maps, which
 * it stores. */
static bool is_omitted(const char *value, const char *path)
{
	return (!strcmp(value, "false") || !strcmp(value, "0")) && !strstr(path, "xtraArgs") &&
	       !strstr(path, "featureGates");
}

static void differ_scalar(const struct yaml_node *want, const struct yaml_node *have,
			  const char *path, struct strs *out)
{
	if (!have && is_omitted(want->value, path))
		return;
	if (!have || have->type != YAML_SCALAR)
		strs_printf(out, "%s is not set, and should be '%.*s'", path, MAX_VALUE,
			    want->value);
	else if (!same_scalar(want, have))
		strs_printf(out, "%s is '%.*s', not '%.*s'", path, MAX_VALUE, have->value,
			    MAX_VALUE, want->value);
}

static void differ(const struct yaml_node *want, const struct yaml_node *have, const char *path,
		   struct strs *out)
{
	if (yaml_is_null(want) || (want->type == YAML_SCALAR && !*want->value))
		return;
	if (want->type == YAML_MAP)
		differ_map(want, want, have, path, out);
	for (const struct yaml_node *n = want->type == YAML_SEQ ? want->child : NULL; n;
	     n = n->next)
		differ_item(n, have, path, out);
	if (want->type == YAML_SCALAR)
		differ_scalar(want, have, path, out);
	find_left(want, have, path, out);
}

static const struct yaml_node *find_kind(const struct yaml_stream *s, const char *kind)
{
	for (size_t i = 0; i < yaml_count(s); i++) {
		const struct yaml_node *root = yaml_root(s, i),
				       *k = root ? yaml_get(root, "kind") : NULL;

		if (k && k->type == YAML_SCALAR && !strcmp(k->value, kind))
			return root;
	}
	return NULL;
}

/* Converts both texts to the newer of their API versions. */
static int to_one_version(struct buf *a, struct buf *b, struct err *err)
{
	struct buf *const texts[] = { a, b };
	enum kubeadm_api newest = KUBEADM_NONE;

	for (int round = 0; round < 2; round++)
		for (int i = 0; i < 2; i++) {
			auto_kubeadm struct kubeadm_config *c = kubeadm_load(
				"kubeadm's configuration", buf_str(texts[i]), texts[i]->len, err);
			auto_buf struct buf moved = BUF_INIT;

			if (!c ||
			    (round && kubeadm_migrate(c, newest, NULL, &moved, NULL, err) < 0))
				return -1;
			for (size_t d = 0; d < c->ndocs && !round; d++)
				newest = c->docs[d].api > newest ? c->docs[d].api : newest;
			if (!round)
				continue;
			buf_clear(texts[i]);
			buf_add(texts[i], buf_str(&moved), moved.len);
		}
	return 0;
}

int kubeadm_differ(const struct buf *wanted, const struct buf *cluster, const char *kind,
		   struct strs *out, struct err *err)
{
	static const struct yaml_limits limits = {
		.bytes = KUBEADM_EDITED_MAX,
		.depth = KUBEADM_DEPTH_MAX,
		.nodes = KUBEADM_EDITED_NODES,
	};
	auto_wipe struct buf a = BUF_INIT;
	auto_buf struct buf b = BUF_INIT;

	buf_add(&a, buf_str(wanted), wanted->len);
	buf_add(&b, buf_str(cluster), cluster->len);
	if (!strcmp(kind, "ClusterConfiguration") && to_one_version(&a, &b, err) < 0)
		return -1;
	auto_yaml struct yaml_stream *want = yaml_parse("kubeadm's configuration", buf_str(&a),
							a.len, &limits, err);
	auto_yaml struct yaml_stream *have = want ? yaml_parse("the cluster's configuration",
							       buf_str(&b), b.len, &limits, err) :
						    NULL;

	if (!have)
		return -1;
	if (find_kind(want, kind))
		differ(find_kind(want, kind), find_kind(have, kind), "", out);
	return 0;
}
