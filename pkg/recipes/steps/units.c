#include "steps/units.h"

#include "groups/groups.h"
#include "members/members.h"
#include "proxy/proxy.h"
#include "steps/timers.h"
#include "units/maintenance.h"
#include "units/shutdown.h"
#include "vip/vip.h"

static const struct unit no_proxy = {
	.paths = "/etc/systemd/system/*.service.d/*hactl-no-proxy.*",
	.removal = "remove_ours",
	.goes_last = true,
};

/* In the order of their removal. */
static const struct unit *const units[] = {
	&maintenance_unit,   &shutdown_unit,        &groups_kubelet_unit,
	&groups_unit,        &vip_haproxy_unit,     &vip_keepalived_unit,
	&no_proxy,           &steps_timers_unit,    &proxy_unit,
	&members_proxy_unit, &members_kubelet_unit, &members_move_unit,
};

static int apply_all(struct node *n, struct err *err)
{
	if (n->inv->is_etcd)
		return unit_apply(n, &maintenance_unit, err) < 0 ?
			       -1 :
			       unit_apply(n, &shutdown_unit, err);
	for (size_t i = 0; i < countof(units); i++)
		if (units[i]->field && unit_apply(n, units[i], err) < 0)
			return -1;
	return 0;
}

static bool is_member(const struct node *n)
{
	return n->target && n->remote && !n->skipped &&
	       (n->would_join || n->is_new || n->facts.has_kubelet_conf || members_is_ours(n));
}

int units_apply(struct run *r, struct err *err)
{
	return run_each_machine(r, is_member, 0, apply_all, err) < 0 ? -1 :
								       maintenance_finish(r, err);
}

void units_list_lags(const struct node *n, bool only_wanted, struct strs *out)
{
	for (size_t i = 0; i < countof(units); i++) {
		const struct unit *u = units[i];
		bool counts = u->field && (!only_wanted || u->is_wanted(n));
		auto_free char *lag = counts ? unit_describe_lag(n, u) : nullptr;

		if (lag) {
			strs_add(out, u->field);
			strs_add(out, lag);
		}
	}
}

char *units_list_paths(void)
{
	struct buf paths = BUF_INIT;

	for (size_t i = 0; i < countof(units); i++)
		if (!units[i]->removal)
			buf_printf(&paths, " %s", units[i]->paths);
	return buf_detach(&paths);
}

static void add_function(struct buf *out, const char *name, bool goes_last)
{
	buf_printf(out, "%s() {\n", name);
	for (size_t i = 0; i < countof(units); i++)
		if (units[i]->goes_last == goes_last) {
			buf_puts(out, "\t");
			unit_add_removal(units[i], out);
			buf_puts(out, " || return\n");
		}
	buf_puts(out, "}\n");
}

void units_add_removals(struct buf *out)
{
	add_function(out, "remove_first", false);
	add_function(out, "remove_last", true);
}
