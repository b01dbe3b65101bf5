/* The signature by which a node that has a bootstrap token trusts the ConfigMap cluster-info. */
#ifndef PKI_JWS_H
#define PKI_JWS_H

#include "base/buf.h"

/* Appends a JSON Web Signature without its content (RFC 7515, appendix F). token is "ID.SECRET". */
void pki_sign_with_token(const char *token, const char *content, struct buf *out);

/* Appends a part of a JSON web token, which ends at a dot. Appends less if it is not base64url. */
void pki_decode_part(const char *part, struct buf *out);

#endif
