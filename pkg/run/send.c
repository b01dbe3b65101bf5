#define _GNU_SOURCE
#include "run/send.h"

#include <unistd.h>

#include "run/run.h"

#define PIECE (8 << 20) /* it is in memory twice */

static int send_piece(struct node *n, const struct node_source *s, int64_t at, const char *dir,
		      struct err *err)
{
	size_t len = s->size - at < PIECE ? (size_t)(s->size - at) : PIECE;
	auto_free char *path = buf_text("%s/%06d", dir, (int)(at / PIECE));
	auto_wipe struct buf piece = BUF_INIT;

	buf_reserve(&piece, len);
	if (pread(s->fd, piece.data, len, at) != (ssize_t)len)
		return err_set(err, ERR_FAILED, "cannot read all of it on this machine");
	const struct remote_file file = { path, piece.data, len, 0600 };

	return remote_put(n->remote, &file, 1, NULL, err);
}

int node_send(struct node *n, const char *step, const struct node_source *source, const char *dir,
	      struct err *err)
{
	for (int64_t at = 0; at < source->size; at += PIECE) {
		auto_free char *text = buf_text("%s: %d of %d MB", source->name, (int)(at >> 20),
						(int)(source->size >> 20));

		if (run_stopped(n->run))
			return err_set(err, ERR_INTERRUPTED, "interrupted while copying files");
		run_progress(n, step, text);
		if (send_piece(n, source, at, dir, err) < 0)
			return err_wrap(err, "cannot copy %s", source->name);
	}
	return 0;
}
