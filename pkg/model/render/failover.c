/* What 'failover' in hactl.yaml lays under the user's kubeadm file. */
#include <string.h>
#include <sys/param.h>

#include "kubeadm/args.h"
#include "kubeadm/migrate.h"
#include "render/completion.h"
#include "render/render.h"

#define API "apiServer.extraArgs"
#define MANAGER "controllerManager.extraArgs"
#define LEASE "nodeLeaseDurationSeconds"
#define USUAL_LEASE_S 40

/* A kubelet renews it after a quarter, so a node can miss four heartbeats. */
int render_lease_s(int node_timeout_s)
{
	return MIN(node_timeout_s * 3 / 4, USUAL_LEASE_S);
}

bool render_has_kubelet(const struct kubeadm_config *c)
{
	return kubeadm_kubelet_root(c);
}

/* Returns 0 if the file has none, which is also how the kubelet reads a 0. */
static long own_lease_s(const struct kubeadm_config *c)
{
	const struct yaml_node *n = yaml_find(kubeadm_kubelet_root(c), LEASE);

	return n && n->value ? strtol(n->value, NULL, 10) : 0;
}

static int set_lease(struct completion *c, int seconds)
{
	const struct yaml_node *root = kubeadm_kubelet_root(c->config);
	auto_free char *value = buf_text("%d", seconds),
		       *document = buf_text("apiVersion: kubelet.config.k8s.io/v1beta1\n"
					    "kind: KubeletConfiguration\n" LEASE ": %d\n",
					    seconds);
	auto_yaml_edit struct yaml_edit e = YAML_EDIT_INIT;
	struct kubeadm_config *next;

	if (!root)
		yaml_edit_append_document(&e, c->config->stream, document);
	else if (yaml_edit_set(&e, c->config->stream, root, LEASE,
			       &(struct yaml_new){ .raw = value }, c->err) < 0)
		return -1;
	next = kubeadm_edited(c->config, &e, c->err);
	if (!next)
		return -1;
	kubeadm_free(c->config);
	c->config = next;
	return 0;
}

int completion_fail_over(struct completion *c, const struct render_failover *f)
{
	auto_free char *grace = buf_text("%ds", f->node_timeout_s),
		       *toleration = buf_text("%d", f->evict_after_s);
	const struct {
		bool is_wanted;
		const char *list, *name, *value;
	} rows[] = {
		{ f->local_api, API, "endpoint-reconciler-type", "none" },
		{ f->evict_after_s, API, "default-not-ready-toleration-seconds", toleration },
		{ f->evict_after_s, API, "default-unreachable-toleration-seconds", toleration },
		{ f->node_timeout_s, MANAGER, "node-monitor-grace-period", grace },
		{ f->node_timeout_s, MANAGER, "node-monitor-period", "1s" },
	};

	for (size_t i = 0; i < countof(rows); i++)
		if (rows[i].is_wanted &&
		    completion_argument(c, CLUSTER, rows[i].list, rows[i].name, rows[i].value) < 0)
			return -1;
	if (!f->node_timeout_s || own_lease_s(c->config))
		return 0;
	return set_lease(c, render_lease_s(f->node_timeout_s));
}

/* Returns NULL if the file does not have the option. */
static const char *own_option(const struct kubeadm_config *c, const char *list, const char *name)
{
	const struct kubeadm_doc *d = c ? kubeadm_doc(c, CLUSTER) : NULL;

	return d ? args_value(yaml_find(d->root, list), name) : NULL;
}

double render_own_grace_s(const struct kubeadm_config *c)
{
	const char *grace = own_option(c, MANAGER, "node-monitor-grace-period");
	long long ns;

	return grace && kubeadm_duration(grace, &ns) == 0 ? (double)ns / 1e9 : 0;
}

double render_heartbeat_s(const struct kubeadm_config *c, const struct render_failover *f)
{
	long usual_s = f->node_timeout_s ? render_lease_s(f->node_timeout_s) : USUAL_LEASE_S;

	return (double)(own_lease_s(c) ?: usual_s) / 4;
}

int render_check_failover(const struct kubeadm_config *c, const struct render_failover *f,
			  struct err *err)
{
	const char *type = own_option(c, API, "endpoint-reconciler-type");
	double heartbeat_s = render_heartbeat_s(c, f),
	       grace_s = render_own_grace_s(c) ?: f->node_timeout_s;

	if (f->local_api && type && strcmp(type, "none") != 0)
		return err_set(
			err, ERR_CONFIG,
			"failover.localAPI cannot work with endpoint-reconciler-type '%.40s' "
			"in the kubeadm file; remove one of them",
			type);
	if (f->node_timeout_s && grace_s < 3 * heartbeat_s)
		return err_set(err, ERR_CONFIG,
			       "failover.nodeTimeout: a grace period of %g s is too short for a "
			       "heartbeat every %g s; remove %s from the kubeadm file",
			       grace_s, heartbeat_s,
			       grace_s < f->node_timeout_s ? "node-monitor-grace-period" : LEASE);
	return 0;
}
