/* What an API server has, and what it admits. */
#include "cluster/live.h"
#include "plane/settings.h"
#include "proof/parts.h"

int proof_same_data(struct proof_ask *a, struct err *err)
{
	auto_json json_t *space = proof_get(a, PROOF_SYSTEM, err);
	json_t *uid = json_find(space, "metadata.uid");
	const json_t *before = proof_note(a, "uid", uid);

	if (!space)
		return -1;
	if (before && !json_equal(before, uid))
		return err_set(err, ERR_UNHEALTHY, "kube-system has another UID");
	return 0;
}

/* The server must decrypt each one to see that it lacks the label, and sends none. Other namespaces
 * can have too many, so one stands for them. */
int proof_secrets(struct proof_ask *a, struct err *err)
{
	if (proof_try(a, PROOF_SYSTEM "/secrets?labelSelector=hactl-proof", err) < 0)
		return -1;
	return proof_try(a, "/api/v1/secrets?limit=1", err);
}

/* Only Kubernetes' stable APIs count: an upgrade removes others. */
int proof_apis(struct proof_ask *a, struct err *err)
{
	auto_json json_t *list = proof_get(a, "/apis", err), *served = json_object();
	const json_t *group, *version;
	const char *lost;

	if (!list)
		return -1;
	JSON_EACH(group, json_object_get(list, "groups"))
		JSON_EACH(version, json_object_get(group, "versions"))
			if (plane_matches(kube_text(version, "groupVersion"),
					  "@(+([a-z])|*.k8s.io)/v[0-9]"))
				json_object_set_new(served, kube_text(version, "groupVersion"),
						    json_true());
	lost = proof_find_lost(a, "apis", served);
	if (lost)
		return err_set(err, ERR_UNHEALTHY, "it does not serve %s", lost);
	/* the list has the APIs that other servers have registered, too */
	PLANE_EACH(lost, served) {
		auto_free char *path = buf_text("/apis/%s", lost);

		if (!strchr(lost, '.') && proof_try(a, path, err) < 0)
			return -1;
	}
	return 0;
}

/* Notes the path of one that is available. */
static int find_aggregated(struct proof_ask *a, struct err *err)
{
	auto_json json_t *list = proof_get(
		a,
		"/apis/apiregistration.k8s.io/v1/"
		"apiservices?labelSelector=%21kube-aggregator.kubernetes.io%2Fautomanaged",
		err);
	const json_t *api;

	JSON_EACH(api, json_object_get(list, "items")) {
		const json_t *state = json_array_get(json_find(api, "status.conditions"), 0);
		auto_free char *group = kube_path("/apis/", json_find_text(api, "spec.group")),
			       *version = kube_path("/", json_find_text(api, "spec.version"));
		auto_json json_t *path = json_sprintf("%s%s", group, version);

		if (json_find(api, "spec.service.name") &&
		    !strcmp(kube_text(state, "status"), "True"))
			proof_note(a, "aggregated", path);
	}
	return list ? 0 : -1;
}

int proof_aggregation(struct proof_ask *a, struct err *err)
{
	const char *path;

	if (a->is_baseline && find_aggregated(a, err) < 0)
		return -1;
	path = json_string_value(proof_note(a, "aggregated", NULL));
	if (!path || proof_try(a, path, err) == 0)
		return 0;
	if (err->kind == ERR_UNHEALTHY)
		return -1;
	err_clear(err); /* not a refusal: a drain may have moved its pod */
	return 0;
}

/* Admission gives the pod its token and its priority. */
int proof_new_pod(struct proof_ask *a, struct err *err)
{
	json_t *pod = json_pack("{s:{s:s}, s:{s:b, s:b, s:s, s:[{s:s, s:s, s:{s:b}}]}}", "metadata",
				"name", "hactl-proof", "spec", "hostNetwork", 1,
				"automountServiceAccountToken", 1, "priorityClassName",
				"system-node-critical", "containers", "name", "none", "image",
				"registry.k8s.io/pause:3.10", "securityContext", "privileged", 1);
	auto_json json_t *made = proof_post(a, PROOF_SYSTEM "/pods?dryRun=All", pod, err),
			 *given = json_object();
	const char *lost;

	if (!made)
		return -1;
	if (json_find(made, "spec.volumes"))
		json_object_set_new(given, "token", json_true());
	if (json_find(made, "spec.priority"))
		json_object_set_new(given, "priority", json_true());
	lost = proof_find_lost(a, "pod", given);
	return lost ? err_set(err, ERR_UNHEALTHY, "it would get no %s", lost) : 0;
}

/* The API lists a node as Ready for a while after it has failed. */
static bool is_absent(const struct run *r, const char *name)
{
	const struct node *n = run_node(r, name);

	return n && (n->skipped || !n->remote);
}

static bool has_changed(const struct proof *p, const char *name)
{
	const struct node *n = run_node(p->run, name);

	return n && n->changed;
}

/* A kubelet reports it up to 10 s after its start, which is after its own proof. */
static const char *find_pressure(const struct kube_node *k)
{
	for (size_t i = 0; i < k->ntaints; i++)
		if (plane_matches(k->taints[i].key, "node.kubernetes.io/*-pressure"))
			return k->taints[i].key;
	return NULL;
}

/* A tenant must not choose what a host calls. */
static bool is_running(const struct proof_ask *a, const struct kube_node *k)
{
	if (a->subject->node->run != a->proof->run)
		return inventory_node(a->proof->run->inv, k->name);
	return cluster_reaches(a->subject->node, k->internal_ip,
			       run_plane(a->proof->run)->kubelet_port);
}

/* A node that was deleted or turned off meanwhile, as by an autoscaler, has not failed by the
 * change. */
int proof_nodes(struct proof_ask *a, struct err *err)
{
	auto_kube_nodes struct kube_nodes nodes = { NULL, 0 };
	auto_json json_t *ready = json_object(), *unready = json_object();
	const json_t *before = proof_note(a, "ready", ready);

	if (kube_list_nodes(a->api, &nodes, unready, err) < 0)
		return -1;
	for (size_t i = 0; i < nodes.n; i++) {
		const struct kube_node *k = &nodes.v[i];
		const struct node *n = run_node(a->proof->run, k->name);
		const char *why = kube_why_unready(unready, k->name);

		if (is_absent(a->proof->run, k->name))
			continue;
		if (!why || (a->is_baseline && n && !live_is_down(n, LIVE_READY)))
			json_object_set_new(ready, k->name, json_boolean(!find_pressure(k)));
		if (find_pressure(k) && json_is_true(json_object_get(before, k->name)) &&
		    has_changed(a->proof, k->name))
			return err_set(err, ERR_UNHEALTHY, "%s has the taint %s", k->name,
				       find_pressure(k));
		if (why && !a->is_baseline && json_object_get(before, k->name) && !k->cordoned &&
		    (has_changed(a->proof, k->name) || is_running(a, k)))
			return err_set(err, ERR_FAILED, "%s is not Ready: %s", k->name, why);
	}
	return 0;
}
