/* The portable matcher keeps the set of positions in the text that the pattern can have reached, as
 * one bool per position. Its stack therefore does not grow with the text. */
#include "base/pattern.h"

#include <string.h>

#include "base/auto.h"

struct subject {
	const char *text;
	size_t positions; /* the text's length + 1 */
	int flags;
};

static void advance(const struct subject *s, const char *p, const char *end, bool *reached);

static bool is_group(const char *p)
{
	return strchr("?*+@!", *p) && p[1] == '(';
}

/* Returns the end of the group, bracket expression or character at p. */
static const char *skip(const char *p)
{
	if (is_group(p)) {
		for (p += 2; *p && *p != ')';)
			p = skip(p);
	} else if (*p == '[') {
		p += 1 + (p[1] == '!' || p[1] == '^');
		for (p += *p == ']'; *p && *p != ']'; p++)
			if (!strncmp(p, "[:", 2) && strstr(p, ":]"))
				p = strstr(p, ":]") + 1;
	} else if (*p == '\\') {
		p++;
	}
	return p + (*p != '\0');
}

static bool *new_set(const struct subject *s)
{
	return MUST(calloc(s->positions, sizeof(bool)));
}

/* Adds the positions where a choice of the group can end, if it begins at one of starts. */
static void add_choices(const struct subject *s, const char *group, const bool *starts, bool *ends)
{
	auto_free bool *reached = new_set(s);
	const char *end = group + 1;

	do {
		const char *choice = ++end;

		while (!strchr("|)", *end))
			end = skip(end);
		memcpy(reached, starts, s->positions);
		advance(s, choice, end, reached);
		for (size_t i = 0; i < s->positions; i++)
			ends[i] |= reached[i];
	} while (*end == '|');
}

/* Adds the positions where one pass through the group can end, if it begins at start. */
static void add_pass(const struct subject *s, const char *group, size_t start, bool *ends)
{
	auto_free bool *starts = new_set(s), *found = new_set(s);

	starts[start] = true;
	add_choices(s, group, starts, found);
	for (size_t i = start; i < s->positions; i++)
		ends[i] |= found[i] != (*group == '!');
}

static void advance_group(const struct subject *s, const char *group, bool *reached)
{
	auto_free bool *ends = new_set(s);
	bool repeats = strchr("*+", *group), is_optional = strchr("*?", *group);

	if (*group != '!')
		add_choices(s, group, reached, ends);
	for (size_t i = 0; i < s->positions; i++) {
		if ((*group == '!' && reached[i]) || (repeats && ends[i]))
			add_pass(s, group, i, ends);
		reached[i] = ends[i] || (is_optional && reached[i]);
	}
}

static void advance_star(const struct subject *s, bool *reached)
{
	for (size_t i = 0; s->text[i]; i++)
		if (reached[i] && !(s->text[i] == '/' && (s->flags & FNM_PATHNAME)))
			reached[i + 1] = true;
}

static void advance_character(const struct subject *s, const char *p, bool *reached)
{
	auto_free char *one = MUST(strndup(p, (size_t)(skip(p) - p)));

	for (size_t i = s->positions - 1; i > 0; i--)
		reached[i] = reached[i - 1] &&
			     !fnmatch(one, (char[]){ s->text[i - 1], '\0' }, s->flags);
	reached[0] = false;
}

static void advance(const struct subject *s, const char *p, const char *end, bool *reached)
{
	for (; p < end && memchr(reached, true, s->positions); p = skip(p)) {
		if (is_group(p))
			advance_group(s, p, reached);
		else if (*p == '*')
			advance_star(s, reached);
		else
			advance_character(s, p, reached);
	}
}

bool pattern_matches_portably(const char *pattern, const char *text, int flags)
{
	const struct subject s = { text, strlen(text) + 1, flags };
	auto_free bool *reached = new_set(&s);

	reached[0] = true;
	advance(&s, pattern, pattern + strlen(pattern), reached);
	return reached[s.positions - 1];
}

bool pattern_matches(const char *pattern, const char *text, int flags)
{
#ifdef FNM_EXTMATCH
	return fnmatch(pattern, text, flags | FNM_EXTMATCH) == 0;
#else
	return pattern_matches_portably(pattern, text, flags);
#endif
}
