#include "remote/send.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "remote/log.h"
#include "remote/root.h"
#include "tmpl/tmpl.h"

#define CHUNK (256 << 10)
#define SILENCE_MS (5 * 60 * 1000) /* in which a slow disk takes no data */
#define MAX_OUTPUT (64 << 10)
#define WRONG_SUM 3 /* see remote-send.sh */

struct stream {
	const struct remote_source *source;
	int64_t at;
	char *chunk;
	bool is_stopped, is_cut;
};

static size_t read_more(void *ctx, const char **data)
{
	struct stream *s = ctx;
	const struct remote_source *source = s->source;
	int64_t left = source->size - s->at;
	ssize_t n;

	s->is_stopped = source->on_progress && !source->on_progress(source->ctx, s->at);
	if (!left || s->is_stopped)
		return 0;
	n = pread(source->fd, s->chunk, left < CHUNK ? (size_t)left : CHUNK, s->at);
	s->is_cut = n <= 0;
	if (s->is_cut)
		return 0;
	s->at += n;
	*data = s->chunk;
	return (size_t)n;
}

/* Returns 1 if the machine has the whole file. Otherwise sets *from to how much it has. */
static int find_start(struct remote *r, const struct remote_source *s, const char *path,
		      int64_t *from, struct err *err)
{
	const struct remote_var vars[] = { { "path", path }, { "sum", s->sha256 }, { NULL, NULL } };
	const struct remote_cmd cmd = { .script = tmpl_text("remote-room.sh"),
					.vars = vars,
					.timeout_ms = SILENCE_MS };
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	int64_t has = 0, free_kib = INT64_MAX;

	if (remote_check(r, &cmd, &res, err) < 0)
		return -1;
	if (!strncmp(buf_str(&res.out), "whole\n", 6))
		return 1;
	// NOLINTNEXTLINE(bugprone-unchecked-*): the widths prevent an overflow
	sscanf(buf_str(&res.out), "%18" SCNd64 " %18" SCNd64, &has, &free_kib);
	*from = has > 0 && has <= s->size ? has : 0;
	if ((s->size - *from) >> 10 < free_kib)
		return 0;
	return err_set(err, ERR_REMOTE,
		       "it needs %" PRId64 " MB in %.*s, but only %" PRId64
		       " MB are unused; free some space",
		       ((s->size - *from) >> 20) + 1, (int)(strrchr(path, '/') - path), path,
		       free_kib >> 10);
}

static int stream(struct remote *r, struct stream *s, const char *path, struct remote_result *res,
		  struct err *err)
{
	struct remote_exec e = {
		.more = read_more, .ctx = s, .silence_ms = SILENCE_MS, .max_output = MAX_OUTPUT
	};
	auto_free char *what = buf_text("send %s (bytes %" PRId64 " to %" PRId64 ")", path, s->at,
					s->source->size);
	auto_buf struct buf script = BUF_INIT;
	struct log_call call;
	struct frame frame;

	if (frame_init(&frame, err) < 0)
		return -1;
	buf_printf(&script,
		   "hactl_nonce=%s hactl_size=%" PRId64 " hactl_from=%" PRId64 " hactl_sum=",
		   frame.nonce, s->source->size, s->at);
	remote_quote(&script, s->source->sha256);
	buf_puts(&script, " hactl_path=");
	remote_quote(&script, path);
	buf_printf(&script, "\n%s", tmpl_text("remote-send.sh"));
	log_begin(&call, r, what, NULL);
	return log_end(&call, root_exec(r, &frame, &e, &script, script.len, res, err), res, err);
}

static int judge(const struct stream *s, const struct remote_result *res, struct err *err)
{
	auto_buf struct buf said = BUF_INIT;

	if (!res->status)
		return 0;
	if (s->is_stopped)
		return err_set(err, ERR_INTERRUPTED, "interrupted");
	if (s->is_cut)
		return err_set(err, ERR_FAILED, "cannot read all of it on this machine");
	if (res->status == WRONG_SUM)
		return err_set(err, ERR_REMOTE,
			       "it arrived with another checksum; check that nothing changes it on "
			       "this machine, and run hactl again");
	frame_last_lines(&res->err, &said);
	return err_set(err, ERR_REMOTE, "%s", buf_str(&said));
}

int remote_send(struct remote *r, const struct remote_source *source, const char *path,
		struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_wipe struct buf chunk = BUF_INIT; /* a snapshot has secrets */
	struct stream s = { .source = source };
	int rc = find_start(r, source, path, &s.at, err);
	bool continues = s.at > 0;

	if (rc)
		return rc < 0 ? -1 : 0;
	buf_reserve(&chunk, CHUNK);
	s.chunk = chunk.data;
	chunk.len = CHUNK;
	if (stream(r, &s, path, &res, err) < 0)
		return -1;
	if (continues && res.status == WRONG_SUM) { /* a power cut has damaged the first part */
		s.at = 0;
		if (stream(r, &s, path, &res, err) < 0)
			return -1;
	}
	return judge(&s, &res, err);
}
