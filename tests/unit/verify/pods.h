/* Pods on the simulated cluster: what pkg/parts/verify creates in the API, and what verify-pod.sh prints in them. */
#ifndef TESTS_VERIFY_PODS_H
#define TESTS_VERIFY_PODS_H

#include "../steps/apply.h"
#include "yaml/json.h"

#define PODS_ERROR "failed to find plugin"
#define PODS_POLICIES "/apis/networking.k8s.io/v1/namespaces/kube-system/networkpolicies"
#define PODS_PLUGIN \
	"{\"metadata\":{\"namespace\":\"net\",\"name\":\"plugin\"},\"spec\":{\"selector\":{\"matchLabels\":{\"app\":\"plugin\"}}," \
	"\"template\":{\"spec\":{\"hostNetwork\":true,\"containers\":[{\"name\":\"c\",\"ports\":[]}],\"volumes\":[{\"configMap\":{\"name\":\"conf\"}},{\"hostPath\":{\"path\":\"/etc/cni/net.d\"}}]}}},\"status\":{%s}}"

static struct {
	bool stuck[SIM_NODES], full[SIM_NODES]; /* pods do not start there */
	bool cut[SIM_NODES];                    /* from the pods of all other nodes */
	bool no_local[SIM_NODES];               /* Services */
	bool refuses, has_policy;
	bool has_controller, has_other_policy; /* the second in another namespace */
	bool is_open[SIM_NODES], is_closed[SIM_NODES]; /* whatever the test's policy allows */
	bool tests_policy;                             /* that one exists */
	int tested_policies;
	int lacks_account; /* for so many requests */
	bool restart_helps;      /* of the plugin's pod on a node that is stuck */
	bool has_no_successor;   /* that pod */
	bool copy_fails;         /* that pod's, on any node */
	bool is_idle;            /* the controller manager */
	bool has_new_settings;   /* the plugin's ConfigMap */
	bool drops[SIM_NODES];   /* its pods' packets, by a policy */
	int copies;              /* that exist */
	int starting, most_starting; /* pods that were created since the last list */
	const char *rollout;     /* the status of the plugin's DaemonSet; may be NULL */
	int made[SIM_NODES];     /* pods, so far */
	int restarted[SIM_NODES]; /* the plugin's */
	json_t *all;             /* that exist */
} pods;

/* Call it after a change of the faults. */
static inline void pods_teach(struct sim *s)
{
	for (int i = 0; i < SIM_NODES; i++) {
		auto_buf struct buf heard = BUF_INIT;

		for (int k = 0; k < SIM_NODES; k++)
			if (!pods.cut[i] && !pods.cut[k])
				buf_printf(&heard, "10.244.%d.2 ok\n", k);
		buf_printf(&heard, "%s%s", pods.is_idle ? "" : "10.96.0.5 ok\n", pods.no_local[i] ? "" : "10.96.0.6 ok\n");
		remote_fake_answer(s->nodes[i].fake, "how='drops'", 0, pods.drops[i] ? "drops iptables -P FORWARD DROP\n" : "", "");
		remote_fake_answer(s->nodes[i].fake, "how='image'", 0, "pause:3.10\n", "");
		remote_fake_answer(s->nodes[i].fake, "how='serve'", 0, "", "");
		remote_fake_answer(s->nodes[i].fake, "how='connect'", 0, buf_str(&heard), "");
		remote_fake_answer(s->nodes[i].fake, "how='resolve'", 0, "10.96.0.10\n10.96.0.1\n", "");
		remote_fake_answer(s->nodes[i].fake, "mark=/var/lib/hactl/untested", 0, "", "");
	}
}

static inline void pods_reset(struct sim *s)
{
	json_decref(pods.all);
	memset(&pods, 0, sizeof(pods));
	pods_teach(s);
}

static inline void pods_create(const char *text)
{
	json_t *pod = json_loads(text, 0, NULL);
	int i = json_find_text(pod, "spec.nodeName")[1] - '1';
	auto_free char *address = buf_text("10.244.%d.2", i);

	json_object_set_new(pod, "status",
			    pods.full[i]  ? json_pack("{s:s, s:s}", "phase", "Failed", "reason", "OutOfpods") :
			    pods.stuck[i] ? json_pack("{s:s}", "phase", "Pending") :
					    json_pack("{s:s, s:[{s:{s:{}}}]}", "podIP", address, "containerStatuses", "state", "running"));
	pods.all = pods.all ?: json_object();
	json_object_set_new(pods.all, json_find_text(pod, "metadata.name"), pod);
	pods.made[i]++;
	if (++pods.starting > pods.most_starting)
		pods.most_starting = pods.starting;
}

static inline void pods_list(struct buf *body)
{
	const char *name, *comma = "";
	json_t *pod;

	pods.starting = 0;
	buf_puts(body, "{\"items\":[");
	json_object_foreach(pods.all, name, pod) {
		auto_free char *text = json_dumps(pod, 0);

		buf_printf(body, "%s%s", comma, text);
		comma = ",";
	}
	buf_puts(body, "]}");
}

/* For sim.asked. */
static inline bool pods_answer(struct sim *s, const char *request, struct buf *body)
{
	char name[64];
	int node;

	(void)s;
	if (strstr(request, "POST /api/v1/namespaces/kube-system/pods ") && pods.lacks_account) {
		pods.lacks_account--;
		buf_puts(body, "{\"code\":403,\"kind\":\"Status\",\"message\":\"error looking up service account kube-system/default\"}");
	} else if (strstr(request, "POST /api/v1/namespaces/kube-system/pods ")) {
		if (!pods.refuses)
			pods_create(strstr(request, "\r\n\r\n"));
		buf_puts(body, pods.refuses ? SIM_FORBIDDEN : "{\"kind\":\"Pod\"}");
	} else if (strstr(request, "POST /api/v1/namespaces/kube-system/services ")) {
		buf_printf(body, "{\"spec\":{\"clusterIP\":\"10.96.0.%d\"}}", strstr(request, "\"Local\"") ? 6 : 5);
	} else if (strstr(request, "/pods?labelSelector=hactl-verify")) {
		pods_list(body);
	} else if (sscanf(request, "DELETE /api/v1/namespaces/kube-system/pods/%63[a-z0-9-]", name) == 1) {
		json_object_del(pods.all, name);
	} else if (strstr(request, "/events?")) {
		buf_puts(body, "{\"items\":[{\"type\":\"Warning\",\"message\":\"" PODS_ERROR "\"}]}");
	} else if (strstr(request, " /apis/apps/v1/daemonsets?")) {
		buf_printf(body, "{\"items\":[" PODS_PLUGIN "%s]}", pods.rollout ?: "",
			   pods.has_controller ? ",{\"metadata\":{\"namespace\":\"kube-system\",\"name\":\"hactl-policies\"}}" : "");
	} else if (strstr(request, "POST " PODS_POLICIES " ")) {
		pods.tests_policy = true;
		pods.tested_policies++;
		buf_puts(body, "{\"kind\":\"NetworkPolicy\"}");
	} else if (strstr(request, PODS_POLICIES "?labelSelector=hactl-verify")) {
		buf_puts(body, pods.tests_policy ? "{\"items\":[{\"metadata\":{\"name\":\"test\"}}]}" : "{}");
	} else if (strstr(request, "DELETE " PODS_POLICIES "/test")) {
		pods.tests_policy = false;
	} else if (pods.has_other_policy && strstr(request, "networking.k8s.io/v1/networkpolicies")) {
		buf_puts(body, "{\"items\":[{\"metadata\":{\"namespace\":\"shop\",\"name\":\"db\"}}]}");
	} else if (sscanf(request, "GET /api/v1/namespaces/net/pods?limit=100&labelSelector=app%%3Dplugin&fieldSelector=spec.nodeName%%3Dm%d", &node) == 1) {
		if (!pods.has_no_successor || !pods.restarted[node - 1])
			buf_printf(body, "{\"items\":[{\"metadata\":{\"namespace\":\"net\",\"name\":\"m%d\",\"uid\":\"%d\"},"
					 "\"status\":{\"conditions\":[{\"type\":\"Ready\",\"status\":\"True\"}]}}]}", node, pods.restarted[node - 1]);
	} else if (strstr(request, "POST /api/v1/namespaces/net/pods ")) {
		assert_true(strstr(request, "\"command\":[\"/hactl-runs-nothing\"]") && !strstr(request, "\"ports\""));
		pods.copies++;
	} else if (strstr(request, "GET /api/v1/namespaces/net/pods/hactl-trial ")) {
		buf_printf(body, "{\"status\":{\"conditions\":[{\"type\":\"PodScheduled\"}],\"containerStatuses\":[{\"state\":{\"terminated\":{\"message\":\"%s\"}}}]}}",
			   pods.copy_fails ? "no runc" : "stat /hactl-runs-nothing: no such file");
	} else if (pods.copies && strstr(request, "/net/pods?labelSelector=hactl-trial ")) {
		buf_puts(body, "{\"items\":[{\"metadata\":{\"name\":\"hactl-trial\"}}]}");
	} else if (strstr(request, "DELETE /api/v1/namespaces/net/pods/hactl-trial?")) {
		pods.copies--;
	} else if (pods.has_new_settings && strstr(request, "/net/configmaps/conf ")) {
		buf_puts(body, "{\"metadata\":{\"managedFields\":[{\"time\":\"2027-01-01T00:00:00Z\"}]}}");
	} else if (pods.is_idle && (strstr(request, "/daemonsets?labelSelector=hactl-proof") || strstr(request, "/endpointslices?"))) {
		buf_puts(body, "{\"items\":[]}");
	} else if (sscanf(request, "DELETE /api/v1/namespaces/net/pods/m%d", &node) == 1) {
		pods.restarted[node - 1]++;
		pods.stuck[node - 1] &= !pods.restart_helps;
	} else if (pods.has_policy && strstr(request, "networking.k8s.io/v1/namespaces/kube-system/networkpolicies")) {
		buf_puts(body, "{\"items\":[{\"metadata\":{\"namespace\":\"kube-system\",\"name\":\"deny\"},\"spec\":{\"podSelector\":{}}}]}");
	} else {
		return false;
	}
	buf_puts(body, body->len ? "" : "{}");
	return true;
}

#endif
