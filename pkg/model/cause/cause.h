/*
 * Finds out why a node failed: reads the output of templates/run/diagnose.sh, and returns one
 * likely cause and its fix. That is the first rule in table.h that matches a line. Contacts no
 * node.
 */
#ifndef CAUSE_CAUSE_H
#define CAUSE_CAUSE_H

#include "base/buf.h"

/* A report has sections, each of which starts with a line "== NAME". */
struct cause {
	const char *id; /* stable name for scripts, such as "swap-on" */
	char *text;     /* what is wrong, in one line */
	char *remedy;   /* what to do, in one line */
	char *section;  /* section of the report that contains the evidence */
	char *evidence; /* the matching line, without control characters, up to 300 bytes */
};
#define CAUSE_INIT { NULL, NULL, NULL, NULL, NULL }
#define auto_cause AUTO(cause_release)

/* hactl appends this to the report of a node whose clock is behind its own. Without it, no rule
 * blames the clock. */
#define CAUSE_CLOCK_IS_SLOW "\n== clock\nbehind the operator's\n"

/* Returns false if no rule matches. */
bool cause_find(const char *report, size_t len, struct cause *c);
/* Does the same without the rules that a healthy node may match while it starts. */
bool cause_find_lasting(const char *report, size_t len, struct cause *c);
bool cause_may_pass(const char *rule); /* true for the IDs of those */
void cause_release(struct cause *c);

/* Returns why a pull has ended with this error, or NULL if it is not known. */
struct cause_pull {
	const char *text, *remedy;
};
const struct cause_pull *cause_of_pull(const char *error);
/* Returns the error, followed by both. The caller frees it. */
char *cause_explain_pull(const char *error);
/* Appends the error of a Go program, whose layers repeat each other: each part stands once. */
void cause_add_briefly(struct buf *out, const char *error);

#endif
