#define _GNU_SOURCE
#include "run/send.h"

#include "base/clock.h"
#include "pki/pki.h"
#include "remote/send.h"
#include "run/run.h"

#define BAR_MS 1000
#define BAR_WIDTH 10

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
