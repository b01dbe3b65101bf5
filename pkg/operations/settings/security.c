/* Two settings of 'security' depend on more than the files: the keys, and the kubelets' CA. */
#include <string.h>

#include "settings/parts.h"

bool settings_is_ring(const char *key)
{
	return plane_matches(key, SETTINGS_FILE "*/" PLANE_SECRETS_FILE);
}

/* The first stage of the encryption comes along with the other settings. */
static int find_ring(struct run *r, struct settings *s, struct err *err)
{
	bool is_used = keys_use(r) == KEYS_OURS;

	if (keys_use_in(r, s->read.wanted) == KEYS_USERS || (!is_used && !s->encrypts))
		return 0;
	if (keys_store(r)->read_ring(r, &s->ring, err) < 0)
		return -1;
	s->begins_ring = !is_used;
	return is_used ? 0 : keys_begin(&s->ring, KEYS_ENCRYPT, err);
}

static void add_ring(const struct run *r, struct settings *s)
{
	auto_wipe struct buf text = BUF_INIT;
	auto_free char *path = keys_path(r);

	if (s->only_ring) {
		json_decref(s->read.wanted);
		s->read.wanted = json_deep_copy(s->read.has);
		tree_release(&s->files);
	}
	keys_set_use(r, s->read.wanted, s->ring.active);
	keys_write(&s->ring, &text);
	tree_add_file(&s->files, path, buf_str(&text));
}

static bool begins_to_verify(const struct run *r)
{
	auto_free char *runs = keys_store(r)->option(r, PLANE_KUBELET_CA),
		       *ca = plane_pki_path(run_plane(r), "ca.crt");

	return r->inv->security.signs_kubelets && r->opt.reconfigures && !*runs &&
	       !settings_is_trial(r) &&
	       !strcmp(kube_text(r->settings->read.wanted, PLANE_KUBELET_CA), ca);
}

/* Returns a node whose logs an API server that verifies kubelets could not read, or NULL. */
static const char *find_unverified(const struct run *r)
{
	for (size_t i = 0; i < r->now->members.n; i++) {
		const struct node *n = run_node(r, r->now->members.v[i].name);

		if (!n || !n->remote || n->skipped || !keys_will_verify(n))
			return r->now->members.v[i].name;
	}
	return NULL;
}

static int plan_kubelet_ca(struct run *r, struct err *err)
{
	const char *name;

	if (keys_read_signer(r, err) < 0)
		return -1;
	name = find_unverified(r);
	if (!name)
		return 0;
	run_warn(&r->all,
		 "not applied: kubelet-certificate-authority, because hactl cannot give %s a "
		 "certificate from the cluster's CA; check that the node is up and in %s, and has "
		 "no serving certificate of your own",
		 name, r->inv->path);
	json_object_del(r->settings->read.wanted, PLANE_KUBELET_CA);
	r->unapplied++;
	return 0;
}

int settings_plan_security(struct run *r, const struct keys_ring *stage, struct err *err)
{
	struct settings *s = r->settings;

	s->encrypts = keys_use_in(r, s->read.wanted) == KEYS_OURS;
	s->only_ring = stage && stage->active && keys_use(r) == KEYS_OURS;
	if (stage)
		s->ring = *stage;
	else if (find_ring(r, s, err) < 0)
		return -1;
	if (s->ring.serial)
		add_ring(r, s);
	return !s->only_ring && begins_to_verify(r) ? plan_kubelet_ca(r, err) : 0;
}

int settings_sign_first(struct run *r, struct err *err)
{
	const char *name;

	if (!begins_to_verify(r))
		return 0;
	if (run_live(r, steps_sign_kubelets, err) < 0) /* a dry run shows it with steps_ready() */
		return -1;
	name = find_unverified(r);
	if (!name)
		return 0;
	return err_set(err, ERR_UNHEALTHY,
		       "API servers would refuse the kubelet of %s, which was skipped; repair that "
		       "node first",
		       name);
}
