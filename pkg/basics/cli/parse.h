/* Parses a command line with one command's table. Private to this module. */
#ifndef CLI_PARSE_H
#define CLI_PARSE_H

#include "cli/cli.h"

struct cli_parsed {
	void *opts;      /* opts_size bytes */
	char **operands; /* ends in NULL */
	int noperands;
	bool help;        /* -h was given; the rest was not parsed */
	const char *flag; /* one that an operand follows, or NULL */
	struct strs warnings;
	struct strs texts; /* owns the values and operands that are not in argv */
};

/* argv has no program name. Call cli_parsed_release even after a failure. */
int cli_parse(const struct cli_cmd *cmd, int argc, char **argv, struct cli_parsed *out,
	      struct err *err) MUST_CHECK;
void cli_parsed_release(const struct cli_cmd *cmd, struct cli_parsed *p);

/* *last is the option's value so far, or NULL. arg is NULL for a flag. */
int cli_store(const struct cli_opt *o, const char **last, const char *arg, struct cli_parsed *out,
	      struct err *err) MUST_CHECK;
/* Adds the words between commas. */
void cli_split(const char *list, struct strs *out);

/* Sets *n to how many words at the front of argv are options of the group and their values. */
int cli_leading_options(const struct cli_cmd *group, int argc, char **argv, bool *help, int *n,
			struct err *err) MUST_CHECK;

#endif
