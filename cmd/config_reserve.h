#ifndef CONFIG_RESERVE_H
#define CONFIG_RESERVE_H

#include "base/err.h"

/* As typed; each is 0 or NULL for its default. */
struct config_size {
	int cpus;
	const char *memory, *disk;
};
int config_explain_reserve(const struct config_size *given, bool is_json, struct err *err)
	MUST_CHECK;

#endif
