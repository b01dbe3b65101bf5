#include "base/address.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "base/auto.h"
#include "base/buf.h"
#include "base/strs.h"

/* Returns the length, 4 or 16, or 0 if text is not an address. */
static size_t bytes_of(const char *text, unsigned char out[16])
{
	if (inet_pton(AF_INET, text, out) == 1)
		return 4;
	return inet_pton(AF_INET6, text, out) == 1 ? 16 : 0;
}

bool address_same_subnet(const char *a, const char *b, int prefix)
{
	unsigned char x[16], y[16];
	size_t n = bytes_of(a, x);

	if (!n || bytes_of(b, y) != n || prefix < 0 || (size_t)prefix > n * 8)
		return false;
	for (int bit = 0; bit < prefix; bit++)
		if ((x[bit / 8] ^ y[bit / 8]) & (0x80 >> bit % 8))
			return false;
	return true;
}

bool address_same(const char *a, const char *b)
{
	return address_same_subnet(a, b, strchr(a, ':') ? 128 : 32);
}

char *address_of_url(const char *url)
{
	const char *host = strstr(url, "://") ? strstr(url, "://") + 3 : url;
	bool six = *host == '[';

	return MUST(strndup(host + six, strcspn(host + six, six ? "]" : ":/")));
}

int address_port(const char *url)
{
	const char *scheme = strstr(url, "://"), *host = scheme ? scheme + 3 : url;
	const char *end = host + strcspn(host, *host == '[' ? "]" : ":/");

	end += *end == ']';
	return *end == ':' ? (int)strtol(end + 1, NULL, 10) : scheme ? 443 : 6443;
}

bool address_same_server(const char *a, const char *b)
{
	auto_free char *first = address_of_url(a), *second = address_of_url(b);

	return address_port(a) == address_port(b) &&
	       (!strcasecmp(first, second) || address_same(first, second));
}

bool address_is_localhost(const char *url)
{
	auto_free char *host = address_of_url(url);

	return !strcasecmp(host, "localhost") || address_same(host, "127.0.0.1") ||
	       address_same(host, "::1");
}

bool address_is_within(const char *address, const char *subnets)
{
	auto_free char *all = strs_copy(subnets ?: "");

	for (char *rest = all, *prefix; (prefix = strsep(&rest, ","));) {
		const char *network = strsep(&prefix, "/");

		if (prefix && address_same_subnet(address, network, (int)strtol(prefix, NULL, 10)))
			return true;
	}
	return false;
}

static bool continues_address(char c, const char *address)
{
	return isalnum((unsigned char)c) || c == (strchr(address, ':') ? ':' : '.');
}

char *address_replace(const char *text, const char *old, const char *new)
{
	struct buf out = BUF_INIT;
	size_t len = strlen(old);

	for (const char *at = text; *at;) {
		bool is_whole = len && !strncmp(at, old, len) && !continues_address(at[len], old) &&
				(at == text || !continues_address(at[-1], old));

		buf_add(&out, is_whole ? new : at, is_whole ? strlen(new) : 1);
		at += is_whole ? len : 1;
	}
	return buf_detach(&out);
}
