/* Describes a cluster's keys without their secrets. */
#include <string.h>

#include "keys/keys.h"
#include "pki/sign.h"

#define MAX_BLOCKS 16 /* of one file */
#define DAY 86400

static json_t *date_of(int64_t seconds)
{
	char text[CLOCK_TEXT];

	return seconds ? json_string(clock_date((time_t)seconds, text)) : json_null();
}

static void add(json_t *list, const char *kind, const char *name, const char *state,
		const struct pki_block *key)
{
	json_t *age = key->begins ? json_integer((time(NULL) - key->begins) / DAY) : json_null();

	json_array_append_new(list, json_pack("{s:s, s:s, s:s, s:o, s:o, s:o, s:s}", "kind", kind,
					      "name", name, "state", state, "created",
					      date_of(key->begins), "ageDays", age, "expires",
					      date_of(key->expires), "fingerprint", key->sha256));
}

/* A public key has no date, so that of its file counts. */
static int add_file(struct run *r, json_t *list, const char *kind, const char *name,
		    struct err *err)
{
	struct pki_block blocks[MAX_BLOCKS];
	auto_wipe struct buf pem = BUF_INIT;
	int64_t made = 0;

	if (keys_store(r)->read_file(r, name, &pem, &made, err) < 0)
		return -1;
	for (size_t i = 0, n = pki_describe(&pem, blocks, MAX_BLOCKS); i < n; i++) {
		blocks[i].begins = blocks[i].begins ?: made;
		add(list, kind, name, "trusted", &blocks[i]);
	}
	return 0;
}

static void add_ring(json_t *list, const struct keys_ring *ring, bool is_used)
{
	for (const struct keys_key *k = ring->v; k < ring->v + ring->n; k++) {
		struct pki_block block = { .begins = keys_made(k) };
		const char *state = k == keys_writer(ring) ? "encrypts" : "decrypts";

		pki_sha256(k->secret, strlen(k->secret), block.sha256);
		add(list, "secrets", k->name,
		    is_used && k < ring->v + ring->active ? state : "retired", &block);
	}
}

static json_t *describe_change(const struct keys_ring *ring)
{
	return json_pack("{s:s, s:s, s:i, s:s, s:s}", "change", keys_changes[ring->change], "stage",
			 ring->stage ? keys_stages[ring->stage] : "retire", "number",
			 ring->stage ?: 3, "text", keys_explain(ring), "next", keys_finisher(ring));
}

json_t *keys_list(struct run *r, struct err *err)
{
	static const char *const files[][2] = { { "ca", "ca.crt" },
						{ "ca", "front-proxy-ca.crt" },
						{ "ca", "etcd/ca.crt" },
						{ "tokens", "sa.pub" } };
	static const char *const owners[] = {
		[KEYS_UNUSED] = "none",
		[KEYS_OURS] = "hactl",
		[KEYS_USERS] = "user",
	};
	auto_free char *path = keys_store(r)->option(r, PLANE_ENCRYPTION);
	auto_ring struct keys_ring ring = { 0 };
	auto_json json_t *list = json_array();
	enum keys_use use = keys_use(r);
	int lags = use == KEYS_USERS ? 0 : keys_store(r)->read_ring(r, &ring, err);

	if (lags < 0)
		return NULL;
	for (size_t i = 0; i < countof(files); i++)
		if (add_file(r, list, files[i][0], files[i][1], err) < 0)
			return NULL;
	add_ring(list, &ring, use == KEYS_OURS);
	return json_pack("{s:s, s:O, s:s, s:o?, s:o?}", "cluster", r->inv->name, "keys", list,
			 "encryption", owners[use], "encryptionFile",
			 *path ? json_string(path) : NULL, "rotation",
			 use == KEYS_OURS && (ring.stage || lags) ? describe_change(&ring) : NULL);
}
