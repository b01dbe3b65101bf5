/*
 * Displays a run: as a table on a terminal, as plain lines elsewhere, or as one JSON object per
 * event for scripts. Control characters from nodes never reach the terminal.
 */
#ifndef TERM_TERM_H
#define TERM_TERM_H

#include <stdint.h>
#include <stdio.h>

#include <jansson.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/strs.h"

enum term_format { TERM_AUTO, TERM_PLAIN, TERM_JSON };

struct term; /* the display of one run */

/* nodes (NULL-terminated) are the rows of the table. They and command are borrowed. TERM_AUTO
 * shows the table if stderr is a terminal that can redraw, otherwise plain lines. Text goes to
 * stderr, JSON to stdout. verbose adds the progress of each step to plain lines. */
struct term *term_new(enum term_format format, const char *command, const char *const *nodes,
		      bool verbose);
void term_free(struct term *t);

enum term_mark { TERM_RUNNING, TERM_SAME, TERM_CHANGED, TERM_WOULD, TERM_FAILED, TERM_LOOKED };

/* An event. kind is its name in JSON: phase, step, progress, problem, warning, note or diff.
 * Texts may be NULL. */
struct term_event {
	const char *kind, *phase, *node, *step, *text, *more, *state;
	const char *title; /* the step in words: "joining the cluster", "joined the cluster" */
	const char *code;  /* of a problem */
	enum term_mark mark;
	int64_t ms;
	int step_ms;
};
void term_event(struct term *t, const struct term_event *e);
void term_tick(struct term *t);
/* Prints what is still held back and clears the table, so that other text can be printed. The next
 * event or tick draws the table again. */
void term_hide(struct term *t);

/* The end of a run. err is NULL after a success. JSON: {"event":"result", ...}. */
struct term_result {
	const struct err *err;
	const char *reason; /* for scripts, if several cases share the exit status; or NULL */
	bool changed, would_change, dry_run;
	int problems, exit_status;
	double seconds;
	const char *summary; /* for people */
	const char *next;    /* lines with the next commands, for people; may be NULL */
	const char *log;     /* path of a file; only in JSON; may be NULL */
};
void term_result(struct term *t, const struct term_result *r);

/* Prints a message of a list, without a newline. If neighbors give the same advice, only the last
 * one prints it, on a line of its own. before and after may be NULL. */
void term_print_between(FILE *out, const char *before, const char *text, const char *after);

/* Returns a JSON string. Replaces bytes that are not valid UTF-8 with U+FFFD. */
json_t *term_json_text(const char *s, size_t len);
/* Does the same. Returns null for NULL. */
json_t *term_json_string(const char *s);
json_t *term_json_list(const struct strs *l);

/* Prints o as one line of ASCII without control characters, and releases it. */
void term_print_json(FILE *out, json_t *o);
/* The same with the fields that every event has. */
void term_print_event(FILE *out, const char *event, json_t *o);
bool term_has_printed_json(void);
/* Returns the value of error.kind. */
const char *term_kind_name(enum err_kind kind);

/* Prints text with '?' instead of control characters, except newline and tab. */
void term_print_safe(FILE *out, const char *text);
/* Does the same. For every line with text from nodes, the API or files. */
void term_printf(FILE *out, const char *fmt, ...) PRINTF(2, 3);

/* Prints a file: unchanged to files and pipes, and like term_print_safe to a terminal. Returns
 * false if it could not write all. */
bool term_print_file(FILE *out, const struct buf *text);

#endif
