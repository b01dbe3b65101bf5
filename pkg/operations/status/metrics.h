/* The metrics of 'hactl status -o prometheus'. */
#ifndef STATUS_METRICS_H
#define STATUS_METRICS_H

#include <stdio.h>

struct status;

/* with_cluster adds the label cluster="NAME" to every series. */
void status_write_metrics(const struct status *st, bool with_cluster, FILE *out);

/* Writes the reference of all metrics as a table. */
void status_metrics_markdown(FILE *out);

#endif
