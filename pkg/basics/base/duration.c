#include "base/duration.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdckdint.h>
#include <string.h>
#include <strings.h>

#define DIGITS "0123456789"

static const struct unit {
	const char *name;
	int64_t ms;
} units[] = {
	{ "d", DURATION_DAY },
	{ "h", DURATION_HOUR },
	{ "m", DURATION_MINUTE },
	{ "s", DURATION_SECOND },
	{ "ms", 1 },
	{ NULL, 0 },
};

static bool take_number(const char **at, int64_t *n)
{
	size_t len = strspn(*at, DIGITS);

	*n = 0;
	for (size_t i = 0; i < len; i++)
		if (ckd_mul(n, *n, 10) || ckd_add(n, *n, (*at)[i] - '0'))
			return false;
	*at += len;
	return len > 0;
}

/* Returns what follows a decimal point, from 0 to under 1. */
static double take_fraction(const char **at)
{
	double sum = 0, place = 1;

	if (**at != '.' || !strspn(*at + 1, DIGITS))
		return 0;
	while (strspn(++*at, DIGITS))
		sum += (**at - '0') * (place /= 10);
	return sum;
}

/* Returns 0 unless the text continues with a unit that is smaller than the previous one. Only M has
 * no capital form, because it may mean a month. */
static int64_t take_unit(const char **at, int64_t previous)
{
	const char *name = *at + (**at == ' ');
	size_t len = strcspn(name, DIGITS);

	*at = name + len;
	for (const struct unit *u = units; u->name && *name != 'M'; u++)
		if (u->ms < previous && strlen(u->name) == len && !strncasecmp(u->name, name, len))
			return u->ms;
	return 0;
}

int duration_parse(const char *text, int64_t bare_unit, int64_t *ms)
{
	bool is_bare = !text[strspn(text, DIGITS)];
	int64_t sum = 0, unit = INT64_MAX, n;

	do {
		if (!take_number(&text, &n))
			return -1;
		double fraction = take_fraction(&text);

		unit = is_bare ? bare_unit : take_unit(&text, unit);
		if (!unit && (n || !is_bare))
			return -1;
		if (ckd_mul(&n, n, unit) || ckd_add(&sum, sum, n) ||
		    ckd_add(&sum, sum, (int64_t)(fraction * (double)unit + 0.5)))
			return -1;
	} while (*text);
	*ms = sum;
	return 0;
}

const char *duration_text(int64_t ms, char text[DURATION_TEXT])
{
	const struct unit *u = units;

	while (u->ms > 1 && ms % u->ms)
		u++;
	snprintf(text, DURATION_TEXT, "%" PRId64 "%s", ms / u->ms, ms ? u->name : "s");
	return text;
}
