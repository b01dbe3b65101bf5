#include "ha/found.h"

#include <string.h>

#include "base/address.h"
#include "base/pattern.h"

#define SPACE " \t\r"

static void read_keyword(struct ha_found *f, const char *word, const char *value)
{
	f->instances += !strcmp(word, "vrrp_instance");
	f->does_more |= pattern_matches(
		"@(virtual_@(server*|routes|rules)|static_*|include*|notify?(_master|_backup|"
		"_fault|_stop)|use_vmac|vrrp_sync_group)",
		word, 0);
	f->unicast |= !strcmp(word, "unicast_peer");
	if (!strcmp(word, "virtual_router_id"))
		f->router_id = (int)strtol(value, NULL, 10);
	if (!strcmp(word, "advert_int") && strtod(value, NULL) > 0 && strtod(value, NULL) < 256)
		f->advert_ms = (int)(strtod(value, NULL) * 1000 + 0.5);
}

/* An address is the first word of its line, or follows the brace. */
static void read_line(struct ha_found *f, char *line, bool *in_addresses)
{
	bool closes = strchr(line, '}');
	char *rest = NULL, *word = strtok_r(line, SPACE "{}", &rest),
	     *next = word ? strtok_r(NULL, SPACE "{}", &rest) : NULL;

	if (word && !strncmp(word, "virtual_ipaddress", 17)) {
		*in_addresses = true;
		word = next;
	}
	if (word && *in_addresses)
		strs_add(&f->addresses, word);
	else if (word)
		read_keyword(f, word, next ? next : "");
	*in_addresses &= !closes;
}

void ha_read_conf(const char *conf, struct ha_found *out)
{
	auto_free char *copy = strs_copy(conf);
	bool in_addresses = false;

	*out = (struct ha_found){ .instances = 0 };
	for (char *rest = copy, *line; (line = strsep(&rest, "\n"));) {
		line[strcspn(line, "#!")] = '\0';
		read_line(out, line, &in_addresses);
	}
}

void ha_found_release(struct ha_found *f)
{
	strs_release(&f->addresses);
}

const char *ha_found_address(const struct ha_found *f, const char *address)
{
	for (size_t i = 0; address && i < f->addresses.n; i++) {
		auto_free char *host = MUST(
			strndup(f->addresses.v[i], strcspn(f->addresses.v[i], "/")));

		if (address_same(host, address))
			return f->addresses.v[i];
	}
	return NULL;
}
