/* Private to this module. */
#ifndef PLANE_SHARED_H
#define PLANE_SHARED_H

#include "plane/plane.h"

/* Fills p->shared. external has the CA, the certificate and the key for an external etcd; each may
 * be NULL. */
void plane_list_shared(struct plane *p, const char *const external[3]);
/* Changes etcd's ports to those in the URLs at which it listens. Each may be NULL. */
void plane_set_etcd_ports(struct plane *p, const char *clients, const char *gateway,
			  const char *peers);

#endif
