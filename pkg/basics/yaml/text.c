/* Checks the text before libyaml reads it, and finds lines and columns. */
#include "yaml/stream.h"

#include <string.h>

#include "base/safe.h"

#define DIRECTIVES_MAX 64

struct place text_place(const char *name, const char *text, size_t len, size_t byte)
{
	struct place at = { name, text, len, byte, 1, 1 };

	for (size_t i = safe_bom(text, len); i < byte; i++) {
		if (text[i] == '\n') {
			at.line++;
			at.column = 1;
		} else if (((unsigned char)text[i] & 0xC0) != 0x80) {
			at.column++;
		}
	}
	return at;
}

/* Returns the character at text and sets its length in bytes. -1 if it is not UTF-8 (RFC 3629). */
static int32_t decode(const char *text, size_t left, size_t *width)
{
	uint32_t c = 0;

	*width = safe_decode(text, left, &c);
	return !*width || c > 0x10FFFF || (c >= 0xD800 && c <= 0xDFFF) ? -1 : (int32_t)c;
}

/* Returns true for characters that are line breaks in YAML 1.1 and libyaml, but not in YAML 1.2 or
 * in editors. */
static bool odd_line_break(int32_t c)
{
	return c == 0x85 || c == 0x2028 || c == 0x2029;
}

/* Returns true for characters that YAML 1.1 (5.1) and libyaml allow, except odd line breaks. */
static bool printable(int32_t c)
{
	if (c < 0x20)
		return c == '\t' || c == '\n' || c == '\r';
	return c < 0x7F ||
	       (!odd_line_break(c) && c >= 0xA0 && c != 0xFEFF && c != 0xFFFE && c != 0xFFFF);
}

static int check_encoding(const char *name, const char *text, size_t len, struct err *err)
{
	const struct place start = { name, "", 0, 0, 1, 1 };

	if (len >= 2 && (!memcmp(text, "\xff\xfe", 2) || !memcmp(text, "\xfe\xff", 2) ||
			 (!text[0] && text[1]) || (text[0] && !text[1])))
		return yaml_place_error(&start, err,
					"the file is UTF-16; convert it to UTF-8 (iconv -t UTF-8)");
	return 0;
}

static int bad_character(const char *name, const char *text, size_t len, size_t byte, int32_t c,
			 struct err *err)
{
	struct place at = text_place(name, text, len, byte);

	if (c < 0)
		return yaml_place_error(&at, err, "byte 0x%02x is not UTF-8",
					(unsigned char)text[byte]);
	if (c == '\r')
		return yaml_place_error(
			&at, err, "carriage return without a line feed; end lines with LF or CRLF");
	if (c == 0)
		return yaml_place_error(&at, err, "NUL byte; this is not a text file");
	if (odd_line_break(c))
		return yaml_place_error(
			&at, err,
			"the line separator U+%04X; write \"\\u%04x\" in quotes, or end the line",
			(unsigned)c, (unsigned)c);
	return yaml_place_error(&at, err, "control character U+%04X is not allowed", (unsigned)c);
}

int text_check(const char *name, const char *text, size_t len, struct err *err)
{
	size_t width, directives = 0;
	int32_t c;

	if (check_encoding(name, text, len, err) < 0)
		return -1;
	for (size_t i = safe_bom(text, len); i < len; i += width) {
		width = 1;
		if (text[i] >= 0x20 && text[i] < 0x7F && text[i] != '%')
			continue;
		if (text[i] == '\r' && (i + 1 == len || text[i + 1] != '\n'))
			return bad_character(name, text, len, i, '\r', err);
		c = decode(text + i, len - i, &width);
		if (c < 0 || !printable(c))
			return bad_character(name, text, len, i, c, err);
		if (c == '%' && (!i || text[i - 1] == '\n') && ++directives > DIRECTIVES_MAX) {
			struct place at = text_place(name, text, len, i);

			return yaml_place_error(&at, err, "more than %d directives",
						DIRECTIVES_MAX);
		}
	}
	return 0;
}
