/* Writes reference pages in GitHub's Markdown. */
#ifndef CLI_MARKDOWN_H
#define CLI_MARKDOWN_H

#include "cli/cli.h"

/* Prints a list of the commands below root, and a section for each. */
void cli_markdown(const struct cli_cmd *root, FILE *out);

/* Turns 'quoted words' into code, and escapes other markup. Code and tables stay as they are. */
void cli_markdown_text(const char *s, FILE *out);

/* Prints a row of a table, with such a text in each cell. cells ends in NULL. */
void cli_markdown_row(const char *const *cells, FILE *out);
#define CLI_MARKDOWN_ROW(out, ...) cli_markdown_row((const char *const[]){ __VA_ARGS__, NULL }, out)

#endif
