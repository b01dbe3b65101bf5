/* Finds static pods that keep ending, and why they do. */
#include <inttypes.h>
#include <string.h>

#include "base/address.h"
#include "base/pattern.h"
#include "cluster/live.h"
#include "kube/object.h"
#include "status/cures.h"
#include "status/look.h"

#define MANAGER_PORT 10257
#define SCHEDULER_PORT 10259

/* etcd's last words: about its data, unless they are about its surroundings. */
#define OF_DATA \
	"@(panic*|fatal error*|unexpected fault*|*permanently removed*|*data-dir used by*|" \
	"@(fatal|* C )*@(wal|WAL|snap|backend|database|bootstrapped|member count|cluster ID|" \
	"consisten|corrupt|proto:|EOF)*)"
#define OF_MACHINE \
	"*@(no space|read-only|permission denied|input/output|out of memory|too many open|" \
	"bind:|.crt|.key|tls:|downgrade|version)*"

/* state is "down" or "restarted", and pod is "NAMESPACE/NAME". Returns NULL for another state. */
static const char *find_words(const struct status_node *n, const char *state, const char *pod)
{
	int space = (int)strcspn(pod, "/");
	auto_free char *key = buf_text("%s %.*s_%s-%s", state, space, pod, pod + space + 1,
				       n->inv->name);

	return status_own_find(&n->own, key);
}

static const char *find_part(const struct status_node *n, const char *state, enum plane_part part)
{
	const char *pod = n->node->facts.static_pods.pods[part].name;

	return pod ? find_words(n, state, pod) : NULL;
}

static enum status_answer answer_of(const struct status_node *n, enum plane_part part)
{
	if (part == PLANE_ETCD)
		return n->etcd_reply.answer;
	return part == PLANE_API ? n->api.answer : STATUS_UNASKED;
}

bool status_pod_is_down(const struct status_node *n, enum plane_part part)
{
	return find_part(n, "down", part) && answer_of(n, part) != STATUS_OK;
}

bool status_pod_fails(const struct status_node *n, enum plane_part part)
{
	return status_pod_is_down(n, part) || answer_of(n, part) == STATUS_BAD;
}

static bool hangs(const struct status_node *n, enum plane_part part)
{
	const struct status_reply *reply = part == PLANE_ETCD ? &n->etcd_reply : &n->api;

	return part <= PLANE_API && strstr(reply->why ?: "", "no answer in time");
}

/* Only the API has the times of its runs. */
static bool flaps(const struct status_node *n, enum plane_part part)
{
	auto_free char *name = buf_text("%s-%s", plane_part_name(part), n->inv->name),
		       *path = kube_path("/api/v1/namespaces/kube-system/pods/", name);
	auto_err struct err ignored = ERR_INIT;
	auto_json json_t *pod = n->all->api ? kube_get(n->all->api, path, &ignored) : nullptr;

	return kube_pod_flaps(pod) && !live_is_starting(n->node);
}

/* Returns NULL if the pod works, or has not ended lately. An earlier process's end does not explain
 * one that hangs. */
static const char *last_words(const struct status_node *n, enum plane_part part)
{
	const char *words = find_part(n, "down", part);

	words = words || hangs(n, part) ? words : find_part(n, "restarted", part);
	if (!words || !(status_pod_fails(n, part) || flaps(n, part)))
		return NULL;
	return *words && !strstr(words, "\"level\":\"info\"") ? words : "it has logged no error";
}

/* ---- manifests ---- */

/* Returns an entry of the first list that the second lacks, as it would be on that node. */
static const char *find_extra(const struct strs *a, const struct node *of_a, const struct strs *b,
			      const struct node *of_b)
{
	for (size_t i = 0; i < a->n; i++) {
		auto_free char *there = address_replace(a->v[i], of_a->address, of_b->address);

		if (!strs_has(b, there) && !strs_has(b, a->v[i]) &&
		    !pattern_matches("@(name|initial-cluster*)=*", there, 0))
			return a->v[i];
	}
	return NULL;
}

/* Returns NULL if there is none. Leaves out values, which may be secret. The caller frees it. */
static char *find_difference(const struct node *n, const struct node *peer, enum plane_part part)
{
	const struct plane_pod *own = &n->plane.pods[part], *its = &peer->plane.pods[part];
	const char *option = find_extra(&own->options, n, &its->options, peer) ?:
				     find_extra(&its->options, peer, &own->options, n);

	if (!own->file || !its->file)
		return NULL;
	if (option)
		return buf_text("the flag --%.*s", (int)strcspn(option, "="), option);
	if (strcmp(own->image, its->image) != 0)
		return strs_copy("its image");
	if (find_extra(&own->mounts, n, &its->mounts, peer) ||
	    find_extra(&its->mounts, peer, &own->mounts, n))
		return strs_copy("its volumes");
	return NULL;
}

bool status_pod_fails_alone(const struct status_node *n, enum plane_part part)
{
	if (part == PLANE_ETCD && n->api.answer == STATUS_OK)
		return status_pod_is_down(n, part);
	return status_pod_fails(n, part) &&
	       (part == PLANE_ETCD || run_plane(n->node->run)->external_etcd ||
		(n->etcd_reply.answer == STATUS_OK && n->etcd.leader && !n->etcd.learner));
}

static void judge_manifest(const struct status *st, struct status_node *n, enum plane_part part)
{
	const struct status_node *peer = status_find_peer(st, n);
	const char *name = plane_part_name(part);
	auto_free char *difference = NULL;

	if (!n->node->facts.static_pods.pods[part].file) {
		n->own.has_odd_manifest[part] = true;
		PROBLEM(n->node, "manifest-damaged",
			PLANE_MANIFESTS "%s.yaml is missing, or is not a valid pod\n"
					"restore it from a backup",
			name);
		return;
	}
	if (peer && status_pod_fails_alone(n, part) && !status_pod_fails(peer, part) &&
	    !n->own.is_damaged && !n->own.differs)
		difference = find_difference(n->node, peer->node, part);
	n->own.has_odd_manifest[part] = difference;
	if (difference)
		PROBLEM(n->node, "manifest-differs",
			"%s fails, and its manifest differs from that of %s in %s\n"
			"correct it in " PLANE_MANIFESTS,
			name, peer->inv->name, difference);
}

/* ---- etcd's data ---- */

static bool has_alarm(const struct status_node *n, const char *kind)
{
	auto_free char *alarm = buf_text("%s %" PRIx64, kind, n->etcd.id);

	return strs_has(&n->alarms, alarm);
}

static const char *find_damage(const struct status *st, const struct status_node *n)
{
	const struct etcd_member *m = cluster_etcd_member(&st->etcd, n->node);
	const char *words = last_words(n, PLANE_ETCD);

	if (n->own.is_empty)
		return "it has started again with an empty database";
	if (!status_pod_fails(n, PLANE_ETCD))
		return NULL;
	if (st->etcd.leader && !st->etcd.split && (n->listed || n->inv->is_etcd) &&
	    (m ? !*m->name : !cluster_unknown_member(st->run, &st->etcd)))
		return m ? "its new member has not started" : "the other members have removed it";
	if (status_pod_is_down(n, PLANE_ETCD) && !n->node->facts.has_etcd_data)
		return "its directory is empty, or its disk is not mounted";
	if (words && pattern_matches(OF_DATA, words, 0) && !pattern_matches(OF_MACHINE, words, 0) &&
	    !strstr(words, STATUS_INCONSISTENT))
		return words;
	return NULL;
}

static void judge_member(const struct status *st, struct status_node *n)
{
	const struct etcd_member *m = cluster_etcd_member(&st->etcd, n->node);
	const char *damage = find_damage(st, n),
		   *url = plane_option(&n->node->plane.pods[PLANE_ETCD],
				       "initial-advertise-peer-urls");
	auto_free char *known = address_of_url(m ? m->peer_url : "");

	n->own.is_damaged = damage;
	if (damage)
		PROBLEM(n->node, "etcd-member-damaged",
			"etcd cannot use its data: %s\n"
			"first start the machines of the other members",
			damage);
	else if (m && url && address_same(known, known) && !strstr(url, m->peer_url) &&
		 !facts_addr(&n->node->facts, known))
		PROBLEM(n->node, "etcd-address-outdated",
			"etcd lists this member at its earlier address, %s\n"
			"run 'etcdctl member update'",
			known);
	if (!damage)
		status_judge_difference(n, last_words(n, PLANE_ETCD), has_alarm(n, "CORRUPT"));
}

/* One member's quota stops the writes of all. */
static void judge_quota(const struct status *st, struct status_node *n)
{
	const struct status_node *peer = status_find_peer(st, n);
	int64_t quota = cluster_etcd_quota(n->node);

	if (!peer || !has_alarm(n, "NOSPACE") || quota >= cluster_etcd_quota(peer->node))
		return;
	n->own.has_odd_manifest[PLANE_ETCD] = true;
	PROBLEM(n->node, "etcd-quota-differs",
		"etcd has reached its quota, which is lower than that of %s\n"
		"raise --quota-backend-bytes in " PLANE_MANIFESTS "etcd.yaml",
		peer->inv->name);
}

/* ---- processes ---- */

static void judge_port(const struct status_node *n, enum plane_part part, int port)
{
	auto_free char *key = buf_text("listener %d", port);
	const char *who = status_own_find(&n->own, key);

	if (who && strncmp(who, plane_part_name(part), 15) != 0)
		PROBLEM(n->node, "port-taken",
			"'%s' listens on the port %d, which %s needs\n"
			"stop that program, then run 'hactl repair'",
			who, port, plane_part_name(part));
}

#define SEE_LOG "\ncheck its log in /var/log/pods on the node"

static void judge_process(const struct status_node *n, enum plane_part part)
{
	const struct plane *p = node_plane(n->node);
	const int ports[] = { p->etcd.port, p->api_port, MANAGER_PORT, SCHEDULER_PORT };
	const char *words = last_words(n, part);

	if (!words || (part == PLANE_ETCD && (n->own.is_damaged || n->own.differs)))
		return;
	judge_port(n, part, ports[part]);
	if (part == PLANE_ETCD) {
		judge_port(n, part, p->peer_port);
		PROBLEM(n->node, "etcd-crashes", "etcd has ended: %s" SEE_LOG, words);
	} else if (part == PLANE_API) {
		PROBLEM(n->node, "api-server-crashes", "the API server has ended: %s" SEE_LOG,
			words);
	} else {
		PROBLEM(n->node, "manager-crashes", "%s has ended: %s" SEE_LOG,
			plane_part_name(part), words);
	}
}

static void judge_others(const struct status_node *n)
{
	const struct strs *seen = &n->node->facts.static_pods.seen;

	for (size_t i = 0; i < seen->n; i += 2) {
		const char *words = find_words(n, "down", seen->v[i]);

		if (words &&
		    !pattern_matches(
			    "kube-system/"
			    "@(etcd|kube-apiserver|kube-controller-manager|kube-scheduler)",
			    seen->v[i], 0))
			RISK(n->node, "static-pod-crashes",
			     "the static pod %s has ended: %s" SEE_LOG, seen->v[i], words);
	}
}

void status_judge_pods(const struct status *st, struct status_node *n)
{
	bool is_stacked = run_has_stacked_etcd(st->run);

	judge_others(n);
	if ((n->inv->is_etcd || (is_stacked && n->inv->control_plane)) &&
	    n->node->plane.pods[PLANE_ETCD].file)
		judge_member(st, n);
	if (n->inv->is_etcd)
		judge_process(n, PLANE_ETCD);
	if (!n->inv->control_plane)
		return;
	for (enum plane_part part = is_stacked ? PLANE_ETCD : PLANE_API; part < PLANE_PARTS;
	     part++) {
		judge_manifest(st, n, part);
		judge_process(n, part);
	}
	judge_quota(st, n);
}
