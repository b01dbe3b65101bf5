/* Which release comes next on the way to the one that the user wants. */
#include <stdio.h>
#include <string.h>

#include "kubeadm/releases.h"
#include "machine/machine.h"
#include "upgrade/upgrade.h"

static int look_source(struct node *n, struct err *err)
{
	const char *version = n->run->opt.upgrade.version;
	auto_strs struct strs patches = STRS_INIT;

	if (machine_list_patches(n, version, &patches, err) < 0)
		return -1;
	if (!patches.n || strs_has(&patches, version))
		return 0;
	return err_set(err, ERR_FAILED,
		       "its package source has no kubeadm %s; use one that it has, such as %s",
		       version, patches.v[0]);
}

STEP(check_source, .name = "sources", .doing = "checking the sources of packages",
     .check = look_source);

static bool lacks_release(const struct node *n)
{
	return n->remote && !(upgrade_is_at(n->facts.kubeadm_text, n->run) &&
			      upgrade_is_at(n->facts.kubelet, n->run));
}

int upgrade_find_patch(struct run *r, const char *label, char version[32], struct err *err)
{
	auto_strs struct strs patches = STRS_INIT;
	const char *given = r->opt.upgrade.version;
	struct node *asked = r->hosts && r->n ? r->nodes : r->now->seed;
	int rc;

	if (!releases_is_exact(label) && machine_list_patches(asked, label, &patches, err) < 0)
		return err_wrap(err, "%s", asked->name);
	snprintf(version, 32, "%s", patches.n ? patches.v[0] : label);
	r->opt.upgrade.version = version;
	rc = r->opt.install ? run_each(r, lacks_release, 0, check_source, err) : 0;
	r->opt.upgrade.version = given;
	return rc;
}

/* Sets oldest to the oldest release that a control plane runs: after an interruption, there are
 * several. */
static void find_oldest(const struct run *r, char oldest[32])
{
	snprintf(oldest, 32, "%s", r->now->version);
	for (size_t i = 0; i < r->n; i++) {
		auto_free char *all = strs_copy(r->nodes[i].inv->control_plane &&
								r->nodes[i].remote ?
							r->nodes[i].facts.control_plane :
							"");

		for (char *rest = all, *one; (one = strsep(&rest, " "));) {
			auto_err struct err ignored = ERR_INIT;
			char next[32];

			if (strlen(one) < 32 &&
			    releases_next(one, *oldest ? oldest : one, next, &ignored) >= 0)
				snprintf(oldest, 32, "%s", one);
		}
	}
}

static bool has_kubelet_too_old_for(const struct run *r, const char *version)
{
	for (size_t i = 0; i < r->n; i++) {
		const struct kube_node *k = cluster_member(r, r->nodes[i].name);

		if (k && !releases_allows_kubelet(version, k->version))
			return true;
	}
	return false;
}

/* kubeadm has more to do after it has replaced the manifests. */
static bool is_unfinished(const struct run *r, const char *version)
{
	for (size_t i = 0; i < r->n; i++) {
		const struct node *n = &r->nodes[i];
		const char *begun = n->inv->control_plane && n->remote ?
					    facts_upgrading_to(&n->facts) :
					    NULL;

		if (begun && !strcmp(begun, version))
			return true;
	}
	return false;
}

int upgrade_next_release(struct run *r, const char *target, char version[32], bool *kubelets,
			 struct err *err)
{
	char oldest[32], next[32];
	int rc;

	find_oldest(r, oldest);
	rc = r->opt.install && *oldest ? releases_next(oldest, target, next, err) : 0;
	*kubelets = true;
	/* a run was interrupted */
	if (rc > 0 && (is_unfinished(r, oldest) || has_kubelet_too_old_for(r, next))) {
		*kubelets = has_kubelet_too_old_for(r, next);
		snprintf(version, 32, "%s", oldest);
		return 1;
	}
	if (rc > 0 && !releases_is_exact(next)) {
		if (upgrade_find_patch(r, next, version, err) < 0 ||
		    releases_next(version, target, next, err) < 0)
			return -1;
		*kubelets = has_kubelet_too_old_for(r, next);
		return 1;
	}
	snprintf(version, 32, "%s", target);
	return rc < 0 ? -1 : 0;
}
