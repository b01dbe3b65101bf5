#ifndef BASE_PATH_H
#define BASE_PATH_H

#include <string.h>

/* Returns the part after the last slash. Unlike basename(), it is the same in every C library. */
static inline const char *path_name(const char *path)
{
	const char *slash = strrchr(path, '/');

	return slash ? slash + 1 : path;
}

#endif
