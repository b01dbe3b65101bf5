/* Finds files in /etc/cni/net.d that hide the network plugin's: the runtime uses only the first. */
#include <ctype.h>
#include <string.h>

#include "base/pattern.h"
#include "status/work.h"

/* Returns "kuberouter" for "10-kube-router.conflist". The caller frees it. */
static char *letters_of(const char *name)
{
	struct buf word = BUF_INIT;

	buf_puts(&word, "");
	for (; *name && *name != '.'; name++)
		if (isalpha((unsigned char)*name))
			buf_add(&word, name, 1);
	return word.data;
}

/* Plugins name their files after themselves. */
static bool has_daemon(const struct status_work *w, const char *file)
{
	auto_free char *word = letters_of(file);
	const json_t *set;

	JSON_EACH(set, w->daemons) {
		auto_free char *name = letters_of(json_find_text(set, "metadata.name"));

		if (*word && strcasestr(name, word))
			return true;
	}
	return false;
}

static void report_runtimes(const struct status_node *n, const char *file)
{
	PROBLEM(n->node, "plugin-hidden",
		"its new pods get the runtime's own network instead of the plugin's, "
		"because of /etc/cni/net.d/%.200s\n"
		"move that file away, and restart the pods that have started since",
		file);
}

/* Users may put a file of their own first, so only a fault of the pods makes it a problem. */
static void report_left(struct status_node *n, const char *file, const char *hidden)
{
	n->own.left_cni = buf_text("/etc/cni/net.d/%s", file);
	RISK(n->node, "plugin-file-left",
	     "its pods use %.300s, whose plugin has no DaemonSet, instead of %.200s\n"
	     "move that file away, unless you want this",
	     n->own.left_cni, hidden);
}

void status_check_cni_files(const struct status_work *w, struct status_node *n)
{
	auto_free char *all = strs_copy(status_is_up(n) ? n->node->facts.cni : "");
	const char *first = nullptr, *installed = nullptr;
	int count = 0;

	for (char *rest = all, *name; (name = strsep(&rest, " ")) && *name; count++) {
		first = first && strcmp(first, name) < 0 ? first : name;
		installed = has_daemon(w, name) ? name : installed;
	}
	if (count < 2 || !kube_has_daemon(w->daemons, kube_is_plugin))
		return;
	if (pattern_matches(FACTS_RUNTIMES_CNI, first, 0))
		report_runtimes(n, first);
	else if (installed && !has_daemon(w, first) && !strchr(first, '/'))
		report_left(n, first, installed);
}
