/* Checks what only matters until a node is in the cluster. Private to this module. */
#ifndef PREFLIGHT_NEWCOMER_H
#define PREFLIGHT_NEWCOMER_H

#include "run/run.h"

/* Adds a problem for each obstacle. */
void newcomer_check(struct node *n);
void newcomer_check_machine(struct node *n); /* for etcd */
/* Adds problems for options that its programs refuse, and for missing files. Thread-safe. */
int newcomer_try_documents(struct node *n, struct err *err);
/* Adds problems for volumes that only some control-plane nodes have. all is the run's. */
int newcomer_compare_volumes(struct node *all, struct err *err);

/* Names the options of the running control plane that the node would not get. */
void newcomer_check_edits(const struct node *n);
/* Adds problems for CAs on the first node with which kubeadm makes no working cluster. */
int newcomer_check_authorities(struct node *n, struct err *err) MUST_CHECK;
/* Adds problems for the objects that kubeadm join reads from the API. Risks become warnings. */
void newcomer_check_discovery(struct run *r, run_pick *joins);
void newcomer_check_controllers(const struct node *n); /* of cgroups */
void newcomer_check_name_servers(const struct node *n);
/* What the network plugin of hactl.yaml needs. */
void newcomer_check_plugin(const struct node *n);
/* kubeadm, the kubelet, a runtime, and what the VIP needs. */
void preflight_check_programs(struct node *n);
/* Returns false if the node lacks the program ip, so that its addresses are unknown. That is a
 * problem without --install. */
bool preflight_check_ip(const struct node *n);
/* SELinux and AppArmor, on any node. */
void preflight_check_confinement(struct node *n);

#endif
