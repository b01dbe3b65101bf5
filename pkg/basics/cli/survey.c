#include "cli/survey.h"

#include "cli/doc.h"
#include "cli/parse.h"

/* Returns the command as cli_run() gives it to the parser. */
static struct cli_cmd as_parsed(const struct cli_survey *s)
{
	struct cli_cmd cmd = *s->cmd;

	cmd.name = buf_str(&s->path);
	return cmd;
}

static bool accepts(const struct cli_cmd *cmd, int n, char **words, bool *help)
{
	auto_err struct err err = ERR_INIT;
	struct cli_parsed p;
	int rc;

	if (cmd->subs)
		return cli_leading_options(cmd, n, words, help, &n, &err) == 0;
	rc = cli_parse(cmd, n, words, &p, &err);
	*help = p.help;
	cli_parsed_release(cmd, &p);
	return rc == 0;
}

/* Returns the name of the accepted option if its value is a command, or else NULL. */
static const char *find_command(const struct cli_cmd *cmd, int n, char **words)
{
	auto_err struct err err = ERR_INIT;
	const char *name = NULL;
	struct cli_parsed p;

	if (cmd->subs)
		return NULL;
	if (cli_parse(cmd, n, words, &p, &err) == 0)
		for (const struct cli_opt *o = cmd->opts; o && o->type; o++)
			if (o->type == CLI_STR && !strcmp(o->arg, "COMMAND") &&
			    *(const char **)((char *)p.opts + o->offset))
				name = o->long_name;
	cli_parsed_release(cmd, &p);
	return name;
}

/* Returns how many words the option has. */
static int add_option(const struct cli_cmd *root, char **words, struct cli_survey *s, bool *help)
{
	struct cli_cmd cmd = as_parsed(s);

	if (cmd.subs && !cmd.common)
		cmd.common = root->common;
	for (int n = 1; n <= 2 && words[n - 1]; n++) {
		if (!accepts(&cmd, n, words, help))
			continue;
		const char *command = find_command(&cmd, n, words);

		for (int i = 0; i < n; i++)
			strs_add(&s->accepted, words[i]);
		for (int i = 0; i < n && !command; i++)
			strs_add(&s->harmless, words[i]);
		if (command)
			strs_printf(&s->harmless, "--%s COMMAND", command);
		return n;
	}
	strs_printf(&s->refused, "%.*s", (int)strcspn(*words, "="), *words);
	return 1;
}

static void add_word(const char *word, struct cli_survey *s)
{
	const struct cli_cmd *sub = s->operands.n ? NULL : cli_find_sub(s->cmd, word);

	if (!sub) {
		strs_add(&s->operands, word);
		return;
	}
	buf_printf(&s->path, "%s%s", s->path.len ? " " : "", word);
	s->cmd = sub;
}

void cli_survey(const struct cli_cmd *root, char **words, struct cli_survey *out)
{
	bool help = false;

	*out = (struct cli_survey){ .cmd = root };
	while (*words && strcmp(*words, "--") && !help)
		if (words[0][0] == '-' && words[0][1])
			words += add_option(root, words, out, &help);
		else
			add_word(*words++, out);
	if (help && !out->cmd->subs) /* its help ignores them */
		strs_release(&out->operands);
}

void cli_survey_release(struct cli_survey *s)
{
	buf_release(&s->path);
	strs_release(&s->accepted);
	strs_release(&s->harmless);
	strs_release(&s->refused);
	strs_release(&s->operands);
}

const char *cli_survey_value(const struct cli_survey *s, const char *long_name)
{
	const struct cli_cmd cmd = as_parsed(s);
	auto_err struct err err = ERR_INIT;
	const char *value = NULL;
	struct cli_parsed p;

	if (cmd.subs)
		return NULL;
	if (cli_parse(&cmd, (int)s->accepted.n, s->accepted.v, &p, &err) == 0)
		for (const struct cli_opt *o = cmd.common; o && o->type; o++)
			if (o->type == CLI_STR && !strcmp(o->long_name, long_name))
				memcpy(&value, (char *)p.opts + o->offset, sizeof(value));
	cli_parsed_release(&cmd, &p);
	return value;
}
