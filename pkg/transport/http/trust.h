#ifndef HTTP_TRUST_H
#define HTTP_TRUST_H

#include <curl/curl.h>

/* Trusts the CAs of SSL_CERT_FILE, or else the system's, for servers and proxies. Does nothing if
 * libcurl was built with a path to them, as that of a distribution is. */
void http_trust_system(CURL *c);

#endif
