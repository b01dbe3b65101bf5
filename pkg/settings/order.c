/*
 * Changes that API servers cannot make one at a time. Each of them must read what the others
 * write, with the earlier settings and with the new ones.
 */
#define _GNU_SOURCE
#include <string.h>

#include "hosted/hosted.h"
#include "pki/pki.h"
#include "settings/parts.h"

#define MAX_FILE (1 << 20)

static bool has(const json_t *list, const json_t *value)
{
	const json_t *item;

	JSON_EACH(item, list)
		if (json_equal(item, value))
			return true;
	return false;
}

/* The first entry of a list writes, and all of them read. */
static bool get_along(const json_t *a, const json_t *b)
{
	return has(a, json_array_get(b, 0)) && has(b, json_array_get(a, 0));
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

static int read_file(struct node *n, const char *path, bool is_wanted, struct buf *out,
		     struct err *err)
{
	const struct steps_tree *t = &n->run->settings->files;
	auto_free char *clean = plane_clean_path(path);
	bool found;

	buf_reserve(out, 64 << 10);
	for (size_t i = 0; i < t->paths.n && is_wanted; i++)
		if (!strcmp(t->paths.v[i], clean)) {
			buf_add(out, buf_str(&t->data[i]), t->data[i].len);
			return 0;
		}
	if (!n->name) {
		auto_json json_t *files = hosted_files(n->run->hosted);

		return pki_base64_decode(kube_text(files, clean), strlen(kube_text(files, clean)),
					 out, err);
	}
	return *path ? remote_get(n->remote, &path, 1, out, &found, MAX_FILE, err) : 0;
}

/* Returns 1 if the change is safe. */
static int check_encryption(struct node *n, const char *option, struct err *err)
{
	const struct settings_node *own = settings_of(n);
	auto_free char *from = find_file(own->runs, kube_text(own->runs, option)),
		       *to = find_file(own->new, kube_text(own->new, option));
	auto_wipe struct buf old = BUF_INIT, new = BUF_INIT;

	if (!own->lags.n && !own->edits.n)
		return 1;
	if (read_file(n, from, false, &old, err) < 0 || read_file(n, to, true, &new, err) < 0)
		return -1;
	auto_json json_t *a = read_keys(&old), *b = read_keys(&new);

	return !a || !b || (can_mix(a, b) && can_mix(b, a));
}

/* ---- tokens of service accounts ---- */

/* The caller frees it. */
static json_t *values_of(const json_t *settings, const char *key)
{
	json_t *value = plane_value(settings, key);

	return json_is_array(value) ? json_incref(value) : json_pack("[O?]", value);
}

static bool mixes(const struct settings_node *own, const char *key)
{
	auto_json json_t *a = values_of(own->runs, key), *b = values_of(own->new, key);

	return get_along(a, b);
}

static bool changes(const struct node *n, const char *key)
{
	return strs_has(&settings_of(n)->lags, key) ||
	       (settings_discards(n, key) && strs_has(&settings_of(n)->edits, key));
}

/* Appends the files that an option names, before the change or after it. */
static int read_option(struct node *n, const char *option, bool is_wanted, struct buf *out,
		       struct err *err)
{
	const json_t *settings = is_wanted ? settings_of(n)->new : settings_of(n)->runs, *value;
	auto_json json_t *values = values_of(settings, option);

	JSON_EACH(value, values) {
		auto_free char *path = find_file(settings, json_string_value(value));

		if (read_file(n, path, is_wanted, out, err) < 0)
			return -1;
	}
	return 0;
}

/* Returns 1 if the API servers of one side accept the tokens that those of the other sign. */
static int accepts_tokens(struct node *n, bool of_new, struct err *err)
{
	auto_wipe struct buf signer = BUF_INIT, accepted = BUF_INIT;
	auto_err struct err ignored = ERR_INIT;

	if (read_option(n, PLANE_SIGNING_KEY, of_new, &signer, err) < 0 ||
	    read_option(n, PLANE_ACCEPTED_KEYS, !of_new, &accepted, err) < 0)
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

static int check_signers(struct node *n, struct err *err)
{
	auto_strs struct strs keys = STRS_INIT;
	int rc = 1;

	settings_select(n, &keys);
	for (size_t i = 0; i < keys.n; i++)
		if (plane_matches(keys.v[i], "@(" PLANE_SIGNING_KEY "|" PLANE_ACCEPTED_KEYS
					     "|" SETTINGS_FILE "*)"))
			return (rc = accepts_tokens(n, true, err)) <= 0 ?
				       rc :
				       accepts_tokens(n, false, err);
	return rc;
}

int settings_check_order(struct node *n, const char **key, const char **order, struct err *err)
{
	const struct settings_node *own = settings_of(n);
	int is_safe = 1;

	*order = NULL;
	*key = PLANE_ENCRYPTION;
	if (changes(n, *key) || !strs_has(&own->edits, *key))
		is_safe = check_encryption(n, *key, err);
	if (is_safe <= 0) {
		*order = plane_order_of(*key);
		return is_safe;
	}
	*key = PLANE_ISSUER;
	if (changes(n, *key) && !mixes(own, *key)) {
		*order = plane_order_of(*key);
		return 0;
	}
	*key = PLANE_SIGNING_KEY;
	is_safe = check_signers(n, err);
	if (!is_safe)
		*order = plane_order_of(*key);
	return is_safe < 0 ? -1 : 0;
}
