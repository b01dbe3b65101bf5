/* The work of a round that restarts or reboots nodes. */
#ifndef RESTART_RESTART_H
#define RESTART_RESTART_H

#include "round/round.h"

/* Restarts the control plane's pods, or the kubelet of a worker. */
int restart_programs(struct node *n, struct err *err);
/* Reboots the machine and waits until it is back. */
int restart_machine(struct node *n, struct err *err);
/* Fails if hactl runs on one of the targets: it could not finish. Call it before a round of
 * reboots. */
int restart_check_reboot(const struct run *r, struct err *err);

#endif
