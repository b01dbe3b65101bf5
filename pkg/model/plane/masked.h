/* Makes the files of a control plane fit to be shown. */
#ifndef PLANE_MASKED_H
#define PLANE_MASKED_H

#include "base/buf.h"

/* Returns true if the name of an option or a field suggests a secret, and the value may be one. */
bool plane_looks_secret(const char *name, const char *value);

/* Appends a document without its secrets and comments; nothing for an empty text. Returns false,
 * and appends nothing, unless it is one YAML document of a kind whose secrets hactl can find. */
bool plane_mask(const struct buf *text, struct buf *out);

#endif
