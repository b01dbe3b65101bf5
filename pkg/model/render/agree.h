/* Finds the places of a setting that contradict each other, hactl.yaml or the machines. */
#ifndef RENDER_AGREE_H
#define RENDER_AGREE_H

#include "render/site.h"

/* Lists them for a new cluster, each with its position. c may be NULL. Without a site, it lists
 * only those that no hactl.yaml can resolve. */
void agree_check(const struct kubeadm_config *c, const struct site *site, struct strs *errors);

#endif
