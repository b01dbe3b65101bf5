/* Parses a command line with one command's table. Private to this module. */
#ifndef CLI_PARSE_H
#define CLI_PARSE_H

#include "cli/cli.h"

struct cli_parsed {
	void *opts;      /* opts_size bytes */
	char **operands; /* ends in NULL */
	int noperands;
	bool help; /* -h was given; the rest was not parsed */
};

/* argv has no program name. Call cli_parsed_release even after a failure. */
int cli_parse(const struct cli_cmd *cmd, int argc, char **argv, struct cli_parsed *out,
	      struct err *err) MUST_CHECK;
void cli_parsed_release(const struct cli_cmd *cmd, struct cli_parsed *p);

/* Sets *n to how many words at the front of argv are options of the group and their values. */
int cli_leading_options(const struct cli_cmd *group, int argc, char **argv, bool *help, int *n,
			struct err *err) MUST_CHECK;

#endif
