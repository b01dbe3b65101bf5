#include "drill/effect.h"

#include <sys/param.h>

#define EVERY_MS 300    /* as in drill-client.sh */
#define NOTICE_MS 45000 /* that a watch can take to notice a dead server */
#define QUIET_MS 10000  /* only some requests fail, so a few answers prove no recovery */
#define GRACE "failover.nodeTimeout"

const struct drill_row_trait drill_rows[DRILL_ROWS] = {
	{ "dns", "DNS", "DNS lookups failed for", DRILL_REQUESTS, "failover.localDNS" },
	{ "api", "pod to API", "API requests failed for", DRILL_REQUESTS, "failover.localAPI" },
	{ "watch", "idle watch", "an idle watch was dead for", DRILL_SILENCE, "failover.localAPI" },
	{ "service", "Service", "a Service failed for", DRILL_REQUESTS, GRACE },
	{ "controllers", "controllers", "controllers paused for", DRILL_SILENCE,
	  "controllerManager.extraArgs: leader-elect-lease-duration" },
	{ "notReady", "NotReady", "the node was NotReady after", DRILL_EVENT, GRACE },
	{ "replaced", "new pod", "its pod was replaced after", DRILL_EVENT, "failover.evictAfter" },
};

static bool has_failed(const struct probe_sample *s, enum drill_row row, int64_t since_ms)
{
	return s->target == row && s->result != PROBE_OK && s->ms + s->took_ms >= since_ms;
}

/* One slow answer, minutes later, must not prolong the outage. */
static struct drill_effect largest_series(const struct probe_log *log, enum drill_row row,
					  int64_t break_ms, int64_t restore_ms)
{
	struct drill_effect e = { .from_ms = break_ms }, series = { 0 };
	int all = 0;

	for (size_t i = 0; i < log->n; i++) {
		const struct probe_sample *s = &log->v[i];

		all += has_failed(s, row, break_ms);
		if (!has_failed(s, row, break_ms) || s->ms >= restore_ms)
			continue;
		if (!series.failed || s->ms > series.from_ms + series.ms + QUIET_MS)
			series = (struct drill_effect){ .from_ms = s->ms };
		series.ms = MIN(s->ms + EVERY_MS, restore_ms) - series.from_ms;
		series.open = s->ms > restore_ms - QUIET_MS;
		if (++series.failed > e.failed)
			e = series;
	}
	e.sent = probe_count(log, row, e.from_ms, e.from_ms + e.ms).requests;
	e.failed_outside = all - e.failed;
	return e;
}

static struct drill_effect longest_silence(const struct probe_log *log, enum drill_row row,
					   int64_t break_ms, int64_t restore_ms)
{
	struct drill_effect e = { .from_ms = break_ms };

	for (size_t i = 0; i < log->n; i++) {
		const struct probe_sample *s = &log->v[i];
		int64_t from_ms = MAX(s->ms, break_ms), to_ms = MIN(s->ms + s->took_ms, restore_ms);

		if (has_failed(s, row, break_ms) && to_ms - from_ms > e.ms)
			e = (struct drill_effect){ .from_ms = from_ms,
						   .ms = to_ms - from_ms,
						   .open = to_ms == restore_ms };
	}
	e.open |= row == DRILL_ROW_WATCH && restore_ms - break_ms < NOTICE_MS;
	return e;
}

struct drill_effect drill_effect(const struct probe_log *log, enum drill_row row, int64_t break_ms,
				 int64_t restore_ms)
{
	if (drill_rows[row].measure == DRILL_REQUESTS)
		return largest_series(log, row, break_ms, restore_ms);
	if (drill_rows[row].measure == DRILL_SILENCE)
		return longest_silence(log, row, break_ms, restore_ms);
	for (size_t i = 0; i < log->n && log->v[i].ms <= restore_ms; i++)
		if (has_failed(&log->v[i], row, break_ms))
			return (struct drill_effect){ .from_ms = break_ms,
						      .ms = log->v[i].ms - break_ms };
	return (struct drill_effect){ .from_ms = break_ms,
				      .ms = restore_ms - break_ms,
				      .open = true };
}

int64_t drill_measured_until(const struct drill_result *r)
{
	return r->kind == DRILL_REBOOT ? r->end_ms : r->restore_ms;
}

struct drill_effect drill_effect_of(const struct drill_result *r, enum drill_row row)
{
	return drill_effect(&r->samples, row, r->break_ms, drill_measured_until(r));
}
