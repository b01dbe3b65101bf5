/* The parts of status_look(). */
#ifndef STATUS_LOOK_H
#define STATUS_LOOK_H

#include <semaphore.h>

#include "status/status.h"

/* Interrupts all remote work at the deadline, or when the user stops the run. */
struct status_watchdog {
	const struct run *run;
	int64_t deadline_ms;
	pthread_t thread;
	bool started;
	sem_t ended;
};

void status_watchdog_start(struct status_watchdog *w, const struct run *run, int64_t deadline_ms);
void status_watchdog_stop(struct status_watchdog *w);

/* Connects to nodes whose ssh.connectTimeout the user has raised, before the check's time limit
 * begins. Returns the longest of these timeouts in ms, or 0. */
int status_log_in_slowly(struct status *st);
/* Replaces the node's SSH session. It has none afterwards if that fails. */
void status_reconnect(struct status_node *n);
/* Asks a node everything that it can answer alone. Never fails. */
int status_ask_node(struct node *n, struct err *err);
/* Opens the API with the node's admin.conf: directly or, if this machine cannot reach it, through
 * the node's session. */
struct kube *status_open_api(const struct status_node *n, struct err *err) MUST_CHECK;
/* Returns the VIP's holder if its API server answers only through SSH, although this machine
 * reaches another one directly. Otherwise NULL. */
const struct status_node *status_blocked_holder(const struct status *st);
/* Checks /livez through the endpoint, without a login if no admin.conf was read. Lists the nodes
 * through it or a node's API server. */
void status_ask_endpoint(struct status *st, int64_t deadline_ms);
/* Sets what depends on several nodes: the VIP's holders, etcd's members, and keepalived's files. */
void status_combine(struct status *st);
void status_combine_external(struct status *st);
/* Adds problems and risks. */
void status_judge_external(struct status *st);
void status_judge_machines(struct status *st);
void status_judge(struct status *st);
void status_judge_vip(struct status *st);
void status_try_vrrp(struct status *st); /* takes over a second, so only if there is a sign */
void status_judge_risks(struct status *st);
void status_judge_expiry(struct status *st);
void status_judge_early(const struct status *st, const struct node *n); /* or &run->all, if hosted
									 */
/* Adds a problem and returns true if a certificate that nothing renews is close to its end. */
bool status_report_ending(const struct status *st, const struct node *n, const char *what,
			  int64_t expires, const char *advice);
void status_judge_unattended(struct status *st);
void status_judge_check(const struct status_node *n); /* the VIP's */
void status_risk_check(const struct status_node *n);
void status_reply_set(struct status_reply *r, enum status_answer answer, int ms, const char *why);
void status_wipe_keys(struct status_node *n);
void status_forget(struct status_node *n); /* frees the results of the last check */

/* Read the logs of a node on which a program fails, and add what they show. */
void status_ask_cause(struct status_node *n);
void status_judge_cause(const struct status_node *n);
/* Does both for the other nodes that have a problem. */
void status_find_causes(struct status *st);

/* Sets kubelets_refuse of all nodes. k is any API server that answers. */
void status_ask_access(struct status *st, struct kube *k);
void status_judge_past(struct status *st);
void status_ask_proxies(struct status *st, struct kube *k);
void status_judge_proxies(struct status *st);
/* Checks that pods work. Needs st->api, and the problems of the nodes. */
void status_judge_work(struct status *st);
/* For a check that could not run. status_judge_blind() makes one problem of them. */
void status_note_blind(struct status *st, const char *what, const char *why);
void status_judge_blind(struct status *st);
/* Sets sync_ms if the node's member is slow. usual_ms is the time of a request without a write. */
void status_ask_sync(struct status_node *n, struct kube *etcd, int usual_ms);
void status_judge_sync(const struct status_node *n);
void status_ask_dns(struct status *st, struct kube *k);
void status_judge_dns(struct status *st);

/* Add risks for what would stop a restart, a join or an upgrade: from the API, then from nodes. */
void status_ask_guards(struct status *st, struct kube *k);
void status_judge_guards(struct status *st);

/* *client is any API server that answers. If it lists the nodes, it becomes st->api. */
void status_list_nodes(struct status *st, struct kube **client);
/* In the place of status_ask_endpoint(). */
void status_ask_hosted(struct status *st);
void status_judge_hosted(struct status *st);
/* Adds risks for webhooks and aggregated APIs. Needs the list of nodes. */
void status_ask_reach(struct status *st, struct kube *k);
void status_ask_guests(struct status *st, struct kube *k);
void status_judge_guests(struct status *st);

#endif
