#include <stdio.h>
#include <string.h>

#include <jansson.h>

#include "vip/vip.h"
#include "cmd.h"
#include "config_defaults.h"
#include "config_failover.h"
#include "config_reserve.h"
#include "ha/predict.h"
#include "session/session.h"
#include "term/term.h"

struct explain_opts {
	const char *config;
	enum session_output output;
	bool all;
	struct config_size size;
};

static const struct cli_opt opts[] = {
	OPT_STR(struct explain_opts, config, 'c', "config", "FILE",
		"cluster description; '-' reads stdin (default: ./hactl.yaml)"),
	OPT_CHOICE(struct explain_opts, output, 'o', "output", session_outputs,
		   "output format (default: text)"),
	OPT_FLAG(struct explain_opts, all, 0, "all",
		 "list every combination of up to two failures"),
	OPT_INT(struct explain_opts, size.cpus, 0, "cpus", "N",
		"for reserve: the node's CPUs (default: 4)"),
	OPT_STR(struct explain_opts, size.memory, 0, "memory", "SIZE",
		"for reserve: its memory (default: 8Gi)"),
	OPT_STR(struct explain_opts, size.disk, 0, "disk", "SIZE",
		"for reserve: its disk (default: 100Gi)"),
	OPT_END,
};

/* The control-plane nodes of inv and their VRRP timing. */
struct proof {
	const struct inventory *inv;
	struct ha_timing t;
	size_t n;
};

static const char *name_of(const struct proof *p, int node)
{
	return node < 0 ? "no node" : p->inv->nodes[node].name;
}

/* With HAProxy, keepalived checks HAProxy: the VIP stays if an API server stops. */
static bool has_haproxy(const struct proof *p)
{
	return p->inv->load_balancer == INV_LB_HAPROXY;
}

static int holder_after(const struct proof *p, const enum ha_state *states, int holder)
{
	return ha_holder(states, p->n, p->t.preempt ? -1 : holder);
}

static const char *failure(enum ha_state s)
{
	return s == HA_ETCD_DOWN ? "etcd" : s == HA_API_DOWN ? "api" : "node";
}

/* ---- text ---- */

static const char *event_text(const struct proof *p, enum ha_event e)
{
	if (has_haproxy(p) && e == HA_API_STOPS)
		return "HAProxy stops";
	return has_haproxy(p) && e == HA_API_HANGS ? "HAProxy hangs" : ha_event_text(e);
}

/* With HAProxy, only the failure of a whole node's HAProxy moves the VIP. An etcd machine never
 * holds it. */
static bool is_noticed(const struct proof *p, enum ha_event e)
{
	return (!has_haproxy(p) && !p->inv->netcd) || (e != HA_ETCD_STOPS && e != HA_ETCD_HANGS);
}

static void print_settings(const struct proof *p)
{
	const struct ha_timing *t = &p->t;

	printf("VRRP version 3, virtual router ID %d, one advert every %d ms over %s\n",
	       p->inv->vip.virtual_router_id, t->advert_ms,
	       p->inv->vip.unicast ? "unicast" : "multicast");
	printf("the holder asks its %s every %d ms, and gives the VIP up if that fails or is slow "
	       "while another node answers\n",
	       has_haproxy(p) ? "HAProxy" : "API server", HA_LOOK_MS);
	if (has_haproxy(p))
		puts("if an API server or etcd stops, HAProxy sends clients to the others and the "
		     "VIP stays where it is");
	puts(t->preempt ? "the first healthy node in hactl.yaml takes the VIP back" :
			  "the VIP stays on its node while no other node is better");
}

static void print_priorities(const struct proof *p)
{
	puts("\nNODE             PRIORITY");
	for (size_t i = 0; i < p->n; i++)
		printf("%-16s %8d\n", name_of(p, (int)i), ha_priority(p->n, i));
}

/* Returns the outage if the holder is also the etcd leader. If only its etcd fails, the nodes are
 * alike until the election is over. */
static struct ha_outage with_election(enum ha_event e, struct ha_outage o)
{
	bool alike = e == HA_ETCD_STOPS || e == HA_ETCD_HANGS;

	if (o.min_ms < HA_ELECTION_MIN_MS)
		o.min_ms = HA_ELECTION_MIN_MS;
	if (alike)
		o.max_ms += HA_ELECTION_MAX_MS;
	else if (o.max_ms < HA_ELECTION_MAX_MS + HA_SLACK_MS)
		o.max_ms = HA_ELECTION_MAX_MS + HA_SLACK_MS;
	return o;
}

static bool ends(struct ha_outage o)
{
	return o.max_ms != HA_UNTIL_MENDED;
}

static void print_event(const struct proof *p, const char *text, struct ha_outage o)
{
	printf("%-24s %-16s %-16s ", text, name_of(p, 0), name_of(p, o.holder));
	if (!ends(o))
		puts("until a node recovers");
	else if (!o.max_ms)
		puts("none");
	else
		printf("%d to %d ms\n", o.min_ms, o.max_ms);
}

static void print_notes(const struct proof *p)
{
	if (p->n > 1 && !p->t.preempt)
		printf("network restored: if the node was cut off for less than %d s, it may get "
		       "the "
		       "VIP back\n",
		       HA_CUT_OFF_MS / 1000);
	if (has_haproxy(p))
		puts("HAProxy: takes up to 6 s to notice a dead node, a hanging API server or "
		     "etcd; until then, new connections to a dead node wait 0.5 s for the next "
		     "one, and requests to a server that hangs get no answer");
}

static void print_events(const struct proof *p)
{
	const enum ha_state healthy[HA_PEERS_MAX] = { HA_HEALTHY };

	printf("\n%-24s %-16s %-16s %s\n", "EVENT ON THE HOLDER", "VIP BEFORE", "VIP AFTER",
	       "API UNREACHABLE FOR");
	for (enum ha_event e = 0; e < HA_EVENTS; e++) {
		struct ha_outage o = ha_predict(&p->t, e, healthy, p->n, 0);

		if (!is_noticed(p, e))
			continue;
		print_event(p, event_text(p, e), o);
		if (!p->inv->netcd && ha_stops_etcd(e) && ends(o))
			print_event(p, "  if it leads etcd", with_election(e, o));
	}
	print_notes(p);
}

static void print_verdict(const struct proof *p)
{
	const char *advice = inventory_advice(p->inv);

	if (p->n > HA_PROOF_MAX)
		printf("\nCombinations of failures are not checked for more than %d nodes.\n",
		       HA_PROOF_MAX);
	else
		printf("\n"
		       "Checked all %ld combinations of failures: if any node serves, the one "
		       "with the VIP does.\n",
		       ha_prove(p->n, p->t.preempt));
	if (advice)
		printf("%s\n", advice);
}

/* ---- JSON ---- */

static json_t *json_settings(const struct proof *p)
{
	const struct ha_timing *t = &p->t;

	json_t *addresses = json_pack("[s]", p->inv->vip.address);

	if (p->inv->vip.second)
		json_array_append_new(addresses, json_string(p->inv->vip.second));
	return json_pack("{s:o, s:s, s:i, s:i, s:i, s:i, s:b, s:b}", "addresses", addresses,
			 "checked", has_haproxy(p) ? "haproxy" : "apiServer", "vrrpVersion", 3,
			 "virtualRouterID", p->inv->vip.virtual_router_id, "advertIntervalMs",
			 t->advert_ms, "checkIntervalMs", HA_LOOK_MS, "preempt", t->preempt,
			 "unicast", p->inv->vip.unicast);
}

static json_t *json_holder(const struct proof *p, int node)
{
	return node < 0 ? json_null() : json_string(name_of(p, node));
}

static json_t *json_nodes(const struct proof *p)
{
	json_t *list = json_array();

	for (size_t i = 0; i < p->n; i++) {
		int priority = ha_priority(p->n, i);

		json_array_append_new(list,
				      json_pack("{s:s, s:i, s:i, s:i, s:i}", "name",
						name_of(p, (int)i), "priority", priority, "holding",
						p->t.preempt ? priority : HA_PRIORITY_HOLDER,
						"failed", HA_PRIORITY_WORSE, "failedAndHolding",
						HA_PRIORITY_WORSE_HOLDER));
	}
	return list;
}

static json_t *json_ms(struct ha_outage o, int ms)
{
	return ends(o) ? json_integer(ms) : json_null();
}

static json_t *json_event(const struct proof *p, enum ha_event e, int holder)
{
	const enum ha_state healthy[HA_PEERS_MAX] = { HA_HEALTHY };
	struct ha_outage o = ha_predict(&p->t, e, healthy, p->n, holder);
	json_t *one = json_pack("{s:s, s:s, s:o, s:o, s:o}", "event", ha_event_name(e), "holder",
				name_of(p, holder), "then", json_holder(p, o.holder), "minMs",
				json_ms(o, o.min_ms), "maxMs", json_ms(o, o.max_ms));

	if (!p->inv->netcd && ha_stops_etcd(e) && ends(o))
		json_object_set_new(one, "etcdLeaderMaxMs",
				    json_integer(with_election(e, o).max_ms));
	return one;
}

static json_t *json_events(const struct proof *p)
{
	json_t *list = json_array();

	for (size_t i = 0; i < p->n; i++)
		for (enum ha_event e = 0; e < HA_EVENTS; e++)
			if (is_noticed(p, e))
				json_array_append_new(list, json_event(p, e, (int)i));
	return list;
}

/* Adds which node gets the VIP from each holder if node a fails in one way and node b in
 * another. */
static void add_combination(const struct proof *p, size_t a, enum ha_state x, size_t b,
			    enum ha_state y, json_t *list)
{
	enum ha_state states[HA_PEERS_MAX] = { HA_HEALTHY };

	states[a] = x;
	states[b] = y;
	for (size_t i = 0; i < p->n; i++) {
		json_t *failed = json_pack("{s:s}", name_of(p, (int)a), failure(x));

		if (a != b)
			json_object_set_new(failed, name_of(p, (int)b), json_string(failure(y)));
		json_array_append_new(list,
				      json_pack("{s:o, s:s, s:o}", "failed", failed, "holder",
						name_of(p, (int)i), "then",
						json_holder(p, holder_after(p, states, (int)i))));
	}
}

/* Lists all combinations of one or two failures. With HAProxy, a node whose etcd fails is as good
 * as the others. */
static json_t *json_combinations(const struct proof *p)
{
	const enum ha_state mildest = has_haproxy(p) || p->inv->netcd ? HA_API_DOWN : HA_ETCD_DOWN;
	json_t *list = json_array();

	for (size_t a = 0; a < p->n; a++)
		for (enum ha_state x = mildest; x <= HA_NODE_DOWN; x++) {
			add_combination(p, a, x, a, x, list);
			for (size_t b = a + 1; b < p->n; b++)
				for (enum ha_state y = mildest; y <= HA_NODE_DOWN; y++)
					add_combination(p, a, x, b, y, list);
		}
	return list;
}

static void print_json(const struct proof *p)
{
	json_t *o = json_pack("{s:o, s:o, s:o, s:o}", "settings", json_settings(p), "nodes",
			      json_nodes(p), "events", json_events(p), "combinations",
			      json_combinations(p));
	long checked = p->n > HA_PROOF_MAX ? 0 : ha_prove(p->n, p->t.preempt);

	json_object_set_new(o, "combinationsChecked", json_integer(checked));
	json_object_set_new(o, "healthyAlwaysWins",
			    p->n > HA_PROOF_MAX ? json_null() : json_boolean(checked > 0));
	term_print_json(stdout, o);
}

/* ---- --all ---- */

static void print_failed(const struct proof *p, json_t *failed)
{
	auto_buf struct buf text = BUF_INIT;
	const char *node;
	json_t *value;

	json_object_foreach(failed, node, value)
	{
		const char *part = json_string_value(value);

		buf_printf(&text, "%s%s of %s", text.len ? ", " : "",
			   has_haproxy(p) && !strcmp(part, "api") ? "haproxy" : part, node);
	}
	printf("\n%-34s", buf_str(&text));
}

/* Prints the next holder: a row for each combination, and a column for each holder before it. */
static void print_combinations(const struct proof *p)
{
	json_t *list = json_combinations(p);

	printf("\n%-34s", "FAILED");
	for (size_t i = 0; i < p->n; i++)
		printf(" %-10s", name_of(p, (int)i));
	printf("  (holder before)");
	for (size_t i = 0; i < json_array_size(list); i++) {
		const json_t *one = json_array_get(list, i);
		const char *then = json_string_value(json_object_get(one, "then"));

		if (i % p->n == 0)
			print_failed(p, json_object_get(one, "failed"));
		printf(" %-10s", then ? then : name_of(p, -1));
	}
	putchar('\n');
	json_decref(list);
}

/* Skips the advice on the number of nodes, which is part of the verdict. */
static void print_warnings(const struct inventory *inv)
{
	const char *advice = inventory_advice(inv);

	for (size_t i = 0; i < inv->warnings.n; i++)
		if (!advice || !strstr(inv->warnings.v[i], advice))
			term_printf(stderr, "warning: %s\n", inv->warnings.v[i]);
}

static int explain_file(const struct explain_opts *o, typeof(config_explain_failover) *explain,
			struct err *err)
{
	auto_inventory struct inventory inv = { 0 };

	if (o->all)
		return err_set(err, ERR_USAGE, "--all is only for the topic vip");
	if (inventory_load(o->config ? o->config : "hactl.yaml", &inv, err) < 0)
		return -1;
	print_warnings(&inv);
	return explain(&inv, o->output == SESSION_JSON, err);
}

static int run(const void *data, char **operands, struct err *err)
{
	const struct explain_opts *o = data;
	auto_inventory struct inventory inv = { 0 };
	struct proof p = { .inv = &inv };

	if (*operands && !strcmp(*operands, "reserve"))
		return config_explain_reserve(&o->size, o->output == SESSION_JSON, err);
	if (o->size.cpus || o->size.memory || o->size.disk)
		return err_set(err, ERR_USAGE,
			       "--cpus, --memory and --disk are only for the topic reserve");
	if (*operands && !strcmp(*operands, "failover"))
		return explain_file(o, config_explain_failover, err);
	if (*operands && !strcmp(*operands, "defaults"))
		return explain_file(o, config_explain_defaults, err);
	if (*operands && strcmp(*operands, "vip"))
		return err_set(err, ERR_USAGE,
			       "unknown topic '%s'; use vip, failover, reserve or defaults",
			       *operands);
	if (inventory_load(o->config ? o->config : "hactl.yaml", &inv, err) < 0 ||
	    inventory_need_machines(&inv, err) < 0)
		return -1;
	if (!*operands && !o->all && inv.vip.provider == INV_VIP_NONE &&
	    inv.load_balancer == INV_LB_LOCAL) {
		print_warnings(&inv);
		return config_explain_failover(&inv, o->output == SESSION_JSON, err);
	}
	if (inv.vip.kube_vip)
		return err_set(err, ERR_CONFIG,
			       "%s has vip.provider: kube-vip; hactl cannot predict how a VIP that "
			       "it does not manage fails over",
			       inv.path);
	if (inv.vip.provider == INV_VIP_NONE && inv.load_balancer == INV_LB_LOCAL)
		return err_set(err, ERR_CONFIG,
			       "%s has no VIP: each node reaches the API through its own proxy; "
			       "run 'hactl config explain failover'",
			       inv.path);
	if (inv.vip.provider == INV_VIP_NONE)
		return err_set(err, ERR_CONFIG,
			       "%s has vip.provider: none; hactl cannot predict how an external "
			       "load balancer fails over",
			       inv.path);
	print_warnings(&inv);
	p.n = inv.ncontrol_plane;
	p.t = vip_timing(&inv);
	if (o->output == SESSION_JSON) {
		print_json(&p);
		return 0;
	}
	print_settings(&p);
	print_priorities(&p);
	print_events(&p);
	if (o->all)
		print_combinations(&p);
	print_verdict(&p);
	return 0;
}

const struct cli_cmd config_explain = {
	.name = "explain",
	.summary = "show what a failure costs, and what a cluster gets by default",
	.description =
		"vip, the default, prints the VRRP settings and priorities that follow from "
		"hactl.yaml and, "
		"for each failure of the node that holds the VIP, which node takes over and "
		"how long the API is unreachable. Contacts no node.\n\n"
		"With -o json, lists every event for every holder, and every combination of "
		"up to two failures.\n\n"
		"failover prints what the loss of a node costs pods on the others: DNS, the API, "
		"Services, controllers, and the time until its pods are replaced. It computes that "
		"from hactl.yaml and the timers in the kubeadm file, also without a node.\n\n"
		"reserve prints what a node of a given size keeps from its pods with 'reserve: "
		"auto', and why.\n\n"
		"defaults lists the fields that protect a cluster, each with the value that a new "
		"one gets, and why. In JSON, each has field, value, why, and origin: file, default "
		"or left-out. 'hactl diff' also has cluster and never-chosen.",
	.examples = "hactl config explain vip\nhactl config explain failover\n"
		    "hactl config explain reserve --cpus 2 --memory 4Gi",
	.operands = "[vip|failover|reserve|defaults]",
	.max_operands = 1,
	.opts = opts,
	.opts_size = sizeof(struct explain_opts),
	.run = run,
};
