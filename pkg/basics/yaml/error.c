/* Error messages that show the line they refer to. */
#include "yaml/stream.h"

#include <stdio.h>
#include <string.h>

#include "base/safe.h"
#include "yaml/overlay.h"

/* How much is kept of a message that is too long to read, in bytes. */
#define MESSAGE_HEAD 300
#define MESSAGE_TAIL 500

#define SHOWN_MAX 200 /* characters of a line */

static void add_visible(struct buf *out, const char *text, size_t len)
{
	static const char named[] = "\t\n\r";

	for (size_t i = 0, n; i < len; i += n) {
		const char *name = text[i] ? strchr(named, text[i]) : NULL;
		bool hidden;

		n = safe_character(text + i, len - i, "", &hidden);
		if (!hidden)
			buf_add(out, text + i, n);
		else if (name)
			buf_printf(out, "\\%c", "tnr"[name - named]);
		else
			for (size_t k = 0; k < n; k++)
				buf_printf(out, "\\x%02x", (unsigned char)text[i + k]);
	}
}

static bool starts_character(char c)
{
	return ((unsigned char)c & 0xC0) != 0x80;
}

static size_t count_characters(const char *s, size_t len)
{
	size_t n = 0;

	for (size_t i = 0; i < len; i++)
		n += starts_character(s[i]);
	return n;
}

/* Returns the byte offset of character n, counted from 0. */
static size_t character(const char *s, size_t len, size_t n)
{
	size_t i = 0;

	while (i < len && n) {
		i++;
		while (i < len && !starts_character(s[i]))
			i++;
		n--;
	}
	return i;
}

/* Appends the line with a caret below it. Cuts a long line around the caret. */
static void add_line(struct buf *out, const char *line, size_t len, size_t caret)
{
	size_t before = count_characters(line, caret), from = 0, to = len;
	auto_buf struct buf shown = BUF_INIT;
	size_t caret_column;

	if (count_characters(line, len) > SHOWN_MAX) {
		from = before > SHOWN_MAX / 2 ? character(line, len, before - SHOWN_MAX / 2) : 0;
		to = from + character(line + from, len - from, SHOWN_MAX);
	}
	buf_puts(&shown, from ? "..." : "");
	add_visible(&shown, line + from, caret - from);
	caret_column = count_characters(buf_str(&shown), shown.len);
	add_visible(&shown, line + caret, to - caret);
	buf_printf(out, "\n  %s%s\n  %*s^", buf_str(&shown), to < len ? "..." : "",
		   (int)caret_column, "");
}

/* Returns true if the text contains a key with a value. Other files are not quoted: a private key
 * or /etc/shadow may have been named by mistake. */
static bool is_document(const struct place *at)
{
	const char *end = at->text + at->len, *colon = at->text;

	if (at->len >= 5 && !memcmp(at->text, "-----", 5))
		return false;
	while ((colon = memchr(colon, ':', (size_t)(end - colon))) && ++colon < end)
		if (is_any_of(*colon, " \t"))
			return true;
	return false;
}

static void show_line(const struct place *at, struct buf *out)
{
	size_t start = at->byte, end = at->byte, caret = 0;
	size_t bom = safe_bom(at->text, at->len);
	auto_buf struct buf line = BUF_INIT;

	if (!at->len || !is_document(at))
		return;
	while (start > bom && at->text[start - 1] != '\n')
		start--;
	while (end < at->len && at->text[end] != '\n')
		end++;
	if (end > start && at->text[end - 1] == '\r' && end - 1 >= at->byte)
		end--;
	secret_mask_line(at->text, at->len, start, end, at->byte, &line, &caret);
	add_line(out, buf_str(&line), line.len, caret);
}

/* Messages quote values of any length, so a long one keeps only its beginning and end. */
static void add_message(struct buf *out, const char *msg)
{
	size_t len = strlen(msg), head = MESSAGE_HEAD, tail = len - MESSAGE_TAIL;

	if (len <= MESSAGE_HEAD + MESSAGE_TAIL) {
		add_visible(out, msg, len);
		return;
	}
	while (head && ((unsigned char)msg[head] & 0xc0) == 0x80)
		head--;
	while (tail < len && ((unsigned char)msg[tail] & 0xc0) == 0x80)
		tail++;
	add_visible(out, msg, head);
	buf_puts(out, " ... ");
	add_visible(out, msg + tail, len - tail);
}

static void add_place(const struct place *at, struct buf *out, const char *fmt, va_list ap)
	PRINTF(3, 0);
static void add_place(const struct place *at, struct buf *out, const char *fmt, va_list ap)
{
	auto_free char *msg = NULL;

	msg = buf_vtext(fmt, ap);
	add_visible(out, at->name, strlen(at->name));
	buf_printf(out, ":%d:%d: ", at->line, at->column);
	add_message(out, msg);
}

static int error_at(const struct place *at, struct err *err, const char *fmt, va_list ap)
{
	auto_buf struct buf out = BUF_INIT;

	add_place(at, &out, fmt, ap);
	show_line(at, &out);
	return err_set(err, ERR_CONFIG, "%s", buf_str(&out));
}

int yaml_place_error(const struct place *at, struct err *err, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	error_at(at, err, fmt, ap);
	va_end(ap);
	return -1;
}

static struct place node_place(const struct yaml_stream *s, const struct yaml_node *n)
{
	if (!n)
		return text_place(s->name, s->text, s->len, safe_bom(s->text, s->len));
	s = yaml_source(s, n);
	return (struct place){ s->name, s->text, s->len, n->start, n->line, n->column };
}

int yaml_error(const struct yaml_stream *s, const struct yaml_node *n, struct err *err,
	       const char *fmt, ...)
{
	struct place at = node_place(s, n);
	const char *word = n && n->plain && n->value ? n->value : "";
	va_list ap;

	/* whatever else is wrong with the word follows from these */
	if (strstr(word, NO_BREAK))
		return yaml_place_error(&at, err, "this has " NO_BREAK_MESSAGE);
	if (!strncmp(word, "\xe2\x80", 2) && is_any_of(word[2], "\x98\x99\x9c\x9d\x9e"))
		return yaml_place_error(
			&at, err, "typographic quotes are part of the value; use straight ones");
	va_start(ap, fmt);
	error_at(&at, err, fmt, ap);
	va_end(ap);
	return -1;
}

void yaml_notice(const struct yaml_stream *s, const struct yaml_node *n, struct buf *out,
		 const char *fmt, ...)
{
	struct place at = node_place(s, n);
	va_list ap;

	va_start(ap, fmt);
	add_place(&at, out, fmt, ap);
	va_end(ap);
}

char *yaml_nest(const char *path)
{
	const char *dot = strchr(path, '.');

	if (!dot || !dot[1] || strlen(path) > 100)
		return NULL;
	auto_free char *inner = yaml_nest(dot + 1) ?: buf_text("%s: ...", dot + 1);

	return buf_text("%.*s: {%s}", (int)(dot - path), path, inner);
}
