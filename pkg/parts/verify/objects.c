/* The pods, Services and NetworkPolicy of a test, in the API. */
#include <string.h>

#include "base/pattern.h"
#include "kube/object.h"
#include "run/wait.h"
#include "verify/parts.h"

#define SPACE "/api/v1/namespaces/kube-system"
#define POLICIES "/apis/networking.k8s.io/v1/namespaces/kube-system/networkpolicies"
#define LABEL VERIFY_LABEL
#define OURS "?labelSelector=" LABEL
#define LIFE_S 1800 /* in case hactl is killed */

static json_t *field(const json_t *object, const char *first, const char *second)
{
	return json_object_get(json_object_get(object, first), second);
}

/* Takes ownership of body, which may be NULL. Returns the answer. The caller frees it. */
static json_t *request(struct kube *k, const char *method, const char *path, json_t *body,
		       struct err *err)
{
	auto_free char *text = body ? MUST(json_dumps(body, JSON_COMPACT)) : NULL;
	const struct kube_request q = {
		.method = method, .path = path, .body = text, .len = text ? strlen(text) : 0
	};
	auto_answer struct kube_answer a = { 0 };
	int tries;

	json_decref(body);
	if (kube_send_patiently(k, &q, &a, &tries, err) < 0)
		return NULL;
	if (a.status == (body ? 409 : 404)) /* an attempt without an answer did it */
		return json_object();
	if (a.status / 100 != 2)
		return kube_refused(k, &q, &a, err), NULL;
	return kube_parse(k, &q, &a, err);
}

json_t *verify_post(struct kube *k, const char *path, json_t *object, struct err *err)
{
	auto_free char *own = buf_text("%s/%s", path, json_find_text(object, "metadata.name"));
	auto_json json_t *made = request(k, "POST", path, object, err);

	return made && !json_object_size(made) ? kube_get(k, own, err) : TAKE(made);
}

json_t *verify_pod_spec(const struct verify_pod *p)
{
	json_t *rights = json_pack("{s:b, s:b, s:i, s:{s:[s]}, s:{s:s}}",
				   "allowPrivilegeEscalation", 0, "runAsNonRoot", 1, "runAsUser",
				   65535, "capabilities", "drop", "ALL", "seccompProfile", "type",
				   "RuntimeDefault");

	return json_pack("{s:s, s:b, s:i, s:[{s:s}], s:[{s:s, s:s, s:s, s:o}]}", "nodeName",
			 p->node->name, "automountServiceAccountToken", 0,
			 "terminationGracePeriodSeconds", 1, "tolerations", "operator", "Exists",
			 "containers", "name", "pause", "image", p->image, "imagePullPolicy",
			 "IfNotPresent", "securityContext", rights);
}

static json_t *describe_pod(const struct verify *v, const struct verify_pod *p)
{
	json_t *spec = verify_pod_spec(p);

	json_object_set_new(spec, "activeDeadlineSeconds", json_integer(LIFE_S));
	return json_pack("{s:{s:s, s:{s:s}}, s:o}", "metadata", "name", p->name, "labels", LABEL,
			 p == verify_pod_of(p->node) ? v->id : "neighbor", "spec", spec);
}

#define NO_ACCOUNT "error looking up service account"
#define ACCOUNT_MS 60000

/* A webhook that fails gives status 500. A missing account is a fault of the controllers. */
static bool is_excused(const struct verify *v, const char *what, struct err *err)
{
	if (!v->tests || !pattern_matches("*HTTP @(400|403|422)", err->msg, 0) ||
	    strstr(err->msg, NO_ACCOUNT))
		return false;
	run_warn(&v->run->all, "%s not checked, because the API refuses the test: %.500s", what,
		 strstr(err->msg, ": POST ") ? strstr(strstr(err->msg, ": POST ") + 1, ": ") + 2 :
					       err->msg);
	err_clear(err);
	return true;
}

/* Before 1.22, the API ignores the policy, and the local Service is like the other one. */
static int create_service(struct verify *v, bool is_local, char **address, struct err *err)
{
	auto_free char *name = buf_text(LABEL "-%s%s", v->id, is_local ? "-local" : "");
	auto_json json_t *service = verify_post(
		v->run->now->api, SPACE "/services",
		json_pack("{s:{s:s, s:{s:s}}, s:{s:{s:s}, s:[{s:i}], s:s*}}", "metadata", "name",
			  name, "labels", LABEL, v->id, "spec", "selector", LABEL, v->id, "ports",
			  "port", VERIFY_PORT, "internalTrafficPolicy", is_local ? "Local" : NULL),
		err);

	if (!service)
		return is_excused(v, "Services are", err) ? 0 : -1;
	*address = strs_copy(kube_text(json_object_get(service, "spec"), "clusterIP"));
	return 0;
}

int verify_create_policy(struct verify *v, struct err *err)
{
	auto_free char *name = buf_text(LABEL "-%s", v->id);
	json_t *spec = json_pack("{s:{s:[{s:s, s:s}]}, s:[{s:[{s:{s:{s:s}}}]}]}", "podSelector",
				 "matchExpressions", "key", LABEL, "operator", "Exists", "ingress",
				 "from", "podSelector", "matchLabels", LABEL, v->id);
	auto_json json_t *policy = verify_post(v->run->now->api, POLICIES,
					       json_pack("{s:{s:s, s:{s:s}}, s:o}", "metadata",
							 "name", name, "labels", LABEL, v->id,
							 "spec", spec),
					       err);

	if (!policy)
		return is_excused(v, "NetworkPolicies are", err) ? 0 : -1;
	return 1;
}

static void drop_rest(struct verify *v, struct verify_pod *first)
{
	verify_each_and_neighbor(v, p) if (p >= first) verify_pod_release(p);
}

/* In a new cluster, the controllers create the pod's account only once they have a leader. */
static json_t *create_pod(const struct verify *v, const struct verify_pod *p, struct err *err)
{
	struct clock_poll poll = run_poll(v->run, ACCOUNT_MS, 500);

	for (;; err_clear(err)) {
		json_t *made = request(v->run->now->api, "POST", VERIFY_PODS, describe_pod(v, p),
				       err);

		if (made || !strstr(err->msg, NO_ACCOUNT) || !run_pause(v->run, &poll))
			return made;
	}
}

/* Control-plane nodes that are all busy at once can lose the VIP, and their clients' requests. */
static int await_start(struct verify *v, const struct verify_pod *p, struct err *err)
{
	struct clock_poll poll = run_poll(v->run, VERIFY_GLANCE_MS, 300);
	int rc;

	RUN_AWAIT(v->run, &poll, (rc = verify_read_pods(v, err)) < 0 || p->address || p->has_ended);
	return rc;
}

int verify_create(struct verify *v, struct err *err)
{
	verify_each_and_neighbor(v, p)
	{
		p->name = buf_text(LABEL "-%s-%d", v->id, (int)(p - v->pods));
		auto_json json_t *made = create_pod(v, p, err);

		if (!made && !is_excused(v, "some pods are", err))
			return -1;
		if (!made)
			drop_rest(v, p);
		else if (v->spares_servers && p->node->inv->control_plane &&
			 await_start(v, p, err) < 0)
			return -1;
	}
	if (create_service(v, false, &v->service, err) < 0)
		return -1;
	return v->service && !v->only_api ? create_service(v, true, &v->local_service, err) : 0;
}

/* Returns the message of the pod's last event if that is a warning, or NULL. The caller frees it.
 */
static char *last_warning(struct kube *k, const json_t *pod)
{
	auto_err struct err ignored = ERR_INIT;
	auto_json json_t *event = kube_last_event(k, pod, &ignored);

	return json_is_true(json_find(event, "fails")) ? strs_copy(kube_text(event, "message")) :
							 NULL;
}

static json_t *container_of(const json_t *pod)
{
	return json_array_get(field(pod, "status", "containerStatuses"), 0);
}

/* The caller frees it. */
static char *why_not_running(struct kube *k, const json_t *pod)
{
	const char *reason = kube_text(field(container_of(pod), "state", "waiting"), "reason");
	char *why = kube_pod_fault(k, pod, 1);

	if (!why && *json_find_text(pod, "status.message"))
		why = strs_copy(json_find_text(pod, "status.message"));
	if (!why)
		why = last_warning(k, pod);
	return why ? why : strs_copy(*reason ? reason : json_find_text(pod, "status.phase"));
}

void verify_read_pod(struct verify_pod *p, const json_t *pod)
{
	const char *address = kube_text(json_object_get(pod, "status"), "podIP");

	if (!*address || !field(container_of(pod), "state", "running")) {
		free(p->why);
		p->why = why_not_running(p->node->run->now->api, pod);
		p->has_ended = !strcmp(json_find_text(pod, "status.phase"), "Failed");
		p->lacks_room = !strncmp(json_find_text(pod, "status.reason"), "OutOf", 5);
		return;
	}
	p->address = strs_copy(address);
	p->uid = strs_copy(kube_text(json_object_get(pod, "metadata"), "uid"));
}

int verify_read_pods(struct verify *v, struct err *err)
{
	auto_json json_t *list = kube_get(v->run->now->api, VERIFY_PODS OURS, err);
	json_t *pod;

	verify_each_and_neighbor(v, p)
	{
		JSON_EACH(pod, json_object_get(list, "items"))
			if (p->name && !p->address &&
			    !strcmp(kube_text(json_object_get(pod, "metadata"), "name"), p->name))
				verify_read_pod(p, pod);
	}
	return list ? 0 : -1;
}

int verify_delete_each(struct kube *k, const char *path, const char *label, struct err *err)
{
	auto_free char *all = buf_text("%s?labelSelector=%s", path, label),
		       *prefix = buf_text("%s/", path);
	auto_json json_t *list = kube_get(k, all, err);
	json_t *object;

	JSON_EACH(object, json_object_get(list, "items")) {
		auto_free char *one = kube_path(prefix,
						kube_text(json_object_get(object, "metadata"),
							  "name")),
			       *now = buf_text(
				       "%s?gracePeriodSeconds=0&propagationPolicy=Background", one);
		auto_json json_t *answer = request(k, "DELETE", now, NULL, err);

		if (!answer)
			return -1;
	}
	return list ? 0 : -1;
}

int verify_delete(struct verify *v, struct err *err)
{
	struct kube *k = v->run->now->api;

	if (verify_delete_each(k, POLICIES, LABEL, err) < 0 ||
	    verify_delete_each(k, SPACE "/services", LABEL, err) < 0)
		return -1;
	return verify_delete_each(k, VERIFY_PODS, LABEL, err);
}

char *verify_find_fault(struct verify *v, const char *label, const char *node)
{
	auto_free char *path = buf_text(VERIFY_PODS "?labelSelector=%s%s%s", label,
					node ? "&fieldSelector=spec.nodeName%3D" : "",
					node ? node : "");
	auto_err struct err ignored = ERR_INIT;
	auto_json json_t *list = kube_get(v->run->now->api, path, &ignored);
	json_t *items = json_object_get(list, "items"), *pod;

	if (list && !json_array_size(items))
		return strs_copy("it has no pod");
	JSON_EACH(pod, items)
		if (!json_is_true(json_object_get(container_of(pod), "ready"))) {
			auto_free char *why = why_not_running(v->run->now->api, pod);

			return buf_text("its pod %s is not ready: %.500s",
					kube_text(json_object_get(pod, "metadata"), "name"), why);
		}
	return NULL;
}
