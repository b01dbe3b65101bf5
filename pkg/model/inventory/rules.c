#include "base/duration.h"
#include "inventory/inventory.h"
#include "inventory/keys.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "ha/ha.h"

#define LABEL "[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?"
#define LETTERS "abcdefghijklmnopqrstuvwxyz"
#define CAPITALS "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define DIGITS "0123456789"

/* Accepts labels of letters, digits and inner dashes, separated by dots: RFC 1123. */
static bool is_domain(const char *s, const char *characters)
{
	size_t total = strlen(s);

	if (!total || total > 253)
		return false;
	for (;;) {
		size_t n = strspn(s, characters);

		if (n < 1 || n > 63 || s[0] == '-' || s[n - 1] == '-')
			return false;
		if (!s[n])
			return true;
		if (s[n] != '.')
			return false;
		s += n + 1;
	}
}

static bool is_name(const char *s)
{
	return is_domain(s, LETTERS DIGITS "-");
}

bool inv_is_dns_name(const char *s)
{
	const char *last = strrchr(s, '.');

	last = last ? last + 1 : s;
	return is_domain(s, LETTERS CAPITALS DIGITS "-") && last[strspn(last, DIGITS)];
}

int inv_address(const char *s, unsigned char bytes[16])
{
	if (inet_pton(AF_INET, s, bytes) == 1)
		return AF_INET;
	return inet_pton(AF_INET6, s, bytes) == 1 ? AF_INET6 : 0;
}

bool inv_same_host(const char *a, const char *b)
{
	unsigned char x[16], y[16];
	int fa = inv_address(a, x), fb = inv_address(b, y);

	if (fa || fb)
		return fa == fb && !memcmp(x, y, fa == AF_INET ? 4 : 16);
	return !strcasecmp(a, b);
}

/* Accepts addresses that a host can have: not unspecified, multicast or broadcast. */
static bool is_unicast(const char *s)
{
	static const unsigned char zero[16];
	unsigned char bytes[16];

	switch (inv_address(s, bytes)) {
	case AF_INET: return bytes[0] != 0 && bytes[0] < 224;
	case AF_INET6: return bytes[0] != 0xff && memcmp(bytes, zero, 16);
	}
	return false;
}

static bool is_host(const char *s)
{
	return is_unicast(s) || inv_is_dns_name(s);
}

static int number(const char *s, long min, long max, long *value)
{
	char *end;

	errno = 0;
	*value = strtol(s, &end, 10);
	if (isdigit((unsigned char)*s) && !*end && !errno && *value >= min && *value <= max)
		return 0;
	return -1;
}

static bool is_vip(const char *s)
{
	char address[INET6_ADDRSTRLEN];
	unsigned char bytes[16];
	size_t len = strcspn(s, "/");
	long prefix;

	if (len >= sizeof(address))
		return false;
	memcpy(address, s, len);
	address[len] = '\0';
	return is_unicast(address) &&
	       (!s[len] || !number(s + len + 1, 1,
				   inv_address(address, bytes) == AF_INET ? 32 : 128, &prefix));
}

int inv_split_host(const char *s, char host[INV_HOST_MAX], int *port)
{
	unsigned char bytes[16];
	bool bracket = *s == '[';
	size_t len = bracket                           ? strcspn(++s, "]") :
		     inv_address(s, bytes) == AF_INET6 ? strlen(s) :
							 strcspn(s, ":");
	const char *rest = s + len;
	long n;

	if (len >= INV_HOST_MAX || (bracket && *rest++ != ']'))
		return -1;
	memcpy(host, s, len);
	host[len] = '\0';
	if (bracket && inv_address(host, bytes) != AF_INET6)
		return -1;
	if (!*rest)
		return 0;
	if (*rest != ':' || number(rest + 1, 1, 65535, &n) < 0)
		return -1;
	*port = (int)n;
	return 0;
}

static bool is_endpoint(const char *s)
{
	char host[INV_HOST_MAX];
	int port;

	return !inv_split_host(s, host, &port) && is_host(host);
}

/* Accepts v1.20.2, v1.31, 1.31.0-rc.1, and kubeadm's labels: stable, stable-1, stable-1.31,
 * latest-1. */
static bool is_version(const char *s)
{
	bool label = !strncmp(s, "stable", 6) || !strncmp(s, "latest", 6);
	int dots = 0;

	s += label ? 6 : *s == 'v';
	if (label && *s != '-')
		return !*s;
	s += label;
	bool is_one = *s == '1' && strspn(s, DIGITS) == 1;

	for (;; s++, dots++) {
		size_t n = strspn(s, DIGITS);

		if (n < 1 || n > 4)
			return false;
		s += n;
		if (*s != '.' || dots == 2)
			break;
	}
	if (label || dots != 2)
		return !*s && (label ? dots < 2 : dots == 1 && is_one);
	return !*s || ((*s == '-' || *s == '+') && s[1] && strlen(s) < 64 &&
		       !s[strspn(s, LETTERS CAPITALS DIGITS ".-+")]);
}

static bool is_user(const char *s)
{
	return *s && *s != '-' && strlen(s) <= 64 &&
	       !s[strspn(s, LETTERS CAPITALS DIGITS "._@\\-")];
}

static bool is_path(const char *s)
{
	return *s && strlen(s) < 4096;
}

/* Accepts one line without control characters. */
static bool is_command(const char *s)
{
	if (!*s || strlen(s) >= 4096)
		return false;
	for (; *s; s++)
		if ((unsigned char)*s < 0x20 || *s == 0x7f)
			return false;
	return true;
}

static bool is_variable(const char *s)
{
	return *s && strlen(s) <= 128 && !isdigit((unsigned char)*s) &&
	       !s[strspn(s, LETTERS CAPITALS DIGITS "_")];
}

/* HOST can be a name that only ssh_config defines. */
static bool is_hop(const char *s)
{
	const char *at = strrchr(s, '@');
	auto_free char *user = at ? strndup(s, (size_t)(at - s)) : NULL;
	char host[INV_HOST_MAX];
	int port;

	if ((user && !inv_user_rule.ok(user)) || inv_split_host(at ? at + 1 : s, host, &port) < 0)
		return false;
	return is_unicast(host) || (isalnum((unsigned char)*host) &&
				    !host[strspn(host, LETTERS CAPITALS DIGITS "._-")]);
}

/* Decodes the first n bytes of base64 text. Returns false if there are fewer. */
static bool decode(const char *s, unsigned char *out, size_t n)
{
	static const char digits[] = CAPITALS LETTERS DIGITS "+/";
	unsigned int bits = 0, have = 0;

	while (n) {
		const char *digit = *s ? strchr(digits, *s++) : NULL;

		if (!digit)
			return false;
		bits = bits << 6 | (unsigned int)(digit - digits);
		have += 6;
		if (have >= 8) {
			have -= 8;
			*out++ = (unsigned char)(bits >> have);
			n--;
		}
	}
	return true;
}

/* The type appears twice: in front, and inside the key after its length (RFC 4253). */
static bool is_host_key(const char *s)
{
	static const char *const types[] = { "ssh-ed25519", "ecdsa-sha2-nistp256",
					     "ecdsa-sha2-nistp384", "ecdsa-sha2-nistp521",
					     "ssh-rsa" };
	size_t len = strcspn(s, " "), digits, pad;
	const char *text = s + len + strspn(s + len, " ");
	unsigned char head[4 + 32];

	digits = strspn(text, LETTERS CAPITALS DIGITS "+/");
	pad = strspn(text + digits, "=");
	if ((digits + pad) % 4 || pad > 2 || (text[digits + pad] && text[digits + pad] != ' '))
		return false;
	for (size_t i = 0; i < countof(types); i++)
		if (strlen(types[i]) == len && !memcmp(s, types[i], len))
			return decode(text, head, 4 + len) && head[3] == len &&
			       !memcmp(head + 4, s, len);
	return false;
}

static bool is_program(const char *s)
{
	return *s == '/' && s[1] && strlen(s) <= 255 &&
	       !s[strspn(s, LETTERS CAPITALS DIGITS "._-/")];
}

static bool is_preflight(const char *s)
{
	return *s && *s != '-' && strlen(s) <= 253 && !s[strspn(s, LETTERS CAPITALS DIGITS "._-")];
}

/* Accepts at most 63 letters, digits, '-', '_' and '.', with a letter or digit at both ends. */
static bool is_qualified(const char *s)
{
	size_t len = strlen(s);

	return len >= 1 && len <= 63 && !s[strspn(s, LETTERS CAPITALS DIGITS "._-")] &&
	       isalnum((unsigned char)s[0]) && isalnum((unsigned char)s[len - 1]);
}

static bool is_label_value(const char *s)
{
	return !*s || is_qualified(s);
}

static bool is_label_key(const char *s)
{
	const char *slash = strchr(s, '/');
	auto_free char *prefix = slash ? strndup(s, (size_t)(slash - s)) : NULL;

	return is_qualified(slash ? slash + 1 : s) && (!slash || (prefix && is_name(prefix)));
}

int inventory_duration_ms(const char *s, long *ms)
{
	int64_t n;

	if (duration_parse(s, DURATION_SECOND, &n) < 0 || n > DURATION_DAY)
		return -1;
	*ms = (long)n;
	return 0;
}

static bool is_subnets(const char *s)
{
	char first[64], second[64] = "";
	int n = sscanf(s, "%63[^,],%63s", first, second);

	if (strlen(s) >= 120 || n < 1 || !strchr(first, '/') || !is_vip(first))
		return false;
	if (n == 1)
		return !strchr(s, ',');
	return strchr(second, '/') && is_vip(second) && !strchr(first, ':') != !strchr(second, ':');
}

const struct inv_rule inv_name_rule = {
	"lower-case letters, digits, '-' and '.', with a letter or digit at both ends",
	"^" LABEL "(\\." LABEL ")*$",
	is_name,
};
const struct inv_rule inv_host_rule = {
	"an IPv4 or IPv6 address, or a DNS name",
	NULL,
	is_host,
};
const struct inv_rule inv_endpoint_rule = {
	"HOST or HOST:PORT, with HOST an address (IPv6 in brackets) or a DNS name",
	NULL,
	is_endpoint,
};
const struct inv_rule inv_local_rule = {
	"ADDRESS or ADDRESS:PORT, with IPv6 in brackets",
	NULL,
	is_endpoint,
};
const struct inv_rule inv_vip_rule = {
	"an IPv4 or IPv6 address, with or without a prefix length, such as 10.0.0.9 or 10.0.0.9/24",
	NULL,
	is_vip,
};
const struct inv_rule inv_subnets_rule = {
	"a subnet such as 10.244.0.0/16 for pods or 10.96.0.0/12 for Services, or one of each "
	"family with a comma between them",
	NULL,
	is_subnets,
};
const struct inv_rule inv_version_rule = {
	"a version such as v1.36.2, stable for the newest release, or v1.36 for the newest "
	"patch of 1.36",
	NULL,
	is_version,
};
static bool is_image(const char *s)
{
	return isalnum((unsigned char)*s) && strlen(s) < 256 &&
	       !s[strspn(s,
			 "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._/:@-")];
}

const struct inv_rule inv_image_rule = {
	"an image such as registry.example.org/haproxy:3.2",
	"^[A-Za-z0-9][A-Za-z0-9._/:@-]*$",
	is_image,
};
const struct inv_rule inv_user_rule = {
	"1 to 64 letters, digits and . _ @ \\ -, not starting with '-'",
	"^[A-Za-z0-9._@\\\\][A-Za-z0-9._@\\\\-]{0,63}$",
	is_user,
};
const struct inv_rule inv_interface_rule = {
	"1 to 15 characters, without spaces, quotes and / : # ! $ @ ~ \\ { }",
	"^[^-\\s/:\"'#!$@~\\\\{}][^\\s/:\"'#!$@~\\\\{}]{0,14}$",
	ha_interface_valid,
};
const struct inv_rule inv_path_rule = { "a file path", "^.+$", is_path };
const struct inv_rule inv_program_rule = {
	"an absolute path of letters, digits and any of . _ - /",
	"^/[A-Za-z0-9._/-]{1,254}$",
	is_program,
};
const struct inv_rule inv_command_rule = { "a command on one line", "^.+$", is_command };
const struct inv_rule inv_line_rule = { "a text on one line", "^.+$", is_command };
const struct inv_rule inv_variable_rule = {
	"the name of an environment variable, not the password itself",
	"^[A-Za-z_][A-Za-z0-9_]{0,127}$",
	is_variable,
};
const struct inv_rule inv_hop_rule = {
	"[USER@]HOST[:PORT], where HOST is a name or an address (IPv6 in brackets)",
	NULL,
	is_hop,
};
const struct inv_rule inv_host_key_rule = {
	"a public host key on one line, such as ssh-ed25519 AAAA..., from ssh-keyscan or the "
	"node's ssh_host_ed25519_key.pub",
	"^(ssh|ecdsa)-[a-z0-9-]+ +[A-Za-z0-9+/]+=*( .*)?$",
	is_host_key,
};
const struct inv_rule inv_preflight_rule = {
	"the name of a kubeadm check, such as Swap or Port-6443",
	"^[A-Za-z0-9._][A-Za-z0-9._-]*$",
	is_preflight,
};
const struct inv_rule inv_label_key_rule = {
	"[PREFIX/]NAME, with NAME at most 63 letters, digits, '-', '_' and '.'",
	NULL,
	is_label_key,
};
const struct inv_rule inv_label_value_rule = {
	"at most 63 letters, digits, '-', '_' and '.', with a letter or digit at both ends",
	NULL,
	is_label_value,
};

int inventory_count_of(const char *text, size_t all)
{
	char *unit;
	long count = strtol(text, &unit, 10);

	if (!is_any_of(*text, "123456789") || (*unit && strcmp(unit, "%")) ||
	    count > (*unit ? 100 : 1000))
		return 0;
	count = *unit ? count * (long)all / 100 : count;
	return count ? (int)count : 1;
}

static bool is_count(const char *text)
{
	return inventory_count_of(text, 0);
}

const struct inv_rule inv_count_rule = { INVENTORY_COUNT, "^[1-9][0-9]*%?$", is_count };
