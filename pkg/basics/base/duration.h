/* Durations as people type them, in hactl.yaml and on the command line. */
#ifndef BASE_DURATION_H
#define BASE_DURATION_H

#include <stdint.h>

#define DURATION_NEEDS_UNIT 0
#define DURATION_SECOND INT64_C(1000)
#define DURATION_MINUTE (60 * DURATION_SECOND)
#define DURATION_HOUR (60 * DURATION_MINUTE)
#define DURATION_DAY (24 * DURATION_HOUR)

/* Parses 1500ms, 10s, 5m, 8h, 30d, or falling units such as 1m30s. A bare number counts in
 * bare_unit; 0 never needs a unit. Returns -1 on error or overflow. The caller checks the range. */
int duration_parse(const char *text, int64_t bare_unit, int64_t *ms);
#define DURATION_PATTERN "^([0-9]+|([0-9]+(\\.[0-9]+)? ?(ms|[smhdSHD]))+)$"

/* Writes a duration in the largest unit that divides it, such as 1500ms, 90s or 1d. Returns text.
 */
#define DURATION_TEXT 24
const char *duration_text(int64_t ms, char text[DURATION_TEXT]);

#endif
