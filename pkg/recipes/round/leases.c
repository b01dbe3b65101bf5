/* Hands over the leases of the controller manager and the scheduler. Their other instances would
 * wait 15 s for these to expire. */
#include <string.h>

#include "kube/client.h"
#include "round/round.h"
#include "run/script.h"
#include "tmpl/tmpl.h"

#define LEASES "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/"
#define TAKEOVER_MS 6000 /* candidates ask every 2 to 4.4 s */
#define TRIES 3          /* the kubelet starts the process again, which may win the lease back */

static const char *const managers[] = { "kube-controller-manager", "kube-scheduler" };
#define MANAGERS countof(managers)

/* The caller frees it. */
static json_t *get_lease(const struct run *r, const char *name, struct err *err)
{
	auto_free char *path = kube_path(LEASES, name);

	return kube_get(r->now->api, path, err);
}

static const char *holder_of(const json_t *lease)
{
	return json_find_text(lease, "spec.holderIdentity");
}

/* A holder is "HOSTNAME_UUID", with a new UUID for each process. */
static bool is_on(const struct node *n, const char *holder)
{
	const char *end = strrchr(holder, '_');

	return end && (size_t)(end - holder) == strlen(n->facts.hostname) &&
	       !strncmp(holder, n->facts.hostname, (size_t)(end - holder));
}

/* A leader that stays would have outdated leases of the nodes after its API server's restart, and
 * mark them all NotReady. Also false if a lease could not tell this node from another one. */
static bool has_successors(const struct node *n)
{
	bool has_one = false;

	for (const struct node *o = n->run->nodes; o < n->run->nodes + n->run->n; o++) {
		if (o == n || !o->inv->control_plane)
			continue;
		if (!o->facts.hostname || !strcmp(o->facts.hostname, n->facts.hostname))
			return false;
		has_one |= o->facts.has_apiserver_manifest;
	}
	return has_one;
}

/* Fails unless it has found the process, and has seen it end. */
static int end_process(struct node *n, const char *name, struct err *err)
{
	auto_free char *script = node_script(
		n, "[ \"$(pod_pids \"$leader\")\" ] || { echo \"found no $leader\" >&2; exit 1; }\n"
		   "pod_end TERM \"$leader\"\n");
	const struct remote_var vars[] = { { "leader", name }, { NULL, NULL } };
	const struct remote_cmd cmd = { .script = script, .name = "end the leader", .vars = vars };

	return remote_check(n->remote, &cmd, NULL, err);
}

/* With the resourceVersion, the API refuses this if another process has taken the lease since. */
static int release(const struct run *r, const char *name, const char *ended, struct err *err)
{
	auto_json json_t *lease = get_lease(r, name, err);
	auto_free char *path = kube_path(LEASES, name);

	if (!lease || strcmp(holder_of(lease), ended) != 0)
		return lease ? 0 : -1;
	return kube_patch(r->now->api, path,
			  json_pack("{s:{s:s}, s:{s:s}}", "metadata", "resourceVersion",
				    json_find_text(lease, "metadata.resourceVersion"), "spec",
				    "holderIdentity", ""),
			  err);
}

/* Returns 1 if the node had it. With waits, an empty lease first gets time to find a holder. */
static int give_up(struct node *n, const char *name, bool waits, struct err *err)
{
	struct clock_poll poll = clock_poll_start(TAKEOVER_MS, 250);
	auto_json json_t *lease = NULL;

	do {
		json_decref(lease);
		lease = get_lease(n->run, name, err);
	} while (lease && waits && !*holder_of(lease) && run_pause(n->run, &poll));
	if (!lease || !is_on(n, holder_of(lease)))
		return lease ? 0 : -1;
	if (!strs_has(&n->ended, name))
		strs_add(&n->ended, name);
	if (end_process(n, name, err) < 0 || release(n->run, name, holder_of(lease), err) < 0)
		return -1;
	return 1;
}

static struct node *find_holder(const struct run *r, const char *holder)
{
	for (struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (n->remote && n->facts.has_apiserver_manifest &&
		    (is_on(n, holder) || r->inv->ncontrol_plane == 1))
			return n;
	return nullptr;
}

int round_end_leader(struct run *r, const char *name, run_work *check, struct err *err)
{
	auto_json json_t *lease = get_lease(r, name, err);
	struct node *n = find_holder(r, holder_of(lease));

	if (!lease)
		return -1;
	if (!n)
		return err_set(err, ERR_UNHEALTHY,
			       "the lease of %s is held by '%.300s', which is no reachable "
			       "control-plane node; stop that program",
			       name, holder_of(lease));
	if (check(n, err) < 0 || end_process(n, name, err) < 0)
		return -1;
	return *holder_of(lease) ? release(r, name, holder_of(lease), err) : 0;
}

/* After a failure, the lease only expires by itself. */
static int hand_over(struct node *n, struct err *)
{
	int had[MANAGERS] = { 0 };

	for (int try = 0; try < TRIES; try++)
		for (size_t i = 0; i < MANAGERS; i++) {
			auto_err struct err why = ERR_INIT;

			if (!try || had[i] > 0)
				had[i] = give_up(n, managers[i], try > 0, &why);
			if (why.msg)
				run_warn(n, "cannot hand over the lease of %s: %s", managers[i],
					 why.msg);
		}
	return 0;
}

int round_yield_leases(struct node *n, struct err *err)
{
	static const struct step step = {
		.name = "yield-leases",
		.doing = "handing over the controller manager and the scheduler",
		.check = hand_over,
		.live = true,
	};

	if (!n->inv->control_plane || !n->run->now->api || !has_successors(n))
		return 0;
	return run_step(n, &step, err);
}

/* Whether they work is for the proof to find. */
static int await_ended(struct node *n, struct err *err)
{
	auto_free char *script = node_script(n, tmpl_text("pods-await.sh")),
		       *ended = strs_join(&n->ended, " ");
	const struct remote_var vars[] = { { "ended", ended }, { NULL, NULL } };
	const struct remote_cmd cmd = { .script = script, .name = "pods-await.sh", .vars = vars };

	return remote_check(n->remote, &cmd, NULL, err);
}

int round_await_ended(struct node *n, struct err *err)
{
	static const struct step step = {
		.name = "managers-start",
		.doing = "waiting for the controller manager and the scheduler",
		.check = await_ended,
		.live = true,
	};
	int rc = n->ended.n ? run_step(n, &step, err) : 0;

	strs_release(&n->ended);
	return rc;
}
