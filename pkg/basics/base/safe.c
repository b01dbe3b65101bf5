#include "base/safe.h"

/* First and last character of each range, from RFC 9839 and Unicode's bidirectional and
 * default-ignorable characters. */
static const uint32_t ranges[][2] = {
	{ 0x80, 0x9f },       { 0xad, 0xad },       { 0x34f, 0x34f },     { 0x61c, 0x61c },
	{ 0x115f, 0x1160 },   { 0x17b4, 0x17b5 },   { 0x180b, 0x180f },   { 0x200b, 0x200f },
	{ 0x2028, 0x202e },   { 0x2060, 0x206f },   { 0x3164, 0x3164 },   { 0xd800, 0xdfff },
	{ 0xfe00, 0xfe0f },   { 0xfeff, 0xfeff },   { 0xffa0, 0xffa0 },   { 0xfff0, 0xffff },
	{ 0x1bca0, 0x1bca3 }, { 0x1d173, 0x1d17a }, { 0xe0000, 0xe0fff }, { 0x110000, UINT32_MAX },
};

size_t safe_decode(const char *text, size_t len, uint32_t *c)
{
	const unsigned char *s = (const unsigned char *)text;
	static const uint32_t least[] = { 0, 0, 0x80, 0x800, 0x10000 }; /* else it is overlong */
	size_t n = *s < 0x80               ? 1 :
		   *s >= 0xf0 && *s < 0xf8 ? 4 :
		   *s >= 0xe0 && *s < 0xf0 ? 3 :
		   *s >= 0xc0 && *s < 0xe0 ? 2 :
					     0;

	if (!n || n > len)
		return 0;
	*c = n == 1 ? *s : *s & (0x7fU >> n);
	for (size_t i = 1; i < n; i++) {
		if ((s[i] & 0xc0) != 0x80)
			return 0;
		*c = *c << 6 | (s[i] & 0x3f);
	}
	return *c >= least[n] ? n : 0;
}

size_t safe_bom(const char *text, size_t len)
{
	return len >= strlen(SAFE_BOM) && !memcmp(text, SAFE_BOM, strlen(SAFE_BOM)) ?
		       strlen(SAFE_BOM) :
		       0;
}

static bool is_harmful(uint32_t c, const char *keep)
{
	if (c < 0x20 || c == 0x7f)
		return !is_any_of((char)c, keep);
	for (size_t i = 0; i < countof(ranges); i++)
		if (c >= ranges[i][0] && c <= ranges[i][1])
			return true;
	return false;
}

size_t safe_character(const char *text, size_t len, const char *keep, bool *harmful)
{
	uint32_t c = 0;
	size_t n = safe_decode(text, len, &c);

	*harmful = !n || is_harmful(c, keep);
	return n ? n : 1;
}

void safe_add(struct buf *out, const char *text, size_t len, const char *keep)
{
	bool harmful;

	for (size_t n; len; text += n, len -= n) {
		for (n = 0, harmful = false; n < len && text[n] >= ' ' && text[n] <= '~';)
			n++;
		n = n ?: safe_character(text, len, keep, &harmful);
		buf_add(out, harmful ? "?" : text, harmful ? 1 : n);
	}
}
