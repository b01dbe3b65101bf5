/* What kubeadm would undo when it upgrades CoreDNS and kube-proxy. */
#include "kubeadm/addons.h"
#include "kube/dns.h"
#include "kubeadm/releases.h"
#include "preflight/proxy.h"
#include "steps/kubeadm.h"
#include "upgrade/upgrade.h"

struct addon {
	const char *name; /* of its workload and of its ConfigMap */
	const char *kind, *resource;
	const char *key;   /* in the ConfigMap */
	const char *field; /* of the ClusterConfiguration */
};

static const struct addon dns = { "coredns", "Deployment", "deployments", "Corefile", "dns" };
static const struct addon proxy = { "kube-proxy", "DaemonSet", "daemonsets", "config.conf",
				    "proxy" };

static bool is_disabled(const struct run *r, const struct addon *a)
{
	return releases_disables_addons(r->opt.upgrade.version) &&
	       kubeadm_disables(r->now->documents, a->field);
}

static void tell_return(struct run *r, const struct addon *a, const char *fix)
{
	PROBLEM(&r->all, "addon-removed",
		"kube-system has no %s %s, and kubeadm would create it\n"
		"to keep it out, %s; to get it back, run 'kubeadm init phase addon %s' with the "
		"cluster's configuration",
		a->kind, a->name, fix, a->name);
}

static int check_removed(struct run *r, const struct addon *a, struct err *err)
{
	auto_buf struct buf text = BUF_INIT;
	auto_free char *fix = NULL;
	int has_map;

	if (releases_disables_addons(r->opt.upgrade.version)) {
		fix = buf_text("set '%s: {disabled: true}' in the ConfigMap kubeadm-config",
			       a->field);
		tell_return(r, a, fix);
		return 0;
	}
	has_map = kube_config_map(r->now->api, a->name, a->key, &text, err);
	fix = buf_text("run 'kubectl -n kube-system delete configmap %s'", a->name);
	if (has_map > 0)
		tell_return(r, a, fix);
	return has_map < 0 ? -1 : 0;
}

/* Returns 1 if kubeadm will replace a workload, and appends its image. */
static int check_addon(struct run *r, const struct addon *a, struct buf *image, struct err *err)
{
	int exists;

	if (is_disabled(r, a))
		return 0;
	exists = kube_addon_image(r->now->api, a->resource, a->name, image, err);
	return exists ? exists : check_removed(r, a, err);
}

static bool is_own_image(const struct run *r, const struct buf *image, bool was_set)
{
	struct kubeadm_facts cluster;

	kubeadm_facts(r->now->documents, &cluster);
	const char *newest = upgrade_has_begun(r) ? r->opt.upgrade.version :
						    cluster.kubernetes_version;

	return image->len && !kubeadm_writes_dns_image(r->now->documents,
						       was_set ? nullptr : newest, buf_str(image));
}

/* Of its Deployment, kubeadm keeps only the number of replicas. */
static int check_dns_edits(struct run *r, const struct buf *image, struct err *err)
{
	auto_strs struct strs edits = STRS_INIT;
	auto_free char *list = NULL;
	int rc = kube_dns_image_was_set(r->now->api, err);
	bool own_image = is_own_image(r, image, rc > 0);

	if (rc < 0)
		return -1;
	if (own_image)
		strs_printf(&edits, "image: %.200s", buf_str(image));
	rc = kube_dns_edits(r->now->api, &edits, err);
	list = strs_join(&edits, ", ");
	if (edits.n &&
	    (r->opt.upgrade.discard_edits || (r->kubeadm.patches_dir && *steps_patches(&r->all))))
		run_warn(&r->all, "the Deployment coredns loses %s, unless a patch sets it", list);
	else if (edits.n)
		PROBLEM(&r->all, "dns-edited",
			"kubeadm replaces the Deployment coredns in kube-system, which was edited: "
			"%s\n"
			"use --discard-edits, and set it again after the upgrade%s",
			list,
			own_image ? " (dns.imageRepository and dns.imageTag in the ConfigMap "
				    "kubeadm-config keep an image)" :
				    "");
	return rc;
}

static int check_proxy(struct run *r, struct err *err)
{
	auto_buf struct buf image = BUF_INIT;
	int rc = check_addon(r, &proxy, &image, err);

	if (rc <= 0)
		return rc;
	rc = preflight_has_local_proxy(r, err);
	if (rc > 0)
		run_warn(&r->all,
			 "kubeadm moves kube-proxy from localhost to %s; unless that is highly "
			 "available, set the server in the ConfigMap kube-proxy again after the "
			 "upgrade",
			 inventory_inside(r->inv).text);
	return rc;
}

int upgrade_check_addons(struct run *r, struct err *err)
{
	auto_buf struct buf image = BUF_INIT;
	int replaces = check_addon(r, &dns, &image, err);

	if (replaces < 0 || check_proxy(r, err) < 0)
		return -1;
	return replaces ? check_dns_edits(r, &image, err) : 0;
}
