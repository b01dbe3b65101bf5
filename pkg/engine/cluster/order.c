#include "cluster/order.h"

#include <string.h>

#include "kube/client.h"
#include "pki/pki.h"

#define MAX_FILE (1 << 20)

/* The first entry of a list writes, and all of them read. */
static bool get_along(const json_t *a, const json_t *b)
{
	return json_has_item(a, json_array_get(b, 0)) && json_has_item(b, json_array_get(a, 0));
}

/* ---- files ---- */

/* Returns where the node has the file of an option, or "". The caller frees it. */
static char *find_file(const json_t *settings, const char *value)
{
	auto_plane_pod struct plane_pod pod = { .file = NULL };
	const char *key;
	char *path;

	PLANE_EACH(key, settings)
		if (plane_matches(key, "apiServer/extraVolumes/*")) {
			auto_free char *inside = plane_clean_path(
				kube_text(json_object_get(settings, key), "mountPath"));

			strs_add(&pod.mounts, inside);
			strs_add(&pod.mounts,
				 kube_text(json_object_get(settings, key), "hostPath"));
		}
	path = plane_on_node(&pod, value);
	if (!path && value && plane_matches(value, "/etc/kubernetes/pki/*"))
		path = strs_copy(value); /* a ConfigMap does not list kubeadm's own volumes */
	return path ? path : strs_copy("");
}

static int read_file(const struct order_side *side, const char *path, struct buf *out,
		     struct err *err)
{
	auto_free char *clean = plane_clean_path(path);
	const char *base64 = json_string_value(json_object_get(side->files, clean));
	bool found;

	buf_reserve(out, 64 << 10);
	if (base64)
		return pki_base64_decode(base64, strlen(base64), out, err);
	if (!*path || !side->remote)
		return 0;
	return remote_get(side->remote, &path, 1, out, &found, MAX_FILE, err);
}

/* The caller frees it. */
static json_t *values_of(const json_t *settings, const char *key)
{
	json_t *value = plane_value(settings, key);

	return json_is_array(value) ? json_incref(value) : json_pack("[O?]", value);
}

int order_read_option(const struct order_side *side, const char *option, struct buf *out,
		      struct err *err)
{
	auto_json json_t *values = values_of(side->settings, option);
	const json_t *value;

	JSON_EACH(value, values) {
		auto_free char *path = find_file(side->settings, json_string_value(value));

		if (read_file(side, path, out, err) < 0)
			return -1;
	}
	return 0;
}

/* ---- encryption ---- */

static void add_provider(json_t *list, const json_t *provider)
{
	const char *type;
	const json_t *key;

	PLANE_EACH(type, provider) {
		const json_t *keys = json_object_get(json_object_get(provider, type), "keys");

		JSON_EACH(key, keys)
			json_array_append_new(list, json_pack("[sO]", type, key));
		if (!keys)
			json_array_append_new(list,
					      json_pack("[ss]", type,
							kube_text(json_object_get(provider, type),
								  "name")));
	}
}

/* Returns each resource's keys, or NULL if the text is not YAML. The caller frees it. */
static json_t *read_keys(const struct buf *text)
{
	const struct yaml_limits limits = { .bytes = MAX_FILE, .depth = 64 };
	auto_err struct err ignored = ERR_INIT;
	auto_yaml struct yaml_stream *s = yaml_parse("", buf_str(text), text->len, &limits,
						     &ignored);
	const struct yaml_node *root = s && yaml_count(s) ? yaml_root(s, 0) : NULL;
	auto_json json_t *config = root ? yaml_to_json(root) : NULL;
	json_t *all = s ? json_object() : NULL, *group, *item;

	JSON_EACH(group, json_object_get(config, "resources")) {
		auto_json json_t *list = json_array();

		JSON_EACH(item, json_object_get(group, "providers"))
			add_provider(list, item);
		JSON_EACH(item, json_object_get(group, "resources"))
			if (!json_object_get(all, json_string_value(item)))
				json_object_set(all, json_string_value(item), list);
	}
	return all;
}

/* Compares the resources that a has. */
static bool can_mix(const json_t *a, const json_t *b)
{
	auto_json json_t *plain = json_pack("[[ss]]", "identity", "");
	const char *name;

	PLANE_EACH(name, a) {
		const json_t *other = json_object_get(b, name);

		if (!get_along(json_object_get(a, name), other ? other : plain))
			return false;
	}
	return true;
}

int order_check_encryption(const struct order_side *old, const struct order_side *new,
			   struct err *err)
{
	auto_wipe struct buf from = BUF_INIT, to = BUF_INIT;

	if (order_read_option(old, PLANE_ENCRYPTION, &from, err) < 0 ||
	    order_read_option(new, PLANE_ENCRYPTION, &to, err) < 0)
		return -1;
	auto_json json_t *a = read_keys(&from), *b = read_keys(&to);

	return !a || !b || (can_mix(a, b) && can_mix(b, a));
}

/* ---- tokens of service accounts ---- */

int order_check_issuers(const struct order_side *old, const struct order_side *new)
{
	auto_json json_t *a = values_of(old->settings, PLANE_ISSUER);
	auto_json json_t *b = values_of(new->settings, PLANE_ISSUER);

	return get_along(a, b);
}

/* Returns 1 if the API servers of one side accept the tokens that those of the other sign. */
static int accepts_tokens(const struct order_side *one, const struct order_side *other,
			  struct err *err)
{
	auto_wipe struct buf signer = BUF_INIT, accepted = BUF_INIT;
	auto_err struct err ignored = ERR_INIT;

	if (order_read_option(other, PLANE_SIGNING_KEY, &signer, err) < 0 ||
	    order_read_option(one, PLANE_ACCEPTED_KEYS, &accepted, err) < 0)
		return -1;
	if (!signer.len || !strstr(buf_str(&accepted), "PUBLIC KEY"))
		return 1; /* certificates and private keys, which hactl does not judge */
	for (const char *at = buf_str(&accepted); (at = strstr(at, "-----BEGIN"));
	     at++, err_clear(&ignored))
		if (pki_check_public("", at, strlen(at), "", signer.data, signer.len, &ignored) ==
		    0)
			return 1;
	return 0;
}

int order_check_signers(const struct order_side *old, const struct order_side *new, struct err *err)
{
	int accepts = accepts_tokens(old, new, err);

	if (accepts <= 0)
		return accepts;
	return accepts_tokens(new, old, err);
}
