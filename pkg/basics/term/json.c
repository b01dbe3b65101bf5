#include "base/mask.h"
#include "term/view.h"

#include <jansson.h>
#include <time.h>

#include "base/buf.h"
#include "base/safe.h"

json_t *term_json_text(const char *s, size_t len)
{
	auto_buf struct buf b = BUF_INIT;
	json_t *j = json_stringn(s, len);

	for (size_t at = 0, n; !j && at < len; at += n ? n : 1) {
		uint32_t c;

		n = safe_decode(s + at, len - at, &c);
		if (n && (c > 0x10ffff || (c >= 0xd800 && c <= 0xdfff)))
			n = 0;
		buf_add(&b, n ? s + at : "\xef\xbf\xbd", n ? n : 3);
	}
	return j ? j : json_stringn(buf_str(&b), b.len);
}

json_t *term_json_string(const char *s)
{
	if (!s)
		return json_null();
	auto_free char *masked = strs_copy(s);

	mask_in_urls(masked);
	return term_json_text(masked, strlen(masked));
}

json_t *term_json_list(const struct strs *l)
{
	json_t *list = json_array();

	for (size_t i = 0; i < l->n; i++)
		json_array_append_new(list, term_json_string(l->v[i]));
	return list;
}

static void set(json_t *o, const char *key, const char *value)
{
	if (value && json_object_set_new(o, key, term_json_string(value)) < 0)
		abort();
}

static _Atomic bool has_printed;

bool term_has_printed_json(void)
{
	return has_printed;
}

void term_print_json(FILE *out, json_t *o)
{
	int digits = json_object_get(o, "object") ? 17 : 6; /* an object of the API stays exact */
	char *line = json_dumps(o, JSON_COMPACT | JSON_PRESERVE_ORDER | JSON_ENSURE_ASCII |
					   JSON_REAL_PRECISION(digits));

	if (!line)
		abort();
	has_printed = true;
	flockfile(out); /* keeps the line whole if other threads print, too */
	for (const char *p = line; *p; p++)
		if (*p == 0x7F) /* the only control character that JSON does not escape */
			fputs("\\u007f", out);
		else
			putc(*p, out);
	putc('\n', out);
	fflush(out);
	funlockfile(out);
	explicit_bzero(line, strlen(line));
	free(line);
	json_decref(o);
}

static void set_time(json_t *o)
{
	char text[32];
	struct timespec now;
	struct tm tm;

	clock_gettime(CLOCK_REALTIME, &now);
	gmtime_r(&now.tv_sec, &tm);
	strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%SZ", &tm);
	set(o, "time", text);
}

void term_print_event(FILE *out, const char *event, json_t *o)
{
	set(o, "event", event);
	set_time(o);
	term_print_json(out, o);
}

static void json_event(struct term *, const struct term_event *e)
{
	json_t *o = json_object();

	set(o, "event", e->kind);
	set_time(o);
	set(o, "phase", e->phase);
	set(o, "node", e->node);
	set(o, "step", e->step);
	set(o, "state", e->state);
	set(o, "code", e->code);
	set(o, "text", e->text);
	set(o, "fix", e->more);
	if (e->state && strcmp(e->state, "running"))
		json_object_set_new(o, "seconds", json_real(e->step_ms / 1000.0));
	term_print_json(stdout, o);
}

const char *term_kind_name(enum err_kind kind)
{
	switch (kind) {
	case ERR_NONE: return "none";
	case ERR_FAILED: return "failed";
	case ERR_USAGE: return "usage";
	case ERR_CONFIG: return "config";
	case ERR_CONNECT: return "connect";
	case ERR_REMOTE: return "remote";
	case ERR_CHANGE: return "change";
	case ERR_UNHEALTHY: return "unhealthy";
	case ERR_LOCKED: return "locked";
	case ERR_QUORUM: return "quorum";
	case ERR_INTERRUPTED: return "interrupted";
	}
	abort();
}

static void json_result(struct term *t, const struct term_result *r)
{
	json_t *o = json_object();

	set(o, "event", "result");
	set_time(o);
	set(o, "command", t->command);
	json_object_set_new(o, "ok", json_boolean(!r->err));
	json_object_set_new(o, "changed", json_boolean(r->changed));
	if (r->dry_run)
		json_object_set_new(o, "wouldChange", json_boolean(r->would_change));
	json_object_set_new(o, "problems", json_integer(r->problems));
	json_object_set_new(o, "exitStatus", json_integer(r->exit_status));
	if (r->err && r->err->msg) {
		json_t *error = json_object();

		set(error, "kind", term_kind_name(r->err->kind));
		set(error, "message", r->err->msg);
		if (r->reason)
			set(error, "reason", r->reason);
		json_object_set_new(o, "error", error);
	}
	json_object_set_new(o, "seconds", json_real(r->seconds));
	set(o, "log", r->log);
	term_print_json(stdout, o);
}

static void nothing(struct term *)
{
}

const struct term_view term_json = { json_event, nothing, json_result, nothing };
