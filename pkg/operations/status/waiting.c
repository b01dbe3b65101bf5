/* Finds nodes that do not start their pods, or do not keep them. */
#include <string.h>

#include "base/pattern.h"
#include "status/work.h"
#include "tmpl/tmpl.h"

#define WAITING \
	"/api/v1/pods?limit=100&resourceVersion=0&fieldSelector=status.phase%3DPending," \
	"spec.nodeName%21%3D"
#define USUAL_S 10    /* for two attempts of a kubelet */
#define SILENT_S 150  /* a kubelet reports volumes that it waits for after 2 minutes */
#define EVENTS_S 3000 /* the API keeps them for an hour */
/* Each pod costs a request. Those of one owner fail alike. */
#define MAX_ON_NODE 8
#define MAX_PODS 40
#define NETWORK_WISHES "@(k8s.v1.cni.cncf.io/networks|cni.projectcalico.org/ip*|*gress-bandwidth)"
#define DISK_MS 1500

/* ---- pods ---- */

struct search {
	struct status_work *work;
	struct strs owners; /* "NODE UID" */
	struct strs nodes;  /* once for each of these */
};

static bool has_begun(const json_t *pod)
{
	const json_t *first = json_array_get(json_find(pod, "status.initContainerStatuses"), 0);

	return json_find(first, "state.running") || json_find(first, "state.terminated");
}

/* For a limit that lacks its unit, or has "m" for "M". */
static bool lacks_memory(const json_t *pod)
{
	const json_t *c;

	JSON_EACH(c, json_find(pod, "spec.containers")) {
		const char *limit = json_find_text(c, "resources.limits.memory");

		if (*limit && !strpbrk(limit, "MGT") && (strlen(limit) < 7 || strchr(limit, 'm')))
			return true;
	}
	return false;
}

/* Returns true if the pod asks for more than the usual sandbox. */
static bool is_demanding(const json_t *pod)
{
	const json_t *annotations = json_find(pod, "metadata.annotations");
	const char *key;
	json_t *value;

	json_object_foreach((json_t *)annotations, key, value)
	{
		if (pattern_matches(NETWORK_WISHES, key, 0))
			return true;
	}
	return json_find(pod, "spec.runtimeClassName") ||
	       json_find(pod, "spec.securityContext.sysctls") ||
	       json_find(pod, "spec.securityContext.seLinuxOptions") ||
	       json_find(pod, "spec.securityContext.seccompProfile.localhostProfile") ||
	       json_find(pod, "spec.securityContext.appArmorProfile.localhostProfile") ||
	       json_find(pod, "spec.setHostnameAsFQDN") || json_find(pod, "spec.resourceClaims") ||
	       json_is_false(json_find(pod, "spec.hostUsers")) || lacks_memory(pod);
}

/* A sandbox and a token need nothing from the application. An image, a volume and a container do,
 * so there only the errors of a machine count. */
static bool is_of_node(const json_t *pod, const json_t *event)
{
	const char *reason = kube_text(event, "reason"), *message = kube_text(event, "message");

	if (pattern_matches("FailedCreatePod@(SandBox|Container)", reason, 0))
		return !is_demanding(pod) && !strstr(message, "OOM-killed");
	if (strstr(message, "for volume \"kube-api-access"))
		return !pattern_matches("*serviceaccount*not found*", message, 0);
	if (pattern_matches("Failed@(Mount|MapVolume|AttachVolume)", reason, 0))
		return false;
	return pattern_matches(
		"*@(no space left|too many open files|input/output error|snapshot "
		"*does not exist|apparmor_parser|failed to start shim|services have not "
		"yet been read)*",
		message, FNM_CASEFOLD);
}

/* Returns why the node does not start the pod, or NULL. Borrowed. */
static const char *find_fault(const json_t *pod, const json_t *event, int64_t age)
{
	if (json_is_true(json_find(event, "fails")))
		return json_integer_value(json_find(event, "count")) > 1 && is_of_node(pod, event) ?
			       kube_text(event, "message") :
			       NULL;
	if (age < SILENT_S || *kube_text(event, "reason"))
		return NULL;
	if (!json_find(pod, "status.startTime"))
		return "the kubelet has not accepted it";
	return age < EVENTS_S && !json_find(pod, "status.podIP") && !is_demanding(pod) ?
		       "it has no sandbox, and the kubelet reports no reason" :
		       NULL;
}

static bool takes_turn(struct search *s, const struct node *n, const json_t *pod)
{
	const json_t *owner = json_array_get(json_find(pod, "metadata.ownerReferences"), 0);
	auto_free char *key = buf_text("%s %s", n->name,
				       kube_text(owner ?: json_find(pod, "metadata"), "uid"));
	int earlier = 0;

	for (size_t i = 0; i < s->nodes.n; i++)
		earlier += !strcmp(s->nodes.v[i], n->name);
	if (earlier == MAX_ON_NODE || s->owners.n == MAX_PODS || strs_has(&s->owners, key))
		return false;
	strs_add(&s->owners, key);
	strs_add(&s->nodes, n->name);
	return true;
}

static int check_pod(void *ctx, const json_t *pod, struct err *err)
{
	struct search *s = ctx;
	const struct node *n = status_node_of(s->work, pod);
	int64_t age = status_age(s->work, pod, "PodScheduled");

	if (!n || !status_is_up(n->status) || strs_has(&s->work->starting, n->name) ||
	    age < USUAL_S || has_begun(pod) || problem_find(n, "pods-do-not-start") ||
	    !takes_turn(s, n, pod))
		return 0;
	auto_json json_t *event = kube_last_event(s->work->api, pod, err);
	const char *fault = event ? find_fault(pod, event, age) : NULL;

	if (fault)
		PROBLEM(n, "pods-do-not-start",
			"cannot start pod %.63s/%.253s: %.600s\n"
			"check the network plugin's pod, and 'journalctl -u kubelet -u containerd' "
			"on "
			"the node",
			json_find_text(pod, "metadata.namespace"),
			json_find_text(pod, "metadata.name"), fault);
	return event ? 0 : -1;
}

int status_check_waiting(struct status_work *w, struct err *err)
{
	struct search s = { .work = w };
	int rc = kube_each(w->api, WAITING, check_pod, &s, err);

	strs_release(&s.owners);
	strs_release(&s.nodes);
	return rc;
}

/* ---- taints ---- */

/* Returns "; /var is 95% full", or "" if the node does not tell. The caller frees it. */
static char *find_fullest(const struct status_node *n)
{
	const struct remote_var vars[] = { { "root", facts_kubelet_root(&n->node->facts) },
					   { NULL, NULL } };
	const struct remote_cmd cmd = { .script = tmpl_text("status-disk.sh"),
					.name = "status-disk.sh",
					.vars = vars,
					.timeout_ms = DISK_MS };
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_err struct err ignored = ERR_INIT;

	if (!status_is_up(n) || clock_ms() + DISK_MS > n->all->deadline_ms ||
	    remote_check(n->node->remote, &cmd, &res, &ignored) < 0 || !res.out.len)
		return strs_copy("");
	return buf_text("; %.*s", (int)strcspn(res.out.data, "\n"), res.out.data);
}

static void report_pressure(const struct status_node *n, const char *kind)
{
	auto_free char *disk = *kind == 'd' ? find_fullest(n) : NULL;

	PROBLEM(n->node, "node-pressure",
		"evicts pods, and takes no new ones: %s%.200s\n"
		"free some %s on the node; the kubelet then waits 5 minutes before it takes pods",
		kind, disk ?: "",
		disk         ? "disk space" :
		*kind == 'm' ? "memory" :
			       "process IDs");
}

/* A script may install that controller after 'hactl apply'. */
static void report_waiting(const struct status_work *w, const struct status_node *n,
			   const char *key)
{
	PROBLEM(n->node, "node-uninitialized",
		"takes no new pods until a controller removes the taint %.300s\n"
		"install or check that controller, such as your cloud's controller manager",
		key);
	problem_last(w->st->run)->risk = w->st->without_network;
}

static void judge_taint(const struct status_work *w, const struct status_node *n, const char *key)
{
	if (pattern_matches("node.kubernetes.io/@(disk|memory|pid)-pressure", key, 0))
		report_pressure(n, strchr(key, '/') + 1);
	else if (pattern_matches("@(node.kubernetes.io/network-unavailable|*/agent-not-ready)", key,
				 0) &&
		 status_is_up(n) && !strs_has(&w->starting, n->inv->name))
		PROBLEM(n->node, "plugin-not-ready",
			"takes no new pods until its network plugin removes the taint %.300s\n"
			"check the network plugin's pod on the node",
			key);
	else if (pattern_matches("*/@(uninitialized|unregistered)", key, 0) && status_is_up(n))
		report_waiting(w, n, key);
}

int status_check_taints(struct status_work *w, struct err *)
{
	for (const struct status_node *n = w->st->nodes; n < w->st->nodes + w->st->n; n++)
		for (size_t i = 0; n->listed && i < n->listed->ntaints; i++)
			judge_taint(w, n, n->listed->taints[i].key);
	return 0;
}
