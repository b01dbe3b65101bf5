/* Unified diffs, made by diff(1). */
#ifndef BASE_DIFF_H
#define BASE_DIFF_H

#include "base/buf.h"

/* Appends the output of `diff -U context` for two texts of this name, or nothing if they are equal.
 * Passes the texts in anonymous memory, never in a file or an argument. */
int diff_unified(const char *name, const struct buf *old_text, const struct buf *new_text,
		 int context, struct buf *out, struct err *err) MUST_CHECK;

#endif
