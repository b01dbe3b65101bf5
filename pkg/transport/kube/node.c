#include <stdio.h>
#include <string.h>

#include "kube/client.h"

#define PAGE 100      /* nodes per answer: about 6.5 KB each, and ten times that once parsed */
#define MAX_PAGES 200  /* 20,000 nodes, four times what Kubernetes supports */

/* Returns the first object in an array whose key has this value, or NULL. */
static json_t *item_where(const json_t *array, const char *key, const char *value)
{
	json_t *item;
	size_t i;

	json_array_foreach(array, i, item) if (!strcmp(kube_text(item, key), value)) return item;
	return NULL;
}

static void read_taints(const json_t *taints, struct kube_node *out)
{
	json_t *item;
	size_t i;

	out->taints = MUST(calloc(json_array_size(taints) + 1, sizeof(*out->taints)));
	json_array_foreach(taints, i, item) out->taints[out->ntaints++] = (struct kube_taint){
		.key = strs_copy(kube_text(item, "key")),
		.value = strs_copy(kube_text(item, "value")),
		.effect = strs_copy(kube_text(item, "effect")),
	};
}

static void note_readiness(const char *name, const json_t *node, json_t *unready)
{
	const json_t *ready = item_where(json_find(node, "status.conditions"), "type", "Ready");
	const char *reason = kube_text(ready, "reason"), *message = kube_text(ready, "message");

	if (strcmp(kube_text(ready, "status"), "True") != 0)
		json_object_set_new(unready, name,
				    json_pack("{s:s++, s:s}", "why", reason,
					      *reason && *message ? ": " : "", message, "since",
					      kube_text(ready, "lastTransitionTime")));
}

const char *kube_why_unready(const json_t *unready, const char *name)
{
	return json_string_value(json_object_get(json_object_get(unready, name), "why"));
}

const char *kube_unready_since(const json_t *unready, const char *name)
{
	return kube_text(json_object_get(unready, name), "since");
}

static void read_labels(const json_t *labels, struct kube_node *out)
{
	const char *key;
	json_t *value;

	json_object_foreach((json_t *)labels, key, value)
		strs_printf(&out->labels, "%s=%s", key,
			    json_string_value(value) ? json_string_value(value) : "");
}

static void read_plugin_addresses(const json_t *annotations, struct kube_node *out)
{
	static const char *const keys[] = { "flannel.alpha.coreos.com/public-ip",
					    "flannel.alpha.coreos.com/public-ipv6",
					    "projectcalico.org/IPv4Address",
					    "projectcalico.org/IPv6Address" };

	for (size_t i = 0; i < countof(keys); i++) {
		const char *value = kube_text(annotations, keys[i]);

		if (*value)
			strs_printf(&out->plugin_addresses, "%.*s", (int)strcspn(value, "/"),
				    value);
	}
}

static void read_node(const json_t *node, struct kube_node *out)
{
	const json_t *metadata = json_object_get(node, "metadata");
	const json_t *labels = json_object_get(metadata, "labels");
	const json_t *status = json_object_get(node, "status");
	const json_t *ready = item_where(json_object_get(status, "conditions"), "type", "Ready");
	const json_t *address = item_where(json_object_get(status, "addresses"), "type",
					   "InternalIP");
	const json_t *subnet;

	*out = (struct kube_node){
		.name = strs_copy(kube_text(metadata, "name")),
		.version = strs_copy(
			kube_text(json_object_get(status, "nodeInfo"), "kubeletVersion")),
		.runtime = strs_copy(
			kube_text(json_object_get(status, "nodeInfo"), "containerRuntimeVersion")),
		.internal_ip = strs_copy(kube_text(address, "address")),
		.servers = strs_copy(
			kube_text(json_object_get(metadata, "annotations"), KUBE_SERVERS)),
		.cordoned = json_is_true(
			json_object_get(json_object_get(node, "spec"), "unschedulable")),
		.cordoned_by_hactl = json_object_get(json_object_get(metadata, "annotations"),
						     "hactl-cordoned"),
		.volumes = json_array_size(json_object_get(status, "volumesAttached")),
		.heartbeat = strs_copy(kube_text(ready, "lastHeartbeatTime")),
		.control_plane = json_object_get(labels, "node-role.kubernetes.io/control-plane") ||
				 json_object_get(labels, "node-role.kubernetes.io/master"),
	};
	JSON_EACH(subnet, json_find(node, "spec.podCIDRs"))
		strs_add(&out->pod_subnets, json_string_value(subnet) ?: "");
	read_labels(labels, out);
	read_plugin_addresses(json_object_get(metadata, "annotations"), out);
	read_taints(json_object_get(json_object_get(node, "spec"), "taints"), out);
}

static void release_node(struct kube_node *n)
{
	for (size_t i = 0; i < n->ntaints; i++) {
		free(n->taints[i].key);
		free(n->taints[i].value);
		free(n->taints[i].effect);
	}
	free(n->taints);
	strs_release(&n->labels);
	strs_release(&n->pod_subnets);
	strs_release(&n->plugin_addresses);
	free(n->name);
	free(n->version);
	free(n->runtime);
	free(n->servers);
	free(n->internal_ip);
	free(n->heartbeat);
}

void kube_nodes_release(struct kube_nodes *l)
{
	for (size_t i = 0; i < l->n; i++)
		release_node(&l->v[i]);
	free(l->v);
	*l = (struct kube_nodes){ NULL, 0 };
}

/* Adds one page of nodes. *more is the path of the next page, or NULL. The caller frees it. */
static int list_page(struct kube *k, const char *path, struct kube_nodes *out, json_t *unready,
		     char **more, struct err *err)
{
	const struct kube_request q = { .method = "GET", .path = path };
	auto_answer struct kube_answer a = { 0 };
	json_t *items, *item;
	const char *token;

	if (kube_request(k, &q, &a, err) < 0)
		return -1;
	if (a.status != 200)
		return kube_refused(k, &q, &a, err);
	auto_json json_t *root = kube_parse(k, &q, &a, err);

	if (!root)
		return -1;
	items = json_object_get(root, "items");
	out->v = MUST(realloc(out->v, (out->n + json_array_size(items) + 1) * sizeof(*out->v)));
	JSON_EACH(item, items) {
		read_node(item, &out->v[out->n++]);
		note_readiness(out->v[out->n - 1].name, item, unready);
	}
	token = kube_text(json_object_get(root, "metadata"), "continue");
	*more = NULL;
	if (*token) {
		auto_free char *first = buf_text("/api/v1/nodes?limit=%d&continue=", PAGE);

		*more = kube_path(first, token);
	}
	return 0;
}

int kube_list_nodes(struct kube *k, struct kube_nodes *out, json_t *unready, struct err *err)
{
	auto_kube_nodes struct kube_nodes all = { NULL, 0 };
	char *path, *more = NULL;

	path = buf_text("/api/v1/nodes?limit=%d", PAGE);
	for (int pages = 0; path; pages++) {
		int rc = pages < MAX_PAGES ?
				 list_page(k, path, &all, unready, &more, err) :
				 err_set(err, ERR_REMOTE, "the API's list of nodes does not end");

		free(path);
		if (rc < 0)
			return -1;
		path = more;
	}
	*out = all;
	all = (struct kube_nodes){ NULL, 0 };
	return 0;
}

/* Returns the merge patch that a node needs, or NULL if it needs none. */
typedef json_t *edit_node(const json_t *node, const void *wanted);

static json_t *get_node(struct kube *k, const char *path, bool *again, struct err *err)
{
	const struct kube_request q = { .method = "GET", .path = path };
	auto_answer struct kube_answer a = { 0 };

	if (kube_request(k, &q, &a, err) < 0) {
		*again = a.may_return;
		return NULL;
	}
	if (a.status == 200)
		return kube_parse(k, &q, &a, err);
	*again = kube_passing(a.status) || kube_is_young(&q, &a);
	kube_refused(k, &q, &a, err);
	return NULL;
}

int kube_update_node(struct kube *k, struct kube_node *node, struct err *err)
{
	auto_free char *path = kube_path("/api/v1/nodes/", node->name);
	bool again;
	auto_json json_t *object = get_node(k, path, &again, err);

	if (!object)
		return -1;
	release_node(node);
	read_node(object, node);
	return 0;
}

int kube_read_readiness(struct kube *k, const char *name, json_t *unready, struct err *err)
{
	auto_free char *path = kube_path("/api/v1/nodes/", name);
	bool again;
	auto_json json_t *object = get_node(k, path, &again, err);

	if (object)
		note_readiness(name, object, unready);
	return object ? 0 : -1;
}

/* Sends the node's resourceVersion, too. If another writer has changed the node, the server then
 * reports a conflict instead of losing that change. */
static int patch_node(struct kube *k, const char *path, const json_t *node, json_t *patch,
		      bool *again, struct err *err)
{
	const json_t *version = json_object_get(json_object_get(node, "metadata"),
						"resourceVersion");
	auto_answer struct kube_answer a = { 0 };
	auto_free char *body = NULL;
	json_t *metadata = json_object_get(patch, "metadata");

	if (!metadata) {
		metadata = json_object();
		json_object_set_new(patch, "metadata", metadata);
	}
	json_object_set(metadata, "resourceVersion", (json_t *)version);
	body = json_dumps(patch, JSON_COMPACT);
	if (!body)
		abort();
	const struct kube_request q = {
		.method = "PATCH",
		.path = path,
		.type = "application/merge-patch+json",
		.body = body,
		.len = strlen(body),
	};

	if (kube_request(k, &q, &a, err) < 0) {
		*again = a.may_return;
		return -1;
	}
	if (a.status == 200)
		return 0;
	*again = kube_passing(a.status);
	return kube_refused(k, &q, &a, err);
}

static int change_once(struct kube *k, const char *path, edit_node *edit, const void *wanted,
		       bool *changed, bool *again, struct err *err)
{
	auto_json json_t *node = get_node(k, path, again, err);
	auto_json json_t *patch = node ? edit(node, wanted) : NULL;

	if (!node)
		return -1;
	*changed = patch;
	return patch ? patch_node(k, path, node, patch, again, err) : 0;
}

static int change_node(struct kube *k, const char *name, edit_node *edit, const void *wanted,
		       bool *changed, struct err *err)
{
	auto_free char *path = kube_path("/api/v1/nodes/", name);
	struct clock_poll poll = kube_patience(k);

	for (bool tried = false;;) {
		bool again = false, did = false;
		int rc = change_once(k, path, edit, wanted, &did, &again, err);

		tried |= did; /* an attempt without an answer may have done it */
		if (rc == 0) {
			*changed = tried;
			return 0;
		}
		if (!again || !kube_pause(k, &poll))
			return -1;
		err_clear(err);
	}
}

struct wanted_taint {
	const char *key, *value, *effect; /* value NULL means any */
	bool present;
};

/* The API identifies a taint by key and effect. */
static bool is_taint(const json_t *item, const struct wanted_taint *w)
{
	return !strcmp(kube_text(item, "key"), w->key) &&
	       !strcmp(kube_text(item, "effect"), w->effect);
}

static bool as_wanted(const json_t *item, const struct wanted_taint *w)
{
	return !w->value || !strcmp(kube_text(item, "value"), w->value);
}

static json_t *edit_taints(const json_t *node, const void *wanted)
{
	const struct wanted_taint *w = wanted;
	const json_t *old = json_object_get(json_object_get(node, "spec"), "taints");
	json_t *taints = json_array(), *item;
	bool found = false, good = false;
	size_t i;

	json_array_foreach(old, i, item)
	{
		bool it = is_taint(item, w);

		found |= it;
		good |= it && as_wanted(item, w);
		if (!it)
			json_array_append(taints, item);
	}
	if (w->present ? good : !found) {
		json_decref(taints);
		return NULL;
	}
	if (w->present)
		json_array_append_new(taints, json_pack("{s:s, s:s*, s:s}", "key", w->key, "value",
							w->value, "effect", w->effect));
	return json_pack("{s:{s:o}}", "spec", "taints", taints);
}

int kube_set_taint_value(struct kube *k, const char *node, const char *key, const char *value,
			 const char *effect, bool present, bool *changed, struct err *err)
{
	const struct wanted_taint wanted = { key, value, effect, present };

	return change_node(k, node, edit_taints, &wanted, changed, err);
}

int kube_set_taint(struct kube *k, const char *node, const char *key, const char *effect,
		   bool present, bool *changed, struct err *err)
{
	return kube_set_taint_value(k, node, key, NULL, effect, present, changed, err);
}

static json_t *edit_labels(const json_t *node, const void *wanted)
{
	const json_t *old = json_object_get(json_object_get(node, "metadata"), "labels");
	json_t *labels = json_object();

	for (const char *const *p = wanted; *p; p += 2) {
		const char *is = json_string_value(json_object_get(old, p[0]));

		if (!is || strcmp(is, p[1]))
			json_object_set_new(labels, p[0], json_string(p[1]));
	}
	if (json_object_size(labels))
		return json_pack("{s:{s:o}}", "metadata", "labels", labels);
	json_decref(labels);
	return NULL;
}

int kube_set_labels(struct kube *k, const char *node, const char *const *pairs, bool *changed,
		    struct err *err)
{
	return change_node(k, node, edit_labels, pairs, changed, err);
}

/* The annotation tells hactl's own mark from the user's, which stays. */
#define CORDONED "hactl-cordoned"

static bool is_ours(const json_t *node)
{
	return json_object_get(json_object_get(json_object_get(node, "metadata"), "annotations"),
			       CORDONED);
}

static json_t *edit_cordon(const json_t *node, const void *wanted)
{
	bool cordoned = json_is_true(
		json_object_get(json_object_get(node, "spec"), "unschedulable"));

	if (*(const bool *)wanted)
		return cordoned ? NULL :
				  json_pack("{s:{s:b}, s:{s:{s:s}}}", "spec", "unschedulable", 1,
					    "metadata", "annotations", CORDONED, "true");
	return is_ours(node) ? json_pack("{s:{s:n}, s:{s:{s:n}}}", "spec", "unschedulable",
					 "metadata", "annotations", CORDONED) :
			       NULL;
}

int kube_cordon(struct kube *k, const char *node, bool cordoned, bool *changed, struct err *err)
{
	return change_node(k, node, edit_cordon, &cordoned, changed, err);
}

void kube_dial_kubelet(struct kube *k, const char *name)
{
	auto_free char *node = kube_path("/api/v1/nodes/", name),
		       *path = buf_text("%s/proxy/healthz", node);
	const struct kube_request q = {
		.method = "GET", .path = path, .upgrades = true, .timeout_ms = 3000
	};
	auto_answer struct kube_answer a = { 0 };
	auto_err struct err ignored = ERR_INIT;

	(void)!kube_request(k, &q, &a, &ignored);
}

int kube_delete_node(struct kube *k, const char *name, struct err *err)
{
	auto_free char *path = kube_path("/api/v1/nodes/", name);
	const struct kube_request q = { .method = "DELETE", .path = path, .metadata_only = true };
	auto_answer struct kube_answer a = { 0 };
	int tries;

	if (kube_send_patiently(k, &q, &a, &tries, err) < 0)
		return -1;
	return a.status == 200 || a.status == 404 ? 0 : kube_refused(k, &q, &a, err);
}
