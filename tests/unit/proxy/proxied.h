/* A healthy cluster with proxies, as a run sees it: m1 to m3 and w1, at 127.0.1.1 to .4. Its API only stores objects. */
#ifndef TESTS_PROXY_PROXIED_H
#define TESTS_PROXY_PROXIED_H

#include "../steps/heard.h"

#include "../fake.h"
#include "../kube/server.h"
#include "kinds/kinds.h"
#include "proxy/proxy.h"
#include "run/start.h"
#include "yaml/json.h"

#define ALL_SERVERS " 127.0.1.1 127.0.1.2 127.0.1.3 "
#define WORLD_TEST(test) cmocka_unit_test_setup_teardown(test, world_begin, world_end)

static struct inventory inv;
static struct run world;
static struct node *m1, *m2, *m3, *w1;
static struct server api;
static json_t *objects;       /* by their paths */
static struct buf writes;     /* "PATCH endpoints/kubernetes\n" */
static const char *forbidden; /* a part of such requests, or NULL */

static inline void set(char **field, const char *text)
{
	free(*field);
	*field = strs_copy(text);
}

static inline struct kube_node *member(const struct node *n)
{
	return &world.now->members.v[n - world.nodes];
}

static inline void power_off(struct node *n)
{
	remote_close(TAKE(n->remote));
}

static inline void store(const char *path, const char *text)
{
	auto_buf struct buf json = BUF_INIT;

	put_json(&json, text);
	assert_int_equal(json_object_set_new(objects, path, json_loads(json.data, 0, NULL)), 0);
}

static inline void world_respond(void *ctx, const char *request, struct buf *answer)
{
	char method[8], path[200];
	auto_free char *body = NULL;

	(void)ctx;
	if (sscanf(request, "%7s %199[^? ]", method, path) != 2 || (forbidden && strstr(path, forbidden))) {
		buf_puts(answer, server_json("403 Forbidden", "{}"));
		return;
	}
	if (strcmp(method, "GET") != 0)
		buf_printf(&writes, "%s %s\n", method, (char *)memrchr(path, '/', (size_t)(strrchr(path, '/') - path)) + 1);
	if (!strcmp(method, "PATCH")) {
		json_t *object = json_loads(strstr(request, "\r\n\r\n"), 0, NULL);

		json_object_set_new(json_object_get(object, "metadata"), "uid", json_string("1"));
		json_object_set_new(objects, path, object);
	}
	body = json_dumps(json_object_get(objects, path), 0);
	if (!strcmp(method, "DELETE"))
		json_object_del(objects, path);
	buf_puts(answer, server_json(body ? "200 OK" : "404 Not Found", body ?: "{}"));
}

/* Afterwards, heard has its warnings, its problems and its error. */
static inline int run(run_recipe *recipe)
{
	auto_err struct err err = ERR_INIT;
	int rc;

	buf_clear(&writes);
	problem_forget(&world);
	heard_begin(&world);
	rc = heard_end(&world, run_start(&world, recipe, &err));
	if (rc < 0)
		buf_printf(&heard, "error: %s\n", err.msg);
	return rc;
}

#define assert_quiet(recipe) (run(recipe), assert_string_equal(buf_str(&heard), ""))
#define assert_says(recipe, text) (run(recipe), assert_heard(text))

static inline enum run_part world_part(const void *ctx, const struct inv_node *n)
{
	(void)ctx;
	(void)n;
	return RUN_HELPER;
}

#define WORLD_FACTS \
	"kubeadm=v1.34.3\nkubelet=v1.34.3\ncontrol_plane=v1.34.3\nhaproxy=2.6.12\naddr=lo 198.18.0.1/32\n" \
	"proxy_endpoint=198.18.0.1:6445\nproxy_servers=" ALL_SERVERS "\nhactl-proxy_active=active\nhactl-proxy_enabled=enabled\nend=1\n"

static inline void world_add(struct node *n, const struct proxy_servers *servers)
{
	auto_err struct err err = ERR_INIT;
	auto_proxy_files struct proxy_files files = { 0 };

	assert_int_equal(facts_parse(WORLD_FACTS, &n->facts, &err), 0);
	assert_int_equal(proxy_render(n, servers, &files, &err), 0);
	buf_puts(&n->facts.proxy.conf, files.conf.data);
	buf_puts(&n->facts.proxy.unit, files.unit.data);
	n->remote = remote_fake();
	remote_fake_answer(n->remote, "${unit}_active", 0, "hactl-proxy_active=active\n", "");
	n->stale = false;
	n->listed = n->facts.has_kubelet_conf = true;
	n->facts.has_apiserver_manifest = n->inv->control_plane;
	if (n->inv->control_plane)
		set(&n->plane.pods[PLANE_API].file, "kube-apiserver.yaml");
	set(&n->address, n->inv->address);
	set(&member(n)->name, n->name);
	set(&member(n)->version, "v1.34.3");
	set(&member(n)->servers, ALL_SERVERS);
}

static inline int world_begin(void **state)
{
	static const char yaml[] =
		"apiVersion: hactl/v1\nkind: Cluster\nloadBalancer: local\nworkers: [{name: w1, address: 127.0.1.4}]\n"
		"controlPlane: [{name: m1, address: 127.0.1.1}, {name: m2, address: 127.0.1.2}, {name: m3, address: 127.0.1.3}]\n";
	auto_err struct err err = ERR_INIT;
	auto_proxy_servers struct proxy_servers servers = { 0 };

	(void)state;
	if (inventory_parse("hactl.yaml", yaml, strlen(yaml), &inv, &err) < 0 ||
	    run_init(&world, &inv, &(struct run_options){ .patience_ms = 50 }, world_part, NULL, &err) < 0)
		fail_msg("%s", err.msg);
	cluster_new(&world);
	m1 = world.nodes, m2 = m1 + 1, m3 = m1 + 2, w1 = m1 + 3;
	world.now->ops = &kinds_machines;
	world.now->seed = m1;
	proxy_list_servers(&world, PROXY_MEMBERS, &servers);
	world.now->members = (struct kube_nodes){ MUST(calloc(world.n, sizeof(struct kube_node))), world.n };
	for (struct node *n = m1; n <= w1; n++)
		world_add(n, &servers);
	objects = json_object();
	forbidden = NULL;
	server_start(&api);
	api.respond = world_respond;
	world.now->api = open_at("127.0.0.1", api.port, &test_ca, NULL, "");
	kube_set_patience(world.now->api, 50, NULL);
	return 0;
}

static inline int world_end(void **state)
{
	(void)state;
	cluster_free(&world);
	run_release(&world);
	inventory_release(&inv);
	server_stop(&api);
	json_decref(objects);
	buf_release(&writes);
	buf_release(&heard);
	return 0;
}

#endif
