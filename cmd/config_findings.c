#include "config_findings.h"

#include <stdio.h>
#include <string.h>

#include "term/term.h"

/* A message has its fix after a semicolon, or says what the value must be. */
static json_t *fix_of(const char *message)
{
	const char *fix = strstr(message, "; "), *must = strstr(message, " must be ");

	if (strstr(message, "kubeadm v") == message)
		fix = strrchr(message, ';');
	if (fix)
		return term_json_string(fix + 2);
	auto_free char *text = must ? buf_text("use %s", must + 9) : strs_copy("correct the line");

	return term_json_string(text);
}

/* Returns the message after "file:line:column: " or "file: ", and sets those fields. */
static const char *read_place(const char *text, const char *file, json_t *finding)
{
	size_t len = strlen(file);
	int line, column, used = 0;

	for (const char *at = text; (at = strchr(at, ':')); at++)
		// NOLINTNEXTLINE(bugprone-unchecked-*): the widths prevent an overflow
		if (sscanf(at, ":%9d:%9d: %n", &line, &column, &used) == 2 && used) {
			json_object_update_new(finding,
					       json_pack("{s:o, s:i, s:i}", "file",
							 term_json_text(text, (size_t)(at - text)),
							 "line", line, "column", column));
			return at + used;
		}
	return !strncmp(text, file, len) && !strncmp(text + len, ": ", 2) ? text + len + 2 : text;
}

static void add_one(struct findings *f, const char *file, const char *text, int len, bool is_error)
{
	auto_free char *first = MUST(strndup(text, strcspn(text, "\n"))),
		       *shown = is_error ? buf_text("hactl: %.*s", len, text) :
					   buf_text("warning: %s", first);

	if (strs_has(&f->texts, shown))
		return;
	json_t *finding = json_pack("{s:s, s:o, s:n, s:n}", "severity",
				    is_error ? "error" : "warning", "file", term_json_string(file),
				    "line", "column");
	const char *message = read_place(first, file, finding);

	json_object_set_new(finding, "message", term_json_string(message));
	json_object_set_new(finding, "fix", fix_of(message));
	json_array_append_new(f->list, finding);
	strs_add(&f->texts, shown);
	f->errors += is_error;
}

/* A quoted line and its caret are indented. */
void findings_add(struct findings *f, const char *file, const char *text, bool is_error)
{
	for (const char *end = text; *text; text = end += !!*end) {
		while (*(end += strcspn(end, "\n")) && end[1] == ' ')
			end++;
		add_one(f, file, text, (int)(end - text), is_error);
	}
}

bool findings_has_error(const struct findings *f, const char *file)
{
	auto_free char *start = buf_text("hactl: %s:", file);

	for (size_t i = 0; i < f->texts.n; i++)
		if (!strncmp(f->texts.v[i], start, strlen(start)))
			return true;
	return false;
}

void findings_add_file(struct findings *f, const char *file, bool is_valid, const char *judge,
		       const char *why_not)
{
	auto_free char *check = judge ? buf_text("checked by hactl and by kubeadm %s", judge) :
				why_not ?
					buf_text("checked by hactl, not by kubeadm: %s", why_not) :
					NULL;

	json_array_append_new(f->files, json_pack("{s:o, s:b, s:o}", "file", term_json_string(file),
						  "valid", is_valid, "kubeadm",
						  judge ? term_json_string(judge) : json_null()));
	if (check && !strs_has(&f->checks, check))
		strs_add(&f->checks, check);
}

bool findings_pass(const struct findings *f)
{
	return !(f->is_strict ? f->texts.n : f->errors);
}

void findings_print(const struct findings *f, bool as_json)
{
	const json_t *file;
	size_t i;

	if (as_json) {
		term_print_json(stdout, json_pack("{s:b, s:i, s:O, s:O}", "ok", findings_pass(f),
						  "exitStatus", findings_pass(f) ? 0 : ERR_CONFIG,
						  "files", f->files, "findings", f->list));
		return;
	}
	json_array_foreach(f->files, i, file) if (json_is_true(json_object_get(file, "valid")))
		term_printf(stderr, "%s: valid\n",
			    json_string_value(json_object_get(file, "file")));
	for (i = 0; i < f->texts.n; i++)
		term_printf(stderr, "%s\n", f->texts.v[i]);
	for (i = 0; i < f->checks.n; i++)
		term_printf(stderr, "%s\n", f->checks.v[i]);
	if (!f->errors && !findings_pass(f))
		term_printf(stderr, "hactl: %zu warning%s, and --strict allows none\n", f->texts.n,
			    f->texts.n == 1 ? "" : "s");
}

void findings_release(struct findings *f)
{
	json_decref(f->list);
	json_decref(f->files);
	strs_release(&f->texts);
	strs_release(&f->checks);
}
