/* What an upgrade would do to CoreDNS, kube-proxy and etcd. */
#include "../steps/heard.h"

#include "../steps/apply.h"
#include "kube/client.h"
#include "upgrade/upgrade.h"

/* As kubeadm 1.34.3 writes it, with the API's defaults. */
static const char pod_1_34[] =
	"{'affinity':{'podAntiAffinity':{'preferredDuringSchedulingIgnoredDuringExecution':[{"
	"'podAffinityTerm':{'labelSelector':{'matchExpressions':[{'key':'k8s-app','operator':'In',"
	"'values':['kube-dns']}]},'topologyKey':'kubernetes.io/hostname'},'weight':100}]}},"
	"'dnsPolicy':'Default','nodeSelector':{'kubernetes.io/os':'linux'},"
	"'priorityClassName':'system-cluster-critical','restartPolicy':'Always',"
	"'schedulerName':'default-scheduler','securityContext':{},'serviceAccount':'coredns',"
	"'serviceAccountName':'coredns','terminationGracePeriodSeconds':30,"
	"'tolerations':[{'key':'CriticalAddonsOnly','operator':'Exists'},"
	"{'effect':'NoSchedule','key':'node-role.kubernetes.io/control-plane'}],"
	"'volumes':[{'configMap':{'defaultMode':420,'items':[{'key':'Corefile','path':'Corefile'}],"
	"'name':'coredns'},'name':'config-volume'}]}";
static const char container_1_34[] =
	"{'args':['-conf','/etc/coredns/Corefile'],'image':'registry.k8s.io/coredns/coredns:v1.12.1',"
	"'imagePullPolicy':'IfNotPresent','livenessProbe':{'failureThreshold':5,'httpGet':{"
	"'path':'/health','port':'liveness-probe','scheme':'HTTP'},'initialDelaySeconds':60,"
	"'periodSeconds':10,'successThreshold':1,'timeoutSeconds':5},'name':'coredns',"
	"'ports':[{'containerPort':53,'name':'dns','protocol':'UDP'},"
	"{'containerPort':53,'name':'dns-tcp','protocol':'TCP'},"
	"{'containerPort':9153,'name':'metrics','protocol':'TCP'},"
	"{'containerPort':8080,'name':'liveness-probe','protocol':'TCP'},"
	"{'containerPort':8181,'name':'readiness-probe','protocol':'TCP'}],"
	"'readinessProbe':{'failureThreshold':3,'httpGet':{'path':'/ready','port':'readiness-probe',"
	"'scheme':'HTTP'},'periodSeconds':10,'successThreshold':1,'timeoutSeconds':1},"
	"'resources':{'limits':{'memory':'170Mi'},'requests':{'cpu':'100m','memory':'70Mi'}},"
	"'securityContext':{'allowPrivilegeEscalation':false,'capabilities':{"
	"'add':['NET_BIND_SERVICE'],'drop':['ALL']},'readOnlyRootFilesystem':true},"
	"'terminationMessagePath':'/dev/termination-log','terminationMessagePolicy':'File',"
	"'volumeMounts':[{'mountPath':'/etc/coredns','name':'config-volume','readOnly':true}]}";

static struct sim s;
static struct scene {
	const char *pod, *container; /* fields that replace those above */
	const char *metadata;        /* of the pods */
	const char *settings;        /* more lines of the ClusterConfiguration */
	const char *last;            /* where the upgrade ends */
	const char *addons_to;       /* checks only the addons, for this release */
	const char *etcd_image;      /* in the manifest of m1 */
	const char *plugin;
	const char *release, *manager; /* of the cluster, and of the image's field */
	bool no_dns, no_proxy, no_maps, discards, allows_apis;
} scene;

static json_t *parse(const char *text)
{
	auto_buf struct buf b = BUF_INIT;

	put_json(&b, text ? text : "{}");
	return MUST(json_loads(buf_str(&b), 0, NULL));
}

static json_t *edited(const char *original, const char *fields)
{
	auto_json json_t *edits = parse(fields);
	json_t *o = parse(original);

	json_object_update(o, edits);
	return o;
}

static bool put_deployment(struct buf *body)
{
	json_t *pod = edited(pod_1_34, scene.pod);

	json_object_set_new(pod, "containers",
			    json_pack("[o]", edited(container_1_34, scene.container)));
	auto_free char *owners = buf_text("{'managedFields':[{'manager':'flux','fieldsV1':{'f:image':{}}},"
					  "{'manager':'%s','fieldsV1':{'f:spec':{'k:coredns':{'f:image':{}}}}}]}", scene.manager ?: "kubeadm");
	auto_json json_t *list = json_pack("{s:[{s:o,s:{s:{s:o,s:o}}}]}", "items", "metadata", parse(owners), "spec", "template",
					   "metadata", parse(scene.metadata), "spec", pod);
	auto_free char *text = json_dumps(list, 0);

	return put_json(body, text);
}

static bool asked(struct sim *sim, const char *request, struct buf *body)
{
	auto_free char *settings = buf_text(
		"{'data':{'ClusterConfiguration':'apiVersion: kubeadm.k8s.io/v1beta4\\n"
		"kind: ClusterConfiguration\\nkubernetesVersion: %s\\n%s\\n'}}",
		scene.release ?: SIM_OLD, scene.settings ? scene.settings : "");

	(void)sim;
	if (strstr(request, "/configmaps/kubeadm-config "))
		return put_json(body, settings);
	if (strstr(request, "/deployments?"))
		return scene.no_dns ? put_json(body, "{'items':[]}") : put_deployment(body);
	if (strstr(request, "/daemonsets?"))
		return put_json(body, scene.no_proxy ? "{'items':[]}" : "{'items':[{}]}");
	if (strstr(request, "/configmaps/kube-proxy ") || strstr(request, "/configmaps/coredns "))
		return put_json(body, scene.no_maps ? "{}" : "{'data':{'config.conf':'','Corefile':''}}");
	return false;
}

static int plan(struct run *r, struct err *err)
{
	r->opt.upgrade = (struct run_upgrade){ .version = SIM_OLD_NEXT,
					       .last = scene.last ? scene.last : SIM_OLD_NEXT,
					       .discard_edits = scene.discards,
					       .allows_removed_apis = scene.allows_apis };
	heard_begin(r);
	if (cluster_open(r, err) < 0 || cluster_read_documents(r, err) < 0)
		return -1;
	((struct inventory *)r->inv)->plugin.name = scene.plugin;
	if (scene.etcd_image) {
		free(r->nodes[0].plane.pods[PLANE_ETCD].image);
		r->nodes[0].plane.pods[PLANE_ETCD].image = strs_copy(scene.etcd_image);
	}
	if (!scene.addons_to)
		return heard_end(r, upgrade_check(r, err));
	r->opt.upgrade.version = scene.addons_to;
	return heard_end(r, upgrade_check_addons(r, err) < 0 || problem_count(r) ? -1 : 0);
}

/* problem: a part of what stops the upgrade, or NULL if nothing does. */
static void expect(const char *problem, struct scene what)
{
	auto_err struct err err = ERR_INIT;
	struct told told;

	scene = what;
	int rc = run_recipe_on(&s, plan, &told, &err);

	if (problem)
		assert_heard(problem);
	else if (rc < 0)
		fail_msg("%s: %s", err.msg, buf_str(&heard));
	assert_int_equal(rc, problem ? -1 : 0);
}
#define EXPECT(problem, ...) expect(problem, (struct scene){ __VA_ARGS__ })

static void what_kubeadm_writes_is_no_edit(void **state)
{
	(void)state;
	EXPECT(NULL, .metadata = "{'creationTimestamp':null,'labels':{'k8s-app':'kube-dns'},"
				 "'annotations':{'kubectl.kubernetes.io/restartedAt':'now'}}");
	EXPECT(NULL, .pod = "{'affinity':null,'nodeSelector':{'beta.kubernetes.io/os':'linux'},"
			    "'volumes':[{'name':'config-volume','configMap':{'name':'coredns',"
			    "'items':[{'key':'Corefile-backup','path':'Corefile'}]}}]}",
	       .container = "{'image':'k8s.gcr.io/coredns:1.7.0',"
			    "'livenessProbe':{'httpGet':{'path':'/health','port':8080}},"
			    "'readinessProbe':{'httpGet':{'path':'/ready','port':8181}},"
			    "'securityContext':{'capabilities':{'drop':['all']}}}");
}

static void the_configured_image_is_no_edit(void **state)
{
	(void)state;
	EXPECT(NULL, .settings = "imageRepository: r.io:5000/k8s",
	       .container = "{'image':'r.io:5000/k8s/coredns:v1.12.0'}");
	EXPECT(NULL, .settings = "dns: {imageRepository: r.io/dns, imageTag: own}",
	       .container = "{'image':'r.io/dns/coredns:own'}");
	EXPECT(NULL, .settings = "imageRepository: r.io/new");
}

static void edits_of_coredns_are_named(void **state)
{
	(void)state;
	EXPECT("edited: image: r.io/coredns:v1.12.1", .container = "{'image':'r.io/coredns:v1.12.1'}");
	EXPECT("edited: image: ", .container = "{'image':'registry.k8s.io/coredns/coredns:v1.12.4'}");
#define LATER .release = "v1.36.2", .addons_to = "v1.36.3", .container = "{'image':'registry.k8s.io/coredns/coredns:v1.15.9'}"
	EXPECT(NULL, LATER);
	EXPECT("edited: image: ", LATER, .manager = "kubectl-set");
	EXPECT(NULL, LATER, .manager = "kubectl-set", .settings = "dns: {imageTag: v1.15.9}");
	EXPECT("edited: nodeSelector", .pod = "{'nodeSelector':{'dns':''}}");
	EXPECT("edited: volumes", .pod = "{'volumes':[{'name':'zones','emptyDir':{}}]}");
	EXPECT("edited: hostNetwork", .pod = "{'hostNetwork':true}");
	EXPECT("edited: env;", .container = "{'env':[{'name':'TOKEN','value':'secret'}]}");
	EXPECT("edited: ports", .container = "{'ports':[{'name':'dns','hostPort':53}]}");
	EXPECT("edited: no livenessProbe", .container = "{'livenessProbe':null}");
	EXPECT("edited: annotations", .metadata = "{'annotations':{'prometheus.io/scrape':'true'}}");
	EXPECT(NULL, .pod = "{'hostNetwork':true}", .discards = true);
	assert_heard("coredns loses hostNetwork");
}

static void an_addon_that_was_removed_does_not_come_back(void **state)
{
	(void)state;
	EXPECT("delete configmap kube-proxy", .no_proxy = true, .discards = true);
	EXPECT("delete configmap coredns", .no_dns = true);
	EXPECT(NULL, .no_proxy = true, .no_dns = true, .no_maps = true);
}

static void since_1_32_only_the_configuration_keeps_an_addon_out(void **state)
{
	(void)state;
	EXPECT("'proxy: {disabled: true}'", .no_proxy = true, .no_maps = true, .addons_to = "v1.32.1");
	EXPECT(NULL, .no_proxy = true, .no_maps = true, .addons_to = "v1.31.9");
	EXPECT(NULL, .no_proxy = true, .settings = "proxy: {disabled: true}", .addons_to = "v1.34.3");
	EXPECT(NULL, .pod = "{'hostNetwork':true}", .settings = "dns: {disabled: true}",
	       .addons_to = "v1.34.3");
}

static void a_pinned_etcd_must_have_the_options_that_kubeadm_writes(void **state)
{
	const char *pinned = "etcd: {local: {imageTag: 3.5.24-0}}";

	(void)state;
	EXPECT("etcd-pinned: ", .settings = pinned, .last = "v1.36.2");
	EXPECT(NULL, .settings = pinned, .last = "v1.35.6");
	EXPECT(NULL, .settings = "etcd: {local: {imageTag: 3.6.5-0}}", .last = "v1.37.0");
}

static void etcd_cannot_skip_a_minor_release(void **state)
{
	(void)state;
	EXPECT("etcd-skips-release: m1", .etcd_image = "r.io:5000/etcd:3.2.24-0@sha256:0");
	EXPECT(NULL, .etcd_image = "r.io/etcd:3.2.24", .settings = "etcd: {local: {imageTag: 3.3.10}}");
	EXPECT("from 3.5.24-0 to v3.7.1", .etcd_image = "r.io/etcd:3.5.24-0",
	       .settings = "etcd: {local: {imageTag: v3.7.1}}");
	EXPECT(NULL, .etcd_image = "r.io/etcd:3.4.13-0");
}

#define EXPERIMENTAL "extraArgs: [{name: experimental-compact-hash-check-enabled, value: x}]"

static void options_that_are_gone_are_named(void **state)
{
	(void)state;
	EXPECT("'NodeLocalCRISocket' in 1.37", .last = "v1.37.0",
	       .settings = "featureGates: {NodeLocalCRISocket: true}");
	EXPECT("'concurrent-service-syncs' in 1.37", .last = "v1.37.0",
	       .settings = "controllerManager: {extraArgs: [{name: concurrent-service-syncs, value: x}]}");
	EXPECT("'cloud-config' in 1.33", .last = "v1.33.0",
	       .settings = "apiServer: {extraArgs: [{name: cloud-config, value: x}]}");
	EXPECT("'experimental-compact-hash-check-enabled' in 1.37", .last = "v1.37.0",
	       .settings = "etcd: {local: {" EXPERIMENTAL "}}");
	EXPECT(NULL, .last = "v1.36.0", .settings = "etcd: {local: {" EXPERIMENTAL "}}");
	EXPECT(NULL, .last = "v1.37.0",
	       .settings = "etcd: {local: {imageTag: 3.6.11-0, " EXPERIMENTAL "}}");
}

static void what_a_node_reports_is_judged(void **state)
{
	(void)state;
	remote_fake_answer(s.nodes[0].fake, "version='" SIM_OLD "'", 0,
			   "flag register-schedulable true\nuncounted\n", "");
	EXPECT("--register-schedulable", .last = "v1.34.3");
	EXPECT(NULL, .last = "v1.33.4");
	assert_heard("m1 warning: cannot read the API server's metrics");
}

static void a_removed_api_stops_only_an_upgrade_that_has_not_begun(void **state)
{
	(void)state;
	remote_fake_answer(s.nodes[0].fake, "version='" SIM_OLD "'", 0,
			   "api 1.22 5 ingresses.v1beta1.extensions\nwatched 1.21 5 a.v1beta1.b\n", "");
	EXPECT("removed-api-used: m1: in the last 5 h, clients have used the API ingresses", .last = SIM_OLD_LATER);
	EXPECT(NULL, .last = SIM_OLD_NEXT);
	assert_heard("warning: Kubernetes 1.21 does not have the API a.v1beta1.b");
	EXPECT(NULL, .last = SIM_OLD_LATER, .allows_apis = true);
	assert_heard("warning: in the last 5 h");
	strcpy(s.nodes[1].upgrading, "apply " SIM_OLD_NEXT);
	EXPECT(NULL, .last = SIM_OLD_LATER);
	assert_heard("warning: in the last 5 h");
	*s.nodes[1].upgrading = '\0';
}

static int start(void **state)
{
	if (setup(state) < 0)
		return -1;
	sim_start_with(&s, SIM_OLD); /* so that each later release can be the target */
	assert_applies(&s, true);
	s.installed = SIM_OLD_NEXT;
	s.asked = asked;
	s.dry_run = true;
	return 0;
}

static int stop(void **state)
{
	sim_stop(&s);
	buf_release(&heard);
	return cleanup(state);
}

static void what_the_last_release_may_break_is_a_warning(void **state)
{
#define FLEX "controllerManager: {extraArgs: [{name: flex-volume-plugin-dir, value: /flex}]}"
	(void)state;
	EXPECT(NULL, .last = "v1.37.0", .plugin = "calico", .settings = FLEX);
	assert_heard("calico is not tested with Kubernetes after 1.36");
	assert_heard("no longer mounts /flex");
	EXPECT(NULL, .last = "v1.35.0", .plugin = "calico", .settings = FLEX);
	assert_null(strstr(buf_str(&heard), "calico"));
	assert_null(strstr(buf_str(&heard), "/flex"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(what_the_last_release_may_break_is_a_warning),
		cmocka_unit_test(what_kubeadm_writes_is_no_edit),
		cmocka_unit_test(the_configured_image_is_no_edit),
		cmocka_unit_test(edits_of_coredns_are_named),
		cmocka_unit_test(an_addon_that_was_removed_does_not_come_back),
		cmocka_unit_test(since_1_32_only_the_configuration_keeps_an_addon_out),
		cmocka_unit_test(a_pinned_etcd_must_have_the_options_that_kubeadm_writes),
		cmocka_unit_test(etcd_cannot_skip_a_minor_release),
		cmocka_unit_test(options_that_are_gone_are_named),
		cmocka_unit_test(what_a_node_reports_is_judged),
		cmocka_unit_test(a_removed_api_stops_only_an_upgrade_that_has_not_begun),
	};

	return cmocka_run_group_tests(tests, start, stop);
}
