/* The etcd members, as the members on the nodes report them, and changes to them. */
#ifndef CLUSTER_ETCD_H
#define CLUSTER_ETCD_H

#include "kube/etcd.h"
#include "cluster/cluster.h"

/* What an etcd client needs, as PEM. Wiped on release. */
struct etcd_keys {
	struct buf ca, cert, key;
};
void etcd_keys_release(struct etcd_keys *k);
#define auto_etcd_keys AUTO(etcd_keys_release)

/* Asks the node's own member: through the session, or directly if the node's sshd does not forward
 * ports. Returns the connection that worked, for more requests. */
struct kube *etcd_ask(struct node *n, const struct etcd_keys *keys, int64_t deadline_ms,
		      struct etcd_state *state, struct etcd_members *members, struct err *err)
	MUST_CHECK;

/* Does the same with the keys from the node, for requests that a stopped run ends. */
struct kube *cluster_open_member(struct node *n, struct etcd_state *state, struct err *err)
	MUST_CHECK;

/* The same for gRPC, which etcd may serve on another port. */
struct kube *cluster_open_grpc(struct node *n, struct etcd_state *state, struct err *err)
	MUST_CHECK;

/* Returns true if hactl can ask a member on this node. */
bool cluster_has_member(const struct node *n);
/* Asks it once, for cluster/live.h. Returns 1 if it has a leader, 0 if it has none or does not
 * listen, and -1 if hactl cannot tell. Sets why unless it returns 1. */
int cluster_ask_member(struct node *n, struct err *why) MUST_CHECK;

/* The state of etcd: voting members, how many of them answer, and how many of these know a leader
 * (running). members has the same for each one: answers, and runs if it also votes and knows a
 * leader. Only one etcd cluster counts: the first with a leader or, without any, the first. */
struct cluster_etcd {
	struct etcd_members members; /* from a member with a leader, if possible */
	uint64_t leader;             /* 0 if there is none */
	int voting, running, answering;
	bool split; /* a node's member is in another etcd cluster */
	struct etcd_state *answers;
	size_t nanswers;
};
/* Asks the members once, one after the other, with short timeouts. Sets ERR_CONNECT if none is
 * found. It is for waits: a guard calls live_etcd(). */
int cluster_ask_etcd(struct run *run, struct cluster_etcd *out, struct err *err) MUST_CHECK;
/* Adds a member's answer. May exchange its list for another one; the caller still releases it. */
void cluster_etcd_add(struct cluster_etcd *e, const struct etcd_state *state,
		      struct etcd_members *members);
void cluster_etcd_release(struct cluster_etcd *e);
#define auto_cluster_etcd AUTO(cluster_etcd_release)

/* Returns the node's member: by the ID that it reported, else by address, else by name. NULL if
 * there is none. */
const struct etcd_member *cluster_etcd_member(const struct cluster_etcd *e, const struct node *n);
/* Finds it by address only, because another machine may have the same name. */
const struct etcd_member *cluster_etcd_member_at(const struct cluster_etcd *e,
						 const struct node *n);
/* Returns a member that matches no node, or NULL. It may belong to a node whose etcd does not
 * answer, under another name and address. */
const struct etcd_member *cluster_unknown_member(const struct run *r, const struct cluster_etcd *e);
bool cluster_has_node(const struct run *r, const struct cluster_etcd *e,
		      const struct etcd_member *m);

/* Returns the node whose etcd member can best be copied: it runs and does not lead, if possible.
 * For an external etcd, see external_choose_node(). */
struct node *cluster_choose_member(struct run *r, struct err *err) MUST_CHECK;
/* The same, but it can be an etcd machine, which lacks the cluster's keys. */
struct node *cluster_choose_own_member(struct run *r, struct err *err) MUST_CHECK;

/* Returns how many bytes the database of the node's member can have. When it has more, etcd accepts
 * no writes. */
int64_t cluster_etcd_quota(const struct node *n);

/* Hands the leadership from the node's member to another one. */
int cluster_move_leader(struct node *from, uint64_t to, struct err *err) MUST_CHECK;
/* The same for a leader whose machine is not in the run. n has a member. */
int cluster_take_leadership(struct node *n, const struct etcd_member *leader, uint64_t to,
			    struct err *err) MUST_CHECK;

/* Removes a member, through another that has a leader. The caller checks the quorum first. */
int cluster_remove_member(struct run *run, const struct etcd_member *m, struct err *err) MUST_CHECK;

/* Removes the node's member if that is a learner. Like cluster_need_leader(), nodes can call it in
 * parallel. Returns true if there was one. */
bool cluster_remove_learner(struct node *n);
/* The same, but gives it a vote. etcd refuses that until it has all data. */
bool cluster_promote_learner(struct node *n);

/* If etcd has lost its quorum, sets ERR_QUORUM with the missing members and returns -1. */
int cluster_need_quorum(struct run *run, struct err *err) MUST_CHECK;

/* Waits some seconds until the seed's member has a leader and enough members have started for etcd
 * to accept another one. Sets ERR_QUORUM if that does not happen. Succeeds if etcd cannot be asked.
 * Takes run's lock and uses only the seed's session, so nodes can call it in parallel. */
int cluster_need_leader(struct run *run, struct err *err) MUST_CHECK;

#endif
