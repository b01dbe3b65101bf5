/* Private to this module. */
#ifndef PKI_PEM_H
#define PKI_PEM_H

#include <openssl/x509v3.h>

#include "pki/pki.h"

static inline void free_x509(X509 **p)
{
	X509_free(*p);
}
static inline void free_pkey(EVP_PKEY **p)
{
	EVP_PKEY_free(*p);
}
static inline void free_bio(BIO **p)
{
	BIO_free(*p);
}
#define auto_x509 AUTO(free_x509)
#define auto_pkey AUTO(free_pkey)
#define auto_bio AUTO(free_bio)

#endif
