#include "login/key.h"

#include <stdio.h>
#include <string.h>

#include "base/file.h"
#include "login/wire.h"
#include "pki/pki.h"

#define MAX_KEY_FILE 65536
#define BEGIN "-----BEGIN OPENSSH PRIVATE KEY-----"
#define MAGIC "openssh-key-v1" /* includes the NUL */

static struct wire_string type_of(const struct buf *blob)
{
	struct wire w = wire_from(buf_str(blob), blob->len);

	return wire_string(&w);
}

const char *login_key_type(const struct buf *blob)
{
	static const char *const types[] = { "ssh-ed25519", "ecdsa-sha2-nistp256",
					     "ecdsa-sha2-nistp384", "ecdsa-sha2-nistp521",
					     "ssh-rsa" };

	for (size_t i = 0; i < countof(types); i++)
		if (wire_is(type_of(blob), types[i]))
			return types[i];
	return NULL;
}

bool login_key_is_certificate(const struct buf *blob)
{
	struct wire_string type = type_of(blob);

	return memmem(type.data, type.len, "-cert-", 6);
}

static bool is_on_device(const struct buf *blob)
{
	struct wire_string type = type_of(blob);

	return type.len > 3 && !memcmp(type.data, "sk-", 3);
}

int login_public_load(const char *path, struct buf *blob, struct err *err)
{
	auto_err struct err ignored = ERR_INIT;
	auto_buf struct buf text = BUF_INIT;
	const char *start;

	if (file_read(path, MAX_KEY_FILE, &text, err) < 0)
		return -1;
	start = strchr(buf_str(&text), ' ');
	buf_clear(blob);
	if (start && !pki_base64_decode(start + 1, strcspn(start + 1, " \r\n"), blob, &ignored) &&
	    blob->len)
		return 0;
	buf_clear(blob);
	return err_set(err, ERR_CONNECT, "'%s' is not a public key", path);
}

/* Reads what a file in OpenSSH's format shows without a passphrase (see its PROTOCOL.key). */
static bool read_head(const struct buf *text, struct login_key *k)
{
	auto_err struct err ignored = ERR_INIT;
	auto_wipe struct buf binary = BUF_INIT;
	const char *begin = strstr(buf_str(text), BEGIN),
		   *end = begin ? strstr(begin + 1, "-----END") : NULL;
	struct wire_string cipher, blob;
	struct wire w;

	buf_reserve(&binary, text->len);
	if (!end ||
	    pki_base64_decode(begin + strlen(BEGIN), (size_t)(end - begin) - strlen(BEGIN), &binary,
			      &ignored) < 0 ||
	    binary.len < sizeof(MAGIC) || memcmp(binary.data, MAGIC, sizeof(MAGIC)))
		return false;
	w = wire_from(binary.data + sizeof(MAGIC), binary.len - sizeof(MAGIC));
	cipher = wire_string(&w);
	wire_string(&w); /* key derivation and its options */
	wire_string(&w);
	wire_u32(&w); /* number of keys */
	blob = wire_string(&w);
	buf_add(&k->blob, blob.data, blob.len);
	k->plain = wire_is(cipher, "none");
	return !w.bad;
}

int login_key_load(const char *path, struct login_key *k, struct err *err)
{
	auto_err struct err ignored = ERR_INIT;
	auto_wipe struct buf text = BUF_INIT;
	const char *type;
	auto_free char *pub = buf_text("%s.pub", path);

	if (file_read(path, MAX_KEY_FILE, &text, err) < 0)
		return -1;
	if (!read_head(&text, k) && login_public_load(path, &k->blob, &ignored) < 0 &&
	    !strstr(buf_str(&text), "PRIVATE KEY-----"))
		return err_set(err, ERR_CONNECT, "'%s' is not a private key", path);
	if (!k->blob.len && access(pub, F_OK) == 0)
		(void)!login_public_load(pub, &k->blob, &ignored);
	type = login_key_type(&k->blob);
	k->plain = k->plain && type && strcmp(type, "ssh-rsa");
	return 0;
}

/* ---- finding keys ---- */

static bool same(const struct buf *a, const struct buf *b)
{
	return a->len && a->len == b->len && !memcmp(a->data, b->data, a->len);
}

static void release(struct login_key *k)
{
	free(k->name);
	free(k->path);
	buf_release(&k->blob);
}

static bool is_listed(const struct login_keys *keys, const struct buf *blob)
{
	for (size_t i = 0; i < keys->n; i++)
		if (same(&keys->v[i].blob, blob))
			return true;
	return false;
}

/* Moves k to the list, unless it is a duplicate or libssh2 cannot use it. */
static void add(struct login_keys *keys, struct login_key *k)
{
	for (size_t i = 0; i < keys->agent.n; i++)
		k->held |= same(&keys->agent.keys[i].blob, &k->blob);
	if (is_on_device(&k->blob) || login_key_is_certificate(&k->blob)) {
		keys->openssh = true;
	} else if (k->blob.len && !login_key_type(&k->blob)) {
		strs_printf(&keys->unusable,
			    "'%s' has a type that is not supported; make a key with 'ssh-keygen -t "
			    "ed25519'",
			    k->name);
	} else if (!is_listed(keys, &k->blob)) {
		keys->v = MUST(reallocarray(keys->v, keys->n + 1, sizeof(*keys->v)));
		keys->v[keys->n++] = *k;
		*k = (struct login_key){ 0 };
	}
}

static void add_file(struct login_keys *keys, const char *name, bool named)
{
	auto_err struct err why = ERR_INIT;
	struct login_key k = { .name = MUST(strdup(name)), .path = file_resolve(name, NULL) };
	auto_free char *certificate = buf_text("%s-cert.pub", k.path);

	keys->certificate |= access(certificate, F_OK) == 0;
	if (named || access(k.path, F_OK) == 0) {
		strs_add(&keys->files, k.path);
		if (login_key_load(k.path, &k, &why) < 0)
			strs_add(&keys->unusable, why.msg);
		else
			add(keys, &k);
	}
	release(&k);
}

static void add_agents_keys(struct login_keys *keys)
{
	for (size_t i = 0; i < keys->agent.n; i++) {
		const struct login_agent_key *of = &keys->agent.keys[i];
		struct login_key k = { 0 };

		k.name = buf_text("the agent's '%s'", of->comment);
		buf_add(&k.blob, buf_str(&of->blob), of->blob.len);
		add(keys, &k);
		release(&k);
	}
}

void login_keys_find(struct login_keys *keys, const struct login *l, int64_t deadline_ms)
{
	static const char *const usual[] = { "~/.ssh/id_ed25519",  "~/.ssh/id_ecdsa",
					     "~/.ssh/id_rsa",      "~/.ssh/id_ed25519_sk",
					     "~/.ssh/id_ecdsa_sk", NULL };
	auto_err struct err why = ERR_INIT;

	if (login_agent_open(&keys->agent, l->identity_agent, deadline_ms, &why) < 0)
		strs_add(&keys->unusable, why.msg);
	keys->certificate = l->certificate_files && *l->certificate_files;
	for (const char *const *path = l->identity_files; path && *path; path++)
		add_file(keys, *path, true);
	if (!l->identities_only)
		add_agents_keys(keys);
	for (const char *const *path = usual; !l->identity_files && *path; path++)
		add_file(keys, *path, false);
}

void login_keys_release(struct login_keys *keys)
{
	for (size_t i = 0; i < keys->n; i++)
		release(&keys->v[i]);
	free(keys->v);
	strs_release(&keys->files);
	strs_release(&keys->unusable);
	login_agent_close(&keys->agent);
	*keys = (struct login_keys)LOGIN_KEYS_INIT;
}
