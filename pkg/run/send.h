/* Copies a file that is too large for one remote_put(). */
#ifndef RUN_SEND_H
#define RUN_SEND_H

#include "run/node.h"

/* A file on this machine. */
struct node_source {
	const char *name; /* for messages */
	int fd;
	int64_t size;
};

/* Writes it to dir in pieces with mode 0600, which 'cat DIR/[0-9]*' puts together. Keeps the pieces
 * that are there and right. Reports the progress of step. */
int node_send(struct node *n, const char *step, const struct node_source *source, const char *dir,
	      struct err *err) MUST_CHECK;

#endif
