/* Chooses the subnets of a new hactl.yaml. */
#include <string.h>

#include "base/address.h"
#include "inventory/write.h"

#define KUBEADM_SERVICES "10.96.0.0/12"

static const char *const for_pods[] = {
	"10.244.0.0/16",    "10.245.0.0/16",    "172.30.0.0/16",
	"10.240.0.0/13",    "172.24.0.0/13",    "fd00:10:244::/56",
	"fd00:10:245::/56", "fd00:10:246::/48", NULL,
};

static const char *const for_services[] = {
	"10.112.0.0/12", "172.20.0.0/16", "fd00:10:96::/112", "fd00:10:97::/112", NULL,
};

static char *first_address(const char *subnets)
{
	return MUST(strndup(subnets, strcspn(subnets, "/,")));
}

static bool is_free(const char *subnet, const struct strs *addresses, const char *others)
{
	auto_free char *own = first_address(subnet);

	for (size_t i = 0; i < addresses->n; i++)
		if (address_is_within(addresses->v[i], subnet))
			return false;
	for (const char *at = others; at; at = strchr(at + 1, ',')) {
		auto_free char *other = first_address(at + (*at == ','));

		if (address_is_within(other, subnet))
			return false;
	}
	return !address_is_within(own, others);
}

static bool is_six(const struct strs *addresses, const struct inventory_subnets *s)
{
	const char *given = s->services ?: s->pods ?: "";

	for (size_t i = 0; i < addresses->n; i++)
		if (address_same(addresses->v[i], addresses->v[i]))
			return strchr(addresses->v[i], ':');
	return given[strcspn(given, ".:")] == ':';
}

/* Each node gets a /24 or a /64. */
static bool has_room(const char *pods, size_t nodes)
{
	long bits = (strchr(pods, ':') ? 64 : 24) - strtol(strchr(pods, '/') + 1, NULL, 10);

	return nodes <= (size_t)1 << bits;
}

void inventory_choose_subnets(const struct strs *addresses, size_t nodes,
			      struct inventory_subnets *s)
{
	bool six = is_six(addresses, s);

	for (const char *const *c = for_pods; *c && nodes && !s->pods; c++)
		if (!strchr(*c, ':') == !six && has_room(*c, nodes) &&
		    is_free(*c, addresses, s->services))
			s->pods = *c;
	if (!six && is_free(KUBEADM_SERVICES, addresses, s->pods))
		return;
	for (const char *const *c = for_services; *c && !s->services; c++)
		if (!strchr(*c, ':') == !six && is_free(*c, addresses, s->pods))
			s->services = *c;
}
