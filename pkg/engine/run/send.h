/* Copies a file that is too large for remote_put(), and shows the progress. */
#ifndef RUN_SEND_H
#define RUN_SEND_H

#include "base/file.h"
#include "run/node.h"

/* A file on this machine. */
struct node_source {
	const char *name; /* for messages */
	int fd;
	int64_t size;
	const char *sha256; /* NULL: it is read once more for that */
};

/* Writes it to path, as remote_send() does. Reports the progress of step. */
int node_send(struct node *n, const char *step, const struct node_source *source, const char *path,
	      struct err *err) MUST_CHECK;

/* The progress of one large file, in either direction. */
struct node_bar {
	const struct node *node;
	const char *step, *name;
	int64_t size; /* 0 if it is not known */
	int64_t shown_ms;
};
/* Shows it at most once a second. bar is a struct node_bar. Returns false if the run has stopped.
 */
bool node_show_bar(void *bar, int64_t done);

/* Appends a file of the bar's node. Stops soon after max bytes. */
int node_receive(struct node_bar *bar, const char *path, int64_t max, struct file_new *to,
		 struct err *err) MUST_CHECK;

#endif
