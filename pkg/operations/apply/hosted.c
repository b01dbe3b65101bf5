/* Creates a control plane as pods of another cluster, in the place of kubeadm init. */
#include "apply/apply.h"
#include "cluster/begun.h"
#include "defaults/defaults.h"
#include "hosted/hosted.h"
#include "kit/kit.h"
#include "kit/tree.h"
#include "kubeadm/releases.h"
#include "pki/pki.h"
#include "steps/kubeadm.h"
#include "steps/security.h"
#include "steps/steps.h"

/* Without a version in the files, it gets that of the kit, or of the management cluster. */
static const char *version_of(const struct run *r)
{
	if (hosted_exists(r->hosted))
		return hosted_text(r->hosted, "version");
	return run_wanted_version(r,
				  r->kit ? r->kit->kubernetes : r->now->seed->facts.kubeadm_text);
}

/* hactl cannot look up the newest patch release for pods. */
static void warn_of_other_minor(struct run *r, const char *version)
{
	const char *given = r->inv->kubernetes_version, *minor = releases_without_label(given);

	if (minor != given && !hosted_exists(r->hosted) && !releases_same_minor(minor, version))
		run_warn(&r->all,
			 "the hosted cluster gets Kubernetes %s, not v%s; for that, set "
			 "kubernetesVersion to a patch release such as v%s.0",
			 version, minor, minor);
}

/* A repair keeps the encryption as it is. */
static int add_ring(struct run *r, json_t *settings, struct tree *tree, struct err *err)
{
	auto_ring struct keys_ring ring = { 0 };
	auto_wipe struct buf text = BUF_INIT;
	auto_free char *path = keys_path(r);

	if (hosted_exists(r->hosted))
		keys_set_use(r, settings, keys_use(r) == KEYS_OURS);
	if (keys_use_in(r, settings) != KEYS_OURS)
		return 0;
	if (steps_first_ring(r, &ring, err) < 0)
		return -1;
	keys_write(&ring, &text);
	tree_add_file(tree, path, buf_str(&text));
	return 0;
}

static int with_wish(struct run *r,
		     int (*work)(struct run *, const struct hosted_wish *, struct err *),
		     struct err *err)
{
	auto_tree struct tree tree = { .paths = STRS_INIT };
	auto_wipe struct buf text = BUF_INIT;
	auto_json json_t *settings = json_object(), *files = NULL;
	auto_free char *version = releases_text(version_of(r), err);

	if (version)
		warn_of_other_minor(r, version);
	if (!version || hosted_check_release(r->hosted, version, err) < 0 ||
	    steps_render_init(r, r->now->seed, version, &text, err) < 0 ||
	    (r->inv->kubeadm.files && tree_read(r->inv->kubeadm.files, &tree, err) < 0))
		return -1;
	for (enum plane_doc doc = 0; doc < PLANE_DOCS; doc++)
		if (plane_read_doc(settings, doc, "kubeadm's configuration", &text, err) < 0)
			return -1;
	json_object_set_new(settings, "kubernetesVersion", json_string(version));
	snprintf(r->now->version, sizeof(r->now->version), "%s", version);
	if (add_ring(r, settings, &tree, err) < 0)
		return -1;
	files = tree_encode(&tree);
	auto_free char *choices = defaults_wanted_record(r);

	return work(r,
		    &(struct hosted_wish){
			    .settings = settings, .files = files, .choices = choices },
		    err);
}

int apply_revive_hosted(struct run *r, struct err *err)
{
	if (hosted_open(r, err) < 0)
		return -1;
	return hosted_exists(r->hosted) && hosted_is_down(r->hosted) ?
		       with_wish(r, hosted_revive, err) :
		       0;
}

int apply_look_at_hosts(struct run *r, struct err *err)
{
	return r->now->api ? 0 : with_wish(r, hosted_find_problems, err);
}

int apply_check_hosts(struct run *r, struct err *err)
{
	return r->now->api ? 0 : with_wish(r, hosted_check, err);
}

int apply_host(struct run *r, struct err *err)
{
	run_phase(r, "hosted");
	if (r->kit && with_wish(r, hosted_supply, err) < 0)
		return -1;
	if (!r->now->api && with_wish(r, hosted_create, err) < 0)
		return -1;
	if (hosted_place(r, err) < 0)
		return -1;
	return hosted_publish(r, err);
}

void apply_read_hosted_marks(const struct run *r, struct begun_list *out)
{
	const struct hosted *g = r->hosted;
	auto_ring struct keys_ring ring = { 0 };
	auto_err struct err ignored = ERR_INIT;

	if (!hosted_exists(g))
		return;
	if (*hosted_text(g, "restoring"))
		begun_add(out, BEGUN_RESTORE, &r->all, "etcd restore");
	if (*hosted_text(g, "upgrading"))
		begun_add(out, BEGUN_UPGRADE, &r->all, "upgrade %s", hosted_text(g, "version"));
	else if (hosted_is_unproven(g))
		begun_add(out, BEGUN_SETTINGS, &r->all, "apply --reconfigure");
	if (keys_use(r) == KEYS_OURS && keys_store(r)->read_ring(g->run, &ring, &ignored) >= 0 &&
	    ring.stage)
		begun_add_ring(out, r, keys_changes[ring.change], keys_stages[ring.stage]);
}
