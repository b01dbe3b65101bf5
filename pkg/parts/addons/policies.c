/* Decides whether the cluster gets the controller for NetworkPolicies, and removes it. */
#include "addons/policies.h"

#include <string.h>

#include "addons/parts.h"
#include "base/pattern.h"
#include "kit/kit.h"
#include "tmpl/tmpl.h"

#define RBAC "/apis/rbac.authorization.k8s.io/v1/"
#define DAEMON_SET "/apis/apps/v1/namespaces/kube-system/daemonsets/" KUBE_CONTROLLER

static const struct inv_addon addon_policies = { .name = "network.policies" };

static int read_record(const struct run *r, struct buf *out, struct err *err)
{
	return addon_read_record(r, &(struct addon){ .inv = &addon_policies }, out, err);
}

int addons_has_policies(const struct run *r, struct err *err)
{
	auto_json json_t *set = r->now->api ? kube_get(r->now->api, DAEMON_SET, err) :
					      json_object();
	auto_buf struct buf record = BUF_INIT;

	if (!set || read_record(r, &record, err) < 0)
		return -1;
	return kube_is_controller(set) || (record.len && strcmp(record.data, ADDON_NO_IMAGE) != 0);
}

bool addons_wants_policies(const struct run *r)
{
	return r->inv->plugin.policies == INV_ON &&
	       !pattern_matches("@(calico|cilium)", r->inv->plugin.name ?: "", 0);
}

/* Returns why the nodes cannot run it, or NULL. The caller frees it. */
static char *find_lack(const struct run *r)
{
	auto_strs struct strs lacking = STRS_INIT;

	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (n->facts.lacks_queue)
			strs_add(&lacking, n->name);
	auto_free char *names = strs_join(&lacking, ", ");

	if (lacking.n)
		return buf_text("the kernel of %.200s has no module nft_queue; " ADDONS_QUEUE_FIX,
				names);
	if (r->kit && !kit_find(r->kit, KIT_IMAGE, ADDONS_POLICIES_IMAGE))
		return buf_text("%s lacks the image " ADDONS_POLICIES_IMAGE
				"; run 'hactl download' on it again",
				r->kit->dir);
	return nullptr;
}

/* ---- what the cluster has ---- */

struct state {
	bool has_own, has_other; /* that enforces them */
	struct buf record;       /* the addon's digest, or ADDON_NO_IMAGE */
};

static void release_state(struct state *s)
{
	buf_release(&s->record);
}
#define auto_state AUTO(release_state)

/* Two controllers would overwrite each other's rules. */
static int read_state(const struct run *r, struct state *s, struct err *err)
{
	auto_json json_t *sets = r->now->api ? kube_list_daemons(r->now->api, err) : json_array();

	s->has_own = kube_has_daemon(sets, kube_is_controller);
	s->has_other = kube_has_daemon(sets, kube_is_enforcer);
	for (size_t i = 0; r->addons && i < r->addons->n; i++)
		s->has_other |= kube_has_daemon(r->addons->v[i].objects, kube_is_enforcer);
	return !sets || read_record(r, &s->record, err) < 0 ? -1 : 0;
}

static int forget(void *failure, struct err *)
{
	*(const char **)failure = nullptr;
	return 0;
}

/* A run that will not pull the image expects what the last one has found. */
static char *find_obstacle(const struct run *r, const struct state *s)
{
	const char *failure = "a node could not pull " ADDONS_POLICIES_IMAGE
			      "; 'hactl apply' tries again";
	auto_err struct err none = ERR_INIT;

	if (r->kit || strcmp(buf_str(&s->record), ADDON_NO_IMAGE) != 0)
		failure = nullptr;
	if (r->installs_addons)
		(void)!run_live_with(r, forget, &failure, &none);
	return find_lack(r) ?: failure ? strs_copy(failure) : nullptr;
}

static char *find_doubt(const struct run *r, struct err *err)
{
	auto_buf struct buf names = BUF_INIT;

	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (n->failed)
			return buf_text("cannot check the kernel of %s", n->name);
	if (!r->now->api || kube_name_policies(r->now->api, &names, err) < 0 || !names.len)
		return nullptr;
	return buf_text("these NetworkPolicies would begin to block traffic: %s; set it to true to "
			"enforce them, or to false",
			names.data);
}

char *addons_rule_out_policies(struct run *r)
{
	auto_err struct err err = ERR_INIT;
	auto_state struct state s = {};
	char *why = nullptr;

	if (read_state(r, &s, &err) == 0 && !s.has_other)
		why = find_obstacle(r, &s) ?: find_doubt(r, &err);
	return err.msg ? buf_text("cannot read the cluster's NetworkPolicies: %s", err.msg) : why;
}

int addons_compare_policies(const struct run *r, const char **lag, struct err *err)
{
	auto_state struct state s = {};

	*lag = nullptr;
	if (read_state(r, &s, err) < 0)
		return -1;
	if (s.has_own && r->inv->plugin.policies == INV_OFF)
		*lag = "the DaemonSet " KUBE_CONTROLLER " still exists";
	if (!s.has_own && !s.has_other && addons_wants_policies(r))
		*lag = "the DaemonSet " KUBE_CONTROLLER " is missing";
	return 0;
}

/* ---- nodes that join a cluster that has it ---- */

static bool joins(const struct node *n)
{
	return n->target && n->remote && !cluster_has(n);
}

/* Without a policy, such a node harms nothing yet, and it may be needed for a repair. */
static int check_newcomers(struct run *r, struct err *err)
{
	auto_buf struct buf policies = BUF_INIT;
	auto_free char *why = nullptr;

	if (!run_any(r, joins))
		return 0;
	for (const struct node *n = r->nodes; n < r->nodes + r->n && !why; n++)
		if (joins(n) && n->facts.lacks_queue)
			why = buf_text(
				"the kernel of %s has no module nft_queue; " ADDONS_QUEUE_FIX,
				n->name);
	if (!why && addon_pull(r, joins, ADDONS_POLICIES_IMAGE, &why, err) < 0)
		return -1;
	if (!why)
		return 0;
	if (kube_name_policies(r->now->api, &policies, err) < 0)
		return -1;
	if (policies.len)
		return err_set(err, ERR_FAILED,
			       "a new node would not enforce the cluster's NetworkPolicies: %s",
			       why);
	run_warn(&r->all, "a new node will not enforce NetworkPolicies: %s", why);
	return 0;
}

/* ---- the addon ---- */

static int load(struct addon *a, struct err *err)
{
	const struct tmpl_var vars[] = { { "image", ADDONS_POLICIES_IMAGE }, {} };
	auto_buf struct buf text = BUF_INIT;

	*a = (struct addon){ .inv = &addon_policies,
			     .name = "the controller for NetworkPolicies",
			     .objects = MUST(json_array()) };
	if (tmpl_render("policies.yaml", vars, &text, err) < 0 ||
	    addon_parse("policies.yaml", &text, a->objects, err) < 0)
		return -1;
	addon_set_digest(a);
	return 0;
}

static bool is_connected(const struct node *n)
{
	return n->remote;
}

/* A controller that runs is not replaced by one whose image is missing. */
static int choose(struct run *r, const struct state *s, char **why, struct err *err)
{
	struct addon *a = &r->addons->policies;

	if (load(a, err) < 0)
		return -1;
	if (s->has_own && !strcmp(buf_str(&s->record), a->digest))
		return 0;
	*why = s->has_own ? nullptr : find_obstacle(r, s);
	if (!*why) {
		if (addon_pull(r, is_connected, ADDONS_POLICIES_IMAGE, why, err) < 0)
			return -1;
		r->addons->lacks_image = *why && !s->has_own;
	}
	if (*why)
		json_decref(TAKE(a->objects));
	if (*why && s->has_own) {
		run_warn(&r->all, "%s keeps its earlier release: %s", a->name, *why);
		free(TAKE(*why));
	}
	return 0;
}

int addons_prepare_policies(struct run *r, char **why, struct err *err)
{
	auto_state struct state s = {};

	if (!addons_wants_policies(r))
		return 0;
	if (read_state(r, &s, err) < 0 || (s.has_own && check_newcomers(r, err) < 0))
		return -1;
	return r->addons && (s.has_own || !s.has_other) ? choose(r, &s, why, err) : 0;
}

/* ---- its removal ---- */

static int check_gone(struct node *all, struct err *err)
{
	int has = addons_has_policies(all->run, err);

	return has < 0 ? -1 : run_done_if(!has, "the cluster has the DaemonSet " KUBE_CONTROLLER);
}

/* The record goes last, so that another run continues. The rules that stay on the nodes let all
 * packets pass while no controller reads their queue. */
static int remove_objects(struct node *all, struct err *err)
{
	static const char *const paths[] = {
		DAEMON_SET,
		RBAC "clusterrolebindings/" KUBE_CONTROLLER,
		RBAC "clusterroles/" KUBE_CONTROLLER,
		"/api/v1/namespaces/kube-system/serviceaccounts/" KUBE_CONTROLLER,
	};

	for (size_t i = 0; i < countof(paths); i++)
		if (kube_delete(all->run->now->api, paths[i], err) < 0)
			return -1;
	return addon_write_record(all->run, &(struct addon){ .inv = &addon_policies }, nullptr, -1,
				  err);
}

STEP(remove_controller, .name = "network-policies", .doing = "checking NetworkPolicies",
     .action = "remove the controller for NetworkPolicies",
     .done = "removed the controller for NetworkPolicies", .check = check_gone,
     .apply = remove_objects);

static int note_missing_image(struct run *r, struct err *err)
{
	return addon_write_record(r, &r->addons->policies, ADDON_NO_IMAGE, -1, err);
}

int addon_apply_policies(struct run *r, struct err *err)
{
	if (r->inv->plugin.policies == INV_OFF)
		return r->installs_addons ? remove_controller(&r->all, err) : 0;
	if (r->addons && r->addons->lacks_image)
		return run_live(r, note_missing_image, err);
	return r->addons && r->addons->policies.objects ?
		       addon_install(r, &r->addons->policies, err) :
		       0;
}
