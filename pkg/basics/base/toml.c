#include "base/toml.h"

#include <ctype.h>
#include <string.h>

#define DEPTH_MAX 64
#define BARE "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-"

/* Each of these functions moves *at past what it has read. */
static bool take(const char **at, const char *word)
{
	*at += strspn(*at, " \t");
	if (strncmp(*at, word, strlen(word)) != 0)
		return false;
	*at += strlen(word);
	return true;
}

static void skip_comments(const char **at)
{
	for (*at += strspn(*at, " \t\n"); **at == '#'; *at += strspn(*at, " \t\n"))
		*at += strcspn(*at, "\n");
}

static bool take_string(const char **at)
{
	const char *quotes = **at == '"' ? "\"\"\"" : "'''";
	size_t n = strncmp(*at, quotes, 3) ? 1 : 3;

	for (*at += n; strncmp(*at, quotes, n) != 0; ++*at) {
		if (**at == '\\' && *quotes == '"')
			++*at;
		if (!**at || (**at == '\n' && n == 1))
			return false;
	}
	*at += n == 1 ? 1 : strspn(*at, quotes);
	return true;
}

static bool take_key(const char **at)
{
	do {
		*at += strspn(*at, " \t");
		size_t bare = strspn(*at, BARE);

		*at += bare;
		if (!bare && !((**at == '"' || **at == '\'') && take_string(at)))
			return false;
	} while (take(at, "."));
	return true;
}

static bool take_value(const char **at, int depth);

static bool take_pair(const char **at, int depth)
{
	return take_key(at) && take(at, "=") && take_value(at, depth);
}

static bool take_items(const char **at, const char *end, bool (*take_item)(const char **, int),
		       int depth)
{
	do {
		skip_comments(at);
		if (take(at, end))
			return true;
		if (depth == DEPTH_MAX || !take_item(at, depth + 1))
			return false;
		skip_comments(at);
	} while (take(at, ","));
	return take(at, end);
}

static bool take_value(const char **at, int depth)
{
	if (take(at, "["))
		return take_items(at, "]", take_value, depth);
	if (take(at, "{"))
		return take_items(at, "}", take_pair, depth);
	if (**at == '"' || **at == '\'')
		return take_string(at);
	*at += **at == '+' || **at == '-';
	if (!isdigit((unsigned char)**at))
		return take(at, "true") || take(at, "false") || take(at, "inf") || take(at, "nan");
	*at += strspn(*at, "0123456789abcdefABCDEFxo_+-.: TtZz"); /* a number or a date */
	return true;
}

static bool take_statement(const char **at)
{
	if (take(at, "[["))
		return take_key(at) && take(at, "]]");
	if (take(at, "["))
		return take_key(at) && take(at, "]");
	return take_pair(at, 0);
}

static int line_of(const char *text, const char *at)
{
	int line = 1;

	for (; text < at; text++)
		line += *text == '\n';
	return line;
}

int toml_find_fault(const char *text)
{
	const char *at = text;

	for (skip_comments(&at); *at; skip_comments(&at)) {
		const char *start = at;

		if (!take_statement(&at) || !strchr("#\n", at[strspn(at, " \t")]))
			return line_of(text, start);
	}
	return 0;
}
