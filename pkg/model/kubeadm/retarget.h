/* Makes a kubeadm file one for another release of Kubernetes. */
#ifndef KUBEADM_RETARGET_H
#define KUBEADM_RETARGET_H

#include "kubeadm/kubeadm.h"

/* Returns true if all its kubeadm documents have that API version. */
bool kubeadm_is_in(const struct kubeadm_config *c, enum kubeadm_api api);

/* Changes a kubernetesVersion that is not of the release, such as 1.34 or v1.34.3, with a notice.
 * It then replaces *c, and appends its text to out. A later minor release stays, and so does a
 * template's placeholder. */
int kubeadm_set_release(struct kubeadm_config **c, const char *release, struct buf *out,
			struct strs *notices, struct err *err) MUST_CHECK;

#endif
