/* What a machine needs to be a node: checks it. pkg/parts/machine provides it. */
#ifndef PREFLIGHT_PREFLIGHT_H
#define PREFLIGHT_PREFLIGHT_H

#include "cluster/cluster.h"
#include "kubeadm/report.h"

/* Reports everything that would make the run fail, on every node that was reached. The network test
 * takes seconds, so it only runs if a node will join, or always. */
int preflight_check(struct run *r, bool always, struct err *err);
/* The same before an installation, as far as that needs no program on the nodes. */
int preflight_check_early(struct run *r, struct err *err);
/* Returns whether the user has turned off this check of kubeadm or hactl. */
bool preflight_ignores(const struct run *r, const char *check);

/* Lists why components refuse these options (kubeadm_list_options). Skips those whose image the
 * node lacks. */
int preflight_try_options(struct node *n, const char *version, const char *repository,
			  const struct strs *options, struct strs *errors, struct err *err)
	MUST_CHECK;

/* Adds a problem if the node is a clone of an earlier one, or has lost its address in the
 * cluster. */
void preflight_check_identity(const struct node *n);
/* Adds a problem and returns true if it has not joined, and has another node's kubelet
 * certificate. */
bool preflight_check_origin(const struct node *n);
int preflight_refuse_clones(struct run *r, struct err *err);
/* Adds problems and risks for the network settings that a node also needs after its join. */
void preflight_check_network(struct node *n);
void preflight_report_address(const struct node *n, const char *old);
void preflight_report_swap(const struct node *n);

/* Add a risk if two manifests have the same pod, and if the host name is no longer the node's. */
void preflight_check_copies(const struct node *n);
void preflight_check_name(const struct node *n);
void preflight_check_restored(const struct node *n);
bool preflight_has_new_name(const struct node *n);
/* Adds problems and risks for what would keep these nodes from coming back after a restart of their
 * kubelets, or of their machines. */
int preflight_check_restarts(struct run *r, run_pick *pick, bool reboots, struct err *err)
	MUST_CHECK;
/* Does both for one node, and adds nothing if that takes too long. Thread-safe. */
void preflight_foresee_restart(struct node *n, int timeout_ms);
/* Adds problems and risks for the objects that kubeadm join would read from now->api. */
void preflight_foresee_join(struct run *r);
/* Opens a tunnel to the node's own sshd. Succeeds if its address is not in the facts. */
int preflight_try_tunnel(struct node *n, struct err *err) MUST_CHECK;

/* Returns why a new kubelet could not use this node's containerd, as in its facts, or NULL. */
const char *preflight_containerd_fault(const struct node *n);
bool preflight_can_repair_containerd(const struct node *n);
/* Returns the address of the other family on the interface that has first, or NULL. */
const char *preflight_second_address(const struct node *n, const char *first);

/* Returns true if network plugins would call the API through the runtime's proxy. */
bool preflight_proxies_services(const struct node *n);
/* Returns arguments for setsebool if the node's HAProxy lacks its boolean, or NULL. */
const char *preflight_selinux_denies(const struct node *n);

/* Adds a problem if the node uses cgroup v1, and this release of Kubernetes needs v2. */
void preflight_check_cgroups(struct node *n, const char *release);

/* ---- judge.c ---- */

struct preflight_judge {
	struct remote *remote;
	const char *program, *release; /* of a kubeadm there */
	const struct inventory *inv;   /* that names the file; or NULL */
	bool is_chosen;                /* by the user: it also judges a file for another release */
	bool is_for_init;              /* tells KUBEADM_STRICT from KUBEADM_REFUSED */
};

/* Lets kubeadm judge a file, and adds that to hactl's own report about it. Sets *why_not if that
 * kubeadm cannot; the caller frees it. */
int preflight_judge(const struct preflight_judge *j, const struct buf *text,
		    struct kubeadm_report *report, char **why_not, struct err *err) MUST_CHECK;
/* Does that for the kubeadm file of a run, on the node that will create the cluster. */
int preflight_judge_on(struct node *n, struct err *err) MUST_CHECK;
/* Returns true if its kubelet would read the settings of a reserve or a group. */
bool preflight_reads_config_dir(const struct node *n);

#endif
