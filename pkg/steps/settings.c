/*
 * Reports settings from hactl.yaml and the kubeadm file that an existing cluster does not have.
 * hactl passes them to kubeadm when it creates the cluster, and never changes them later.
 */
#define _GNU_SOURCE
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "kubeadm/releases.h"
#include "steps/kubeadm.h"
#include "steps/steps.h"

static const struct document {
	const char *kind, *map, *key; /* where the cluster keeps it */
	const char *advice;
} documents[] = {
	{ "ClusterConfiguration", "kubeadm-config", "ClusterConfiguration",
	  "kubeadm applies it only when it creates or upgrades a control plane" },
	{ "KubeletConfiguration", "kubelet-config", "kubelet",
	  "the kubelets read it from the ConfigMap kubelet-config and from "
	  "/var/lib/kubelet/config.yaml" },
	{ "KubeProxyConfiguration", "kube-proxy", "config.conf",
	  "kube-proxy reads it from the ConfigMap kube-proxy" },
};

/* Returns why the cluster does not get the setting, or how to change it. upgrade is the advice for
 * another version. */
static const char *advice_for(const struct document *d, const char *difference, const char *upgrade)
{
	static const char *const fixed[] = { "networking.", "clusterName", "certificatesDir",
					     "etcd." };

	if (!strncmp(difference, "kubernetesVersion", 17))
		return upgrade;
	for (size_t i = 0; i < sizeof(fixed) / sizeof(*fixed); i++)
		if (d == documents && !strncmp(difference, fixed[i], strlen(fixed[i])))
			return "it cannot change after the cluster was created";
	return d->advice;
}

static int read_map(struct run *run, const struct document *d, const char *version, struct buf *out,
		    struct err *err)
{
	int rc;

	pthread_mutex_lock(&run->lock);
	rc = strcmp(d->key, "kubelet") ? kube_config_map(run->now->api, d->map, d->key, out, err) :
					 cluster_read_kubelets(run, version, out, err);
	pthread_mutex_unlock(&run->lock);
	return rc;
}

static int compare(struct run *run, const struct document *d, const struct buf *wanted,
		   const char *version, const char *upgrade, struct err *err)
{
	auto_buf struct buf has = BUF_INIT;
	auto_strs struct strs differences = STRS_INIT;
	int rc = strstr(buf_str(wanted), d->kind) ? read_map(run, d, version, &has, err) : 0;

	if (rc > 0)
		rc = kubeadm_differ(wanted, &has, d->kind, &differences, err);
	for (size_t i = 0; i < differences.n; i++)
		run_warn(&run->all, "not applied: the cluster's %s; %s", differences.v[i],
			 advice_for(d, differences.v[i], upgrade));
	run->unapplied += (int)differences.n;
	return rc;
}

static char *copy(const char *s)
{
	char *c = strdup(s ? s : "");

	return c ? c : (abort(), NULL);
}

/* Sets *has to the cluster's version, and *wanted to the requested one, else also to the cluster's.
 * A newer kubeadm on a node requests nothing. */
static int find_versions(const struct run *run, const struct buf *cluster, char **has,
			 char **wanted, struct err *err)
{
	const char *asked = run->inv->kubernetes_version ? run->inv->kubernetes_version :
							   run->kubeadm.kubernetes_version;
	auto_kubeadm struct kubeadm_config *c = kubeadm_load("kubeadm-config", buf_str(cluster),
							     cluster->len, err);
	struct kubeadm_facts facts;

	if (!c)
		return -1;
	kubeadm_facts(c, &facts);
	*has = copy(facts.kubernetes_version);
	*wanted = copy(asked && isdigit((unsigned char)asked[*asked == 'v']) ? asked : *has);
	return 0;
}

/* Returns how to get from the cluster's version to another one. The caller frees it. */
static char *upgrade_advice(const char *has, const char *wanted)
{
	auto_err struct err why = ERR_INIT;
	char next[32] = "", *text;
	bool older = releases_next(has, wanted, next, &why) < 0;

	text = buf_text(older ? "use %s or newer" :
			strcmp(next, wanted) ?
				"upgrade to a release of %s first, with 'hactl upgrade'" :
				"run 'hactl upgrade %s'",
			older ? has : next);
	return text;
}

static int compare_all(struct run *run, struct err *err)
{
	auto_buf struct buf cluster = BUF_INIT;
	auto_wipe struct buf wanted = BUF_INIT;
	auto_free char *has = NULL, *version = NULL, *upgrade = NULL;
	int rc = read_map(run, documents, "", &cluster, err);

	if (rc <= 0)
		return rc < 0 ? -1 :
				err_set(err, ERR_FAILED,
					"the ConfigMap kubeadm-config does not exist");
	if (find_versions(run, &cluster, &has, &version, err) < 0 ||
	    steps_render_init(run, run->now->seed, version, &wanted, err) < 0)
		return -1;
	upgrade = upgrade_advice(has, version);
	for (size_t i = 0; i < sizeof(documents) / sizeof(*documents); i++)
		if (compare(run, &documents[i], &wanted, has, upgrade, err) < 0)
			return -1;
	return 0;
}

static int check_settings(struct node *all, struct err *err)
{
	auto_err struct err why = ERR_INIT;

	(void)err;
	if (compare_all(all->run, &why) < 0)
		run_warn(all, "cannot compare the cluster's settings with hactl.yaml: %s", why.msg);
	return 0;
}

int steps_settings(struct run *r, struct err *err)
{
	static const struct step step = {
		.name = "settings",
		.doing = "comparing the cluster's settings",
		.check = check_settings,
	};

	if (!r->now->api || !r->now->seed->listed)
		return 0;
	run_phase(r, "settings");
	return run_step(&r->all, &step, err);
}
