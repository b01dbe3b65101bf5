#include "base/safe.h"
#include "remote/log.h"

#include <ctype.h>
#include <string.h>

#include "base/clock.h"
#include "base/mask.h"
#include "remote/frame.h"
#include "tmpl/tmpl.h"

#define MAX_NAME 300
#define MAX_VALUE 200
#define HEAD_PART 4 /* 1/4 of the kept output is from its beginning */

void log_begin(struct log_call *c, struct remote *r, const char *what, const struct remote_cmd *cmd)
{
	*c = (struct log_call){ .remote = r, .since_ms = clock_ms() };
	c->record = (struct remote_record){ .node = r->name ? r->name : "this machine",
					    .what = what,
					    .cmd = cmd,
					    .begun_ms = clock_wall_ms(),
					    .ms = -1 };
	if (r->log)
		r->log->record(r->log->ctx, &c->record);
}

int log_end(struct log_call *c, int rc, const struct remote_result *res, const struct err *err)
{
	if (!c->remote->log)
		return rc;
	c->record.ms = (int)(clock_ms() - c->since_ms);
	c->record.res = res;
	c->record.error = rc < 0 ? err->msg : NULL;
	c->remote->log->record(c->remote->log->ctx, &c->record);
	return rc;
}

void log_name(const struct remote_cmd *cmd, struct buf *out)
{
	const struct tmpl_file *f = tmpl_files;

	while (f->name && f->text != cmd->script)
		f++;
	if (cmd->name)
		buf_puts(out, cmd->name);
	else if (f->name)
		buf_puts(out, f->name);
	else
		buf_add(out, cmd->script, strcspn(cmd->script, "\n"));
}

/* Masks secrets before the text is cut, because half a secret would not be recognized. */
static void add_safe(struct buf *out, const char *text, size_t len)
{
	size_t start = out->len;

	buf_reserve(out, start + len + 1);
	safe_add(out, text, len, "\n\t");
	mask_secrets(out->data + start);
}

/* Appends up to max bytes of text, as one line. */
static void add_words(struct buf *out, const char *text, size_t max)
{
	auto_wipe struct buf safe = BUF_INIT;
	size_t n;

	add_safe(&safe, text, strlen(text));
	for (char *c = safe.data; *c; c++)
		if (*c == '\n')
			*c = ' ';
	n = safe.len > max ? max : safe.len;
	buf_add(out, safe.data, n);
	buf_puts(out, n < safe.len ? "..." : "");
}

static void add_lines(struct buf *out, const char *mark, const char *text, size_t len)
{
	const char *end = text + len;

	while (text < end) {
		const char *newline = memchr(text, '\n', (size_t)(end - text)),
			   *stop = newline ? newline : end;

		buf_printf(out, "    %s| ", mark);
		buf_add(out, text, (size_t)(stop - text));
		buf_puts(out, "\n");
		text = stop + 1;
	}
}

static void add_stream(struct buf *out, const char *mark, const struct buf *stream, size_t max)
{
	auto_wipe struct buf safe = BUF_INIT;
	size_t head = max / HEAD_PART, tail = max - head;

	if (!stream->len)
		return;
	add_safe(&safe, buf_str(stream), stream->len);
	if (safe.len <= max) {
		add_lines(out, mark, safe.data, safe.len);
		return;
	}
	add_lines(out, mark, safe.data, head);
	buf_printf(out, "    %s: %zu bytes omitted\n", mark, safe.len - max);
	add_lines(out, mark, safe.data + safe.len - tail, tail);
}

static void add_variables(struct buf *out, const struct remote_cmd *cmd)
{
	for (const struct remote_var *v = cmd->vars; v && v->name; v++) {
		if (!*v->value)
			continue;
		auto_wipe struct buf pair = BUF_INIT; /* the name can show that it is a secret */

		buf_printf(&pair, "%s=%s", v->name, v->value);
		buf_puts(out, "    ");
		add_words(out, pair.data, strlen(v->name) + 1 + MAX_VALUE);
		buf_puts(out, "\n");
	}
}

/* Returns true if the error quotes private output: errors may end with its last lines. */
static bool quotes_output(const struct remote_record *rec)
{
	auto_wipe struct buf out = BUF_INIT, err = BUF_INIT;

	if (!rec->cmd || !rec->cmd->private || !rec->res)
		return false;
	frame_last_lines(&rec->res->out, &out);
	frame_last_lines(&rec->res->err, &err);
	return (out.len && strstr(rec->error, out.data)) ||
	       (err.len && strstr(rec->error, err.data));
}

static void add_end(struct buf *out, const struct remote_record *rec)
{
	if (rec->error && quotes_output(rec)) {
		buf_puts(out, ": failed; the reason is not logged, because it may contain secrets");
	} else if (rec->error) {
		buf_puts(out, ": failed: ");
		add_words(out, rec->error, SIZE_MAX);
	} else if (rec->res && rec->res->status < 0) {
		buf_puts(out, ": held");
	} else if (rec->res) {
		buf_printf(out, ": status %d", rec->res->status);
	}
	buf_printf(out, " (%d.%03d s)", rec->ms / 1000, rec->ms % 1000);
	if (rec->cmd && rec->cmd->private && rec->res)
		buf_printf(out, ", output of %zu and %zu bytes not logged", rec->res->out.len,
			   rec->res->err.len);
}

void remote_record_text(const struct remote_record *rec, size_t max_output, struct buf *out)
{
	bool private = rec->cmd && rec->cmd->private;

	buf_printf(out, "%s: ", rec->node);
	add_words(out, rec->what, MAX_NAME);
	if (rec->ms < 0)
		buf_puts(out, ": begins");
	else
		add_end(out, rec);
	buf_puts(out, "\n");
	if (private)
		return;
	if (rec->ms < 0 && rec->cmd)
		add_variables(out, rec->cmd);
	if (rec->ms >= 0 && rec->res) {
		add_stream(out, "out", &rec->res->out, max_output);
		add_stream(out, "err", &rec->res->err, max_output);
	}
}
