/*
 * Describes a running kubeadm cluster as hactl.yaml and a kubeadm file. Changes no node.
 *
 * It takes two runs: one on the host that the user has named, which finds the nodes, and one on all
 * of them.
 */
#ifndef ADOPT_ADOPT_H
#define ADOPT_ADOPT_H

#include "cluster/cluster.h"
#include "inventory/write.h"
#include "kit/tree.h"

#define ADOPT_INVENTORY "hactl.yaml"
#define ADOPT_KUBEADM "kubeadm.yaml"
#define ADOPT_FILES "kubeadm-files"

enum adopt_carrier {
	ADOPT_NOTHING, /* the endpoint is a node's own address */
	ADOPT_HACTL,
	ADOPT_KEEPALIVED,
	ADOPT_KUBE_VIP,
	ADOPT_PROGRAM, /* another one, on a node */
	ADOPT_BALANCER,
	ADOPT_PROXIES,
};

struct adopt {
	struct inventory_host host;
	const char *vip; /* that the cluster should get, "ADDRESS[/PREFIX]"; may be NULL */

	char *name, *endpoint; /* the name may be NULL */
	struct buf nodes;      /* the fields of hactl.yaml that lead to them */
	bool is_schedulable;
	bool has_proxies; /* of loadBalancer: local; the endpoint is theirs */

	enum adopt_carrier carrier;
	char *carried_by; /* in words */
	struct buf inventory, kubeadm;
	struct buf failover; /* the lines below that field */
	struct tree files;
	struct strs differently; /* what hactl would do */
	struct strs unmanaged;   /* what another installer has set up, and hactl does not change */
	struct strs edits;       /* that a kubeadm file cannot express */
};
void adopt_release(struct adopt *a);

/* Each appends the hactl.yaml for the run that the next function is the recipe of. These find the
 * struct adopt in r->data. */
void adopt_describe_host(const struct adopt *a, struct buf *out);
int adopt_find_nodes(struct run *r, struct err *err);
void adopt_describe_nodes(const struct adopt *a, struct buf *out);
int adopt_read_cluster(struct run *r, struct err *err);

/* Fails if the current directory has one of the files. */
int adopt_check_room(struct err *err) MUST_CHECK;
/* Writes them, and lists their paths. */
int adopt_save(const struct adopt *a, struct strs *paths, struct err *err) MUST_CHECK;

#endif
