/* The control plane of a hosted cluster, and the guests of a management cluster. */
#include <limits.h>
#include <string.h>

#include "cluster/certs.h"
#include "kube/client.h"
#include "run/connect.h"
#include "status/jobs.h"
#include "status/look.h"
#include "status/view.h"
#include "term/term.h"

#define DAY 86400
#define SOON_DAYS 30
#define RENEW_GUEST "run 'hactl certs renew' with its hactl.yaml"

/* ---- a guest ---- */

/* Sessions stay open from one check to the next, and may have been lost. */
static int open_hosts(struct run *r, struct err *err)
{
	struct run *hosts = r->hosts;

	for (struct node *n = hosts->nodes; n < hosts->nodes + hosts->n; n++)
		n->stale = true;
	if (node_connect_all(hosts, err) < 0 || node_facts_all(hosts, err) < 0 ||
	    hosted_open(r, err) < 0)
		return -1;
	return cluster_read_members(hosts, err);
}

void status_ask_hosted(struct status *st)
{
	struct run *r = st->run;
	auto_err struct err why = ERR_INIT;
	int64_t since_ms;

	if (open_hosts(r, &why) < 0 || !hosted_exists(r->hosted)) {
		status_reply_set(&st->endpoint, STATUS_UNASKED, 0, why.msg);
		return;
	}
	hosted_glance(r->hosted, &st->replicas);
	st->etcd = st->replicas.etcd;
	st->replicas.etcd = (struct cluster_etcd){ .voting = 0 };
	since_ms = clock_ms();
	auto_kube struct kube *k = hosted_open_api(r->hosted, &why);
	int rc = k ? kube_healthy(k, STATUS_ENDPOINT_MS, &why) : -1;

	status_reply_set(&st->endpoint, rc == 0 ? STATUS_OK : STATUS_BAD,
			 (int)(clock_ms() - since_ms), why.msg);
	st->endpoint_tunnelled = rc == 0 && kube_is_tunnelled(k);
	if (rc == 0)
		status_list_nodes(st, &k);
	if (st->api)
		status_ask_reach(st, st->api);
}

static void judge_replica(struct status *st, const struct hosted_replica *r)
{
	if (r->api_fault)
		PROBLEM(&st->run->all, "hosted-api-down",
			"the API server on the host %s: %s\n"
			"check that host, and the pods of the namespace %s in the management "
			"cluster",
			r->host->name, r->api_fault, st->run->hosted->space);
	if (r->etcd_fault && r->host->remote)
		PROBLEM(&st->run->all, "etcd-replica-down",
			"etcd on the host %s: %s\n"
			"run 'hactl apply', which replaces a member that has lost its data",
			r->host->name, r->etcd_fault);
}

const struct facts_cert *status_first_hosted(const struct status *st)
{
	const struct facts *f = st->run->hosted ? &st->run->hosted->certs : NULL;
	const struct facts_cert *first = NULL;

	for (size_t i = 0; f && i < f->ncerts; i++)
		if (!first || f->certs[i].expires < first->expires)
			first = &f->certs[i];
	return first;
}

void status_judge_hosted(struct status *st)
{
	struct node *all = &st->run->all;

	if (st->endpoint.answer == STATUS_UNASKED && st->endpoint.why)
		PROBLEM(all, "etcd-hosts-unknown",
			"cannot read the control plane from the management cluster: %s\n"
			"run 'hactl status -c %s'",
			st->endpoint.why, st->inv->hosted.config);
	else if (st->endpoint.answer == STATUS_UNASKED)
		PROBLEM(all, "etcd-not-hosted",
			"the control plane does not exist yet\n"
			"run 'hactl apply' to create it");
	if (st->endpoint.answer == STATUS_UNASKED)
		return;
	status_judge_early(st, all);
	for (size_t i = 0; i < st->replicas.n; i++)
		judge_replica(st, &st->replicas.v[i]);
	if (st->etcd.voting != (int)st->replicas.n && st->etcd.members.n)
		PROBLEM(all, "etcd-replicas-differ",
			"etcd has %d voting members, and there are %zu replicas\n"
			"run 'hactl apply'",
			st->etcd.voting, st->replicas.n);
	if (st->replicas.n < 3)
		RISK(all, "hosted-replicas-few",
		     "the control plane has %zu of the 3 replicas that it needs to survive a "
		     "failure\n"
		     "give the management cluster three control-plane nodes",
		     st->replicas.n);
	status_judge_expiry(st);
	status_judge_jobs(st);
}

static const char *role_of(const struct status *st, const struct hosted_replica *r)
{
	return r->etcd_fault ? "down" : r->etcd.id == st->etcd.leader ? "leader" : "follower";
}

void status_print_last_snapshot(const struct status *st, FILE *out)
{
	int64_t last = st->run->hosted ? status_last_snapshot(st, st->run->hosted->name) : -1;
	char date[CLOCK_TEXT];

	if (last >= 0)
		fprintf(out, "maintenance   last snapshot on the hosts: %s\n",
			last ? clock_date(last, date) : "none yet");
}

json_t *status_last_snapshot_of(const struct status *st, const char *guest)
{
	int64_t last = status_last_snapshot(st, guest);
	char date[CLOCK_TEXT];

	return last > 0 ? json_string(clock_date(last, date)) : json_null();
}

void status_print_replicas(const struct status *st, FILE *out)
{
	int width = 4;

	for (size_t i = 0; i < st->replicas.n; i++)
		if ((int)strlen(st->replicas.v[i].host->name) > width)
			width = (int)strlen(st->replicas.v[i].host->name);
	if (st->replicas.n)
		fprintf(out, "%-*s  %-10s  %-4s  %-8s  SIZE\n", width, "HOST", "VERSION", "API",
			"ETCD");
	for (const struct hosted_replica *r = st->replicas.v;
	     r && r < st->replicas.v + st->replicas.n; r++)
		term_printf(out, "%-*s  %-10s  %-4s  %-8s  %.1f MB\n", width, r->host->name,
			    hosted_text(st->run->hosted, "version"), r->api_fault ? "down" : "ok",
			    role_of(st, r), (double)r->etcd.db_size / 1e6);
}

json_t *status_replicas(const struct status *st)
{
	json_t *list = json_array();

	for (const struct hosted_replica *r = st->replicas.v;
	     r && r < st->replicas.v + st->replicas.n; r++)
		json_array_append_new(list, json_pack("{s:s, s:o, s:b, s:s, s:I}", "host",
						      r->host->name, "version",
						      term_json_string(hosted_text(st->run->hosted,
										   "version")),
						      "api", !r->api_fault, "etcd", role_of(st, r),
						      "dbSize", (json_int_t)r->etcd.db_size));
	return list;
}

/* ---- a management cluster ---- */

static void add_expiry(json_t *guest, struct kube *k)
{
	int64_t begins = 0;
	json_int_t expires = hosted_first_expiry(k, kube_text(guest, "name"), &begins);
	char date[CLOCK_TEXT];

	if (begins > time(NULL) + CERTS_EARLY_S)
		json_object_set_new(guest, "notValidUntil", json_string(clock_date(begins, date)));
	if (expires)
		json_object_update_new(guest, json_pack("{s:s, s:I}", "expires",
							clock_date((time_t)expires, date),
							"expiresSeconds", expires));
}

void status_ask_guests(struct status *st, struct kube *k)
{
	json_t *guest;
	auto_strs struct strs names = STRS_INIT;
	auto_err struct err why = ERR_INIT;

	hosted_list_names(st->run, &names);
	if (names.n && !(st->guests = hosted_summarize(k, &why)))
		status_note_blind(st, "hosted clusters", why.msg);
	JSON_EACH(guest, st->guests) {
		add_expiry(guest, k);
		json_object_set_new(guest, "lastSnapshot",
				    status_last_snapshot_of(st, kube_text(guest, "name")));
	}
}

static int count(const json_t *guest, const char *key)
{
	return (int)json_integer_value(json_object_get(guest, key));
}

static void judge_expiry(struct status *st, const json_t *guest)
{
	int64_t expires = json_integer_value(json_object_get(guest, "expiresSeconds"));
	auto_free char *what = buf_text("a certificate of the hosted cluster %s",
					kube_text(guest, "name"));

	if (*kube_text(guest, "notValidUntil"))
		RISK(&st->run->all, "guest-certificate-not-valid-yet",
		     "%s is not valid until %s\n"
		     "run 'hactl repair' with its hactl.yaml",
		     what, kube_text(guest, "notValidUntil"));
	if (!expires || status_report_ending(st, &st->run->all, what, expires, RENEW_GUEST))
		return;
	if (expires < st->now + (int64_t)SOON_DAYS * DAY)
		RISK(&st->run->all, "guest-certificate-ends", "%s expires on %.10s\n" RENEW_GUEST,
		     what, kube_text(guest, "expires"));
}

void status_judge_guests(struct status *st)
{
	const json_t *g;

	JSON_EACH(g, st->guests)
		judge_expiry(st, g);
	status_judge_jobs(st);

	JSON_EACH(g, st->guests)
		if (count(g, "ready") < (int)st->inv->ncontrol_plane)
			RISK(&st->run->all, "guest-incomplete",
			     "the hosted cluster %s has %d of %zu replicas ready\n"
			     "run 'hactl status' with its hactl.yaml",
			     kube_text(g, "name"), count(g, "ready"), st->inv->ncontrol_plane);
}

void status_print_guests(const struct status *st, FILE *out)
{
	const json_t *g;

	JSON_EACH(g, st->guests)
		term_printf(out, "hosts         %s at %s, %s; %d of %d replicas are ready%s%.10s\n",
			    kube_text(g, "name"), kube_text(g, "endpoint"), kube_text(g, "version"),
			    count(g, "ready"), count(g, "replicas"),
			    *kube_text(g, "expires") ? "; certificates until " : "",
			    kube_text(g, "expires"));
}
