/* Shell patterns with the groups of ksh: ?(a|b), *(a|b), +(a|b), @(a|b) and !(a|b). */
#ifndef BASE_PATTERN_H
#define BASE_PATTERN_H

#include <fnmatch.h>

/* flags may have FNM_PATHNAME and FNM_CASEFOLD. The pattern must not be outside input. */
bool pattern_matches(const char *pattern, const char *text, int flags);

/* The same for a C library without FNM_EXTMATCH, such as musl. */
bool pattern_matches_portably(const char *pattern, const char *text, int flags);

#endif
