/* Gives the controllers objects that start no pod, and waits for their answers. */
#include "proof/parts.h"

#define NAME "hactl-proof"
#define APPS "/apis/apps/v1/namespaces/kube-system"
#define JOBS "/apis/batch/v1/namespaces/kube-system/jobs"
#define BASELINE_MS 5000
#define WORK_MS 30000 /* a new leader reads all objects first */

#define LABELS "{\"" NAME "\": \"none\"}"
#define CONTAINERS \
	"\"containers\": [{\"name\": \"none\", \"image\": \"registry.k8s.io/pause:3.10\"}]"
#define PODS(more) \
	"{" more "\"selector\": {\"matchLabels\": " LABELS "}, \"template\": {\"metadata\": " \
	"{\"labels\": " LABELS "}, \"spec\": {\"nodeSelector\": " LABELS ", " CONTAINERS "}}}"
#define DAEMON_SET 1
#define OURS "?labelSelector=" NAME

static const struct task {
	const char *kind, *collection, *spec;
	const char *results, *field; /* a list whose first item then has this field */
} tasks[] = {
	{ "Deployment", APPS "/deployments", PODS("\"replicas\": 0, "), APPS "/replicasets" OURS,
	  "status.observedGeneration" },
	[DAEMON_SET] = { "DaemonSet", APPS "/daemonsets", PODS(""), APPS "/daemonsets" OURS,
			 "status.observedGeneration" },
	{ "Job", JOBS,
	  "{\"parallelism\": 0, \"template\": {\"spec\": {\"restartPolicy\": \"Never\", " CONTAINERS
	  "}}}",
	  JOBS OURS, "status.startTime" },
	{ "Service", PROOF_SYSTEM "/services",
	  "{\"clusterIP\": \"None\", \"selector\": " LABELS "}",
	  "/apis/discovery.k8s.io/v1/namespaces/kube-system/endpointslices" OURS, "addressType" },
	{ NULL, NULL, NULL, NULL, NULL },
};

static int await_result(struct proof_ask *a, const struct task *t, struct err *err)
{
	const struct run *r = a->proof->run;
	struct clock_poll poll = run_poll(r, a->is_baseline ? BASELINE_MS : WORK_MS, 500);

	do {
		auto_json json_t *list = kube_get(a->api, t->results, err);
		const json_t *items = json_object_get(list, "items");

		if (!list)
			return -1;
		if (!items || json_find(json_array_get(items, 0), t->field))
			return 0; /* without items, this release lacks the API */
	} while (run_pause(r, &poll));
	return err_set(err, ERR_UNHEALTHY, "nothing acts on a new %s", t->kind);
}

static int try_task(struct proof_ask *a, const struct task *t, struct err *err)
{
	json_t *object = json_pack("{s:{s:s, s:{s:s}}, s:o}", "metadata", "name", NAME, "labels",
				   NAME, "none", "spec", json_loads(t->spec, 0, NULL));
	auto_json json_t *made = proof_post(a, t->collection, object, err);

	return made ? await_result(a, t, err) : -1;
}

/* Does not count on the garbage collector. */
static int clean_up(struct proof_ask *a, const struct task *t, struct err *err)
{
	auto_free char *path = buf_text("%s/" NAME "?propagationPolicy=Background", t->collection);

	if (kube_delete(a->api, path, err) < 0)
		return -1;
	return kube_delete(a->api, t->results, err);
}

static int run_task(struct proof_ask *a, const struct task *t, struct err *err)
{
	auto_err struct err why = ERR_INIT;

	if (clean_up(a, t, err) < 0) /* after a run that was killed */
		return -1;
	int rc = try_task(a, t, err);

	if (clean_up(a, t, &why) < 0)
		run_warn(a->subject->node, "cannot delete the %s kube-system/" NAME ": %s", t->kind,
			 why.msg);
	return rc;
}

int proof_controllers(struct proof_ask *a, struct err *err)
{
	for (const struct task *t = tasks; t->kind; t++)
		if (run_task(a, t, err) < 0)
			return -1;
	return 0;
}

int proof_daemon_sets(struct run *r, struct err *err)
{
	struct proof p = { .run = r, .cluster.node = &r->all };
	struct proof_ask a = { .proof = &p, .subject = &p.cluster, .api = r->now->api };

	return run_task(&a, &tasks[DAEMON_SET], err);
}
