/* Turns documents and manifests into settings, and settings into documents. */
#include "plane/settings.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <string.h>

#include "base/pattern.h"

#define MAX_PREFIX 256 /* bytes; each key below it repeats them */
#define LISTS "@(*ertSANs|extraVolumes|extraEnvs)" /* and extraArgs, from v1beta4 on */

static const struct {
	const char *kind, *prefix;
} docs[PLANE_DOCS] = {
	{ "ClusterConfiguration", "" },
	{ "KubeletConfiguration", "kubelet/" },
	{ "KubeProxyConfiguration", "kubeProxy/" },
};

static const struct yaml_limits limits = { .bytes = 32 << 20, .depth = 64, .nodes = 2500000 };

const char *plane_doc_kind(enum plane_doc doc)
{
	return docs[doc].kind;
}

enum plane_doc plane_doc_of(const char *key)
{
	return plane_matches(key, "kubelet/*")   ? PLANE_KUBELET :
	       plane_matches(key, "kubeProxy/*") ? PLANE_PROXY :
						   PLANE_CLUSTER;
}

bool plane_has_doc(const json_t *settings, enum plane_doc doc)
{
	auto_free char *key = buf_text("%skind", docs[doc].prefix);

	return json_object_get(settings, key);
}

const char *plane_prefix(enum plane_part part)
{
	static const char *const prefixes[PLANE_PARTS] = {
		[PLANE_ETCD] = "etcd/local/",
		[PLANE_API] = "apiServer/",
		[PLANE_MANAGER] = "controllerManager/",
		[PLANE_SCHEDULER] = "scheduler/",
	};

	return prefixes[part];
}

bool plane_matches(const char *key, const char *pattern)
{
	return pattern_matches(pattern, key, 0);
}

void plane_copy(json_t *settings, const json_t *from, const char *key)
{
	if (json_object_get(from, key))
		json_object_set_new(settings, key, json_deep_copy(json_object_get(from, key)));
	else
		json_object_del(settings, key);
}

/* ---- reading ---- */

/* Takes the value. */
static void put(json_t *settings, const char *list, const char *name, json_t *value)
{
	auto_free char *key = buf_text("%s/%s", list, name);

	json_object_set_new(settings, key, value);
}

void plane_add_name(json_t *settings, const char *list, const char *name)
{
	auto_free char *lower = strs_copy(name);
	char address[INET6_ADDRSTRLEN];
	struct in6_addr bytes;

	for (char *c = lower; *c; c++)
		*c = (char)tolower((unsigned char)*c);
	if (inet_pton(AF_INET6, name, &bytes) == 1)
		put(settings, list, inet_ntop(AF_INET6, &bytes, address, sizeof(address)),
		    json_true());
	else if (*name)
		put(settings, list, lower, json_true());
}

/* An option that is repeated has a list of values. */
static void add_option(json_t *settings, const char *list, const char *name, const char *value)
{
	auto_free char *key = buf_text("%s/%s", list, name);
	json_t *earlier = json_object_get(settings, key);

	if (json_is_array(earlier))
		json_array_append_new(earlier, json_string(value));
	else
		json_object_set_new(settings, key,
				    earlier ? json_pack("[Os]", earlier, value) :
					      json_string(value));
}

/* Adds a volume or a variable without its name. A variable with only a value is that value. */
static void add_named(json_t *settings, const char *list, const json_t *item)
{
	auto_json json_t *rest = json_object();
	const char *key;

	PLANE_EACH(key, item)
		if (strcmp(key, "name") != 0 && plane_value(item, key))
			plane_copy(rest, item, key);
	if (plane_matches(list, "*Envs") && !json_object_get(rest, "valueFrom"))
		put(settings, list, json_find_text(item, "name"),
		    json_string(json_find_text(item, "value")));
	else
		put(settings, list, json_find_text(item, "name"), json_incref(rest));
}

static void add_items(json_t *settings, const char *list, const json_t *items)
{
	const json_t *item;

	JSON_EACH(item, items)
		if (json_is_string(item))
			plane_add_name(settings, list, json_string_value(item));
		else if (plane_matches(list, "*Args"))
			add_option(settings, list, json_find_text(item, "name"),
				   json_find_text(item, "value"));
		else
			add_named(settings, list, item);
}

static bool can_split(const json_t *value)
{
	const char *key;

	PLANE_EACH(key, value)
		if (strchr(key, '/'))
			return false;
	return json_object_size(value);
}

void plane_flatten(json_t *settings, const char *prefix, const json_t *map)
{
	const char *name;

	PLANE_EACH(name, map) {
		json_t *value = json_object_get(map, name);
		auto_free char *key = buf_text("%s%s", prefix, name), *below = buf_text("%s/", key);

		if (can_split(value) && strlen(key) < MAX_PREFIX)
			plane_flatten(settings, below, value);
		else if (plane_matches(name, LISTS) || !strcmp(name, "extraArgs"))
			add_items(settings, key, value);
		else
			json_object_set(settings, key, value);
	}
}

int plane_read_doc(json_t *settings, enum plane_doc doc, const char *name, const struct buf *text,
		   struct err *err)
{
	auto_yaml struct yaml_stream *s = yaml_parse(name, buf_str(text), text->len, &limits, err);

	if (!s) {
		err->msg[strcspn(err->msg, "\n")] = '\0'; /* the line may have a secret */
		return -1;
	}
	for (size_t i = 0; i < yaml_count(s); i++) {
		auto_json json_t *root = yaml_root(s, i) ? yaml_to_json(yaml_root(s, i)) : NULL;

		if (!strcmp(json_find_text(root, "kind"), docs[doc].kind))
			plane_flatten(settings, docs[doc].prefix, root);
	}
	return 0;
}

static enum kubeadm_api api_of(const json_t *settings)
{
	const char *name = strrchr(json_find_text(settings, "apiVersion"), '/');

	for (enum kubeadm_api api = KUBEADM_V1BETA1; name && api <= KUBEADM_V1; api++)
		if (!strcmp(name + 1, kubeadm_api_name(api)))
			return api;
	return KUBEADM_NONE;
}

static int migrate(const struct buf *text, enum kubeadm_api to, struct buf *out, struct err *err)
{
	auto_kubeadm struct kubeadm_config *c = kubeadm_load("kubeadm-config", buf_str(text),
							     text->len, err);

	return c ? kubeadm_migrate(c, to, NULL, out, NULL, err) : -1;
}

int plane_read_cluster(json_t *settings, const struct buf *text, const json_t *wanted,
		       struct err *err)
{
	auto_json json_t *as_it_is = json_object();
	auto_buf struct buf newer = BUF_INIT;

	if (plane_read_doc(as_it_is, PLANE_CLUSTER, "kubeadm-config", text, err) < 0)
		return -1;
	if (api_of(as_it_is) >= api_of(wanted))
		return json_object_update(settings, as_it_is);
	if (migrate(text, api_of(wanted), &newer, err) < 0)
		return -1;
	return plane_read_doc(settings, PLANE_CLUSTER, "kubeadm-config", &newer, err);
}

/* ---- manifests ---- */

/* Moves the options out of a container's command or args. */
static void take_options(json_t *settings, const char *prefix, json_t *words)
{
	auto_free char *list = buf_text("%sextraArgs", prefix);

	for (size_t i = 0; i < json_array_size(words);) {
		const char *word = json_string_value(json_array_get(words, i)),
			   *next = json_string_value(json_array_get(words, i + 1));

		if (!word || strncmp(word, "--", 2) != 0) {
			i++;
			continue;
		}
		auto_free char *name = MUST(strndup(word + 2, strcspn(word + 2, "=")));
		const char *value = strchr(word, '=');
		bool takes_next = !value && next && *next != '-';

		add_option(settings, list, name, value ? value + 1 : takes_next ? next : "true");
		json_array_remove(words, i);
		if (takes_next)
			json_array_remove(words, i);
	}
}

/* Returns NULL if there is none. The caller frees it. */
static json_t *take_named(json_t *list, const char *name)
{
	json_t *item;

	for (size_t i = 0; (item = json_array_get(list, i)); i++)
		if (!strcmp(json_find_text(item, "name"), name)) {
			json_incref(item);
			json_array_remove(list, i);
			return item;
		}
	return NULL;
}

static void take_mount(json_t *settings, const char *prefix, json_t *mount, json_t *volumes)
{
	const char *name = json_find_text(mount, "name");
	auto_json json_t *volume = take_named(volumes, name);
	const char *path = json_find_text(volume, "hostPath.path");
	bool is_plain = *path && json_object_size(mount) == 2U + !!json_find(mount, "readOnly");
	auto_free char *list = buf_text("%s%s", prefix,
					is_plain ? "extraVolumes" : "container/volumes");

	if (!is_plain) {
		put(settings, list, name, json_pack("[OO*]", mount, volume));
		return;
	}
	json_object_set_new(mount, "hostPath", json_string(path));
	json_object_set_new(mount, "pathType",
			    json_string(json_find_text(volume, "hostPath.type")));
	add_named(settings, list, mount);
}

static void take_container(json_t *settings, const char *prefix, json_t *container, json_t *volumes)
{
	auto_free char *variables = buf_text("%sextraEnvs", prefix),
		       *rest = buf_text("%scontainer/", prefix);
	json_t *mount;

	take_options(settings, prefix, json_object_get(container, "command"));
	take_options(settings, prefix, json_object_get(container, "args"));
	add_items(settings, variables, json_object_get(container, "env"));
	JSON_EACH(mount, json_object_get(container, "volumeMounts"))
		take_mount(settings, prefix, mount, volumes);
	json_object_del(container, "env");
	json_object_del(container, "volumeMounts");
	plane_flatten(settings, rest, container);
}

bool plane_read_pod(json_t *settings, enum plane_part part, const struct buf *text)
{
	auto_err struct err ignored = ERR_INIT;
	auto_yaml struct yaml_stream *s = yaml_parse("a manifest", buf_str(text), text->len,
						     &limits, &ignored);
	const struct yaml_node *root = s && yaml_count(s) ? yaml_root(s, 0) : NULL;
	auto_json json_t *pod = root ? yaml_to_json(root) : NULL;
	json_t *containers = json_find(pod, "spec.containers");
	auto_json json_t *container = take_named(containers, plane_part_name(part));
	auto_free char *rest = buf_text("%spod/", plane_prefix(part));

	if (!container)
		return false;
	take_container(settings, plane_prefix(part), container, json_find(pod, "spec.volumes"));
	plane_flatten(settings, rest, pod);
	return true;
}

/* ---- writing ---- */

static json_t *enter(json_t *map, const char *name, bool is_list)
{
	json_t *inner = json_object_get(map, name);

	if (is_list ? !json_is_array(inner) : !json_is_object(inner))
		json_object_set_new(map, name, inner = is_list ? json_array() : json_object());
	return inner;
}

static void append_item(json_t *list, const char *name, json_t *value)
{
	json_t *one;

	JSON_EACH(one, value)
		append_item(list, name, one);
	if (json_is_true(value)) {
		json_array_append_new(list, json_string(name));
	} else if (json_is_object(value)) {
		json_array_append_new(list, one = json_pack("{s:s}", "name", name));
		json_object_update(one, value);
	} else if (!json_is_array(value)) {
		json_array_append_new(list, json_pack("{s:s, s:O}", "name", name, "value", value));
	}
}

static void unflatten(json_t *map, const char *key, json_t *value, bool lists_options)
{
	auto_free char *copy = strs_copy(key);
	char *rest = copy, *name;

	while (name = strsep(&rest, "/"), rest) {
		if (plane_matches(name, LISTS) || (lists_options && !strcmp(name, "extraArgs"))) {
			append_item(enter(map, name, true), rest, value);
			return;
		}
		map = enter(map, name, false);
	}
	if (!json_object_size(json_object_get(map, name)))
		json_object_set_new(map, name, json_deep_copy(value));
}

void plane_write_doc(const json_t *settings, enum plane_doc doc, struct buf *out)
{
	auto_json json_t *root = json_pack("{s:n, s:n}", "apiVersion", "kind");
	const char *key;

	PLANE_EACH(key, settings)
		if (plane_doc_of(key) == doc)
			unflatten(root, key + strlen(docs[doc].prefix),
				  json_object_get(settings, key),
				  api_of(settings) >= KUBEADM_V1BETA4);
	yaml_from_json(root, out);
}
