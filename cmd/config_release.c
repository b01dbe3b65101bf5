#include "config_release.h"

#include <stdio.h>
#include <string.h>

#include "kubeadm/releases.h"
#include "steps/kubeadm.h"
#include "term/term.h"

/* Returns the release of the nodes' kubeadm, or NULL if it is open. A label such as stable-1.34
 * is enough, because the files differ only between minor releases. Borrowed. */
static const char *kubeadm_version(const struct run *run, const char *option)
{
	const char *version = option ?: run_given_version(run);
	const char *minor;

	if (!version || (strncmp(version, "stable", 6) && strncmp(version, "latest", 6)))
		return version;
	minor = strstr(version, "-1.");
	return minor ? minor + 1 : NULL;
}

/* Returns the release that --install prefers. The caller frees it. */
static char *default_version(const struct inventory *inv)
{
	return buf_text("v1.%d.0",
			releases_newest_for_plugin(inv->plugin.name, inv->plugin.version));
}

bool config_lacks_kubeadm(const struct node *n)
{
	return !n->facts.kubeadm_text || !*n->facts.kubeadm_text;
}

char *config_choose_version(const struct run *run, const char *option)
{
	const char *given = kubeadm_version(run, option);

	for (const struct node *n = run->nodes; n < run->nodes + run->n; n++)
		if (!option && n->facts.has_apiserver_manifest && !config_lacks_kubeadm(n))
			return strs_copy(n->facts.kubeadm_text);
	return given ? strs_copy(given) : default_version(run->inv);
}

void config_note_version(const struct run *run, const char *option)
{
	const char *version = kubeadm_version(run, option);
	auto_free char *newer = releases_warning(version), *usual = default_version(run->inv);

	if (newer)
		fprintf(stderr, "hactl: note: %s\n", newer);
	if (!version)
		fprintf(stderr,
			"hactl: note: the files are for kubeadm %s; for another one, use "
			"--kubeadm-version or --from-nodes\n",
			usual);
}

static bool lacks_addresses(const struct node *n)
{
	return !n->facts.naddrs;
}

/* Returns NULL if there are none. The caller frees it. */
static char *list_nodes(const struct run *run, const char *only,
			bool (*is_listed)(const struct node *))
{
	auto_strs struct strs names = STRS_INIT;

	for (const struct node *n = run->nodes; n < run->nodes + run->n; n++)
		if (is_listed(n) && (!only || !strcmp(only, n->name)))
			strs_add(&names, n->name);
	return names.n ? strs_join(&names, ", ") : nullptr;
}

void config_note_bare_nodes(const struct run *run, const char *only)
{
	auto_free char *names = list_nodes(run, only, config_lacks_kubeadm),
		       *version = config_choose_version(run, nullptr);

	if (names)
		term_printf(stderr,
			    "hactl: note: %s: no kubeadm is installed, so the files are for "
			    "kubeadm %s; for another one, use --kubeadm-version\n",
			    names, version);
}

void config_note_blind_nodes(const struct run *run, const char *only)
{
	auto_free char *names = list_nodes(run, only, lacks_addresses);

	if (names)
		term_printf(stderr,
			    "hactl: note: %s: 'ip' is not installed, so the files lack interfaces "
			    "and the addresses of a second IP family; install iproute2\n",
			    names);
}
