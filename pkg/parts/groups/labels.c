/* Labels and taints that hactl takes back when they leave hactl.yaml. The node has their list.
 * While it joins again, the list also keeps the others of its deleted Node object. */
#include <string.h>

#include "base/pattern.h"
#include "kube/object.h"
#include "groups/groups.h"

#define RECORD "/etc/hactl/marks"
/* A kubelet may not set these itself. */
#define RESTRICTED "?(*.)@(kubernetes|k8s).io/*"
#define ALLOWED "@(?(*.)@(kubelet|node).kubernetes.io/*|topology.kubernetes.io/@(region|zone)=*)"
/* Kubernetes, the network plugin and hactl set these when the node is ready for them. */
#define AUTOMATIC "@(" RESTRICTED "|*hactl*/*|hactl-*|node.cilium.io/*)"
#define CHOSEN "@(topology.kubernetes.io/*|node-role.kubernetes.io/!(control-plane|master))"
#define KEPT "kept "

void groups_list_first_labels(const struct inv_node *n, struct buf *labels, struct buf *taints)
{
	for (size_t i = 0; i < n->labels.n && n->managed.n; i++)
		if (!pattern_matches(RESTRICTED, n->labels.v[i], 0) ||
		    pattern_matches(ALLOWED, n->labels.v[i], 0))
			buf_printf(labels, "%s%s", labels->len ? "," : "", n->labels.v[i]);
	for (size_t i = 0; i < n->ntaints && n->managed.n; i++)
		buf_printf(taints, "%s%s=%s:%s", i ? "," : "", n->taints[i].key, n->taints[i].value,
			   n->taints[i].effect);
}

static bool is_wanted(const struct inv_node *n, const char *mark)
{
	auto_free char *key = strs_copy(mark + strlen("label "));
	char *effect = strchr(key, ':');

	for (size_t i = 0; i < n->labels.n && !effect; i++)
		if (!strncmp(n->labels.v[i], key, strlen(key)) &&
		    n->labels.v[i][strlen(key)] == '=')
			return true;
	if (effect)
		*effect++ = '\0';
	return effect && inventory_find_taint(n, &(struct inv_taint){ key, "", effect });
}

void groups_list_stale_labels(const struct node *n, struct strs *out)
{
	auto_strs struct strs recorded = STRS_INIT;

	facts_list_own(&n->facts, "mark", &recorded);
	for (size_t i = 0; i < recorded.n; i++)
		if (pattern_matches("@(label +([!:])|taint *:*)", recorded.v[i], 0) &&
		    !is_wanted(n->inv, recorded.v[i]))
			strs_add(out, recorded.v[i]);
}

/* ---- a node that joins again ---- */

static bool is_users(const struct node *n, const char *key, const char *effect)
{
	auto_free char *mark = effect ? buf_text("taint %s:%s", key, effect) :
					buf_text("label %s", key);

	return (!pattern_matches(AUTOMATIC, key, 0) || pattern_matches(CHOSEN, key, 0)) &&
	       !is_wanted(n->inv, mark);
}

static void list_users(const struct node *n, const struct kube_node *k, struct buf *out)
{
	for (size_t i = 0; i < k->labels.n; i++) {
		auto_free char *key = MUST(strndup(k->labels.v[i], strcspn(k->labels.v[i], "=")));

		if (is_users(n, key, nullptr))
			buf_printf(out, KEPT "%s\n", k->labels.v[i]);
	}
	for (const struct kube_taint *t = k->taints; t < k->taints + k->ntaints; t++)
		if (is_users(n, t->key, t->effect))
			buf_printf(out, KEPT "%s=%s:%s\n", t->key, t->value ?: "", t->effect);
}

int groups_keep_labels(struct node *n, struct err *err)
{
	auto_buf struct buf lines = BUF_INIT;

	pthread_mutex_lock(&n->run->lock);
	const struct kube_node *k = cluster_member(n->run, n->name);

	if (k)
		list_users(n, k, &lines);
	pthread_mutex_unlock(&n->run->lock);
	const struct remote_cmd cmd = {
		.name = "keep labels and taints",
		.vars = (const struct remote_var[]){ { "kept", buf_str(&lines) }, {} },
		.script = "mkdir -p /etc/hactl && printf %s \"$kept\" >>" RECORD
			  " && sync -d " RECORD,
	};

	return lines.len ? remote_check(n->remote, &cmd, nullptr, err) : 0;
}

static int put_back(const struct node *n, char *value, struct err *err)
{
	struct kube *api = n->run->now->api;
	const char *key = strsep(&value, "=");
	char *effect = value ? strchr(value, ':') : nullptr;
	bool changed;

	if (!effect)
		return kube_set_labels(api, n->name, (const char *[]){ key, value ?: "", nullptr },
				       &changed, err);
	*effect++ = '\0';
	return kube_set_taint_value(api, n->name, key, value, effect, true, &changed, err);
}

/* ---- the list ---- */

static int check_record(struct node *n, struct err *err)
{
	auto_strs struct strs recorded = STRS_INIT, stale = STRS_INIT;

	if (node_facts(n, err) < 0)
		return -1;
	facts_list_own(&n->facts, "mark", &recorded);
	groups_list_stale_labels(n, &stale);
	for (size_t i = 0; i < stale.n; i++)
		run_todo(n, "would remove the %s", stale.v[i]);
	auto_free char *has = strs_join(&recorded, "\n"),
		       *wanted = strs_join(&n->inv->managed, "\n");

	return run_done_if(!strcmp(has, wanted), RECORD " has other labels and taints");
}

static int remove_mark(const struct node *n, char *mark, struct err *err)
{
	auto_free char *path = kube_path("/api/v1/nodes/", n->name);
	char *key = mark + strlen("label "), *effect = strchr(key, ':');
	bool changed;

	if (!effect)
		return kube_patch(n->run->now->api, path,
				  json_pack("{s:{s:{s:n}}}", "metadata", "labels", key), err);
	*effect++ = '\0';
	return kube_set_taint(n->run->now->api, n->name, key, effect, false, &changed, err);
}

static int apply_record(struct node *n, struct err *err)
{
	auto_free char *lines = strs_join(&n->inv->managed, "\n");
	const struct remote_var vars[] = { { "lines", lines }, { NULL, NULL } };
	const struct remote_cmd cmd = {
		.name = "record labels and taints",
		.vars = vars,
		.script = "[ \"$lines\" ] || exec rm -f " RECORD "\n"
			  "mkdir -p /etc/hactl && printf '%s\\n' \"$lines\" >" RECORD
			  ".new && sync -d " RECORD ".new && mv " RECORD ".new " RECORD,
	};
	auto_strs struct strs recorded = STRS_INIT, stale = STRS_INIT;

	facts_list_own(&n->facts, "mark", &recorded);
	for (size_t i = 0; i < recorded.n; i++)
		if (pattern_matches(KEPT "*", recorded.v[i], 0) &&
		    put_back(n, recorded.v[i] + strlen(KEPT), err) < 0)
			return -1;
	groups_list_stale_labels(n, &stale);
	for (size_t i = 0; i < stale.n; i++)
		if (remove_mark(n, stale.v[i], err) < 0)
			return -1;
	cluster_forget_members(n->run);
	return remote_check(n->remote, &cmd, NULL, err);
}

int groups_settle_labels(struct node *n, struct err *err)
{
	static const struct step step = {
		.name = "labels-taints-record",
		.doing = "updating the labels and taints of its groups",
		.action = "update the labels and taints of its groups",
		.check = check_record,
		.apply = apply_record,
	};

	return n->remote && (n->inv->managed.n || facts_own(&n->facts, "mark", NULL)) ?
		       run_step(n, &step, err) :
		       0;
}
