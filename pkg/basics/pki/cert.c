#include "pki/pki.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include "pki/pem.h"

#define PEM_MAX (1024 * 1024)

/* Without this callback, OpenSSL asks for the passphrase of an encrypted key on the terminal. */
static int no_passphrase(char *, int, int, void *asked)
{
	*(int *)asked = 1;
	return -1;
}

/* Opens PEM text for OpenSSL, without copying it. */
static BIO *open_pem(const char *name, const char *pem, size_t len, struct err *err)
{
	BIO *bio;

	if (len > PEM_MAX) {
		err_set(err, ERR_FAILED, "'%s' is larger than %d bytes", name, PEM_MAX);
		return NULL;
	}
	bio = BIO_new_mem_buf(len ? pem : "", (int)len);
	if (!bio)
		abort();
	return bio;
}

static X509 *read_cert(const char *name, const char *pem, size_t len, struct err *err)
{
	auto_bio BIO *bio = open_pem(name, pem, len, err);
	X509 *cert = bio ? PEM_read_bio_X509(bio, NULL, NULL, NULL) : NULL;

	if (bio && !cert)
		err_set(err, ERR_FAILED, "'%s' has no readable certificate (PEM)", name);
	ERR_clear_error();
	return cert;
}

static int check_kind(const char *name, const EVP_PKEY *key, struct err *err)
{
	int id = EVP_PKEY_base_id(key);

	if (id != EVP_PKEY_RSA && id != EVP_PKEY_EC) /* as in kubeadm 1.31's pki_helpers.go */
		return err_set(err, ERR_FAILED,
			       "'%s' is neither an RSA nor an ECDSA key, which kubeadm needs",
			       name);
	return 0;
}

static EVP_PKEY *read_key(const char *name, const char *pem, size_t len, struct err *err)
{
	auto_bio BIO *bio = open_pem(name, pem, len, err);
	int encrypted = 0;
	auto_pkey EVP_PKEY *key = bio ? PEM_read_bio_PrivateKey(bio, NULL, no_passphrase,
								&encrypted) :
					NULL;

	ERR_clear_error();
	if (!bio)
		return NULL;
	if (!key && encrypted)
		err_set(err, ERR_FAILED, "'%s' is encrypted; kubeadm needs an unencrypted key",
			name);
	else if (!key)
		err_set(err, ERR_FAILED, "'%s' has no readable private key (PEM)", name);
	else if (check_kind(name, key, err) == 0)
		return TAKE(key);
	return NULL;
}

int pki_discovery_hash(const char *cert_pem, size_t len, struct buf *out, struct err *err)
{
	auto_x509 X509 *cert = read_cert("CA certificate", cert_pem, len, err);
	unsigned char *der = NULL;
	char hex[65];
	int n;

	if (!cert)
		return -1;
	n = i2d_X509_PUBKEY(X509_get_X509_PUBKEY(cert), &der);
	if (n <= 0)
		return err_set(err, ERR_FAILED, "cannot encode the CA certificate's public key");
	pki_sha256(der, (size_t)n, hex);
	OPENSSL_free(der);
	buf_puts(out, "sha256:");
	buf_puts(out, hex);
	return 0;
}

int pki_check_pair(const char *cert_name, const char *cert_pem, size_t cert_len,
		   const char *key_name, const char *key_pem, size_t key_len, struct err *err)
{
	auto_x509 X509 *cert = read_cert(cert_name, cert_pem, cert_len, err);
	auto_pkey EVP_PKEY *key = cert ? read_key(key_name, key_pem, key_len, err) : NULL;

	bool equal = key && EVP_PKEY_eq(X509_get0_pubkey(cert), key) == 1;

	ERR_clear_error();
	if (!key)
		return -1;
	return equal ? 0 :
		       err_set(err, ERR_FAILED, "'%s' does not match '%s'", key_name, cert_name);
}

/* Returns 1 if one of the public keys matches key, 0 if none does, and -1 if there are none. While
 * the service account key is being replaced, the file has the old and the new one. The API server
 * also reads them from certificates. */
static int has_public(BIO *bio, const EVP_PKEY *key)
{
	int found = -1;

	for (EVP_PKEY *pub; found != 1 && (pub = PEM_read_bio_PUBKEY(bio, NULL, NULL, NULL));
	     EVP_PKEY_free(pub))
		found = EVP_PKEY_eq(pub, key) == 1;
	(void)BIO_reset(bio);
	for (X509 *cert; found != 1 && (cert = PEM_read_bio_X509(bio, NULL, NULL, NULL));
	     X509_free(cert))
		found = EVP_PKEY_eq(X509_get0_pubkey(cert), key) == 1;
	ERR_clear_error();
	return found;
}

int pki_check_public(const char *pub_name, const char *pub_pem, size_t pub_len,
		     const char *key_name, const char *key_pem, size_t key_len, struct err *err)
{
	auto_bio BIO *bio = open_pem(pub_name, pub_pem, pub_len, err);
	auto_pkey EVP_PKEY *key = bio ? read_key(key_name, key_pem, key_len, err) : NULL;
	int found = key ? has_public(bio, key) : 0;

	if (!key)
		return -1;
	if (found < 0)
		return err_set(err, ERR_FAILED, "'%s' has no readable public key (PEM)", pub_name);
	return found ? 0 : err_set(err, ERR_FAILED, "'%s' does not match '%s'", key_name, pub_name);
}

int pki_expiry(const char *name, const char *cert_pem, size_t len, int64_t *when, struct err *err)
{
	auto_x509 X509 *cert = read_cert(name, cert_pem, len, err);
	ASN1_TIME *epoch = cert ? ASN1_TIME_set(NULL, 0) : NULL;
	int days, seconds, ok;

	if (!cert)
		return -1;
	if (!epoch)
		abort();
	ok = ASN1_TIME_diff(&days, &seconds, epoch, X509_get0_notAfter(cert));
	ASN1_TIME_free(epoch);
	ERR_clear_error();
	if (!ok)
		return err_set(err, ERR_FAILED, "'%s': cannot read the certificate's expiry date",
			       name);
	*when = (int64_t)days * 86400 + seconds;
	return 0;
}

bool pki_signed_by(const struct buf *cert, const struct buf *cas)
{
	auto_err struct err ignored = ERR_INIT;
	auto_x509 X509 *signed_one = read_cert("certificate", buf_str(cert), cert->len, &ignored);
	auto_bio BIO *bio = open_pem("CA", buf_str(cas), cas->len, &ignored);
	bool found = false;

	for (X509 *ca;
	     signed_one && bio && !found && (ca = PEM_read_bio_X509(bio, NULL, NULL, NULL));
	     X509_free(ca))
		found = X509_verify(signed_one, X509_get0_pubkey(ca)) == 1;
	ERR_clear_error();
	return found;
}

void pki_issuer(const char *cert_pem, size_t len, char name[64])
{
	auto_err struct err ignored = ERR_INIT;
	auto_x509 X509 *cert = read_cert("certificate", cert_pem, len, &ignored);

	*name = '\0';
	if (cert)
		X509_NAME_get_text_by_NID(X509_get_issuer_name(cert), NID_commonName, name, 64);
}

/* Returns false if the groups do not fit. */
static bool list_groups(const X509_NAME *subject, char *out, size_t size)
{
	size_t len = 0;

	*out = '\0';
	for (int i = -1; (i = X509_NAME_get_index_by_NID(subject, NID_organizationName, i)) >= 0;) {
		const ASN1_STRING *s = X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, i));

		len += (size_t)snprintf(out + len, size - len, "%s%.*s", len ? "," : "",
					ASN1_STRING_length(s),
					(const char *)ASN1_STRING_get0_data(s));
		if (len >= size)
			return false;
	}
	return true;
}

int pki_client(const char *name, const char *cert_pem, size_t len, struct pki_client *out,
	       struct err *err)
{
	auto_x509 X509 *cert = read_cert(name, cert_pem, len, err);
	const X509_NAME *subject = cert ? X509_get_subject_name(cert) : NULL;

	if (!cert)
		return -1;
	if (X509_NAME_get_text_by_NID(subject, NID_commonName, out->user, sizeof(out->user)) <= 0 ||
	    !list_groups(subject, out->groups, sizeof(out->groups)))
		return err_set(err, ERR_FAILED, "'%s' is not a user's certificate", name);
	return 0;
}

bool pki_is_for(const char *cert_pem, size_t len, const char *host)
{
	auto_err struct err ignored = ERR_INIT;
	auto_x509 X509 *cert = read_cert("certificate", cert_pem, len, &ignored);
	bool fits = cert && (X509_check_ip_asc(cert, host, 0) == 1 ||
			     X509_check_host(cert, host, 0, 0, NULL) == 1);

	ERR_clear_error();
	return fits;
}

static void add_name(const GENERAL_NAME *name, struct strs *out)
{
	int type;
	const ASN1_STRING *value = GENERAL_NAME_get0_value(name, &type);
	char address[INET6_ADDRSTRLEN];

	if (type != GEN_DNS && type != GEN_IPADD)
		return;
	const unsigned char *data = ASN1_STRING_get0_data(value);
	int len = ASN1_STRING_length(value);

	if (type == GEN_DNS)
		strs_printf(out, "%.*s", len, data);
	else if (len == 4 || len == 16)
		strs_add(out,
			 inet_ntop(len == 4 ? AF_INET : AF_INET6, data, address, sizeof(address)));
}

void pki_list_names(const struct buf *pem, struct strs *out)
{
	auto_err struct err ignored = ERR_INIT;
	auto_x509 X509 *cert = read_cert("certificate", buf_str(pem), pem->len, &ignored);
	GENERAL_NAMES *names = cert ? X509_get_ext_d2i(cert, NID_subject_alt_name, NULL, NULL) :
				      NULL;

	for (int i = 0; i < sk_GENERAL_NAME_num(names); i++)
		add_name(sk_GENERAL_NAME_value(names, i), out);
	GENERAL_NAMES_free(names);
	ERR_clear_error();
}

int pki_check_ca(const char *name, const char *cert_pem, size_t len, struct err *err)
{
	auto_x509 X509 *cert = read_cert(name, cert_pem, len, err);
	int is_ca, expired;

	if (!cert)
		return -1;
	is_ca = X509_check_ca(cert) == 1; /* basicConstraints must have CA:TRUE */
	expired = X509_cmp_current_time(X509_get0_notAfter(cert)) < 0;
	ERR_clear_error();
	if (!is_ca)
		return err_set(err, ERR_FAILED, "'%s' is not a CA certificate", name);
	if (expired)
		return err_set(err, ERR_FAILED,
			       "the CA certificate '%s' has expired; the cluster needs a new CA",
			       name);
	return 0;
}
