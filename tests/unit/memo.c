#include "memo.h"

#include <jansson.h>
#include <openssl/pem.h>
#include <pthread.h>
#include <string.h>

#include "pki/pem.h"
#include "pki/pki.h"

static json_t *memo_index;
static void **memo_values;
static pthread_mutex_t memo_lock = PTHREAD_MUTEX_INITIALIZER;
static thread_local int memo_depth; /* a value may need another one */

static void *leave(void *value)
{
	if (!--memo_depth)
		pthread_mutex_unlock(&memo_lock);
	return value;
}

bool memo_find(const char *key, void **value)
{
	if (!memo_depth++)
		pthread_mutex_lock(&memo_lock);
	const json_t *at = json_object_get(memo_index, key);

	if (at)
		*value = leave(memo_values[json_integer_value(at)]);
	return at;
}

void *memo_add(const char *key, void *value)
{
	size_t n = json_object_size(memo_index);

	memo_index = memo_index ?: json_object();
	if (!(n & (n + 1)))
		memo_values = MUST(reallocarray(memo_values, 2 * n + 1, sizeof(void *)));
	json_object_set_new_nocheck(memo_index, key, json_integer((json_int_t)n));
	return leave(memo_values[n] = value);
}

/* Reads the next block whose label ends like this. Returns NULL if there is none. The caller frees it. */
static char *next_block(BIO *bio, const char *label)
{
	auto_buf struct buf block = BUF_INIT;
	char line[256];

	while (BIO_gets(bio, line, sizeof(line)) > 0) {
		if (!strncmp(line, "-----BEGIN", 10))
			buf_clear(&block);
		buf_puts(&block, line);
		if (!strncmp(line, "-----END", 8) && strstr(line, label))
			return buf_detach(&block);
	}
	return NULL;
}

typeof(d2i_X509) __wrap_d2i_X509, __real_d2i_X509;
typeof(PEM_read_bio_X509) __wrap_PEM_read_bio_X509, __real_PEM_read_bio_X509;
typeof(PEM_read_bio_PUBKEY) __wrap_PEM_read_bio_PUBKEY, __real_PEM_read_bio_PUBKEY;
typeof(PEM_read_bio_PrivateKey) __wrap_PEM_read_bio_PrivateKey, __real_PEM_read_bio_PrivateKey;

X509 *__wrap_d2i_X509(X509 **out, const unsigned char **der, long len)
{
	char sum[65];

	pki_sha256(*der, (size_t)len, sum);
	X509 *cert = MEMO(__real_d2i_X509(out, der, len), "cert %s", sum);

	return cert && X509_up_ref(cert) ? cert : NULL;
}

X509 *__wrap_PEM_read_bio_X509(BIO *bio, X509 **out, pem_password_cb *ask, void *ctx)
{
	auto_free char *block = next_block(bio, "CERTIFICATE-");
	auto_bio BIO *own = BIO_new_mem_buf(block ?: "", -1);
	X509 *cert = block ? MEMO(__real_PEM_read_bio_X509(own, out, ask, ctx), "cert %s", block) : NULL;

	return cert && X509_up_ref(cert) ? cert : __real_PEM_read_bio_X509(own, out, ask, ctx);
}

static EVP_PKEY *read_key(typeof(PEM_read_bio_PUBKEY) *read, const char *label, BIO *bio, EVP_PKEY **out, pem_password_cb *ask, void *ctx)
{
	auto_free char *block = next_block(bio, label);
	auto_bio BIO *own = BIO_new_mem_buf(block ?: "", -1);
	EVP_PKEY *key = block ? MEMO(read(own, out, ask, ctx), "key %s", block) : NULL;

	return key && EVP_PKEY_up_ref(key) ? key : NULL;
}

EVP_PKEY *__wrap_PEM_read_bio_PrivateKey(BIO *bio, EVP_PKEY **out, pem_password_cb *ask, void *ctx)
{
	return read_key(__real_PEM_read_bio_PrivateKey, "PRIVATE KEY-", bio, out, ask, ctx);
}

EVP_PKEY *__wrap_PEM_read_bio_PUBKEY(BIO *bio, EVP_PKEY **out, pem_password_cb *ask, void *ctx)
{
	return read_key(__real_PEM_read_bio_PUBKEY, "PUBLIC KEY-", bio, out, ask, ctx);
}

void memo_forget(void)
{
	for (void *at = json_object_iter(memo_index); at; at = json_object_iter_next(memo_index, at)) {
		void *value = memo_values[json_integer_value(json_object_iter_value(at))];

		if (!strncmp(json_object_iter_key(at), "cert ", 5))
			X509_free(value);
		else if (!strncmp(json_object_iter_key(at), "key ", 4))
			EVP_PKEY_free(value);
	}
	json_decref(TAKE(memo_index));
	free(TAKE(memo_values));
}
