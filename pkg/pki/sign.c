#define _GNU_SOURCE
#include "pki/sign.h"

#include <string.h>

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/rand.h>

#include "base/address.h"
#include "pki/pem.h"

static BIO *open_text(const struct buf *text)
{
	return MUST(BIO_new_mem_buf(buf_str(text), (int)text->len));
}

static X509 *first_cert(const struct buf *pem)
{
	auto_bio BIO *bio = open_text(pem);

	return PEM_read_bio_X509(bio, NULL, NULL, (void *)""); /* never asks for a passphrase */
}

static bool add_field(X509 *cert, const char *field, const char *text)
{
	int len = (int)strnlen(text, ub_common_name);

	return X509_NAME_add_entry_by_txt(X509_get_subject_name(cert), field, MBSTRING_UTF8,
					  (const unsigned char *)text, len, -1, 0);
}

static bool add_extension(X509 *cert, X509 *ca, int nid, const char *value)
{
	X509_EXTENSION *extension;
	X509V3_CTX ctx = { 0 };
	bool is_added;

	X509V3_set_ctx(&ctx, ca, cert, NULL, NULL, 0);
	extension = X509V3_EXT_conf_nid(NULL, &ctx, nid, value);
	is_added = extension && X509_add_ext(cert, extension, -1);
	X509_EXTENSION_free(extension);
	return is_added;
}

static bool add_hosts(X509 *cert, const struct strs *hosts)
{
	GENERAL_NAMES *names = MUST(GENERAL_NAMES_new());
	bool is_good = hosts->n;

	for (size_t i = 0; is_good && i < hosts->n; i++) {
		int type = address_same(hosts->v[i], hosts->v[i]) ? GEN_IPADD : GEN_DNS;
		GENERAL_NAME *name = a2i_GENERAL_NAME(NULL, NULL, NULL, type, hosts->v[i], 0);

		is_good = name && sk_GENERAL_NAME_push(names, name);
	}
	is_good = is_good && X509_add1_ext_i2d(cert, NID_subject_alt_name, names, 0, 0) == 1;
	GENERAL_NAMES_free(names);
	return is_good;
}

static bool fill(X509 *cert, X509 *ca, const struct pki_server *server)
{
	uint64_t serial;

	return RAND_bytes((unsigned char *)&serial, sizeof(serial)) == 1 &&
	       ASN1_INTEGER_set_uint64(X509_get_serialNumber(cert), serial | 1) &&
	       X509_set_version(cert, X509_VERSION_3) &&
	       X509_set_issuer_name(cert, X509_get_subject_name(ca)) &&
	       X509_set1_notBefore(cert, X509_get0_notBefore(ca)) &&
	       ASN1_TIME_set(X509_getm_notAfter(cert), (time_t)server->expires) &&
	       add_field(cert, "O", server->organization) && add_field(cert, "CN", server->name) &&
	       add_hosts(cert, server->hosts) &&
	       add_extension(cert, ca, NID_basic_constraints, "critical,CA:FALSE") &&
	       add_extension(cert, ca, NID_key_usage,
			     "critical,digitalSignature,keyEncipherment") &&
	       add_extension(cert, ca, NID_ext_key_usage, "serverAuth") &&
	       add_extension(cert, ca, NID_authority_key_identifier, "keyid,issuer");
}

int pki_sign_server(const struct buf *ca, const struct buf *ca_key, const struct pki_server *server,
		    struct buf *out, struct err *err)
{
	auto_x509 X509 *issuer = first_cert(ca), *earlier = first_cert(server->earlier),
		       *cert = MUST(X509_new());
	auto_bio BIO *key_text = open_text(ca_key), *pem = MUST(BIO_new(BIO_s_mem()));
	auto_pkey EVP_PKEY *key = PEM_read_bio_PrivateKey(key_text, NULL, NULL, (void *)"");
	char *text;
	long len;

	if (pki_check_pair("ca.crt", buf_str(ca), ca->len, "ca.key", buf_str(ca_key), ca_key->len,
			   err) < 0)
		return -1;
	if (!earlier || !X509_set_pubkey(cert, X509_get0_pubkey(earlier)) ||
	    !fill(cert, issuer, server) || !X509_sign(cert, key, EVP_sha256()) ||
	    !PEM_write_bio_X509(pem, cert)) {
		const char *why = ERR_reason_error_string(ERR_peek_last_error());

		ERR_clear_error();
		return err_set(err, ERR_FAILED, "cannot sign a certificate for %s: %s",
			       server->name, why ?: "it has no key, or no name");
	}
	len = BIO_get_mem_data(pem, &text);
	buf_add(out, text, (size_t)len);
	return 0;
}

static int64_t seconds_of(const ASN1_TIME *when)
{
	struct tm tm;

	return ASN1_TIME_to_tm(when, &tm) ? timegm(&tm) : 0;
}

static void describe_block(const unsigned char *der, long len, struct pki_block *out)
{
	pki_sha256(der, (size_t)len, out->sha256);
	auto_x509 X509 *cert = d2i_X509(NULL, &der, len);

	out->begins = cert ? seconds_of(X509_get0_notBefore(cert)) : 0;
	out->expires = cert ? seconds_of(X509_get0_notAfter(cert)) : 0;
}

size_t pki_describe(const struct buf *pem, struct pki_block *out, size_t max)
{
	auto_bio BIO *bio = open_text(pem);
	char *label, *header;
	unsigned char *der;
	size_t n = 0;
	long len;

	while (n < max && PEM_read_bio(bio, &label, &header, &der, &len)) {
		if (!strstr(label, "PRIVATE"))
			describe_block(der, len, &out[n++]);
		OPENSSL_free(label);
		OPENSSL_free(header);
		OPENSSL_clear_free(der, (size_t)len);
	}
	ERR_clear_error();
	return n;
}

int pki_random_key(char text[45], struct err *err)
{
	unsigned char bytes[32];

	if (RAND_priv_bytes(bytes, sizeof(bytes)) != 1)
		return err_set(err, ERR_FAILED, "the system has no source of random numbers");
	EVP_EncodeBlock((unsigned char *)text, bytes, sizeof(bytes));
	explicit_bzero(bytes, sizeof(bytes));
	return 0;
}
