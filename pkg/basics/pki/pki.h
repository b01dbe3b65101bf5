/* Reads, checks and creates certificates, keys and tokens. Writes no files. */
#ifndef PKI_PKI_H
#define PKI_PKI_H

#include <stdint.h>

#include "base/buf.h"
#include "base/strs.h"

/* Appends a CA's discovery hash ("sha256:<hex>"): the SHA-256 of the first certificate's public key
 * (DER SubjectPublicKeyInfo), as in kubeadm's pubkeypin. */
int pki_discovery_hash(const char *cert_pem, size_t len, struct buf *out, struct err *err)
	MUST_CHECK;

/* Check that a key belongs to a certificate or public key (sa.pub). The names are for messages. */
int pki_check_pair(const char *cert_name, const char *cert_pem, size_t cert_len,
		   const char *key_name, const char *key_pem, size_t key_len, struct err *err)
	MUST_CHECK;
int pki_check_public(const char *pub_name, const char *pub_pem, size_t pub_len,
		     const char *key_name, const char *key_pem, size_t key_len, struct err *err)
	MUST_CHECK;

/* Checks that the first certificate is a CA's and has not expired. */
int pki_check_ca(const char *name, const char *cert_pem, size_t len, struct err *err) MUST_CHECK;

/* The files that control-plane nodes share. pki_check_set checks that each NAME.key matches
 * NAME.crt and NAME.pub, and that ca.crt and *-ca.crt are valid CA certificates. A certificate
 * without a key is fine, because an external CA may sign. A key alone is not. */
struct pki_file {
	const char *name; /* "etcd/ca.crt" */
	const char *pem;
	size_t len;
};
int pki_check_set(const struct pki_file *files, size_t n, struct err *err) MUST_CHECK;

/* Sets *when to the first certificate's expiry (notAfter), in seconds since 1970. */
int pki_expiry(const char *name, const char *cert_pem, size_t len, int64_t *when, struct err *err)
	MUST_CHECK;

/* Returns its start (notBefore), or 0 if the text has no certificate. */
int64_t pki_beginning(const struct buf *pem);

/* Returns true if one of the CA certificates has signed the certificate. */
bool pki_signed_by(const struct buf *cert, const struct buf *cas);
/* Writes the common name of the first certificate's issuer. Empty if it has none. */
void pki_issuer(const char *cert_pem, size_t len, char name[64]);

/* What the API server reads in a client certificate. */
struct pki_client {
	char user[300];   /* common name */
	char groups[256]; /* organizations, separated by commas */
};
int pki_client(const char *name, const char *cert_pem, size_t len, struct pki_client *out,
	       struct err *err) MUST_CHECK;

/* Returns true if clients can use the first certificate for this host name or IP address. */
bool pki_is_for(const char *cert_pem, size_t len, const char *host);

/* Lists the host names and IP addresses of the first certificate. */
void pki_list_names(const struct buf *cert, struct strs *out);

/* Returns true if an API server's secret decrypts an object, with the provider aesgcm or aescbc.
 * key is the object's in etcd. */
bool pki_decrypts(bool gcm, const struct buf *secret, const char *key, const struct buf *data);

/* Writes the SHA-256 as 64 hex digits and a NUL. */
void pki_sha256(const void *data, size_t len, char hex[65]);

/* Computes the SHA-256 of the first len bytes of an open file. */
int pki_sha256_file(int fd, int64_t len, unsigned char sum[32], struct err *err) MUST_CHECK;
int pki_sha256_file_hex(int fd, int64_t len, char hex[65], struct err *err) MUST_CHECK;

/* Creates a bootstrap token, "[a-z0-9]{6}.[a-z0-9]{16}". Its first six characters are public. */
int pki_token(char token[24], struct err *err) MUST_CHECK;

/* Writes n characters of [A-Za-z0-9] from the system's random source, and a NUL. */
int pki_random_text(char *out, size_t n, struct err *err) MUST_CHECK;

int pki_base64_decode(const char *text, size_t len, struct buf *out, struct err *err) MUST_CHECK;
void pki_base64_encode(const void *data, size_t len, struct buf *out);

#endif
