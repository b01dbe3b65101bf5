/* What is wrong with the nodes and the cluster, as data. The list is in run.now. */
#ifndef CLUSTER_PROBLEM_H
#define CLUSTER_PROBLEM_H

#include "base/strs.h"
#include "run/run.h"

struct problem {
	const char *code;        /* "swap-on": unique and stable, for scripts and the manual */
	const struct node *node; /* &run->all if it is not about one node */
	char *text, *fix;        /* fix may be NULL */
	bool risk;               /* works now, but may fail later */
	struct strs command;     /* that cures it, as arguments; empty if there is none */
	/* From status_advise(), until the list changes. */
	const struct problem *cause; /* NULL unless this is a symptom */
	const struct cause_row *row;
	const struct cure *cure, *then; /* the second follows if the first does not help; or NULL */
};

/* Adds a problem of a node or, with &r->all, of the cluster:
 *	PROBLEM(n, "swap-on", "swap is on\n" "run 'swapoff -a'");
 * What follows the newline is the fix. The code and the format are constants, and appear in
 * hactl-problems(7). Not thread-safe. */
#define PROBLEM(n, code, ...) PROBLEM_ADD(n, code, false, __VA_ARGS__)
#define RISK(n, code, ...) PROBLEM_ADD(n, code, true, __VA_ARGS__)

struct problem *problem_last(const struct run *r);
/* Returns NULL if the node has none with this code. */
const struct problem *problem_find(const struct node *n, const char *code);
/* Takes the text, which may be NULL. */
void problem_set_fix(struct problem *p, char *text);
/* words have single spaces between them. NODE stands for the node's name. */
void problem_set_command(struct problem *p, const char *words);

/* Returns how many there are, without risks. */
size_t problem_count(const struct run *r);
/* The same for people: nodes with one fault are one problem. */
size_t problem_count_faults(const struct run *r);
/* Returns "NODE, NODE: TEXT; FIX" for all that have p's fault, or NULL if p is not the first of
 * them. The caller frees it. */
char *problem_shared_line(const struct problem *p);
/* Returns "NODE: TEXT; FIX". The caller frees it. */
char *problem_line(const struct problem *p);
/* Passes all problems to the observer, without risks. */
void problem_tell(struct run *r);
void problem_tell_one(const struct problem *p);
/* Makes all risks problems: for work that would let them come true. */
void problem_raise_risks(struct run *r);
/* Does that, passes all problems to the observer, and fails if there are any. */
int problem_stop(struct run *r, struct err *err) MUST_CHECK;
/* Makes the last problem an error instead. Returns -1. */
int problem_fail(struct run *r, enum err_kind kind, struct err *err);
/* Continues without the node that has this problem. */
void problem_skip_node(const struct problem *p);
void problem_forget(struct run *r);
void problem_forget_from(struct run *r, size_t first); /* an index of the list */
/* Forgets all problems and risks that keep does not accept. */
void problem_filter(struct run *r, bool (*keep)(const struct problem *p));

/* Returns what must come before the advice to run 'kubeadm reset' on the node; may be "". */
const char *problem_before_reset(const struct node *n);

/* What a call of PROBLEM or RISK can report. The linker collects pointers to them in a section,
 * from __start_problems to __stop_problems. */
struct problem_kind {
	const char *code, *format;
	bool risk;
};
#define PROBLEM_ADD(n, code, risk, format, ...) \
	do { \
		static const struct problem_kind kind_ = { code, format, risk }; \
		static const struct problem_kind *const listed_ \
			__attribute__((section("problems"), used)) = &kind_; \
		problem_add(n, &kind_, format, ##__VA_ARGS__); \
	} while (0)
void problem_add(const struct node *n, const struct problem_kind *kind, const char *format, ...)
	PRINTF(3, 4);

#endif
