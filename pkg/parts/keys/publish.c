/* The API stores copies of the CAs, and tokens. They follow a rotation only if hactl changes them.
 */
#include <string.h>

#include "keys/keys.h"
#include "kube/object.h"
#include "pki/jws.h"
#include "pki/sign.h"

#define CLUSTER_INFO "/api/v1/namespaces/kube-public/configmaps/cluster-info"
#define AUTHENTICATION \
	"/api/v1/namespaces/kube-system/configmaps/extension-apiserver-authentication"
#define SECRETS_OF_TYPE "/api/v1/secrets?limit=200&fieldSelector=type%3D"
#define MAX_KEYS 64

/* Returns where the value begins, or NULL. */
static const char *find_field(const struct buf *config, const char *field, size_t *len)
{
	auto_free char *key = buf_text(" %s: ", field);
	const char *value = strstr(buf_str(config), key);

	if (!value)
		return NULL;
	value += strlen(key);
	value += strspn(value, " \"'");
	*len = strcspn(value, " \"'\r\n");
	return value;
}

bool keys_get_field(const struct buf *config, const char *field, struct buf *out)
{
	auto_err struct err ignored = ERR_INIT;
	size_t len = 0;
	const char *value = find_field(config, field, &len);

	return len && pki_base64_decode(value, len, out, &ignored) == 0;
}

void keys_set_field(struct buf *config, const char *field, const struct buf *value)
{
	struct buf text = BUF_INIT;
	size_t len;
	const char *old = find_field(config, field, &len);

	if (!old)
		return;
	buf_reserve(&text, config->len + 2 * value->len);
	buf_add(&text, config->data, (size_t)(old - config->data));
	pki_base64_encode(buf_str(value), value->len, &text);
	buf_puts(&text, old + len);
	buf_wipe(config);
	*config = text;
}

/* A key's ID is the SHA-256 of its DER. Tokens from before Kubernetes 1.16 have none. */
bool keys_has_id(const struct buf *keys, const char *kid)
{
	auto_buf struct buf id = BUF_INIT, hex = BUF_INIT;
	struct pki_block blocks[MAX_KEYS];

	pki_decode_part(kid, &id);
	for (size_t i = 0; i < id.len; i++)
		buf_printf(&hex, "%02x", (unsigned char)id.data[i]);
	for (size_t i = 0, n = pki_describe(keys, blocks, MAX_KEYS); i < n; i++)
		if (!blocks[i].expires && (!*kid || !strcmp(blocks[i].sha256, buf_str(&hex))))
			return true;
	return false;
}

bool keys_has_issued(const struct buf *keys, const char *token)
{
	auto_buf struct buf text = BUF_INIT;

	pki_decode_part(token, &text);
	auto_json json_t *header = json_loadb(buf_str(&text), text.len, 0, NULL);

	return header && keys_has_id(keys, kube_text(header, "kid"));
}

/* ---- CAs ---- */

/* API servers add their CAs to the first ConfigMap, but never remove one. */
static const struct copy {
	const char *path, *key, *file;
} copies[] = {
	{ AUTHENTICATION, "client-ca-file", "ca.crt" },
	{ AUTHENTICATION, "requestheader-client-ca-file", "front-proxy-ca.crt" },
	{ CLUSTER_INFO, "kubeconfig", "ca.crt" },
	{ NULL, NULL, NULL },
};

/* API servers write the same certificates with other line ends, and without comments. */
static bool has_same_certs(const struct buf *a, const struct buf *b)
{
	struct pki_block of_a[MAX_KEYS], of_b[MAX_KEYS];
	size_t n = pki_describe(a, of_a, MAX_KEYS);
	bool is_same = n == pki_describe(b, of_b, MAX_KEYS);

	for (size_t i = 0; is_same && i < n; i++)
		is_same = !strcmp(of_a[i].sha256, of_b[i].sha256);
	return is_same;
}

/* Leaves wanted empty if the copy is right, or does not exist. */
static int plan_copy(struct run *r, const struct copy *c, struct buf *wanted, struct err *err)
{
	auto_json json_t *map = kube_get(r->now->api, c->path, err);
	auto_buf struct buf ca = BUF_INIT, text = BUF_INIT, inside = BUF_INIT;
	bool is_config = !strcmp(c->key, "kubeconfig");

	if (!map || keys_store(r)->read_file(r, c->file, &ca, NULL, err) < 0)
		return -1;
	buf_puts(&text, kube_text(json_object_get(map, "data"), c->key));
	if (!text.len || (is_config && !keys_get_field(&text, KEYS_CA_FIELD, &inside)))
		return 0;
	keys_set_field(&text, KEYS_CA_FIELD, &ca);
	if (!has_same_certs(is_config ? &inside : &text, &ca))
		buf_puts(wanted, buf_str(is_config ? &text : &ca));
	return 0;
}

static int check_copy(struct node *all, struct err *err)
{
	const struct copy *c = all->ctx;
	auto_buf struct buf wanted = BUF_INIT;

	if (plan_copy(all->run, c, &wanted, err) < 0)
		return -1;
	return run_done_if(!wanted.len, "%s of the ConfigMap %s has other CAs than %s", c->key,
			   strrchr(c->path, '/') + 1, c->file);
}

static int write_copy(struct node *all, struct err *err)
{
	const struct copy *c = all->ctx;
	auto_buf struct buf wanted = BUF_INIT;

	if (plan_copy(all->run, c, &wanted, err) < 0)
		return -1;
	if (!wanted.len)
		return 0;
	return kube_patch(all->run->now->api, c->path,
			  json_pack("{s:{s:s}}", "data", c->key, wanted.data), err);
}

int keys_publish(struct run *r, struct err *err)
{
	static const struct step step = {
		.name = "keys-publish",
		.doing = "storing the CAs in ConfigMaps",
		.action = "store the CAs in ConfigMaps",
		.check = check_copy,
		.apply = write_copy,
		.live = true,
	};

	for (const struct copy *c = copies; c->path; c++)
		if (run_step_with(&r->all, &step, (void *)c, err) < 0)
			return -1;
	return 0;
}

/* ---- tokens ---- */

/* The caller frees it. */
static char *path_of(const json_t *secret)
{
	auto_free char *space = kube_path("/api/v1/namespaces/",
					  json_find_text(secret, "metadata.namespace")),
		       *name = kube_path("/secrets/", json_find_text(secret, "metadata.name"));

	return buf_text("%s%s", space, name);
}

struct stored {
	const struct run *run;
	const struct buf *keys;
	const struct strs *only; /* may be NULL */
	struct strs *listed;     /* NULL to renew them */
};

static int renew_token(const struct run *r, const json_t *secret, const char *name, struct err *err)
{
	auto_free char *path = path_of(secret);

	if (json_is_true(json_object_get(secret, "immutable"))) {
		run_warn(&r->all,
			 "the token in the immutable Secret %s ends; create that Secret again",
			 name);
		return 0;
	}
	if (kube_patch(r->now->api, path, json_pack("{s:{s:n}}", "data", "token"), err) < 0)
		return err_wrap(err, "the Secret %s", name);
	run_note(&r->all, "the Secret %s gets a new token; replace your copies of it", name);
	return 0;
}

static int visit_token(void *ctx, const json_t *secret, struct err *err)
{
	const struct stored *s = ctx;
	const char *coded = json_find_text(secret, "data.token");
	auto_free char *name = buf_text("%s/%s", json_find_text(secret, "metadata.namespace"),
					json_find_text(secret, "metadata.name"));
	auto_wipe struct buf token = BUF_INIT;

	if (pki_base64_decode(coded, strlen(coded), &token, err) < 0)
		return -1;
	if (!keys_has_issued(s->keys, buf_str(&token)) || (s->only && !strs_has(s->only, name)))
		return 0;
	if (!s->listed)
		return renew_token(s->run, secret, name, err);
	strs_printf(s->listed, "the Secret %s", name);
	return 0;
}

static int visit_tokens(struct stored *s, struct err *err)
{
	return kube_each(s->run->now->api, SECRETS_OF_TYPE "kubernetes.io/service-account-token",
			 visit_token, s, err);
}

int keys_list_stored_tokens(struct run *r, const struct buf *keys, struct strs *out,
			    struct err *err)
{
	return visit_tokens(&(struct stored){ r, keys, NULL, out }, err);
}

static int renew_tokens(struct node *all, struct err *err)
{
	return visit_tokens(all->ctx, err);
}

int keys_renew_stored_tokens(struct run *r, const struct buf *keys, const struct strs *only,
			     struct err *err)
{
	static const struct step step = {
		.name = "stored-tokens",
		.doing = "renewing the tokens in Secrets",
		.action = "renew the tokens in Secrets",
		.apply = renew_tokens,
	};

	return run_step_with(&r->all, &step, &(struct stored){ r, keys, only, NULL }, err);
}

static int delete_token(void *ctx, const json_t *secret, struct err *err)
{
	const struct node *all = ctx;
	auto_free char *path = path_of(secret);

	/* elsewhere, it is only data */
	if (strcmp(json_find_text(secret, "metadata.namespace"), "kube-system") != 0)
		return 0;
	if (kube_delete(all->run->now->api, path, err) < 0)
		return -1;
	run_note(all, "deleted the Secret %s", json_find_text(secret, "metadata.name"));
	return 0;
}

static int delete_tokens(struct node *all, struct err *err)
{
	return kube_each(all->run->now->api, SECRETS_OF_TYPE "bootstrap.kubernetes.io/token",
			 delete_token, all, err);
}

int keys_delete_bootstrap_tokens(struct run *r, struct err *err)
{
	static const struct step step = {
		.name = "bootstrap-tokens",
		.doing = "deleting all bootstrap tokens",
		.action = "delete all bootstrap tokens",
		.apply = delete_tokens,
	};

	return run_step(&r->all, &step, err);
}

/* ---- a restore ---- */

/* Returns 1 if the data is from before the end of a CA's rotation. */
static int knows_other_ca(struct run *r, struct err *err)
{
	auto_json json_t *info = kube_get(r->now->api, CLUSTER_INFO, err);
	auto_buf struct buf config = BUF_INIT, ca = BUF_INIT;
	struct pki_block blocks[2];

	if (!info)
		return -1;
	buf_puts(&config, json_find_text(info, "data.kubeconfig"));
	keys_get_field(&config, KEYS_CA_FIELD, &ca);
	return pki_describe(&ca, blocks, 2) > 1 || !pki_signed_by(&ca, kube_ca(r->now->api));
}

int keys_keep_retired(struct run *r, struct err *err)
{
	auto_buf struct buf retired = BUF_INIT;
	int is_earlier;

	if (!facts_pki(&r->now->seed->facts, PLANE_RETIRED_FILE))
		return 0;
	if (keys_store(r)->read_file(r, PLANE_RETIRED_FILE, &retired, NULL, err) < 0)
		return -1;
	is_earlier = knows_other_ca(r, err);
	if (is_earlier < 0 || (is_earlier && keys_delete_bootstrap_tokens(r, err) < 0))
		return -1;
	if (is_earlier)
		run_note(&r->all,
			 "the data is from before a rotation; the cluster keeps its present keys");
	if (keys_publish(r, err) < 0)
		return -1;
	return keys_renew_stored_tokens(r, &retired, NULL, err);
}
