/* What libcurl has only in releases after 7.76, which RHEL 9 ships. */
#ifndef HTTP_COMPAT_H
#define HTTP_COMPAT_H

#include <curl/curl.h>

#include "base/buf.h"

void http_allow_protocols(CURL *c, bool with_http);

/* Trusts only these CA certificates. pem must stay valid until the transfer ends. With an old
 * libcurl, *fd is a file in memory that the caller closes afterwards; it must be -1 at first. */
void http_trust_only(CURL *c, const struct buf *pem, int *fd);

#endif
