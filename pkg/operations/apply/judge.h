/* The one judgment of hactl.yaml and the files that it names. */
#ifndef APPLY_JUDGE_H
#define APPLY_JUDGE_H

#include "run/verdict.h"

/* Judges as for 'apply --install' on bare machines. Needs no node and no network. */
void apply_judge_alone(const struct inventory *inv, struct verdict *v);
/* Refuses what is wrong in whatever state the nodes are. */
int apply_judge_early(const struct run *r, struct err *err) MUST_CHECK;
/* Refuses the rest, and prints the warnings. Needs cluster_find(). */
int apply_judge(struct run *r, struct err *err) MUST_CHECK;
/* Lists the contradictions within a kubeadm file that has no hactl.yaml. c may be NULL. */
void apply_judge_places(const struct kubeadm_config *c, struct strs *found);

#endif
