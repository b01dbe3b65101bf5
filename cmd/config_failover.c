/* hactl config explain failover: computes from Kubernetes' timers what a dead node costs pods. */
#include "config_failover.h"

#include <string.h>
#include <sys/param.h>

#include "base/file.h"
#include "ha/ha.h"
#include "kubeadm/releases.h"
#include "plane/settings.h"
#include "proxy/proxy.h"
#include "apply/judge.h"
#include "steps/timers.h"
#include "term/term.h"

#define MAX_FILE (4 << 20)
#define MANAGER "controllerManager/extraArgs/"
/* As in templates/proxy: three failed checks, or TCP keep-alive, end a dead server's connections.
 */
#define FALL_MS (3 * 500 + 2 * 100)
#define KEEP_ALIVE_MS 5000

enum timer { NODE_LEASE, GRACE, PERIOD, LEASE, RETRY, TOLERATION, TIMERS };

static const struct {
	const char *key;
	const char *unit; /* of a plain number; "" for a duration */
	int default_s;
} timers[TIMERS] = {
	[NODE_LEASE] = { "kubelet/nodeLeaseDurationSeconds", "s", 40 },
	[GRACE] = { MANAGER "node-monitor-grace-period", "", 0 }, /* by the release */
	[PERIOD] = { MANAGER "node-monitor-period", "", 5 },
	[LEASE] = { MANAGER "leader-elect-lease-duration", "", 15 },
	[RETRY] = { MANAGER "leader-elect-retry-period", "", 2 },
	[TOLERATION] = { "apiServer/extraArgs/default-unreachable-toleration-seconds", "s", 300 },
};

enum effect { DNS, API, WATCH, SERVICE, CONTROLLERS, REPLACEMENT, EFFECTS };

static const struct {
	const char *name, *text, *setting;
} effects[EFFECTS] = {
	{ "dns", "some DNS lookups fail", "failover.localDNS" },
	{ "api", "some new API connections fail", "failover.localAPI" },
	{ "watch", "open API connections hang", "failover.localAPI" },
	{ "service", "Services lead to its pods", "failover.nodeTimeout" },
	{ "controllers", "controllers do nothing", "leader-elect-lease-duration" },
	{ "replacement", "its pods are not replaced", "failover.evictAfter" },
};

struct span {
	long long min_ms, max_ms;
};
static const struct span endless = { -1, -1 };

struct forecast {
	long long ms[TIMERS];
	bool is_users[TIMERS]; /* the kubeadm file has it */
	int check_ms;          /* between a proxy's checks */
	bool has_local_dns, has_local_api, is_hosted, survives;
	struct span worker[EFFECTS], leader[EFFECTS];
};

/* ---- the settings ---- */

static int read_settings(const char *path, const struct render_failover *fields, json_t *settings,
			 struct err *err)
{
	auto_wipe struct buf text = BUF_INIT;

	if (file_read(path, MAX_FILE, &text, err) < 0)
		return err->kind = ERR_CONFIG, -1;
	auto_kubeadm struct kubeadm_config *valid = kubeadm_load(path, buf_str(&text), text.len,
								 err);

	if (!valid || render_check_failover(valid, fields, err) < 0 ||
	    plane_read_doc(settings, PLANE_CLUSTER, path, &text, err) < 0)
		return -1;
	return plane_read_doc(settings, PLANE_KUBELET, path, &text, err);
}

/* Leaves *ms alone if the timer is not set. For the kubelet, 0 means that. */
static int read_timer(const json_t *settings, enum timer t, long long *ms, struct err *err)
{
	const json_t *value = json_object_get(settings, timers[t].key);
	auto_free char *number = buf_text("%lld", (long long)json_integer_value(value));
	auto_free char *text = buf_text("%s%s", json_string_value(value) ?: number, timers[t].unit);
	auto_free char *name = plane_show_key(timers[t].key);
	long long ns;

	if (!json_is_string(value) && !json_integer_value(value))
		return 0;
	if (kubeadm_duration(text, &ns) < 0 || ns < 0)
		return err_set(err, ERR_CONFIG, "%s is not valid; use %s", name,
			       *timers[t].unit ? "a number of seconds" : "a duration such as 50s");
	*ms = ns / 1000000;
	return 0;
}

static bool has_local_dns(const struct inventory *inv)
{
	auto_verdict struct verdict v = { 0 };

	apply_judge_alone(inv, &v);
	if (inv->failover.local_dns != INV_ON)
		return false;
	if (v.dns_doubt)
		fprintf(stderr, "warning: failover.localDNS: %s\n", v.dns_doubt);
	return !v.dns_doubt;
}

static int read_files(const struct inventory *inv, struct forecast *f, struct err *err)
{
	auto_json json_t *settings = MUST(json_object());
	const struct render_failover fields = steps_failover(inv);
	const int from_fields_s[TIMERS] = {
		[NODE_LEASE] = render_lease_s(fields.node_timeout_s),
		[GRACE] = fields.node_timeout_s,
		[PERIOD] = fields.node_timeout_s ? 1 : 0,
		[TOLERATION] = fields.evict_after_s,
	};

	if (inv->kubeadm.config && read_settings(inv->kubeadm.config, &fields, settings, err) < 0)
		return -1;
	int grace_s = releases_node_grace_s(inv->kubernetes_version ?:
						    json_find_text(settings, "kubernetesVersion"));

	for (enum timer t = 0; t < TIMERS; t++) {
		f->ms[t] = 1000LL * (from_fields_s[t]   ?:
					     t == GRACE ? grace_s :
							  timers[t].default_s);
		f->is_users[t] = json_object_get(settings, timers[t].key);
		if (read_timer(settings, t, &f->ms[t], err) < 0)
			return err_wrap(err, "%s", inv->kubeadm.config);
	}
	f->has_local_dns = has_local_dns(inv);
	f->has_local_api = fields.local_api;
	f->check_ms = 1000 * proxy_interval_s(inv);
	f->is_hosted = inv->hosted.config;
	f->survives = inv->netcd || json_object_get(settings, "etcd/external/endpoints") ?
			      inv->ncontrol_plane > 1 :
			      ha_survives((int)inv->ncontrol_plane) > 0;
	return 0;
}

/* ---- the model ---- */

/* Sets what follows from the time until the node is NotReady. */
static void set_not_ready(const struct forecast *f, struct span *s, long long min, long long max)
{
	s[SERVICE] = s[DNS] = (struct span){ min, max };
	s[REPLACEMENT] = (struct span){ min + f->ms[TOLERATION], max + f->ms[TOLERATION] };
}

static void predict(struct forecast *f)
{
	const long long *ms = f->ms;
	/* a candidate asks after up to 2.2 periods: to see the last renewal, and to take over */
	const struct span idle = { MAX(ms[LEASE] - ms[RETRY], 0), ms[LEASE] + ms[RETRY] * 44 / 10 };

	/* a kubelet renews its lease after a quarter of it */
	set_not_ready(f, f->worker, MAX(ms[GRACE] - ms[NODE_LEASE] / 4, 0),
		      ms[GRACE] + 2 * ms[PERIOD]);
	/* a new leader starts the grace period again */
	set_not_ready(f, f->leader, idle.min_ms + ms[GRACE], idle.max_ms + ms[GRACE] + ms[PERIOD]);
	f->leader[CONTROLLERS] = idle;
	/* a server's lease of 15 s is checked every 10 s, and an election in etcd renews it */
	f->leader[API] = (struct span){ 5000, 28000 };
	/* client-go sends a ping after 30 s of silence, and waits 15 s */
	f->leader[WATCH] = (struct span){ 15000, 45000 };
	if (f->has_local_api) {
		f->leader[API] = (struct span){ 0, 0 };
		f->leader[WATCH] = (struct span){ FALL_MS,
						  MIN(f->check_ms + FALL_MS, KEEP_ALIVE_MS) };
	}
	for (enum effect e = 0; e < EFFECTS && !f->survives; e++)
		f->leader[e] = endless;
	if (f->has_local_dns)
		f->worker[DNS] = f->leader[DNS] = (struct span){ 0, 0 };
}

/* ---- output ---- */

static const char *option_of(enum timer t)
{
	return strrchr(timers[t].key, '/') + 1;
}

/* Returns kubeadm's option where the field would not help, or NULL if nothing does. */
static const char *setting_of(const struct forecast *f, enum effect e)
{
	if (e == SERVICE && (f->is_users[GRACE] || f->is_hosted))
		return option_of(GRACE);
	if (e == REPLACEMENT && f->is_users[TOLERATION])
		return option_of(TOLERATION);
	return f->is_hosted && (e == API || e == WATCH) ? NULL : effects[e].setting;
}

static void print_span(struct span s)
{
	auto_free char *range = buf_text("%lld to %lld s", s.min_ms / 1000,
					 (s.max_ms + 999) / 1000);

	printf("%-16s ", s.max_ms < 0 ? "until it returns" : s.max_ms ? range : "none");
}

static void print_text(const struct forecast *f)
{
	printf("%-30s %-16s %sSETTING\n", "WHEN A NODE LOSES POWER", "WORKER",
	       f->is_hosted ? "" : "CONTROL PLANE    ");
	for (enum effect e = 0; e < EFFECTS; e++) {
		printf("%-30s ", effects[e].text);
		print_span(f->worker[e]);
		if (!f->is_hosted)
			print_span(f->leader[e]);
		puts(setting_of(f, e) ?: "-");
	}
	printf("\nfailover.localDNS: %s\n", f->has_local_dns ? "true" : "not in effect");
	if (!f->is_hosted)
		printf("failover.localAPI: %s\n", f->has_local_api ? "true" : "false");
	for (enum timer t = 0; t < TIMERS; t++) {
		auto_free char *name = plane_show_key(timers[t].key);

		printf("%s: %.10g s\n", name, (double)f->ms[t] / 1000);
	}
	puts("\nThe times are computed, for pods on the other nodes. The node has a pod of "
	     "CoreDNS.");
	puts(f->is_hosted ? "The loss of a node of the management cluster is not computed." :
			    "The control-plane node also leads the controllers.");
	if (f->has_local_api && f->survives)
		printf("The proxies notice a dead API server within %.1f s. Until then, some new "
		       "connections wait 0.5 s.\n",
		       (f->check_ms + FALL_MS) / 1000.0);
	puts("Pods of StatefulSets wait until their node returns or is removed.");
}

static json_t *json_span(struct span s)
{
	if (s.max_ms < 0)
		return json_pack("{s:n, s:n}", "minMs", "maxMs");
	return json_pack("{s:I, s:I}", "minMs", s.min_ms, "maxMs", s.max_ms);
}

static void print_json(const struct forecast *f)
{
	json_t *ms = json_object(), *list = json_array();

	for (enum timer t = 0; t < TIMERS; t++)
		json_object_set_new(ms, option_of(t), json_integer(f->ms[t]));
	for (enum effect e = 0; e < EFFECTS; e++)
		json_array_append_new(list,
				      json_pack("{s:s, s:o, s:o?, s:s?}", "name", effects[e].name,
						"worker", json_span(f->worker[e]), "controlPlane",
						f->is_hosted ? NULL : json_span(f->leader[e]),
						"setting", setting_of(f, e)));
	term_print_json(stdout,
			json_pack("{s:b, s:b, s:o, s:o}", "localDNS", f->has_local_dns, "localAPI",
				  f->has_local_api, "timersMs", ms, "effects", list));
}

int config_explain_failover(const struct inventory *inv, bool as_json, struct err *err)
{
	struct forecast f = { 0 };

	if (read_files(inv, &f, err) < 0)
		return -1;
	predict(&f);
	if (as_json)
		print_json(&f);
	else
		print_text(&f);
	return 0;
}
