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

/* As UTF8String, the text has no limit: a kubelet's name can have over 64 characters. */
static bool add_field(X509 *cert, const char *field, const char *text)
{
	return X509_NAME_add_entry_by_txt(X509_get_subject_name(cert), field, V_ASN1_UTF8STRING,
					  (const unsigned char *)text, -1, -1, 0);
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

static bool add_usage(X509 *cert, X509 *ca, const char *usage)
{
	return add_extension(cert, ca, NID_basic_constraints, "critical,CA:FALSE") &&
	       add_extension(cert, ca, NID_key_usage,
			     "critical,digitalSignature,keyEncipherment") &&
	       add_extension(cert, ca, NID_ext_key_usage, usage);
}

static bool copy_extensions(X509 *cert, X509 *earlier, bool keeps_key)
{
	for (int i = 0; i < X509_get_ext_count(earlier); i++) {
		X509_EXTENSION *extension = X509_get_ext(earlier, i);
		int nid = OBJ_obj2nid(X509_EXTENSION_get_object(extension));

		if (nid == NID_authority_key_identifier ||
		    X509_get_ext_by_NID(cert, nid, -1) >= 0 ||
		    (nid == NID_subject_key_identifier && !keeps_key))
			continue;
		if (!X509_add_ext(cert, extension, -1))
			return false;
	}
	return keeps_key || add_extension(cert, cert, NID_subject_key_identifier, "hash");
}

static bool set_extensions(X509 *cert, X509 *ca, X509 *earlier, const struct pki_order *o)
{
	if (ca != cert && X509_get0_subject_key_id(ca) &&
	    !add_extension(cert, ca, NID_authority_key_identifier, "keyid:always"))
		return false;
	if (o->only_servers && !add_extension(cert, ca, NID_ext_key_usage, "serverAuth"))
		return false;
	if (!o->usage)
		return copy_extensions(cert, earlier, o->keeps_key);
	return add_usage(cert, ca, o->usage) && (!o->hosts || add_hosts(cert, o->hosts));
}

static bool set_subject(X509 *cert, X509 *earlier, const struct pki_order *o)
{
	if (!o->name)
		return X509_set_subject_name(cert, X509_get_subject_name(earlier));
	return (!o->organization || add_field(cert, "O", o->organization)) &&
	       add_field(cert, "CN", o->name);
}

static bool fill(X509 *cert, X509 *ca, X509 *earlier, const struct pki_order *o)
{
	uint64_t serial;

	return RAND_bytes((unsigned char *)&serial, sizeof(serial)) == 1 &&
	       ASN1_INTEGER_set_uint64(X509_get_serialNumber(cert), serial | 1) &&
	       X509_set_version(cert, X509_VERSION_3) && set_subject(cert, earlier, o) &&
	       X509_set_issuer_name(cert, X509_get_subject_name(ca)) &&
	       ASN1_TIME_set(X509_getm_notBefore(cert), (time_t)o->begins) &&
	       ASN1_TIME_set(X509_getm_notAfter(cert), (time_t)o->expires) &&
	       set_extensions(cert, ca, earlier, o);
}

static EVP_PKEY *read_key(const struct buf *pem)
{
	auto_bio BIO *bio = open_text(pem);

	return PEM_read_bio_PrivateKey(bio, NULL, NULL, (void *)"");
}

/* Only the kinds of kubeadm's encryptionAlgorithm. like may be NULL. */
static EVP_PKEY *make_key(const EVP_PKEY *like)
{
	int bits = like ? EVP_PKEY_get_bits(like) : 0;

	if (like && EVP_PKEY_is_a(like, "EC"))
		return EVP_PKEY_Q_keygen(NULL, NULL, "EC", bits > 256 ? "P-384" : "P-256");
	return EVP_RSA_gen(bits == 3072 || bits == 4096 ? bits : 2048);
}

static void take_text(BIO *bio, struct buf *out)
{
	char *text;
	long len = BIO_get_mem_data(bio, &text);

	if (len > 0)
		buf_add(out, text, (size_t)len);
}

/* Without a certificate, writes the public key. key may be NULL. */
static bool write_pair(X509 *cert, EVP_PKEY *key, struct pki_pair *out)
{
	auto_bio BIO *pub = MUST(BIO_new(BIO_s_mem())), *secret = MUST(BIO_new(BIO_s_secmem()));

	if (!(cert ? PEM_write_bio_X509(pub, cert) : PEM_write_bio_PUBKEY(pub, key)))
		return false;
	if (key && !PEM_write_bio_PrivateKey_traditional(secret, key, NULL, NULL, 0, NULL, NULL))
		return false;
	take_text(pub, &out->pub);
	take_text(secret, &out->key);
	return true;
}

static int fail(const char *action, struct err *err)
{
	const char *why = ERR_reason_error_string(ERR_peek_last_error());

	ERR_clear_error();
	return err_set(err, ERR_FAILED, "cannot %s: %s", action,
		       why ?: "it has no key, or no name");
}

int pki_reissue(const struct pki_pair *ca, const struct pki_order *order, struct pki_pair *out,
		struct err *err)
{
	auto_x509 X509 *issuer = ca ? first_cert(&ca->pub) : NULL,
		       *earlier = first_cert(order->earlier), *cert = MUST(X509_new());
	EVP_PKEY *earlier_key = X509_get0_pubkey(earlier);
	auto_pkey EVP_PKEY *signer = ca ? read_key(&ca->key) : NULL,
			   *key = order->keeps_key ? NULL : make_key(earlier_key);

	if (!earlier_key || (ca && (!issuer || !signer)) || (!key && !order->keeps_key))
		return fail("read or make the keys for a certificate", err);
	if (!X509_set_pubkey(cert, key ?: earlier_key) ||
	    !fill(cert, issuer ?: cert, earlier, order) ||
	    !X509_sign(cert, signer ?: key, EVP_sha256()) || !write_pair(cert, key, out))
		return fail("sign a certificate", err);
	return 0;
}

int pki_new_pair(const struct buf *like, struct pki_pair *out, struct err *err)
{
	auto_pkey EVP_PKEY *earlier = read_key(like), *key = make_key(earlier);

	return key && write_pair(NULL, key, out) ? 0 : fail("make a key", err);
}

void pki_wipe_pair(struct pki_pair *pair)
{
	buf_wipe(&pair->pub);
	buf_wipe(&pair->key);
}

bool pki_is_key_of(const struct buf *key, const struct buf *cert)
{
	auto_x509 X509 *first = first_cert(cert);
	auto_pkey EVP_PKEY *secret = read_key(key);
	bool fits = first && secret && X509_check_private_key(first, secret) == 1;

	ERR_clear_error();
	return fits;
}

bool pki_can_sign_ca(const struct buf *ca)
{
	auto_x509 X509 *cert = first_cert(ca);

	return cert && X509_get_pathlen(cert) != 0;
}

void pki_add_blocks(struct buf *out, const struct buf *pem, int count)
{
	const char *end = buf_str(pem);

	for (const char *last; count-- && (last = strstr(end, "-----END "));)
		end = strchrnul(last, '\n');
	if (end != buf_str(pem))
		buf_printf(out, "%.*s\n", (int)(end - pem->data), pem->data);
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

int64_t pki_beginning(const struct buf *pem)
{
	auto_x509 X509 *cert = first_cert(pem);

	ERR_clear_error();
	return cert ? seconds_of(X509_get0_notBefore(cert)) : 0;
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
