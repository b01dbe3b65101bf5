/* The cures. Private to this module. */
#ifndef REPAIR_PARTS_H
#define REPAIR_PARTS_H

#include "kube/daemon.h"
#include "repair/repair.h"
#include "status/cures.h"

/* ---- cures.c ---- */

/* Sets *has_begun unless the cure's guard has refused it. */
int repair_run_cure(const struct status *st, const struct cure *cure, bool *has_begun,
		    struct err *err) MUST_CHECK;
/* Tests the targets with pods, and adds the problems that it finds. */
int repair_try_pods(struct status *st, struct err *err) MUST_CHECK;
/* For cure.can: the recipe gets an API; a control-plane node serves. */
bool repair_has_api(const struct status *st, const struct status_node *n);
bool repair_has_server(const struct status *st, const struct status_node *n);

/* A function of templates/repair/repair.sh. */
struct repair_call {
	const char *how;
	const char *with; /* its arguments, one on each line; may be NULL */
	const char *text; /* a file for it, which is not logged; may be NULL */
};

int repair_call(struct node *n, struct repair_call call, struct err *err) MUST_CHECK;
/* Lets the kubelet start the static pods that fail, without its usual pause. */
int repair_wake(struct node *n, struct err *err) MUST_CHECK;
/* Fails if the kubelet would not start again. */
int repair_check_kubelet(struct node *n, struct err *err) MUST_CHECK;
/* The same, if it works now. */
run_work repair_spare_kubelet;
/* The same for a cure of the kubelet's own name or files. */
run_work repair_check_swap;
/* For a cure that only guesses: no known cause explains the node's fault. */
bool repair_may_guess(const struct status *st, const struct status_node *n);

/* For cure.not_for: errors that a restart does not cure. */
#define REPAIR_OF_MACHINE \
	"*@(no space left|ead-only file system|input/output error|too many open files|" \
	"sandbox image|apparmor_parser|x509: |xecutable file not found|exec format error)*"

/* ---- trial.c: none is for a dry run ---- */

/* Fails unless the DaemonSet's controller works, and the node starts a copy of its pod. */
int repair_try_copy(const struct node *n, const json_t *set, struct err *err) MUST_CHECK;
run_recipe repair_try_scheduler;

/* ---- daemons.c ---- */

/* Fail unless the node's pod would come back. */
run_work repair_check_plugin, repair_check_proxy;
/* Return once it has. */
run_work repair_restart_plugin, repair_restart_proxy, repair_await_plugin;

/* ---- control.c ---- */

extern const struct cure repair_controllers, repair_scheduler, repair_rights;

/* ---- services.c ---- */

extern const struct cure repair_containerd, repair_runtime, repair_balancers, repair_keepalived,
	repair_name, repair_resolver, repair_option, repair_checkpoint, repair_unit, repair_kubelet,
	repair_leases, repair_copies, repair_pods, repair_node;

/* ---- network.c ---- */

extern const struct cure repair_subnet, repair_left, repair_firewall, repair_plugin,
	repair_services;

/* ---- files.c ---- */

/* Appends a file of the node, which must exist. */
int repair_read(const struct node *n, const char *path, struct buf *out, struct err *err)
	MUST_CHECK;
extern const struct cure repair_files, repair_kubelet_files, repair_manifests, repair_addresses,
	repair_proxy, repair_dns;

/* ---- member.c ---- */

extern const struct cure repair_member, repair_difference, repair_learners, repair_peer_url;

/* ---- compare.c ---- */

/* Fails unless the members on all other nodes have the same data. */
run_work repair_compare_members;

/* ---- dead.c ---- */

extern const struct cure repair_taint;

/* ---- borrowed.c ---- */

extern const struct cure repair_swap, repair_kernel, repair_kubelet_login, repair_certificates,
	repair_early, repair_space, repair_apply;

#endif
