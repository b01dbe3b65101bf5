/* The link from pod to pod, and the node that breaks it. */
#include <string.h>

#include "cluster/drops.h"
#include "verify/parts.h"

#define PEERS_MAX 16 /* that a pod connects to */

/* Returns the i-th pod that p connects to, or NULL. Witnesses come first, and do not try each
 * other. */
static const struct verify_pod *peer_of(const struct verify *v, const struct verify_pod *p,
					size_t i)
{
	size_t left = i;

	for (int witnesses = !p->is_witness; witnesses >= 0 && i < PEERS_MAX; witnesses--)
		for (size_t k = 1; k < v->run->n; k++) {
			const struct verify_pod *o =
				&v->pods[((size_t)(p - v->pods) + k) % v->run->n];

			if (o->address && o->is_witness == witnesses && !left--)
				return o;
		}
	return NULL;
}

static bool reaches(const struct verify_pod *from, const struct verify_pod *to)
{
	return verify_has_heard(from, to->address, "ok");
}

/* A link to or from a witness counts only if that of no other witness works. */
static bool is_broken(const struct verify *v, const struct verify_pod *from,
		      const struct verify_pod *to)
{
	verify_each(v, other)
		if (other->is_witness && other->address &&
		    (to->is_witness ? reaches(from, other) :
				      from->is_witness && reaches(other, to)))
			return false;
	return !reaches(from, to);
}

/* Other witnesses run at the same time, so one judges only what it has heard itself. */
static bool reaches_peers(const struct verify *v, const struct verify_pod *p)
{
	const struct verify_pod *peer;

	for (size_t i = 0; (peer = peer_of(v, p, i)); i++)
		if (p->is_witness ? !reaches(p, peer) : is_broken(v, p, peer))
			return false;
	return true;
}

static int look_peers(struct node *n, struct err *err)
{
	auto_buf struct buf addresses = BUF_INIT;
	const struct verify_pod *peer;

	for (size_t i = 0; (peer = peer_of(n->run->verify, verify_pod_of(n), i)); i++)
		buf_printf(&addresses, "%s ", peer->address);
	return verify_until(verify_pod_of(n), "connect", buf_str(&addresses), reaches_peers, err);
}

STEP(try_peers, .name = "verify-network", .doing = "connecting from pod to pod",
     .check = look_peers);

/* ---- the verdict ---- */

struct failure {
	const struct verify_pod *from, *to;
};

struct failures {
	struct failure *v;
	size_t n;
};

/* That clears the node at the other end. */
static bool drops(const struct verify_pod *p)
{
	return problem_find(p->node, "forwarding-dropped");
}

static void list_failures(const struct verify *v, struct failures *out)
{
	const struct verify_pod *peer;

	out->v = MUST(calloc(v->run->n * PEERS_MAX, sizeof(*out->v)));
	verify_each(v, p)
		for (size_t i = 0; p->address && (peer = peer_of(v, p, i)); i++)
			if (is_broken(v, p, peer) && !drops(p) && !drops(peer))
				out->v[out->n++] = (struct failure){ p, peer };
}

static bool is_in_all(const struct failures *l, const struct verify_pod *p)
{
	for (size_t i = 0; i < l->n; i++)
		if (l->v[i].from != p && l->v[i].to != p)
			return false;
	return !p->is_witness;
}

/* Returns the one pod that is in all failures, or NULL. */
static const struct verify_pod *find_odd(const struct failures *l)
{
	if (!l->n || is_in_all(l, l->v->from) == is_in_all(l, l->v->to))
		return NULL;
	return is_in_all(l, l->v->from) ? l->v->from : l->v->to;
}

static const char *traffic_of(const struct node *n)
{
	if (strstr(n->facts.cni, "flannel") || strstr(n->facts.cni, "cilium"))
		return "UDP port 8472";
	return strstr(n->facts.cni, "calico") ?
		       "UDP port 4789, TCP port 179 and forwarded packets" :
		       "the network plugin's traffic and forwarded packets";
}

/* The odd pod also answers for the connections to it. */
static void report(const struct failures *l, const struct verify_pod *p, bool is_odd)
{
	auto_strs struct strs silent = STRS_INIT, cut = STRS_INIT;
	bool starts_one = false;

	for (const struct failure *f = l->v; f < l->v + l->n; f++) {
		bool is_cut = verify_has_heard(f->from, f->to->address, "large");
		const char *other = (f->from == p ? f->to : f->from)->node->name;

		if ((f->from == p || is_odd) && !strs_has(is_cut ? &cut : &silent, other))
			strs_add(is_cut ? &cut : &silent, other);
		starts_one |= f->from == p && !is_cut;
	}
	auto_free char *some = strs_join(&silent, ", "), *others = strs_join(&cut, ", ");

	if (silent.n)
		PROBLEM(p->node, "pods-unreachable",
			"its pods %s those on %s\n"
			"check that no firewall between these nodes blocks %s, and that "
			"the plugin runs on them",
			starts_one ? "cannot reach" : "do not answer", some, traffic_of(p->node));
	if (cut.n)
		PROBLEM(p->node, "large-packets-lost",
			"its pods exchange only small packets with those on %s\n"
			"lower the network plugin's MTU",
			others);
}

/* A rule of its own node would drop the pod's packets to all peers. */
static int report_drops(const struct verify *v, const struct verify_pod *p, struct err *err)
{
	struct verify_pod asked = { .node = p->node, .uid = p->uid };
	auto_buf struct buf addresses = BUF_INIT;
	const struct verify_pod *peer;

	for (size_t i = 0; p->address && (peer = peer_of(v, p, i)); i++) {
		if (reaches(p, peer) || verify_has_heard(p, peer->address, "large"))
			return 0;
		buf_printf(&addresses, "%s ", peer->address);
	}
	int rc = addresses.len ? verify_run(&asked, "drops", addresses.data, err) : 0;

	(void)cluster_report_drops(p->node, buf_str(&asked.said));
	buf_release(&asked.said);
	return rc;
}

static bool is_witness(const struct node *n)
{
	return verify_pod_of(n)->address && verify_pod_of(n)->is_witness;
}

int verify_network(struct verify *v, struct err *err)
{
	struct failures l = { NULL, 0 };

	if (run_each(v->run, verify_is_tested, 0, try_peers, err) < 0 ||
	    run_each(v->run, is_witness, 0, try_peers, err) < 0)
		return -1;
	verify_each(v, p)
		if (report_drops(v, p, err) < 0)
			return -1;
	list_failures(v, &l);
	const struct verify_pod *odd = find_odd(&l);

	verify_each(v, p)
		if (!odd || p == odd)
			report(&l, p, odd);
	free(l.v);
	return 0;
}
