/* The settings of 'failover' that need more than a restart: an order, or a test from pods. */
#include <string.h>

#include "cluster/cluster.h"
#include "cluster/problem.h"
#include "kubeadm/kubeadm.h"
#include "kubeadm/releases.h"
#include "proxy/service.h"
#include "settings/parts.h"
#include "steps/timers.h"
#include "verify/verify.h"

#define GRACE "controllerManager/extraArgs/node-monitor-grace-period"
#define PERIOD "controllerManager/extraArgs/node-monitor-period"
#define RECONCILER "apiServer/extraArgs/endpoint-reconciler-type"
#define USUAL_LEASE_S 40
#define PODS_MS 20000

/* ---- heartbeats ---- */

static long long lease_s(const json_t *settings)
{
	return json_integer_value(json_object_get(settings, STEPS_LEASE)) ?: USUAL_LEASE_S;
}

static long long grace_s(const json_t *settings)
{
	long long ns;

	if (kubeadm_duration(kube_text(settings, GRACE), &ns) < 0)
		return releases_node_grace_s(kube_text(settings, "kubernetesVersion"));
	return ns / 1000000000;
}

static bool is_under_way(const struct settings *s, const char *key)
{
	return !plane_agree(s->read.has, s->target, key) || strs_has(&s->pending, key);
}

void settings_order_timers(struct settings *s)
{
	if (grace_s(s->target) < grace_s(s->read.has) && is_under_way(s, STEPS_LEASE)) {
		s->held = GRACE;
		plane_copy(s->target, s->read.has, PERIOD);
	} else if (lease_s(s->target) > lease_s(s->read.has) && is_under_way(s, GRACE)) {
		s->held = STEPS_LEASE;
	}
	if (s->held)
		plane_copy(s->target, s->read.has, s->held);
}

void settings_take_timers(const struct node *n, const char *text)
{
	const char *held = n->run->settings->held;
	auto_free char *wanted = steps_render_timers(n->run->inv);

	if (held && !strcmp(held, STEPS_LEASE))
		return;
	json_object_set_new(settings_of(n)->runs, SETTINGS_TIMERS, json_string(text));
	json_object_set_new(settings_of(n)->new, SETTINGS_TIMERS, json_string(wanted));
}

/* ---- the Service kubernetes ---- */

static bool turns_on(const struct run *r)
{
	return r->inv->failover.local_api && is_under_way(r->settings, RECONCILER);
}

int settings_check_policies(struct run *r, struct err *err)
{
	const struct settings *s = r->settings;
	auto_strs struct strs found = STRS_INIT;
	struct proxy_service service;

	if (r->opt.ignores_policies || settings_is_trial(r) ||
	    plane_agree(s->read.has, s->target, RECONCILER))
		return 0;
	if (proxy_compare_service(r, r->now->api, &service, err) < 0)
		return -1;
	if (service.is_on == r->inv->failover.local_api)
		return 0;
	if (proxy_list_policies(r, service.is_on, &found, err) < 0)
		return -1;
	for (size_t i = 0; i < found.n; i++)
		PROBLEM(&r->all, "policy-may-block-api",
			"%s may block the API once the Service kubernetes leads to %s\n"
			"allow that destination in the policy; if it does, use "
			"--ignore-network-policies",
			found.v[i],
			service.is_on ? "the API servers" : inventory_inside(r->inv).text);
	return 0;
}

/* An interrupted run has passed this test if it has added the proxies. */
static int try_proxies(struct run *r, struct err *err)
{
	struct proxy_service service;

	if (proxy_compare_service(r, r->now->api, &service, err) < 0)
		return -1;
	if (service.is_on || verify_api(r, inventory_inside(r->inv).text, PODS_MS, err) == 0)
		return 0;
	return err_wrap(err, "cannot turn on failover.localAPI");
}

int settings_begin_service(struct run *r, struct err *err)
{
	if (!turns_on(r))
		return 0;
	return run_live(r, try_proxies, err) < 0 ? -1 : proxy_begin_service(r, err);
}

static int end_service(struct run *r, struct err *err)
{
	if (proxy_apply_service(r, err) < 0)
		return -1;
	if (verify_api(r, NULL, PODS_MS, err) == 0)
		return 0;
	if (err->kind == ERR_UNHEALTHY)
		r->settings->has_broken = true;
	return -1;
}

int settings_end_service(struct run *r, struct err *err)
{
	return turns_on(r) ? run_live(r, end_service, err) : 0;
}

int settings_drop_service(struct run *r, struct err *err)
{
	return run_live(r, proxy_apply_service, err);
}
