/* Finds addons that may not read the API. Their pods stay Ready, with what they have read before.
 */
#include <string.h>

#include "kube/access.h"
#include "status/work.h"

/* Sets *why if the account is missing, or may not list these. Borrowed. */
static int find_lack(const struct status_work *w, const char *space, const char *account,
		     const char *resource, const char **why, struct err *err)
{
	auto_free char *base = kube_path("/api/v1/namespaces/", space),
		       *list = buf_text("%s/serviceaccounts/", base),
		       *path = kube_path(list, account);
	auto_json json_t *object = kube_get(w->api, path, err);
	int may = object ? kube_account_may_list(w->api, space, account, resource, err) : -1;

	if (may >= 0)
		*why = !json_object_size(object) ? "is missing" : !may ? "has no rights" : nullptr;
	return may;
}

static void report(const struct status_work *w, const json_t *workload, const char *account,
		   const char *why)
{
	const char *name = json_find_text(workload, "metadata.name");

	strs_add(&w->st->forbidden, account);
	if (kube_is_plugin(workload))
		RISK(&w->st->run->all, "plugin-forbidden",
		     "the network plugin %.253s cannot read nodes, and may not start again: its "
		     "ServiceAccount %.320s %s\n"
		     "apply the plugin's manifest again; 'hactl apply' does that for networkPlugin",
		     name, account, why);
	else
		PROBLEM(&w->st->run->all, "addon-forbidden",
			"%.253s misses all changes of Services: its ServiceAccount %.320s %s\n"
			"restore that account, its ClusterRole and its ClusterRoleBinding",
			name, account, why);
}

int status_check_rights(struct status_work *w, const json_t *workload, struct err *err)
{
	const char *space = json_find_text(workload, "metadata.namespace"),
		   *name = json_find_text(workload, "spec.template.spec.serviceAccountName"),
		   *why = nullptr;
	auto_free char *account = buf_text("%s/%s", space, name);

	if (!*name || !strcmp(name, "default") || strs_has(&w->accounts, account))
		return 0;
	strs_add(&w->accounts, account);
	if (find_lack(w, space, name, kube_is_plugin(workload) ? "nodes" : "services", &why, err) <
	    0)
		return -1;
	if (why)
		report(w, workload, account, why);
	return 0;
}
