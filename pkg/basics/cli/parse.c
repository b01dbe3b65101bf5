#include "cli/parse.h"

#include <ctype.h>
#include <getopt.h>
#include <string.h>

#include "base/buf.h"
#include "base/near.h"

enum { LONG = 256 }; /* getopt's value for the first long option */

static const struct cli_opt *nth(const struct cli_cmd *cmd, size_t i)
{
	const struct cli_opt *const lists[] = { cmd->opts, cmd->common, cmd->unlisted };

	for (size_t list = 0; list < countof(lists); list++)
		for (const struct cli_opt *o = lists[list]; o && o->type; o++)
			if (!i--)
				return o;
	return NULL;
}

/* For NULL, returns the number of options. */
static size_t index_of(const struct cli_cmd *cmd, const struct cli_opt *o)
{
	size_t i = 0;

	while (nth(cmd, i) != o)
		i++;
	return i;
}

/* Tables for getopt_long. The mode character, '-' or '+', overrides POSIXLY_CORRECT. */
struct tables {
	struct option *longs;
	struct buf shorts;
};

static void make_tables(const struct cli_cmd *cmd, const char *mode, struct tables *t)
{
	size_t n = index_of(cmd, NULL);

	*t = (struct tables){ .longs = MUST(calloc(n + 2, sizeof(*t->longs))) };
	buf_printf(&t->shorts, "%s:h", mode);
	for (size_t i = 0; i < n; i++) {
		const struct cli_opt *o = nth(cmd, i);

		t->longs[i] = (struct option){ o->long_name,
					       o->arg ? required_argument : no_argument, NULL,
					       LONG + (int)i };
		if (o->short_name)
			buf_printf(&t->shorts, "%c%s", o->short_name, o->arg ? ":" : "");
	}
	t->longs[n] = (struct option){ "help", no_argument, NULL, 'h' };
	optind = 0; /* glibc: start over */
	opterr = 0;
}

static void free_tables(struct tables *t)
{
	free(t->longs);
	buf_release(&t->shorts);
}

static const struct cli_opt *find(const struct cli_cmd *cmd, int value)
{
	const struct cli_opt *o;

	if (value >= LONG)
		return nth(cmd, (size_t)(value - LONG));
	for (size_t i = 0; (o = nth(cmd, i)); i++)
		if (o->short_name == value)
			return o;
	return NULL;
}

/* word is the option as it was typed, with dashes and perhaps a value. */
static int unknown(const struct cli_cmd *cmd, const char *word, struct err *err)
{
	auto_strs struct strs names = STRS_INIT;
	auto_free char *name = MUST(strndup(word, strcspn(word, "=")));
	const struct cli_opt *o;
	const char *meant;
	int begun = 0;

	for (size_t i = 0; (o = nth(cmd, i)); i++) {
		strs_printf(&names, "--%s", o->long_name);
		begun += !strncmp(names.v[i], name, strlen(name));
	}
	strs_add(&names, "--help");
	if (begun > 1)
		return err_set(err, ERR_USAGE, "%s: '%s' matches several options; write it out",
			       cmd->name, name);
	meant = near_match(name, (const char *const *)names.v);
	if (meant)
		return err_set(err, ERR_USAGE, "%s: unknown option '%s'; did you mean '%s'?",
			       cmd->name, name, meant);
	return err_set(err, ERR_USAGE, "%s: unknown option '%s'", cmd->name, name);
}

static int needs_value(const struct cli_opt *o, struct err *err)
{
	if (!*o->arg)
		return err_set(err, ERR_USAGE, "--%s needs a value", o->long_name);
	return err_set(err, ERR_USAGE, "--%s needs a value\n  --%s %s  %s", o->long_name,
		       o->long_name, o->arg, o->help);
}

static bool has_option(const struct cli_cmd *cmd, const char *name)
{
	const struct cli_opt *o;

	for (size_t i = 0; (o = nth(cmd, i)); i++)
		if (!strcmp(o->long_name, name))
			return true;
	return false;
}

/* Explains why getopt returned '?' or ':' for the word before optind. */
static int refuse(const struct cli_cmd *cmd, int c, char **argv, struct err *err)
{
	const struct cli_opt *o = optopt ? find(cmd, optopt) : NULL;

	if (c == ':' && o)
		return needs_value(o, err);
	if (o || optopt == 'h')
		return err_set(err, ERR_USAGE, "--%s takes no value", o ? o->long_name : "help");
	if (optopt == 'y' && has_option(cmd, "yes-destroy"))
		return err_set(err, ERR_USAGE,
			       "%s: -y is not enough here; use --yes-destroy NAME, with the "
			       "cluster's name",
			       cmd->name);
	if (optopt)
		return err_set(err, ERR_USAGE, "%s: unknown option '-%c'", cmd->name, optopt);
	return unknown(cmd, argv[optind - 1], err);
}

/* getopt takes any word for a value, also in "--log-file $EMPTY --dry-run". A misspelled option
 * counts, too. A lone '-' and a negative number are values. */
static bool has_swallowed_option(const struct cli_opt *o, char **argv)
{
	return o->arg && optarg == argv[optind - 1] && optarg[0] == '-' &&
	       (optarg[1] == '-' || isalpha((unsigned char)optarg[1]));
}

static int refuse_swallowed(const struct cli_opt *o, struct err *err)
{
	return err_set(err, ERR_USAGE,
		       "--%s needs a value, but '%s' is an option; add the value, as in --%s=VALUE",
		       o->long_name, optarg, o->long_name);
}

static bool takes_more(const struct cli_opt *o)
{
	return o && o->type == CLI_STRS && strstr(o->arg, "...");
}

/* Returns 1 for an argument. musl's getopt stops at a lone '-', which is one, too. */
static int next_word(int argc, char **argv, const struct tables *t)
{
	int c = getopt_long(argc, argv, buf_str(&t->shorts), t->longs, NULL);

	if (c != -1 || optind >= argc)
		return c;
	optarg = argv[optind++];
	return 1;
}

/* Nodes can have commas between them, as they can in options. */
static void add_operand(const struct cli_cmd *cmd, char *word, struct cli_parsed *out)
{
	size_t first = out->texts.n;

	if (cmd->operands && strstr(cmd->operands, "NODE...") && strchr(word, ','))
		cli_split(word, &out->texts);
	if (first == out->texts.n)
		out->operands[out->noperands++] = word;
	while (first < out->texts.n)
		out->operands[out->noperands++] = out->texts.v[first++];
}

/* Parses the words before --. argv[0] is a program name, because getopt expects one. */
static int parse_words(const struct cli_cmd *cmd, int argc, char **argv, struct cli_parsed *out,
		       struct err *err)
{
	auto_free const char **last = MUST(calloc(index_of(cmd, NULL) + 1, sizeof(*last)));
	const struct cli_opt *list = NULL, *flag = NULL;
	struct tables t;
	int c, rc = 0;

	make_tables(cmd, "-", &t);
	while (!rc && !out->help && (c = next_word(argc, argv, &t)) != -1) {
		const struct cli_opt *o = c == 1 ? list : find(cmd, c);

		list = takes_more(o) ? o : list;
		if (c == 1 && flag)
			out->flag = flag->long_name;
		if (c == 1 && !list)
			add_operand(cmd, optarg, out);
		else if (c == 'h')
			out->help = true;
		else if (c == '?' || c == ':')
			rc = refuse(cmd, c, argv, err);
		else if (has_swallowed_option(o, argv))
			rc = refuse_swallowed(o, err);
		else
			rc = cli_store(o, &last[index_of(cmd, o)], optarg, out, err);
		flag = o && !o->arg ? o : NULL;
	}
	free_tables(&t);
	return rc;
}

int cli_parse(const struct cli_cmd *cmd, int argc, char **argv, struct cli_parsed *out,
	      struct err *err)
{
	size_t size = cmd->opts_size ? cmd->opts_size : 1;
	auto_free char **words = MUST(calloc((size_t)argc + 2, sizeof(*words)));
	size_t most = 1;
	int n = 0;

	for (int i = 0; i < argc; i++)
		most += 1 + strlen(argv[i]) / 2; /* with commas */
	*out = (struct cli_parsed){ .opts = MUST(calloc(1, size)),
				    .operands = MUST(calloc(most, sizeof(*out->operands))) };
	if (cmd->defaults)
		memcpy(out->opts, cmd->defaults, cmd->opts_size);
	for (; n < argc && strcmp(argv[n], "--"); n++)
		words[n + 1] = argv[n];
	words[0] = (char *)cmd->name;
	if (parse_words(cmd, n + 1, words, out, err) < 0)
		return -1;
	for (n += n < argc && !cmd->keeps_dashes; n < argc && !out->help; n++)
		out->operands[out->noperands++] = argv[n];
	return 0;
}

void cli_parsed_release(const struct cli_cmd *cmd, struct cli_parsed *p)
{
	const struct cli_opt *o;

	for (size_t i = 0; (o = nth(cmd, i)); i++)
		if (o->type == CLI_STRS)
			strs_release((struct strs *)((char *)p->opts + o->offset));
	strs_release(&p->warnings);
	strs_release(&p->texts);
	free(p->opts);
	free(p->operands);
}

int cli_leading_options(const struct cli_cmd *group, int argc, char **argv, bool *help, int *n,
			struct err *err)
{
	auto_free char **words = MUST(calloc((size_t)argc + 2, sizeof(*words)));
	struct tables t;
	int c, rc = 0;

	memcpy(words + 1, argv, (size_t)argc * sizeof(*argv));
	words[0] = (char *)group->name;
	make_tables(group, "+", &t);
	while (!rc && !*help &&
	       (c = getopt_long(argc + 1, words, buf_str(&t.shorts), t.longs, NULL)) != -1) {
		if (c == 'h')
			*help = true;
		else if (c == '?' || c == ':')
			rc = refuse(group, c, words, err);
		else if (has_swallowed_option(find(group, c), words))
			rc = refuse_swallowed(find(group, c), err);
	}
	*n = optind - 1;
	free_tables(&t);
	return rc;
}
