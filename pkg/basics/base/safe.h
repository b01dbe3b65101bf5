/* Makes text from nodes, servers and files safe to print on a terminal. */
#ifndef BASE_SAFE_H
#define BASE_SAFE_H

#include <stdint.h>

#include "base/buf.h"

/* Appends text, with a '?' for everything that could control a terminal or change how a line reads:
 * control characters except those in keep (such as "\n\t"), direction marks, invisible characters,
 * and bytes that are not UTF-8. */
void safe_add(struct buf *out, const char *text, size_t len, const char *keep);

/* Returns the length of the character at text, and whether safe_add would replace it. len must not
 * be 0. A byte that is not UTF-8 counts as one character. */
size_t safe_character(const char *text, size_t len, const char *keep, bool *harmful);

/* Decodes one UTF-8 character, which may be a surrogate or beyond Unicode. Returns its length in
 * bytes, or 0 if it is not valid. */
size_t safe_decode(const char *text, size_t len, uint32_t *c);

#define SAFE_BOM "\xef\xbb\xbf"
/* Returns the length of the byte order mark with which the text begins, or 0. */
size_t safe_bom(const char *text, size_t len);

#endif
