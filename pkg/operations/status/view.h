/* Prints `hactl status` as a table, as lines of changes, or as JSON. */
#ifndef STATUS_VIEW_H
#define STATUS_VIEW_H

#include <stdio.h>

#include <jansson.h>

#include "status/status.h"

/* Prints the whole status for people. */
void status_print_text(const struct status *st, bool color, FILE *out);

/* Prints how many members answer and can fail, in one line. */
void status_print_etcd(const struct status *st, FILE *out);

/* Prints the problems and risks of the run. */
void status_print_problems(const struct run *r, bool color, FILE *out);

/* Prints one object on one line of stdout. */
void status_print_json(const struct status *st);

/* Returns the problems and risks of the run as objects with code, node, text, fix and risk. */
json_t *status_findings(const struct run *r);

/* Return a node's member, and all members as they list each other. */
json_t *status_etcd_of(const struct status *st, const struct status_node *n);
json_t *status_etcd(const struct status *st);

/* For a hosted cluster, and for one that hosts others. */
void status_print_replicas(const struct status *st, FILE *out);
json_t *status_replicas(const struct status *st);
void status_print_last_snapshot(const struct status *st, FILE *out);
json_t *status_last_snapshot_of(const struct status *st, const char *guest); /* a time, or null */
void status_print_guests(const struct status *st, FILE *out);

/* Lists the states whose changes are worth a line: "m1: READY: yes". */
void status_list_states(const struct status *st, struct strs *out);

/* Returns ERR_NONE, ERR_UNHEALTHY or, if neither a node nor the endpoint answers, ERR_CONNECT. */
enum err_kind status_verdict(const struct status *st);

#endif
