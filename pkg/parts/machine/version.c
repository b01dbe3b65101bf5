/* Finds the version of Kubernetes that a node's sources can give it. */
#include <string.h>

#include "kubeadm/releases.h"
#include "machine/parts.h"

/* Without a version, a source of the user's own decides. */
static char *version_of_source(const struct machine *m)
{
	const char *own = strstr(machine_fact(m, "own_source"), "/core:/stable:/"),
		   *offered = machine_fact(m, "offered_kubeadm");

	if (own)
		return strs_copy(strrchr(own, '/') + 1);
	return *offered ? buf_text("v%.*s", (int)strspn(offered, "0123456789."), offered) : NULL;
}

/* Returns 1 if the source has this minor release, and 0 with an error if it lacks it. */
static int try_release(struct machine *m, const char *release, struct strs *patches,
		       struct err *err)
{
	err_clear(err);
	if (machine_open_kubernetes(m, release, patches, err) == 0)
		return 1;
	return m->sources[MACHINE_KUBERNETES].answer == MACHINE_NOT_FOUND ? 0 : -1;
}

/* A release that is too new for the network plugin is the last choice, unless the user asks for the
 * newest one with a label. */
static int find_newest(struct machine *m, struct strs *patches, struct err *err)
{
	struct run *r = m->node->run;
	const char *plugin = machine_given_version(r) ? NULL : r->inv->plugin.name;
	int newest = releases_minor(NULL), found = 0;
	int fitting = releases_newest_for_plugin(plugin, r->inv->plugin.version);
	auto_strs struct strs choices = STRS_INIT;

	releases_list_choices(fitting, &choices);
	for (size_t i = 0; !found && i < choices.n; i++)
		found = try_release(m, choices.v[i], patches, err);
	if (!found)
		err_wrap(err, "found no release from v1.%d down", newest);
	if (found <= 0)
		return -1;
	if (releases_minor(patches->v[0]) > fitting)
		run_warn(&r->all,
			 "%s is tested up to Kubernetes v1.%d, but the package source begins with "
			 "v1.%d",
			 plugin, fitting, releases_minor(patches->v[0]));
	return 0;
}

int machine_choose_version(struct machine *m, struct err *err)
{
	bool is_own = machine_uses_own_source(m);
	auto_strs struct strs patches = STRS_INIT;
	auto_err struct err unread = ERR_INIT; /* the package manager may read what hactl cannot */

	if (!m->version && is_own)
		m->version = version_of_source(m);
	if (m->version ? releases_is_exact(m->version) : is_own)
		return 0;
	if (m->version ? machine_open_kubernetes(m, m->version, &patches, is_own ? &unread : err) :
			 find_newest(m, &patches, err))
		return is_own ? 0 : -1;
	free(m->version);
	m->version = strs_copy(patches.v[0]);
	return 0;
}

/* patches has the newest first. */
static const char *nearest(const struct strs *patches, const char *version)
{
	size_t i = 0;

	while (i + 1 < patches->n && strverscmp(patches->v[i + 1], version) > 0)
		i++;
	return patches->v[i];
}

static int check_kubernetes(struct machine *m, struct err *err)
{
	bool is_own = machine_uses_own_source(m);
	auto_strs struct strs patches = STRS_INIT;
	auto_err struct err unread = ERR_INIT;

	if (machine_open_kubernetes(m, m->version, &patches, is_own ? &unread : err) < 0)
		return is_own ? 0 : -1;
	if (!releases_is_exact(m->version) || strs_has(&patches, m->version))
		return 0;
	return err_set(err, ERR_FAILED,
		       "its package source has no kubeadm %s; the nearest is %s; %s", m->version,
		       nearest(&patches, m->version),
		       m->node->run->now->api ?
			       "add the cluster's version to that source, or upgrade the cluster" :
			       "set kubernetesVersion to that");
}

/* A distribution may drop the modules of a kernel when it publishes a later one. */
static int check_modules(struct machine *m, struct err *err)
{
	auto_free char *package = machine_modules_package(m);
	const struct remote_var vars[] = { { "name", package }, { NULL, NULL } };
	const struct machine_script script = { "machine-source.sh", "gone", vars, true };
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	if (!strs_has(&m->extras, package))
		return 0;
	if (machine_run(m->node, &script, &res, err) < 0)
		return -1;
	if (!res.out.len)
		return 0;
	return err_set(err, ERR_FAILED,
		       "its running kernel needs %s, which its package sources do not have; %.*s, "
		       "reboot the node, and run hactl again",
		       package, (int)strcspn(res.out.data, "\n"), res.out.data);
}

int machine_check_sources(struct machine *m, struct err *err)
{
	if (check_modules(m, err) < 0)
		return -1;
	if (m->names.n && m->version && check_kubernetes(m, err) < 0)
		return -1;
	return strs_has(&m->extras, "containerd.io") ? machine_open_containerd(m, m->version, err) :
						       0;
}
