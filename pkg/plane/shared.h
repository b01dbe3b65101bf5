/* Private to this module. */
#ifndef PLANE_SHARED_H
#define PLANE_SHARED_H

#include "plane/plane.h"

/* Fills p->shared. external has the CA, the certificate and the key for an external etcd; each may
 * be NULL. */
void plane_list_shared(struct plane *p, const char *const external[3]);

#endif
