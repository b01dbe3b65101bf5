/* What a ClusterConfiguration sets for CoreDNS and kube-proxy. c may be NULL. */
#ifndef KUBEADM_ADDONS_H
#define KUBEADM_ADDONS_H

#include "kubeadm/kubeadm.h"

/* addon is "dns" or "proxy". */
bool kubeadm_disables(const struct kubeadm_config *c, const char *addon);
/* Returns whether skipPhases of the InitConfiguration has it. */
bool kubeadm_skips(const struct kubeadm_config *c, const char *addon);
bool kubeadm_omits(const struct kubeadm_config *c, const char *addon); /* in either way */

/* Returns whether kubeadm gives CoreDNS this image, by default or with this configuration. version
 * is the newest release that may have done so; with NULL, only tags that hactl knows count. */
bool kubeadm_writes_dns_image(const struct kubeadm_config *c, const char *version,
			      const char *image);

#endif
