/* Leaves a record of a run or a kubeconfig in the nodes' journals. A failure stops nothing. */
#ifndef HISTORY_RECORD_H
#define HISTORY_RECORD_H

#include <jansson.h>

#include "base/clock.h"
#include "cli/cli.h"
#include "pki/pki.h"
#include "run/run.h"

#define RECORD_FAILED "no node could record this run for 'hactl history'"

struct record {
	int64_t began_ms; /* the first change, by clock_ms(); 0 before it */
	json_t *event;    /* NULL until a node gets it */
};

/* Keeps the user, and the command line without what may be secret. words has no program name. */
void record_note_command(const struct cli_cmd *root, char **words, const char *user);

/* For run_options.before_change. What it writes remains if the run is killed. */
void record_change(void *record, struct node *n);
/* Adds the result. Returns false if the run has changed something, and no node has that. */
bool record_end(struct record *rec, struct run *r, int rc, const struct err *err);

void record_kubeconfig(struct run *r, const struct pki_client *who, const struct buf *cert);

#endif
