/* failover.nodeTimeout on the side of the kubelets. */
#ifndef STEPS_TIMERS_H
#define STEPS_TIMERS_H

#include "cluster/unit.h"
#include "render/render.h"
#include "yaml/json.h"

#define STEPS_LEASE "kubelet/nodeLeaseDurationSeconds"
/* Has the timers of the kubelet's HTTP/2 client. Unless it is empty, it also shows that the lease's
 * duration is from hactl. */
#define STEPS_TIMERS "/etc/systemd/system/kubelet.service.d/20-hactl-timers.conf"
extern const struct unit steps_timers_unit;

struct render_failover steps_failover(const struct inventory *inv);
/* Returns the text of STEPS_TIMERS; "" without nodeTimeout. The caller frees it. */
char *steps_render_timers(const struct inventory *inv);
/* Gives it to the nodes that are about to join. pkg/operations/settings changes it on the others.
 */
int steps_timers(struct run *r, struct err *err);
/* If the user's file has no KubeletConfiguration, reduces the wanted one to the lease. The cluster
 * then keeps its other settings. */
void steps_want_lease(const struct run *r, json_t *wanted);

#endif
