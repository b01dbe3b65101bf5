#include "drill/app.h"

#include <string.h>

#include "cluster/cluster.h"
#include "drill/client.h"

#define LABEL "hactl-drill"
#define SPACE "/v1/namespaces/kube-system"
#define JOBS "/apis/batch" SPACE "/jobs"
#define SETS "/apis/apps" SPACE "/replicasets"
#define SERVICES "/api" SPACE "/services"
#define ACCOUNTS "/api" SPACE "/serviceaccounts"
#define ROLES "/apis/rbac.authorization.k8s.io" SPACE "/roles"
#define BINDINGS "/apis/rbac.authorization.k8s.io" SPACE "/rolebindings"
#define LEASES "/apis/coordination.k8s.io" SPACE "/leases"
#define OWN_TAINTS "node.kubernetes.io/"
#define LIFE_S 90 /* after the last drill_app_extend() */
#define START_MS 90000
#define LIMIT_MS 2000

static const char *const parts[DRILL_PODS] = { "client", "kept", "lost" };

static json_t *owners(const struct drill_app *a)
{
	return json_pack("[{s:s, s:s, s:s, s:s}]", "apiVersion", "batch/v1", "kind", "Job", "name",
			 a->name, "uid", json_find_text(a->job, "metadata.uid"));
}

/* Frees object. The caller frees the result. */
static json_t *post(const struct drill_app *a, const char *path, json_t *object, struct err *err)
{
	auto_json json_t *whole = json_pack("{s:{s:s, s:{s:s}}}", "metadata", "name", a->name,
					    "labels", LABEL, a->name);

	if (a->job)
		json_object_set_new(json_object_get(whole, "metadata"), "ownerReferences",
				    owners(a));
	json_object_update_missing(whole, object);
	json_object_update(json_object_get(whole, "metadata"), json_object_get(object, "metadata"));
	json_decref(object);
	return verify_post(a->run->now->api, path, TAKE(whole), err);
}

static int create(const struct drill_app *a, const char *path, json_t *object, struct err *err)
{
	auto_json json_t *made = post(a, path, object, err);

	return made ? 0 : -1;
}

static int create_job(struct drill_app *a, struct err *err)
{
	json_t *spec = verify_pod_spec(&a->pods[DRILL_POD_KEPT]);

	json_object_set_new(spec, "restartPolicy", json_string("Never"));
	a->begin_ms = clock_ms();
	a->job = post(a, JOBS,
		      json_pack("{s:{s:i, s:i, s:i, s:{s:o}}}", "spec", "parallelism", 0,
				"activeDeadlineSeconds", LIFE_S, "ttlSecondsAfterFinished", 0,
				"template", "spec", spec),
		      err);
	return a->job ? 0 : -1;
}

/* The client can read the drill's Service, and nothing else. */
static int create_account(const struct drill_app *a, struct err *err)
{
	if (create(a, ACCOUNTS, json_object(), err) < 0 ||
	    create(a, ROLES,
		   json_pack("{s:[{s:[s], s:[s], s:[s], s:[s, s]}]}", "rules", "apiGroups", "",
			     "resources", "services", "resourceNames", a->name, "verbs", "get",
			     "watch"),
		   err) < 0)
		return -1;
	return create(a, BINDINGS,
		      json_pack("{s:{s:s, s:s}, s:[{s:s, s:s, s:s}]}", "roleRef", "kind", "Role",
				"name", a->name, "subjects", "kind", "ServiceAccount", "name",
				a->name, "namespace", "kube-system"),
		      err);
}

/* Leaves out the taints of a failed node, so that the API adds the cluster's defaults. */
static json_t *tolerations_for(const struct node *n)
{
	const struct kube_node *k = cluster_member(n->run, n->name);
	json_t *list = json_array();

	for (size_t i = 0; k && i < k->ntaints; i++)
		if (strncmp(k->taints[i].key, OWN_TAINTS, strlen(OWN_TAINTS)) != 0)
			json_array_append_new(list, json_pack("{s:s, s:s}", "key", k->taints[i].key,
							      "operator", "Exists"));
	return list;
}

/* A pod has no server after a reboot, so a probe keeps it out of the Service. */
static json_t *spec_of(const struct drill_app *a, int part)
{
	json_t *spec = verify_pod_spec(&a->pods[part]);

	if (part == DRILL_POD_CLIENT) {
		json_object_set_new(spec, "serviceAccountName", json_string(a->name));
		json_object_set_new(spec, "automountServiceAccountToken", json_true());
		return spec;
	}
	json_object_set_new(json_array_get(json_object_get(spec, "containers"), 0),
			    "readinessProbe",
			    json_pack("{s:{s:i}, s:i}", "tcpSocket", "port", VERIFY_PORT,
				      "periodSeconds", 2));
	if (part == DRILL_POD_LOST)
		json_object_set_new(spec, "tolerations", tolerations_for(a->pods[part].node));
	return spec;
}

static json_t *labels_of(const struct drill_app *a, int part)
{
	return json_pack("{s:s, s:s}", LABEL, part == DRILL_POD_CLIENT ? "" : a->name, LABEL "-pod",
			 a->pods[part].name);
}

static int wait_for_pod(const struct drill_app *a, struct verify_pod *p, struct err *err)
{
	struct clock_poll poll = clock_poll_start(START_MS, 1000);
	auto_free char *path = kube_path(VERIFY_PODS "/", p->name);

	do {
		auto_json json_t *pod = kube_get(a->run->now->api, path, err);

		if (!pod)
			return -1;
		drill_app_extend(a, a->run->now->api);
		verify_read_pod(p, pod);
		if (p->address)
			return 0;
	} while (run_pause(a->run, &poll));
	return err_set(err, ERR_UNHEALTHY, "a pod does not start: %.400s; run 'hactl verify'",
		       p->why);
}

static int start_pods(struct drill_app *a, struct err *err)
{
	for (int i = 0; i < DRILL_PODS; i++)
		if (create(a, VERIFY_PODS,
			   json_pack("{s:{s:s, s:o}, s:o}", "metadata", "name", a->pods[i].name,
				     "labels", labels_of(a, i), "spec", spec_of(a, i)),
			   err) < 0)
			return -1;
	for (int i = 0; i < DRILL_PODS; i++)
		if (wait_for_pod(a, &a->pods[i], err) < 0 ||
		    (i != DRILL_POD_CLIENT && verify_run(&a->pods[i], "serve", "lasting", err) < 0))
			return err_wrap(err, "%s", a->pods[i].node->name);
	return 0;
}

/* It adopts the pod that will be lost, and replaces it on the surviving node. */
static int create_set(const struct drill_app *a, struct err *err)
{
	auto_json json_t *labels = labels_of(a, DRILL_POD_LOST);

	return create(a, SETS,
		      json_pack("{s:{s:{s:O}, s:{s:{s:O}, s:o}}}", "spec", "selector",
				"matchLabels", labels, "template", "metadata", "labels", labels,
				"spec", spec_of(a, DRILL_POD_KEPT)),
		      err);
}

static int create_service(struct drill_app *a, struct err *err)
{
	auto_json json_t *own = post(a, SERVICES,
				     json_pack("{s:{s:{s:s}, s:[{s:i}]}}", "spec", "selector",
					       LABEL, a->name, "ports", "port", VERIFY_PORT),
				     err);
	auto_json json_t *api = own ? kube_get(a->run->now->api,
					       "/api/v1/namespaces/default/services/kubernetes",
					       err) :
				      NULL;

	if (!api)
		return -1;
	a->arguments = buf_text("%s %s %s %s %s", json_find_text(api, "spec.clusterIP"),
				json_find_text(own, "spec.clusterIP"), a->name,
				a->pods[DRILL_POD_KEPT].uid, a->pods[DRILL_POD_LOST].uid);
	return 0;
}

static int adopt_lease(const struct drill_app *a, struct err *err)
{
	return kube_patch(a->run->now->api, LEASES "/" DRILL_LEASE,
			  json_pack("{s:{s:o}}", "metadata", "ownerReferences", owners(a)), err);
}

/* Also those of an earlier drill. The Job is the last, because it deletes what is left. */
static int delete_objects(struct kube *k, struct err *err)
{
	static const char *const paths[] = { SETS,  SERVICES, VERIFY_PODS, BINDINGS,
					     ROLES, ACCOUNTS, JOBS,        NULL };

	for (const char *const *path = paths; *path; path++)
		if (verify_delete_each(k, *path, LABEL, err) < 0)
			return -1;
	return 0;
}

int drill_app_create(struct drill_app *a, struct node *survivor, struct node *victim,
		     struct err *err)
{
	*a = (struct drill_app){ .run = victim->run };
	a->name = buf_text(LABEL "-%jx", (uintmax_t)clock_wall_ms());
	for (int i = 0; i < DRILL_PODS; i++) {
		a->pods[i].node = i == DRILL_POD_LOST ? victim : survivor;
		a->pods[i].name = buf_text("%s-%s", a->name, parts[i]);
		if (verify_find_image(&a->pods[i], err) < 0)
			return err_wrap(err, "%s", a->pods[i].node->name);
	}
	if (delete_objects(a->run->now->api, err) < 0 || create_job(a, err) < 0 ||
	    create_account(a, err) < 0 || start_pods(a, err) < 0 || adopt_lease(a, err) < 0 ||
	    create_set(a, err) < 0)
		return -1;
	return create_service(a, err);
}

void drill_app_delete(struct drill_app *a)
{
	auto_err struct err err = ERR_INIT;

	if (a->job && delete_objects(a->run->now->api, &err) < 0)
		run_warn(&a->run->all,
			 "cannot delete the drill's pods: %s; the cluster deletes them after %d s",
			 err.msg, LIFE_S);
	for (int i = 0; i < DRILL_PODS; i++)
		verify_pod_release(&a->pods[i]);
	json_decref(a->job);
	free(a->name);
	free(a->arguments);
}

/* Reads an object, or patches it. Returns NULL without an answer. The caller frees it. */
static json_t *ask(struct kube *k, const char *prefix, const char *name, const char *patch)
{
	auto_free char *path = kube_path(prefix, name);
	const struct kube_request q = {
		.method = patch ? "PATCH" : "GET",
		.path = path,
		.type = patch ? "application/merge-patch+json" : NULL,
		.body = patch,
		.len = patch ? strlen(patch) : 0,
		.timeout_ms = LIMIT_MS,
	};
	auto_answer struct kube_answer answer = { 0 };
	auto_err struct err ignored = ERR_INIT;

	if (kube_request(k, &q, &answer, &ignored) < 0 || answer.status != 200)
		return NULL;
	return kube_parse(k, &q, &answer, &ignored);
}

void drill_app_extend(const struct drill_app *a, struct kube *k)
{
	auto_free char *patch = buf_text("{\"spec\":{\"activeDeadlineSeconds\":%jd}}",
					 (intmax_t)(clock_ms() - a->begin_ms) / 1000 + LIFE_S);

	json_decref(ask(k, JOBS "/", a->name, patch));
}

int64_t drill_app_touch(const struct drill_app *a, struct kube *k)
{
	auto_free char *patch =
		buf_text("{\"spec\":{\"template\":{\"metadata\":{\"annotations\":{\"" LABEL
			 "\":\"%jd\"}}}}}",
			 (intmax_t)clock_ms());
	auto_json json_t *set = ask(k, SETS "/", a->name, patch);

	return json_integer_value(json_find(set, "status.observedGeneration"));
}

int drill_app_node_ready(const struct drill_app *a, struct kube *k)
{
	auto_json json_t *node = ask(k, "/api/v1/nodes/", a->pods[DRILL_POD_LOST].node->name, NULL);
	json_t *condition;

	JSON_EACH(condition, json_find(node, "status.conditions"))
		if (!strcmp(kube_text(condition, "type"), "Ready"))
			return !strcmp(kube_text(condition, "status"), "True");
	return -1;
}

bool drill_app_is_replaced(const struct drill_app *a, struct kube *k)
{
	const char *lost = a->pods[DRILL_POD_LOST].name;
	auto_json json_t *list =
		ask(k, VERIFY_PODS "?resourceVersion=0&labelSelector=" LABEL "-pod%3D", lost, NULL);
	json_t *pod;

	JSON_EACH(pod, json_object_get(list, "items"))
		if (strcmp(json_find_text(pod, "metadata.name"), lost) != 0 &&
		    !strcmp(json_find_text(pod, "status.phase"), "Running"))
			return true;
	return false;
}
