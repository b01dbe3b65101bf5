/* The HTTP proxy of hactl.yaml. */
#ifndef INVENTORY_PROXY_H
#define INVENTORY_PROXY_H

#include "inventory/inventory.h"

/* Appends the URL of proxy.url or proxy.urlFile, or nothing if neither is set. Its credentials are
 * percent-encoded. The caller wipes url. */
int inventory_read_proxy(const struct inventory *inv, struct buf *url, struct err *err) MUST_CHECK;

#endif
