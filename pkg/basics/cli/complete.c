/* Shell completion. */
#include <string.h>

#include "cli/doc.h"

/* Finds "--name" or "-n". */
static const struct cli_opt *find_option(const struct cli_cmd *c, const char *word, size_t len)
{
	const struct cli_opt *const lists[] = { c->opts, c->common };

	for (int i = 0; i < 2; i++)
		for (const struct cli_opt *o = lists[i]; o && o->type; o++)
			if (len == 2 ? word[1] == o->short_name :
				       len > 2 && strlen(o->long_name) == len - 2 &&
					       !strncmp(word + 2, o->long_name, len - 2))
				return o;
	return NULL;
}

static void offer(const char *begun, const char *word, const char *more, const char *help,
		  FILE *out)
{
	if (!strncmp(word, begun, strlen(begun)))
		fprintf(out, "%s%s\t%s\n", word, more, help);
}

static void offer_options(const struct cli_cmd *c, const char *begun, FILE *out)
{
	const struct cli_opt *const lists[] = { c->opts, c->common };

	for (int i = 0; i < 2; i++)
		for (const struct cli_opt *o = lists[i]; o && o->type; o++) {
			char word[64];

			snprintf(word, sizeof(word), "--%s", o->long_name);
			offer(begun, word, o->arg ? "=" : "", o->help, out);
		}
	offer(begun, "--help", "", "show help", out);
}

static void offer_commands(const struct cli_cmd *c, const char *begun, FILE *out)
{
	for (const struct cli_cmd *const *s = c->subs; *s; s++)
		if (!(*s)->hidden)
			offer(begun, (*s)->name, "", (*s)->summary, out);
	offer(begun, "help", "", "show help", out);
}

/* Offers the first word of kind, if that is a list such as "text|json". */
static void offer_choices(const char *kind, const char *begun, FILE *out)
{
	auto_free char *words = MUST(strndup(kind, strcspn(kind, " ")));
	char *rest = words;

	if (!strchr(words, '|') || words[strspn(words, "abcdefghijklmnopqrstuvwxyz0123456789-|[]")])
		return;
	for (const char *word; (word = strsep(&rest, "|[]"));)
		if (*word)
			offer(begun, word, "", "", out);
}

/* kind is what help shows, such as "[NODE...]" or "text|json". */
static const char *offer_values(const char *kind, bool is_first, const char *begun, FILE *out)
{
	static const char *const others[] = { "FILE", "DIR", "NODE", "TEST" };

	if (is_first)
		offer_choices(kind, begun, out);
	for (size_t i = 0; i < countof(others); i++)
		if (strstr(kind, others[i]))
			return others[i];
	return strstr(kind, "OLD") ? "NODE" : NULL;
}

const char *cli_complete(const struct cli_cmd *root, char **words, FILE *out)
{
	const struct cli_opt *option = NULL; /* its value comes next */
	const struct cli_cmd *c = root;
	const char *now;
	bool has_operand = false;

	for (; *words && words[1]; words++) {
		const char *word = *words;

		if (!strcmp(word, "--"))
			return "FILE";
		/* bash takes --name=value for three words */
		if (option)
			option = strcmp(word, "=") ? NULL : option;
		else if (*word == '-')
			option = find_option(c, word, strlen(word));
		else if (!c->subs)
			has_operand = true;
		else if (strcmp(word, "help") && !(c = cli_find_sub(c, word)))
			return NULL;
		option = option && option->arg ? option : NULL;
	}
	now = *words ? *words : "";
	if (!option && *now == '-' && strchr(now, '=')) {
		option = find_option(c, now, strcspn(now, "="));
		now = strchr(now, '=');
	}
	if (option) {
		auto_free char *kind = cli_arg(option);

		return offer_values(kind, true, now + (*now == '='), out);
	}
	if (*now == '-')
		offer_options(c, now, out);
	else if (c->subs)
		offer_commands(c, now, out);
	else
		return offer_values(c->operands ? c->operands : "", !has_operand, now, out);
	return NULL;
}
