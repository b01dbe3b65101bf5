/* kubeadm's static pods as DaemonSets: which keys a container gets, and what restarts it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "hosted/parts.h"

#define PKI "/etc/kubernetes/pki/"

static const struct inv_node machine = { .name = "m1", .address = "192.0.2.11" };
static struct run hosts;
static struct node host = { .name = "m1", .inv = &machine, .run = &hosts };
static struct hosted *guest;
static json_t *pods, *keys;

static json_t *pod(const char *name, const char *option, const char *dir)
{
	return json_pack("{s:{s:[{s:s, s:[ss], s:[{s:s, s:s}]}], s:[{s:s, s:{s:s}}]}}", "spec", "containers", "name", name,
			 "command", name, option, "volumeMounts", "name", "certs", "mountPath", dir, "volumes", "name", "certs",
			 "hostPath", "path", dir);
}

static void set_key(const char *path, const char *base64)
{
	json_object_set_new(keys, path, json_string(base64));
	json_decref(guest->objects[HOSTED_KEYS]);
	guest->objects[HOSTED_KEYS] = hosted_pack(keys);
}

static int set_up(void **state)
{
	static const char *const paths[] = { PKI "ca.key", PKI "apiserver.key", PKI "etcd/ca.key", PKI "etcd/server.key",
					     "/etc/kubernetes/admin.conf", "/etc/kubernetes/scheduler.conf" };

	(void)state;
	cluster_new(&hosts);
	hosts.now->seed = &host;
	guest = hosted_new(&hosts, &hosts, "a");
	guest->port = 7443;
	keys = json_object();
	for (size_t i = 0; i < sizeof(paths) / sizeof(*paths); i++)
		set_key(paths[i], "YQ==");
	pods = json_pack("{s:o, s:o, s:o, s:o}", "etcd", pod("etcd", "--key-file=" PKI "etcd/server.key", PKI "etcd"),
			 "kube-apiserver", pod("kube-apiserver", "--tls-private-key-file=" PKI "apiserver.key", PKI),
			 "kube-controller-manager", pod("kube-controller-manager", "--cluster-signing-key-file=" PKI "ca.key", PKI),
			 "kube-scheduler",
			 pod("kube-scheduler", "--kubeconfig=/etc/kubernetes/scheduler.conf", "/etc/kubernetes/scheduler.conf"));
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	hosted_free(guest);
	cluster_free(&hosts);
	json_decref(pods);
	json_decref(keys);
	return 0;
}

static void has_only(enum hosted_object set, size_t volume, const char *path)
{
	auto_json json_t *body = hosted_describe(guest, set, pods);
	const json_t *sources = json_find(json_array_get(json_find(body, "spec.template.spec.volumes"), volume), "projected.sources");
	const json_t *items = json_find(json_array_get(sources, 0), "secret.items");

	assert_int_equal(json_array_size(sources), 1);
	assert_int_equal(json_array_size(items), 1);
	assert_string_equal(kube_text(json_array_get(items, 0), "path"), path);
}

static void a_container_gets_only_the_keys_that_it_names(void **state)
{
	(void)state;
	has_only(HOSTED_ETCD, 0, "server.key");
	has_only(HOSTED_PLANE, 0, "apiserver.key");
	has_only(HOSTED_PLANE, 1, "ca.key");
	has_only(HOSTED_PLANE, 2, "file");
}

static void no_container_of_the_plane_is_root_or_has_a_token(void **state)
{
	auto_json json_t *body = hosted_describe(guest, HOSTED_PLANE, pods);
	const json_t *containers = json_find(body, "spec.template.spec.containers"), *c;

	(void)state;
	assert_true(json_is_false(json_find(body, "spec.template.spec.automountServiceAccountToken")));
	assert_int_equal(json_array_size(containers), 3);
	JSON_EACH(c, containers) {
		assert_true(json_integer_value(json_find(c, "securityContext.runAsUser")) > 0);
		assert_non_null(json_find(c, "resources.requests.memory"));
	}
}

static bool restarts_for(enum hosted_object set, const char *path)
{
	auto_json json_t *before = hosted_describe(guest, set, pods), *after = NULL;

	set_key(path, "Yg==");
	after = hosted_describe(guest, set, pods);
	return !json_equal(before, after);
}

static void only_a_key_that_is_read_once_restarts_a_pod(void **state)
{
	(void)state;
	assert_true(restarts_for(HOSTED_PLANE, PKI "apiserver.key"));
	assert_false(restarts_for(HOSTED_PLANE, "/etc/kubernetes/admin.conf"));
	assert_false(restarts_for(HOSTED_ETCD, PKI "etcd/server.key"));
}

static void any_path_survives_a_secret(void **state)
{
	auto_json json_t *files = json_pack("{s:s, s:s}", "/a b/_2f", "YQ==", "/\xc3\xa4_", ""), *secret = hosted_pack(files),
			 *again = hosted_unpack(secret);

	(void)state;
	assert_true(json_equal(files, again));
	assert_non_null(json_object_get(json_object_get(secret, "data"), "_2fa_20b_2f_5f2f"));
}

static json_t *etcd_in(const char *phase)
{
	return json_pack("{s:{s:{s:s}}, s:{s:s}, s:{s:s}}", "metadata", "labels", "app", "etcd", "spec", "nodeName", "m1",
			 "status", "phase", phase);
}

static void a_pod_that_the_kubelet_has_rejected_does_not_hide_the_next(void **state)
{
	auto_json json_t *list = json_pack("{s:[oo]}", "items", etcd_in("Failed"), etcd_in("Succeeded"));
	json_t *running = etcd_in("Running");

	(void)state;
	assert_null(hosted_pod_on(list, HOSTED_ETCD, &host));
	json_array_append_new(json_object_get(list, "items"), running);
	assert_ptr_equal(hosted_pod_on(list, HOSTED_ETCD, &host), running);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_container_gets_only_the_keys_that_it_names, set_up, tear_down),
		cmocka_unit_test_setup_teardown(no_container_of_the_plane_is_root_or_has_a_token, set_up, tear_down),
		cmocka_unit_test_setup_teardown(only_a_key_that_is_read_once_restarts_a_pod, set_up, tear_down),
		cmocka_unit_test(any_path_survives_a_secret),
		cmocka_unit_test(a_pod_that_the_kubelet_has_rejected_does_not_hide_the_next),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
