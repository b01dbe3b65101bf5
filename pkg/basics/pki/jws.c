#include "pki/jws.h"

#include <string.h>

#include <openssl/hmac.h>
#include <openssl/sha.h>

#include "pki/pki.h"

static void add_base64url(struct buf *out, const void *data, size_t len)
{
	auto_buf struct buf plain = BUF_INIT;

	pki_base64_encode(data, len, &plain);
	for (const char *c = buf_str(&plain); *c && *c != '='; c++) {
		if (*c == '+')
			buf_puts(out, "-");
		else if (*c == '/')
			buf_puts(out, "_");
		else
			buf_add(out, c, 1);
	}
}

/* kubeadm compares the text, so the header must have exactly this form. */
void pki_sign_with_token(const char *token, const char *content, struct buf *out)
{
	int id_len = (int)strcspn(token, ".");
	const char *secret = token + id_len + 1;
	auto_free char *header = buf_text("{\"alg\":\"HS256\",\"kid\":\"%.*s\"}", id_len, token);
	auto_buf struct buf input = BUF_INIT;
	unsigned char sum[SHA256_DIGEST_LENGTH];

	add_base64url(&input, header, strlen(header));
	buf_printf(out, "%s..", buf_str(&input));
	buf_puts(&input, ".");
	add_base64url(&input, content, strlen(content));
	MUST(HMAC(EVP_sha256(), secret, (int)strlen(secret), (unsigned char *)input.data, input.len,
		  sum, NULL));
	add_base64url(out, sum, sizeof(sum));
}

void pki_decode_part(const char *part, struct buf *out)
{
	auto_buf struct buf coded = BUF_INIT;
	auto_err struct err ignored = ERR_INIT;

	for (const char *c = part; *c && *c != '.'; c++)
		buf_add(&coded, *c == '-' ? "+" : *c == '_' ? "/" : c, 1);
	while (coded.len % 4)
		buf_puts(&coded, "=");
	(void)!pki_base64_decode(buf_str(&coded), coded.len, out, &ignored);
}
