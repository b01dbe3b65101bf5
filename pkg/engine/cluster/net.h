/*
 * Finds out what only a test can show: whether packets get through between the nodes, who else uses
 * VRRP there, and how fast etcd's disk is. All nodes test at the same time, in one round trip each.
 * They listen on ports that are still unused, and connect to those of the others.
 */
#ifndef CLUSTER_NET_H
#define CLUSTER_NET_H

#include "cluster/cluster.h"

enum net_result {
	NET_NOT_MADE,
	NET_OPEN,
	NET_REFUSED, /* rejected on the way, although the port was open */
	NET_SILENT,  /* dropped on the way */
	NET_ERROR,   /* no route, for example */
};

/* The results of one node. */
struct net_test {
	char *why_not;         /* why the network was not tested; NULL if it was */
	bool speaks_vrrp;      /* protocol 112 could be tested */
	struct strs listening; /* could not listen on these: "6443 Address already in use" */
	struct strs opened;    /* "10.0.0.12 6443 ok" */
	struct strs heard;     /* addresses whose protocol 112 packets arrived */
	struct strs vrrp;      /* received adverts: "10.0.0.77 51 2" (sender, router ID, version) */
	struct strs large;     /* hosts that get no packet of this size: "10.0.0.12 9000" */
	char *input, *forward; /* its own iptables rules that refuse all else; may be NULL */
	int writes;            /* to the disk; 0 if not measured */
	double write_ms, write_p99_ms; /* median, 99th percentile */
};

#define NET_PORTS 6

/* Tests all nodes whose facts are known. Repeats the test if any pair fails. */
void net_try(struct run *run);
/* Tests only the disks, ahead of work that would slow them down. net_try() keeps the results. */
void net_try_disks(struct run *run);
/* Tests only VRRP, once. */
void net_try_vrrp(struct run *run, int window_ms);
void net_free(struct net_test *p); /* p may be NULL */

/* Parses the output of the script. */
struct net_test *net_parse(const char *text);

/* Lists the ports on `to` that `from` must reach. Returns how many there are. */
size_t net_ports(const struct node *from, const struct node *to, int ports[NET_PORTS]);
enum net_result net_port(const struct node *from, const struct node *to, int port);
/* The result for protocol 112 from one control-plane node to another. */
enum net_result net_vrrp(const struct node *from, const struct node *to);
/* Returns the size of the packets that were lost although TCP connected, or 0. */
int net_lost_size(const struct node *from, const struct node *to);

/* Reports problems and warnings from all results. */
void net_judge(struct run *run);
/* The same for net_try_vrrp(). Unless is_split, a node is blamed only if its own packets arrive. */
void net_judge_vrrp(struct run *run, bool is_split);
/* Reports only the problems that net_try_disks() has found. */
void net_judge_disks(struct run *run);

/* Only new members: the test would slow down an etcd that serves. */
bool net_tests_disk(const struct node *n);

#endif
