/* Displays of a run. Only for pkg/basics/term. */
#ifndef TERM_VIEW_H
#define TERM_VIEW_H

#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include "base/auto.h"
#include "base/strs.h"
#include "term/term.h"

/* A line that waits to be printed, shared by the nodes that reported it. */
struct term_line {
	const char *label, *color; /* "warning: " and its escape sequence, or "" */
	char *text, *more;         /* more may be NULL */
	struct strs nodes;
	bool is_cluster_step;
	int step_ms;   /* the longest of them */
	int64_t at_ms; /* when the first one reported it */
};

/* A node in the table, or the cluster as a whole. */
struct term_row {
	const char *node;          /* NULL for the cluster */
	const char *doing;         /* the step that runs now, or NULL */
	char *text;                /* how far it is; may be NULL */
	char *failure;             /* a long one that was printed; may be NULL */
	int64_t since_ms, told_ms; /* when the step began, and when a line last reported it */
};

struct term_view {
	void (*event)(struct term *t, const struct term_event *e);
	void (*tick)(struct term *t);
	void (*result)(struct term *t, const struct term_result *r);
	void (*hide)(struct term *t);
};

struct term {
	const struct term_view *view;
	const char *command;
	bool color, verbose;
	int64_t now_ms;
	struct term_line *lines; /* those not printed yet, oldest first */
	size_t nlines;
	bool failed; /* a failure was reported */
	struct term_row *rows, all;
	size_t n;
	int drawn; /* lines of the table on the screen */
};

extern const struct term_view term_json, term_plain, term_table;

/* Updates the row of an event's node, if the event changes one. */
void term_row_event(struct term *t, const struct term_event *e);

/* Adds the line of an event, if it has one. Nodes that report the same within a moment share it. */
void term_lines_event(struct term *t, const struct term_event *e);

/* Prints all lines to stderr. */
void term_lines_print(struct term *t);

#endif
