/* Prints --help, 80 columns wide. */
#include <string.h>

#include "cli/doc.h"

enum { WIDTH = 80, COLUMN_MAX = 32 };

char *cli_arg(const struct cli_opt *o)
{
	struct buf b = BUF_INIT;

	if (o->type == CLI_CHOICE)
		for (int i = 0; o->choices[i]; i++)
			buf_printf(&b, "%s%s", i ? "|" : "", o->choices[i]);
	else
		buf_puts(&b, o->arg ? o->arg : "");
	return buf_detach(&b);
}

/* Wraps text that starts at column indent, and indents the following lines to it. */
static void wrap(const char *text, size_t indent, FILE *out)
{
	size_t column = indent;

	while (*text) {
		size_t len = strcspn(text, " \n"), gap = column > indent;

		if (gap && column + gap + len > WIDTH) {
			fprintf(out, "\n%*s", (int)indent, "");
			column = indent;
			gap = 0;
		}
		fprintf(out, "%s%.*s", gap ? " " : "", (int)len, text);
		column += gap + len;
		text += len;
		for (; *text == ' ' || *text == '\n'; text++)
			if (text[0] == '\n' && text[1] == '\n') {
				fprintf(out, "\n\n%*s", (int)indent, "");
				column = indent;
			}
	}
	fputc('\n', out);
}

static void row(const char *left, size_t column, const char *right, FILE *out)
{
	fprintf(out, "  %-*s", (int)column - 2, left);
	if (strlen(left) + 4 > column)
		fprintf(out, "\n%*s", (int)column, "");
	wrap(right, column, out);
}

/* "-o, --output=text|json" */
static char *option(const struct cli_opt *o)
{
	auto_free char *arg = cli_arg(o);
	struct buf b = BUF_INIT;

	if (o->short_name)
		buf_printf(&b, "-%c, ", o->short_name);
	buf_printf(&b, "%s--%s%s%s", o->short_name ? "" : "    ", o->long_name, *arg ? "=" : "",
		   arg);
	return buf_detach(&b);
}

static size_t widest_option(const struct cli_opt *o, size_t column)
{
	for (; o && o->type; o++) {
		auto_free char *left = option(o);
		size_t len = strlen(left) + 4;

		if (len > column && len <= COLUMN_MAX)
			column = len;
	}
	return column;
}

static void options(const char *title, const struct cli_opt *o, size_t column, FILE *out)
{
	if (!o || !o->type)
		return;
	fprintf(out, "\n%s:\n", title);
	for (; o->type; o++) {
		auto_free char *left = option(o);

		row(left, column, o->help, out);
	}
}

static const struct cli_cmd *find(const struct cli_cmd *cmd, const char *path)
{
	size_t len = strcspn(path, " ");

	for (const struct cli_cmd *const *s = cmd->subs; s && *s; s++)
		if (strlen((*s)->name) == len && !strncmp((*s)->name, path, len))
			return path[len] ? find(*s, path + len + 1) : *s;
	abort();
}

static bool is_heading(const char *line)
{
	return line[strlen(line) - 1] == ':';
}

static void overview(const struct cli_cmd *cmd, FILE *out)
{
	size_t column = 0;

	for (const char *const *l = cmd->overview; *l; l++)
		if (!is_heading(*l) && strlen(*l) + 4 > column)
			column = strlen(*l) + 4;
	for (const char *const *l = cmd->overview; *l; l++)
		if (is_heading(*l))
			fprintf(out, "\n%s\n", *l);
		else
			row(*l, column, find(cmd, *l)->summary, out);
}

static void commands(const struct cli_cmd *cmd, FILE *out)
{
	size_t column = 0;

	for (const struct cli_cmd *const *s = cmd->subs; *s; s++)
		if (!(*s)->hidden && strlen((*s)->name) + 4 > column)
			column = strlen((*s)->name) + 4;
	fputs("\nCommands:\n", out);
	for (const struct cli_cmd *const *s = cmd->subs; *s; s++)
		if (!(*s)->hidden)
			row((*s)->name, column, (*s)->summary, out);
}

char *cli_sentence(const char *summary)
{
	struct buf b = BUF_INIT;
	size_t word = strcspn(summary, " ,");

	buf_printf(&b, "%s.", summary);
	if (b.data[0] >= 'a' && b.data[0] <= 'z' && !memchr(summary, '.', word))
		b.data[0] = (char)(b.data[0] - 'a' + 'A');
	return buf_detach(&b);
}

static void examples(const char *text, FILE *out)
{
	fputs("\nExamples:\n", out);
	while (*text) {
		size_t len = strcspn(text, "\n");

		fprintf(out, "  %.*s\n", (int)len, text);
		text += len + (text[len] == '\n');
	}
}

/* Lists only options with a short name, because most commands share those. */
static void options_of_all(const struct cli_opt *o, FILE *out)
{
	size_t column = strlen("-h, --help") + 4;

	for (const struct cli_opt *i = o; i && i->type; i++) {
		auto_free char *left = option(i);

		if (i->short_name && strlen(left) + 4 > column)
			column = strlen(left) + 4;
	}
	fputs("\nOptions of most commands:\n", out);
	for (; o && o->type; o++) {
		auto_free char *left = option(o);

		if (o->short_name)
			row(left, column, o->help, out);
	}
	row("-h, --help", column, "show help for a command", out);
}

static void group_help(const struct cli_cmd *cmd, const char *path, FILE *out)
{
	if (cmd->overview)
		overview(cmd, out);
	else
		commands(cmd, out);
	options_of_all(cmd->common, out);
	fprintf(out, "\nRun '%s COMMAND --help' for details.%s\n", path,
		strchr(path, ' ') ? "" : " 'man hactl' lists exit statuses.");
}

static void leaf_help(const struct cli_cmd *cmd, FILE *out)
{
	static const struct cli_opt help[] = {
		{ CLI_FLAG, 'h', "help", NULL, "show this help", 0, NULL, NULL },
		OPT_END,
	};
	size_t column = widest_option(cmd->opts,
				      widest_option(cmd->common, widest_option(help, 0)));

	options("Options", cmd->opts, column, out);
	options("Common options", cmd->common, column, out);
	if (!cmd->common || !cmd->common->type)
		fputs(cmd->opts && cmd->opts->type ? "" : "\nOptions:\n", out);
	row("-h, --help", column, help->help, out);
	if (cmd->examples)
		examples(cmd->examples, out);
}

void cli_help(const struct cli_cmd *cmd, const char *path, FILE *out)
{
	auto_free char *sentence = cli_sentence(cmd->summary);

	wrap(sentence, 0, out);
	fprintf(out, "\nUsage: %s %s%s%s\n", path,
		cmd->subs ? "COMMAND [OPTION...]" : "[OPTION...]", cmd->operands ? " " : "",
		cmd->operands ? cmd->operands : "");
	if (cmd->description) {
		fputc('\n', out);
		wrap(cmd->description, 0, out);
	}
	if (cmd->subs)
		group_help(cmd, path, out);
	else
		leaf_help(cmd, out);
}
