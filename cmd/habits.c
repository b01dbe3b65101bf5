#include "habits.h"

#include <sys/stat.h>

#include "base/pattern.h"
#include "cli/markdown.h"
#include "cli/survey.h"
#include "cmd.h"
#include "inventory/inventory.h"

static struct strs split(const char *list)
{
	struct strs items = STRS_INIT;

	while (list) {
		size_t len = strcspn(list, "|");

		strs_printf(&items, "%.*s", (int)len, list);
		list = list[len] ? list + len + 1 : NULL;
	}
	return items;
}

static bool applies(const struct habit *h, const struct cli_survey *s)
{
	auto_strs struct strs commands = split(h->commands);

	return !h->is_shared && (!h->commands || strs_has(&commands, buf_str(&s->path)));
}

static bool begins_with(const struct strs *operands, const char *words)
{
	auto_free char *typed = strs_join(operands, " ");
	size_t len = strlen(words);

	if (!strcmp(words, HABIT_ENDPOINT))
		return strchr(operands->v[0], ':');
	return !strncmp(typed, words, len) && (!typed[len] || typed[len] == ' ');
}

/* Leaves a pipe to the command, because it can be read only once, and a file with errors, too. */
static bool may_name_node(const struct cli_survey *s, const char *word)
{
	const char *path = cli_survey_value(s, "config") ?: "hactl.yaml";
	auto_inventory struct inventory inv = { 0 };
	auto_err struct err err = ERR_INIT;
	struct stat st;

	if (!s->cmd->operands || !strstr(s->cmd->operands, "NODE") || strchr(word, ':'))
		return false;
	if (!strcmp(path, "-"))
		return true;
	if (stat(path, &st) < 0)
		return false;
	return !S_ISREG(st.st_mode) || inventory_load(path, &inv, &err) < 0 ||
	       inventory_node(&inv, word);
}

static void add_hint(const struct cli_survey *s, const char *words, const struct habit *h,
		     struct strs *hints)
{
	const char *kind = *words == '-' ? "kubeadm's flag" : "kubeadm's syntax";

	strs_printf(hints, "%s%s'%s' is %s; %s", buf_str(&s->path), s->path.len ? ": " : "", words,
		    h->is_former ? "no longer valid in this form" : kind, h->advice);
}

static void hint_at_command(const struct habit *h, const struct cli_survey *s, struct strs *hints)
{
	auto_strs struct strs words = split(h->words);

	for (size_t i = 0; i < words.n && !hints->n; i++)
		if (begins_with(&s->operands, words.v[i]) && !may_name_node(s, s->operands.v[0]))
			add_hint(s, words.v[i], h, hints);
}

static void hint_at_flag(const struct habit *h, const struct cli_survey *s, struct strs *hints)
{
	auto_strs struct strs flags = split(h->words);

	for (size_t i = 0; i < flags.n; i++)
		if (strs_has(&s->refused, flags.v[i])) {
			add_hint(s, flags.v[i], h, hints);
			return;
		}
}

/* hactl has a -v, too, but without a level. */
static bool has_log_level(char **words, const struct cli_survey *s)
{
	for (; *words && words[1]; words++)
		if (pattern_matches("?(-)-v", *words, 0) && strs_has(&s->operands, words[1]) &&
		    pattern_matches("[0-9]?(0)", words[1], 0) && !may_name_node(s, words[1]))
			return true;
	for (size_t i = 0; i < s->refused.n; i++)
		if (pattern_matches("-v[0-9]?(0)", s->refused.v[i], 0))
			return true;
	return false;
}

int habits_check(char **words, struct err *err)
{
	auto_survey struct cli_survey s = { 0 };
	auto_strs struct strs hints = STRS_INIT;

	cli_survey(&cmd_hactl, words, &s);
	if (has_log_level(words, &s))
		strs_add(&s.refused, "-v");
	for (const struct habit *h = habit_commands; s.operands.n && h->advice; h++)
		if (applies(h, &s))
			hint_at_command(h, &s, &hints);
	for (const struct habit *h = habit_flags; s.refused.n && !s.cmd->subs && h->advice; h++)
		if (applies(h, &s))
			hint_at_flag(h, &s, &hints);
	if (!hints.n)
		return 0;
	auto_free char *text = strs_join(&hints, "\n");

	return err_set(err, ERR_USAGE, "%s", text);
}

/* Returns "`COMMAND a`, `COMMAND b`". The caller frees it. */
static char *as_code(const char *command, const char *list)
{
	auto_strs struct strs items = split(list);
	struct buf text = BUF_INIT;

	for (size_t i = 0; i < items.n; i++)
		buf_printf(&text, "%s`%s%s%s`", i ? ", " : "", command,
			   *command && *items.v[i] ? " " : "", items.v[i]);
	return buf_detach(&text);
}

void habits_markdown(FILE *out)
{
	fputs("## Commands\n\n| kubeadm | with hactl |\n|---|---|\n", out);
	for (const struct habit *h = habit_commands; h->advice; h++) {
		auto_free char *commands = as_code(h->commands, h->words);

		CLI_MARKDOWN_ROW(out, commands, h->advice);
	}
	fputs("\n## Flags\n\n| kubeadm's flag | after | with hactl |\n|---|---|---|\n", out);
	for (const struct habit *h = habit_flags; h->advice; h++) {
		auto_free char *flags = as_code("", h->words);
		auto_free char *commands = as_code("", h->commands);

		if (!h->is_former)
			CLI_MARKDOWN_ROW(out, flags, h->commands ? commands : "any command",
					 h->advice);
	}
}
