#include "base/secret_file.h"

#include "base/file.h"
#include "base/safe.h"

void secret_file_release(struct secret_file *f)
{
	buf_wipe(&f->line);
}

/* Also finds UTF-32. A NUL further on only ends the line. */
static bool is_utf16(const struct buf *raw)
{
	const char *s = buf_str(raw);

	return !strncmp(s, "\xff\xfe", 2) || !strncmp(s, "\xfe\xff", 2) ||
	       (raw->len >= 4 && memchr(s, '\0', 2));
}

static void take_line(const struct buf *raw, struct secret_file *f)
{
	const char *at = buf_str(raw), *end = at + raw->len;

	at += safe_bom(at, raw->len);
	f->has_bom = at != buf_str(raw);
	at += strspn(at, "\r\n");
	buf_add(&f->line, at, strcspn(at, "\r\n"));
	at += f->line.len;
	f->has_more_lines = at + strspn(at, " \t\r\n") < end;
}

int secret_file_read(const char *path, const char *content, struct secret_file *f, struct err *err)
{
	auto_wipe struct buf raw = BUF_INIT;

	*f = (struct secret_file){ 0 };
	buf_reserve(&raw, SECRET_FILE_MAX + 1);
	if (file_read(path, SECRET_FILE_MAX, &raw, err) < 0)
		return err->kind = ERR_CONFIG, -1;
	if (is_utf16(&raw))
		return err_set(err, ERR_CONFIG,
			       "'%s' is not text in UTF-8; save it as UTF-8 instead of UTF-16",
			       path);
	take_line(&raw, f);
	if (!f->line.len)
		return err_set(err, ERR_CONFIG, "'%s' is empty; write %s into it", path, content);
	return 0;
}

int secret_file_read_password(const char *path, struct secret_file *f, struct err *err)
{
	if (secret_file_read(path, "the password", f, err) < 0)
		return -1;
	if (f->line.len > SECRET_PASSWORD_MAX)
		return err_set(err, ERR_CONFIG,
			       "the first line of '%s' has more than %d characters; write only the "
			       "password into it",
			       path, SECRET_PASSWORD_MAX);
	return 0;
}

const char *secret_file_find_stray(const char *secret, size_t len)
{
	static const char *const spaces[] = { " ", "\t", "\xc2\xa0", "\xe2\x80\x8b", NULL };

	for (const char *const *space = spaces; *space; space++) {
		size_t n = strlen(*space);

		if (len >= n && !memcmp(secret, *space, n))
			return "a space at its start";
		if (len >= n && !memcmp(secret + len - n, *space, n))
			return "a space at its end";
	}
	if (len > 2 && is_any_of(*secret, "\"'") && secret[len - 1] == *secret)
		return "a quote at each end";
	return NULL;
}
