/*
 * Masks secrets in text that is shown. The text may not be valid YAML, so this works with words,
 * not nodes. When in doubt, it masks too much.
 */
#include "base/mask.h"
#include "yaml/stream.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#define MASK "***"

static bool is_secret(const char *key, size_t len)
{
	static const char *const names[] = {
		"token",          "tlsBootstrapToken",
		"certificateKey", "password",
		"login",          "credentials",
		"auth",           "passphrase",
		"sudoPassword",   "etcdLogin",
		"passwordEnv",    "client-key-data",
		"id-token",       "refresh-token",
		"access-token",   "auth_pass",
		"pass",           "passwd",
	};

	for (size_t i = 0; i < countof(names); i++)
		if (strlen(names[i]) == len && !strncasecmp(key, names[i], len))
			return true;
	return false;
}

static bool word_char(char c)
{
	return isalnum((unsigned char)c) || c == '_' || c == '-';
}

static const char *skip_blanks(const char *s, const char *end)
{
	while (s < end && (*s == ' ' || *s == '\t'))
		s++;
	return s;
}

static const char *word_end(const char *s, const char *end)
{
	while (s < end && word_char(*s))
		s++;
	return s;
}

/* Returns the byte after the colon if the word that ends at s is a key, else NULL. */
static const char *after_colon(const char *s, const char *end)
{
	if (s < end && (*s == '"' || *s == '\''))
		s++;
	s = skip_blanks(s, end);
	return s < end && *s == ':' ? s + 1 : NULL;
}

/* Returns the end of the secret value at s, or s if there is none on this line. */
static const char *value_end(const char *s, const char *end, bool in_flow)
{
	if (s == end || is_any_of(*s, "#|>\r"))
		return s;
	if (*s == '"' || *s == '\'') {
		for (const char *p = s + 1; p < end; p++) {
			if (*s == '"' && *p == '\\')
				p++;
			else if (*p == *s && *s == '\'' && p + 1 < end && p[1] == '\'')
				p++;
			else if (*p == *s)
				return p + 1;
		}
		return end;
	}
	if (in_flow && isalnum((unsigned char)*s))
		while (s < end && !is_any_of(*s, ",}]"))
			s++;
	else
		s = end;
	return s;
}

/* Returns the length of a bootstrap token (abcdef.0123456789abcdef) or a certificate key (64
 * hexadecimal digits, but not a sha256: hash) at s, or 0. */
static size_t secret_shape(const char *s, const char *end, bool after_colon_sign)
{
	size_t n = 0;

	while (s + n < end && (islower((unsigned char)s[n]) || isdigit((unsigned char)s[n])))
		n++;
	if (n == 6 && s + 23 <= end && s[6] == '.') {
		for (n = 7;
		     s + n < end && (islower((unsigned char)s[n]) || isdigit((unsigned char)s[n]));)
			n++;
		return n == 23 ? n : 0;
	}
	for (n = 0; s + n < end && isxdigit((unsigned char)s[n]);)
		n++;
	return n == 64 && !after_colon_sign ? n : 0;
}

/* Returns true if the last key on the line is a secret one. */
static bool ends_in_secret(const char *s, const char *end)
{
	bool secret = false;

	while (s < end) {
		const char *word = s, *colon;

		s = word_end(s, end);
		if (s == word) {
			s++;
			continue;
		}
		colon = after_colon(s, end);
		if (colon && (colon == end || is_any_of(*colon, " \t\r\"'")))
			secret = is_secret(word, (size_t)(s - word));
	}
	return secret;
}

/* Returns true if the line continues the value of a secret key: if the nearest earlier line that
 * starts further left, not counting list dashes, ends in such a key. */
static bool continues_secret(const char *text, size_t line_start, size_t line_end)
{
	size_t indent = 0, column;

	while (line_start + indent < line_end && text[line_start + indent] == ' ')
		indent++;
	while (line_start > 0) {
		size_t start = line_start - 1;
		const char *end = text + start, *first;

		while (start > 0 && text[start - 1] != '\n')
			start--;
		first = text + start;
		while (first < end && is_any_of(*first, " \t-{[?"))
			first++;
		column = (size_t)(first - text) - start;
		line_start = start;
		if (first < end && *first != '#' && *first != '\r' && column < indent)
			return ends_in_secret(first, end);
	}
	return false;
}

struct masking {
	const char *from; /* copied up to here */
	const char *at;   /* the byte that the caret points to */
	struct buf *out;
	size_t *caret;
	char quote; /* of a secret that continues on the next line, or 0 */
	bool named; /* the last "name:" was a secret one; its "value:" follows (v1beta4) */
};

static void copy_to(struct masking *m, const char *to)
{
	if (m->at >= m->from && m->at < to)
		*m->caret = m->out->len + (size_t)(m->at - m->from);
	buf_add(m->out, m->from, (size_t)(to - m->from));
	m->from = to;
}

static void mask_to(struct masking *m, const char *to)
{
	if (m->at >= m->from && m->at < to)
		*m->caret = m->out->len;
	buf_puts(m->out, MASK);
	m->from = to;
}

static bool is_word(const char *s, const char *end, const char *word)
{
	return (size_t)(end - s) == strlen(word) && !memcmp(s, word, (size_t)(end - s));
}

static void note_name(struct masking *m, const char *value, const char *end)
{
	value = skip_blanks(value, end);
	value += value < end && is_any_of(*value, "\"'");
	m->named = is_secret(value, (size_t)(word_end(value, end) - value));
}

/* Masks the word at s, or the value after it, if it is secret. Returns where to continue. */
static const char *mask_word(struct masking *m, const char *s, const char *end, bool after_sign,
			     bool in_flow)
{
	const char *stop = word_end(s, end), *value;
	size_t shape = secret_shape(s, end, after_sign);

	if (shape) {
		copy_to(m, s);
		mask_to(m, s + shape);
		return s + shape;
	}
	value = after_colon(stop, end);
	if (value && is_word(s, stop, "name"))
		note_name(m, value, end);
	if (!value ||
	    !(is_secret(s, (size_t)(stop - s)) || (m->named && is_word(s, stop, "value"))))
		return stop;
	value = skip_blanks(value, end);
	stop = value_end(value, end, in_flow);
	if (stop == end && stop > value && is_any_of(*value, "\"'") &&
	    (end == value + 1 || end[-1] != *value))
		m->quote = *value;
	if (stop > value) {
		copy_to(m, value);
		mask_to(m, stop);
	}
	return stop;
}

/* s is at the "://" of a URL. Returns where to continue. */
static const char *mask_login(struct masking *m, const char *s, const char *end)
{
	const char *host = s + strlen("://"), *password;
	const char *sign = mask_find_password(host, end, &password);

	if (!sign)
		return host;
	copy_to(m, password);
	mask_to(m, sign);
	return sign;
}

/* Masks the secrets in a line, starting at s. */
static void mask_words(struct masking *m, const char *text, const char *s, const char *end)
{
	int flow = 0;

	while (s < end) {
		if (word_char(*s)) {
			bool after_sign = (s > text && s[-1] == ':') || mask_is_checksum(text, s);

			s = mask_word(m, s, end, after_sign, flow > 0);
			continue;
		}
		if (end - s > 3 && !memcmp(s, "://", 3)) {
			s = mask_login(m, s, end);
			continue;
		}
		flow += (*s == '{') - (*s == '}');
		s++;
	}
	copy_to(m, end);
}

static void mask_all(struct masking *m, const char *s, const char *end)
{
	copy_to(m, skip_blanks(s, end));
	mask_to(m, end);
}

void secret_mask_line(const char *text, size_t len, size_t line_start, size_t line_end, size_t at,
		      struct buf *out, size_t *caret)
{
	const char *s = text + line_start, *end = text + (line_end < len ? line_end : len);
	struct masking m = { s, text + at, out, caret, 0, false };

	*caret = 0;
	if (continues_secret(text, line_start, line_end))
		mask_all(&m, s, end);
	else
		mask_words(&m, text, s, end);
	if (m.at >= end)
		*caret = out->len;
}

void yaml_mask_secrets(const char *text, size_t len, struct buf *out)
{
	size_t caret = 0, secret_column = SIZE_MAX;
	bool named = false;
	char quote = 0;

	for (const char *s = text, *stop = text + len, *next; s < stop; s = next) {
		const char *newline = memchr(s, '\n', (size_t)(stop - s)), *end, *first = s;
		struct masking m = { s, NULL, out, &caret, 0, named };

		next = newline ? newline + 1 : stop;
		end = newline ? newline - (newline > s && newline[-1] == '\r') : stop;
		while (first < end && is_any_of(*first, " \t-{[?"))
			first++;
		if (quote) {
			if (first < end)
				mask_all(&m, s, end);
			m.quote = memchr(s, quote, (size_t)(end - s)) ? 0 : quote;
		} else if (first < end && secret_column < (size_t)(skip_blanks(s, end) - s)) {
			mask_all(&m, s, end);
		} else if (first < end) {
			secret_column = ends_in_secret(first, end) ? (size_t)(first - s) : SIZE_MAX;
			mask_words(&m, text, s, end);
		}
		named = m.named;
		quote = m.quote;
		copy_to(&m, next);
	}
}
