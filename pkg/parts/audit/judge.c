/* Judges one check on one node. */
#include "audit/parts.h"

#define RECONFIGURE "run 'hactl apply --reconfigure'"
#define USE_PROFILE "set security.profile to " AUDIT_PROFILE " in hactl.yaml"

static bool has_item(const char *list, const char *item)
{
	auto_free char *all = buf_text(",%s,", list), *one = buf_text(",%s,", item);

	return strcasestr(all, one);
}

static bool has_only(const char *list, const char *allowed)
{
	auto_free char *copy = strs_copy(list);

	for (char *rest = copy; rest;)
		if (!has_item(allowed, strsep(&rest, ",")))
			return false;
	return true;
}

/* Go has several spellings of true and false. */
static bool is_same(const char *value, const char *expected)
{
	if (has_item("1,t", value))
		value = "true";
	else if (has_item("0,f", value))
		value = "false";
	return !strcasecmp(value, expected);
}

static bool holds(const struct audit_check *c, const char *value)
{
	switch (c->test) {
	case SET: return *value;
	case UNSET: return !*value;
	case IS: return is_same(value, c->expected);
	case AT_LEAST: return strtol(value, NULL, 0) >= strtol(c->expected, NULL, 10);
	case LOOPBACK:
		return !strncmp(value, "127.", 4) || !strcmp(value, "::1") ||
		       !strncmp(value, "[::1]", 5);
	case HAS: return has_item(value, c->expected);
	case LACKS: return !has_item(value, c->expected);
	case ONLY: return has_only(value, c->expected);
	case MODE: return !(strtol(value, NULL, 8) & ~strtol(c->expected, NULL, 8));
	case OWNER: return !strcmp(value, c->expected);
	}
	return false;
}

/* Returns the value if the word at i is this option, or NULL. */
static const char *option_at(const json_t *words, size_t i, const char *name)
{
	const char *word = json_string_value(json_array_get(words, i));
	const char *next = json_string_value(json_array_get(words, i + 1));

	if (*word != '-')
		return NULL;
	for (word += strspn(word, "-"); *name; word++, name++)
		if (*name != (*word == '_' ? '-' : *word))
			return NULL;
	if (*word)
		return *word == '=' ? word + 1 : NULL;
	return next && *next != '-' ? next : "true";
}

/* If an option is repeated, lists add up. Otherwise the last one counts. */
static void read_option(const struct audit_check *c, const json_t *program, const char *name,
			struct strs *out)
{
	const json_t *words = json_object_get(program, "arg");

	for (size_t i = 0; i < json_array_size(words); i++) {
		const char *value = option_at(words, i, name);

		if (!value)
			continue;
		if (c->test != HAS && c->test != LACKS && c->test != ONLY)
			strs_release(out);
		strs_add(out, value);
	}
}

static void add_value(struct strs *out, const json_t *value)
{
	auto_free char *text = MUST(json_dumps(value, JSON_ENCODE_ANY));

	strs_add(out, json_is_string(value) ? json_string_value(value) : text);
}

static void read_field(const json_t *program, const char *path, struct strs *out)
{
	const json_t *document, *item, *last = NULL;

	JSON_EACH(document, json_object_get(program, "documents"))
		if (json_find(document, path))
			last = json_find(document, path);
	JSON_EACH(item, last)
		add_value(out, item);
	if (last && !json_is_array(last) && !json_is_null(last))
		add_value(out, last);
}

static void advise(const struct audit_check *c, const char *name, const char *where,
		   struct strs *fix)
{
	if (c->test == SET)
		strs_printf(fix, "set %s in %s", name, where);
	else if (c->test == UNSET)
		strs_printf(fix, "remove %s from %s", name, where);
	else if (c->test == HAS)
		strs_printf(fix, "add %s to %s in %s", c->expected, name, where);
	else if (c->test == LACKS)
		strs_printf(fix, "set %s without %s in %s", name, c->expected, where);
	else
		strs_printf(fix, "set %s to %s in %s", name, c->expected, where);
}

static void judge_setting(const struct audit_check *c, const json_t *program, char *field,
			  struct strs *seen, struct strs *fix)
{
	const char *name = strsep(&field, ":"), *where = c->subject->section;
	auto_strs struct strs values = STRS_INIT;
	auto_free char *value = NULL;

	read_option(c, program, name, &values);
	if (!values.n && field && json_object_get(program, "documents")) {
		read_field(program, field, &values);
		name = field;
	} else if (c->subject->place == ON_ALL) {
		where = "the kubelet's options";
	}
	value = strs_join(&values, ",");
	if (holds(c, !*value && c->fallback ? c->fallback : value))
		return;
	if (!*value && c->fallback)
		strs_printf(seen, "%s is %s by default", name, c->fallback);
	else
		strs_printf(seen, "%s is %.1000s", name, *value ? value : "not set");
	if (!c->by_profile)
		advise(c, name, where, fix);
	else if (*value)
		strs_printf(fix, USE_PROFILE ", remove your own setting from %s", where);
	else
		strs_add(fix, USE_PROFILE);
}

static void judge_program(const struct audit_check *c, const json_t *program, struct strs *seen,
			  struct strs *fix)
{
	auto_free char *settings = strs_copy(c->settings);

	for (char *rest = settings; rest;)
		judge_setting(c, program, strsep(&rest, " "), seen, fix);
	if (seen->n)
		strs_add(fix, "then " RECONFIGURE);
}

static void judge_files(const struct audit_check *c, const json_t *files, struct strs *seen,
			struct strs *fix)
{
	auto_buf struct buf paths = BUF_INIT;
	const json_t *line;

	JSON_EACH(line, json_object_get(files, "file")) {
		auto_free char *copy = strs_copy(json_string_value(line));
		char *path = copy;
		const char *mode = strsep(&path, " "), *owner = strsep(&path, " ");

		if (!path || holds(c, c->test == MODE ? mode : owner))
			continue;
		strs_printf(seen, "%s has mode %s and owner %s", path, mode, owner);
		buf_puts(&paths, " ");
		remote_quote(&paths, path);
	}
	if (seen->n && c->by_profile)
		strs_add(fix, USE_PROFILE ", then " RECONFIGURE);
	else if (seen->n)
		strs_printf(fix, "run on the node: %s %s%s", c->test == MODE ? "chmod" : "chown",
			    c->expected, buf_str(&paths));
}

static struct audit_check for_release(struct audit_check c, const char *version)
{
	if (c.has_fallback && !c.has_fallback(version))
		c.fallback = NULL;
	return c;
}

enum audit_result audit_judge(const struct audit_check *c, const json_t *node, struct strs *seen,
			      struct strs *fix)
{
	const struct audit_subject *s = c->subject;
	const json_t *found = json_object_get(node, s->name);
	const char *doubt = json_string_value(json_array_get(json_object_get(found, "doubt"), 0));

	if (!found) {
		if (!node)
			strs_add(seen, "cannot read the node");
		else if (s->section)
			strs_printf(seen, "%s is not running", s->name);
		else
			strs_add(seen, "cannot find the path");
		strs_add(fix, "run 'hactl status' to find the cause");
		return node && s->place == WHERE_IT_RUNS ? AUDIT_LEFT_OUT : AUDIT_UNKNOWN;
	}
	if (doubt) {
		strs_add(seen, doubt);
		strs_printf(fix, "check the file, then restart %s", s->name);
		return AUDIT_UNKNOWN;
	}
	const struct audit_check here = for_release(*c, json_find_text(node, "version"));

	if (s->section)
		judge_program(&here, found, seen, fix);
	else
		judge_files(c, found, seen, fix);
	return seen->n ? AUDIT_FAILED : AUDIT_PASSED;
}
