/* The patch release that etcd gets before its next minor release. */
#include "upgrade/etcd.h"

#include <stdio.h>
#include <string.h>

#include "cause/cause.h"
#include "cluster/live.h"
#include "kubeadm/releases.h"
#include "tmpl/tmpl.h"
#include "upgrade/plane.h"
#include "upgrade/upgrade.h"

void upgrade_add_member(struct upgrade_etcd *e, const struct upgrade_member *m)
{
	e->v = MUST(reallocarray(e->v, e->n + 1, sizeof(*e->v)));
	e->v[e->n++] = *m;
}

void upgrade_release_etcd(struct upgrade_etcd *e)
{
	free(e->v);
}

static const char *patch_for(const struct upgrade_etcd *e, const struct upgrade_member *m)
{
	return releases_etcd_steps(m->version, e->next) == 1 ? releases_etcd_patch(m->version) :
							       NULL;
}

/* Once a member has the next minor release, the others must follow it. */
const char *upgrade_find_etcd_patch(const struct upgrade_etcd *e)
{
	const char *tag = NULL;

	for (const struct upgrade_member *m = e->v; m < e->v + e->n; m++) {
		if (!releases_etcd_steps(m->version, e->next))
			return NULL;
		tag = tag ?: patch_for(e, m);
	}
	return tag;
}

bool upgrade_breaks_etcd(const struct run *r, const struct upgrade_etcd *e)
{
	if (e->n < 2 || upgrade_has_begun(r) || !upgrade_find_etcd_patch(e))
		return false;
	for (size_t i = 0; i < e->n; i++)
		if (releases_etcd_loses_voters(e->v[i].version))
			return true;
	return false;
}

/* ---- the members on the nodes ---- */

/* Returns etcd's image without its tag and digest. The caller frees it. */
static char *split_image(const struct node *n, char tag[32])
{
	const char *image = node_plane(n)->pods[PLANE_ETCD].image ?: "";
	char *name = MUST(strndup(image, strcspn(image, "@"))),
	     *colon = strchr(strrchr(name, '/') ?: name, ':');

	snprintf(tag, 32, "%s", colon ? colon + 1 + (colon[1] == 'v') : "");
	if (colon)
		*colon = '\0';
	return name;
}

/* Takes the newer of what the member reports and its image's tag. */
static void add_node(struct upgrade_etcd *e, struct node *n, const struct cluster_etcd *now)
{
	const struct etcd_member *member = cluster_etcd_member(now, n);
	struct upgrade_member m = {
		.node = n,
		.dir = node_plane(n)->etcd_dir,
		.snapshot_count = plane_option(&node_plane(n)->pods[PLANE_ETCD], "snapshot-count"),
	};

	free(split_image(n, m.version));
	if (releases_etcd_steps(m.version, m.version) < 0)
		*m.version = '\0';
	for (const struct etcd_state *a = now->answers; a < now->answers + now->nanswers; a++)
		if (member && a->id == member->id && strverscmp(a->version, m.version) > 0)
			snprintf(m.version, sizeof(m.version), "%s", a->version);
	upgrade_add_member(e, &m);
}

static struct kube *open_member(struct run *, struct node *n, struct err *err)
{
	struct etcd_state state;

	return cluster_open_member(n, &state, err);
}

const struct kubeadm_config *upgrade_find_pins(const struct run *r)
{
	return run_plane(r)->has_etcd_machines ? r->documents : r->now->documents;
}

static const char *find_next(const struct run *r)
{
	struct kubeadm_facts cluster;

	kubeadm_facts(upgrade_find_pins(r), &cluster);
	return cluster.etcd_tag && *cluster.etcd_tag ? cluster.etcd_tag :
						       releases_get(r->opt.upgrade.version)->etcd;
}

/* e is valid until the nodes' facts or the cluster's documents are read again. */
static void list_members(struct run *r, const struct cluster_etcd *now, struct upgrade_etcd *e)
{
	*e = (struct upgrade_etcd){ .next = find_next(r), .open = open_member };
	for (struct node *n = r->nodes; n < run_end(r); n++)
		if (cluster_has_member(n))
			add_node(e, n, now);
}

static int read_members(struct run *r, struct upgrade_etcd *e, struct err *err)
{
	auto_cluster_etcd struct cluster_etcd now = { .voting = 0 };

	if (run_each_machine(r, cluster_has_member, 0, node_facts, err) < 0 ||
	    live_etcd(r, &now, err) < 0)
		return -1;
	list_members(r, &now, e);
	return 0;
}

/* ---- guards ---- */

int upgrade_check_learners(struct run *r, struct err *err)
{
	auto_cluster_etcd struct cluster_etcd now = { .voting = 0 };
	auto_upgrade_etcd struct upgrade_etcd e = {};

	if (r->hosts || !run_has_members(r))
		return 0;
	if (live_etcd(r, &now, err) < 0)
		return -1;
	for (size_t i = 0; i < now.members.n; i++)
		if (now.members.v[i].learner)
			return err_set(err, ERR_UNHEALTHY,
				       "the etcd member at %s is still a learner; run 'hactl "
				       "apply' to complete or remove it",
				       now.members.v[i].peer_url);
	list_members(r, &now, &e);
	if (r->opt.upgrade.skips_etcd_patch && upgrade_breaks_etcd(r, &e))
		PROBLEM(&r->all, "etcd-too-old",
			"after the upgrade, etcd can take members of etcd 3.5.23 and older for "
			"learners, and then does not start\n"
			"omit --skip-etcd-patch, or first upgrade to the newest patch release of "
			"1.33");
	return 0;
}

/* ---- the patch release ---- */

static bool lags(const struct node *n)
{
	const struct upgrade_etcd *e = n->run->opt.upgrade.etcd;

	for (const struct upgrade_member *m = e->v; m < e->v + e->n; m++)
		if (m->node == n)
			return patch_for(e, m);
	return false;
}

static void tell_missing(const struct node *n, const char *image, const char *said)
{
	auto_free char *line = MUST(strndup(said, strcspn(said, "\n"))),
		       *why = cause_explain_pull(line);

	pthread_mutex_lock(&n->run->lock);
	PROBLEM(n, "etcd-image-missing",
		"etcd needs %s before its next minor release: %s\n"
		"add the image to your registry, to --images, or to --from with 'hactl download'; "
		"or use --skip-etcd-patch",
		image, why);
	pthread_mutex_unlock(&n->run->lock);
}

static int pull(struct node *n, struct err *err)
{
	char old[32];
	auto_free char *name = split_image(n, old),
		       *image = buf_text("%s:%s", name,
					 upgrade_find_etcd_patch(n->run->opt.upgrade.etcd));
	const struct remote_var vars[] = { { "images", image },
					   { "socket", n->facts.cri_socket ?: "" },
					   { NULL, NULL } };
	const struct remote_cmd cmd = { .script = tmpl_text("hosted-images.sh"),
					.vars = vars,
					.timeout_ms = n->run->inv->timeouts.install_ms };
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	if (remote_run(n->remote, &cmd, &res, err) < 0)
		return -1;
	if (res.status)
		tell_missing(n, image, buf_str(&res.err));
	return 0;
}

STEP(pull_image, .name = "etcd-pull", .doing = "pulling etcd's patch release",
     .action = "pull etcd's patch release", .apply = pull);

static int replace(struct run *r, const char *tag, struct err *err)
{
	run_note(&r->all, "etcd needs %s before %s", tag, r->opt.upgrade.etcd->next);
	if (run_each_machine(r, lags, 0, pull_image, err) < 0)
		return -1;
	return problem_count(r) ? problem_stop(r, err) : upgrade_replace_etcd(r, lags, tag, err);
}

static int patch(struct run *r, struct err *err)
{
	auto_upgrade_etcd struct upgrade_etcd e = {};
	int rc;

	if (read_members(r, &e, err) < 0 || upgrade_check_logs(r, &e, err) < 0)
		return -1;
	const char *tag = upgrade_find_etcd_patch(&e);
	auto_free char *next = strs_copy(e.next); /* the round reads the documents again */

	if (!tag || r->opt.upgrade.skips_etcd_patch)
		return 0;
	e.next = next;
	r->opt.upgrade.etcd = &e;
	rc = replace(r, tag, err);
	r->opt.upgrade.etcd = NULL;
	r->told_outage = false; /* the control planes get a verdict of their own */
	return rc;
}

int upgrade_prepare_etcd(struct run *r, struct err *err)
{
	auto_upgrade_etcd struct upgrade_etcd e = {};

	if (r->hosts || !run_has_members(r))
		return 0;
	if (patch(r, err) < 0 || read_members(r, &e, err) < 0)
		return -1;
	return upgrade_renew_logs(r, &e, err);
}
