/* The rules, the most significant first. */
#ifndef CAUSE_TABLE_H
#define CAUSE_TABLE_H

#include <stddef.h>

struct cause_rule {
	const char *id;
	const char *section; /* section of the report; NULL for all */
	const char *pattern; /* extended regular expression for one line */
	const char *text;    /* "{1}" stands for the first group that matched */
	const char *remedy;
};

extern const struct cause_rule cause_rules[];
extern const size_t cause_nrules;
/* IDs of rules that may also match on a node that is only slow, or because of any pod. Ends with
 * NULL. */
extern const char *const cause_passing[];

#endif
