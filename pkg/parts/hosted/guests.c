/* What a management cluster owes its guests while its hosts restart, come and go. */
#include <string.h>

#include "ha/ha.h"
#include "hosted/parts.h"
#include "kubeadm/releases.h"

#define FIRST_PORT 7443
#define PORT_STEP 10
#define NODE_PORTS 30000

void hosted_list_names(const struct run *r, struct strs *out)
{
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++) {
		auto_free char *names = strs_copy(n->facts.guests ? n->facts.guests : "");

		for (char *rest = names, *name; (name = strsep(&rest, " "));)
			if (*name && n->inv->control_plane && !strs_has(out, name))
				strs_add(out, name);
	}
}

bool hosted_has_guests(const struct run *r)
{
	auto_strs struct strs names = STRS_INIT;

	hosted_list_names(r, &names);
	return names.n && r->now->api;
}

static int check_consent(const struct run *r, bool agrees, const char *what, struct err *err)
{
	auto_strs struct strs names = STRS_INIT;

	hosted_list_names(r, &names);
	auto_free char *list = strs_join(&names, ", ");

	if (!names.n || agrees)
		return 0;
	return err_set(
		err, ERR_USAGE,
		"this also %s the control plane of the hosted cluster%s %s; save %s, and use "
		"--with-hosted to accept that",
		what, names.n == 1 ? "" : "s", list,
		names.n == 1 ? "a snapshot of it" : "their snapshots");
}

int hosted_each(struct node *n, hosted_visit *visit, struct err *err)
{
	struct run *r = n->run;
	auto_strs struct strs names = STRS_INIT;
	int rc = 1;

	if (r->hosted)
		return hosted_exists(r->hosted) ? visit(r->hosted, n, err) : 1;
	hosted_list_names(r, &names);
	for (size_t i = 0; i < names.n && rc == 1; i++) {
		struct hosted *g = hosted_new(r, r, names.v[i]);

		rc = hosted_read(g, err) < 0 ? -1 : hosted_exists(g) ? visit(g, n, err) : 1;
		hosted_free(g);
	}
	return rc;
}

/* ---- a host that stops for a while ---- */

static int check_spare(struct hosted *g, struct node *host, struct err *err)
{
	return hosted_check_spare(g, host, err) < 0 ? -1 : 1;
}

static int spare(struct hosted *g, struct node *host, struct err *err)
{
	return hosted_spare(g, host, err) < 0 ? -1 : 1;
}

static int look_quorums(struct node *host, struct err *err)
{
	return hosted_each(host, check_spare, err) < 0 ? -1 : 0;
}

static int move_leaders(struct node *host, struct err *err)
{
	return hosted_each(host, spare, err) < 0 ? -1 : 0;
}

STEP(check_quorums, .name = "hosted-quorum", .doing = "checking the hosted clusters",
     .check = look_quorums);
STEP(yield, .name = "hosted-yield", .doing = "handing over the leadership of hosted clusters",
     .check = move_leaders, .live = true);

int hosted_make_way(struct node *host, struct err *err)
{
	if (!host->inv->control_plane || !hosted_has_guests(host->run))
		return 0;
	if (hosted_check_loss(host->run, &(struct hosted_loss){ .pause = host }, err) < 0)
		return -1;
	return yield(host, err);
}

/* ---- a host that leaves ---- */

static int has_left(struct hosted *g, struct node *host, struct err *err)
{
	auto_hosted_view struct hosted_view view;

	hosted_look_at_etcd(g, &view);
	const struct etcd_member *m = hosted_member_of(&view, host);

	if (hosted_check_whole(g, err) < 0)
		return -1;
	if (m && !m->learner &&
	    ha_can_remove_member(view.etcd.voting, view.etcd.running, m->runs, err) < 0)
		return err_wrap(err, "the hosted cluster %s", g->name);
	if (hosted_is_on(g, host) && !view.etcd.members.n)
		return err_set(
			err, ERR_QUORUM,
			"no etcd member of the hosted cluster %s answers; repair or reset it "
			"first",
			g->name);
	return run_done_if(!m && !hosted_is_on(g, host), "the node has a replica of %s", g->name);
}

/* Its API server ends first, unless the other member alone would have no quorum to remove it. */
static int leave(struct hosted *g, struct node *host, struct err *err)
{
	auto_hosted_view struct hosted_view view = { .n = 0 };
	const struct etcd_member *m;

	if (has_left(g, host, err) < 0 || hosted_spare(g, host, err) < 0)
		return -1;
	hosted_look_at_etcd(g, &view);
	m = hosted_member_of(&view, host);
	if (view.etcd.voting > 2 && hosted_clear(g, host, err) < 0)
		return -1;
	if ((m && hosted_remove_member(g, &view, m, host, err) < 0) ||
	    hosted_clear(g, host, err) < 0 || hosted_close_ports(g, host, err) < 0)
		return -1;
	return hosted_balance(g, err) < 0 ? -1 : 1;
}

static int check_leave(struct node *host, struct err *err)
{
	return hosted_each(host, has_left, err);
}

static int apply_leave(struct node *host, struct err *err)
{
	return hosted_each(host, leave, err) < 0 ? -1 : 0;
}

STEP(leave_all, .name = "hosted-leave", .doing = "removing its replicas of hosted clusters",
     .action = "remove its replicas of hosted clusters",
     .done = "removed its replicas of hosted clusters", .check = check_leave, .apply = apply_leave);

int hosted_leave(struct node *host, struct err *err)
{
	if (!host->inv->control_plane || !hosted_has_guests(host->run))
		return 0;
	if (hosted_check_loss(host->run, &(struct hosted_loss){ .addresses = true }, err) < 0)
		return -1;
	return leave_all(host, err);
}

/* ---- all guests at a glance ---- */

static const json_t *find_plane(const json_t *sets, const char *space)
{
	const json_t *set;

	JSON_EACH(set, json_object_get(sets, "items"))
		if (!strcmp(json_find_text(set, "metadata.namespace"), space) &&
		    !strcmp(json_find_text(set, "metadata.name"), hosted_object_name(HOSTED_PLANE)))
			return set;
	return NULL;
}

json_t *hosted_summarize(struct kube *api, struct err *err)
{
	auto_json json_t *records = kube_get(api, "/api/v1/configmaps?labelSelector=hactl%2Fhosted",
					     err);
	auto_json json_t *sets =
		records ? kube_get(api, "/apis/apps/v1/daemonsets?labelSelector=hactl%2Fhosted",
				   err) :
			  NULL;
	json_t *all = sets ? json_array() : NULL, *record;

	JSON_EACH(record, json_object_get(all ? records : NULL, "items")) {
		const json_t *set = find_plane(sets, json_find_text(record, "metadata.namespace"));

		json_array_append_new(
			all,
			json_pack("{s:s, s:s, s:s, s:I, s:I}", "name",
				  json_find_text(record, "metadata.labels." HOSTED_LABEL),
				  "endpoint", json_find_text(record, "data.endpoint"), "version",
				  json_find_text(record, "data.version"), "replicas",
				  json_integer_value(
					  json_find(set, "status.desiredNumberScheduled")),
				  "ready",
				  json_integer_value(json_find(set, "status.numberReady"))));
	}
	return all;
}

static int check_releases(struct run *r, const char *version, struct err *err)
{
	auto_json json_t *guests = hosted_summarize(r->now->api, err);
	const json_t *guest;

	JSON_EACH(guest, guests)
		if (releases_minor(kube_text(guest, "version")) < releases_minor(version) - 1)
			return err_set(err, ERR_CONFIG,
				       "the hosted cluster %s runs %s, which kubeadm %s could not "
				       "maintain; upgrade that cluster first",
				       kube_text(guest, "name"), kube_text(guest, "version"),
				       version);
	return guests ? 0 : -1;
}

int hosted_check_loss(struct run *r, const struct hosted_loss *loss, struct err *err)
{
	if (loss->all)
		return check_consent(r, loss->agrees, loss->all, err);
	if (!hosted_has_guests(r))
		return 0;
	if (loss->addresses && hosted_each(&r->all, hosted_check_address, err) < 0)
		return -1;
	if (loss->release && check_releases(r, loss->release, err) < 0)
		return -1;
	return loss->pause ? check_quorums(loss->pause, err) : 0;
}

char *hosted_who_has_port(const struct run *hosts, const json_t *guests, int first)
{
	const json_t *guest;

	JSON_EACH(guest, guests)
		if (abs(address_port(kube_text(guest, "endpoint")) - first) < HOSTED_PORTS)
			return buf_text("the hosted cluster %s", kube_text(guest, "name"));
	for (const struct node *n = hosts->nodes; n < hosts->nodes + hosts->n; n++)
		for (int port = first; port < first + HOSTED_PORTS && n->remote; port++)
			if (facts_listener(&n->facts, port))
				return buf_text("a program at port %d of %s", port, n->name);
	return hosted_who_reserves_port(first);
}

char *hosted_who_reserves_port(int first)
{
	return first + HOSTED_PORTS > NODE_PORTS || first < 1024 ?
		       strs_copy("the system, outside of 1024 to 29999") :
		       NULL;
}

int hosted_find_port(struct run *hosts, struct err *err)
{
	auto_json json_t *guests = hosted_summarize(hosts->now->api, err);

	for (int port = FIRST_PORT; guests && port < NODE_PORTS; port += PORT_STEP) {
		auto_free char *who = hosted_who_has_port(hosts, guests, port);

		if (!who)
			return port;
	}
	return guests ? err_set(err, ERR_FAILED, "the hosts have no free ports") : -1;
}
