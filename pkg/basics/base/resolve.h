/* Resolves host names with a timeout. getaddrinfo() can block for a long time on a dead name server
 * and cannot be cancelled. */
#ifndef BASE_RESOLVE_H
#define BASE_RESOLVE_H

#include <netdb.h>
#include <stdint.h>

#include "base/auto.h"

/* Like getaddrinfo() for a stream; service may be NULL. Returns EAI_AGAIN after deadline_ms (of
 * clock_ms()), or once stop returns true. stop is called ten times per second and may be NULL. A
 * numeric host needs no lookup. Free *list with freeaddrinfo(). */
int resolve(const char *host, const char *service, int64_t deadline_ms, bool (*stop)(void),
	    struct addrinfo **list) MUST_CHECK;

#endif
