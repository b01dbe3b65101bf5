/* What kubeadm takes as a value. Source: runs of kubeadm, in tests/validate. */
#include "kubeadm/values.h"

#include <arpa/inet.h>
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

#include "base/mask.h"
#include "base/pattern.h"
#include "kubeadm/releases_rules.h"

#define DIGITS "0123456789"
#define LOWER DIGITS "abcdefghijklmnopqrstuvwxyz"
#define ALNUM LOWER "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define TEXT_MAX 512 /* no address, name or version is longer */

static bool consists_of(const char *text, const char *set)
{
	return !text[strspn(text, set)];
}

/* Returns true if ok takes each part between separators. */
static bool each(const char *text, const char *separator, bool (*ok)(const char *))
{
	char copy[TEXT_MAX], *rest = copy;

	if (snprintf(copy, sizeof(copy), "%s", text) >= TEXT_MAX)
		return false;
	for (const char *part; (part = strsep(&rest, separator));)
		if (!ok(part))
			return false;
	return true;
}

/* ---- addresses ---- */

static bool is_at_most(const char *digits, long max)
{
	return *digits && consists_of(digits, DIGITS) && strtol(digits, NULL, 10) <= max;
}

static bool is_octet(const char *text)
{
	return is_at_most(text, 255);
}

/* Returns 32, 128, or 0 for other text. kubeadm allows leading zeros. */
static int bits_of(const char *address)
{
	struct in6_addr unused;

	if (strchr(address, ':'))
		return inet_pton(AF_INET6, address, &unused) == 1 ? 128 : 0;
	return each(address, ".", is_octet) && !fnmatch("*.*.*.*", address, 0) &&
			       fnmatch("*.*.*.*.*", address, 0) ?
		       32 :
		       0;
}

static bool is_address(const char *text)
{
	return bits_of(text);
}

static bool is_own_address(const char *text)
{
	return bits_of(text) && strncmp(text, "127.", 4) != 0 && strcmp(text, "::1") != 0;
}

size_t kubeadm_read_subnets(const char *text, struct kubeadm_subnet out[2])
{
	char copy[TEXT_MAX], *rest = copy, *one;
	size_t n = 0;

	if (snprintf(copy, sizeof(copy), "%s", text) >= TEXT_MAX)
		return 0;
	while ((one = strsep(&rest, ","))) {
		int bits = bits_of(strsep(&one, "/"));

		if (!bits || !one || !is_at_most(one, bits) || n == 2 || (n && out->bits == bits))
			return 0;
		out[n++] = (struct kubeadm_subnet){ bits, (int)strtol(one, NULL, 10) };
	}
	return n;
}

static bool is_subnets(const char *text)
{
	struct kubeadm_subnet unused[2];

	return kubeadm_read_subnets(text, unused);
}

/* ---- names ---- */

static bool has_ends(const char *text, const char *ends, const char *inner)
{
	return *text && consists_of(text, inner) && strchr(ends, *text) &&
	       strchr(ends, text[strlen(text) - 1]);
}

static bool is_label(const char *text)
{
	return has_ends(text, LOWER, LOWER "-");
}

static bool is_any_label(const char *text)
{
	return has_ends(text, ALNUM, ALNUM "-");
}

static bool is_domain(const char *text)
{
	return strlen(text) <= 253 && each(text, ".", is_label);
}

/* kubeadm trims it, and writes it in lower case. */
static bool is_node_name(const char *text)
{
	const char *name = text + strspn(text, " \t\n");
	auto_free char *word = MUST(strndup(name, strcspn(name, " \t\n")));

	return consists_of(name + strlen(word), " \t\n") && strlen(word) <= 253 &&
	       each(word, ".", is_any_label);
}

static bool is_cert_name(const char *text)
{
	return bits_of(text) || is_domain(text + (strncmp(text, "*.", 2) ? 0 : 2));
}

/* kubeadm writes only the API server's in lower case. */
static bool is_api_name(const char *text)
{
	return bits_of(text) || (strlen(text) <= 253 &&
				 each(text + (strncmp(text, "*.", 2) ? 0 : 2), ".", is_any_label));
}

/* Returns the port of "host:port" or "[host]:port", or NULL. host has TEXT_MAX bytes. */
static const char *split_port(const char *text, char *host)
{
	const char *colon = strrchr(text, ':');
	int len = colon ? (int)(colon - text) : 0;
	bool is_enclosed = len > 1 && *text == '[' && colon[-1] == ']';

	snprintf(host, TEXT_MAX, "%.*s", len - 2 * is_enclosed, text + is_enclosed);
	return colon && !strpbrk(host, is_enclosed ? "[]" : "[]:") ? colon + 1 : NULL;
}

static bool is_port(const char *text)
{
	return is_at_most(text, 65535) && strtol(text, NULL, 10);
}

static bool is_server(const char *text)
{
	char host[TEXT_MAX];

	return split_port(text, host);
}

static bool is_endpoint(const char *text)
{
	char host[TEXT_MAX];
	const char *port = split_port(text, host), *name = port ? host : text;

	return (!port || !*port || is_port(port)) && (bits_of(name) || is_domain(name));
}

/* Returns the host and port of what follows "://". The caller frees it. */
static char *copy_host(const char *rest)
{
	size_t len = strcspn(rest, "/?#");
	const char *user_end = memrchr(rest, '@', len), *host = user_end ? user_end + 1 : rest;

	return MUST(strndup(host, len - (size_t)(host - rest)));
}

static bool is_url(const char *text)
{
	size_t scheme = strspn(text, ALNUM "+-.");

	if (text[scheme] != ':' || strchr(DIGITS "+-.:", *text))
		return false;
	if (strncmp(text + scheme, "://", 3) != 0)
		return true;
	auto_free char *host = copy_host(text + scheme + 3);
	const char *port = strrchr(strchr(host, ']') ? strchr(host, ']') : host, ':');

	return !strpbrk(host, " {}|\\^`") && (!port || consists_of(port + 1, DIGITS));
}

/* As in two URLs with a comma between, or in an IPv6 address without brackets. */
static bool has_colon_in_host(const char *text)
{
	if (strncasecmp(text, "http://", 7) != 0 && strncasecmp(text, "https://", 8) != 0)
		return false;
	auto_free char *host = copy_host(strchr(text, ':') + 3);

	return *host != '[' && strchr(host, ':') != strrchr(host, ':');
}

static bool is_path(const char *text)
{
	return *text == '/';
}

static bool is_ca_path(const char *text)
{
	return !fnmatch("/*.crt", text, 0);
}

static bool is_file_or_https(const char *text)
{
	return !strncmp(text, "https:", 6) || !is_url(text);
}

static bool is_socket(const char *text)
{
	return *text == '/' || !strncmp(text, "unix:///", 8) || !strncmp(text, "npipe:", 6);
}

/* Words are joined by one '.', one or two '_', or any number of '-'. */
static bool is_image_part(const char *text)
{
	if (!has_ends(text, LOWER, LOWER "._-"))
		return false;
	for (size_t n; *(text += strspn(text, LOWER)); text += n) {
		n = strspn(text, "._-");
		if (n > 1 && strspn(text, "-") != n && (n != 2 || strncmp(text, "__", 2) != 0))
			return false;
	}
	return true;
}

static bool is_repository(const char *text)
{
	size_t len = strcspn(text, "/");
	auto_free char *first = MUST(strndup(text, len));
	char host[TEXT_MAX];
	const char *port = split_port(first, host), *name = port ? host : first;

	if (text[len] && !each(text + len + 1, "/", is_image_part))
		return false;
	return is_image_part(first) || ((!port || is_at_most(port, 99999)) &&
					(each(name, ".", is_any_label) || *first == '['));
}

/* ---- others ---- */

static bool is_token(const char *text)
{
	return strspn(text, LOWER) == 6 && text[6] == '.' && strlen(text + 7) == 16 &&
	       consists_of(text + 7, LOWER);
}

static bool is_key(const char *text)
{
	return strlen(text) == 64 && consists_of(text, DIGITS "abcdefABCDEF");
}

static bool is_hash(const char *text)
{
	return !strncmp(text, "sha256:", 7) && is_key(text + 7);
}

static bool is_group(const char *text)
{
	return strlen(text) < TEXT_MAX && !fnmatch("system:bootstrappers:*[a-z0-9]", text, 0) &&
	       consists_of(text, LOWER ":-");
}

static bool matches(const char *text, const char *pattern)
{
	return strlen(text) < 64 && pattern_matches(pattern, text, 0);
}

static bool is_version_part(const char *text)
{
	return *text && consists_of(text, ALNUM "-") &&
	       !(*text == '0' && text[1] && consists_of(text, DIGITS));
}

static bool is_version(const char *text)
{
	const char *plain = matches(text, "@(release|ci|ci-cross)/*") ? strchr(text, '/') + 1 :
									text;
	auto_free char *numbers = MUST(strndup(plain, strcspn(plain, "-+"))),
		       *before_build = MUST(strndup(plain, strcspn(plain, "+")));

	if (matches(plain, "@(stable|latest)?(-[1-9]?(.[1-9]?([0-9])))"))
		return true;
	return matches(numbers, "?(v)+([0-9]).+([0-9]).+([0-9])") &&
	       each(numbers + (*numbers == 'v'), ".", is_version_part) &&
	       (plain[strlen(numbers)] != '-' ||
		each(before_build + strlen(numbers) + 1, ".", is_version_part));
}

static bool is_time(const char *text)
{
	return matches(text,
		       "[0-9][0-9][0-9][0-9]-[01][0-9]-[0-3][0-9]T[0-2][0-9]:[0-5][0-9]:[0-5][0-9]"
		       "?(.+([0-9]))@(Z|[-+][0-2][0-9]:[0-5][0-9])");
}

static bool is_option(const char *text)
{
	return *text != '-';
}

static const struct {
	bool (*ok)(const char *);
	const char *use; /* without ok: the words that it takes, between ", " and " or " */
	enum kubeadm_weight weight;
	bool is_secret;
} rules[RULES] = {
#define TAKES(name, ok, use) [RULE_##name] = { ok, use, KUBEADM_REFUSED, false }
#define SECRET(name, ok, use) [RULE_##name] = { ok, use, KUBEADM_REFUSED, true }
#define ADVISES(name, ok, use) [RULE_##name] = { ok, use, KUBEADM_ADVICE, false }
	TAKES(OWN_ADDRESS, is_own_address, "an IP address of the node, such as 192.0.2.11"),
	TAKES(SUBNETS, is_subnets,
	      "a subnet such as 10.244.0.0/16, or one of each IP family with only a comma between"),
	TAKES(PORT, is_port, "a number from 1 to 65535"),
	TAKES(ENDPOINT, is_endpoint,
	      "an address or a name in lower case, and a port, such as api.example:6443"),
	TAKES(SERVER, is_server, "a host and a port, such as 192.0.2.9:6443"),
	TAKES(DOMAIN, is_domain, "a DNS name in lower case, such as cluster.local"),
	TAKES(NODE_NAME, is_node_name, "letters, digits, '-' and '.'"),
	TAKES(CERT_NAME, is_cert_name, "one IP address or DNS name in lower case, without a port"),
	TAKES(API_NAME, is_api_name, "an IP address, or letters, digits, '-' and '.'"),
	TAKES(PATH, is_path, "an absolute path"),
	TAKES(CA_PATH, is_ca_path, "an absolute path that ends in .crt"),
	SECRET(URL, is_url, "a URL such as https://192.0.2.11:2379"),
	SECRET(FILE_OR_HTTPS, is_file_or_https, "a path, or a URL with https"),
	TAKES(REPOSITORY, is_repository,
	      "a registry and a path in lower case, such as mirror.example:5000/k8s"),
	SECRET(TOKEN, is_token, "one from 'kubeadm token generate'"),
	SECRET(KEY, is_key, "64 hex digits, from 'kubeadm certs certificate-key'"),
	TAKES(GROUP, is_group, "a group that begins with system:bootstrappers:"),
	TAKES(VERSION, is_version, "a version with three numbers, such as v1.34.3"),
	TAKES(TIME, is_time, "a time such as 2030-01-31T12:00:00Z"),
	TAKES(USAGE, NULL, "signing or authentication"),
	TAKES(PULL_POLICY, NULL, "Always, IfNotPresent or Never"),
	TAKES(ALGORITHM, NULL,
	      "RSA-2048, RSA-3072, RSA-4096, ECDSA-P256, ECDSA-P384, ML-DSA-44, ML-DSA-65 or "
	      "ML-DSA-87"),
	TAKES(UNMOUNT_FLAG, NULL, "MNT_FORCE, MNT_DETACH, MNT_EXPIRE or UMOUNT_NOFOLLOW"),
	ADVISES(ADDRESS, is_address, "an IP address"),
	ADVISES(SOCKET, is_socket, "a socket such as unix:///run/containerd/containerd.sock"),
	ADVISES(HASH, is_hash, "sha256: and 64 hex digits"),
	ADVISES(MOUNT, is_path, "an absolute path"),
	ADVISES(OPTION, is_option, "the name without dashes before it"),
	ADVISES(EFFECT, NULL, "NoSchedule, PreferNoSchedule or NoExecute"),
	ADVISES(PATH_TYPE, NULL,
		"Directory, DirectoryOrCreate, File, FileOrCreate, Socket, CharDevice or "
		"BlockDevice"),
	ADVISES(CGROUP_DRIVER, NULL, "systemd or cgroupfs"),
	ADVISES(PROXY_MODE, NULL, "iptables, ipvs, nftables or kernelspace"),
};

static bool is_listed(const char *word, const char *list)
{
	for (size_t n; *(list += strspn(list, ", ")); list += n) {
		n = strcspn(list, ", ");
		if (n == strlen(word) && !strncmp(list, word, n))
			return strcmp(word, "or") != 0;
	}
	return false;
}

void kubeadm_check_value(const struct kubeadm_config *c, enum kubeadm_rule rule,
			 const struct yaml_node *n, const char *name, enum kubeadm_weight at_most)
{
	const char *text = yaml_is_null(n) ? "" : n->value, *use = rules[rule].use;
	enum kubeadm_weight weight = rules[rule].weight < at_most ? rules[rule].weight : at_most;

	if (!use || (n->key && !*text)) /* kubeadm then uses its default */
		return;
	if (rules[rule].ok ? rules[rule].ok(text) : is_listed(text, use)) {
		if ((rule == RULE_URL || rule == RULE_FILE_OR_HTTPS) && has_colon_in_host(text))
			kubeadm_find(
				c, kubeadm_weigh_rule(c, RELEASES_REFUSES_COLONS), n,
				"since 1.%d, kubeadm refuses a URL with ':' in its host; write one "
				"URL per value, and put an IPv6 address in brackets",
				releases_first_with_rule(RELEASES_REFUSES_COLONS));
		return;
	}
	auto_free char *masked = MUST(strndup(text, TEXT_MAX));

	mask_secrets(masked);
	if (rules[rule].is_secret || strchr(text, '@') || strncmp(masked, text, TEXT_MAX) != 0)
		kubeadm_find(c, weight, n, "this value of %s is not valid; use %s", name, use);
	else
		kubeadm_find(c, weight, n, "%s '%.100s' is not valid; use %s", name, text, use);
}
