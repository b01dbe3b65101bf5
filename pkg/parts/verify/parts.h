/* The parts of pkg/parts/verify. Private to this module. */
#ifndef VERIFY_PARTS_H
#define VERIFY_PARTS_H

#include "kube/enforcer.h"
#include "verify/pod.h"
#include "verify/verify.h"

struct verify {
	struct run *run;
	int patience_ms;
	char id[7];
	/* One for each node of the run, and then a neighbor for each, which is in no Service. node
	 * is NULL if there is none. */
	struct verify_pod *pods;
	char *service, *local_service; /* addresses; the second leads to the client's node */
	char *api; /* the endpoint to test; NULL until the Service kubernetes is read */
	bool only_api;
	bool spares_servers; /* control-plane nodes start one pod at a time */
	run_pick *tests;   /* NULL for a test that the user has asked for, which excuses nothing */
	int witnesses;     /* how many other nodes may get a pod */
	char *policy;      /* that may forbid the links; or NULL */
	bool has_policies; /* the cluster, in any namespace */
	const char *policy_advice; /* for one that is not enforced */
	run_recipe *meanwhile;     /* runs while the pods start; NULL from then on */
};

#define VERIFY_LABEL KUBE_TEST_LABEL
#define VERIFY_GLANCE_MS 10000 /* for what may fail without making the test fail */

#define verify_first(v, p, count) \
	for (struct verify_pod *(p) = (v)->pods; (p) < (v)->pods + (count); (p)++) \
		if (!(p)->node) { \
		} else
#define verify_each(v, p) verify_first(v, p, (v)->run->n)
#define verify_each_and_neighbor(v, p) verify_first(v, p, 2 * (v)->run->n)

static inline struct verify_pod *verify_pod_of(const struct node *n)
{
	return &n->run->verify->pods[n - n->run->nodes];
}

static inline struct verify_pod *verify_neighbor_of(const struct node *n)
{
	return verify_pod_of(n) + n->run->n;
}

/* ---- verify.c ---- */

/* Adds problems. */
int verify_test(struct verify *v, struct err *err) MUST_CHECK;
/* Reports them, and fails if there are any. next is the next step, or "". */
int verify_judge(struct run *r, const char *next, struct err *err) MUST_CHECK;

/* ---- objects.c ---- */

/* Drops the pods that an admission rule refuses, if the test excuses that. */
int verify_create(struct verify *v, struct err *err) MUST_CHECK;
/* Returns 0 if an admission rule refuses it and the test excuses that, and otherwise 1. */
int verify_create_policy(struct verify *v, struct err *err) MUST_CHECK;
/* Sets address or why of each pod. */
int verify_read_pods(struct verify *v, struct err *err) MUST_CHECK;
int verify_delete(struct verify *v, struct err *err) MUST_CHECK;
/* Returns what is wrong with the pods of kube-system that have this label, as "its pod X is not
 * ready: ...", or NULL if they are ready. node may be NULL for all. The caller frees it. */
char *verify_find_fault(struct verify *v, const char *label, const char *node);

/* ---- network.c ---- */

int verify_network(struct verify *v, struct err *err) MUST_CHECK; /* adds problems */

/* ---- policy.c ---- */

/* Returns 1 if it has created a NetworkPolicy, and 0 if there is nothing to test. */
int verify_begin_policy(struct verify *v, struct err *err) MUST_CHECK;
int verify_policy(struct verify *v, struct err *err) MUST_CHECK; /* adds problems */

/* ---- links.c ---- */

bool verify_is_tested(const struct node *n); /* its pod runs, and is no witness */
/* Repeats verify_run() until the pod passes, or the time is up. */
int verify_until(struct verify_pod *p, const char *how, const char *addresses,
		 bool (*passes)(const struct verify *v, const struct verify_pod *p),
		 struct err *err) MUST_CHECK;
bool verify_has_heard(const struct verify_pod *p, const char *address, const char *word);

/* Each adds problems. */
int verify_service(struct verify *v, struct err *err) MUST_CHECK;
int verify_local_service(struct verify *v, struct err *err) MUST_CHECK;
int verify_dns(struct verify *v, struct err *err) MUST_CHECK;
int verify_api_link(struct verify *v, struct err *err) MUST_CHECK;
int verify_logs(struct verify *v, struct err *err) MUST_CHECK;

/* These wait until the pods have been replaced, or only nodes that are down hold that up. */
int verify_await_plugin(struct node *all, struct err *err) MUST_CHECK;
int verify_await_addons(struct node *all, struct err *err) MUST_CHECK;

#endif
