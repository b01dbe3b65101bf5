#include "run/send.h"

#include <inttypes.h>

#include "base/clock.h"
#include "pki/pki.h"
#include "remote/send.h"
#include "run/run.h"

#define BAR_MS 1000
#define BAR_WIDTH 10
#define PIECE (8 << 20)

bool node_show_bar(void *arg, int64_t done)
{
	struct node_bar *bar = arg;
	int64_t now = clock_ms();

	if (now - bar->shown_ms >= BAR_MS || !bar->shown_ms) {
		int full = bar->size ? (int)(done * BAR_WIDTH / bar->size) : 0;
		auto_free char *text = bar->size >> 20 ?
					       buf_text("[%-*.*s] %d of %d MB, %s", BAR_WIDTH, full,
							"##########", (int)(done >> 20),
							(int)(bar->size >> 20), bar->name) :
				       done >> 20 ?
					       buf_text("%d MB, %s", (int)(done >> 20), bar->name) :
					       buf_text("%s", bar->name);

		bar->shown_ms = now;
		run_progress(bar->node, bar->step, text);
	}
	return !run_stopped(bar->node->run);
}

int node_send(struct node *n, const char *step, const struct node_source *source, const char *path,
	      struct err *err)
{
	struct node_bar bar = {
		.node = n, .step = step, .name = source->name, .size = source->size
	};
	char sum[65];
	const struct remote_source file = { .fd = source->fd,
					    .size = source->size,
					    .sha256 = source->sha256 ? source->sha256 : sum,
					    .on_progress = node_show_bar,
					    .ctx = &bar };

	if ((!source->sha256 && pki_sha256_file_hex(source->fd, source->size, sum, err) < 0) ||
	    remote_send(n->remote, &file, path, err) < 0)
		return err_wrap(err, "cannot copy %s", source->name);
	return 0;
}

static int read_piece(const struct node *n, const char *path, int64_t from, struct buf *out,
		      struct err *err)
{
	auto_free char *script =
		buf_text("[ -r \"$file\" ] || { echo \"$file is gone\" >&2; exit 1; }\n"
			 "dd if=\"$file\" bs=%d skip=%" PRId64 " count=1 2>/dev/null | base64 -w 0",
			 PIECE, from / PIECE);
	const struct remote_var vars[] = { { "file", path }, { NULL, NULL } };
	const struct remote_cmd cmd = { .script = script,
					.name = "read a large file",
					.vars = vars,
					.private = true,
					.timeout_ms = 600000,
					.max_output = 2 * (size_t)PIECE };
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	buf_reserve(out, PIECE + 4);
	return remote_check(n->remote, &cmd, &res, err) < 0 ?
		       -1 :
		       pki_base64_decode(buf_str(&res.out), res.out.len, out, err);
}

int node_receive(struct node_bar *bar, const char *path, int64_t max, struct file_new *to,
		 struct err *err)
{
	for (int64_t done = 0; done <= max; done += PIECE) {
		auto_wipe struct buf piece = BUF_INIT;

		if (!node_show_bar(bar, done))
			return err_set(err, ERR_INTERRUPTED, "interrupted while fetching %s",
				       bar->name);
		if (read_piece(bar->node, path, done, &piece, err) < 0 ||
		    file_add(to, buf_str(&piece), piece.len, err) < 0)
			return -1;
		if (piece.len < PIECE)
			break;
	}
	return 0;
}
