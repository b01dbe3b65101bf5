/* Lists the differences in charts, and in the DaemonSets that hactl adds by itself. */
#include "addons/addons.h"
#include "addons/dns.h"
#include "addons/policies.h"
#include "settings/parts.h"

static int list_charts(struct settings_report *out, struct run *r, struct err *err)
{
	auto_strs struct strs fields = STRS_INIT, texts = STRS_INIT;

	if (addons_compare_charts(r, &(struct addons_lags){ &fields, &texts, &out->uncompared },
				  err) < 0)
		return -1;
	for (size_t i = 0; i < fields.n; i++)
		settings_list_lag(out, fields.v[i], texts.v[i]);
	return 0;
}

int settings_list_addons(struct settings_report *out, struct run *r, struct err *err)
{
	struct addons_dns dns;
	const char *lag;

	if (addons_compare_dns(r, r->now->api, &dns, err) < 0 ||
	    addons_compare_policies(r, &lag, err) < 0)
		return -1;
	if (dns.obstacle)
		strs_printf(&out->uncompared, "failover.localDNS: %s", dns.obstacle);
	if (dns.lag)
		settings_list_switch(out, "failover.localDNS", dns.lag, dns.is_on,
				     r->inv->failover.local_dns != INV_OFF);
	if (lag)
		settings_list_switch(out, ADDONS_POLICIES, lag, r->inv->plugin.policies == INV_OFF,
				     r->inv->plugin.policies != INV_OFF);
	return list_charts(out, r, err);
}
