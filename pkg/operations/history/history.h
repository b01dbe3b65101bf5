/* What has happened to a cluster, from the nodes' journals. An event is a JSON object with "ms"
 * (since 1970), "kind", and other fields by its kind. */
#ifndef HISTORY_HISTORY_H
#define HISTORY_HISTORY_H

#include <jansson.h>

#include "run/run.h"

#define HISTORY_USUAL_MS (7 * INT64_C(86400000))

struct history {
	json_t *events;   /* the oldest first */
	json_t *journals; /* of each node: "node", "state", and the "ms" of its first message */
	int64_t from_ms;  /* 0 if no node has answered */
};
void history_release(struct history *h);
#define auto_history AUTO(history_release)

/* Reads from the connected nodes of the run and of its hosts. */
void history_read(struct run *r, int64_t back_ms, struct history *out);
/* Appends a line for each event, and to gaps one for each journal that may lack some. */
void history_describe(const struct history *h, struct buf *events, struct buf *gaps);
json_t *history_json(const struct history *h);

/* Returns "" if the event has no such text. */
const char *history_field(const json_t *event, const char *field);
int64_t history_ms(const json_t *event);
/* Returns a text for an event: short, printable, and with secrets masked. */
json_t *history_text(const char *text);

bool history_write(struct node *n, json_t *event);
/* Writes the event on all connected control-plane nodes. With copies, each also gets what only the
 * others have, so that it outlives them. Returns false if no node has taken it. */
bool history_spread(struct run *r, json_t *event, bool copies);

#endif
