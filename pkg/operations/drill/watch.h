/* Watches which node holds the VIP, over an extra SSH session per node. Private to the drill. */
#ifndef DRILL_WATCH_H
#define DRILL_WATCH_H

#include "drill/drill.h"

struct drill_watch;

struct drill_watch *drill_watch_open(struct run *run, struct node **nodes, size_t n);
/* Takes up to a few seconds. */
void drill_watch_close(struct drill_watch *w);
struct drill_holdings drill_watch_read(struct drill_watch *w);

#endif
