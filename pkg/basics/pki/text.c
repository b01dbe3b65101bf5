#include "pki/pki.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>

#include <openssl/evp.h>
#include <openssl/sha.h>

void pki_sha256(const void *data, size_t len, char hex[65])
{
	unsigned char sum[SHA256_DIGEST_LENGTH];

	SHA256(data, len, sum);
	for (size_t i = 0; i < sizeof(sum); i++)
		snprintf(hex + 2 * i, 3, "%02x", sum[i]);
}

static int hash_file(EVP_MD_CTX *hash, int fd, int64_t len, struct err *err)
{
	char chunk[65536];

	for (int64_t at = 0; at < len;) {
		size_t left = (size_t)(len - at);
		ssize_t n = pread(fd, chunk, left < sizeof(chunk) ? left : sizeof(chunk), at);

		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return err_errno(err, "cannot read the file");
		if (!n)
			return err_set(err, ERR_FAILED, "the file is too short");
		if (!EVP_DigestUpdate(hash, chunk, (size_t)n))
			abort();
		at += n;
	}
	return 0;
}

int pki_sha256_file(int fd, int64_t len, unsigned char sum[32], struct err *err)
{
	EVP_MD_CTX *hash = EVP_MD_CTX_new();
	int rc;

	if (!hash || !EVP_DigestInit_ex(hash, EVP_sha256(), NULL))
		abort();
	rc = hash_file(hash, fd, len, err);
	if (!EVP_DigestFinal_ex(hash, sum, NULL))
		abort();
	EVP_MD_CTX_free(hash);
	return rc;
}

int pki_sha256_file_hex(int fd, int64_t len, char hex[65], struct err *err)
{
	unsigned char sum[32];

	if (pki_sha256_file(fd, len, sum, err) < 0)
		return -1;
	for (size_t i = 0; i < sizeof(sum); i++)
		snprintf(hex + 2 * i, 3, "%02x", sum[i]);
	return 0;
}

/* Writes n random characters of set. All are equally likely, because bytes beyond the last whole
 * multiple of the set's size are discarded. */
static int random_from(const char *set, char *out, size_t n, struct err *err)
{
	unsigned size = (unsigned)strlen(set), limit = 256 - 256 % size;
	unsigned char pool[64];
	size_t have = 0;

	for (size_t i = 0; i < n;) {
		if (!have && getentropy(pool, have = sizeof(pool)) < 0)
			return err_errno(err, "cannot read the system's random source");
		if (pool[--have] < limit)
			out[i++] = set[pool[have] % size];
	}
	explicit_bzero(pool, sizeof(pool));
	return 0;
}

int pki_token(char token[24], struct err *err)
{
	static const char set[] = "abcdefghijklmnopqrstuvwxyz0123456789";

	if (random_from(set, token, 23, err) < 0)
		return -1;
	token[6] = '.';
	token[23] = '\0';
	return 0;
}

int pki_random_text(char *out, size_t n, struct err *err)
{
	static const char set[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";

	if (random_from(set, out, n, err) < 0)
		return -1;
	out[n] = '\0';
	return 0;
}

static const char base64_set[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

/* OpenSSL's decoders ignore damage. This one is as strict as Go's base64.StdEncoding, which reads
 * kubeconfigs: line ends are fine anywhere, padding is required, and nothing follows it. */
int pki_base64_decode(const char *text, size_t len, struct buf *out, struct err *err)
{
	unsigned bits = 0, digits = 0, pad = 0;
	signed char values[256];

	memset(values, -1, sizeof(values));
	for (int i = 0; i < 64; i++)
		values[(int)base64_set[i]] = (signed char)i;
	buf_reserve(out, out->len + len / 4 * 3 + 3);
	for (size_t i = 0; i < len; i++) {
		unsigned char c = (unsigned char)text[i];
		int value = (int)values[c];

		if (c == '\n' || c == '\r')
			continue;
		if (c == '=' && digits + pad >= 2 && digits + pad < 4) {
			pad++;
			continue;
		}
		if (value < 0 || pad)
			return err_set(err, ERR_FAILED,
				       "not valid base64: bad character at byte %zu", i + 1);
		bits = bits << 6 | (unsigned)value;
		if (++digits < 4)
			continue;
		memcpy(out->data + out->len, (char[]){ bits >> 16, bits >> 8, bits, '\0' }, 4);
		out->len += 3;
		bits = digits = 0;
	}
	if (digits + pad != 0 && digits + pad != 4)
		return err_set(err, ERR_FAILED, "not valid base64: incomplete");
	if (digits == 2)
		buf_add(out, (char[]){ (char)(bits >> 4) }, 1);
	if (digits == 3)
		buf_add(out, (char[]){ (char)(bits >> 10), (char)(bits >> 2) }, 2);
	return 0;
}

void pki_base64_encode(const void *data, size_t len, struct buf *out)
{
	const size_t most = 3 << 20; /* OpenSSL counts in an int */

	buf_reserve(out, out->len + (len + 2) / 3 * 4);
	for (size_t i = 0; i < len; i += most)
		out->len += (size_t)EVP_EncodeBlock((unsigned char *)out->data + out->len,
						    (const unsigned char *)data + i,
						    (int)(len - i < most ? len - i : most));
}
