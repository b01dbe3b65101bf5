/* Finds addons that may not read the API. Their pods stay Ready, with what they have read before.
 */
#include <string.h>

#include "kube/access.h"
#include "status/work.h"

/* Plugins differ in what they read: Multus needs no nodes. */
static int may_read(struct kube *k, const json_t *workload, const char *space, const char *account,
		    struct err *err)
{
	if (!kube_is_plugin(workload))
		return kube_account_may(k, space, account, "list", "services", err);
	return kube_account_may(k, space, account, "list", "nodes", err) ?:
		       kube_account_may(k, space, account, "get", "pods", err);
}

static json_t *get_account(struct kube *k, const char *space, const char *account, struct err *err)
{
	auto_free char *base = kube_path("/api/v1/namespaces/", space),
		       *list = buf_text("%s/serviceaccounts/", base),
		       *path = kube_path(list, account);

	return kube_get(k, path, err);
}

static void report(const struct status_work *w, const json_t *workload, const char *account,
		   const char *why)
{
	const char *name = json_find_text(workload, "metadata.name");

	strs_add(&w->st->forbidden, account);
	if (kube_is_plugin(workload))
		RISK(&w->st->run->all, "plugin-forbidden",
		     "the network plugin %.253s cannot read the API, and may not start again: its "
		     "ServiceAccount %.320s %s\n"
		     "apply the plugin's manifest again; 'hactl apply' does that for networkPlugin",
		     name, account, why);
	else
		PROBLEM(&w->st->run->all, "addon-forbidden",
			"%.253s misses all changes of Services: its ServiceAccount %.320s %s\n"
			"restore that account, its ClusterRole and its ClusterRoleBinding",
			name, account, why);
}

static int check(struct status_work *w, const json_t *workload, struct strs *seen, struct err *err)
{
	const char *space = json_find_text(workload, "metadata.namespace"),
		   *name = json_find_text(workload, "spec.template.spec.serviceAccountName");
	auto_free char *account = buf_text("%s/%s", space, name);

	if (!*name || !strcmp(name, "default") || strs_has(seen, account))
		return 0;
	strs_add(seen, account);
	auto_json json_t *object = get_account(w->api, space, name, err);
	int may = !object                   ? -1 :
		  !json_object_size(object) ? 0 :
					      may_read(w->api, workload, space, name, err);

	if (!may)
		report(w, workload, account,
		       json_object_size(object) ? "has no rights" : "is missing");
	return may;
}

/* A webhook can refuse the question, and has its own finding. */
int status_check_rights(struct status_work *w, struct err *err)
{
	auto_strs struct strs seen = STRS_INIT;
	const json_t *workload;

	JSON_EACH(workload, w->readers)
		if (check(w, workload, &seen, err) < 0)
			return strstr(err->msg, "webhook") ? 0 : -1;
	return 0;
}
