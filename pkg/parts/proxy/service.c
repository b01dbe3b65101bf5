#include "proxy/service.h"

#include <string.h>

#include "base/address.h"
#include "cluster/cluster.h"
#include "kube/object.h"
#include "proxy/proxy.h"
#include "yaml/json.h"

#define SLICES "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices/"
#define RECONCILE_MS 30000 /* an API server writes the endpoints every 10 s */

/* In the order in which they are written. */
enum object { SECOND_SLICE, SCRAPE_SERVICE, SLICE, ENDPOINTS, OBJECTS };

static const struct {
	const char *path, *lag;
} objects[OBJECTS] = {
	{ SLICES "hactl-kubernetes", "the EndpointSlice hactl-kubernetes is missing or changed" },
	{ "/api/v1/namespaces/kube-system/services/hactl-apiservers",
	  "the Service hactl-apiservers is missing or changed" },
	{ SLICES "kubernetes", "the EndpointSlice kubernetes does not lead to the proxies" },
	{ "/api/v1/namespaces/default/endpoints/kubernetes",
	  "the Endpoints kubernetes do not lead to the proxies" },
};

/* ---- what is wanted ---- */

static json_t *make_ports(int port)
{
	return json_pack("[{s:s, s:i, s:s}]", "name", "https", "port", port, "protocol", "TCP");
}

static json_t *make_slice(const char *name, const char *host, int port)
{
	return json_pack("{s:s, s:s, s:{s:s, s:{s:s}}, s:s, s:[{s:[s], s:{s:b}}], s:o}",
			 "apiVersion", "discovery.k8s.io/v1", "kind", "EndpointSlice", "metadata",
			 "name", name, "labels", "kubernetes.io/service-name", "kubernetes",
			 "addressType", strchr(host, ':') ? "IPv6" : "IPv4", "endpoints",
			 "addresses", host, "conditions", "ready", 1, "ports", make_ports(port));
}

/* The subset stands twice. An API server that takes the object back keeps the port of a single
 * subset beside its own address, but replaces any other form (reconcilers/lease.go). */
static json_t *make_endpoints(const char *name, const char *host, int port)
{
	auto_json json_t *subset = json_pack("{s:[{s:s}], s:o}", "addresses", "ip", host, "ports",
					     make_ports(port));

	return json_pack("{s:s, s:s, s:{s:s, s:{s:s}}, s:[OO]}", "apiVersion", "v1", "kind",
			 "Endpoints", "metadata", "name", name, "labels",
			 "endpointslice.kubernetes.io/skip-mirror", "true", "subsets", subset,
			 subset);
}

/* Prometheus would otherwise see one target, with the counters of all servers in turn. */
static json_t *make_scrape_service(const char *name, int port)
{
	return json_pack("{s:s, s:s, s:{s:s, s:{s:s, s:s}}, s:{s:s, s:{s:s, s:s}, s:o}}",
			 "apiVersion", "v1", "kind", "Service", "metadata", "name", name, "labels",
			 "component", "apiserver", "provider", "kubernetes", "spec", "clusterIP",
			 "None", "selector", "component", "kube-apiserver", "tier", "control-plane",
			 "ports", make_ports(port));
}

/* Returns NULL if the cluster has no proxies. */
static const char *find_endpoint(const struct run *r)
{
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (n->inv->control_plane && proxy_is_on(n))
			return n->facts.proxy.endpoint;
	return run_has_proxies(r) ? inventory_inside(r->inv).text : NULL;
}

static json_t *make(const struct run *r, enum object o)
{
	const char *name = strrchr(objects[o].path, '/') + 1, *endpoint = find_endpoint(r);
	auto_free char *host = address_of_url(endpoint);

	if (o == SCRAPE_SERVICE)
		return make_scrape_service(name, run_plane(r)->api_port);
	return (o == ENDPOINTS ? make_endpoints : make_slice)(name, host, address_port(endpoint));
}

/* Returns how many of the objects the API servers leave to hactl. */
static enum object count_left(const struct run *r)
{
	bool any_leaves = false, any_writes = false;

	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++) {
		const struct plane_pod *pod = &n->plane.pods[PLANE_API];
		bool leaves = !strcmp(plane_option(pod, "endpoint-reconciler-type") ?: "", "none");

		if (!n->remote || n->leaving || !pod->file || !n->facts.has_apiserver_manifest)
			continue;
		any_leaves |= leaves;
		any_writes |= !leaves;
	}
	return !any_leaves ? 0 : any_writes ? SLICE : OBJECTS;
}

/* ---- what is ---- */

struct plan {
	bool begins;
	enum object count; /* of the objects that must exist */
	struct proxy_service state;
};

/* Ignores the fields that the API adds. */
static bool has_all(const json_t *has, const json_t *wanted)
{
	const char *key;
	json_t *value;

	if (!json_is_object(wanted) && !json_is_array(wanted))
		return json_equal(has, wanted);
	json_object_foreach((json_t *)wanted, key, value)
	{
		if (!has_all(json_object_get(has, key), value))
			return false;
	}
	for (size_t i = 0; i < json_array_size(wanted); i++)
		if (!has_all(json_array_get(has, i), json_array_get(wanted, i)))
			return false;
	return json_array_size(has) == json_array_size(wanted);
}

static int find_lag(const struct run *r, struct kube *k, struct plan *p, struct err *err)
{
	for (enum object o = 0; o < p->count && !p->state.is_harmful; o++) {
		auto_json json_t *has = kube_get(k, objects[o].path, err), *wanted = make(r, o);

		if (!has)
			return -1;
		if (has_all(has, wanted))
			continue;
		p->state.lag = objects[o].lag;
		p->state.is_harmful = o != SCRAPE_SERVICE;
	}
	return 0;
}

/* Users may set the option themselves, for endpoints that are not hactl's. */
static int read_plan(const struct run *r, struct kube *k, struct plan *p, struct err *err)
{
	auto_json json_t *second = kube_get(k, objects[SECOND_SLICE].path, err);

	if (!second)
		return -1;
	p->state = (struct proxy_service){ .is_on = json_object_get(second, "addressType") };
	p->count = 0;
	if (find_endpoint(r) && (p->state.is_on || r->inv->failover.local_api))
		p->count = p->begins ? SLICE : count_left(r);
	if (p->state.is_on && !p->count)
		p->state.lag = "the EndpointSlice hactl-kubernetes is left over";
	return find_lag(r, k, p, err);
}

int proxy_compare_service(const struct run *r, struct kube *k, struct proxy_service *out,
			  struct err *err)
{
	struct plan p = { 0 };
	int rc = find_endpoint(r) ? read_plan(r, k, &p, err) : 0;

	*out = p.state;
	return rc;
}

/* ---- changes ---- */

static int await_servers(const struct run *r, struct err *err)
{
	struct clock_poll poll = run_poll(r, RECONCILE_MS, 500);

	do {
		auto_json json_t *slice = kube_get(r->now->api, objects[SLICE].path, err);
		const json_t *port = json_find(json_array_get(json_find(slice, "ports"), 0),
					       "port");

		if (!slice)
			return -1;
		if (json_array_size(json_find(slice, "endpoints")) &&
		    json_integer_value(port) == run_plane(r)->api_port)
			return 0;
	} while (run_pause(r, &poll));
	return err_set(err, ERR_UNHEALTHY,
		       "no API server has entered itself into the EndpointSlice kubernetes; check "
		       "'hactl status'");
}

static int remove_objects(const struct run *r, struct err *err)
{
	if (await_servers(r, err) < 0 ||
	    kube_delete(r->now->api, objects[SCRAPE_SERVICE].path, err) < 0)
		return -1;
	return kube_delete(r->now->api, objects[SECOND_SLICE].path, err);
}

static int write_plan(const struct run *r, const struct plan *p, struct err *err)
{
	for (enum object o = 0; o < p->count; o++) {
		auto_json json_t *object = make(r, o);

		if (kube_apply(r->now->api, objects[o].path, object, err) < 0)
			return -1;
	}
	return p->count ? 0 : remove_objects(r, err);
}

static int check_service(struct node *all, struct err *err)
{
	struct run *r = all->run;
	struct plan *p = all->ctx;

	if (!r->now->api) /* a dry run has not created it */
		return run_done_if(!r->inv->failover.local_api, "there is no cluster");
	for (struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (n->inv->control_plane && n->remote && node_facts(n, err) < 0)
			return err_wrap(err, "%s", n->name);
	if (read_plan(r, r->now->api, p, err) < 0)
		return -1;
	return run_done_if(!p->state.lag, "%s", p->state.lag ?: "");
}

static int apply_service(struct node *all, struct err *err)
{
	return write_plan(all->run, all->ctx, err);
}

int proxy_begin_service(struct run *r, struct err *err)
{
	static const struct step step = {
		.name = "local-api-begin",
		.doing = "adding the proxies to the Service kubernetes",
		.action = "add the proxies to the Service kubernetes",
		.done = "added the proxies to the Service kubernetes",
		.check = check_service,
		.apply = apply_service,
	};

	return run_step_with(&r->all, &step, &(struct plan){ .begins = true }, err);
}

int proxy_apply_service(struct run *r, struct err *err)
{
	static const struct step step = {
		.name = "local-api",
		.doing = "setting the endpoints of the Service kubernetes",
		.action = "set the endpoints of the Service kubernetes",
		.done = "set the endpoints of the Service kubernetes",
		.check = check_service,
		.apply = apply_service,
	};

	return find_endpoint(r) ? run_step_with(&r->all, &step, &(struct plan){ 0 }, err) : 0;
}

int proxy_restore_service(struct run *r, struct err *)
{
	auto_err struct err why = ERR_INIT;
	struct plan p = { 0 };

	if (read_plan(r, r->now->api, &p, &why) < 0 || (p.state.lag && write_plan(r, &p, &why) < 0))
		run_warn(
			&r->all,
			"cannot set the endpoints of the Service kubernetes: %s; run 'hactl apply'",
			why.msg);
	return 0;
}
