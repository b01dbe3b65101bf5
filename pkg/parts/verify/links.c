/* The links that need running pods: to a Service, to DNS, and to their logs. */
#include <string.h>
#include <sys/param.h>

#include "cluster/live.h"
#include "hosted/hosted.h"
#include "tmpl/tmpl.h"
#include "verify/parts.h"

#define LOGS_MAX 16 /* pods whose logs an API server is asked for */
#define LOG_MS 10000
#define SLICES "/apis/discovery.k8s.io/v1/namespaces/kube-system/endpointslices"
/* After a long outage, a client pauses for up to 60 s before it watches again. If its revision has
 * expired, it pauses once more before it lists: client-go's reflector.go. */
#define RELIST_MS 120000

int verify_run(struct verify_pod *p, const char *how, const char *addresses, struct err *err)
{
	auto_free char *port = buf_text("%d", VERIFY_PORT);
	const struct remote_var vars[] = { { "how", how },
					   { "uid", p->uid ? p->uid : "" },
					   { "port", port },
					   { "addresses", addresses },
					   { NULL, NULL } };
	auto_free char *script = buf_text("%s%s", tmpl_text("pod-network.sh"),
					  tmpl_text("verify-pod.sh"));
	const struct remote_cmd cmd = { .script = script, .name = "verify-pod.sh", .vars = vars };
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	if (remote_check(p->node->remote, &cmd, &res, err) < 0)
		return -1;
	buf_clear(&p->said);
	buf_printf(&p->said, "\n%s", buf_str(&res.out));
	return 0;
}

bool verify_is_tested(const struct node *n)
{
	return verify_pod_of(n)->address && !verify_pod_of(n)->is_witness;
}

/* kube-proxy learns of a new Service only after that pause. */
static int find_patience(const struct run *r)
{
	int64_t left_ms = 0;

	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (n->remote && n->facts.api_started_ms)
			left_ms = MAX(left_ms, n->facts.api_started_ms + RELIST_MS - clock_ms());
	return r->verify->patience_ms + (r->verify->policy ? 0 : (int)left_ms);
}

int verify_until(struct verify_pod *p, const char *how, const char *addresses,
		 bool (*passes)(const struct verify *v, const struct verify_pod *p),
		 struct err *err)
{
	struct run *r = p->node->run;
	int patience_ms = p->is_witness ? VERIFY_GLANCE_MS : find_patience(r);
	struct clock_poll poll = clock_poll_start(patience_ms, 500);

	do {
		if (verify_run(p, how, addresses, err) < 0)
			return -1;
		if (passes(r->verify, p))
			break;
		cluster_watch_pods(p->node, &verify_pod_of(p->node)->crash);
	} while (run_pause(r, &poll));
	return 0;
}

bool verify_has_heard(const struct verify_pod *p, const char *address, const char *word)
{
	auto_free char *line = buf_text("\n%s %s\n", address, word);

	return strstr(buf_str(&p->said), line);
}

/* ---- a Service ---- */

/* Not every plugin lets a pod connect to itself through a Service. */
static struct verify_pod *client_of(const struct node *n)
{
	return verify_neighbor_of(n)->address ? verify_neighbor_of(n) : verify_pod_of(n);
}

static bool reaches_service(const struct verify *v, const struct verify_pod *p)
{
	return verify_has_heard(client_of(p->node), v->service, "ok");
}

static int look_service(struct node *n, struct err *err)
{
	return verify_until(client_of(n), "connect", n->run->verify->service, reaches_service, err);
}

STEP(try_service, .name = "verify-service", .doing = "connecting to a Service",
     .check = look_service);

static void explain_service(struct verify *v, const struct verify_pod *p, bool is_everywhere)
{
	auto_free char *fault = verify_find_fault(v, "k8s-app%3Dkube-proxy", p->node->name);

	PROBLEM(p->node, "service-unreachable",
		"its pods cannot reach a new Service: kube-proxy does not sync its rules%s%s\n"
		"check 'kubectl -n kube-system logs -l k8s-app=kube-proxy'%s",
		fault ? ", because " : "", fault ? fault : "",
		is_everywhere ? ", and that a controller manager runs" : "");
}

/* Returns 1 if the controller has given kube-proxy nothing to do. Kubernetes 1.20 lacks this API.
 */
static int report_no_endpoints(const struct verify *v, struct err *err)
{
	auto_free char *path = buf_text(SLICES
					"?labelSelector=kubernetes.io/service-name%%3D" VERIFY_LABEL
					"-%s",
					v->id);
	auto_json json_t *list = kube_get(v->run->now->api, path, err);
	const json_t *slices = json_find(list, "items"), *slice;

	JSON_EACH(slice, slices)
		if (json_array_size(json_find(slice, "endpoints")))
			return 0;
	if (slices)
		PROBLEM(&v->run->all, "service-without-endpoints",
			"kube-controller-manager does no work: a new Service gets no endpoints\n"
			"check 'kubectl -n kube-system logs -l component=kube-controller-manager'");
	return !list ? -1 : slices != nullptr;
}

int verify_service(struct verify *v, struct err *err)
{
	bool is_everywhere = true;

	if (run_each(v->run, verify_is_tested, 0, try_service, err) < 0)
		return -1;
	verify_each(v, p)
		is_everywhere &= !reaches_service(v, p);
	int is_explained = is_everywhere ? report_no_endpoints(v, err) : 0;

	verify_each(v, p)
		if (!is_explained && verify_is_tested(p->node) && !reaches_service(v, p))
			explain_service(v, p, is_everywhere);
	return is_explained < 0 ? -1 : 0;
}

static bool has_neighbor(const struct node *n)
{
	return verify_is_tested(n) && verify_neighbor_of(n)->address;
}

static bool reaches_own_node(const struct verify *v, const struct verify_pod *p)
{
	return verify_has_heard(p, v->local_service, "ok");
}

static int look_local(struct node *n, struct err *err)
{
	return verify_until(verify_neighbor_of(n), "connect", n->run->verify->local_service,
			    reaches_own_node, err);
}

STEP(try_local, .name = "verify-local-service", .doing = "connecting to a Service on the same node",
     .check = look_local);

int verify_local_service(struct verify *v, struct err *err)
{
	if (run_each(v->run, has_neighbor, 0, try_local, err) < 0)
		return -1;
	verify_each(v, p)
		if (has_neighbor(p->node) && !reaches_own_node(v, verify_neighbor_of(p->node)))
			PROBLEM(p->node, "local-service-unreachable",
				"its pods cannot reach a Service whose pod is on the same node\n"
				"check that net.bridge.bridge-nf-call-iptables is 1, and the "
				"node's firewall");
	return 0;
}

/* ---- the API ---- */

static bool reaches_api(const struct verify *v, const struct verify_pod *p)
{
	return verify_has_heard(p, v->api, "ok");
}

static int look_api(struct node *n, struct err *err)
{
	return verify_until(verify_pod_of(n), "api", n->run->verify->api, reaches_api, err);
}

STEP(try_api, .name = "verify-api", .doing = "connecting from a pod to the API", .check = look_api);

static int find_api(struct verify *v, struct err *err)
{
	auto_json json_t *service = kube_get(v->run->now->api,
					     "/api/v1/namespaces/default/services/kubernetes", err);
	const char *host = json_find_text(service, "spec.clusterIP");

	v->api = buf_text(strchr(host, ':') ? "[%s]:443" : "%s:443", host);
	return service ? 0 : -1;
}

int verify_api_link(struct verify *v, struct err *err)
{
	if ((!v->api && find_api(v, err) < 0) ||
	    run_each(v->run, verify_is_tested, 0, try_api, err) < 0)
		return -1;
	verify_each(v, p)
		if (verify_is_tested(p->node) && !reaches_api(v, p))
			PROBLEM(p->node, "pods-miss-proxy",
				"its pods cannot reach the API at %s\n"
				"check 'hactl status', and that the node's firewall and the "
				"network plugin let pods connect to %s",
				v->api, inventory_inside(v->run->inv).text);
	return 0;
}

/* ---- DNS ---- */

/* The first line is the name server. */
static bool has_resolved(const struct verify *, const struct verify_pod *p)
{
	const char *second = strchr(buf_str(&p->said) + 1, '\n');

	return second && second[1];
}

static int look_dns(struct node *n, struct err *err)
{
	return verify_until(verify_pod_of(n), "resolve", "", has_resolved, err);
}

STEP(try_dns, .name = "verify-dns", .doing = "resolving a name", .check = look_dns);

int verify_dns(struct verify *v, struct err *err)
{
	if (run_each(v->run, verify_is_tested, 0, try_dns, err) < 0)
		return -1;
	auto_free char *fault = verify_find_fault(v, "k8s-app%3Dkube-dns", NULL);

	verify_each(v, p)
		if (verify_is_tested(p->node) && !has_resolved(v, p))
			PROBLEM(p->node, "dns-silent",
				"its pods cannot resolve kubernetes.default at %.*s%s%s\n"
				"check 'kubectl -n kube-system logs -l k8s-app=kube-dns', and that "
				"UDP "
				"port 53 is allowed",
				(int)strcspn(p->said.data + 1, "\n"), p->said.data + 1,
				fault ? ": CoreDNS does not run, because " : "",
				fault ? fault : "");
	return 0;
}

/* ---- logs ---- */

/* A kubelet without debugging handlers answers with 405, and that is no fault of a new node. */
static int read_log(struct kube *k, const struct verify_pod *p, struct err *err)
{
	auto_free char *path = buf_text(VERIFY_PODS "/%s/log?limitBytes=1", p->name);
	const struct kube_request q = { .method = "GET", .path = path, .timeout_ms = LOG_MS };
	auto_answer struct kube_answer a = { 0 };

	if (kube_request(k, &q, &a, err) < 0)
		return -1;
	return a.status == 200 || (a.status == 405 && p->node->run->verify->tests) ?
		       0 :
		       kube_refused(k, &q, &a, err);
}

static void explain_logs(const struct node *server, const struct verify_pod *p, const char *why)
{
	const struct run *r = p->node->run;
	const struct node *where = r->hosted ? &r->all : server;
	auto_free char *who = r->hosted ? buf_text("the API server on the host %s", server->name) :
					  strs_copy("its API server");

	if (strstr(why, "orbidden") || strstr(why, "Unauthorized") ||
	    strstr(why, "provide credentials"))
		PROBLEM(where, "logs-forbidden",
			"%s cannot read logs, because the kubelet on %s forbids it: "
			"%.300s\n"
			"run 'hactl status', which checks the API server's certificate and its "
			"rights",
			who, p->node->name, why);
	else
		PROBLEM(where, "logs-unreachable",
			"%s cannot read logs on %s: %.300s\n"
			"check that it reaches port 10250 there, and that the kubelet has a valid "
			"certificate",
			who, p->node->name, why);
}

static bool has_logs(const struct verify *v, const struct verify_pod *p)
{
	return verify_is_tested(p->node) && !(v->tests && p->node->facts.awaits_serving_cert);
}

/* A kubelet loads a new certificate only after a while. */
static void try_logs(struct verify *v, const struct node *server, int port)
{
	auto_kube struct kube *k = kube_open_at(v->run->now->api, server->address, port);
	auto_err struct err why = ERR_INIT;
	int left = LOGS_MAX;

	verify_each(v, p) {
		struct clock_poll poll = clock_poll_start(VERIFY_GLANCE_MS, 1000);

		if (!has_logs(v, p) || left-- <= 0)
			continue;
		if (RUN_RETRY(v->run, &poll, read_log(k, p, &why), &why) < 0) {
			explain_logs(server, p, why.msg);
			break;
		}
	}
}

/* Another node's API server that is down is no fault of the tested ones. */
static bool must_serve(const struct node *n)
{
	auto_err struct err ignored = ERR_INIT;

	if (!n->remote || !n->facts.has_apiserver_manifest)
		return false;
	return !n->run->verify->tests || verify_is_tested(n) || live_ask(n, LIVE_API, &ignored) > 0;
}

/* Workers behind NAT can join a hosted cluster, so only 'hactl verify' asks its replicas. */
static bool has_replica(const struct run *r, const struct node *host)
{
	return !r->verify->tests && host->remote && hosted_is_on(r->hosted, host);
}

static int look_logs(struct node *all, struct err *)
{
	const struct run *r = all->run, *servers = run_machines(r);

	for (const struct node *n = servers->nodes; n < servers->nodes + servers->n; n++)
		if (!r->hosted && must_serve(n))
			try_logs(r->verify, n, node_plane(n)->api_port);
		else if (r->hosted && has_replica(r, n))
			try_logs(r->verify, n, r->hosted->port + HOSTED_PORT_API);
	return 0;
}

int verify_logs(struct verify *v, struct err *err)
{
	static const struct step step = { .name = "verify-logs",
					  .doing = "reading logs through each API server",
					  .check = look_logs };

	return run_step(&v->run->all, &step, err);
}
