/* Turns the settings that 'failover' has given a cluster back into its fields. */
#include <string.h>

#include "adopt/parts.h"
#include "kube/client.h"
#include "steps/timers.h"

#define RECONCILER "apiServer/extraArgs/endpoint-reconciler-type"
#define NOT_READY "apiServer/extraArgs/default-not-ready-toleration-seconds"
#define UNREACHABLE "apiServer/extraArgs/default-unreachable-toleration-seconds"
#define GRACE "controllerManager/extraArgs/node-monitor-grace-period"
#define PERIOD "controllerManager/extraArgs/node-monitor-period"

/* Removes an option if it has this value. */
static bool take(json_t *settings, const char *key, const char *value)
{
	return !strcmp(kube_text(settings, key), value) && json_object_del(settings, key) == 0;
}

/* Adds a field, unless hactl.yaml would refuse its value. */
static bool add_seconds(struct adopt *a, const char *name, long seconds)
{
	auto_free char *line = buf_text("  %s: %lds\n", name, seconds);
	auto_inventory struct inventory inv = { 0 };
	auto_err struct err ignored = ERR_INIT;
	auto_buf struct buf text = BUF_INIT;

	adopt_describe_nodes(a, &text);
	buf_printf(&text, "failover:\n%s", line);
	if (inventory_parse(ADOPT_INVENTORY, buf_str(&text), text.len, &inv, &ignored) < 0)
		return false;
	buf_puts(&a->failover, line);
	return true;
}

static void take_timeout(struct adopt *a, json_t *settings)
{
	long ms;

	if (inventory_duration_ms(kube_text(settings, GRACE), &ms) < 0 ||
	    !add_seconds(a, "nodeTimeout", ms / 1000))
		return;
	auto_free char *grace = buf_text("%lds", ms / 1000);

	take(settings, GRACE, grace);
	take(settings, PERIOD, "1s");
	if (json_integer_value(json_object_get(settings, STEPS_LEASE)) ==
	    render_lease_s((int)(ms / 1000)))
		json_object_del(settings, STEPS_LEASE);
}

static void take_eviction(struct adopt *a, json_t *settings)
{
	long seconds = strtol(kube_text(settings, UNREACHABLE), NULL, 10);
	auto_free char *value = buf_text("%ld", seconds);

	if (!*kube_text(settings, NOT_READY) || !add_seconds(a, "evictAfter", seconds))
		return;
	take(settings, UNREACHABLE, value);
	take(settings, NOT_READY, value);
}

void adopt_take_failover(const struct run *r, json_t *settings)
{
	struct adopt *a = r->data;

	if (a->has_proxies && take(settings, RECONCILER, "none"))
		buf_puts(&a->failover, "  localAPI: true\n");
	if (r->now->seed->facts.has_timers)
		take_timeout(a, settings);
	if (a->has_proxies)
		take_eviction(a, settings);
}
