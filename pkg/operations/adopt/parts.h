/* Private to this module. */
#ifndef ADOPT_PARTS_H
#define ADOPT_PARTS_H

#include "adopt/adopt.h"
#include "yaml/json.h"

/* Appends the first lines of a hactl.yaml. endpoint may be NULL. */
void adopt_begin(const struct adopt *a, const char *endpoint, struct buf *out);
/* Fills a->failover, and removes the settings that follow from it. */
void adopt_take_failover(const struct run *r, json_t *settings);
/* Adds groups and reserve to a->nodes. kubelets is from settings_export(). */
void adopt_take_groups(const struct run *r, json_t *kubelets);
/* Fills a->unmanaged. */
void adopt_list_traits(struct run *r);
/* Finds who carries the endpoint, and writes a->inventory. */
int adopt_write_inventory(struct run *r, struct err *err) MUST_CHECK;

#endif
