#include "remote/files.h"

#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "pki/pki.h"
#include "remote/log.h"
#include "remote/root.h"
#include "remote/tar.h"
#include "tmpl/tmpl.h"

#define MAX_PATH 4095
#define PUT_TIMEOUT_MS 300000
#define PUT_MAX_OUTPUT (1 << 20)

/* The manifest has one path per line, so paths cannot contain newlines. */
static int check_path(const char *path, struct err *err)
{
	size_t len = strlen(path);

	if (path[0] != '/' || len > MAX_PATH || path[len - 1] == '/' || strchr(path, '\n'))
		return err_set(err, ERR_FAILED,
			       "'%s' is not a file path; it must start with '/', not end with it, "
			       "and have no newline",
			       path);
	return 0;
}

/* Writes one line per file, in the format that remote-put.sh reads. */
static void write_manifest(const struct remote_file *files, size_t n, struct buf *out)
{
	char sum[65];

	for (size_t i = 0; i < n; i++) {
		pki_sha256(files[i].data, files[i].len, sum);
		buf_printf(out, "%s %o %s\n", sum, files[i].mode & 07777, files[i].path);
	}
}

/* Returns the length of the path's directory, including the slash. */
static size_t dir_len(const char *path)
{
	return (size_t)(strrchr(path, '/') + 1 - path);
}

/* Returns true if other is in path's directory or below it. */
static bool holds(const char *path, const char *other)
{
	return !strncmp(path, other, dir_len(path));
}

/* Returns the path whose directory is the root of files[i]: the topmost directory of any file that
 * contains files[i]. See remote-put.sh. */
static const char *root_of(const struct remote_file *files, size_t n, size_t i)
{
	const char *root = files[i].path;

	for (size_t j = 0; j < n; j++)
		if (holds(files[j].path, root))
			root = files[j].path;
	return root;
}

static void write_roots(const struct remote_file *files, size_t n, struct buf *out)
{
	for (size_t i = 0; i < n; i++) {
		const char *root = root_of(files, n, i);
		size_t first = 0;

		while (!holds(root, files[first].path))
			first++;
		if (first == i) {
			buf_add(out, root, dir_len(root));
			buf_puts(out, "\n");
		}
	}
}

/* Writes the path, relative to '/', where the node keeps the file until all files have arrived. */
static void stage_name(const char *path, const char *root, const char *nonce, struct buf *out)
{
	size_t len = dir_len(root);

	buf_clear(out);
	buf_add(out, path + 1, len - 1);
	buf_printf(out, ".hactl.%s/%s", nonce, path + len);
}

static void write_script(const char *nonce, const struct remote_file *files, size_t n,
			 struct buf *out)
{
	auto_buf struct buf manifest = BUF_INIT, roots = BUF_INIT;

	write_manifest(files, n, &manifest);
	write_roots(files, n, &roots);
	buf_printf(out, "hactl_nonce=%s hactl_files=", nonce);
	remote_quote(out, buf_str(&manifest));
	buf_puts(out, " hactl_roots=");
	remote_quote(out, buf_str(&roots));
	buf_printf(out, "\n%s", tmpl_text("remote-put.sh"));
}

/* Writes the script and the tar stream. Reserves the size first, because they contain secrets. */
static void write_stream(const char *script, const char *nonce, const struct remote_file *files,
			 size_t n, struct buf *out)
{
	size_t size = strlen(script) + TAR_SIZE_END;
	auto_buf struct buf name = BUF_INIT;

	for (size_t i = 0; i < n; i++)
		size += tar_size(strlen(files[i].path) + strlen(nonce) + 16, files[i].len);
	buf_reserve(out, size);
	buf_puts(out, script);
	for (size_t i = 0; i < n; i++) {
		stage_name(files[i].path, root_of(files, n, i), nonce, &name);
		tar_add(out, buf_str(&name), files[i].mode & 07777, files[i].data, files[i].len);
	}
	tar_end(out);
}

static void note_changed(const char *out, const struct remote_file *files, size_t n,
			 struct strs *changed)
{
	const char *line = out;

	for (unsigned long i; changed && line; line = strchr(line, '\n')) {
		line += *line == '\n';
		if (sscanf(line, "changed %lu", &i) == 1 && i >= 1 && i <= n)
			strs_add(changed, files[i - 1].path);
	}
}

static int put_result(const struct remote_result *res, struct err *err)
{
	auto_buf struct buf said = BUF_INIT;

	if (!res->status)
		return 0;
	frame_last_lines(&res->err, &said);
	return err_set(err, ERR_REMOTE, "no file was written: %s (exit status %d)",
		       said.len ? buf_str(&said) : "no output from the node", res->status);
}

static void list_files(const struct remote_file *files, size_t n, struct buf *out)
{
	buf_puts(out, "put");
	for (size_t i = 0; i < n; i++)
		buf_printf(out, " %s (%zu bytes)", files[i].path, files[i].len);
}

/* Runs root_exec for remote_put, and logs the call. */
static int exec_put(struct remote *r, const struct remote_file *files, size_t n,
		    const struct frame *frame, const struct buf *stream, size_t script_len,
		    struct remote_result *res, struct err *err)
{
	struct remote_exec e = { .timeout_ms = PUT_TIMEOUT_MS, .max_output = PUT_MAX_OUTPUT };
	auto_buf struct buf what = BUF_INIT;
	struct log_call call;

	list_files(files, n, &what);
	log_begin(&call, r, buf_str(&what), NULL);
	return log_end(&call, root_exec(r, frame, &e, stream, script_len, res, err), res, err);
}

int remote_put(struct remote *r, const struct remote_file *files, size_t n, struct strs *changed,
	       struct err *err)
{
	auto_buf struct buf script = BUF_INIT;
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_wipe struct buf stream = BUF_INIT;
	struct frame frame;

	for (size_t i = 0; i < n; i++)
		if (check_path(files[i].path, err) < 0)
			return -1;
	if (!n)
		return 0;
	if (frame_init(&frame, err) < 0)
		return -1;
	write_script(frame.nonce, files, n, &script);
	write_stream(buf_str(&script), frame.nonce, files, n, &stream);
	if (exec_put(r, files, n, &frame, &stream, script.len, &res, err) < 0 ||
	    put_result(&res, err) < 0)
		return -1;
	note_changed(buf_str(&res.out), files, n, changed);
	return 0;
}

/* Reads one answer of remote-get.sh, and moves *at behind it. */
static int read_answer(const char *path, const char **at, const char *end, struct buf *content,
		       bool *found, struct err *err)
{
	char sum[65], expected[65];
	size_t size, left = (size_t)(end - *at);
	int head = 0;

	*found = false;
	if (left >= 5 && !memcmp(*at, "none\n", 5)) {
		*at += 5;
		return 0;
	}
	if (sscanf(*at, "file %zu %64[0-9a-f]%n", &size, expected, &head) != 2 ||
	    (*at)[head] != '\n' || size > left - (size_t)head - 1)
		return err_set(err, ERR_REMOTE, "cannot read all of '%s'; run hactl again", path);
	*at += head + 1;
	pki_sha256(*at, size, sum);
	if (strcmp(sum, expected))
		return err_set(err, ERR_REMOTE,
			       "'%s' changed while hactl was reading it; run hactl again", path);
	buf_reserve(content, content->len + size);
	buf_add(content, *at, size);
	*at += size;
	*found = true;
	return 0;
}

int remote_get(struct remote *r, const char *const *paths, size_t n, struct buf *contents,
	       bool *found, size_t max, struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_buf struct buf script = BUF_INIT, name = BUF_INIT;
	const char *at, *end;

	if (!n)
		return 0;
	buf_printf(&script, "max=%zu\nset --", max);
	buf_puts(&name, "get");
	for (size_t i = 0; i < n; i++) {
		if (check_path(paths[i], err) < 0)
			return -1;
		buf_puts(&script, " ");
		remote_quote(&script, paths[i]);
		buf_printf(&name, " %s", paths[i]);
	}
	buf_printf(&script, "\n%s", tmpl_text("remote-get.sh"));

	const struct remote_cmd cmd = {
		.script = buf_str(&script),
		.name = buf_str(&name),
		.private = true,
		.timeout_ms = PUT_TIMEOUT_MS,
		.max_output = max > SIZE_MAX / 2 / (n + 1) ? SIZE_MAX / 2 : n * (max + 128) + 1,
	};

	if (remote_check(r, &cmd, &res, err) < 0)
		return -1;
	at = buf_str(&res.out);
	end = at + res.out.len;
	for (size_t i = 0; i < n; i++)
		if (read_answer(paths[i], &at, end, &contents[i], &found[i], err) < 0)
			return -1;
	return 0;
}
