/* Ranges of addresses on the command line: root@10.0.0.11-13:22. */
#include <arpa/inet.h>
#include <string.h>

#include "inventory/keys.h"
#include "inventory/write.h"

enum { RANGE_MAX = 256 };

struct range {
	int family;
	unsigned char first[16], last[16];
};

/* Names such as m1-3 and 10.0.0.1-a.example.org are not ranges. */
static bool is_range(const char *host)
{
	const char *dash = strchr(host, '-');

	if (!dash)
		return false;
	size_t len = (size_t)(dash - host);

	if (memchr(host, ':', len))
		return true;
	return strspn(host, "0123456789.") == len && memchr(host, '.', len) &&
	       (!strchr(dash, '.') || !dash[strspn(dash, "0123456789.:-")]);
}

/* The end is an address, or the last part of one. */
static bool read_ends(const char *start, const char *end, struct range *r)
{
	r->family = inv_address(start, r->first);
	if (!r->family || !*end)
		return false;
	const char *mark = strrchr(start, r->family == AF_INET ? '.' : ':');
	auto_free char *whole = buf_text("%.*s%s", strchr(end, *mark) ? 0 : (int)(mark + 1 - start),
					 start, end);

	return inv_address(whole, r->last) == r->family;
}

static void count_up(struct range *r)
{
	for (int i = r->family == AF_INET ? 3 : 15; i >= 0; i--)
		if (++r->first[i])
			return;
}

int inventory_expand_range(const char *text, struct strs *hosts, struct err *err)
{
	const char *at = strrchr(text, '@'), *host = at ? at + 1 : text;
	char address[INET6_ADDRSTRLEN];
	struct range r = { 0 };

	host += *host == '[';
	if (!is_range(host)) {
		strs_add(hosts, text);
		return 0;
	}
	auto_free char *start = MUST(strndup(host, strcspn(host, "-")));
	const char *rest = host + strlen(start) + 1;
	auto_free char *end = MUST(strndup(rest, strcspn(rest, strchr(start, ':') ? "]" : "]:")));

	if (!read_ends(start, end, &r))
		return err_set(err, ERR_USAGE,
			       "the range '%s' is not valid; use one such as 10.0.0.11-13", text);
	if (memcmp(r.first, r.last, sizeof(r.last)) > 0)
		return err_set(err, ERR_USAGE,
			       "the range '%s' ends before it starts; put the lower address first",
			       text);
	for (int n = 0; n < RANGE_MAX; n++, count_up(&r)) {
		inet_ntop(r.family, r.first, address, sizeof(address));
		strs_printf(hosts, "%.*s%s%s", (int)(host - text), text, address,
			    rest + strlen(end));
		if (!memcmp(r.first, r.last, sizeof(r.last)))
			return 0;
	}
	return err_set(
		err, ERR_USAGE,
		"the range '%s' has more than %d addresses; check its end, or use several ranges",
		text, RANGE_MAX);
}
