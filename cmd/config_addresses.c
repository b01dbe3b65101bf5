#include "config_addresses.h"

#include <stdio.h>
#include <string.h>

#include "base/address.h"
#include "cluster/cluster.h"
#include "kubeadm/given.h"
#include "run/connect.h"

int config_resolve_nodes(struct run *run, bool is_for_use, struct err *err)
{
	auto_strs struct strs unknown = STRS_INIT;

	for (struct node *n = run->nodes; n < run->nodes + run->n; n++) {
		if (n->address || node_resolve(n, err) == 0)
			continue;
		if (is_for_use || err->kind != ERR_CONNECT)
			return err_wrap(err, "%s", n->name);
		err_clear(err);
		strs_add(&unknown, n->inv->address);
	}
	auto_free char *names = strs_join(&unknown, ", ");

	if (unknown.n)
		fprintf(stderr,
			"hactl: note: cannot resolve %s, so the files have placeholders; check the "
			"names, or use IP addresses\n",
			names);
	return 0;
}

/* Placeholders are from ranges for tests and examples. The caller frees it. */
static char *imagine_address(const struct run *run, size_t i)
{
	const char *own = run->nodes[i].inv->address, *services = run_plane(run)->service_subnet;
	const char *advertised = i ? NULL : kubeadm_read_given(run->documents).node_address;

	if (address_same(own, own))
		return strs_copy(own);
	if (advertised)
		return strs_copy(advertised);
	if (services[strcspn(services, ".:")] == ':')
		return buf_text("2001:db8::%zx", i + 1);
	return buf_text("198.19.%zu.%zu", i / 250, i % 250 + 1);
}

void config_fill_addresses(struct run *run)
{
	for (size_t i = 0; i < run->n; i++)
		if (!run->nodes[i].address)
			run->nodes[i].address = imagine_address(run, i);
}
