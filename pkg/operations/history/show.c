/* Events as text and as JSON. */
#include "history/history.h"

#include "base/clock.h"

const char *history_field(const json_t *event, const char *field)
{
	return json_string_value(json_object_get(event, field)) ?: "";
}

int64_t history_ms(const json_t *event)
{
	return json_integer_value(json_object_get(event, "ms"));
}

static void describe_event(const json_t *e, struct buf *out)
{
	const char *kind = history_field(e, "kind"), *hosted = history_field(e, "hosted");
	char date[CLOCK_TEXT];

	buf_printf(out, "%s  %-11s  ", clock_date(history_ms(e) / 1000, date), kind);
	if (*history_field(e, "node"))
		buf_printf(out, "%s: ", history_field(e, "node"));
	else
		buf_printf(out, "%s@%s: ", history_field(e, "user"), history_field(e, "machine"));
	if (strcmp(kind, "run") != 0)
		buf_puts(out, history_field(e, "text"));
	else if (*history_field(e, "result"))
		buf_printf(out, "hactl %s (files %.8s): %s after %lld s",
			   history_field(e, "command"), history_field(e, "checksum"),
			   history_field(e, "result"),
			   json_integer_value(json_object_get(e, "seconds")));
	else
		buf_printf(out, "hactl %s (files %.8s): still running, or killed",
			   history_field(e, "command"), history_field(e, "checksum"));
	buf_printf(out, "%s%s\n", *hosted ? "; hosted cluster " : "", hosted);
}

static void describe_gap(const struct history *h, const json_t *journal, struct buf *out)
{
	static const char *const gaps[][2] = {
		{ "unreachable", "does not answer, so its latest events are missing" },
		{ "unreadable", "cannot read its journal; check 'journalctl' on the node" },
		{ "missing", "has no journal; set Storage=persistent in journald.conf" },
		{ "volatile", "its journal is volatile, and a boot empties it; set "
			      "Storage=persistent in journald.conf" },
		{ "incomplete", "its journal has too much to read; use a shorter --since" },
	};
	const char *node = history_field(journal, "node");
	char date[CLOCK_TEXT];

	for (size_t i = 0; i < countof(gaps); i++)
		if (!strcmp(history_field(journal, "state"), gaps[i][0]))
			buf_printf(out, "%s: %s\n", node, gaps[i][1]);
	if (history_ms(journal) > h->from_ms)
		buf_printf(out, "%s: its journal begins at %s\n", node,
			   clock_date(history_ms(journal) / 1000, date));
}

void history_describe(const struct history *h, struct buf *events, struct buf *gaps)
{
	const json_t *item;
	size_t i;

	json_array_foreach(h->events, i, item) describe_event(item, events);
	json_array_foreach(h->journals, i, item) describe_gap(h, item, gaps);
}

/* Returns a copy of the list, with a date in the place of each "ms". */
static json_t *with_dates(const json_t *list, const char *field)
{
	json_t *copy = json_deep_copy(list), *item;
	char date[CLOCK_TEXT];
	size_t i;

	json_array_foreach(copy, i, item)
	{
		int64_t ms = history_ms(item);

		json_object_set_new(item, field,
				    ms ? json_string(clock_date(ms / 1000, date)) : json_null());
		json_object_del(item, "ms");
	}
	return copy;
}

json_t *history_json(const struct history *h)
{
	return json_pack("{s:o, s:o}", "events", with_dates(h->events, "time"), "journals",
			 with_dates(h->journals, "begins"));
}
