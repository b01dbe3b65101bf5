/* Names and tables of the API versions. */
#include <string.h>

#include "kubeadm/table.h"

static const struct kubeadm_table *const tables[] = {
	&kubeadm_v1beta1, &kubeadm_v1beta2, &kubeadm_v1beta3, &kubeadm_v1beta4, &kubeadm_v1,
};

#define NTABLES countof(tables)

const struct kubeadm_table *kubeadm_table(enum kubeadm_api api)
{
	for (size_t i = 0; i < NTABLES; i++)
		if (tables[i]->api == api)
			return tables[i];
	return NULL;
}

enum kubeadm_api kubeadm_api_by_name(const char *name)
{
	for (size_t i = 0; i < NTABLES; i++)
		if (!strcmp(tables[i]->name, name))
			return tables[i]->api;
	return strcmp(name, "v1alpha3") ? KUBEADM_NONE : KUBEADM_V1ALPHA3;
}

const char *kubeadm_api_name(enum kubeadm_api api)
{
	const struct kubeadm_table *table = kubeadm_table(api);

	return table ? table->name : api == KUBEADM_V1ALPHA3 ? "v1alpha3" : "no version";
}
