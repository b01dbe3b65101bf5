#include "addons/dns.h"

#include <string.h>

#include "addons/parts.h"
#include "cluster/live.h"
#include "kube/object.h"
#include "kubeadm/releases.h"
#include "pki/pki.h"

#define CORE "/api/v1/namespaces/kube-system"
#define APPS "/apis/apps/v1/namespaces/kube-system"
#define SERVICE CORE "/services/kube-dns"
#define DAEMON_SET APPS "/daemonsets/" ADDONS_DNS
#define SAME_NODE "PreferSameNode"
#define DIGEST "hactl-digest" /* an annotation */
#define POD "spec.template.spec"

/* Objects that do not exist are empty. Those that do not matter are NULL. */
struct dns {
	json_t *set, *deployment, *service;
	json_t *wanted; /* the DaemonSet; NULL if there must be none, or can be none */
	struct addons_dns state;
};

static void release_dns(struct dns *d)
{
	json_decref(d->set);
	json_decref(d->deployment);
	json_decref(d->service);
	json_decref(d->wanted);
}
#define auto_dns AUTO(release_dns)

/* ---- what is, and what is wanted ---- */

/* The pods keep their labels, because kubeadm writes the Service's selector. */
static json_t *make_template(const json_t *deployment)
{
	json_t *template = MUST(json_deep_copy(json_find(deployment, "spec.template")));
	json_t *pod = json_find(template, "spec"), *metadata = json_find(template, "metadata");

	json_object_set_new(json_find(metadata, "labels"), ADDONS_DNS, json_string("true"));
	json_object_del(json_find(metadata, "annotations"), "kubectl.kubernetes.io/restartedAt");
	if (!json_object_size(json_find(metadata, "annotations")))
		json_object_del(metadata, "annotations");
	json_object_del(pod, "affinity");
	json_object_del(pod, "nodeName");
	json_object_del(pod, "topologySpreadConstraints");
	json_object_set_new(pod, "nodeSelector", json_pack("{s:s}", "kubernetes.io/os", "linux"));
	json_object_set_new(pod, "tolerations", json_pack("[{s:s}]", "operator", "Exists"));
	return template;
}

/* With a surge, a node keeps its pod until the next one is ready, also if it lacks the image. */
static json_t *make_set(const json_t *deployment)
{
	json_t *spec = json_pack("{s:{s:{s:s}}, s:{s:{s:s, s:i}}, s:o}", "selector", "matchLabels",
				 ADDONS_DNS, "true", "updateStrategy", "rollingUpdate", "maxSurge",
				 "25%", "maxUnavailable", 0, "template", make_template(deployment));
	auto_free char *text = MUST(json_dumps(spec, JSON_COMPACT | JSON_SORT_KEYS));
	char digest[65];

	pki_sha256(text, strlen(text), digest);
	return json_pack("{s:s, s:s, s:{s:s, s:{s:s}}, s:o}", "apiVersion", "apps/v1", "kind",
			 "DaemonSet", "metadata", "name", ADDONS_DNS, "annotations", DIGEST, digest,
			 "spec", spec);
}

static const char *image_of(const json_t *workload)
{
	return json_find_text(json_array_get(json_find(workload, POD ".containers"), 0), "image");
}

static bool prefers_same_node(const struct dns *d)
{
	return !strcmp(json_find_text(d->service, "spec.trafficDistribution"), SAME_NODE);
}

static const char *find_lag(const struct dns *d)
{
	if (!d->state.is_on)
		return "CoreDNS does not run on every node";
	if (!prefers_same_node(d))
		return "the Service kube-dns does not prefer a pod's own node";
	if (strcmp(image_of(d->set), image_of(d->wanted)) != 0 ||
	    !json_equal(json_find(d->set, "metadata.annotations." DIGEST),
			json_find(d->wanted, "metadata.annotations." DIGEST)))
		return "the DaemonSet " ADDONS_DNS " differs from the Deployment coredns";
	return NULL;
}

static const char *find_obstacle(const struct dns *d, const char *version)
{
	if (!releases_prefers_same_node(version))
		return ADDON_DNS_TOO_OLD;
	if (!*image_of(d->deployment) || !json_object_size(d->service))
		return ADDON_DNS_ABSENT;
	if (json_find(d->deployment, POD
		      ".affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution"))
		return "the Deployment coredns requires nodes without CoreDNS; make its "
		       "anti-affinity a preferred one";
	return NULL;
}

static int plan(struct kube *k, struct dns *d, struct err *err)
{
	auto_json json_t *version = kube_get(k, "/version", err);

	if (!version)
		return -1;
	d->state.obstacle = find_obstacle(d, json_find_text(version, "gitVersion"));
	if (d->state.obstacle)
		return 0;
	d->wanted = make_set(d->deployment);
	d->state.lag = find_lag(d);
	return 0;
}

static int read_dns(struct kube *k, enum inv_switch wish, struct dns *d, struct err *err)
{
	d->set = kube_get(k, DAEMON_SET, err);
	if (!d->set)
		return -1;
	d->state.is_on = json_find(d->set, POD);
	if (!d->state.is_on && wish != INV_ON)
		return 0;
	d->deployment = kube_get(k, APPS "/deployments/coredns", err);
	d->service = d->deployment ? kube_get(k, SERVICE, err) : NULL;
	if (!d->service)
		return -1;
	if (wish != INV_OFF)
		return plan(k, d, err);
	d->state.lag = "CoreDNS still runs on every node";
	return 0;
}

int addons_has_dns(struct kube *k)
{
	auto_err struct err unknown = ERR_INIT;
	auto_json json_t *set = kube_get(k, DAEMON_SET, &unknown);

	return set ? json_find(set, POD) != NULL : -1;
}

int addons_compare_dns(const struct run *r, struct kube *k, struct addons_dns *out, struct err *err)
{
	auto_dns struct dns d = { 0 };

	if (read_dns(k, r->inv->failover.local_dns, &d, err) < 0)
		return -1;
	*out = d.state;
	return 0;
}

/* ---- changes ---- */

/* Deletes the DaemonSet if set is NULL. */
static int write_set(struct kube *k, const json_t *set, struct err *err)
{
	return set ? kube_apply(k, DAEMON_SET, set, err) : kube_delete(k, DAEMON_SET, err);
}

static int write_service(struct kube *k, const char *value, struct err *err)
{
	return kube_patch(k, SERVICE, json_pack("{s:{s:s?}}", "spec", "trafficDistribution", value),
			  err);
}

static int check_removal(const struct dns *d, struct err *err)
{
	if (d->state.lag && !d->wanted &&
	    json_integer_value(json_find(d->set, "status.numberReady")) &&
	    !json_integer_value(json_find(d->deployment, "status.readyReplicas")))
		return err_set(err, ERR_FAILED,
			       "cannot turn off failover.localDNS: no other pod of CoreDNS is "
			       "ready; check 'kubectl -n kube-system get deployment coredns'");
	return 0;
}

/* Returns 1 after a change. The DaemonSet comes first and goes last. */
static int converge(const struct run *r, enum inv_switch wish, struct err *err)
{
	struct kube *k = r->now->api;
	auto_dns struct dns d = { 0 };

	if (read_dns(k, wish, &d, err) < 0 || check_removal(&d, err) < 0)
		return -1;
	if (!d.state.lag)
		return 0;
	if (!d.wanted && prefers_same_node(&d) && write_service(k, NULL, err) < 0)
		return -1;
	if (write_set(k, d.wanted, err) < 0)
		return -1;
	return d.wanted && write_service(k, SAME_NODE, err) < 0 ? -1 : 1;
}

static void try_to_converge(const struct run *r, enum inv_switch wish)
{
	auto_err struct err why = ERR_INIT;
	int rc = r->now->api ? converge(r, wish, &why) : 0;

	if (rc > 0)
		run_note(&r->all, "restored failover.localDNS");
	if (rc < 0)
		run_warn(&r->all, "cannot restore failover.localDNS: %s; run 'hactl apply'",
			 why.msg);
}

void addons_mend_dns(const struct run *r)
{
	try_to_converge(r, INV_KEEP);
}

int addons_restore_dns(struct run *r, struct err *)
{
	try_to_converge(r, r->inv->failover.local_dns);
	return 0;
}

/* ---- the pods ---- */

static int port_of(const json_t *pod)
{
	const json_t *port;

	JSON_EACH(port, json_find(json_array_get(json_find(pod, "spec.containers"), 0), "ports"))
		if (!strcmp(kube_text(port, "protocol"), "UDP"))
			return (int)json_integer_value(json_find(port, "containerPort"));
	return 53;
}

static int note_pod(void *pods, const json_t *pod, struct err *)
{
	if (kube_is_true(pod, "Ready") && !json_find(pod, "metadata.deletionTimestamp"))
		json_object_set_new(pods, json_find_text(pod, "spec.nodeName"),
				    json_pack("{s:s, s:s, s:i}", "uid",
					      json_find_text(pod, "metadata.uid"), "address",
					      json_find_text(pod, "status.podIP"), "port",
					      port_of(pod)));
	return 0;
}

json_t *addons_list_dns_pods(struct kube *k, struct err *err)
{
	auto_json json_t *pods = MUST(json_object());

	if (kube_each(k, CORE "/pods?labelSelector=k8s-app%3Dkube-dns&limit=100", note_pod, pods,
		      err) < 0)
		return NULL;
	return TAKE(pods);
}

static int list_nodes(struct kube *k, struct strs *nodes, struct err *err)
{
	auto_json json_t *pods = addons_list_dns_pods(k, err);
	const char *node;
	json_t *pod;

	json_object_foreach(pods, node, pod) strs_add(nodes, node);
	return pods ? 0 : -1;
}

char *addons_name_without_dns(const struct run *r, const struct strs *nodes, const json_t *unready)
{
	auto_strs struct strs names = STRS_INIT;

	for (size_t i = 0; i < r->now->members.n; i++) {
		const struct kube_node *n = &r->now->members.v[i];

		if (!kube_why_unready(unready, n->name) && !strs_has(nodes, n->name) &&
		    !strs_has(&n->labels, "kubernetes.io/os=windows"))
			strs_add(&names, n->name);
	}
	return strs_join(&names, ", ");
}

/* A node without its pod is no worse off than before. */
static int look_pods(struct node *all, struct err *err)
{
	struct run *r = all->run;
	struct clock_poll poll = run_poll(r, r->inv->timeouts.ready_ms, 300);
	auto_json json_t *down = live_list_down(r, err);
	auto_free char *names = NULL;

	if (!down)
		return -1;
	do {
		auto_strs struct strs nodes = STRS_INIT;

		if (list_nodes(r->now->api, &nodes, err) < 0)
			return -1;
		free(names);
		names = addons_name_without_dns(r, &nodes, down);
		if (run_done_if(!*names, "CoreDNS is not ready on %.200s", names))
			return 0;
	} while (run_pause(r, &poll));
	run_warn(all, "CoreDNS is not ready on %.200s; " ADDONS_DNS_CHECK, names);
	return 0;
}

STEP(await_pods, .name = "local-dns-ready", .doing = "waiting for CoreDNS on every node",
     .check = look_pods, .live = true);

/* ---- the step ---- */

struct work {
	enum inv_switch wish;
	const char *obstacle;
	bool has_changed;
};

/* For a dry run, which has not created the cluster. */
static int check_new(const struct run *r, struct work *w)
{
	const char *installed = r->now->seed ? r->now->seed->facts.kubeadm_text : NULL;

	if (w->wish == INV_ON && !releases_prefers_same_node(run_given_version(r) ?: installed))
		w->obstacle = ADDON_DNS_TOO_OLD;
	return run_done_if(w->wish != INV_ON || w->obstacle, "there is no cluster");
}

static int check_dns(struct node *all, struct err *err)
{
	const struct run *r = all->run;
	struct work *w = all->ctx;
	auto_dns struct dns d = { 0 };

	if (!r->now->api)
		return check_new(r, w);
	if (read_dns(r->now->api, w->wish, &d, err) < 0 || check_removal(&d, err) < 0)
		return -1;
	w->obstacle = d.state.obstacle;
	if (d.state.lag)
		run_todo(all, "%s", d.state.lag);
	return !d.state.lag;
}

static int apply_dns(struct node *all, struct err *err)
{
	struct work *w = all->ctx;

	w->has_changed = true;
	return converge(all->run, w->wish, err) < 0 ? -1 : 0;
}

static const struct step adding = {
	.name = "local-dns",
	.doing = "configuring CoreDNS",
	.action = "set up CoreDNS on every node",
	.done = "set up CoreDNS on every node",
	.check = check_dns,
	.apply = apply_dns,
};
static const struct step removing = {
	.name = "local-dns",
	.doing = "configuring CoreDNS",
	.action = "remove the DaemonSet " ADDONS_DNS,
	.done = "removed the DaemonSet " ADDONS_DNS,
	.check = check_dns,
	.apply = apply_dns,
};

int addons_keep_dns(struct run *r, struct err *err)
{
	return run_step_with(&r->all, &adding, &(struct work){ .wish = INV_KEEP }, err);
}

/* For a plugin that addons_judge() has not seen. Returns NULL if nothing is known against it. */
static const char *doubt_plugin(struct kube *k)
{
	auto_err struct err ignored = ERR_INIT;
	auto_json json_t *cilium = kube_get(k, CORE "/configmaps/cilium-config", &ignored);
	auto_json json_t *proxy = cilium ? kube_get(k, APPS "/daemonsets/kube-proxy", &ignored) :
					   NULL;

	if (!json_object_size(cilium))
		return proxy && !json_object_size(proxy) ? ADDON_DNS_NO_PROXY : NULL;
	return !strcmp(json_find_text(cilium, "data.enable-service-topology"), "true") ?
		       NULL :
		       ADDON_DNS_CILIUM;
}

bool addons_misses_cache(struct kube *k)
{
	auto_err struct err ignored = ERR_INIT;
	auto_json json_t *service = kube_get(k, CORE "/services/kube-dns-upstream", &ignored);

	return json_object_size(service) &&
	       strcmp(json_find_text(service, "spec.trafficDistribution"), "PreferSameNode") != 0;
}

/* Addons may need DNS. */
static bool waits_later(const struct run *r)
{
	const struct node *seed = r->now->seed;

	return seed && seed->is_new && seed->inv->control_plane && !r->inv->naddons &&
	       r->inv->failover.local_dns == INV_ON;
}

int addons_await_dns(struct run *r, struct err *err)
{
	return waits_later(r) && addons_has_dns(r->now->api) ? await_pods(&r->all, err) : 0;
}

int addons_apply_dns(struct run *r, struct err *err)
{
	struct work w = { .wish = r->inv->failover.local_dns };

	if (run_step_with(&r->all, w.wish == INV_OFF ? &removing : &adding, &w, err) < 0)
		return -1;
	if (!w.obstacle && w.wish == INV_ON && r->now->api && !inventory_has_plugin(r->inv))
		w.obstacle = doubt_plugin(r->now->api);
	if (w.obstacle)
		run_warn(&r->all, "failover.localDNS: %s", w.obstacle);
	else if (w.wish == INV_ON && r->now->api && addons_misses_cache(r->now->api))
		run_warn(&r->all, "failover.localDNS: " ADDONS_DNS_CACHE "; " ADDONS_DNS_CACHE_FIX);
	return w.has_changed && w.wish != INV_OFF && !waits_later(r) ? await_pods(&r->all, err) : 0;
}
