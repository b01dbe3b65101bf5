/* Network policies see the address behind a Service, so other endpoints can break them. */
#include <string.h>

#include "base/address.h"
#include "cluster/cluster.h"
#include "kube/policy.h"
#include "proxy/proxy.h"
#include "proxy/service.h"
#include "yaml/json.h"

#define MAX_NAMES 1000

struct side {
	struct strs hosts;
	int port;
};

struct search {
	const struct side *before, *after;
	struct strs *found;
};

/* ---- Kubernetes' own ---- */

static bool is_in(const char *host, const json_t *cidr)
{
	return address_is_within(host, json_string_value(cidr));
}

static bool has_host(const json_t *peer, const char *host)
{
	const json_t *except;

	JSON_EACH(except, json_find(peer, "ipBlock.except"))
		if (is_in(host, except))
			return false;
	return is_in(host, json_find(peer, "ipBlock.cidr"));
}

static bool has_port(const json_t *entry, int port)
{
	const json_t *first = json_find(entry, "port"),
		     *last = json_find(entry, "endPort") ?: first;
	const char *protocol = kube_text(entry, "protocol");

	if (*protocol && strcmp(protocol, "TCP") != 0)
		return false;
	return !first || (json_integer_value(first) <= port && port <= json_integer_value(last));
}

/* An empty list allows all. */
static bool rule_allows(const json_t *rule, const char *host, int port)
{
	const json_t *peers = json_find(rule, "to"), *ports = json_find(rule, "ports"), *item;
	bool allows_host = !json_array_size(peers), allows_port = !json_array_size(ports);

	JSON_EACH(item, peers)
		allows_host |= has_host(item, host);
	JSON_EACH(item, ports)
		allows_port |= has_port(item, port);
	return allows_host && allows_port;
}

static size_t count_allowed(const json_t *policy, const struct side *side)
{
	size_t count = 0;

	for (size_t i = 0; i < side->hosts.n; i++) {
		const json_t *rule;
		bool allows = false;

		JSON_EACH(rule, json_find(policy, "spec.egress"))
			allows |= rule_allows(rule, side->hosts.v[i], side->port);
		count += allows;
	}
	return count;
}

/* ---- those of plugins: hactl does not evaluate their rules ---- */

static bool may_concern_api(const json_t *policy)
{
	auto_free char *text = json_dumps(json_find(policy, "specs") ?: json_find(policy, "spec"),
					  0);

	return text && (strstr(text, "\"egress") || strstr(text, "kube-apiserver"));
}

static int visit(void *ctx, const char *kind, const json_t *policy, struct err *)
{
	const struct search *s = ctx;
	bool may_break = strcmp(kind, KUBE_POLICY) ?
				 may_concern_api(policy) :
				 count_allowed(policy, s->before) &&
					 count_allowed(policy, s->after) < s->after->hosts.n;
	auto_free char *name = kube_name_policy(kind, policy);

	if (may_break && s->found->n < MAX_NAMES)
		strs_add(s->found, name);
	return 0;
}

static int visit_own(void *ctx, const json_t *policy, struct err *err)
{
	return visit(ctx, KUBE_POLICY, policy, err);
}

int proxy_list_policies(const struct run *r, bool is_back, struct strs *out, struct err *err)
{
	const char *endpoint = is_back ? r->now->seed->facts.proxy.endpoint :
					 inventory_inside(r->inv).text;
	auto_free char *host = address_of_url(endpoint);
	auto_proxy_servers struct proxy_servers all;

	proxy_list_servers(r, PROXY_MEMBERS, &all);
	const struct side proxies = { { &host, 1 }, address_port(endpoint) },
			  servers = { all.addresses, run_plane(r)->api_port };
	struct search s = { is_back ? &proxies : &servers, is_back ? &servers : &proxies, out };

	return kube_each_policy(r->now->api, NULL, visit, &s, err);
}

int proxy_list_blocking(const struct run *r, struct kube *k, struct strs *out, struct err *err)
{
	const struct inv_endpoint inside = inventory_inside(r->inv);
	auto_free char *host = strs_copy(inside.host);
	auto_proxy_servers struct proxy_servers all;

	proxy_list_servers(r, PROXY_MEMBERS, &all);
	const struct side proxies = { { &host, 1 }, inside.port },
			  servers = { all.addresses, run_plane(r)->api_port };

	return kube_each(k, "/apis/networking.k8s.io/v1/networkpolicies?limit=200", visit_own,
			 &(struct search){ &servers, &proxies, out }, err);
}
