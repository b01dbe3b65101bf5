#include <inttypes.h>
#include <string.h>
#include <time.h>

#include <jansson.h>

#include "base/clock.h"
#include "ha/ha.h"
#include "status/view.h"
#include "term/term.h"
#include "units/maintenance.h"

static json_t *text(const char *s)
{
	return term_json_string(s);
}

static json_t *date(int64_t seconds)
{
	char text[CLOCK_TEXT];

	return json_string(clock_date((time_t)seconds, text));
}

static json_t *hex(uint64_t id)
{
	char out[20];

	snprintf(out, sizeof(out), "%" PRIx64, id);
	return json_string(out);
}

/* Returns the problems, or else the risks, as texts. */
static json_t *lines(const struct run *r, bool risks)
{
	json_t *a = json_array();

	for (size_t i = 0; i < r->now->nproblems; i++) {
		auto_free char *line = problem_line(&r->now->problems[i]);

		if (r->now->problems[i].risk == risks)
			json_array_append_new(a, text(line));
	}
	return a;
}

json_t *status_findings(const struct run *r)
{
	json_t *a = json_array();

	for (size_t i = 0; i < r->now->nproblems; i++) {
		const struct problem *p = &r->now->problems[i], *root = p->cause ?: p;
		json_t *o = json_pack("{s:s, s:o, s:o, s:o, s:b}", "code", p->code, "node",
				      text(p->node->name), "text", text(p->text), "fix",
				      text(p->fix ?: root->fix), "risk", p->risk);

		json_object_set_new(o, "command",
				    root->command.n ? term_json_list(&root->command) : json_null());
		json_object_set_new(o, "cause",
				    p->cause ? json_pack("{s:s, s:o}", "code", root->code, "node",
							 text(root->node->name)) :
					       json_null());

		json_array_append_new(a, o);
	}
	return a;
}

/* ok is null if the check did not run. */
static json_t *reply(const struct status_reply *r)
{
	json_t *o = json_object();

	json_object_set_new(o, "ok",
			    r->answer == STATUS_UNASKED ? json_null() :
							  json_boolean(r->answer == STATUS_OK));
	json_object_set_new(o, "ms",
			    r->answer == STATUS_UNASKED ? json_null() : json_integer(r->ms));
	json_object_set_new(o, "error", text(r->why));
	return o;
}

static void set_state(json_t *o, const struct etcd_state *e)
{
	json_object_set_new(o, "id", hex(e->id));
	json_object_set_new(o, "version", text(e->version));
	json_object_set_new(o, "leader", json_boolean(e->leader && e->leader == e->id));
	json_object_set_new(o, "hasLeader", json_boolean(e->leader != 0));
	json_object_set_new(o, "learner", json_boolean(e->learner));
	json_object_set_new(o, "dbSize", json_integer(e->db_size));
	json_object_set_new(o, "dbSizeInUse", json_integer(e->db_used));
}

json_t *status_etcd_of(const struct status *st, const struct status_node *n)
{
	json_t *o = reply(&n->etcd_reply);

	if (n->etcd_reply.answer != STATUS_OK)
		return o;
	set_state(o, &n->etcd);
	json_object_set_new(o, "dbQuota", json_integer(cluster_etcd_quota(n->node)));
	json_object_set_new(o, "behind", json_integer(status_lag(st, n)));
	json_object_set_new(o, "clusterId", hex(n->etcd.cluster));
	json_object_set_new(o, "alarms", term_json_list(&n->alarms));
	return o;
}

static json_t *keepalived_of(const struct status_node *n)
{
	static const char *const confs[] = { "unknown", "as-rendered", "differs", "foreign",
					     "missing" };
	const struct facts *f = &n->node->facts;

	return json_pack("{s:b, s:b, s:o, s:s}", "active", n->keepalived_active, "enabled",
			 f->keepalived_enabled, "version", text(f->keepalived), "configuration",
			 confs[n->keepalived_conf]);
}

static json_t *certs_of(const struct status_node *n)
{
	const struct facts *f = &n->node->facts;
	json_t *a = json_array();

	for (size_t i = 0; i < f->ncerts; i++)
		json_array_append_new(a, json_pack("{s:o, s:o}", "name", text(f->certs[i].name),
						   "expires", date(f->certs[i].expires)));
	return a;
}

static json_t *maintenance_of(const struct node *n)
{
	json_t *tasks = json_object();
	struct maintenance_result r;

	for (enum maintenance_task task = 0; task < MAINTENANCE_TASKS; task++)
		if (maintenance_read_result(n, task, &r))
			json_object_set_new(tasks, r.task,
					    json_pack("{s:o, s:o, s:o, s:o, s:b}", "lastSuccess",
						      r.success ? date(r.success) : json_null(),
						      "lastFailure",
						      r.failure ? date(r.failure) : json_null(),
						      "error", text(r.error), "waitsFor",
						      text(r.waits_for), "overdue",
						      maintenance_is_overdue(n, task)));
	return tasks;
}

/* Adds what was read over SSH. Only for nodes that were reached. */
static void set_seen(json_t *o, const struct status *st, const struct status_node *n)
{
	const struct facts *f = &n->node->facts;

	json_object_set_new(o, "kubelet",
			    json_pack("{s:b, s:o, s:o}", "active", n->kubelet_active, "version",
				      text(f->kubelet), "server", text(n->kubelet_server)));
	json_object_set_new(o, "certificates", certs_of(n));
	if (unit_is_on(n->node, &maintenance_unit))
		json_object_set_new(o, "maintenance", maintenance_of(n->node));
	if (n->inv->control_plane && run_has_vip(st->run))
		json_object_set_new(o, "holdsVip", json_boolean(n->holds_vip));
	if (n->inv->control_plane && run_has_vip(st->run))
		json_object_set_new(o, "keepalived", keepalived_of(n));
	if (run_has_proxies(st->run))
		json_object_set_new(o, "proxy",
				    json_pack("{s:b, s:b, s:o, s:o}", "active", n->proxy_active,
					      "enabled", f->proxy.is_enabled, "version",
					      text(f->haproxy), "address",
					      text(f->proxy.endpoint)));
	if (n->inv->control_plane && run_has_haproxy(st->run))
		json_object_set_new(o, "haproxy",
				    json_pack("{s:b, s:b, s:o}", "active", n->haproxy_active,
					      "enabled", f->haproxy_enabled, "version",
					      text(f->haproxy)));
}

static json_t *node(const struct status *st, const struct status_node *n)
{
	const struct kube_node *k = n->listed;
	json_t *o = json_pack("{s:s, s:s, s:s, s:b, s:o}", "name", n->inv->name, "address",
			      n->inv->address, "role",
			      n->inv->control_plane ? "control-plane" : "worker", "reached",
			      n->ssh.answer == STATUS_OK, "ssh", reply(&n->ssh));

	json_object_set_new(o, "listed", st->listed_known ? json_boolean(k != NULL) : json_null());
	json_object_set_new(o, "ready", k ? json_boolean(!n->not_ready) : json_null());
	json_object_set_new(o, "notReadyReason", text(n->not_ready));
	json_object_set_new(o, "kubeletVersion", text(k ? k->version : NULL));
	if (n->inv->control_plane) {
		json_object_set_new(o, "apiServer", reply(&n->api));
		json_object_set_new(o, "etcd", status_etcd_of(st, n));
	}
	json_object_set_new(o, "booted", n->booted > 0 ? date(n->booted) : json_null());
	json_object_set_new(o, "tookVip", n->vip_since > 0 ? date(n->vip_since) : json_null());
	if (n->ssh.answer == STATUS_OK)
		set_seen(o, st, n);
	return o;
}

static json_t *vip(const struct status *st)
{
	json_t *holders = json_array();

	for (size_t i = 0; i < st->n; i++)
		if (st->nodes[i].holds_vip)
			json_array_append_new(holders, json_string(st->nodes[i].inv->name));
	return json_pack("{s:o, s:o, s:o}", "address", text(st->inv->vip.address), "second",
			 text(st->inv->vip.second), "holders", holders);
}

static json_t *quorum(const struct status *st)
{
	int survives = status_survives(st);
	const struct cluster_etcd *e = &st->etcd;
	json_t *members = json_array();

	for (size_t i = 0; i < e->members.n; i++) {
		const struct etcd_member *m = &e->members.v[i];

		json_array_append_new(members,
				      json_pack("{s:o, s:o, s:o, s:b, s:b, s:b, s:b}", "id",
						hex(m->id), "name", text(m->name), "peerUrl",
						text(m->peer_url), "started", *m->name != '\0',
						"learner", m->learner, "answers", m->answers,
						"leader",
						st->leader && !strcmp(st->leader, m->name)));
	}
	if (!e->members.n)
		return json_pack("{s:n, s:o}", "survives", "members", members);
	return json_pack("{s:i, s:i, s:i, s:i, s:b, s:o, s:o}", "voting", e->voting, "answering",
			 e->running, "majority", ha_majority(e->voting), "survives",
			 survives < 0 ? 0 : survives, "quorum", survives >= 0, "leader",
			 text(st->leader), "members", members);
}

static json_t *etcd_endpoint(const struct external_endpoint *e)
{
	json_t *o = json_pack("{s:o, s:s, s:o, s:o}", "url", text(e->url), "node", e->through->name,
			      "ok",
			      e->answer == EXTERNAL_UNCHECKED ? json_null() : json_boolean(!e->why),
			      "error", text(e->why));

	if (e->answer != EXTERNAL_ANSWERS)
		return o;
	set_state(o, &e->state);
	json_object_set_new(o, "clusterId", hex(e->state.cluster));
	json_object_set_new(o, "alarms", term_json_list(&e->alarms));
	return o;
}

static json_t *list_machines(const struct status *st)
{
	json_t *all = json_array();

	for (const struct status_node *n = st->nodes + st->n; n < st->nodes + st->machines; n++)
		json_array_append_new(all, json_pack("{s:s, s:b, s:o}", "name", n->inv->name,
						     "reachable", n->ssh.answer == STATUS_OK,
						     "etcd", status_etcd_of(st, n)));
	return all;
}

json_t *status_etcd(const struct status *st)
{
	json_t *o = quorum(st), *endpoints;

	if (st->machines > st->n)
		json_object_set_new(o, "machines", list_machines(st));
	if (run_has_members(st->run))
		return o;
	endpoints = json_array();
	for (size_t i = 0; i < st->external.n; i++)
		json_array_append_new(endpoints, etcd_endpoint(st->external.v[i]));
	json_object_set_new(o, "external", json_true());
	json_object_set_new(o, "endpoints", endpoints);
	return o;
}

static json_t *nearest(const struct status *st)
{
	const struct status_node *whose = NULL;
	const struct facts_cert *c = status_first_of_all(st, &whose);

	if (!c)
		return json_null();
	return json_pack("{s:s, s:o, s:o, s:I}", "node", whose->inv->name, "name", text(c->name),
			 "expires", date(c->expires), "days",
			 (json_int_t)((c->expires - st->now) / 86400));
}

static json_t *unfinished(const struct begun_list *l)
{
	json_t *all = json_array();

	for (size_t i = 0; i < l->n; i++) {
		const struct begun *b = &l->v[i];
		auto_free char *line = buf_text("hactl %s", b->command);
		json_t *words = json_array();

		for (char *rest = line, *word; (word = strsep(&rest, " "));)
			json_array_append_new(words, text(word));
		json_array_append_new(all,
				      json_pack("{s:s, s:o, s:o, s:o}", "work", begun_name(b->mark),
						"node", text(b->node->name), "stage",
						text(*b->stage ? b->stage : NULL), "command",
						words));
	}
	return all;
}

void status_print_json(const struct status *st)
{
	json_t *nodes = json_array(), *endpoint = reply(&st->endpoint), *o;

	for (size_t i = 0; i < st->n; i++)
		json_array_append_new(nodes, node(st, &st->nodes[i]));
	json_object_set_new(endpoint, "address", text(st->inv->endpoint));
	o = json_pack("{s:s, s:o, s:b, s:i, s:f, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o}",
		      "cluster", st->inv->name, "time", date(st->now), "healthy",
		      !problem_count(st->run), "exitStatus", (int)status_verdict(st), "seconds",
		      st->took_ms / 1000.0, "endpoint", endpoint, "vip", vip(st), "nodes", nodes,
		      "etcd", status_etcd(st), "firstCertificate", nearest(st), "problems",
		      lines(st->run, false), "risks", lines(st->run, true), "findings",
		      status_findings(st->run));
	json_object_set_new(o, "unfinished", unfinished(&st->unfinished));
	if (st->run->hosts)
		json_object_set_new(o, "replicas", status_replicas(st));
	if (st->run->hosted)
		json_object_set_new(o, "lastSnapshot",
				    status_last_snapshot_of(st, st->run->hosted->name));
	if (st->guests)
		json_object_set(o, "hosted", st->guests);
	term_print_json(stdout, o);
}
