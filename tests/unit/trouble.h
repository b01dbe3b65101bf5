/*
 * One short fault in a simulated cluster, which passes by itself. It begins at the nth request or script that can show it. The
 * simulators call this around their answers, and sweep.h chooses the fault.
 */
#ifndef TESTS_TROUBLE_H
#define TESTS_TROUBLE_H

#include "clock.h"
#include "kube/parts.h"

#define TROUBLE_MS 9000
#define TROUBLE_NODES 4

enum trouble_kind { TROUBLE_STALL, TROUBLE_ELECTION, TROUBLE_KUBELET, TROUBLE_UNREADY, TROUBLE_KINDS };
static const char *const trouble_nodes[TROUBLE_NODES] = { "m1", "m2", "m3", "w1" };

extern struct trouble {
	bool is_on;
	enum trouble_kind kind;
	int node; /* 0 for a fault of the whole cluster */
	int at;   /* from 1 on; 0: never */
	_Atomic int64_t until_ms;
	_Atomic int chances[TROUBLE_KINDS][TROUBLE_NODES];
	void (*counted)(enum trouble_kind kind, int node, int chance); /* may be NULL */
} trouble;

/* Before a request reaches its server. Returns 1 if the fault has answered it, and -1 if it fails. */
int trouble_request(const struct kube *k, const struct kube_request *q, struct kube_answer *a, struct err *err);

/* After the server has answered. */
void trouble_answer(const struct kube_request *q, struct kube_answer *a);

/* Returns the state of the unit of a kubelet that runs. */
const char *trouble_kubelet(int node);

#endif
