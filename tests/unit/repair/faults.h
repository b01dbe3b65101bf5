/* The simulated cluster, with nodes that also answer status.sh and status-own.sh. */
#ifndef TESTS_REPAIR_FAULTS_H
#define TESTS_REPAIR_FAULTS_H

#include "../steps/apply.h"
#include "../verify/pods.h"

#define PANIC "panic: tocommit(912) is out of range [lastIndex(7)]"
#define DIFFERS "fatal: discovery failed: 66 found data inconsistency with peers:"
#define PEER(number) " https://127.0.1.1" #number ":2380"
#define BRIDGE_OFF "status_bridge_off=unused\n" /* a risk with a cure */

static struct sim sim;
static struct sim_node *const m1 = &sim.nodes[0], *const m2 = &sim.nodes[1], *const m3 = &sim.nodes[2];
static const char *etcd_words[SIM_NODES]; /* the last ones of a member that is off */

static inline void tell_lines(const struct sim_node *n, const char *path, struct buf *out)
{
	auto_free char *text = strs_copy(sim_text(n, path, NULL));

	for (char *rest = text, *line; (line = strsep(&rest, "\n"));)
		buf_printf(out, "status_%s=%s\n", strrchr(path, '/') + 1, line);
}

static inline void tell_health(const struct sim_node *n, struct buf *out)
{
	static char peer_url[80];

	snprintf(peer_url, sizeof(peer_url), ", '--initial-advertise-peer-urls=https://127.0.1.1%d:2380'", n->number);
	sim.etcd_options = peer_url;
	buf_printf(out, "status_joined=yes\nstatus_server=https://" SIM_VIP ":%d\n", sim.api.port);
	buf_puts(out, "kubelet_options=--kubeconfig=/etc/kubernetes/kubelet.conf\n");
	if (n->off)
		buf_printf(out, "status_down=kube-system_etcd-m%d %s\n", n->number, etcd_words[n->number - 1] ?: "");
	tell_lines(n, "/etc/kubernetes/admin.conf", out);
	tell_lines(n, "etcd/ca.crt", out);
	tell_lines(n, "etcd/healthcheck-client.crt", out);
	tell_lines(n, "etcd/healthcheck-client.key", out);
	sim_tell_cert("ca.crt", &sim.ca, out);
	sim_tell_cert("admin.conf", &sim.client, out);
	sim_tell_cert("etcd/ca.crt", &sim.etcd_ca, out);
	sim_tell_cert("etcd/healthcheck-client.crt", &sim.etcd_client, out);
	sim_tell_cert("apiserver-etcd-client.crt", &sim.etcd_client, out);
	sim_tell_pod("kube-controller-manager", "--v=0", out);
	sim_tell_pod("kube-scheduler", "--v=0", out);
}

static inline void end_etcd(struct sim_node *n, const char *words)
{
	n->off = true;
	etcd_words[n->number - 1] = words;
}

static inline void start_release(const char *release)
{
	sim_start_with(&sim, release);
	assert_applies(&sim, true);
	sim.tells = tell_health;
	sim.names_learners = true;
	sim.revision = 9;
}

/* All tests of a program share one cluster, because 'apply' takes longer than any of them. */
static inline int start_cluster(void **state)
{
	if (setup(state) < 0)
		return -1;
	start_release(SIM_RELEASE);
	return 0;
}

static inline int stop_cluster(void **state)
{
	pods_reset(&sim);
	sim_stop(&sim);
	return cleanup(state);
}

static inline int heal(void **state)
{
	(void)state;
	for (struct sim_node *n = m1; n <= m3; n++) {
		n->off = n->gone = n->unready = n->kubelet_stopped = n->cordoned = n->external_ca = false;
		n->listed = true;
		n->member = SIM_STARTED;
		n->facts = NULL;
		n->hash = n->compacted = 0;
		n->has_alarm = false;
	}
	sim.dry_run = sim.no_leader = sim.kubelet_port = false;
	sim.pods = sim.grpc = NULL;
	pods_reset(&sim);
	return 0;
}

#endif
