#include "login/known_hosts.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

#include "base/file.h"
#include "pki/pki.h"
#include "login/wire.h"

#define MAX_FILE (16 << 20)

struct known_line {
	enum { PLAIN, AUTHORITY, REVOKED, MALFORMED } marker;
	struct wire_string names, type;
	const struct known_file *file;
	size_t key, key_len; /* position in file->keys */
	int number;
};

static struct wire_string next_word(const char **at, const char *end)
{
	const char *start;

	while (*at < end && isspace((unsigned char)**at))
		++*at;
	start = *at;
	while (*at < end && !isspace((unsigned char)**at))
		++*at;
	return (struct wire_string){ start, (size_t)(*at - start) };
}

/* Decodes the key, and checks that its type matches the type in the line. */
static bool parse_key(struct known_line *l, struct wire_string text, struct buf *keys)
{
	auto_err struct err ignored = ERR_INIT;
	struct wire_string type;
	struct wire w;

	l->key = keys->len;
	if (!text.len || pki_base64_decode(text.data, text.len, keys, &ignored) < 0)
		return false;
	l->key_len = keys->len - l->key;
	w = wire_from(keys->data + l->key, l->key_len);
	type = wire_string(&w);
	return !w.bad && type.len == l->type.len && !memcmp(type.data, l->type.data, type.len);
}

/* Returns false for an empty line or a comment. */
static bool parse_line(const char *at, const char *end, struct known_line *l, struct buf *keys)
{
	struct wire_string word = next_word(&at, end);

	if (!word.len || word.data[0] == '#')
		return false;
	l->marker = PLAIN;
	if (word.data[0] == '@') {
		l->marker = wire_is(word, "@revoked")        ? REVOKED :
			    wire_is(word, "@cert-authority") ? AUTHORITY :
							       MALFORMED;
		word = next_word(&at, end);
	}
	l->names = word;
	l->type = next_word(&at, end);
	if (l->marker != MALFORMED && !parse_key(l, next_word(&at, end), keys))
		l->marker = MALFORMED;
	return true;
}

static void parse_file(struct known_hosts *k, struct known_file *f)
{
	const char *at = buf_str(&f->text), *end;
	size_t room = k->nlines;

	for (int number = 1; *at; number++) {
		struct known_line l = { .file = f, .number = number };

		end = strchrnul(at, '\n');
		if (parse_line(at, end, &l, &f->keys)) {
			if (k->nlines == room) {
				room = room * 2 + 16;
				k->lines = MUST(reallocarray(k->lines, room, sizeof(*k->lines)));
			}
			k->lines[k->nlines++] = l;
		}
		at = end + (*end == '\n');
	}
}

void known_hosts_add_text(struct known_hosts *k, const char *path, const char *text)
{
	struct known_file *f = MUST(calloc(1, sizeof(*f)));

	k->files = MUST(reallocarray(k->files, k->n + 1, sizeof(*k->files)));
	k->files[k->n++] = f;
	f->path = MUST(strdup(path));
	buf_puts(&f->text, text);
	parse_file(k, f);
}

int known_hosts_read(struct known_hosts *k, const char *const *paths, struct err *err)
{
	for (; *paths; paths++) {
		auto_free char *path = file_resolve(*paths, NULL);
		auto_buf struct buf text = BUF_INIT;

		if (access(path, F_OK) == 0 && file_read(path, MAX_FILE, &text, err) < 0)
			return -1;
		for (char *nul = text.data;
		     text.len && (nul = memchr(nul, '\0', text.len - (size_t)(nul - text.data)));)
			*nul = ' '; /* as a crash leaves them; the lines behind them count, too */
		known_hosts_add_text(k, path, buf_str(&text));
	}
	return 0;
}

void known_hosts_release(struct known_hosts *k)
{
	for (size_t i = 0; i < k->n; i++) {
		free(k->files[i]->path);
		buf_release(&k->files[i]->text);
		buf_release(&k->files[i]->keys);
		free(k->files[i]);
	}
	free(k->files);
	free(k->lines);
	*k = (struct known_hosts)KNOWN_HOSTS_INIT;
}

static bool any_matches(const struct strs *names, struct wire_string listed)
{
	for (size_t i = 0; i < names->n; i++)
		if (known_name_matches(listed.data, listed.len, names->v[i]))
			return true;
	return false;
}

/* Returns the next line that counts for a host, starting at *next. If the port is not 22, a line
 * must name it, because port 22 of a gateway does not belong to a node behind it. Revoked keys are
 * revoked on all ports. */
static const struct known_line *next_line(const struct known_hosts *k,
					  const struct known_names *names, size_t *next)
{
	while (*next < k->nlines) {
		const struct known_line *line = &k->lines[(*next)++];

		if (line->marker != MALFORMED &&
		    (any_matches(&names->exact, line->names) ||
		     (line->marker == REVOKED && any_matches(&names->plain, line->names))))
			return line;
	}
	return NULL;
}

static void set_place(struct buf *b, const struct known_line *l)
{
	buf_clear(b);
	buf_printf(b, "%s:%d", l->file->path, l->number);
}

static struct wire_string type_of(const char *key, size_t len)
{
	struct wire w = wire_from(key, len);

	return wire_string(&w);
}

static bool is_key(const struct known_line *l, const char *key, size_t len)
{
	return l->key_len == len && !memcmp(l->file->keys.data + l->key, key, len);
}

static enum known_verdict judge(const struct known_line *l, const char *key, size_t len)
{
	struct wire_string type = type_of(key, len);

	if (l->marker == REVOKED)
		return is_key(l, key, len) ? KNOWN_REVOKED : KNOWN_NOT_FOUND;
	if (is_key(l, key, len))
		return KNOWN_MATCH;
	return l->type.len == type.len && !memcmp(l->type.data, type.data, type.len) ?
		       KNOWN_CHANGED :
		       KNOWN_OTHER_TYPE;
}

void known_hosts_check(const struct known_hosts *k, const struct known_names *names,
		       const char *key, size_t len, struct known_result *res)
{
	size_t next = 0;

	*res = (struct known_result){ KNOWN_NOT_FOUND, BUF_INIT, BUF_INIT };
	for (const struct known_line *l; (l = next_line(k, names, &next));) {
		enum known_verdict verdict = l->marker == AUTHORITY ? KNOWN_NOT_FOUND :
								      judge(l, key, len);

		if (verdict > res->verdict) {
			res->verdict = verdict;
			set_place(&res->place, l);
		}
	}
	for (size_t i = 0; i < k->nlines && !res->malformed.len; i++)
		if (k->lines[i].marker == MALFORMED)
			set_place(&res->malformed, &k->lines[i]);
}

void known_result_release(struct known_result *res)
{
	buf_release(&res->place);
	buf_release(&res->malformed);
}

bool known_hosts_types(const struct known_hosts *k, const struct known_names *names,
		       struct strs *types)
{
	size_t next = 0;
	bool authority = false;

	for (const struct known_line *l; (l = next_line(k, names, &next));) {
		auto_free char *type = MUST(strndup(l->type.data, l->type.len));

		authority |= l->marker == AUTHORITY;
		if (l->marker == PLAIN && !strs_has(types, type))
			strs_add(types, type);
	}
	return authority;
}

void known_hosts_lines(const struct known_hosts *k, const struct known_names *names,
		       const char *name, bool revoked_only, struct buf *out)
{
	static const char *const markers[] = { [PLAIN] = "",
					       [AUTHORITY] = "@cert-authority ",
					       [REVOKED] = "@revoked " };
	size_t next = 0;

	for (const struct known_line *l; (l = next_line(k, names, &next));) {
		if (revoked_only && l->marker != REVOKED)
			continue;
		buf_printf(out, "%s%s %.*s ", markers[l->marker], name, (int)l->type.len,
			   l->type.data);
		pki_base64_encode(l->file->keys.data + l->key, l->key_len, out);
		buf_puts(out, "\n");
	}
}

void known_hosts_line(const struct known_names *names, const char *key, size_t len, struct buf *out)
{
	struct wire_string type = type_of(key, len);
	auto_free char *list = strs_join(&names->exact, ",");

	buf_printf(out, "%s %.*s ", list, (int)type.len, type.data);
	pki_base64_encode(key, len, out);
}

static bool ends_in_newline(int fd)
{
	off_t size = lseek(fd, 0, SEEK_END);
	char last = '\n';

	return size <= 0 || pread(fd, &last, 1, size - 1) != 1 || last == '\n';
}

int known_hosts_append(const char *path, const char *line, struct err *err)
{
	auto_free char *file = file_resolve(path, NULL);
	auto_buf struct buf text = BUF_INIT;
	auto_close int fd = -1;

	if (file_make_room(file, err) < 0)
		return -1;
	fd = open(file, O_RDWR | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
	if (fd < 0)
		return err_errno(err, "%s", file);
	buf_printf(&text, "%s%s\n", ends_in_newline(fd) ? "" : "\n", line);
	errno = ENOSPC; /* in case of a short write */
	if (write(fd, text.data, text.len) != (ssize_t)text.len)
		return err_errno(err, "%s", file);
	return 0;
}
