#include "base/mask.h"

#include <string.h>

#include "base/mask_fields.h"

#define PEM_LINE 40 /* characters; only the last line of a PEM text is shorter */

static bool is_token_char(char c)
{
	return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9');
}

static bool is_hex(char c)
{
	return (c >= 'a' && c <= 'f') || (c >= '0' && c <= '9');
}

/* Accepts both base64 alphabets. */
static bool is_base64(char c)
{
	return is_token_char(c) || (c >= 'A' && c <= 'Z') || (c && strchr("+/=-_", c));
}

static size_t run_of(const char *s, bool (*is)(char))
{
	size_t n = 0;

	while (is(s[n]))
		n++;
	return n;
}

static void cover(char *from, const char *to)
{
	for (; from < to; from++)
		if (*from != '\n' && *from != '\r')
			*from = '*';
}

bool mask_is_checksum(const char *text, const char *s)
{
	static const char field[] = "sha256: ";
	const size_t len = sizeof(field) - 1;

	if (s > text && (s[-1] == '"' || s[-1] == '\''))
		s--;
	if ((size_t)(s - text) < len || memcmp(s - len, field, len))
		return false;
	s -= len;
	return s == text || strchr(" \n{,", s[-1]);
}

/* Returns the length of the bootstrap token or certificate key at s, or 0. A token is
 * [a-z0-9]{6}.[a-z0-9]{16}, a certificate key 64 hex digits. Digests also have 64, but kubeadm
 * writes them as sha256:... */
static size_t secret_at(const char *s, const char *text)
{
	bool digest = (s - text >= 7 && !strncmp(s - 7, "sha256:", 7)) || mask_is_checksum(text, s);

	if (run_of(s, is_token_char) == 6 && s[6] == '.' && run_of(s + 7, is_token_char) == 16)
		return 23;
	return run_of(s, is_hex) == 64 && !digest && !is_token_char(s[64]) ? 64 : 0;
}

/* Masks the value after a key or an option: "word", "word:", "word=", "\"word\":". */
static void mask_after(char *text, const char *word)
{
	for (char *at = text; (at = strstr(at, word));) {
		at += strlen(word);
		at += strspn(at, " \t:=\"'\\");
		for (; *at && !strchr(" \t\r\n\"'\\", *at); at++)
			*at = '*';
	}
}

static const char *skip_to(const char *s, const char *end, const char *stops)
{
	while (s < end && !strchr(stops, *s) && (end - s < 3 || memcmp(s, "://", 3)))
		s++;
	return s;
}

/* Returns whether a port, or nothing of the URL, follows a colon at s[-1]. */
static bool is_port(const char *s, const char *end)
{
	const char *at = s;

	while (at < end && *at >= '0' && *at <= '9')
		at++;
	return at == end || strchr(at > s && at - s <= 5 ? "/?#:;,.)]}\\\"' \t" : " \t", *at);
}

const char *mask_find_password(const char *from, const char *end, const char **password)
{
	const char *colon = skip_to(from, end, ":/[ \t\r\n\"'"), *sign;

	if (skip_to(colon, end, "/[ \t\r\n\"'") == colon)
		return NULL;
	*password = colon + 1;
	end = skip_to(*password, end, is_port(*password, end) ? "/ \t\r\n\"'" : "\r\n");
	sign = memchr(colon, '@', (size_t)(end - colon));
	if (!sign || (end - sign > 7 && !memcmp(sign, "@sha256:", 8)))
		return NULL;
	return memrchr(sign, '@', (size_t)(skip_to(sign, end, " \t") - sign));
}

void mask_in_urls(char *text)
{
	const char *end = text + strlen(text), *password, *sign;

	for (char *at = text; (at = strstr(at, "://"));) {
		at += strlen("://");
		if ((sign = mask_find_password(at, end, &password)))
			cover(at + (password - at), sign);
	}
}

/* Returns how many characters before end, on the same line, are base64. */
static size_t base64_before(const char *text, const char *end)
{
	const char *at = end;

	while (at > text && is_base64(at[-1]))
		at--;
	return (size_t)(end - at);
}

/* Masks the lines above the end of a key whose beginning is missing. */
static void cover_above(char *text, char *line)
{
	size_t least = 1; /* only the last line of a key may be short */

	while (line > text) {
		char *end = line - 1;
		size_t len;

		if (end > text && end[-1] == '\r')
			end--;
		len = base64_before(text, end);
		if (len < least)
			return;
		cover(end - len, end);
		for (line = end; line > text && line[-1] != '\n';)
			line--;
		least = PEM_LINE;
	}
}

static char *line_of(char *text, char *at)
{
	while (at > text && at[-1] != '\n')
		at--;
	return at;
}

/* Masks the content of PEM private keys, even if their beginning or end is missing. */
static void mask_private_keys(char *text)
{
	static const char mark[] = "PRIVATE KEY-----";
	char *seen = text; /* up to here, lines above an end are covered */
	bool open = false;

	for (char *at = text; (at = strstr(at, mark));) {
		char *word = at, *end;

		while (word > text && word[-1] != '-' && word[-1] != '\n')
			word--;
		at += strlen(mark);
		if (!strncmp(word, "END ", 4)) {
			char *line = line_of(seen, word);

			if (!open && (line == text || line[-1] == '\n'))
				cover_above(text, line);
			open = false;
			seen = at;
			continue;
		}
		end = strstr(at, "-----");
		end = end ? end : at + strlen(at);
		cover(at, end);
		at = end;
		open = true;
	}
}

/* Returns the length of the base64 text at s, which may span several lines. */
static size_t base64_lines(const char *s)
{
	size_t len = run_of(s, is_base64), more;

	while (s[len] == '\n' && (more = run_of(s + len + 1, is_base64)) &&
	       (!s[len + 1 + more] || s[len + 1 + more] == '\n'))
		len += 1 + more;
	return len;
}

/* Masks PEM private keys in base64, alone or after other text, as in a kubeconfig or a Secret. */
static void mask_base64_keys(char *text)
{
	/* "PRIVATE KEY--" after 0, 1 and 2 bytes of a group of three */
	static const char *const marks[] = { "UFJJVkFURSBLRVkt", "QUklWQVRFIEtFWS0t",
					     "BSSVZBVEUgS0VZLS", NULL };

	for (const char *const *m = marks; *m; m++)
		for (char *at = text; (at = strstr(at, *m));) {
			at += strlen(*m);
			cover(at, at + base64_lines(at));
		}
}

/* Masks JSON web tokens of service accounts and users. */
static void mask_web_tokens(char *text)
{
	for (char *at = text; (at = strstr(at, "eyJ"));) {
		size_t head = run_of(at, is_base64),
		       body = at[head] == '.' ? run_of(at + head + 1, is_base64) : 0;
		size_t len = head + 1 + body;

		if (head < 16 || body < 16) {
			at += head; /* no later start in the same run would match either */
			continue;
		}
		if (at[len] == '.')
			len += 1 + run_of(at + len + 1, is_base64);
		cover(at, at + len);
		at += len;
	}
}

void mask_secrets(char *text)
{
	static const char *const words[] = { "auth_pass",
					     "token:",
					     "\"token\"",
					     "tlsBootstrapToken",
					     "certificateKey",
					     "--token ",
					     "--token=",
					     "--certificate-key",
					     "client-key-data",
					     "Bearer ",
					     "uthorization: Basic ",
					     "uthorization: bearer ",
					     "uthorization: token ",
					     "\"Basic ",
					     NULL };

	for (const char *const *w = words; *w; w++)
		mask_after(text, *w);
	mask_fields(text);
	mask_in_urls(text);
	mask_private_keys(text);
	mask_base64_keys(text);
	mask_web_tokens(text);
	for (char *at = text; *at; at++) {
		size_t n = at == text || !is_token_char(at[-1]) ? secret_at(at, text) : 0;

		if (n)
			memset(at, '*', n);
	}
}
