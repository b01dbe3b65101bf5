/* Lists why the cluster is unhealthy: each cause once, with the node's name in front. */
#include <string.h>

#include "cluster/clock.h"
#include "ha/ha.h"
#include "preflight/etcd.h"
#include "preflight/preflight.h"
#include "status/look.h"
#include "status/status.h"
#include "vip/vip.h"

/* etcd keeps that many changes for slow members (3.4: DefaultSnapshotCatchUpEntries). */
#define LAG 5000
#define IDLE_S 60

static bool has_cni(const struct node *n)
{
	return n->facts.cni && *n->facts.cni;
}

static const char *advise_unready(const struct status *st, const struct status_node *n)
{
	if (!strstr(n->not_ready, "NetworkReady=false") || run_any(st->run, has_cni))
		return "check 'journalctl -u kubelet' on the node";
	return "set networkPlugin in hactl.yaml and run 'hactl apply', or install a plugin "
	       "yourself";
}

static void judge_listed(struct status *st, const struct status_node *n)
{
	const struct kube_node *k = n->listed;

	if (!st->listed_known)
		return;
	if (!k && n->kubelet_server)
		PROBLEM(n->node, "not-listed",
			"not in the cluster, although it has a kubelet configuration");
	else if (n->not_ready &&
		 !(st->without_network && n->ssh.answer == STATUS_OK && !*n->node->facts.cni))
		PROBLEM(n->node, "not-ready", "not Ready: %s\n%s",
			*n->not_ready ? n->not_ready : "unknown reason", advise_unready(st, n));
}

static void judge_taints(const struct status_node *n)
{
	const struct kube_node *k = n->listed;

	for (size_t i = 0; k && i < k->ntaints; i++)
		if (!strcmp(k->taints[i].key, KUBE_OUT_OF_SERVICE))
			PROBLEM(n->node, "out-of-service",
				"is running again, but still has the taint " KUBE_OUT_OF_SERVICE
				"\n"
				"reboot it to end its old containers, then run 'hactl repair'");
	if (k && k->cordoned)
		RISK(n->node, "cordoned", "is cordoned, so it takes no new pods");
}

static void report_slow(const struct status_node *n)
{
	PROBLEM(n->node, "slow",
		"does not report its state in time; its load is %s\n"
		"check 'top' on the node",
		n->load ? n->load : "unknown");
}

static void judge_etcd(struct status *st, const struct status_node *n)
{
	const struct facts *f = &n->node->facts;

	if (f->has_etcd_data && !f->has_etcd_manifest && !run_plane(st->run)->external_etcd)
		PROBLEM(n->node, "etcd-manifest-missing",
			"etcd is not running: '/etc/kubernetes/manifests/etcd.yaml' is missing");
	else if (n->etcd_reply.answer == STATUS_BAD)
		PROBLEM(n->node, "etcd-down",
			"etcd: %s\n"
			"check its log in /var/log/pods on the node",
			n->etcd_reply.why);
	else if (n->etcd_reply.answer == STATUS_OK && !n->etcd.leader && status_survives(st) >= 0)
		PROBLEM(n->node, "etcd-cut-off",
			"etcd is cut off from the other members, which have a leader\n"
			"run 'hactl preflight' to check the network between them");
	else if (n->etcd_reply.answer == STATUS_OK && !n->etcd.leader)
		PROBLEM(n->node, "etcd-no-leader",
			"etcd has no leader\n"
			"start the stopped control-plane nodes, or run 'hactl preflight' to check "
			"the network between them");
	else if (f->has_etcd_manifest && n->etcd_reply.answer == STATUS_UNASKED && !n->slow &&
		 n->api.answer != STATUS_UNASKED)
		PROBLEM(n->node, "etcd-not-checked", "cannot check etcd: %s", n->etcd_reply.why);
	else if (n->etcd_reply.answer == STATUS_OK && status_lag(st, n) > LAG)
		PROBLEM(n->node, "etcd-behind",
			"etcd is %lld changes behind the other members\n"
			"check the node's disk and network",
			(long long)status_lag(st, n));
}

static void judge_control_plane(struct status *st, const struct status_node *n)
{
	if (n->slow)
		report_slow(n);
	if (n->api.answer == STATUS_BAD)
		PROBLEM(n->node, "api-server-down",
			"API server: %s\n"
			"check its log in /var/log/pods on the node",
			n->api.why);
	else if (n->api.answer == STATUS_UNASKED && n->api.why && !n->slow)
		PROBLEM(n->node, "api-server-not-checked", "cannot check the API server: %s",
			n->api.why);
	else if (n->api.answer == STATUS_UNASKED && !n->api.why)
		PROBLEM(n->node, "admin-conf-missing",
			"cannot check the API server: /etc/kubernetes/admin.conf is missing\n"
			"run 'hactl certs push' to copy it");
	judge_etcd(st, n);
	status_judge_sync(n);
	preflight_check_member(n->node);
	if (run_has_vip(st->run) && !n->keepalived_active)
		PROBLEM(n->node, "keepalived-stopped",
			"keepalived is not running\n"
			"run 'systemctl start keepalived' on the node, or 'hactl apply'");
	vip_check_stale(n->node);
	if (run_has_haproxy(st->run) && !n->haproxy_active)
		PROBLEM(n->node, "haproxy-stopped",
			"HAProxy is not running\n"
			"run 'systemctl start haproxy' on the node, or 'hactl apply'");
	else if (run_has_vip(st->run))
		status_judge_check(n);
}

static void judge_certs(const struct status *st, const struct status_node *n)
{
	const struct facts *f = &n->node->facts;
	auto_strs struct strs expired = STRS_INIT;

	for (size_t i = 0; i < f->ncerts; i++)
		if (f->certs[i].expires > st->now || certs_is_harmless(&f->certs[i]))
			continue;
		else if (certs_is_ca(&f->certs[i]))
			PROBLEM(n->node, "ca-expired",
				"certificate %s has expired\nrun 'hactl certs renew --ca'",
				f->certs[i].name);
		else if (!strcmp(f->certs[i].name, CERTS_SERVING))
			PROBLEM(n->node, "kubelet-serving-certificate-expired",
				"certificate %s has expired\n"
				"approve the kubelet's request: run 'kubectl get csr', then "
				"'kubectl certificate approve'",
				f->certs[i].name);
		else
			strs_add(&expired, f->certs[i].name);
	auto_free char *names = strs_join(&expired, ", ");

	if (expired.n)
		PROBLEM(n->node, "certificate-expired",
			"expired certificates: %s\n"
			"run 'hactl certs renew'",
			names);
}

static void judge_unreached(const struct status *st, const struct status_node *n)
{
	const char *why = n->ssh.why ?: "not checked", *end = strrchr(why, ';');
	bool has_advice = end && end[1] == ' ';
	auto_free char *reason = MUST(strndup(why, has_advice ? (size_t)(end - why) : strlen(why)));
	auto_free char *gone =
		buf_text("; if the machine stays off, run 'hactl repair --dead %s' to free its "
			 "pods, or 'hactl remove --dead %s' if it is gone for good",
			 n->inv->name, n->inv->name);

	if (n->slow)
		report_slow(n);
	else if (n->slow_login)
		PROBLEM(n->node, "slow-login",
			"may be overloaded: it accepts connections, but the SSH login takes too "
			"long\n"
			"check 'top' on the node, or set ssh.connectTimeout to 30s or more");
	else
		PROBLEM(n->node, "unreachable",
			"unreachable: %s\n"
			"%s%s",
			reason, has_advice ? end + 2 : "start the machine or correct the SSH login",
			st->listed_known && n->node->contact < REMOTE_ANSWERS ? gone : "");
}

static void judge_node(struct status *st, struct status_node *n)
{
	if (n->ssh.answer != STATUS_OK) {
		judge_unreached(st, n);
		judge_listed(st, n);
		return;
	}
	if (st->listed_known && preflight_check_origin(n->node))
		return;
	if (!n->kubelet_server && !(status_is_settled(n) && (n->listed || !st->listed_known))) {
		PROBLEM(n->node, "not-joined",
			"not in the cluster yet\n"
			"run 'hactl apply' to join it");
		return;
	}
	if (n->listed && !cluster_check_member(n->node, n->listed, &st->run->now->members))
		return; /* the rest would be about the wrong node */
	if (n->node->facts.missed_rotation && st->listed_known && !n->listed) {
		judge_listed(st, n);
		return; /* the rest follows from its old keys */
	}
	preflight_check_identity(n->node);
	preflight_check_restored(n->node);
	status_judge_own(st, n);
	judge_taints(n);
	status_judge_cause(n);
	if (n->last_words)
		PROBLEM(n->node, "kubelet-crashes",
			"the kubelet crashes again and again: %s\n"
			"check 'journalctl -u kubelet' on the node",
			*n->last_words ? n->last_words : "no reason given");
	else if (!n->kubelet_active)
		PROBLEM(n->node, "kubelet-stopped",
			"the kubelet is not running\n"
			"check 'journalctl -u kubelet' on the node");
	if (*n->node->facts.resolv_missing)
		PROBLEM(n->node, "resolv-conf-missing",
			"no pod can start: the kubelet's resolvConf %s does not exist\n"
			"add --resolv-conf=/etc/resolv.conf to /var/lib/kubelet/kubeadm-flags.env, "
			"then restart the kubelet",
			n->node->facts.resolv_missing);
	judge_listed(st, n);
	if (n->inv->control_plane)
		judge_control_plane(st, n);
	judge_certs(st, n);
	status_judge_early(st, n->node);
}

/* One of each is active, and renews its lease every few seconds. */
static void judge_managers(struct status *st)
{
	const struct node *all = &st->run->all;

	if (st->scheduler_s && st->now - st->scheduler_s > IDLE_S)
		PROBLEM(all, "scheduler-stopped",
			"kube-scheduler works on no node, so new pods do not start\n"
			"check 'kubectl -n kube-system logs -l component=kube-scheduler'");
	if (st->manager_s && st->now - st->manager_s > IDLE_S)
		PROBLEM(all, "controller-manager-stopped",
			"kube-controller-manager works on no node, so nothing replaces failed "
			"pods\n"
			"check 'kubectl -n kube-system logs -l component=kube-controller-manager'");
}

/* An emptied data directory makes etcd start a cluster of one, which reports itself as healthy. */
static void judge_etcd_clusters(struct status *st)
{
	const struct status_node *first = NULL;

	for (size_t i = 0; i < st->machines; i++) {
		const struct status_node *n = &st->nodes[i];

		if (n->etcd_reply.answer != STATUS_OK)
			continue;
		if (first && n->etcd.cluster != first->etcd.cluster)
			PROBLEM(&st->run->all, "etcd-two-clusters",
				"etcd: %s and %s are in different etcd clusters\n"
				"%srun 'kubeadm reset' on the nodes whose data is old or empty, "
				"then 'hactl apply'",
				first->inv->name, n->inv->name, problem_before_reset(n->node));
		first = first ? first : n;
	}
}

/* etcd may list nodes that are not in hactl.yaml, and the other way round. */
static void judge_members(struct status *st)
{
	const struct node *all = &st->run->all;

	for (size_t i = 0; i < st->etcd.members.n; i++) {
		const struct etcd_member *m = &st->etcd.members.v[i];

		if (!*m->name)
			PROBLEM(all, "etcd-member-not-started",
				"etcd: member %s has never started; an earlier join was "
				"interrupted",
				m->peer_url);
		else if (m->learner)
			PROBLEM(all, "etcd-learner", "etcd: %s is still a learner and cannot vote",
				m->name);
		/* a node in the cluster is only a risk */
		else if (!inventory_node(st->inv, m->name) && !inventory_etcd(st->inv, m->name) &&
			 !cluster_member(st->run, m->name))
			PROBLEM(all, "etcd-member-unknown", "etcd: member '%s' is not in %s",
				m->name, st->inv->path);
	}
}

/* An endpoint that answers has a quorum: /livez checks etcd. A member that has started without one
 * answers nothing. */
static void judge_quorum(struct status *st)
{
	int all = (int)run_count_members(st->run), voting = st->etcd.voting ?:
								    all > 1 && !st->listed_known ?
								    all :
								    0;

	if (voting && status_survives(st) < 0 && st->endpoint.answer != STATUS_OK)
		PROBLEM(&st->run->all, "etcd-no-quorum",
			"etcd may have no quorum: %d of %d members answer, %d are needed\n"
			"start the stopped nodes, or run 'hactl etcd restore' if they are lost for "
			"good; 'hactl etcd snapshots' lists the snapshots on the nodes",
			st->etcd.running, voting, ha_majority(voting));
}

static void judge_alarms(struct status *st)
{
	auto_strs struct strs seen = STRS_INIT;

	for (size_t i = 0; i < st->machines; i++)
		for (size_t a = 0; a < st->nodes[i].alarms.n; a++) {
			const char *alarm = st->nodes[i].alarms.v[a];

			if (strs_has(&seen, alarm))
				continue;
			strs_add(&seen, alarm);
			if (strncmp(alarm, "NOSPACE", 7))
				PROBLEM(&st->run->all, "etcd-alarm", "etcd: alarm %s", alarm);
			else
				PROBLEM(&st->run->all, "etcd-full",
					"etcd: alarm %s: the database is full and accepts no "
					"writes\n"
					"run 'hactl etcd defrag --disarm'",
					alarm);
		}
}

/* Returns a description of the other run that is changing this cluster, or NULL. */
static const char *other_run(const struct status *st)
{
	for (size_t i = 0; i < st->n && !st->run->opt.who; i++) {
		const char *who = st->nodes[i].node->facts.locked_by;

		if (who && *who)
			return who;
	}
	return NULL;
}

static void judge_no_cluster(struct status *st)
{
	const char *who = other_run(st);

	if (who)
		PROBLEM(&st->run->all, "being-created",
			"there is no cluster yet; it is being created by %s", who);
	else
		PROBLEM(&st->run->all, "no-cluster",
			"there is no cluster yet\n"
			"run 'hactl apply' to create it");
}

bool status_is_silent(const struct status *st)
{
	for (size_t i = 0; i < st->n; i++)
		if (st->nodes[i].ssh.answer == STATUS_OK || st->nodes[i].slow)
			return false;
	return st->endpoint.answer != STATUS_OK && !(st->run->hosts && st->run->hosts->now->api);
}

static void judge_endpoint(struct status *st)
{
	const struct status_node *blocked = status_blocked_holder(st);

	if (st->endpoint.answer != STATUS_BAD)
		return;
	if (blocked)
		PROBLEM(blocked->node, "api-port-blocked",
			"holds the VIP, but this machine cannot connect to its port %d\n"
			"open the port in the node's firewall",
			run_plane(st->run)->api_port);
	PROBLEM(&st->run->all, "endpoint-down", "endpoint %s: %s", st->inv->endpoint,
		st->endpoint.why);
}

/* Comes last, because it looks only at nodes that are up. */
static void judge_pods(struct status *st)
{
	if (st->api && st->with_workloads)
		status_judge_work(st);
	if (st->with_causes)
		status_find_causes(st);
	status_judge_blind(st);
}

static void judge_guest(struct status *st)
{
	status_judge_hosted(st);
	for (size_t i = 0; i < st->n && st->endpoint.answer != STATUS_UNASKED; i++)
		judge_node(st, &st->nodes[i]);
	judge_endpoint(st);
	judge_managers(st);
	status_judge_dns(st);
	judge_pods(st);
}

void status_judge(struct status *st)
{
	if (!cluster_check_own_clock(st->run))
		return; /* no other result is reliable */
	if (st->run->hosts) {
		judge_guest(st);
		return;
	}
	if (status_is_silent(st))
		PROBLEM(&st->run->all, "all-unreachable", "cannot reach any node");
	else if (!st->has_cluster)
		judge_no_cluster(st);
	for (size_t i = 0; i < st->n && st->has_cluster; i++)
		judge_node(st, &st->nodes[i]);
	if (!st->has_cluster || !st->reached)
		return;
	status_judge_proxies(st);
	status_judge_vip(st);
	judge_endpoint(st);
	judge_managers(st);
	judge_etcd_clusters(st);
	status_judge_machines(st);
	if (!run_has_members(st->run)) {
		status_judge_external(st);
	} else {
		judge_members(st);
		judge_quorum(st);
	}
	judge_alarms(st);
	if (other_run(st))
		RISK(&st->run->all, "being-changed", "another run is changing this cluster: %s",
		     other_run(st));
	status_judge_past(st);
	status_judge_guests(st);
	status_judge_risks(st);
	if (st->with_causes)
		status_try_vrrp(st);
	judge_pods(st);
}
