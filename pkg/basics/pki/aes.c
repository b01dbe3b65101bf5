/* As in k8s.io/apiserver, pkg/storage/value/encrypt/aes. */
#include <limits.h>
#include <string.h>

#include <openssl/err.h>
#include <openssl/evp.h>

#include "pki/pki.h"

enum { BLOCK = 16, NONCE = 12, TAG = 16 };

static void free_cipher(EVP_CIPHER_CTX **c)
{
	EVP_CIPHER_CTX_free(*c);
}

static const EVP_CIPHER *cipher_for(bool gcm, size_t key_len)
{
	switch (key_len) {
	case 16: return gcm ? EVP_aes_128_gcm() : EVP_aes_128_cbc();
	case 24: return gcm ? EVP_aes_192_gcm() : EVP_aes_192_cbc();
	case 32: return gcm ? EVP_aes_256_gcm() : EVP_aes_256_cbc();
	default: return NULL;
	}
}

static bool decrypt(bool gcm, const struct buf *secret, const char *key, const struct buf *data,
		    unsigned char *plain)
{
	AUTO(free_cipher) EVP_CIPHER_CTX *c = MUST(EVP_CIPHER_CTX_new());
	const EVP_CIPHER *cipher = cipher_for(gcm, secret->len);
	unsigned char *bytes = (unsigned char *)data->data;
	int head = gcm ? NONCE : BLOCK, len = (int)data->len - head - (gcm ? TAG : 0), n = 0;

	if (!cipher || len <= 0 ||
	    !EVP_DecryptInit_ex(c, cipher, NULL, (unsigned char *)secret->data, bytes))
		return false;
	if (gcm && (!EVP_DecryptUpdate(c, NULL, &n, (const unsigned char *)key, (int)strlen(key)) ||
		    !EVP_CIPHER_CTX_ctrl(c, EVP_CTRL_GCM_SET_TAG, TAG, bytes + head + len)))
		return false;
	return EVP_DecryptUpdate(c, plain, &n, bytes + head, len) &&
	       EVP_DecryptFinal_ex(c, plain + n, &n);
}

bool pki_decrypts(bool gcm, const struct buf *secret, const char *key, const struct buf *data)
{
	auto_wipe struct buf plain = BUF_INIT;
	bool fits;

	if (data->len > INT_MAX / 2)
		return false;
	buf_reserve(&plain, data->len + BLOCK);
	fits = decrypt(gcm, secret, key, data, (unsigned char *)plain.data);
	ERR_clear_error();
	/* CBC has no tag, and its padding fits one wrong key in 256. Objects are protobuf or JSON.
	 */
	return fits && (gcm || !memcmp(plain.data, "k8s", 4) || !memcmp(plain.data, "{\"", 2));
}
