/* Signs certificates of servers, and makes and describes keys. */
#ifndef PKI_SIGN_H
#define PKI_SIGN_H

#include "pki/pki.h"

struct pki_server {
	const struct buf *earlier; /* a certificate, of which only the public key is taken */
	const char *name, *organization;
	const struct strs *hosts; /* names and IP addresses */
	int64_t expires;          /* seconds since 1970 */
};
/* Appends a certificate as PEM. It is valid from the CA's first day, and not for clients. */
int pki_sign_server(const struct buf *ca, const struct buf *ca_key, const struct pki_server *server,
		    struct buf *out, struct err *err) MUST_CHECK;

struct pki_block {
	char sha256[65];         /* of its DER */
	int64_t begins, expires; /* of a certificate, in seconds since 1970; otherwise 0 */
};
/* Describes the first certificates and public keys in a PEM text. Returns their number. */
size_t pki_describe(const struct buf *pem, struct pki_block *out, size_t max);

/* Writes 32 bytes from the system's random source as base64, and a NUL. */
int pki_random_key(char text[45], struct err *err) MUST_CHECK;

#endif
