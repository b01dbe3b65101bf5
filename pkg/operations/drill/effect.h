/* What a fault costs pods, from the samples of drill/workloads.h. */
#ifndef DRILL_EFFECT_H
#define DRILL_EFFECT_H

#include "drill/drill.h"

/* The rows of the report, and the targets of the samples. */
enum drill_row {
	DRILL_ROW_DNS,
	DRILL_ROW_API,
	DRILL_ROW_WATCH,
	DRILL_ROW_SERVICE,
	DRILL_ROW_CONTROLLERS,
	DRILL_ROW_NOT_READY,
	DRILL_ROW_REPLACED,
	DRILL_ROWS
};

enum drill_measure {
	DRILL_REQUESTS, /* the largest series of failed samples */
	DRILL_SILENCE,  /* the longest failed sample */
	DRILL_EVENT,    /* from the fault to the first failed sample */
};

struct drill_row_trait {
	const char *key, *lane, *title; /* in JSON, in a timeline, and in the table */
	enum drill_measure measure;
	const char *setting; /* that shortens it */
};
extern const struct drill_row_trait drill_rows[DRILL_ROWS];

struct drill_effect {
	int64_t from_ms, ms;
	bool open;          /* the node was restored too early, so ms is only a lower bound */
	int sent, failed;   /* requests during that time */
	int failed_outside; /* of that time, also while the node returned */
};

/* log must be sorted. */
struct drill_effect drill_effect(const struct probe_log *log, enum drill_row row, int64_t break_ms,
				 int64_t restore_ms);

/* A reboot ends by itself, and perhaps before its effects do, so the time after it counts, too. */
int64_t drill_measured_until(const struct drill_result *r);
struct drill_effect drill_effect_of(const struct drill_result *r, enum drill_row row);

#endif
