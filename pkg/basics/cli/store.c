/* Turns the word of an option into its value. */
#include <errno.h>
#include <limits.h>
#include <string.h>

#include "base/buf.h"
#include "base/duration.h"
#include "cli/parse.h"

#define LONGEST_DAYS 36500

void cli_split(const char *list, struct strs *out)
{
	for (size_t len; *(list += strspn(list, ",")); list += len) {
		len = strcspn(list, ",");
		strs_printf(out, "%.*s", (int)len, list);
	}
}

static int store_int(const struct cli_opt *o, int *field, const char *arg, struct err *err)
{
	char *end;
	long n;

	errno = 0;
	n = strtol(arg, &end, 10);
	if (errno || end == arg || *end || n < INT_MIN || n > INT_MAX)
		return err_set(err, ERR_USAGE, "--%s: '%s' is not a number", o->long_name, arg);
	if (n < 0)
		return err_set(err, ERR_USAGE, "--%s: %ld is less than 0", o->long_name, n);
	*field = (int)n;
	return 0;
}

static int refuse_time(const struct cli_opt *o, const char *arg, struct err *err)
{
	int64_t ms;

	if (*arg == '-' && duration_parse(arg + 1, 1, &ms) == 0)
		return err_set(err, ERR_USAGE, "--%s: %s is less than 0", o->long_name, arg);
	if (o->type == CLI_TIME && duration_parse(arg, 1, &ms) == 0)
		return err_set(err, ERR_USAGE, "--%s: '%s' needs a unit: %sms or %ss", o->long_name,
			       arg, arg, arg);
	return err_set(err, ERR_USAGE,
		       "--%s: '%s' is not a time; use a number with a unit, such as %s",
		       o->long_name, arg, o->type == CLI_DAYS ? "8h or 30d" : "1500ms, 90s or 5m");
}

static int store_time(const struct cli_opt *o, int64_t *ms, const char *arg, struct err *err)
{
	int64_t bare_unit = o->type == CLI_SECONDS ? DURATION_SECOND :
			    o->type == CLI_DAYS    ? DURATION_DAY :
						     DURATION_NEEDS_UNIT;

	if (duration_parse(arg + strspn(arg, " \t+"), bare_unit, ms) < 0)
		return refuse_time(o, arg, err);
	if (*ms > LONGEST_DAYS * DURATION_DAY)
		return err_set(err, ERR_USAGE, "--%s: '%s' is too long; use at most %dd",
			       o->long_name, arg, LONGEST_DAYS);
	return 0;
}

static int store_choice(const struct cli_opt *o, int *field, const char *arg, struct err *err)
{
	auto_strs struct strs all = STRS_INIT;
	auto_free char *words = NULL;

	for (int i = 0; o->choices[i]; i++) {
		if (!strcmp(o->choices[i], arg)) {
			*field = o->joins ? *field | 1 << i : i;
			return 0;
		}
		strs_add(&all, o->choices[i]);
	}
	words = strs_choices(&all);
	return err_set(err, ERR_USAGE, "--%s must be %s, not '%s'", o->long_name, words, arg);
}

/* Names of tests have no commas. Lists of nodes are split where they are read. */
static void store_list(const struct cli_opt *o, struct strs *list, const char *arg)
{
	if (strcmp(o->arg, "TEST") != 0 || !strchr(arg, ','))
		strs_add(list, arg);
	else
		cli_split(arg, list);
}

static int store(const struct cli_opt *o, void *opts, const char *arg, struct err *err)
{
	void *field = (char *)opts + o->offset;

	switch (o->type) {
	case CLI_FLAG: *(bool *)field = true; return 0;
	case CLI_STR:
		if (!*arg) /* as in --out "$UNSET" */
			return err_set(err, ERR_USAGE, "--%s needs a value, not ''", o->long_name);
		*(const char **)field = arg;
		return 0;
	case CLI_INT: return store_int(o, field, arg, err);
	case CLI_STRS: store_list(o, field, arg); return 0;
	case CLI_CHOICE: return store_choice(o, field, arg, err);
	case CLI_TIME:
	case CLI_SECONDS:
	case CLI_DAYS: return store_time(o, field, arg, err);
	case CLI_END: break;
	}
	abort();
}

static void warn(const struct cli_opt *o, const char *earlier, const char *arg, struct strs *out)
{
	bool keeps_one = arg && !o->joins && o->type != CLI_STRS;

	if (keeps_one && earlier && strcmp(earlier, arg) != 0)
		strs_printf(
			out,
			"--%s has several values, and only the last one counts; remove the others",
			o->long_name);
	if (keeps_one && o->type == CLI_DAYS && *arg != '0' && !arg[strspn(arg, "0123456789")])
		strs_printf(out, "--%s %s means %s days; add a unit, as in %sd or %ss",
			    o->long_name, arg, arg, arg, arg);
}

int cli_store(const struct cli_opt *o, const char **last, const char *arg, struct cli_parsed *out,
	      struct err *err)
{
	if (o->type == CLI_STR && o->joins && *last && *arg) {
		if (!strcmp(o->joins, CLI_ALL_PASS))
			strs_printf(&out->texts, "(%s\n) && (%s\n)", *last, arg);
		else
			strs_printf(&out->texts, "%s%s%s", *last, o->joins, arg);
		arg = out->texts.v[out->texts.n - 1];
	}
	/* users expect a merge, and the last file alone may be another cluster */
	if (!strcmp(o->long_name, "config") && *last && strcmp(*last, arg) != 0)
		return err_set(
			err, ERR_USAGE,
			"--config has several values; name one file, and list shared ones in "
			"its field 'include'");
	warn(o, *last, arg, &out->warnings);
	*last = arg;
	return store(o, out->opts, arg, err);
}
