/* Numbers in text that comes from outside. */
#ifndef BASE_NUMBER_H
#define BASE_NUMBER_H

#include <limits.h>
#include <stdlib.h>

/* Returns the number that the text begins with; 0 if there is none, or the text is NULL. Unlike
 * atoi(), it keeps a huge number huge. */
static inline int number_at(const char *text)
{
	long n = strtol(text ?: "", nullptr, 10);

	return n > INT_MAX ? INT_MAX : n < INT_MIN ? INT_MIN : n;
}

#endif
