/* Reads the groups, and gives each node their values as its own. */
#include <string.h>

#include "base/near.h"
#include "base/pattern.h"
#include "inventory/read.h"
#include "yaml/json.h"
#include "yaml/overlay.h"

#define GROUPS_MAX 100
#define GROUPS_OF_NODE 16
#define BUILT_IN "@(all|control-plane|workers)"

bool inventory_selects(const struct inventory *inv, const char *name, const struct inv_node *n)
{
	if (n->is_etcd)
		return !strcmp(name, n->name) || !strcmp(name, "etcd");
	return !strcmp(name, n->name) ||
	       !strcmp(name, n->control_plane ? "control-plane" : "workers") ||
	       strs_has(&n->groups, name) || (!strcmp(name, "all") && !inventory_node(inv, name));
}

bool inventory_is_group(const struct inventory *inv, const char *name)
{
	return strs_has(&inv->groups, name);
}

/* ---- what a group must not undo ---- */

#define QUANTITY "+([0-9.])?([mkMGTP]|[KMGTP]i|e+([0-9]))"
#define MILLI "counts thousandths of a byte; write Mi instead of m"
#define RESERVED(map) \
	{ map, "!(cpu|memory|ephemeral-storage|pid)", NULL, REFUSED, \
	  "is unknown; use cpu, memory, ephemeral-storage or pid" }, \
	{ map, "*", "!(" QUANTITY ")", REFUSED, "needs an amount such as 500m or 2Gi" }, \
	{ map, "cpu", "[1-9][0-9]+([0-9])", WARNED, "counts whole cores; add m for thousandths" }, \
	{ map, "@(memory|ephemeral-storage)", "[1-9]?([0-9])?([0-9])?([0-9])?([0-9])", WARNED, \
	  "counts bytes; add a unit such as Mi" }, \
	{ map, "@(memory|ephemeral-storage)", "*m", WARNED, MILLI }
#define EVICTION(map) \
	{ map, "!(@(?(allocatableM|m)emory|pid).available|" \
	       "@(node|image|container)fs.@(available|inodesFree))", \
	  NULL, REFUSED, "is not a signal; use one such as memory.available" }, \
	{ map, "*", "!(" QUANTITY "|+([0-9.])%)", REFUSED, \
	  "needs an amount such as 500Mi or 10%" }, \
	{ map, "@(memory|*fs).available", "[1-9]?([0-9])?([0-9])?([0-9])", WARNED, \
	  "counts bytes; add % or a unit such as Mi" }, \
	{ map, "@(memory|*fs).available", "*m", WARNED, MILLI }

static const struct limit {
	const char *field, *keys;
	const char *values; /* that are harmful; NULL for any */
	enum { REFUSED, WARNED, AUDITED /* refused with a profile */ } weight;
	const char *why;
} limits[] = {
	{ "sysctls",
	  "net.@(ipv4.ip_forward|ipv[46].conf.all.forwarding|bridge.bridge-nf-call-ip?(6)tables)",
	  "0", REFUSED, "would cut pods off; remove it" },
	{ "sysctls", "@(vm.overcommit_memory|kernel.panic_on_oops)", "!(1)", WARNED,
	  "does not last, because the kubelet sets it to 1" },
	{ "sysctls", "kernel.panic", "!(10)", WARNED,
	  "does not last, because the kubelet sets it to 10" },
	{ "sysctls", "vm.panic_on_oom", "!(0)", WARNED,
	  "does not last, because the kubelet sets it to 0" },
	{ "labels",
	  "@(kubernetes.io/@(hostname|os|arch)|node-role.kubernetes.io/@(control-plane|master))",
	  NULL, REFUSED, "is set by Kubernetes; choose another label" },
	{ "kubelet", "@(apiVersion|kind)", NULL, REFUSED, "is set by hactl; remove it" },
	{ "kubelet", "@(providerID|address|registerNode|registerWithTaints)", NULL, REFUSED,
	  "cannot be shared by nodes, or contradicts hactl; remove it" },
	{ "kubelet",
	  "@(cgroupDriver|clusterDomain|staticPodPath|containerRuntimeEndpoint|resolvConf|"
	  "failSwapOn|failCgroupV1|podLogsDir|"
	  "port|healthz*|tls@(Cert|PrivateKey)File|serverTLSBootstrap|rotateCertificates|"
	  "nodeLeaseDurationSeconds|enableServer)",
	  NULL, REFUSED, "must be the same for all nodes; set it in the kubeadm file" },
	{ "kubelet", "clusterDNS", NULL, WARNED,
	  "keeps its pods from the cluster's DNS, unless that address leads there" },
	{ "kubelet", "@(authentication|authorization|tlsCipherSuites)", NULL, AUDITED,
	  "can weaken the kubelet's API; set it in the kubeadm file" },
	{ "kubelet", "readOnlyPort", "!(0)", AUDITED,
	  "opens the kubelet's API without a login; remove it" },
	{ "kubelet", "@(makeIPTablesUtilChains|streamingConnectionIdleTimeout)", "@([fF]alse|0|0s)",
	  AUDITED, "turns a protection off; remove it" },
	{ "kubelet", "*", "?(~|null)", REFUSED, "is empty; give it a value, or remove it" },
	{ "kubelet", "!(podPidsLimit|oomScoreAdj|maximumDeadContainers*)", "-+([0-9])", REFUSED,
	  "is less than 0; correct it" },
	{ "kubelet", "containerLogMaxSize", "!(" QUANTITY ")", REFUSED,
	  "needs an amount such as 50Mi" },
	RESERVED("kubelet.kubeReserved"),
	RESERVED("kubelet.systemReserved"),
	EVICTION("kubelet.evictionHard"),
	EVICTION("kubelet.evictionSoft"),
	{ "packages", "@(kube@(adm|let|ctl)|containerd?(.io)|cri-o)", NULL, REFUSED,
	  "is chosen by hactl; remove it" },
};

bool inventory_fits_group(const char *field)
{
	for (const struct limit *l = limits; l < limits + countof(limits); l++)
		if (l->weight != WARNED && !strcmp(l->field, "kubelet") &&
		    !strchr("*!", *l->keys) && pattern_matches(l->keys, field, 0))
			return false;
	return true;
}

static int check_limit(const struct inv_reader *r, const struct inv_group *g, const struct limit *l,
		       struct inventory *inv, struct err *err)
{
	const struct yaml_node *all = yaml_find(g->at, l->field);

	for (const struct yaml_node *n = all ? all->child : NULL; n; n = n->next) {
		const char *key = (n->key ?: n)->value ?: "";
		auto_free char *text = buf_text("%.100s %s", key, l->why);

		if (!pattern_matches(l->keys, key, 0) ||
		    !pattern_matches(l->values ?: "*", n->value ?: "{}", 0))
			continue;
		if (l->weight == REFUSED || (l->weight == AUDITED && inv->security.profile))
			return yaml_error(r->stream, n->key ?: n, err, "%s", text);
		inv_warn(r, n, inv, text);
	}
	return 0;
}

/* No node lists the built-in groups, so nothing else would show that one is misspelled. */
static void warn_of_slip(const struct inv_reader *r, const struct inv_group *g,
			 struct inventory *inv)
{
	const char *meant = near_match(g->name, (const char *const[]){ "all", "control-plane",
								       "workers", NULL });
	auto_free char *text = buf_text("no node is in this group; did you mean '%s'?",
					meant ?: "");

	for (size_t i = 0; i < inv->nnodes; i++)
		if (inventory_selects(inv, g->name, &inv->nodes[i]))
			return;
	if (meant && strcmp(meant, g->name) != 0)
		inv_warn(r, g->at, inv, text);
}

static int read_group(struct inv_reader *r, struct inv_group *g, struct inventory *inv,
		      struct err *err)
{
	const struct yaml_node *name = g->at->key;

	if (!name->value || !inv_name_rule.ok(name->value) || strlen(name->value) != name->len)
		return yaml_error(r->stream, name, err,
				  "this is not a valid name of a group; use %s",
				  inv_name_rule.allowed);
	g->name = name->value;
	if (inventory_node(inv, g->name))
		return yaml_error(r->stream, name, err,
				  "'%s' is the name of a node; choose another one for the group",
				  g->name);
	strs_add(&inv->groups, g->name);
	warn_of_slip(r, g, inv);
	if (yaml_is_null(g->at))
		return 0;
	if (inv_read_map(r, g->at, inv_group_keys, g, err) < 0)
		return -1;
	for (size_t i = 0; i < countof(limits); i++)
		if (check_limit(r, g, &limits[i], inv, err) < 0)
			return -1;
	return 0;
}

/* ---- two groups of one node ---- */

struct pair {
	const struct inv_reader *reader;
	const struct inv_node *node; /* with only its own labels and taints */
	const struct inv_group *a, *b;
};

static int refuse(const struct pair *p, const char *what, const struct yaml_node *a,
		  const struct yaml_node *b, struct err *err)
{
	const struct yaml_stream *s = p->reader->stream, *first = yaml_source(s, a);
	auto_free char *places = first == yaml_source(s, b) ?
					 buf_text("in lines %d and %d", a->line, b->line) :
					 buf_text("here and in %s:%d", yaml_name(first), a->line);

	return yaml_error(s, b, err,
			  "%s is in the groups %s and %s, which have different values for %.100s, "
			  "%s; keep one of them",
			  p->node->name, p->a->name, p->b->name, what, places);
}

static bool has_key(const struct strs *pairs, const char *key, size_t len)
{
	for (size_t i = 0; i < pairs->n; i++)
		if (!strncmp(pairs->v[i], key, len) && pairs->v[i][len] == '=')
			return true;
	return false;
}

static bool is_same(const struct yaml_node *a, const struct yaml_node *b)
{
	auto_json json_t *x = yaml_to_json(a), *y = yaml_to_json(b);

	return a->value && b->value ? !strcmp(a->value, b->value) : json_equal(x, y);
}

/* own has the keys that the node sets itself. */
static int compare_maps(const struct pair *p, const struct yaml_node *a, const struct yaml_node *b,
			const struct strs *own, struct err *err)
{
	for (const struct yaml_node *x = a ? a->child : NULL; x; x = x->next) {
		const char *key = x->key->value ?: "";
		const struct yaml_node *y = yaml_get(b, key);

		if (!y || (own && has_key(own, key, strlen(key))))
			continue;
		if (x->type == YAML_MAP && y->type == YAML_MAP) {
			if (compare_maps(p, x, y, NULL, err) < 0)
				return -1;
		} else if (!is_same(x, y)) {
			return refuse(p, key, x, y, err);
		}
	}
	return 0;
}

const struct inv_taint *inventory_find_taint(const struct inv_node *n, const struct inv_taint *like)
{
	for (size_t i = 0; i < n->ntaints; i++)
		if (!strcmp(n->taints[i].key, like->key) &&
		    !strcmp(n->taints[i].effect, like->effect))
			return &n->taints[i];
	return NULL;
}

static const struct yaml_node *place_of(const struct inv_group *g, const struct inv_taint *t)
{
	const struct yaml_node *n = yaml_get(g->at, "taints")->child;

	for (const struct inv_taint *earlier = g->marks.taints; earlier < t; earlier++)
		n = n->next;
	return n;
}

static int compare(const struct pair *p, struct err *err)
{
	static const char *const maps[] = { "labels", "sysctls", "kubelet" };
	const struct strs own = p->node->labels;

	for (size_t i = 0; i < countof(maps); i++)
		if (compare_maps(p, yaml_get(p->a->at, maps[i]), yaml_get(p->b->at, maps[i]),
				 i ? NULL : &own, err) < 0)
			return -1;
	for (size_t i = 0; i < p->a->marks.ntaints; i++) {
		const struct inv_taint *t = &p->a->marks.taints[i],
				       *other = inventory_find_taint(&p->b->marks, t);

		if (other && strcmp(t->value, other->value) != 0 &&
		    !inventory_find_taint(p->node, t))
			return refuse(p, t->key, place_of(p->a, t), place_of(p->b, other), err);
	}
	return 0;
}

/* Compares two groups once for all nodes, and again for each only if they differ. */
static int compare_once(const struct pair *p, bool *agrees, struct err *err)
{
	const struct inv_node plain = { .name = p->node->name };
	auto_err struct err ignored = ERR_INIT;

	if (!*agrees)
		*agrees = compare(&(struct pair){ p->reader, &plain, p->a, p->b }, &ignored) == 0;
	return *agrees ? 0 : compare(p, err);
}

/* ---- a node ---- */

static void add_new(struct strs *to, const struct strs *from)
{
	for (size_t i = 0; i < from->n; i++)
		if (!strs_has(to, from->v[i]))
			strs_add(to, from->v[i]);
}

/* Adds the key of KEY=VALUE to a set. Returns false if it was there. */
static bool add_key(json_t *keys, const char *pair)
{
	size_t before = json_object_size(keys);

	json_object_setn_new_nocheck(keys, pair, strcspn(pair, "="), json_true());
	return json_object_size(keys) > before;
}

/* keys has those of the node's labels. */
static void take_marks(struct inv_node *n, const struct inv_node *from, json_t *keys)
{
	for (size_t i = 0; i < from->labels.n; i++) {
		size_t len = strcspn(from->labels.v[i], "=");

		if (!add_key(keys, from->labels.v[i]))
			continue;
		strs_add(&n->labels, from->labels.v[i]);
		strs_printf(&n->managed, "label %.*s", (int)len, from->labels.v[i]);
	}
	for (size_t i = 0; i < from->ntaints; i++) {
		if (inventory_find_taint(n, &from->taints[i]))
			continue;
		n->taints = MUST(realloc(n->taints, (n->ntaints + 1) * sizeof(*n->taints)));
		n->taints[n->ntaints++] = from->taints[i];
		strs_printf(&n->managed, "taint %s:%s", from->taints[i].key,
			    from->taints[i].effect);
	}
}

static void take(struct inv_node *n, const struct inv_group *g, json_t *label_keys)
{
	auto_json json_t *kubelet = g->kubelet && g->kubelet->child ? yaml_to_json(g->kubelet) :
								      NULL;

	take_marks(n, &g->marks, label_keys);
	add_new(&n->packages, &g->packages);
	add_new(&n->modules, &g->modules);
	add_new(&n->sysctls, &g->sysctls);
	if (g->files && !strs_has(&n->files, g->files))
		strs_add(&n->files, g->files);
	if (kubelet && !n->kubelet)
		n->kubelet = json_object();
	if (kubelet)
		json_object_update_recursive(n->kubelet, kubelet);
}

static int check_names(const struct inv_reader *r, const struct yaml_node *list,
		       const struct inventory *inv, struct err *err)
{
	int count = 0;

	for (const struct yaml_node *n = list->child; n; n = n->next) {
		const char *meant = inv->groups.n ? near_match(n->value,
							       (const char *const *)inv->groups.v) :
						    NULL;

		if (pattern_matches(BUILT_IN, n->value, 0))
			return yaml_error(
				r->stream, n, err,
				"hactl chooses the nodes of '%s' itself; remove it from this list",
				n->value);
		if (!inventory_is_group(inv, n->value))
			return yaml_error(r->stream, n, err, "'%s' is not in groups; %s%s%s",
					  n->value,
					  meant ? "did you mean '" :
						  "add it there, even if it has no settings",
					  meant ?: "", meant ? "'?" : "");
		if (++count > GROUPS_OF_NODE)
			return yaml_error(r->stream, n, err,
					  "a node cannot be in more than %d groups",
					  GROUPS_OF_NODE);
	}
	return 0;
}

static int resolve(const struct inv_reader *r, const struct inventory *inv, struct inv_node *n,
		   bool agree[GROUPS_MAX][GROUPS_MAX], struct err *err)
{
	const struct inv_group *own[GROUPS_OF_NODE + 2];
	auto_json json_t *label_keys = json_object();
	size_t count = 0;

	for (const struct inv_group *g = r->groups; g && g < r->groups + r->ngroups; g++)
		if (g->name && inventory_selects(inv, g->name, n))
			own[count++] = g;
	for (size_t i = 0; i < count; i++)
		for (size_t j = 0; j < i; j++)
			if (compare_once(&(struct pair){ r, n, own[j], own[i] },
					 &agree[own[j] - r->groups][own[i] - r->groups], err) < 0)
				return -1;
	for (size_t i = 0; i < n->labels.n; i++)
		add_key(label_keys, n->labels.v[i]);
	for (size_t i = 0; i < count; i++)
		take(n, own[i], label_keys);
	return 0;
}

static bool repels_dns(const struct inventory *inv, const struct inv_node *n)
{
	for (size_t i = 0; i < n->ntaints; i++)
		if (*n->taints[i].effect == 'N' &&
		    strcmp(n->taints[i].key, "CriticalAddonsOnly") != 0)
			return inv->groups.n;
	return false;
}

int inv_read_groups(struct inv_reader *r, const struct yaml_node *root, struct inventory *inv,
		    struct err *err)
{
	const struct yaml_node *all = yaml_get(root, "groups");
	bool agree[GROUPS_MAX][GROUPS_MAX] = {};
	size_t repelling = 0;

	if (!yaml_is_null(all) && all->type != YAML_MAP)
		return yaml_error(
			r->stream, all, err,
			"groups must be a map of names, such as {storage: {labels: {disk: ssd}}}");
	r->groups = all ? MUST(calloc(GROUPS_MAX, sizeof(*r->groups))) : NULL;
	for (const struct yaml_node *g = all ? all->child : NULL; g; g = g->next) {
		if (r->ngroups == GROUPS_MAX)
			return yaml_error(r->stream, g->key, err, "groups has more than %d items",
					  GROUPS_MAX);
		r->groups[r->ngroups].at = g;
		if (read_group(r, &r->groups[r->ngroups++], inv, err) < 0)
			return -1;
	}
	for (size_t i = 0; i < inv->nnodes; i++) {
		struct inv_node *n = &inv->nodes[i];

		if ((n->groups.n &&
		     check_names(r, inv_node_at(root, inv, i, "groups"), inv, err) < 0) ||
		    resolve(r, inv, n, agree, err) < 0)
			return -1;
		repelling += repels_dns(inv, n);
	}
	if (repelling && repelling == inv->nnodes)
		inv_warn(
			r, all, inv,
			"all nodes have a taint that CoreDNS does not tolerate; leave one without");
	return 0;
}

void inv_release_groups(struct inv_reader *r)
{
	for (size_t i = 0; i < r->ngroups; i++) {
		inv_release_node(&r->groups[i].marks);
		strs_release(&r->groups[i].packages);
		strs_release(&r->groups[i].modules);
		strs_release(&r->groups[i].sysctls);
	}
	free(r->groups);
}

void inventory_each_kubelet(const struct inventory *inv, inventory_visit *visit, void *ctx)
{
	const struct inv_reader *r = inv->owner;

	for (size_t i = 0; r && i < r->ngroups; i++)
		if (r->groups[i].kubelet)
			visit(ctx, r->stream, r->groups[i].kubelet);
}
