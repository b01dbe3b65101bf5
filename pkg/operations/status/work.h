/* Checks what a cluster must do for pods, whatever the cause of a fault. Private to this module. */
#ifndef STATUS_WORK_H
#define STATUS_WORK_H

#include "kube/daemon.h"
#include "status/look.h"

#define STATUS_SYSTEM "/namespaces/kube-system/"

struct status_work {
	struct status *st;
	struct kube *api;
	json_t *daemons;      /* all DaemonSets; NULL if they are unknown */
	struct strs starting; /* nodes on which the plugin or kube-proxy has just begun to start */
	json_t *readers;      /* the workloads of kube-proxy, the DNS and the network plugin */
	bool has_paused;      /* see status_read_again() */
};

/* Each adds problems, and fails if it could not check. */
typedef int status_check(struct status_work *w, struct err *err);
status_check status_check_daemons, status_check_deployments, status_check_addons; /* system.c */
status_check status_check_waiting, status_check_taints;                           /* waiting.c */
status_check status_check_webhooks, status_check_apis;                            /* apis.c */
status_check status_check_charts;                                                 /* charts.c */
status_check status_check_links;                                                  /* links.c */
status_check status_check_rights;                                                 /* rights.c */
status_check status_check_policies;                                               /* policies.c */
status_check status_check_proxies;                                                /* proxy.c */
status_check status_check_scheduler, status_check_controllers;                    /* managers.c */

void status_check_cni_files(const struct status_work *w, struct status_node *n);
/* pods are all that the DaemonSet has. */
int status_count_pods(struct status_work *w, const json_t *set, const json_t *pods, struct err *err)
	MUST_CHECK;
/* Returns the workload once its controller has had time to react. kinds is "daemonsets" or
 * "deployments". The caller frees it. */
json_t *status_read_again(struct status_work *w, const char *kinds, const json_t *workload,
			  struct err *err) MUST_CHECK;
/* For a workload that its controller has left alone. Adds nothing if the leader is new. */
int status_report_idle(const struct status_work *w, const char *kind, const json_t *workload,
		       struct err *err) MUST_CHECK;

/* Returns true if the node is reachable and Ready, and its kubelet runs. */
bool status_is_up(const struct status_node *n);
/* Returns the pod's node if hactl.yaml has it and its kubelet runs, and the pod is not being
 * deleted. Otherwise NULL. */
const struct node *status_node_of(const struct status_work *w, const json_t *pod);
/* Returns the seconds since the pod's condition last changed, or else since it was created. */
int64_t status_age(const struct status_work *w, const json_t *pod, const char *condition);
/* Returns 1 if the Service is missing, or selects pods and has no ready one. */
int status_has_no_pods(struct kube *k, const char *space, const char *name, struct err *err)
	MUST_CHECK;
/* Returns false for a cluster that waits for its network plugin on purpose. */
bool status_needs_pods(const struct status_work *w);

#endif
