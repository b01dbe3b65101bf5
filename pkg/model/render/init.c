/* Writes the file for `kubeadm init`. */
#include "render/render.h"

#include <string.h>

#include "kubeadm/places.h"
#include "render/completion.h"
#include "yaml/json.h"

static int check(const struct kubeadm_config *user, const struct render_init *in,
		 const struct completion_node *n, struct err *err)
{
	if (in->is_imagined)
		return 0;
	if (completion_check_endpoint(user, CLUSTER, "controlPlaneEndpoint", in->endpoint,
				      in->outside, err) < 0 ||
	    completion_check(user, CLUSTER, "networking.podSubnet", in->pod_subnet,
			     "podSubnet in hactl.yaml", same_name, err) < 0 ||
	    completion_check(user, CLUSTER, "networking.serviceSubnet", in->service_subnet,
			     "serviceSubnet in hactl.yaml", same_name, err) < 0)
		return -1;
	return completion_check_node(user, n, err);
}

/* Replaces a label such as stable-1 in the user's document, and a version that hactl.yaml
 * overrides. */
static int set_version(struct completion *c, const char *version)
{
	const struct kubeadm_doc *d = kubeadm_doc(c->config, CLUSTER);
	const struct yaml_node *n = d ? yaml_get(d->root, "kubernetesVersion") : NULL;

	if (n && n->value && version &&
	    (same_version(n->value, "label") || !same_version(n->value, version)))
		return completion_set(c, CLUSTER, "kubernetesVersion", version);
	return completion_default(c, CLUSTER, "kubernetesVersion", version);
}

/* An etcd member that was cut off returns with a higher term, which forces an election. With
 * pre-vote, it first asks the others whether it could win. etcd 3.5 does this by default, 3.4 has
 * an option for it, and older versions cannot do it. */
static int set_pre_vote(struct completion *c)
{
	const struct kubeadm_doc *d = kubeadm_doc(c->config, CLUSTER);
	const struct yaml_node *root = d ? d->root : NULL;

	if (strcmp(c->release->etcd, "3.4") ||
	    (root && (yaml_find(root, "etcd.external") || yaml_find(root, "etcd.local.imageTag"))))
		return 0;
	return completion_argument(c, CLUSTER, "etcd.local.extraArgs", "pre-vote", "true");
}

/* A server that shuts down answers for 3 s, while /readyz already fails: the VIP leaves before
 * clients notice. The check asks twice a second. Then it ends its watches; otherwise it would wait
 * for them until the kubelet kills it, after 30 s. */
static int set_shutdown(struct completion *c)
{
	if (completion_argument(c, CLUSTER, "apiServer.extraArgs", "shutdown-delay-duration",
				"3s") < 0)
		return -1;
	return c->release->ends_watches ?
		       completion_argument(c, CLUSTER, "apiServer.extraArgs",
					   "shutdown-watch-termination-grace-period", "5s") :
		       0;
}

/* Since 1.34.9, the first API server must start within this time, by default one minute. */
static int set_api_timeout(struct completion *c)
{
	if (c->api < KUBEADM_V1BETA4)
		return 0;
	return completion_default(c, INIT, "timeouts.kubernetesAPICall", "4m0s");
}

static bool shares_collections(const struct yaml_node *n)
{
	if (n->alias)
		return n->type != YAML_SCALAR;
	for (const struct yaml_node *item = n->child; item; item = item->next)
		if (shares_collections(item))
			return true;
	return false;
}

/* An option that is added below an anchor would reach other components, which may not know it. */
static int expand_aliases(struct completion *c)
{
	const struct kubeadm_doc *d = kubeadm_doc(c->config, CLUSTER);
	auto_yaml_edit struct yaml_edit e = YAML_EDIT_INIT;
	auto_wipe struct buf text = BUF_INIT;
	struct kubeadm_config *next;

	if (!d || !shares_collections(d->root))
		return 0;
	auto_json json_t *values = yaml_to_json(d->root);

	buf_puts(&text, "\n");
	yaml_from_json(values, &text);
	yaml_edit_splice(&e, d->root->start, d->root->end, buf_str(&text));
	next = kubeadm_edited(c->config, &e, c->err);
	if (!next)
		return -1;
	kubeadm_free(c->config);
	c->config = next;
	return 0;
}

static int complete(struct completion *c, const struct render_init *in,
		    const struct completion_node *n)
{
	/* kubeadm derives the API's certificate and the address of DNS from the field alone */
	auto_free char *option = strs_copy(
		kubeadm_in_effect(c->config, KUBEADM_SERVICE_SUBNET).text ?: "");
	const char *services = in->service_subnet ?: *option ? option : NULL;

	if (expand_aliases(c) < 0 || completion_node(c, n) < 0 ||
	    completion_default(c, CLUSTER, "clusterName", in->cluster_name) < 0 ||
	    completion_default(c, CLUSTER, "networking.podSubnet", in->pod_subnet) < 0 ||
	    completion_default(c, CLUSTER, "networking.serviceSubnet", services) < 0 ||
	    (in->is_imagined ?
		     completion_set(c, CLUSTER, "kubernetesVersion", in->kubernetes_version) :
		     set_version(c, in->kubernetes_version)) < 0 ||
	    completion_set(c, CLUSTER, "controlPlaneEndpoint", in->endpoint) < 0)
		return -1;
	if (completion_drop_public_tokens(c) < 0 || (in->creates && set_api_timeout(c) < 0))
		return -1;
	if (in->certificates_dir &&
	    completion_set(c, CLUSTER, "certificatesDir", in->certificates_dir) < 0)
		return -1;
	if (completion_add(c, CLUSTER, "apiServer.certSANs", in->cert_sans) < 0 ||
	    set_shutdown(c) < 0 || completion_secure(c, in->security, in->pki_dir) < 0 ||
	    completion_fail_over(c, &in->failover) < 0)
		return -1;
	/* "existing" if the document was copied from a cluster: see render_keep_etcd */
	if (set_pre_vote(c) < 0 || completion_change_argument(c, CLUSTER, "etcd.local.extraArgs",
							      "initial-cluster-state", "new") < 0)
		return -1;
	if (in->has_etcd_machines && completion_use_machines(c, in->pki_dir) < 0)
		return -1;
	return completion_keep(c, 1u << INIT | 1u << CLUSTER, true);
}

int render_init(const struct kubeadm_config *user, const struct render_init *in, struct buf *out,
		struct err *err)
{
	const struct completion_node n = {
		.kind = INIT,
		.endpoint_path = "localAPIEndpoint",
		.name = in->node_name,
		.address = in->advertise_address,
		.node_ip = in->node_ip,
		.cri_socket = in->cri_socket,
		.ignore_preflight_errors = in->ignore_preflight_errors,
		.untainted = in->schedulable,
		.own = in->own,
	};
	struct completion c;
	int rc;

	if (check(user, in, &n, err) < 0 || completion_start(&c, user, in->kubeadm, err) < 0)
		return -1;
	rc = complete(&c, in, &n);
	if (rc == 0)
		rc = completion_finish(&c, out);
	kubeadm_free(c.config);
	return rc;
}

int render_keep_etcd(const struct buf *cluster, struct buf *out, struct err *err)
{
	struct completion c = {
		.config = kubeadm_load("kubeadm-config", buf_str(cluster), cluster->len, err),
		.err = err,
	};
	const struct kubeadm_doc *d = c.config ? kubeadm_doc(c.config, CLUSTER) : NULL;
	int rc = c.config ? 0 : -1;

	if (d && !yaml_find(d->root, "etcd.external")) {
		c.api = d->api;
		rc = completion_change_argument(&c, CLUSTER, "etcd.local.extraArgs",
						"initial-cluster-state", "existing");
		if (rc == 0)
			rc = completion_argument(&c, CLUSTER, "etcd.local.extraArgs",
						 "initial-cluster-state", "existing");
	}
	if (rc == 0)
		rc = completion_finish(&c, out);
	kubeadm_free(c.config);
	return rc < 0 ? -1 : out->len != cluster->len;
}

int render_version(const struct kubeadm_config *cluster, const char *version, struct buf *out,
		   struct err *err)
{
	struct completion c;
	int rc;

	if (completion_start(&c, cluster, version, err) < 0)
		return -1;
	rc = completion_set(&c, CLUSTER, "kubernetesVersion", version);
	if (rc == 0) /* a conversion moves some fields to an InitConfiguration */
		rc = completion_keep(&c, 1u << CLUSTER, false);
	if (rc == 0)
		rc = completion_finish(&c, out);
	kubeadm_free(c.config);
	return rc;
}
