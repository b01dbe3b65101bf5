/* Shared by help, manual and completion. Private to this module. */
#ifndef CLI_DOC_H
#define CLI_DOC_H

#include "base/buf.h"
#include "cli/cli.h"

/* Returns the subcommand with this name, or NULL. */
const struct cli_cmd *cli_find_sub(const struct cli_cmd *cmd, const char *name);

/* Returns "text|json" for a choice, otherwise the option's arg. The caller frees it. */
char *cli_arg(const struct cli_opt *o);

/* Returns the summary with a capital letter, unless it starts with a file name, and a full stop.
 * The caller frees it. */
char *cli_sentence(const char *summary);

void cli_help(const struct cli_cmd *cmd, const char *path, FILE *out);
void cli_man(const struct cli_cmd *cmd, const char *path, FILE *out);

#endif
