/* What each scenario does to its node. */
#include "drill/state.h"

const struct drill_trait drill_traits[DRILL_KINDS] = {
	[DRILL_STOP] = { "stop", "stopping keepalived", .needs_vip = true },
	[DRILL_API] = { "api", "moving the API server's manifest away", .takes_api = true },
	[DRILL_API_CRASH] = { "api-crash", "killing the API server", .takes_api = true },
	[DRILL_API_HANG] = { "api-hang", "freezing the API server", .takes_api = true },
	[DRILL_RESTART] = { "restart", "restarting the API server", .takes_api = true },
	[DRILL_ETCD] = { "etcd", "stopping etcd", .takes_member = true },
	[DRILL_ETCD_HANG] = { "etcd-hang", "freezing etcd", .takes_member = true },
	[DRILL_VRRP] = { "vrrp", "dropping VRRP packets", .needs_vip = true },
	[DRILL_ISOLATE] = { "isolate", "cutting it off the other control-plane nodes",
			    .takes_member = true },
	[DRILL_NETWORK] = { "network", "cutting the node off the network", .takes_member = true,
			    .cuts_off = true, .takes_api = true },
	[DRILL_POWER] = { "power", "cutting its power", .takes_member = true, .cuts_off = true,
			  .takes_api = true, .boots = true },
	[DRILL_REBOOT] = { "reboot", "rebooting it", .takes_member = true, .cuts_off = true,
			   .takes_api = true, .boots = true },
};
