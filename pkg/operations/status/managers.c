/* Finds a scheduler or a controller manager that holds its lease, and leaves work undone. */
#include <string.h>
#include <sys/param.h>

#include "status/work.h"

#define LEASES "/apis/coordination.k8s.io/v1" STATUS_SYSTEM "leases/"
#define UNPLACED "/api/v1/pods?limit=100&resourceVersion=0&fieldSelector=spec.nodeName%3D"
#define PLACED "/api/v1/events?limit=500&fieldSelector=reason%3DScheduled"
/* No selector finds those that wait, and all would take too long in a large cluster. */
#define DEPLOYMENTS "/apis/apps/v1/deployments?limit=300"

#define IDLE_S 60   /* also for a new leader to read all objects */
#define RENEWED_S 15
#define BINDING_S 660 /* the scheduler waits 10 minutes for a pod's volumes, without a word */
#define REACTION_MS 1000

/* Sets *where to " on HOST" if the program has led for a minute, and to "" if it needs no lease.
 * The caller frees it. */
static int find_leader(const struct status_work *w, const char *name, char **where, struct err *err)
{
	auto_free char *path = kube_path(LEASES, name);
	auto_json json_t *lease = kube_get(w->api, path, err);
	const char *holder = json_find_text(lease, "spec.holderIdentity");

	if (!lease)
		return -1;
	if (!json_object_size(lease))
		*where = strs_copy("");
	else if (*holder &&
		 w->st->now - kube_time(json_find_text(lease, "spec.renewTime")) < RENEWED_S &&
		 w->st->now - kube_time(json_find_text(lease, "spec.acquireTime")) >= IDLE_S)
		*where = buf_text(" on %.*s", (int)MIN(strcspn(holder, "_"), 253), holder);
	return 0;
}

/* ---- the scheduler ---- */

static bool waits_for_claims(const json_t *pod)
{
	const json_t *volume;

	JSON_EACH(volume, json_find(pod, "spec.volumes"))
		if (json_find(volume, "persistentVolumeClaim") || json_find(volume, "ephemeral"))
			return true;
	return false;
}

/* A scheduler that finds no node for a pod says so in this condition. */
static bool is_overlooked(const struct status_work *w, const json_t *pod)
{
	return !strcmp(json_find_text(pod, "spec.schedulerName"), "default-scheduler") &&
	       !strcmp(json_find_text(pod, "status.phase"), "Pending") &&
	       !kube_condition(pod, "PodScheduled") && !json_find(pod, "spec.resourceClaims") &&
	       !json_find(pod, "metadata.deletionTimestamp") &&
	       status_age(w, pod, "PodScheduled") >= (waits_for_claims(pod) ? BINDING_S : IDLE_S);
}

static int note_latest(void *latest, const json_t *event, struct err *)
{
	int64_t at = kube_time(kube_text(event, "eventTime")) ?:
			     kube_time(kube_text(event, "lastTimestamp"));

	*(int64_t *)latest = MAX(*(int64_t *)latest, at);
	return 0;
}

/* One that places other pods only has a long queue. */
static int judge_scheduler(const struct status_work *w, const json_t *pod, struct err *err)
{
	auto_free char *where = nullptr;
	int64_t placed = 0;

	if (find_leader(w, "kube-scheduler", &where, err) < 0 ||
	    (where && kube_each(w->api, PLACED, note_latest, &placed, err) < 0))
		return -1;
	if (where && w->st->now - placed >= IDLE_S)
		PROBLEM(&w->st->run->all, "scheduler-idle",
			"kube-scheduler%s does no work, so new pods do not start: it has not "
			"looked at the pod %.63s/%.253s\n"
			"check its log, and restart it",
			where, json_find_text(pod, "metadata.namespace"),
			json_find_text(pod, "metadata.name"));
	return 0;
}

int status_check_scheduler(struct status_work *w, struct err *err)
{
	auto_json json_t *list = kube_get(w->api, UNPLACED, err);
	const json_t *pod;

	JSON_EACH(pod, json_find(list, "items"))
		if (is_overlooked(w, pod))
			return judge_scheduler(w, pod, err);
	return list ? 0 : -1;
}

/* ---- the controllers ---- */

int status_report_idle(const struct status_work *w, const char *kind, const json_t *workload,
		       struct err *err)
{
	const struct node *all = &w->st->run->all;
	auto_free char *where = nullptr;
	auto_json json_t *event = kube_last_event(w->api, workload, err);

	if (!event || find_leader(w, "kube-controller-manager", &where, err) < 0)
		return -1;
	/* older controllers write no status while the API refuses their pods */
	if (where && strcmp(kube_text(event, "reason"), "FailedCreate") != 0 &&
	    !problem_find(all, "controller-manager-idle"))
		PROBLEM(all, "controller-manager-idle",
			"kube-controller-manager%s does no work, so nothing replaces failed pods: "
			"it has not acted on the %s %.63s/%.253s\n"
			"check its log, and restart it",
			where, kind, json_find_text(workload, "metadata.namespace"),
			json_find_text(workload, "metadata.name"));
	return 0;
}

json_t *status_read_again(struct status_work *w, const char *kinds, const json_t *workload,
			  struct err *err)
{
	auto_free char *space = kube_path("/apis/apps/v1/namespaces/",
					  json_find_text(workload, "metadata.namespace")),
		       *list = buf_text("%s/%s/", space, kinds),
		       *path = kube_path(list, json_find_text(workload, "metadata.name"));
	struct clock_poll poll = { w->st->deadline_ms, REACTION_MS, REACTION_MS };

	if (!w->has_paused)
		(void)run_pause(w->st->run, &poll);
	w->has_paused = true;
	return kube_get(w->api, path, err);
}

/* The controller gives up on a Deployment whose ReplicaSet the API refuses, and leaves a DaemonSet
 * alone that is being deleted. */
static bool is_unseen(const json_t *workload)
{
	return !json_find(workload, "metadata.deletionTimestamp") &&
	       json_integer_value(json_find(workload, "status.observedGeneration")) <
		       json_integer_value(json_find(workload, "metadata.generation")) &&
	       strcmp(kube_text(kube_condition(workload, "Progressing"), "reason"),
		      "ReplicaSetCreateError") != 0;
}

static bool has_waited(const struct status_work *w, const json_t *workload)
{
	return is_unseen(workload) && w->st->now - kube_last_change(workload) >= IDLE_S;
}

/* Not every change leaves its time, so the controller gets a moment. */
static int check_workloads(struct status_work *w, const json_t *list, const char *kind,
			   const char *kinds, struct err *err)
{
	const json_t *workload;

	JSON_EACH(workload, list) {
		if (!has_waited(w, workload))
			continue;
		auto_json json_t *now = status_read_again(w, kinds, workload, err);

		if (!now)
			return -1;
		if (has_waited(w, now))
			return status_report_idle(w, kind, now, err);
	}
	return 0;
}

int status_check_controllers(struct status_work *w, struct err *err)
{
	auto_json json_t *list = kube_get(w->api, DEPLOYMENTS, err);

	if (!list ||
	    check_workloads(w, json_find(list, "items"), "Deployment", "deployments", err) < 0)
		return -1;
	return check_workloads(w, w->daemons, "DaemonSet", "daemonsets", err);
}
