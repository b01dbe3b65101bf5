#include <string.h>
#include <time.h>

#include <jansson.h>

#include "base/clock.h"
#include "base/duration.h"
#include "certs.h"
#include "pki/pki.h"
#include "session/session.h"
#include "status/status.h"
#include "term/term.h"

#define DAY 86400
#define HOSTED "control-plane" /* in the place of a node's name */

struct check_opts {
	struct session_opts run;
	int64_t within_ms;
};

static const struct check_opts defaults = { .within_ms = 30 * DURATION_DAY };

static const struct cli_opt opts[] = {
	OPT_TIME(struct check_opts, within_ms, CLI_DAYS, "within",
		 "exit status 7 if a certificate expires within this time (default: 30d)"),
	SESSION_OPT_TIMEOUT,
	OPT_END,
};

/* What both outputs tell of a certificate. */
struct line {
	char begins[CLOCK_TEXT], expires[CLOCK_TEXT], issuer[64];
	long long days;
	struct strs missing; /* names of the endpoint that the API server's certificate lacks */
};

static void release_line(struct line *l)
{
	strs_release(&l->missing);
}

static void list_missing(const struct inventory *inv, const struct buf *pem, struct strs *out)
{
	const char *const names[] = { inv->endpoint_host,
				      strcmp(inventory_inside(inv).host, inv->endpoint_host) ?
					      inventory_inside(inv).host :
					      NULL,
				      inv->vip.address, inv->vip.second };

	for (size_t i = 0; i < countof(names); i++)
		if (names[i] && !strs_has(out, names[i]) &&
		    !pki_is_for(buf_str(pem), pem->len, names[i]))
			strs_add(out, names[i]);
}

static struct line describe(const struct status *st, const struct facts_cert *c)
{
	struct line l = { .days = (c->expires - st->now) / DAY, .missing = STRS_INIT };

	clock_date((time_t)c->begins, l.begins);
	clock_date((time_t)c->expires, l.expires);
	pki_issuer(buf_str(&c->pem), c->pem.len, l.issuer);
	if (!strcmp(c->name, "apiserver.crt"))
		list_missing(st->inv, &c->pem, &l.missing);
	return l;
}

/* ---- text ---- */

static void print_cert(const struct status *st, const struct node *n, int width,
		       const struct facts_cert *c)
{
	AUTO(release_line) struct line l = describe(st, c);
	auto_free char *missing = strs_join(&l.missing, ", ");
	char left[32] = "expired";
	bool is_early = certs_is_early(n, c);

	if (is_early)
		snprintf(left, sizeof(left), "not yet");
	else if (c->expires > st->now)
		snprintf(left, sizeof(left), "%lld day%s", l.days, l.days == 1 ? "" : "s");
	term_printf(stdout, "%-*s  %-28s  %.10s  %-9s  %s%s%s%s%s%s\n", width, n->name ?: HOSTED,
		    c->name, l.expires, left, l.issuer, is_early ? "; not valid until " : "",
		    is_early ? l.begins : "", *missing ? "; not valid for " : "", missing,
		    certs_is_harmless(c) ? "; the cluster does not check it" : "");
}

static void print_node(const struct status_node *n)
{
	auto_free char *outdated = strs_join(&n->node->facts.outdated, ", ");

	if (n->ssh.answer != STATUS_OK) {
		term_printf(stderr, "%s: unreachable: %s\n", n->inv->name,
			    n->ssh.why ? n->ssh.why : "not checked");
	} else if (certs_lacks_kubelet(n->node)) {
		term_printf(stdout,
			    "%s: the kubelet's client certificate is missing; run 'hactl certs "
			    "renew %s'\n",
			    n->inv->name, n->inv->name);
	} else if (*outdated) {
		term_printf(stdout,
			    "%s: %s: still using an earlier certificate; run 'hactl restart %s'\n",
			    n->inv->name, outdated, n->inv->name);
	}
}

static void print_text(const struct status *st)
{
	const struct facts *hosted = st->run->hosted ? &st->run->hosted->certs : NULL;
	int width = hosted ? (int)strlen(HOSTED) : 4;

	for (size_t i = 0; i < st->n; i++)
		if ((int)strlen(st->nodes[i].inv->name) > width)
			width = (int)strlen(st->nodes[i].inv->name);
	if (st->reached || hosted)
		printf("%-*s  %-28s  %-10s  %-9s  SIGNED BY\n", width, "NODE", "CERTIFICATE",
		       "EXPIRES", "LEFT");
	for (size_t c = 0; hosted && c < hosted->ncerts; c++)
		print_cert(st, &st->run->all, width, &hosted->certs[c]);
	for (size_t i = 0; i < st->n; i++) {
		const struct facts *f = &st->nodes[i].node->facts;

		for (size_t c = 0; c < f->ncerts; c++)
			print_cert(st, st->nodes[i].node, width, &f->certs[c]);
	}
	for (size_t i = 0; i < st->n; i++)
		print_node(&st->nodes[i]);
}

/* ---- JSON ---- */

static json_t *cert(const struct status *st, const struct facts_cert *c)
{
	AUTO(release_line) struct line l = describe(st, c);

	return json_pack("{s:o, s:s, s:s, s:I, s:o, s:o}", "name", term_json_string(c->name),
			 "begins", l.begins, "expires", l.expires, "days", (json_int_t)l.days,
			 "signedBy", term_json_string(l.issuer), "notValidFor",
			 term_json_list(&l.missing));
}

static json_t *node(const struct status *st, const char *name, bool is_reached,
		    const struct facts *f)
{
	json_t *certs = json_array();

	for (size_t i = 0; i < f->ncerts; i++)
		json_array_append_new(certs, cert(st, &f->certs[i]));
	return json_pack("{s:s, s:b, s:o, s:o}", "name", name, "reached", is_reached,
			 "certificates", certs, "outdated", term_json_list(&f->outdated));
}

static void print_json(const struct status *st, enum err_kind status)
{
	json_t *nodes = json_array();

	if (st->run->hosted)
		json_array_append_new(nodes, node(st, HOSTED, status_first_hosted(st),
						  &st->run->hosted->certs));
	for (const struct status_node *n = st->nodes; n < st->nodes + st->n; n++)
		json_array_append_new(nodes, node(st, n->inv->name, n->ssh.answer == STATUS_OK,
						  &n->node->facts));
	term_print_json(stdout, json_pack("{s:s, s:o, s:i}", "cluster", st->inv->name, "nodes",
					  nodes, "exitStatus", (int)status));
}

/* ---- the command ---- */

static enum err_kind judge(const struct status *st, int64_t within_ms)
{
	const struct status_node *whose;
	const struct facts_cert *first = status_first_of_all(st, &whose);
	const struct facts_cert *hosted = status_first_hosted(st);
	size_t outdated = 0;

	if (hosted && (!first || hosted->expires < first->expires))
		first = hosted;
	for (size_t i = 0; i < st->n; i++)
		outdated += st->nodes[i].node->facts.outdated.n +
			    certs_lacks_kubelet(st->nodes[i].node) +
			    certs_has_early(st->nodes[i].node);
	for (size_t i = 0; hosted && i < st->run->hosted->certs.ncerts; i++)
		outdated += certs_is_early(&st->run->all, &st->run->hosted->certs.certs[i]);
	if (outdated || (first && first->expires <= st->now + within_ms / DURATION_SECOND))
		return ERR_UNHEALTHY;
	return st->reached < (int)st->n || (st->run->hosts && !hosted) ? ERR_CONNECT : ERR_NONE;
}

static int check(struct run *run, struct err *err)
{
	const struct check_opts *o = run->data;
	auto_status struct status st = { 0 };

	status_init(&st, run);
	status_look(&st);
	if (run_stopped(run))
		return err_set(err, ERR_INTERRUPTED, "interrupted");
	err->kind = judge(&st, o->within_ms); /* the output is the message */
	if (session_is_json(&o->run))
		print_json(&st, err->kind);
	else
		print_text(&st);
	return 0;
}

static int run(const void *data, char **operands, struct err *err)
{
	const struct check_opts *o = data;
	const struct session s = {
		.command = "certs check",
		.names = operands,
		.data = (void *)data,
		.recipe = check,
		.quiet = true,
	};

	return session(&o->run, &s, err);
}

const struct cli_cmd certs_check = {
	.name = "check",
	.summary = "list all certificates and when they expire",
	.description =
		"Lists the certificates that the nodes use, also those that a manifest names or a "
		"kubeconfig contains, and "
		"the names of the endpoint that the API server's certificate lacks. Also names "
		"processes that still use an earlier certificate than the one on the disk.\n\n"
		"Exit status: 7 if there is such a process, or if a certificate is not valid yet "
		"or expires within the "
		"time; 4 if a node could not be checked. kubelet.crt does not count if the kubelet "
		"has signed it itself, because the cluster does not check it.",
	.examples = "hactl certs check\nhactl certs check --within 90d || hactl certs renew",
	.operands = "[NODE...]",
	.max_operands = -1,
	.opts = opts,
	.common = session_common_opts,
	.opts_size = sizeof(struct check_opts),
	.defaults = &defaults,
	.run = run,
};
