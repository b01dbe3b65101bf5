/* Sends a few packets from each node, and asks its kubelet through an API server. */
#include <string.h>

#include "base/address.h"
#include "base/pattern.h"
#include "cluster/drops.h"
#include "kube/policy.h"
#include "status/causes.h"
#include "status/work.h"
#include "tmpl/tmpl.h"

#define KUBELET_MS 2000
#define PACKETS_MS 3000 /* what the script needs if no packet arrives */
#define PEERS 2

struct link {
	bool is_due;
	json_t *settings;        /* of its kubelet; empty if that does not tell them */
	struct err kubelet, ssh; /* why these did not answer */
	const struct node *peers[PEERS];
	struct buf said; /* by status-links.sh, between newlines */
};

struct links {
	struct status_work *work;
	struct link *v; /* one for each node */
	char *service;  /* the address of the Service kubernetes; NULL if nothing runs Services */
	/* for packets from a pod of the DNS, and from another; read once a packet is lost */
	struct kube_policies policies[2];
	bool has_policies;
	bool leads_to_dead; /* that Service, to an API server that does not answer */
};

static struct link *link_of(const struct node *n)
{
	return &((struct links *)n->run->all.ctx)->v[n - n->run->nodes];
}

static bool has_said(const struct node *n, const char *word, const char *rest)
{
	auto_free char *line = buf_text("\n%s %s\n", word, rest);

	return strstr(buf_str(&link_of(n)->said), line);
}

static const json_t *dns_pod_of(const struct node *n)
{
	return json_object_get(n->status->all->dns_pods, n->name);
}

static const char *address_of(const struct node *n)
{
	return kube_text(dns_pod_of(n), "address");
}

/* ---- the kubelet ---- */

/* The servers take turns, each with its own connection. Returns NULL to use the shared one. */
static struct kube *open_server(const struct status_work *w, const struct node *n)
{
	const struct status *st = w->st;
	size_t servers = st->inv->ncontrol_plane; /* they come first */

	for (size_t i = 1; i <= servers; i++) {
		const struct status_node *s =
			&st->nodes[((size_t)(n - st->run->nodes) + i) % servers % st->n];

		if (s->api.answer == STATUS_OK && !s->api_tunnelled)
			return kube_open_at(w->api, s->node->address,
					    node_plane(s->node)->api_port);
	}
	return NULL;
}

/* Other findings have these causes already. */
static bool can_ask_kubelet(const struct node *n)
{
	for (const struct node *o = n->run->nodes; o < n->run->nodes + n->run->n; o++)
		if (o->status->kubelets_refuse)
			return false;
	return !n->facts.awaits_serving_cert &&
	       !problem_find(n, "kubelet-serving-certificate-expired");
}

/* A kubelet without debugging handlers answers with 404 or 405. */
static void ask_kubelet(const struct status_work *w, const struct node *n)
{
	auto_kube struct kube *own = open_server(w, n);
	auto_free char *node = kube_path("/api/v1/nodes/", n->name),
		       *path = buf_text("%s/proxy/configz", node);
	const struct kube_request q = { .method = "GET", .path = path, .timeout_ms = KUBELET_MS };
	auto_answer struct kube_answer a = { 0 };
	struct link *l = link_of(n);

	err_clear(&l->kubelet);
	if (kube_request(own ?: w->api, &q, &a, &l->kubelet) < 0)
		return;
	if (a.status == 200 || a.status == 404 || a.status == 405)
		l->settings = json_loadb(buf_str(&a.body), a.body.len, 0, NULL) ?: json_object();
	else
		kube_refused(own ?: w->api, &q, &a, &l->kubelet);
}

/* ---- packets ---- */

static bool has_fault(const struct node *n)
{
	const struct cluster *c = n->run->now;

	for (const struct problem *p = c->problems; p < c->problems + c->nproblems; p++)
		if (p->node == n && !p->risk && status_find_row(p->code)->breaks & PART_NETWORK)
			return true;
	return false;
}

static bool is_settled(const struct status_work *w, const struct node *n)
{
	return status_is_up(n->status) && !strs_has(&w->starting, n->name);
}

/* The pods of the DNS are the only ones that are known to answer. Appends "ADDRESS/PORT ". */
static void choose_peers(const struct status_work *w, const struct node *n, struct buf *out)
{
	const struct run *r = n->run;
	struct link *l = link_of(n);
	size_t count = 0;

	memset(l->peers, 0, sizeof(l->peers));
	for (size_t i = 1; i < r->n && count < PEERS; i++) {
		const struct node *o = &r->nodes[((size_t)(n - r->nodes) + i) % r->n];

		if (!is_settled(w, o) || !address_same(address_of(o), address_of(o)) ||
		    has_fault(o))
			continue;
		l->peers[count++] = o;
		buf_printf(out, "%s/%d ", address_of(o),
			   (int)json_integer_value(json_find(dns_pod_of(o), "port")));
	}
}

/* Returns the name server that the kubelet gives to pods, or "". Borrowed. */
static const char *name_server_of(const struct node *n)
{
	const json_t *settings = json_find(link_of(n)->settings, "kubeletconfig");
	const char *first = json_string_value(json_array_get(json_find(settings, "clusterDNS"), 0));

	if (!first || !address_same(first, first) || !*kube_text(settings, "clusterDomain"))
		return "";
	return json_object_size(n->status->all->dns_pods) ? first : "";
}

/* Appends a question of RFC 1035 for the Service kubernetes, as a format of printf(1). */
static void write_question(const struct node *n, struct buf *out)
{
	auto_free char *name = buf_text("kubernetes.default.svc.%.200s",
					json_find_text(link_of(n)->settings,
						       "kubeletconfig.clusterDomain"));

	buf_puts(out, "ha\\1\\0\\0\\1\\0\\0\\0\\0\\0\\0");
	for (char *rest = name, *label; (label = strsep(&rest, ".")) && *label;) {
		buf_printf(out, "\\%03o", (unsigned)strlen(label));
		while (*label)
			buf_printf(out, "\\%03o", (unsigned char)*label++);
	}
	buf_puts(out, "\\0\\0\\1\\0\\1");
}

static void send_packets(const struct links *all, struct node *n)
{
	auto_free char *script = buf_text("%s%s", tmpl_text("pod-network.sh"),
					  tmpl_text("status-links.sh"));
	auto_buf struct buf peers = BUF_INIT, question = BUF_INIT;
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	struct link *l = link_of(n);

	choose_peers(all->work, n, &peers);
	write_question(n, &question);
	const struct remote_var vars[] = {
		{ "uid", kube_text(dns_pod_of(n), "uid") },
		{ "service", all->service ?: "" },
		{ "dns", all->service ? name_server_of(n) : "" },
		{ "peers", buf_str(&peers) },
		{ "question", buf_str(&question) },
		{ NULL, NULL },
	};
	const struct remote_cmd cmd = {
		.script = script,
		.name = "status-links.sh",
		.vars = vars,
		.timeout_ms = clock_timeout(all->work->st->deadline_ms, 4 * PACKETS_MS),
	};

	err_clear(&l->ssh);
	buf_clear(&l->said);
	if (remote_check(n->remote, &cmd, &res, &l->ssh) == 0)
		buf_printf(&l->said, "\n%.2000s", buf_str(&res.out));
}

static bool has_lost(const struct node *n)
{
	return strstr(buf_str(&link_of(n)->said), " lost\n") ||
	       strstr(buf_str(&link_of(n)->said), "\ndns error ");
}

/* Returns a policy that may forbid the node's packets, or NULL. No pod's policy for incoming
 * packets affects the Service kubernetes. Borrowed. */
static const char *find_policy(const struct node *n, bool to_pods)
{
	const struct links *all = n->run->all.ctx;
	const struct kube_policies *p = &all->policies[has_said(n, "from", "other")];

	return has_said(n, "from", "host") ? p->global : to_pods ? p->any : p->egress;
}

static bool is_excused(const struct node *n)
{
	return find_policy(n, !has_said(n, "service", "lost")) &&
	       !strstr(buf_str(&link_of(n)->said), "\ndns error ");
}

static int read_policies(struct links *all, struct err *err)
{
	struct kube *api = all->work->api;

	if (all->has_policies || !run_any(all->work->st->run, has_lost))
		return 0;
	all->has_policies = true;
	if (kube_find_system_policies(api, NULL, &all->policies[1], err) < 0)
		return -1;
	return all->policies[1].any ? kube_find_system_policies(api, "", all->policies, err) : 0;
}

/* ---- all nodes ---- */

static int try_node(struct node *n, struct err *)
{
	const struct links *all = n->run->all.ctx;
	struct link *l = link_of(n);
	bool has_goal = all->service || json_object_size(n->status->all->dns_pods);

	if (!l->settings && can_ask_kubelet(n))
		ask_kubelet(all->work, n);
	if (has_goal && is_settled(all->work, n) && (!l->said.len || has_lost(n)))
		send_packets(all, n);
	l->is_due = false;
	return 0;
}

static bool is_due(const struct node *n)
{
	const struct link *l = link_of(n);

	return l->is_due || l->kubelet.msg || l->ssh.msg || (has_lost(n) && !is_excused(n));
}

/* A pod of the DNS may have ended since it was listed, as in a rollout. */
static int try_twice(struct links *all, struct err *err)
{
	struct status_work *w = all->work;
	struct run *r = w->st->run;
	struct clock_poll poll = { .deadline_ms = w->st->deadline_ms, 300, 300 };

	if (run_each(r, is_due, (int)r->n, try_node, err) < 0 || read_policies(all, err) < 0)
		return -1;
	if (!run_any(r, is_due) || clock_ms() + PACKETS_MS + poll.pause_ms > poll.deadline_ms ||
	    !run_pause(r, &poll))
		return 0;
	json_t *pods = addons_list_dns_pods(w->api, err);

	if (!pods)
		return -1;
	json_decref(w->st->dns_pods);
	w->st->dns_pods = pods;
	return run_each(r, is_due, (int)r->n, try_node, err) < 0 ? -1 : read_policies(all, err);
}

/* ---- the verdict ---- */

static bool drops_packets(const struct node *n)
{
	return problem_find(n, "forwarding-dropped");
}

/* Its Service leads to such a pod until the node counts as not Ready, or for ever if it is. */
static bool has_dead_dns(const struct status *st, const struct node *n)
{
	for (const struct status_node *o = st->nodes; o < st->nodes + st->n; o++)
		if (o->node != n && dns_pod_of(o->node) && !st->local_dns.is_on &&
		    (o->ssh.answer != STATUS_OK || has_fault(o->node)))
			return true;
	return false;
}

/* A node that reaches one peer is not the cause. */
static void judge_peers(const struct node *n)
{
	const struct node *const *peers = link_of(n)->peers;
	auto_strs struct strs lost = STRS_INIT;
	size_t count = 0, excused = 0;

	for (; count < PEERS && peers[count]; count++)
		if (drops_packets(peers[count]))
			excused++;
		else if (has_said(n, address_of(peers[count]), "lost"))
			strs_add(&lost, peers[count]->name);
		else if (has_said(n, address_of(peers[count]), "large lost") &&
			 !problem_find(n, "pod-mtu-too-large"))
			PROBLEM(n, "pod-mtu-too-large",
				"its pods exchange only small packets with those on %s\n"
				"lower the network plugin's MTU, or correct that of the network",
				peers[count]->name);
	auto_free char *names = strs_join(&lost, ", ");
	bool is_own = lost.n + excused == count;
	const struct node *odd = is_own || !lost.n ? n : run_node(n->run, lost.v[0]);

	if (lost.n && !problem_find(odd, "pod-network-down"))
		PROBLEM(odd, "pod-network-down",
			"its pods %s those on %s\n"
			"check the routes and firewalls of these nodes, and the network plugin's "
			"log",
			is_own ? "cannot reach" : "do not answer", is_own ? names : n->name);
}

static void judge_packets(const struct links *all, const struct node *n)
{
	const char *error = strstr(buf_str(&link_of(n)->said), "\ndns error ");

	if (!find_policy(n, true))
		judge_peers(n);
	if (has_said(n, "service", "lost") && !find_policy(n, false) && !all->leads_to_dead)
		PROBLEM(n, "services-down",
			"its pods cannot connect to the Service kubernetes at %s\n"
			"check 'kubectl -n kube-system logs -l k8s-app=kube-proxy', and the node's "
			"firewall",
			all->service);
	if (error || (has_said(n, "dns", "lost") && !find_policy(n, true) &&
		      !has_dead_dns(all->work->st, n)))
		PROBLEM(n, "dns-fails",
			"its pods cannot resolve kubernetes.default at %s: %s%.*s\n"
			"check 'kubectl -n kube-system describe service kube-dns', CoreDNS's log, "
			"and "
			"the kubelet's clusterDNS",
			name_server_of(n), error ? "the answer is " : "no answer",
			error ? (int)strcspn(error + 11, "\n") : 0, error ? error + 11 : "");
}

/* The node is up, and its kubelet reaches the API, so the route works. */
static void report_kubelet(const struct node *n, const char *why)
{
	PROBLEM(n, "kubelet-unreachable",
		"the API server cannot reach its kubelet, so logs and exec fail: %.400s\n"
		"check that the control-plane nodes reach its port 10250, and the kubelet's "
		"certificate",
		strstr(why, "dial tcp") ?: why);
	if (pattern_matches("*@(no route to host|i/o timeout|no answer|imed out)*", why, 0) ||
	    (strstr(why, "connection refused") &&
	     facts_listener(&n->facts, run_plane(n->run)->kubelet_port)))
		problem_set_fix(problem_last(n->run),
				buf_text("allow TCP port 10250 from the control-plane nodes in the "
					 "firewall of %s",
					 n->name));
}

static int judge(const struct links *all, const struct node *n, struct err *err)
{
	const struct link *l = link_of(n);
	const char *policy = has_lost(n) && is_excused(n) ? find_policy(n, true) : NULL;

	n->status->lacks_services = has_said(n, "service", "lost");
	if (l->kubelet.msg)
		report_kubelet(n, l->kubelet.msg);
	if (l->ssh.msg)
		return err_set(err, l->ssh.kind, "%s: %s", n->name, l->ssh.msg);
	if (policy || has_said(n, "from", "nowhere"))
		RISK(n, "links-not-checked", "cannot check its pods' connections: %s %s",
		     policy ?: "bash or nsenter", policy ? "may forbid them" : "is not installed");
	else
		judge_packets(all, n);
	return 0;
}

static int find_service(struct links *all, struct err *err)
{
	const struct status_work *w = all->work;

	if (!kube_has_daemon(w->daemons, kube_is_proxy) &&
	    !(kube_has_daemon(w->daemons, kube_is_plugin) && json_object_size(w->st->dns_pods)))
		return 0;
	auto_json json_t *service = kube_get(w->api,
					     "/api/v1/namespaces/default/services/kubernetes", err);
	const char *address = json_find_text(service, "spec.clusterIP");

	all->service = address_same(address, address) ? strs_copy(address) : NULL;
	return service ? 0 : -1;
}

static bool has_lost_service(const struct node *n)
{
	return has_said(n, "service", "lost");
}

/* The other servers drop its address after about 20 s. */
static int find_dead_server(struct links *all, struct err *err)
{
	const struct status *st = all->work->st;
	auto_json json_t *list = kube_get(all->work->api,
					  "/api/v1/namespaces/default/endpoints/kubernetes", err);
	const json_t *entry;

	JSON_EACH(entry, json_find(json_array_get(json_find(list, "subsets"), 0), "addresses"))
		for (const struct status_node *n = st->nodes; n < st->nodes + st->n; n++)
			all->leads_to_dead |= n->api.answer != STATUS_OK && n->node->address &&
					      address_same(n->node->address,
							   kube_text(entry, "ip"));
	return list ? 0 : -1;
}

/* These clear the nodes at the other end. */
static int find_causes(struct links *all, struct err *err)
{
	struct run *r = all->work->st->run;

	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (!find_policy(n, true))
			(void)cluster_report_drops(n, buf_str(&link_of(n)->said));
	return run_any(r, has_lost_service) ? find_dead_server(all, err) : 0;
}

int status_check_links(struct status_work *w, struct err *err)
{
	struct run *r = w->st->run;
	auto_free struct link *v = MUST(calloc(r->n + 1, sizeof(*v)));
	struct links all = { .work = w, .v = v };
	void *callers = r->all.ctx;
	int rc;

	r->all.ctx = &all;
	for (size_t i = 0; i < r->n; i++)
		v[i].is_due = status_is_up(&w->st->nodes[i]);
	rc = find_service(&all, err) < 0 ? -1 : try_twice(&all, err);
	rc = rc < 0 ? -1 : find_causes(&all, err);
	for (size_t i = 0; i < r->n; i++) {
		auto_err struct err why = ERR_INIT;

		if (judge(&all, &r->nodes[i], &why) < 0 && rc == 0)
			rc = err_set(err, why.kind, "%s", why.msg);
		json_decref(v[i].settings);
		err_clear(&v[i].kubelet);
		err_clear(&v[i].ssh);
		buf_release(&v[i].said);
	}
	r->all.ctx = callers;
	kube_policies_release(&all.policies[0]);
	kube_policies_release(&all.policies[1]);
	free(all.service);
	return rc;
}
