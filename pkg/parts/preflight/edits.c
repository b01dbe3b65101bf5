/* What the control planes of a cluster have, and kubeadm would not give to a node that joins. */
#include <string.h>

#include "plane/edits.h"
#include "preflight/etcd.h"
#include "preflight/newcomer.h"
#include "preflight/preflight.h"
#include "render/render.h"

static bool has_ring(const struct run *r)
{
	return plane_matches(node_plane(r->now->seed)->encryption_config, "*/" PLANE_SECRETS_FILE);
}

/* A restored ConfigMap can be older than 'security'. --reconfigure stores that before nodes join.
 */
static bool will_be_stored(const struct run *r, const char *name)
{
	unsigned parts = has_ring(r) ? RENDER_ENCRYPTION : 0;

	if (r->inv->security.profile)
		parts |= RENDER_CIS | RENDER_KUBELET_CA;
	return r->opt.reconfigures && render_secures(parts, name);
}

/* Lists the names of the pod's options that are neither kubeadm's nor in its ConfigMap. Values can
 * be secrets. */
static void list_edits(const struct run *r, enum plane_part part, struct strs *out)
{
	const struct strs *options = &node_plane(r->now->seed)->pods[part].options;
	auto_strs struct strs configured = STRS_INIT;

	kubeadm_list_options(r->now->documents, &configured);
	if (r->opt.reconfigures)
		kubeadm_list_options(r->documents, &configured);
	for (size_t i = 0; i < options->n; i++) {
		const char *option = options->v[i];
		auto_free char *line = buf_text("%s --%s", plane_part_name(part), option),
			       *name = MUST(strndup(option, strcspn(option, "=")));

		if (!plane_is_kubeadms(part, option) && !strchr(option, '\n') &&
		    !strs_has(&configured, line) && !strs_has(out, name) &&
		    !will_be_stored(r, name))
			strs_add(out, name);
	}
}

static bool any_is_vital(const struct strs *names)
{
	for (size_t i = 0; i < names->n; i++) {
		auto_free char *key = buf_text(PLANE_API_OPTION "%s", names->v[i]);

		if (plane_is(key, PLANE_VITAL))
			return true;
	}
	return false;
}

static void compare_pod(const struct node *n, enum plane_part part)
{
	const struct run *r = n->run;
	auto_strs struct strs names = STRS_INIT;

	list_edits(r, part, &names);
	auto_free char *list = strs_join(&names, ", --");

	if (has_ring(r) && strs_has(&names, "encryption-provider-config"))
		PROBLEM(n, "join-lacks-keys",
			"kubeadm-config is older than the encryption of Secrets, so this node's "
			"API server could not read them\n"
			"run 'hactl apply --reconfigure'");
	else if (part == PLANE_API && any_is_vital(&names) && !r->kubeadm.patches_dir &&
		 !preflight_ignores(r, "ManifestEdits"))
		PROBLEM(n, "join-lacks-edits",
			"the API server on %s was edited, and this node's would not get --%s\n"
			"add these options and their volumes to apiServer in the kubeadm file, and "
			"run 'hactl apply --reconfigure', or add ManifestEdits to "
			"kubeadm.ignorePreflightErrors",
			r->now->seed->name, list);
	else if (names.n)
		run_warn(n,
			 "%s on %s was edited, and this node's does not get --%s%s; to keep that, "
			 "add it to the kubeadm file, and run 'hactl apply --reconfigure'",
			 plane_part_name(part), r->now->seed->name, list,
			 r->kubeadm.patches_dir ? " unless a patch sets it" : "");
}

static void check_etcd(const struct node *n)
{
	const struct node *seed = n->run->now->seed;
	const char *once = plane_find_one_time(&seed->plane.pods[PLANE_ETCD]);

	preflight_check_stored_etcd(n);
	if (once && seed->facts.interrupted != FACTS_RESTORE)
		PROBLEM(n, "join-would-be-dropped",
			"etcd on %s still has --%s, and would drop this member at its next start\n"
			"run 'hactl apply --reconfigure', which removes that option",
			seed->name, once);
}

void newcomer_check_edits(const struct node *n)
{
	if (!n->inv->control_plane || !n->run->now->documents)
		return;
	if (!n->run->opt.reconfigures) /* which corrects both, or refuses */
		check_etcd(n);
	for (enum plane_part part = PLANE_API; part < PLANE_PARTS; part++)
		compare_pod(n, part);
}
