/* Compares a snapshot with the EncryptionConfiguration of an API server. */
#include <string.h>

#include "pki/pki.h"
#include "snapshot/restore.h"
#include "yaml/yaml.h"

#define MAX_CONFIG (1 << 20)

#define EACH(item, map, key) \
	for (const struct yaml_node *item = first_of(map, key); item; item = item->next) // NOLINT

static const struct yaml_node *first_of(const struct yaml_node *map, const char *key)
{
	const struct yaml_node *list = map ? yaml_get(map, key) : NULL;

	return list && list->type == YAML_SEQ ? list->child : NULL;
}

static const char *text_of(const struct yaml_node *map, const char *key)
{
	const struct yaml_node *n = map ? yaml_get(map, key) : NULL;

	return n && n->value ? n->value : "";
}

/* For secretbox, which OpenSSL does not have, the name must do. */
static bool key_fits(const struct yaml_node *key, const struct snapshot_sample *s)
{
	const char *text = text_of(key, "secret");
	auto_err struct err ignored = ERR_INIT;
	auto_wipe struct buf secret = BUF_INIT;

	if (strcmp(text_of(key, "name"), s->name) != 0)
		return false;
	if (strncmp(s->provider, "aes", 3) != 0)
		return true;
	buf_reserve(&secret, strlen(text) + 1);
	return pki_base64_decode(text, strlen(text), &secret, &ignored) == 0 &&
	       pki_decrypts(!strcmp(s->provider, "aesgcm"), &secret, s->key, &s->data);
}

static bool provider_fits(const struct yaml_node *provider, const struct snapshot_sample *s)
{
	if (!strcmp(s->provider, "kms"))
		return !strcmp(text_of(provider, "name"), s->name);
	EACH(key, provider, "keys")
		if (key_fits(key, s))
			return true;
	return false;
}

/* config may be NULL. */
static bool has_key(const struct yaml_node *config, const struct snapshot_sample *s)
{
	EACH(entry, config, "resources")
		EACH(provider, entry, "providers")
			if (provider_fits(yaml_get(provider, s->provider), s))
				return true;
	return false;
}

static bool is_for_secrets(const struct yaml_node *entry)
{
	EACH(name, entry, "resources")
		if (name->value && (!strcmp(name->value, "secrets") || !strcmp(name->value, "*.") ||
				    !strcmp(name->value, "*.*")))
			return true;
	return false;
}

static bool reads_plain_secrets(const struct yaml_node *config)
{
	bool encrypts = false;

	EACH(entry, config, "resources") {
		if (!is_for_secrets(entry))
			continue;
		encrypts = true;
		EACH(provider, entry, "providers")
			if (yaml_get(provider, "identity"))
				return true;
	}
	return !encrypts;
}

static int compare(const struct snapshot_work *w, const char *path, const struct yaml_node *config,
		   struct err *err)
{
	const struct snapshot_content *c = &w->content;

	for (const struct snapshot_sample *s = c->samples; s < c->samples + c->nsamples; s++)
		if (!has_key(config, s))
			return err_set(
				err, ERR_FAILED,
				"the snapshot has objects that were encrypted with the key '%s' "
				"(%s), but %s%s does not have that key; add it after the present "
				"keys, under that name; %s" SNAPSHOT_PKI_SUFFIX
				" has it, unless the snapshot was saved without its keys",
				s->name, s->provider,
				*path ? "" : "the API server's --encryption-provider-config", path,
				w->source->file);
	if (c->plain_secrets && !reads_plain_secrets(config))
		return err_set(
			err, ERR_FAILED,
			"the snapshot has Secrets that are not encrypted, and the API server "
			"would refuse them; add 'identity: {}' as the last provider in %s",
			path);
	return 0;
}

int snapshot_compare_keys(const struct run *r, const char *path, const struct buf *text,
			  struct err *err)
{
	const struct yaml_limits limits = { .bytes = MAX_CONFIG, .depth = 32 };
	auto_err struct err quoted = ERR_INIT; /* would show a line of the file */
	auto_wipe struct buf next = BUF_INIT;
	auto_yaml struct yaml_stream *s = NULL;

	if (r->now->restore->ring.serial) {
		keys_write(&r->now->restore->ring, &next);
		text = &next;
		path = *path ? path : PLANE_SECRETS_FILE;
	}
	if (!*path)
		return compare(r->now->restore, path, NULL, err);
	s = yaml_parse(path, buf_str(text), text->len, &limits, &quoted);
	if (!s || !yaml_count(s))
		return err_set(err, ERR_FAILED,
			       "the API server needs %s, which is missing or not valid; copy it "
			       "from another control-plane node",
			       path);
	return compare(r->now->restore, path, yaml_root(s, 0), err);
}

int snapshot_check_keys(struct node *n, struct err *err)
{
	const char *path = node_plane(n)->encryption_config;
	auto_wipe struct buf text = BUF_INIT;
	bool found = false;

	buf_reserve(&text, 64 << 10);
	if (*path && remote_get(n->remote, &path, 1, &text, &found, MAX_CONFIG, err) < 0)
		return -1;
	return snapshot_compare_keys(n->run, path, &text, err);
}
