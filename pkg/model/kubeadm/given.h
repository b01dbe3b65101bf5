/* What a kubeadm file sets that hactl.yaml can set, too. */
#ifndef KUBEADM_GIVEN_H
#define KUBEADM_GIVEN_H

#include "kubeadm/kubeadm.h"
#include "yaml/json.h"

/* Each is NULL if the file has no value. */
struct kubeadm_given {
	const char *cluster_name, *endpoint, *version, *pod_subnet, *service_subnet;
	const char *node_name, *node_address; /* of the first node */
	const char *certificate_period;
	bool has_no_taints; /* that node has "taints: []" */
};

/* c may be NULL. The strings are borrowed from it. */
struct kubeadm_given kubeadm_read_given(const struct kubeadm_config *c);
/* Returns its KubeletConfiguration, or NULL. The caller frees it. */
json_t *kubeadm_read_kubelet(const struct kubeadm_config *c);
bool kubeadm_has_graceful_shutdown(const json_t *kubelet); /* the kubelet's own */

#endif
