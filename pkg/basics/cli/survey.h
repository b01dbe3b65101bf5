/* Sorts the words of a command line, also of a wrong one, and runs nothing. */
#ifndef CLI_SURVEY_H
#define CLI_SURVEY_H

#include "base/buf.h"
#include "cli/cli.h"

struct cli_survey {
	const struct cli_cmd *cmd; /* the last command or group that the words name */
	struct buf path;           /* "certs renew"; empty for the root */
	struct strs accepted;      /* options and their values */
	struct strs harmless;      /* the same, with the word COMMAND for each command of a shell */
	struct strs refused;       /* options, without their values */
	struct strs operands;      /* may include the values of refused options */
};

/* words has no program name and ends in NULL. Stops at -- and at --help. */
void cli_survey(const struct cli_cmd *root, char **words, struct cli_survey *out);
void cli_survey_release(struct cli_survey *s);
#define auto_survey AUTO(cli_survey_release)

/* Returns the value of a common option of the type CLI_STR, or NULL. Borrowed. */
const char *cli_survey_value(const struct cli_survey *s, const char *long_name);

#endif
