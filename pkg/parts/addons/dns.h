/*
 * failover.localDNS: a DaemonSet with the pods of kubeadm's CoreDNS, and a Service that prefers the
 * client's node.
 */
#ifndef ADDONS_DNS_H
#define ADDONS_DNS_H

#include "cluster/cluster.h"

#define ADDONS_DNS "hactl-coredns" /* the DaemonSet */
#define ADDONS_DNS_CHECK "check 'kubectl -n kube-system describe pods -l " ADDONS_DNS "'"
#define ADDONS_DNS_CACHE \
	"NodeLocal DNSCache asks the CoreDNS of any node, so a reboot fails some lookups"
#define ADDONS_DNS_CACHE_FIX \
	"set trafficDistribution: PreferSameNode in the Service kube-system/kube-dns-upstream"

/* Returns 1 if the cluster has the DaemonSet, 0 if not, and -1 if the API does not tell. */
int addons_has_dns(struct kube *k);
/* Follows hactl.yaml, and waits for the pods. In a new cluster without addons, it leaves the wait
 * to addons_await_dns(). */
int addons_apply_dns(struct run *r, struct err *err);
int addons_await_dns(struct run *r, struct err *err) MUST_CHECK;
/* Repairs it in a cluster that has it, whatever hactl.yaml has. */
int addons_keep_dns(struct run *r, struct err *err);
/* The same within another step, after kubeadm has replaced CoreDNS. Only warns of a failure. */
void addons_mend_dns(const struct run *r);
/* The same after a restore, and adds or removes it as the cluster has chosen. Only warns of a
 * failure. */
int addons_restore_dns(struct run *r, struct err *err);

struct addons_dns {
	bool is_on;
	const char *lag;      /* what addons_apply_dns() would correct, or NULL */
	const char *obstacle; /* why the cluster cannot get it, or NULL */
};
int addons_compare_dns(const struct run *r, struct kube *k, struct addons_dns *out, struct err *err)
	MUST_CHECK;
/* Returns true if the Service of that cache exists, and does not prefer the client's node. */
bool addons_misses_cache(struct kube *k);

/* Returns an object with the nodes that have a ready pod of any CoreDNS, each with the uid, address
 * and UDP port of one. The caller frees it. */
json_t *addons_list_dns_pods(struct kube *k, struct err *err) MUST_CHECK;
/* Returns the Ready nodes that are not among these, as "m1, w2" or "". The caller frees it. */
char *addons_name_without_dns(const struct run *r, const struct strs *nodes, const json_t *unready);

#endif
