/* Takes nodes out of a cluster: remove and replace. */
#ifndef REMOVE_REMOVE_H
#define REMOVE_REMOVE_H

#include "round/round.h"

/* Takes the targets out of the cluster, one after the other, and resets their machines unless these
 * are dead. The others forget them as peers. */
int remove_targets(struct run *r, struct err *err);
/* Before that: names what blocks their drains, and what they leave behind. */
int remove_check(struct run *r, struct err *err) MUST_CHECK;
/* Fails if the node's kubelet still listens or renews its lease. */
int remove_check_off(struct node *n, struct err *err) MUST_CHECK;
/* Sets KUBE_OUT_OF_SERVICE, deletes the pods and waits for the volumes. No container may run. */
int remove_free_pods(struct node *n, struct err *err) MUST_CHECK;

struct replace_pair {
	struct node *old, *new; /* the same if the new machine has the old one's address */
	run_recipe *confirm;    /* asks the user before anything changes */
	run_recipe *forget_key; /* of the old machine, once it is certain that this is off */
	const char *apply;      /* that command with the user's options; must outlive the run */
};
/* Connects, joins the new node and removes the old one; a dead one first. */
int replace_node(const struct replace_pair *x, struct err *err) MUST_CHECK;

#endif
