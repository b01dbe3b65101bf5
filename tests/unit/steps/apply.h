/* hactl apply, and less of it, on the cluster that is not there. */
#ifndef TESTS_STEPS_APPLY_H
#define TESTS_STEPS_APPLY_H

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "sim.h"
#include "kinds/kinds.h"
#include "run/start.h"
#include "steps/steps.h"
#include "tmpl/tmpl.h"
#include "apply/apply.h"

static char dir[] = "/tmp/bootstrap-XXXXXX";

static inline enum run_part everyone(const void *ctx, const struct inv_node *n)
{
	const struct sim *s = ctx;

	(void)n;
	return s->helpers ? RUN_HELPER : RUN_TARGET;
}

/* What the events of a run told. */
struct told {
	bool changed, would_change;
	char node[8], step[32]; /* of the first failure */
	int unapplied;
	char causes[300];       /* that were named while kubeadm waited */
	char problem[32];       /* the code of the last one */
	char warned[300], noted[300]; /* the last time */
	bool is_final;                /* a note has said that there is no way back */
};

static inline void hear(void *ctx, const struct run_event *e)
{
	struct told *t = ctx;

	if (e->type == RUN_WARNING)
		snprintf(t->warned, sizeof(t->warned), "%s", e->text);
	if (e->type == RUN_WARNING && strstr(e->text, "kubeadm is waiting"))
		strncat(t->causes, e->text, sizeof(t->causes) - strlen(t->causes) - 1);
	if (e->type == RUN_NOTE)
		snprintf(t->noted, sizeof(t->noted), "%s", e->text);
	t->is_final |= e->text && strstr(e->text, "no way back");
	if (e->type == RUN_PROBLEM)
		snprintf(t->problem, sizeof(t->problem), "%s", e->code);
	if (e->type != RUN_STEP || e->state != RUN_FAILED || *t->step)
		return;
	snprintf(t->node, sizeof(t->node), "%s", e->node ? e->node : "");
	snprintf(t->step, sizeof(t->step), "%s", e->step);
}

static inline void describe(const struct sim *s, const char *path, const char *kubeadm)
{
	FILE *f = fopen(path, "w"), *k = fopen(kubeadm, "w");

	assert_non_null(f);
	assert_non_null(k);
	fprintf(f, "apiVersion: hactl/v1\nkind: Cluster\nname: t\nendpoint: " SIM_VIP ":%d\nschedulable: true\ncontrolPlane:\n",
		s->api.port);
	for (int i = 1; i <= SIM_NODES - s->without_m3; i++)
		fprintf(f, "%s  - {name: m%d, address: 127.0.1.1%d}\n", i == 3 && s->m3_is_worker ? "workers:\n" : "", i, i);
	fputs(s->fields ?: "", f);
	if (!s->kubeadm_file || *s->kubeadm_file)
		fprintf(f, "kubeadm: {config: %s%s%s}\n", kubeadm, s->files ? ", files: " : "", s->files ? s->files : "");
	if (s->kubeadm_file)
		fputs(s->kubeadm_file, k);
	else
		fprintf(k, "apiVersion: kubeadm.k8s.io/%s\nkind: InitConfiguration\nlocalAPIEndpoint: {bindPort: %d}\n",
			sim_api_version(s), s->api.port);
	if (s->pod_subnet || s->etcd_disks)
		fprintf(k, "---\napiVersion: kubeadm.k8s.io/%s\nkind: ClusterConfiguration\n", sim_api_version(s));
	if (s->pod_subnet)
		fprintf(k, "networking: {podSubnet: %s}\n", s->pod_subnet);
	if (s->etcd_disks)
		fputs("etcd: {local: {dataDir: /data/etcd}}\n", k);
	if (s->max_pods)
		fprintf(k, "kubernetesVersion: %s\n---\napiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n"
			   "maxPods: %d\n", s->releases[1], s->max_pods);
	fclose(f);
	fclose(k);
}

/* --rejoin m2 */
static inline bool only_m2(void *ctx, const char *node, const char *why)
{
	(void)ctx;
	(void)why;
	return !strcmp(node, "m2");
}

/* Dry runs are the same code as real ones, so an effect in a check would reach the nodes. */
static inline int run_dry(struct sim *s, struct run *r, run_recipe *recipe, struct err *err)
{
	const char *before[SIM_NODES] = { 0 }, *after[SIM_NODES] = { 0 };
	size_t effects = sim_count_effects(s, before);
	int rc = run_start(r, recipe, err);

	effects = sim_count_effects(s, after) - effects;
	for (int i = 0; i < SIM_NODES; i++)
		if (after[i] != before[i])
			fail_msg("a dry run ran this on m%d:\n%.900s", i + 1, after[i]);
	assert_int_equal(effects, 0);
	assert_false(r->changed);
	return rc;
}

static inline int run_recipe_on(struct sim *s, run_recipe *recipe, struct told *told, struct err *err)
{
	const struct run_options opt = { .connect = sim_connect, .ctx = s, .log_dir = dir, .who = "the test", .reconnects = true,
					   .patience_ms = s->patience_ms, .confirm_reset = s->yes_m2 ? only_m2 : NULL, .install = s->bare || s->nodes[1].forwarding_off };
	auto_inventory struct inventory inv = { 0 };
	auto_free char *path = NULL, *kubeadm = NULL;
	struct run run;
	int rc;

	assert_true(asprintf(&path, "%s/hactl.yaml", dir) > 0 && asprintf(&kubeadm, "%s/kubeadm.yaml", dir) > 0);
	describe(s, path, kubeadm);
	*told = (struct told){ .changed = false };
	s->calls = 0;
	*s->failed = '\0';
	if (inventory_load(path, &inv, err) < 0)
		return -1;
	rc = run_init(&run, &inv, &opt, everyone, s, err);
	cluster_new(&run);
	run.now->ops = &kinds_machines;
	run.observer = (struct run_observer){ .event = hear, .ctx = told };
	run.dry_run = s->dry_run;
	if (rc == 0)
		rc = s->dry_run ? run_dry(s, &run, recipe, err) : run_start(&run, recipe, err);
	told->changed = run.changed;
	told->would_change = run.would_change;
	told->unapplied = run.unapplied;
	cluster_free(&run);
	run_release(&run);
	return rc;
}

/* hactl apply. */
static inline int apply(struct sim *s, struct told *told, struct err *err)
{
	return run_recipe_on(s, apply_cluster, told, err);
}

static inline void assert_cluster(struct sim *s)
{
	mode_t mode;

	for (int i = 0; i < SIM_NODES; i++) {
		const struct sim_node *n = &s->nodes[i];

		assert_true(n->keepalived && n->kubelet_conf && n->apiserver && n->etcd && n->listed && !*n->interrupted);
		assert_int_equal(n->member, SIM_STARTED);
		assert_string_equal(sim_text(n, "ca.key", &mode), s->ca.key_pem);
		assert_int_equal(mode, 0600);
	}
}

static inline void assert_applies(struct sim *s, bool changes)
{
	auto_err struct err err = ERR_INIT;
	struct told told;

	if (apply(s, &told, &err) < 0)
		fail_msg("after call %d failed%s: %s", s->fail_at, s->fail_late ? " late" : "", err.msg);
	assert_cluster(s);
	if (!changes)
		assert_false(told.changed);
}

static inline int setup(void **state)
{
	auto_err struct err err = ERR_INIT;

	(void)state;
	return mkdtemp(dir) ? kube_init(&err) : -1;
}

static inline int cleanup(void **state)
{
	static const char *const names[] = { "hactl.yaml", "kubeadm.yaml", "m1.log", "m2.log", "m3.log" };

	(void)state;
	for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
		auto_free char *path = NULL;

		if (asprintf(&path, "%s/%s", dir, names[i]) < 0 || unlink(path) < 0)
			return -1;
	}
	return rmdir(dir);
}

#endif
