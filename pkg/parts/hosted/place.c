/* Keeps one replica of a guest on each host, while hosts come and go. */
#include <string.h>

#include "hosted/parts.h"

#define ORDER_MS 8000
#define GONE_MS 60000

char *hosted_peer_url(const struct hosted *g, const struct node *host)
{
	const char *address = hosted_address(host);

	return buf_text(strchr(address, ':') ? "https://[%s]:%d" : "https://%s:%d", address,
			g->port + HOSTED_PORT_PEER);
}

int hosted_note_members(struct hosted *g, const struct strs *members, bool is_new, struct err *err)
{
	auto_free char *list = strs_join(members, ",");

	return hosted_note(g,
			   json_pack("{s:s, s:s}", "ETCD_INITIAL_CLUSTER", list,
				     "ETCD_INITIAL_CLUSTER_STATE", is_new ? "new" : "existing"),
			   err);
}

size_t hosted_count(const struct hosted *g)
{
	size_t count = 0;

	for (size_t i = 0; i < g->hosts->n; i++)
		count += hosted_is_on(g, &g->hosts->nodes[i]);
	return count;
}

int hosted_clear(struct hosted *g, const struct node *host, struct err *err)
{
	struct clock_poll poll = run_poll(g->run, GONE_MS, 500);

	if (hosted_label(g, host, false, err) < 0)
		return -1;
	do {
		auto_json json_t *pods = hosted_list_pods(g, err);

		if (!pods || !host->remote ||
		    (!hosted_pod_on(pods, HOSTED_ETCD, host) &&
		     !hosted_pod_on(pods, HOSTED_PLANE, host)))
			return pods ? 0 : -1;
	} while (run_pause(g->run, &poll));
	return err_set(err, ERR_FAILED, "%s: the pods of %s do not end; check the host's kubelet",
		       host->name, g->name);
}

/* ---- members ---- */

static bool has_node(const struct hosted *g, const struct etcd_member *m)
{
	auto_free char *address = address_of_url(m->peer_url);

	for (size_t i = 0; i < g->hosts->now->members.n; i++)
		if (g->hosts->now->members.v[i].control_plane &&
		    address_same(g->hosts->now->members.v[i].internal_ip, address))
			return true;
	return false;
}

/* A host that joins again after a restore of the management cluster has no Node for a while. */
static bool is_left_behind(const struct hosted *g, const struct hosted_view *view,
			   const struct etcd_member *m)
{
	for (const struct node *n = g->hosts->nodes; n < g->hosts->nodes + g->hosts->n; n++)
		if (hosted_member_of(view, n) == m && !n->leaving)
			return false;
	return !has_node(g, m);
}

int hosted_remove_member(const struct hosted *g, const struct hosted_view *view,
			 const struct etcd_member *m, const struct node *host, struct err *err)
{
	struct clock_poll poll = run_poll(g->run, GONE_MS, 1000);
	auto_kube struct kube *k = hosted_open_voter(g, view, host, err);

	return k ? RUN_RETRY(g->run, &poll, etcd_remove_member(k, ORDER_MS, m->id, err), err) : -1;
}

/* etcd refuses for some seconds after its last change. */
static int add_learner(struct hosted *g, const struct hosted_view *view, struct node *host,
		       struct err *err)
{
	struct clock_poll poll = run_poll(g->run, GONE_MS, 1000);
	auto_free char *url = hosted_peer_url(g, host);
	auto_kube struct kube *k = hosted_open_voter(g, view, host, err);

	if (!k || hosted_clear(g, host, err) < 0 || hosted_set_data_aside(g, host, err) < 0)
		return -1;
	return RUN_RETRY(g->run, &poll, etcd_add_learner(k, ORDER_MS, url, err), err);
}

/* etcd only reports that a member lags, also one whose pod cannot start. */
static void note_fault(const struct hosted *g, const struct node *host)
{
	auto_err struct err ignored = ERR_INIT;
	auto_json json_t *pods = hosted_list_pods(g, &ignored);
	auto_free char *fault = kube_pod_fault(g->hosts->now->api,
					       hosted_pod_on(pods, HOSTED_ETCD, host), 2);

	if (fault)
		run_saw("%s: %s", host->name, fault);
}

static int start_learner(struct hosted *g, struct node *host, struct err *err)
{
	struct clock_poll poll = run_poll(g->run, HOSTED_START_MS, 500);
	auto_hosted_view struct hosted_view view;
	auto_strs struct strs members = STRS_INIT;

	hosted_look_at_etcd(g, &view);
	const struct etcd_member *own = hosted_member_of(&view, host);
	auto_kube struct kube *k = hosted_open_voter(g, &view, host, err);

	if (!k)
		return -1;
	if (!own)
		return err_set(err, ERR_FAILED, "etcd does not list the new member on %s",
			       host->name);
	for (const struct etcd_member *m = view.etcd.members.v;
	     m < view.etcd.members.v + view.etcd.members.n; m++)
		strs_printf(&members, "%s=%s", m == own ? host->name : m->name, m->peer_url);
	if (hosted_note_members(g, &members, false, err) < 0 ||
	    hosted_label(g, host, true, err) < 0)
		return -1;
	while (etcd_promote(k, ORDER_MS, own->id, err) < 0) {
		note_fault(g, host);
		if (!run_pause(g->run, &poll))
			return err_wrap(err, "the new etcd member on %s does not catch up",
					host->name);
		err_clear(err);
	}
	return 0;
}

static bool has_data(const struct hosted *g, struct node *host)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_err struct err ignored = ERR_INIT;

	return hosted_run(g, host, "[ -d \"$dir/etcd/member\" ] || echo no", &res, &ignored) < 0 ||
	       !res.out.len;
}

static bool is_placed_on(const struct hosted *g, const struct hosted_view *view, struct node *host)
{
	const struct etcd_member *m = hosted_member_of(view, host);

	return m && !m->learner && hosted_is_on(g, host) && (m->answers || has_data(g, host));
}

/* A member that has lost its data can only begin again. */
static int place_on(struct hosted *g, struct node *host, struct err *err)
{
	auto_json json_t *settings = hosted_settings(g);
	auto_hosted_view struct hosted_view view;

	hosted_look_at_etcd(g, &view);
	const struct etcd_member *m = hosted_member_of(&view, host);
	bool is_lost = m && *m->name && !has_data(g, host);

	if (is_placed_on(g, &view, host))
		return 0;
	if (hosted_make_keys(g, &(struct hosted_wish){ .settings = settings }, err) < 0 ||
	    (is_lost && hosted_remove_member(g, &view, m, host, err) < 0) ||
	    ((!m || is_lost) && add_learner(g, &view, host, err) < 0))
		return -1;
	if (m && !is_lost && !m->learner)
		return hosted_label(g, host, true, err);
	return start_learner(g, host, err);
}

static bool is_placed(const struct hosted *g)
{
	auto_hosted_view struct hosted_view view;

	hosted_look_at_etcd(g, &view);
	for (size_t i = 0; i < view.etcd.members.n; i++)
		if (is_left_behind(g, &view, &view.etcd.members.v[i]))
			return false;
	for (struct node *n = g->hosts->nodes; n < g->hosts->nodes + g->hosts->n; n++)
		if (hosted_is_reached(n) && !is_placed_on(g, &view, n))
			return false;
	return hosted_is_balanced(g);
}

/* A Node that was deleted has lost its label. Without these hosts, there may be no quorum. */
static int label_again(struct hosted *g, struct err *err)
{
	auto_hosted_view struct hosted_view view;

	hosted_look_at_etcd(g, &view);
	for (struct node *n = g->hosts->nodes; n < g->hosts->nodes + g->hosts->n; n++)
		if (hosted_is_reached(n) && !hosted_is_on(g, n) && hosted_member_of(&view, n) &&
		    has_data(g, n) &&
		    (hosted_label(g, n, true, err) < 0 || hosted_await(g, HOSTED_ETCD, n, err) < 0))
			return -1;
	return 0;
}

static int place_one(struct hosted *g, struct err *err)
{
	auto_hosted_view struct hosted_view view = { .n = 0 };
	struct node *const end = g->hosts->nodes + g->hosts->n;

	if (hosted_open_ports(g, err) < 0 || label_again(g, err) < 0)
		return -1;
	hosted_look_at_etcd(g, &view);
	for (size_t i = 0; i < view.etcd.members.n; i++)
		if (is_left_behind(g, &view, &view.etcd.members.v[i]) &&
		    hosted_remove_member(g, &view, &view.etcd.members.v[i], NULL, err) < 0)
			return -1;
	for (struct node *n = g->hosts->nodes; n < end; n++)
		if (hosted_is_reached(n) && place_on(g, n, err) < 0)
			return -1;
	if (hosted_balance(g, err) < 0)
		return -1;
	for (struct node *n = g->hosts->nodes; n < end; n++)
		if (hosted_is_reached(n) && hosted_await(g, HOSTED_PLANE, n, err) < 0)
			return -1;
	return 0;
}

/* ---- the step ---- */

static int check_one(struct hosted *g, struct node *, struct err *err)
{
	if (*hosted_text(g, "restoring")) /* which places it */
		return 1;
	if (cluster_read_members_again(g->hosts, err) < 0)
		return -1;
	run_saw("%s lacks %s on a host", g->name, is_placed(g) ? "open ports" : "a replica");
	return is_placed(g) ? hosted_has_open_ports(g, err) : 0;
}

static int apply_one(struct hosted *g, struct node *, struct err *err)
{
	return !*hosted_text(g, "restoring") && place_one(g, err) < 0 ?
		       err_wrap(err, "the hosted cluster %s", g->name) :
		       1;
}

static int check_place(struct node *all, struct err *err)
{
	return hosted_each(all, check_one, err);
}

static int apply_place(struct node *all, struct err *err)
{
	return hosted_each(all, apply_one, err) < 0 ? -1 : 0;
}

STEP(place, .name = "hosted-place", .doing = "placing hosted control planes on the hosts",
     .action = "place hosted control planes on the hosts",
     .done = "placed hosted control planes on the hosts", .check = check_place,
     .apply = apply_place);

int hosted_place(struct run *r, struct err *err)
{
	if (r->hosted)
		return place(&r->all, err);
	if (!hosted_has_guests(r))
		return 0;
	return place(&r->all, err) < 0 ? -1 : hosted_note_kubeadm_files(r, err);
}
