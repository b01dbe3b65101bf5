/* What a keepalived.conf on a node does, whether hactl wrote it or not. */
#ifndef HA_FOUND_H
#define HA_FOUND_H

#include "base/strs.h"

struct ha_found {
	struct strs addresses; /* that it moves, as it has them: "10.0.0.9/24" */
	int instances;
	bool does_more; /* it balances connections, sets routes, runs programs or includes files */
	bool unicast;
	int router_id, advert_ms; /* of the last instance; 0 if it has none */
};
void ha_read_conf(const char *conf, struct ha_found *out);
void ha_found_release(struct ha_found *f);
#define auto_ha_found AUTO(ha_found_release)

/* Returns the entry of f->addresses for this address, or NULL. address may be NULL. */
const char *ha_found_address(const struct ha_found *f, const char *address);

#endif
