/* struct strs: a growing list that owns its strings. Ends in a NULL, which n does not count. */
#ifndef BASE_STRS_H
#define BASE_STRS_H

#include "base/auto.h"

struct strs {
	char **v; /* NULL while empty */
	size_t n;
};

#define STRS_INIT { NULL, 0 }
#define auto_strs AUTO(strs_release)

void strs_add(struct strs *l, const char *s);
void strs_add_all(struct strs *l, const struct strs *more);
void strs_printf(struct strs *l, const char *fmt, ...) PRINTF(2, 3);
bool strs_has(const struct strs *l, const char *s);
/* The caller frees it. */
char *strs_join(const struct strs *l, const char *separator);
/* Returns "a, b or c". The caller frees it. */
char *strs_choices(const struct strs *l);
void strs_release(struct strs *l);
/* Copies a single string. The caller frees it. */
char *strs_copy(const char *s);

#endif
