#include "config_migrate_json.h"
#include "term/term.h"

#include <jansson.h>
#include <string.h>

/* Returns the hunks of a diff without context. */
static json_t *changes_of(const char *diff)
{
	json_t *list = json_array(), *change = NULL;

	for (const char *s = strstr(diff, "\n@@ -"); s && s[1]; s = strchr(s + 1, '\n')) {
		if (s[1] == '@') {
			char *end;
			long line = strtol(s + 5, &end, 10);

			line += !strncmp(end, ",0 ", 3); /* it names the line before an insertion */
			change = json_pack("{s:I, s:[], s:[]}", "line", (json_int_t)line, "removed",
					   "added");
			json_array_append_new(list, change);
		} else if (s[1] != '\\') {
			json_array_append_new(json_object_get(change,
							      s[1] == '-' ? "removed" : "added"),
					      term_json_text(s + 2, strcspn(s + 2, "\r\n")));
		}
	}
	return list;
}

/* Splits "name:line:column: text" into fields. Uses only the first line of text. */
static void set_message(json_t *o, const char *name, const char *text)
{
	size_t len = strlen(name);
	int line = 0, column = 0, used = 0;

	if (!strncmp(text, name, len) &&
	    sscanf(text + len, ":%d:%d: %n", &line, &column, &used) == 2 && used)
		text += len + (size_t)used;
	else if (!strncmp(text, name, len) && !strncmp(text + len, ": ", 2))
		text += len + 2;
	if (line) {
		json_object_set_new(o, "line", json_integer(line));
		json_object_set_new(o, "column", json_integer(column));
	}
	json_object_set_new(o, "message", term_json_text(text, strcspn(text, "\n")));
}

void migrate_print_json(const char *name, enum kubeadm_api to, bool changed, enum err_kind status,
			const char *diff, const struct strs *notices)
{
	json_t *list = json_array();

	for (size_t i = 0; i < notices->n; i++) {
		json_t *notice = json_object();

		set_message(notice, name, notices->v[i]);
		json_array_append_new(list, notice);
	}
	term_print_json(stdout, json_pack("{s:b, s:o, s:s, s:b, s:o, s:o, s:i}", "ok", true, "file",
					  term_json_string(name), "to", kubeadm_api_name(to),
					  "changed", changed, "changes", changes_of(diff),
					  "notices", list, "exitStatus", (int)status));
}

void migrate_print_error(const char *name, const struct err *err)
{
	json_t *e = json_object();

	set_message(e, name ?: "", err->msg);
	json_object_set_new(e, "kind", json_string(term_kind_name(err->kind)));
	term_print_json(stdout, json_pack("{s:b, s:o, s:i, s:o}", "ok", false, "file",
					  name ? term_json_string(name) : json_null(), "exitStatus",
					  (int)err->kind, "error", e));
}
