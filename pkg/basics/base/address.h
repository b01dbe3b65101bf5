/* Compares numeric IPv4 and IPv6 addresses. Other text equals nothing and is in no subnet. */
#ifndef BASE_ADDRESS_H
#define BASE_ADDRESS_H

bool address_same(const char *a, const char *b);
/* Returns true if the first prefix bits are equal. */
bool address_same_subnet(const char *a, const char *b, int prefix);
/* The same for subnets such as "10.244.0.0/16,fd01::/48", which may be NULL. */
bool address_is_within(const char *address, const char *subnets);

/* Returns the host of "https://10.0.0.2:2380" or "https://[fd00::2]/", which may be a name. The
 * caller frees it. */
char *address_of_url(const char *url);

/* Returns the port of such a URL, or of an endpoint. Their defaults are 443 and 6443. */
int address_port(const char *url);
/* Returns true if two URLs or endpoints have the same host and port. */
bool address_same_server(const char *a, const char *b);
/* Returns true if the host of a URL or endpoint is localhost, 127.0.0.1 or ::1. */
bool address_is_localhost(const char *url);

/* Replaces whole addresses in a text, but not parts of longer ones. The caller frees it. */
char *address_replace(const char *text, const char *old, const char *new);

#endif
