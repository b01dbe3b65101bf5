/* Finds the certificates that are not valid yet, or that end soon and nothing will renew. */
#include <string.h>

#include "base/pattern.h"
#include "cluster/clock.h"
#include "pki/sign.h"
#include "status/cures.h"
#include "status/look.h"
#include "units/maintenance.h"

#define DAY 86400LL
#define PROBLEM_DAYS 14
#define RISK_DAYS 30
#define HOSTED_CA_DAYS 180
#define SLACK_S 3600

#define KUBELETS "@(" CERTS_KUBELET "|" CERTS_SERVING ")"
#define KUBEADMS \
	"@(@(apiserver?(-@(etcd|kubelet)-client)|front-proxy-client|" \
	"etcd/@(server|peer|healthcheck-client)).crt|" \
	"@(?(super-)admin|controller-manager|scheduler).conf)"
#define RENEW "hactl certs renew"
#define ELSEWHERE "get a new one from where it came"

static bool is(const struct facts_cert *c, const char *pattern)
{
	return pattern_matches(pattern, c->name, 0);
}

/* ---- who renews it ---- */

static const char *signer_of(const struct facts_cert *c)
{
	if (is(c, "@(etcd/*|apiserver-etcd-client.crt)"))
		return "etcd/ca.key";
	return is(c, "front-proxy-*") ? "front-proxy-ca.key" : "ca.key";
}

/* Returns true if the cluster has the key that signs it, or if that is unknown. */
static bool has_signer(const struct status *st, const struct facts_cert *c)
{
	auto_free char *name = buf_text("pki/%s", signer_of(c));
	auto_wipe struct buf key = BUF_INIT;
	bool is_known = false;

	if (st->run->hosted) {
		hosted_read_key(st->run->hosted, name, &key);
		return key.len;
	}
	for (const struct status_node *n = st->nodes; n < st->nodes + st->n; n++) {
		if (n->ssh.answer != STATUS_OK || !n->inv->control_plane)
			continue;
		if (facts_pki(&n->node->facts, signer_of(c)))
			return true;
		is_known = true;
	}
	return !is_known;
}

/* A kubelet requests its next one before the last tenth of its life. */
static bool is_rotated(const struct status *st, const struct facts_cert *c)
{
	struct pki_block b;

	return is(c, KUBELETS) && pki_describe(&c->pem, &b, 1) &&
	       c->expires - st->now > (b.expires - b.begins) / 20;
}

static bool is_renewed(const struct status *st, const struct node *n, const struct facts_cert *c)
{
	return is_rotated(st, c) || (is(c, "@(" KUBEADMS "|" CERTS_KUBELET ")") &&
				     facts_pki(&n->facts, signer_of(c)) && maintenance_renews(n));
}

/* ---- what to do ---- */

/* Returns NULL if hactl cannot renew it. */
static const char *find_command(const struct status *st, const struct facts_cert *c)
{
	if (!has_signer(st, c))
		return nullptr;
	if (certs_is_ca(c))
		return st->run->hosted ? nullptr : RENEW " --ca";
	return is(c, "@(" KUBEADMS "|" CERTS_KUBELET "|" CERTS_KUBELET_CONF "|" CERTS_SELF_SIGNED
		     ")") ?
		       RENEW :
		       nullptr;
}

/* The caller frees it. */
static char *advise(const struct status *st, const struct facts_cert *c)
{
	if (find_command(st, c))
		return buf_text("run '%s'", find_command(st, c));
	if (certs_is_ca(c) && st->run->hosted)
		return strs_copy("move the workloads to a new hosted cluster, because hactl cannot "
				 "extend this CA");
	return strs_copy(is(c, CERTS_SERVING) ? "approve the kubelet's request: run 'kubectl get "
						"csr', then 'kubectl certificate approve'" :
						ELSEWHERE);
}

bool status_report_ending(const struct status *st, const struct node *n, const char *what,
			  int64_t expires, const char *advice)
{
	char date[CLOCK_TEXT];

	if (expires >= st->now + PROBLEM_DAYS * DAY)
		return false;
	PROBLEM(n, "certificate-ends", "%s %s on %.10s, and nothing renews it\n%s", what,
		expires > st->now ? "expires" : "expired", clock_date(expires, date), advice);
	return true;
}

static void report(const struct status *st, const struct node *n, const struct facts_cert *c)
{
	auto_free char *what = buf_text("certificate %s", c->name), *advice = advise(st, c);
	long long days = (c->expires - st->now) / DAY;
	const char *s = days == 1 ? "" : "s";

	if (!status_report_ending(st, n, what, c->expires, advice)) {
		if (certs_is_ca(c) && days < (st->run->hosted ? HOSTED_CA_DAYS : RISK_DAYS))
			RISK(n, "ca-expires-soon", "%s expires in %lld day%s\n%s", what, days, s,
			     advice);
		else if (days < RISK_DAYS && !is(c, CERTS_SERVING))
			RISK(n, "certificate-expires-soon", "%s expires in %lld day%s\n%s", what,
			     days, s, advice);
		else
			return;
	}
	if (find_command(st, c))
		problem_set_command(problem_last(st->run), find_command(st, c));
}

/* ---- the first CA of the cluster, and the first other certificate of each node ---- */

struct first {
	const struct node *node;
	const struct facts_cert *cert; /* may be NULL */
};

static void consider(struct first *first, const struct node *n, const struct facts_cert *c)
{
	if (!first->cert || c->expires < first->cert->expires)
		*first = (struct first){ n, c };
}

/* A node's expired ones are another problem. One that ends with its CA needs a new CA first. */
static struct first find_first(const struct status *st, const struct node *n, const struct facts *f,
			       struct first *first_ca)
{
	const struct facts_cert *ca = facts_cert(f, "ca.crt");
	struct first first = {};

	for (const struct facts_cert *c = f->certs; c < f->certs + f->ncerts; c++) {
		if (certs_is_harmless(c) || (n->name && c->expires <= st->now))
			continue;
		if (certs_is_ca(c))
			consider(first_ca, n, c);
		else if ((!ca || c->expires + SLACK_S < ca->expires) &&
			 !(n->name && is_renewed(st, n, c)))
			consider(&first, n, c);
	}
	return first;
}

static void judge_hosted(const struct status *st, struct first *ca)
{
	const struct node *all = &st->run->all;
	const struct facts_cert *first = find_first(st, all, &st->run->hosted->certs, ca).cert;
	const struct facts_cert *early = hosted_find_short_lived(st->run->hosted);
	char date[CLOCK_TEXT];

	if (first && first->expires < st->now + RISK_DAYS * DAY)
		report(st, all, first);
	else if (early)
		RISK(all, "hosted-certificate-ends",
		     "certificate %s expires on %.10s, and nothing renews it\n"
		     "run 'hactl certs renew' once, which signs it for as long as the CA lasts",
		     early->name, clock_date(early->expires, date));
}

void status_judge_expiry(struct status *st)
{
	struct first ca = {};

	if (st->run->hosted)
		judge_hosted(st, &ca);
	for (const struct status_node *n = st->nodes; n < st->nodes + st->n; n++) {
		struct first first = {};

		if (n->ssh.answer == STATUS_OK)
			first = find_first(st, n->node, &n->node->facts, &ca);
		if (first.cert)
			report(st, n->node, first.cert);
	}
	if (ca.cert)
		report(st, ca.node, ca.cert);
}

/* ---- those that are not valid yet ---- */

struct early {
	const struct facts_cert *named; /* a CA if there is one; NULL if all are valid */
	int64_t begins;                 /* the last one */
	int others;
	bool can_sign;
};

static struct early find_early(const struct status *st, const struct node *n)
{
	const struct facts *f = n->name ? &n->facts : &st->run->hosted->certs;
	struct early e = { .others = -1 };

	for (const struct facts_cert *c = f->certs; c < f->certs + f->ncerts; c++) {
		if (c->begins <= st->now + n->facts.clock_late_ms / 1000 + CERTS_EARLY_S ||
		    certs_is_harmless(c))
			continue;
		if (!e.named || (certs_is_ca(c) && !certs_is_ca(e.named)))
			e.named = c;
		e.begins = c->begins > e.begins ? c->begins : e.begins;
		e.others++;
		e.can_sign |= certs_is_ca(c) ? has_signer(st, c) : !!find_command(st, c);
	}
	return e;
}

bool status_can_sign_early(const struct status *st, const struct status_node *n)
{
	auto_free char *clocks = cluster_find_other_clock(st->run);

	return !clocks && find_early(st, n ? n->node : &st->run->all).can_sign;
}

/* The caller frees it. */
static char *advise_early(const struct status *st, const struct early *e)
{
	auto_free char *clocks = cluster_find_other_clock(st->run);

	if (clocks)
		return buf_text("first synchronize %s", clocks);
	if (!e->can_sign)
		return strs_copy("wait until then, or " ELSEWHERE);
	return buf_text("run '%s'", find_command(st, e->named) ?: RENEW);
}

void status_judge_early(const struct status *st, const struct node *n)
{
	const struct early e = find_early(st, n);
	char date[CLOCK_TEXT];

	if (!e.named || (n->name && !cluster_check_lag(n, e.named->name)))
		return;
	auto_free char *advice = advise_early(st, &e),
		       *what = e.others ? buf_text("%s and %d more are", e.named->name, e.others) :
					  buf_text("%s is", e.named->name);

	PROBLEM(n, "certificate-not-valid-yet", "certificate %s not valid until %s\n%s", what,
		clock_date(e.begins, date), advice);
}
