/* The signature by which a node that has a bootstrap token trusts the ConfigMap cluster-info. */
#ifndef PKI_JWS_H
#define PKI_JWS_H

#include "base/buf.h"

/* Appends a JSON Web Signature without its content (RFC 7515, appendix F). token is "ID.SECRET". */
void pki_sign_with_token(const char *token, const char *content, struct buf *out);

#endif
