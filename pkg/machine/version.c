/* Finds the version of Kubernetes that a node's sources can give it. */
#define _GNU_SOURCE
#include <string.h>

#include "kubeadm/releases.h"
#include "machine/parts.h"

#define OLDER_RELEASES 4 /* to try without kubernetesVersion; a mirror may lack the newest */

/* Without a version, a source of the user's own decides. */
static char *version_of_source(const struct machine *m)
{
	const char *own = strstr(machine_fact(m, "own_source"), "/core:/stable:/"),
		   *offered = machine_fact(m, "offered_kubeadm");

	if (own)
		return strs_copy(strrchr(own, '/') + 1);
	return *offered ? buf_text("v%.*s", (int)strspn(offered, "0123456789."), offered) : NULL;
}

static int find_newest(struct machine *m, struct strs *patches, struct err *err)
{
	for (int older = 0; older <= OLDER_RELEASES; older++) {
		auto_free char *release = buf_text("v1.%d", releases_minor(NULL) - older);

		err_clear(err);
		if (machine_open_kubernetes(m, release, patches, err) == 0)
			return 0;
		if (!strstr(err->msg, "404"))
			return -1;
	}
	return err_wrap(err, "found no release from v1.%d down", releases_minor(NULL));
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

int machine_check_sources(struct machine *m, struct err *err)
{
	if (m->names.n && m->version && check_kubernetes(m, err) < 0)
		return -1;
	return strs_has(&m->extras, "containerd.io") ? machine_open_containerd(m, m->version, err) :
						       0;
}
