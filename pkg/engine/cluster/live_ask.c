#include "cluster/live_ask.h"

#include <string.h>

#include "base/pattern.h"
#include "cluster/serve.h"
#include "tmpl/tmpl.h"
#include "yaml/json.h"

#define FRESH_MS 2000 /* for the facts to count as an answer */
#define OLD_S 60      /* for a Node's own record of its state, with room for wrong clocks */

/* ---- units of systemd ---- */

static const char *unit_of(enum live what)
{
	switch (what) {
	case LIVE_KEEPALIVED: return "keepalived";
	case LIVE_HAPROXY: return "haproxy";
	case LIVE_PROXY: return "hactl-proxy";
	default: return "kubelet";
	}
}

/* A kubelet that keeps crashing is active for a moment each time, which only the script sees. */
static bool facts_answer(const struct node *n, enum live what)
{
	return !n->stale && clock_ms() - n->facts.asked_ms < FRESH_MS &&
	       !(what == LIVE_KUBELET && strstr(buf_str(&n->facts.units), "kubelet_restarted"));
}

static int read_unit(const struct node *n, const char *unit, struct remote_result *res,
		     struct err *err)
{
	const struct remote_var vars[] = { { "unit", unit }, { NULL, NULL } };
	const struct remote_cmd cmd = { .script = tmpl_text("unit-state.sh"),
					.name = "unit-state.sh",
					.vars = vars };

	if (!n->remote)
		return err_set(err, ERR_CONNECT, "the node is unreachable");
	return remote_check(n->remote, &cmd, res, err);
}

static enum live_answer judge_unit(const char *lines, enum live what, struct err *why)
{
	auto_free char *key = buf_text("%s_active=", unit_of(what));
	const char *at = strstr(lines, key) ? strstr(lines, key) + strlen(key) : "";
	auto_free char *state = MUST(strndup(at, strcspn(at, "\n")));
	bool is_stopped = pattern_matches("@(inactive|failed)", state, 0);

	if (!strcmp(state, "active") || (what == LIVE_KUBELET_STARTED && *state && !is_stopped))
		return LIVE_GOOD;
	err_set(why, ERR_UNHEALTHY, "%s is %.20s", unit_of(what), *state ? state : "unknown");
	if (!*state)
		return LIVE_HOPELESS;
	return is_stopped && what != LIVE_KUBELET ? LIVE_FINAL : LIVE_BAD;
}

static enum live_answer ask_unit(const struct node *n, enum live what, bool is_first,
				 struct err *why)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	if (is_first && facts_answer(n, what))
		return judge_unit(buf_str(&n->facts.units), what, why);
	if (read_unit(n, unit_of(what), &res, why) < 0)
		return LIVE_HOPELESS; /* the step connects again */
	return judge_unit(buf_str(&res.out), what, why);
}

/* ---- Nodes ---- */

/* Its kubelet or a controller manager has written the time, so the slower clock counts. */
static bool is_old(const struct run *r, const char *name, const char *since)
{
	const struct node *n = run_node(r, name), *seed = r->now->seed;
	int64_t own_ms = n ? n->facts.clock_early_ms : 0,
		seed_ms = seed ? seed->facts.clock_early_ms : 0;
	time_t now = time(NULL) + (own_ms < seed_ms ? own_ms : seed_ms) / 1000;
	char limit[CLOCK_TEXT];

	return *since && strcmp(since, clock_date(now - OLD_S, limit)) < 0;
}

enum live_answer live_judge_node(const struct run *r, const json_t *unready, const char *name)
{
	const char *why = kube_why_unready(unready, name);
	const struct node *n = run_node(r, name);

	if (!why)
		return LIVE_GOOD;
	if (n && n->facts.cni && !*n->facts.cni && !inventory_has_plugin(r->inv) &&
	    strstr(why, "NetworkReady=false"))
		return LIVE_FINAL;
	return is_old(r, name, kube_unready_since(unready, name)) ? LIVE_OLD : LIVE_BAD;
}

/* The cost of the first answer does not grow with the cluster. */
static json_t *read_node(const struct node *n, bool is_first, struct err *why)
{
	auto_err struct err ignored = ERR_INIT;
	auto_json json_t *unready = json_object();

	if (is_first && n->run->now->api && cluster_lists(n) && !cluster_has_just_listed(n->run) &&
	    kube_read_readiness(n->run->now->api, n->name, unready, &ignored) == 0)
		return TAKE(unready);
	return live_list_unready(n->run, why);
}

static enum live_answer ask_node(const struct node *n, bool is_first, struct err *why)
{
	auto_json json_t *unready = read_node(n, is_first, why);

	if (!unready)
		return n->run->now->api ? LIVE_NONE : LIVE_HOPELESS;
	if (!cluster_lists(n)) {
		err_set(why, ERR_UNHEALTHY, "the node is not in the cluster");
		return LIVE_FINAL;
	}
	if (kube_why_unready(unready, n->name))
		err_set(why, ERR_UNHEALTHY, "%s", kube_why_unready(unready, n->name));
	return live_judge_node(n->run, unready, n->name);
}

/* ---- the control plane ---- */

static enum live_answer ask_api(const struct node *n, struct err *why)
{
	if (n->address)
		return cluster_check_api(n, why) == 0 ? LIVE_GOOD : LIVE_BAD;
	err_set(why, ERR_CONNECT, "unreachable");
	return LIVE_FINAL;
}

static enum live_answer ask_member(const struct node *n, struct err *why)
{
	int runs = cluster_ask_member((struct node *)n, why);

	return runs > 0 ? LIVE_GOOD : !runs ? LIVE_BAD : n->remote ? LIVE_NONE : LIVE_HOPELESS;
}

enum live_answer live_ask_once(const struct node *n, enum live what, bool is_first, struct err *why)
{
	err_clear(why);
	switch (what) {
	case LIVE_READY: return ask_node(n, is_first, why);
	case LIVE_API: return ask_api(n, why);
	case LIVE_MEMBER: return ask_member(n, why);
	default: return ask_unit(n, what, is_first, why);
	}
}
