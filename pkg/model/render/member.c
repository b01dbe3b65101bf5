/* Writes kubeadm's file for an etcd machine, and points a control plane at such machines. */
#include <string.h>

#include "kubeadm/given.h"
#include "plane/plane.h"
#include "render/completion.h"
#include "yaml/json.h"

#define ARGUMENTS "etcd.local.extraArgs"

int completion_use_machines(struct completion *c, const char *pki_dir)
{
	auto_free char *ca = buf_text("%s/etcd/ca.crt", pki_dir),
		       *cert = buf_text("%s/apiserver-etcd-client.crt", pki_dir),
		       *key = buf_text("%s/apiserver-etcd-client.key", pki_dir);

	if (completion_unset(c, CLUSTER, "etcd") < 0 ||
	    completion_set(c, CLUSTER, "etcd.external.caFile", ca) < 0 ||
	    completion_set(c, CLUSTER, "etcd.external.certFile", cert) < 0 ||
	    completion_set(c, CLUSTER, "etcd.external.keyFile", key) < 0)
		return -1;
	return completion_add(c, CLUSTER, "etcd.external.endpoints",
			      (const char *const[]){ PLANE_ETCD_PROXY_URL, nullptr });
}

static int force(struct completion *c, const char *name, const char *value)
{
	if (completion_change_argument(c, CLUSTER, ARGUMENTS, name, value) < 0)
		return -1;
	return completion_argument(c, CLUSTER, ARGUMENTS, name, value);
}

/* The rest would only be outdated at the next upgrade. */
static int keep_etcd(struct completion *c)
{
	static const char *const rest[] = { "apiServer", "controllerManager", "scheduler",
					    "featureGates" };

	for (size_t i = 0; i < countof(rest); i++)
		if (completion_unset(c, CLUSTER, rest[i]) < 0)
			return -1;
	return completion_keep(c, 1u << CLUSTER, false);
}

/* A member has the key of etcd's CA, so shorter certificates would protect nothing. */
static int complete(struct completion *c, const struct render_member *in)
{
	const struct completion_node n = { .kind = INIT,
					   .endpoint_path = "localAPIEndpoint",
					   .name = in->name,
					   .address = in->address,
					   .cri_socket = in->cri_socket };
	auto_free char *checks = buf_text(strchr(in->address, ':') ?
						  "http://127.0.0.1:%1$d,http://[%2$s]:%1$d" :
						  "http://127.0.0.1:%1$d,http://%2$s:%1$d",
					  PLANE_ETCD_HEALTH_PORT, in->address);

	if (completion_set(c, CLUSTER, "kubernetesVersion", in->version ?: in->kubeadm) < 0 ||
	    keep_etcd(c) < 0 || completion_node(c, &n) < 0 ||
	    completion_set(c, CLUSTER, "certificateValidityPeriod", "876000h") < 0 ||
	    completion_default(c, CLUSTER, "caCertificateValidityPeriod", "87600h") < 0 ||
	    force(c, "listen-metrics-urls", checks) < 0)
		return -1;
	if (in->peers && force(c, "initial-cluster", in->peers) < 0)
		return -1;
	return force(c, "initial-cluster-state", in->peers ? "existing" : "new");
}

/* It has no API to ask, so it serves nothing. It starts only if its file of CAs exists. */
static void add_kubelet(const struct kubeadm_config *user, const char *pki_dir, struct buf *out)
{
	auto_json json_t *kubelet = kubeadm_read_kubelet(user) ?: json_object();

	json_object_update_new(kubelet,
			       json_pack("{s:s, s:s, s:b, s:b, s:i, s:{s:s}, s:{s:{s:b}, s:{s:o}}}",
					 "apiVersion", "kubelet.config.k8s.io/v1beta1", "kind",
					 "KubeletConfiguration", "enableServer", false,
					 "serverTLSBootstrap", false, "readOnlyPort", 0,
					 "authorization", "mode", "AlwaysAllow", "authentication",
					 "webhook", "enabled", false, "x509", "clientCAFile",
					 json_sprintf("%s/etcd/ca.crt", pki_dir)));
	buf_puts(out, "---\n");
	yaml_from_json(kubelet, out);
}

int render_member(const struct kubeadm_config *user, const struct render_member *in,
		  struct buf *out, struct err *err)
{
	struct completion c;

	if (completion_start(&c, user, in->kubeadm, err) < 0)
		return -1;
	int rc = complete(&c, in) < 0 ? -1 : completion_finish(&c, out);

	kubeadm_free(c.config);
	add_kubelet(in->kubelet, in->pki_dir, out);
	return rc;
}
