/*
 * Locks the cluster, so that only one run changes it. The lock is on every control-plane node that
 * was reached, and ends at the latest 15 s after its owner has disconnected.
 */
#ifndef RUN_LOCK_H
#define RUN_LOCK_H

#include "run/run.h"

/* Locks all control-plane nodes or none. Does nothing without opt.who, and in a dry run.
 * If the run has the lock already, adds nodes that were connected since.
 * ERR_LOCKED: another run is changing the cluster. */
int run_lock(struct run *r, struct err *err);
/* Releases the lock, if there is one. */
void run_unlock(struct run *r);

/* Returns true if any node is locked. Sends SIGTERM to pid once no node is locked any longer. Pass
 * 0 to stop that, before reaping pid. */
bool run_lock_guards(struct run *r, pid_t pid);
/* Appends the description of the run that holds the node's lock; nothing if it is not locked. */
int run_lock_holder(struct node *n, struct buf *who, struct err *err) MUST_CHECK;

/* Takes the lock on this node again if no node has it any longer, as after hactl was stopped for a
 * while. ERR_LOCKED: another run has it. */
int run_lock_confirm(struct node *n, struct err *err) MUST_CHECK;

/* Releases the node's lock. Call it before closing or cutting a session during the run. The locks
 * on the other nodes remain. */
void run_lock_leave(struct node *n);
/* Locks the node again, once it has a new session. */
void run_lock_again(struct node *n);

/* For a lost session. run_lock_forget() stops keeping its lock alive. run_lock_move() takes the
 * lock in the new session, before that becomes the node's; ERR_LOCKED means that another run has
 * it. run_lock_moved() then keeps the new lock alive. */
void run_lock_forget(struct node *n);
int run_lock_move(struct node *n, struct remote *fresh, struct err *err) MUST_CHECK;
void run_lock_moved(struct node *n);

#endif
