/* The keys with which a temporary API server reads a snapshot. It cannot reach a KMS. */
#include <string.h>

#include "base/path.h"
#include "hosted/hosted.h"
#include "keys/keys.h"
#include "pki/pki.h"
#include "remote/tar.h"
#include "snapshot/sandbox.h"

#define MAX_CONFIG (1 << 20)

/* Before Kubernetes 1.23, all keys of one type must be in one provider. */
static void add_keys(json_t *providers, const json_t *config)
{
	json_t *entry, *provider, *key, *own;

	JSON_EACH(entry, json_find(config, "resources"))
		JSON_EACH(provider, json_find(entry, "providers"))
			JSON_EACH(own, providers) {
				auto_free char *path = buf_text("%s.keys",
								json_object_iter_key(
									json_object_iter(own)));

				JSON_EACH(key, json_find(provider, path))
					if (!json_has_item(json_find(own, path), key))
						json_array_append(json_find(own, path), key);
			}
}

/* A file that is not valid has no keys. Its error would show a line of it. */
static void add_file(json_t *providers, const struct buf *text)
{
	const struct yaml_limits limits = { .bytes = MAX_CONFIG, .depth = 32 };
	auto_err struct err ignored = ERR_INIT;
	auto_yaml struct yaml_stream *s = yaml_parse("", buf_str(text), text->len, &limits,
						     &ignored);
	auto_json json_t *config = s && yaml_count(s) && yaml_root(s, 0) ?
					   yaml_to_json(yaml_root(s, 0)) :
					   NULL;

	add_keys(providers, config);
}

static void add_ring(json_t *providers, struct keys_ring *ring)
{
	auto_wipe struct buf text = BUF_INIT;

	ring->active = ring->n;
	keys_write(ring, &text);
	add_file(providers, &text);
}

static int read_present(const struct node *n, const char *path, struct buf *out, struct err *err)
{
	const struct hosted *g = run_owner(n->run)->hosted;
	auto_json json_t *files = g ? hosted_files(g) : NULL;
	const char *base64 = json_string_value(json_object_get(files, path)) ?: "",
		   *own = node_plane(n)->encryption_config;
	bool found;

	buf_reserve(out, MAX_CONFIG);
	if (g)
		return pki_base64_decode(base64, strlen(base64), out, err);
	return *own ? remote_get(n->remote, &own, 1, out, &found, MAX_CONFIG, err) : 0;
}

int sandbox_gather_keys(struct node *n, const struct buf *tar, struct buf *out, struct err *err)
{
	struct run *r = run_owner(n->run);
	auto_json json_t *providers = json_pack("[{s:{s:[]}}, {s:{s:[]}}, {s:{s:[]}}]", "secretbox",
						"keys", "aesgcm", "keys", "aescbc", "keys");
	auto_free char *path = keys_store(r)->option(r, PLANE_ENCRYPTION),
		       *ending = buf_text("/%s", path_name(path));
	auto_wipe struct buf saved_ring = BUF_INIT, saved = BUF_INIT, present = BUF_INIT;
	auto_ring struct keys_ring ring = { 0 };

	tar_read(tar, "/" PLANE_SECRETS_FILE, &saved_ring);
	if (keys_parse(&saved_ring, &ring))
		add_ring(providers, &ring);
	tar_read(tar, ending, &saved);
	add_file(providers, &saved);
	if (keys_store(r)->read_ring(r, &ring, err) < 0 || read_present(n, path, &present, err) < 0)
		return -1;
	add_ring(providers, &ring);
	add_file(providers, &present);
	for (size_t i = json_array_size(providers); i--;)
		if (!json_array_size(json_find(json_object_iter_value(json_object_iter(
						       json_array_get(providers, i))),
					       "keys")))
			json_array_remove(providers, i);
	json_array_insert_new(providers, 0, json_pack("{s:{}}", "identity"));
	/* wildcards work from Kubernetes 1.27 on */
	auto_json json_t *config = json_pack("{s:s, s:s, s:[{s:[s, s], s:O}, {s:[s], s:O}]}",
					     "apiVersion", "apiserver.config.k8s.io/v1", "kind",
					     "EncryptionConfiguration", "resources", "resources",
					     "secrets", "configmaps", "providers", providers,
					     "resources", "*.*", "providers", providers);

	buf_reserve(out, json_dumpb(config, NULL, 0, 0) + 1);
	out->len = json_dumpb(config, out->data, out->cap - 1, 0);
	out->data[out->len] = '\0';
	return 0;
}
