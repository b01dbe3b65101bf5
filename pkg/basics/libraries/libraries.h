#ifndef LIBRARIES_LIBRARIES_H
#define LIBRARIES_LIBRARIES_H

#include <jansson.h>

/* Returns an object with the version of each library in use. The caller frees it. */
json_t *libraries_versions(void);

#endif
