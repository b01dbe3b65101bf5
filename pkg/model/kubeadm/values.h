/* Private to this module. */
#ifndef KUBEADM_VALUES_H
#define KUBEADM_VALUES_H

#include "kubeadm/config.h"

#define KUBEADM_HOST_BITS_MIN 4
#define KUBEADM_SERVICE_BITS_MAX 20

struct kubeadm_subnet {
	int bits, prefix; /* bits is 32 or 128 */
};

/* Returns 1, 2 for one of each IP family, or 0 if kubeadm refuses the text. */
size_t kubeadm_read_subnets(const char *text, struct kubeadm_subnet out[2]);

/* Reports a scalar that breaks a rule. name is that of its field. */
void kubeadm_check_value(const struct kubeadm_config *c, enum kubeadm_rule rule,
			 const struct yaml_node *n, const char *name, enum kubeadm_weight at_most);

#endif
