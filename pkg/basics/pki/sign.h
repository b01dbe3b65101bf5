/* Signs certificates, and makes and describes keys. */
#ifndef PKI_SIGN_H
#define PKI_SIGN_H

#include "pki/pki.h"

/* PEM texts: certificates or public keys, and the private key of the first one. */
struct pki_pair {
	struct buf pub, key;
};
void pki_wipe_pair(struct pki_pair *pair);
#define auto_pair AUTO(pki_wipe_pair)

struct pki_order {
	const struct buf *earlier;       /* the certificate that the new one is like */
	bool keeps_key;                  /* otherwise, it gets a new one of the same kind */
	const char *name, *organization; /* another subject; both may be NULL */
	const char *usage; /* "clientAuth" or "serverAuth" instead of all extensions; or NULL */
	const struct strs *hosts; /* with usage; may be NULL */
	int64_t begins, expires;  /* seconds since 1970 */
	bool only_servers;        /* for a CA: its certificates are no logins */
};
/* Appends a certificate, and its key if that is new. If ca is NULL, it signs itself. */
int pki_reissue(const struct pki_pair *ca, const struct pki_order *order, struct pki_pair *out,
		struct err *err) MUST_CHECK;
/* Appends a public and a private key of the same kind as this private one. */
int pki_new_pair(const struct buf *like, struct pki_pair *out, struct err *err) MUST_CHECK;
/* Returns true if it is the private key of the first certificate, whatever its kind. */
bool pki_is_key_of(const struct buf *key, const struct buf *cert);
/* Returns true if the first certificate's path length lets it sign another CA. */
bool pki_can_sign_ca(const struct buf *ca);

/* Appends the first blocks of a PEM text, with a final newline. */
void pki_add_blocks(struct buf *out, const struct buf *pem, int count);

struct pki_block {
	char sha256[65];         /* of its DER */
	int64_t begins, expires; /* of a certificate, in seconds since 1970; otherwise 0 */
};
/* Describes the first certificates and public keys in a PEM text. Returns their number. */
size_t pki_describe(const struct buf *pem, struct pki_block *out, size_t max);

/* Writes 32 bytes from the system's random source as base64, and a NUL. */
int pki_random_key(char text[45], struct err *err) MUST_CHECK;

#endif
