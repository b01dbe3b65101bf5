/* The cluster's DNS, which kubeadm installs. */
#include <string.h>

#include "kube/client.h"
#include "kube/dns.h"
#include "kube/object.h"

/* All that kubeadm has written since 1.13, with the API's defaults. A list also holds the choices
 * for a single value, and true stands for a field that is compared elsewhere, or not at all. */
static const char known_pod[] =
	"{'affinity':{'podAntiAffinity':{'preferredDuringSchedulingIgnoredDuringExecution':[{"
	"'weight':100,'podAffinityTerm':{'topologyKey':'kubernetes.io/hostname','labelSelector':{"
	"'matchExpressions':[{'key':'k8s-app','operator':'In','values':['kube-dns']}]}}}]}},"
	"'containers':true,'tolerations':true,'dnsPolicy':'Default','restartPolicy':'Always',"
	"'nodeSelector':{'kubernetes.io/os':'linux','beta.kubernetes.io/os':'linux'},"
	"'priorityClassName':'system-cluster-critical','schedulerName':'default-scheduler',"
	"'serviceAccount':'coredns','serviceAccountName':'coredns',"
	"'terminationGracePeriodSeconds':30,'volumes':[{'name':'tmp','emptyDir':{}},"
	"{'name':'config-volume','configMap':{'name':'coredns','defaultMode':420,'items':[{"
	"'key':['Corefile','Corefile-backup'],'path':['Corefile','Corefile-backup']}]}}]}";
static const char known_container[] =
	"{'name':'coredns','image':true,'resources':true,'imagePullPolicy':'IfNotPresent',"
	"'args':['-conf','/etc/coredns/Corefile'],"
	"'terminationMessagePath':'/dev/termination-log','terminationMessagePolicy':'File',"
	"'volumeMounts':[{'name':'tmp','mountPath':'/tmp'},"
	"{'name':'config-volume','mountPath':'/etc/coredns','readOnly':[true]}],"
	"'ports':[{'name':['dns','dns-tcp'],'containerPort':53,'protocol':['UDP','TCP']},"
	"{'name':['metrics','liveness-probe','readiness-probe'],"
	"'containerPort':[9153,8080,8181],'protocol':'TCP'}],"
	"'livenessProbe':{'initialDelaySeconds':60,'timeoutSeconds':5,'periodSeconds':10,"
	"'successThreshold':1,'failureThreshold':5,"
	"'httpGet':{'path':'/health','port':[8080,'liveness-probe'],'scheme':'HTTP'}},"
	"'readinessProbe':{'timeoutSeconds':1,'periodSeconds':10,'successThreshold':1,"
	"'failureThreshold':3,'httpGet':{'path':['/ready','/health'],"
	"'port':[8080,8181,'readiness-probe'],'scheme':'HTTP'}},"
	"'securityContext':{'allowPrivilegeEscalation':false,'readOnlyRootFilesystem':[true],"
	"'procMount':'Default','capabilities':{'add':['NET_BIND_SERVICE'],'drop':['all','ALL']}}}";
static const char known_metadata[] =
	"{'labels':{'k8s-app':'kube-dns'},'annotations':{'kubectl.kubernetes.io/restartedAt':true,"
	"'scheduler.alpha.kubernetes.io/critical-pod':true}}";
static const char known_spec[] =
	"{'replicas':true,'selector':true,'template':true,'paused':true,"
	"'progressDeadlineSeconds':600,'revisionHistoryLimit':10,'strategy':{"
	"'type':'RollingUpdate','rollingUpdate':{'maxUnavailable':1,'maxSurge':['25%',1]}}}";

static bool is_known(const json_t *value, const json_t *known);

static bool is_one_of(const json_t *value, const json_t *choices)
{
	for (size_t i = 0; i < json_array_size(choices); i++) {
		const json_t *choice = json_array_get(choices, i);

		if (json_is_object(choice) ? is_known(value, choice) : json_equal(value, choice))
			return true;
	}
	return false;
}

/* Returns whether all of value is in known, which may be NULL. The parser limits the depth. */
static bool is_known(const json_t *value, const json_t *known)
{
	const char *key;
	json_t *field;

	if (json_is_true(known) || json_is_null(value))
		return true;
	for (size_t i = 0; i < json_array_size(value); i++)
		if (!is_one_of(json_array_get(value, i), known))
			return false;
	json_object_foreach((json_t *)value, key, field)
	{
		if (!is_known(field, json_object_get(known, key)))
			return false;
	}
	return json_is_array(value) || json_is_object(value) || json_equal(value, known) ||
	       is_one_of(value, known);
}

/* Lists only the names of fields, because a value can be a secret. */
static void compare_fields(const json_t *object, const char *known_text, struct strs *out)
{
	auto_free char *text = strs_copy(known_text);
	auto_json json_t *known = NULL;
	const char *key;
	json_t *field;

	for (char *quote = text; (quote = strchr(quote, '\''));)
		*quote = '"';
	known = MUST(json_loads(text, 0, NULL));
	json_object_foreach((json_t *)object, key, field)
	{
		if (!is_known(field, json_object_get(known, key)))
			strs_printf(out, "%.63s", key);
	}
}

/* Lists what every release writes, and the pod lacks. */
static void find_missing(const json_t *pod, const json_t *container, struct strs *out)
{
	static const char *const fields[] = { "livenessProbe", "securityContext" };

	for (size_t i = 0; i < countof(fields); i++)
		if (!json_object_size(json_object_get(container, fields[i])))
			strs_printf(out, "no %s", fields[i]);
	if (json_array_size(json_object_get(pod, "tolerations")) < 2)
		strs_add(out, "fewer tolerations");
}

/* kubeadm, app/phases/addons/dns/manifests.go: the same since 1.13. Newer templates also have an
 * affinity. */
static void compare_resources(const json_t *container, struct strs *out)
{
	static const char *const known[][3] = {
		{ "limits", "cpu", "" },
		{ "limits", "memory", "170Mi" },
		{ "limits", "ephemeral-storage", "" },
		{ "requests", "ephemeral-storage", "" },
		{ "requests", "cpu", "100m" },
		{ "requests", "memory", "70Mi" },
	};

	for (size_t i = 0; i < countof(known); i++) {
		const char *value = kube_text(
			json_object_get(json_object_get(container, "resources"), known[i][0]),
			known[i][1]);

		if (strcmp(value, known[i][2]))
			strs_printf(out, "resources.%s.%s: %s", known[i][0], known[i][1],
				    *value ? value : "none");
	}
}

static void compare_tolerations(const json_t *pod, struct strs *out)
{
	const json_t *toleration;
	size_t i;

	json_array_foreach(json_object_get(pod, "tolerations"), i, toleration)
	{
		const char *key = kube_text(toleration, "key");

		if (strcmp(key, "CriticalAddonsOnly") &&
		    strcmp(key, "node-role.kubernetes.io/master") &&
		    strcmp(key, "node-role.kubernetes.io/control-plane"))
			strs_printf(out, "a toleration of %s", *key ? key : "everything");
	}
}

/* Returns a list with the workload, or without it. The caller frees it. */
static json_t *get_workload(struct kube *k, const char *kind, const char *name, struct err *err)
{
	auto_free char *path = buf_text(
		"/apis/apps/v1/namespaces/kube-system/%s?fieldSelector=metadata.name%%3D%s", kind,
		name);

	return kube_get(k, path, err);
}

static const json_t *spec_of(const json_t *list)
{
	return json_object_get(json_array_get(json_object_get(list, "items"), 0), "spec");
}

static const json_t *pod_of(const json_t *list)
{
	return json_object_get(json_object_get(spec_of(list), "template"), "spec");
}

int kube_addon_image(struct kube *k, const char *kind, const char *name, struct buf *image,
		     struct err *err)
{
	auto_json json_t *list = get_workload(k, kind, name, err);
	const json_t *items = json_object_get(list, "items");

	if (!list)
		return -1;
	buf_puts(image, kube_text(json_array_get(json_object_get(pod_of(list), "containers"), 0),
				  "image"));
	return !items || json_array_size(items);
}

int kube_dns_image_was_set(struct kube *k, struct err *err)
{
	auto_json json_t *list = get_workload(k, "deployments", "coredns", err);
	const json_t *deployment = json_array_get(json_object_get(list, "items"), 0), *owner;
	bool has_owner = false;

	JSON_EACH(owner, json_find(deployment, "metadata.managedFields")) {
		auto_free char *fields = json_dumps(owner, JSON_COMPACT);

		if (!strstr(fields ?: "", "\"f:image\""))
			continue;
		if (strstr(kube_text(owner, "manager"), "kubeadm")) /* others may share it */
			return 0;
		has_owner = true;
	}
	return list ? has_owner : -1;
}

int kube_dns_edits(struct kube *k, struct strs *out, struct err *err)
{
	auto_json json_t *list = get_workload(k, "deployments", "coredns", err);
	const json_t *spec = spec_of(list), *pod = pod_of(list);
	const json_t *containers = json_object_get(pod, "containers");
	const json_t *container = json_array_get(containers, 0);

	if (!list)
		return -1;
	if (!pod)
		return 0;
	compare_resources(container, out);
	compare_tolerations(pod, out);
	if (json_array_size(containers) > 1)
		strs_add(out, "a second container");
	compare_fields(pod, known_pod, out);
	compare_fields(container, known_container, out);
	compare_fields(json_object_get(json_object_get(spec, "template"), "metadata"),
		       known_metadata, out);
	compare_fields(spec, known_spec, out);
	find_missing(pod, container, out);
	return 0;
}

/* Returns the pod that is missed least if there are several, and all are on one node. Borrowed. */
static const struct kube_pod *find_crowded(const struct kube_pods *pods)
{
	const struct kube_pod *found = NULL;
	int count = 0;

	for (size_t i = 0; i < pods->n; i++) {
		const struct kube_pod *p = &pods->v[i];

		if (p->ends || p->finished)
			continue;
		if (!*p->node || p->of_daemon_set || (found && strcmp(found->node, p->node)))
			return NULL;
		found = !found || found->ready ? p : found;
		count++;
	}
	return count > 1 ? found : NULL;
}

/* Returns a pod that an interrupted drain has released, if another one is ready. Borrowed. */
static const struct kube_pod *find_replaced(const struct kube_pods *pods)
{
	const struct kube_pod *found = NULL;
	bool has_successor = false;

	for (const struct kube_pod *p = pods->v; p < pods->v + pods->n; p++) {
		if (p->is_released && !p->ends)
			found = p;
		has_successor |= p->ready && !p->ends && !p->is_released;
	}
	return has_successor ? found : NULL;
}

int kube_spread_dns(struct kube *k, struct err *err)
{
	auto_kube_pods struct kube_pods pods = { NULL, 0 };

	if (kube_list_dns_pods(k, &pods, err) < 0)
		return -1;
	if (find_replaced(&pods))
		return kube_replace_pod(k, find_replaced(&pods), err);
	if (!find_crowded(&pods))
		return 0;
	return kube_replace_pod(k, find_crowded(&pods), err) < 0 ? -1 : 1;
}
