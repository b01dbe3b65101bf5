/* Which release comes next on the way to the one that the user wants. */
#define _GNU_SOURCE
#include <stdio.h>
#include <string.h>

#include "kubeadm/releases.h"
#include "machine/machine.h"
#include "upgrade/upgrade.h"

/* Lists the patch releases of a minor one that the nodes can install, the newest first. */
static int list_patches(struct run *r, const char *version, struct strs *out, struct err *err)
{
	if (machine_list_patches(r->now->seed, version, out, err) < 0)
		return err_wrap(err, "%s", r->now->seed->name);
	return 0;
}

int upgrade_find_patch(struct run *r, const char *label, char version[32], struct err *err)
{
	auto_strs struct strs patches = STRS_INIT;
	/* the package manager may read a source that hactl cannot */
	auto_err struct err unread = ERR_INIT;
	bool exact = releases_is_exact(label);

	if (!exact || (r->opt.install && !upgrade_has_begun(r)))
		(void)list_patches(r, label, &patches, exact ? &unread : err);
	if (!exact && !patches.n)
		return -1;
	if (exact && patches.n && !strs_has(&patches, label))
		return err_set(
			err, ERR_FAILED,
			"%s: its package source has no kubeadm %s; use one that it has, such as %s",
			r->now->seed->name, label, patches.v[0]);
	snprintf(version, 32, "%s", exact ? label : patches.v[0]);
	return 0;
}

/* Sets oldest to the oldest release that a control plane runs: after an interruption, there are
 * several. */
static void find_oldest(const struct run *r, char oldest[32])
{
	*oldest = '\0';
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
