/* Who accepts which certificate or token. All texts are PEM, and those that a function returns last until the program ends. */
#ifndef TESTS_ROTATE_TRUST_H
#define TESTS_ROTATE_TRUST_H

#include <openssl/err.h>
#include <pthread.h>

#include "../certs.h"
#include "../memo.h"
#include "../release.h"
#include "keys/keys.h"
#include "kube/client.h"
#include "kubeadm/releases.h"
#include "pki/pem.h"
#include "pki/sign.h"

/* Equal texts get the same address. */
static inline const char *keep(const char *text)
{
	return MEMO(strs_copy(text), "text %s", text);
}

typeof(X509_verify) __wrap_X509_verify, __real_X509_verify;

int __wrap_X509_verify(X509 *cert, EVP_PKEY *key)
{
	return !!MEMO(__real_X509_verify(cert, key) == 1, "signed %p %p", (void *)cert, (void *)key);
}

/* ---- certificates ---- */

#define TEXT(text) (&(const struct buf){ .data = (char *)(text), .len = strlen(text) })

static inline STACK_OF(X509) *parse_certs(const char *pem)
{
	auto_bio BIO *bio = BIO_new_mem_buf(pem, -1);
	STACK_OF(X509) *all = sk_X509_new_null();

	for (X509 *cert; (cert = PEM_read_bio_X509(bio, NULL, NULL, NULL));)
		sk_X509_push(all, cert);
	ERR_clear_error();
	return all;
}

static inline STACK_OF(X509) *certs_of(const char *pem)
{
	return MEMO(parse_certs(pem), "certs %s", pem);
}

static inline X509 *cert_of(const char *pem)
{
	return sk_X509_value(certs_of(pem), 0);
}

static inline EVP_PKEY *key_of(const char *pem)
{
	auto_bio BIO *bio = BIO_new_mem_buf(pem, -1);

	return PEM_read_bio_PrivateKey(bio, NULL, NULL, NULL);
}

static inline bool verify_chain(const char *cas, const char *chain, int purpose)
{
	X509_STORE_CTX *ctx = X509_STORE_CTX_new();
	bool is_good = X509_STORE_CTX_init(ctx, NULL, cert_of(chain), certs_of(chain));

	X509_STORE_CTX_set0_trusted_stack(ctx, certs_of(cas));
	is_good = is_good && cert_of(chain) && X509_STORE_CTX_set_purpose(ctx, purpose) && X509_verify_cert(ctx) == 1;
	X509_STORE_CTX_free(ctx);
	ERR_clear_error();
	return is_good;
}

enum role { CLIENT = X509_PURPOSE_SSL_CLIENT, SERVER = X509_PURPOSE_SSL_SERVER };

/* This and the following ones need texts from keep(). */
static inline bool accepts(const char *cas, const char *chain, enum role role)
{
	return MEMO(verify_chain(cas, chain, role), "chain %p %p %d", cas, chain, role);
}

static inline bool fits(const char *cert, const char *key)
{
	return MEMO(cert_of(cert) && key_of(key) && X509_check_private_key(cert_of(cert), key_of(key)), "pair %p %p", cert, key);
}

static inline const char *decode_field(const char *config, const char *name)
{
	auto_buf struct buf value = BUF_INIT;

	keys_get_field(TEXT(config), name, &value);
	return keep(buf_str(&value));
}

static inline const char *field(const char *config, const char *name)
{
	return MEMO(decode_field(config, name), "field %p %s", config, name);
}

/* ---- tokens: each names its key, and has no real signature ---- */

static inline const char *base64(const void *data, size_t len, bool for_url)
{
	auto_buf struct buf text = BUF_INIT;

	pki_base64_encode(data, len, &text);
	for (size_t i = 0; for_url && i < text.len; i++)
		text.data[i] = text.data[i] == '+' ? '-' : text.data[i] == '/' ? '_' : text.data[i] == '=' ? '\0' : text.data[i];
	return keep(buf_str(&text));
}
#define CODED(text) base64(text, strlen(text), false)

static inline const char *id_of(const EVP_PKEY *key)
{
	unsigned char der[1024], *end = der, sum[32];

	return base64(SHA256(der, (size_t)i2d_PUBKEY(key, &end), sum), sizeof(sum), true);
}

static inline const char *token_with(const char *id)
{
	static const char claims[] = "{\"kubernetes.io\":{\"namespace\":\"shop\",\"pod\":{\"name\":\"web\",\"uid\":\"1\"}}}";
	auto_free char *header = buf_text("{\"kid\":\"%s\"}", id),
		       *token = buf_text("%s.%s.signature-of-a-token", base64(header, strlen(header), true), base64(claims, strlen(claims), true));

	return keep(token);
}

static inline const char *token_of(const char *key)
{
	return MEMO(token_with(id_of(key_of(key))), "token %p", key);
}

static inline json_t *parse_key_set(const char *pem)
{
	auto_bio BIO *bio = BIO_new_mem_buf(pem, -1);
	json_t *all = json_array();

	for (EVP_PKEY *key; (key = PEM_read_bio_PUBKEY(bio, NULL, NULL, NULL)); EVP_PKEY_free(key))
		json_array_append_new(all, json_pack("{s:s, s:s}", "kid", id_of(key), "token", token_with(id_of(key))));
	ERR_clear_error();
	return all;
}

static inline json_t *key_set(const char *pem)
{
	return MEMO(parse_key_set(pem), "set %p", pem);
}

static inline bool accepts_token(const char *keys, const char *token)
{
	const json_t *all = key_set(keys), *key;

	JSON_EACH(key, all)
		if (!strcmp(kube_text(key, "token"), token))
			return true;
	return false;
}

#endif
