#include "plane/edits.h"

#include <string.h>

bool plane_is_edit(const json_t *runs, const json_t *expected, const char *key)
{
	if (plane_agree(runs, expected, key) || plane_is(key, PLANE_VARIES))
		return false;
	return plane_value(runs, key) || !plane_is_added(expected, key);
}

void plane_list_edits(const json_t *runs, const json_t *expected, struct strs *keys)
{
	const char *key;

	PLANE_EACH(key, runs)
		if (plane_is_edit(runs, expected, key))
			strs_add(keys, key);
	PLANE_EACH(key, expected)
		if (!json_object_get(runs, key) && plane_is_edit(runs, expected, key))
			strs_add(keys, key);
}

/* See kubeadm's phases/controlplane/manifests.go and phases/etcd/local.go. */
static const char *const by_kubeadm[PLANE_PARTS] = {
	[PLANE_ETCD] = "@(@(name|?(peer-)@(client-cert-auth|@(trusted-ca|cert|key)-file)|"
		       "initial-@(advertise-peer-urls|cluster)|"
		       "?(experimental-)@(initial-corrupt-check|watch-progress-notify-interval))=*|"
		       "@(advertise|listen)-@(client|peer)-urls=!(*,*,*)|snapshot-count=10000|"
		       "listen-metrics-urls=http://@(127.0.0.1|?::1?):2381|"
		       "feature-gates=InitialCorruptCheck=true)",
	[PLANE_API] =
		"@(@(advertise-address|allow-privileged|client-ca-file|enable-bootstrap-token-auth|"
		"etcd-@(cafile|certfile|keyfile|servers)|insecure-port|kubelet-client-*|"
		"kubelet-preferred-address-types|proxy-client-*|requestheader-*|secure-port|"
		"service-account-@(key-file|signing-key-file)|service-cluster-ip-range|"
		"tls-@(cert|private-key)-file)=*|authorization-mode=Node,RBAC|"
		"enable-admission-plugins=NodeRestriction|feature-gates=IPv6DualStack=*|"
		"service-account-issuer=https://kubernetes.default.svc.*)",
	[PLANE_MANAGER] =
		"@(@(address|allocate-node-cidrs|*kubeconfig|*client-ca-file|cluster-cidr|"
		"cluster-name|cluster-signing-@(cert|key)-file|leader-elect|node-cidr-mask-size|"
		"port|"
		"root-ca-file|service-account-private-key-file|service-cluster-ip-range|"
		"use-service-account-credentials)=*|bind-address=127.0.0.1|"
		"controllers=\\*,bootstrapsigner,tokencleaner|feature-gates=IPv6DualStack=*)",
	[PLANE_SCHEDULER] = "@(@(address|*kubeconfig|leader-elect|port)=*|bind-address=127.0.0.1|"
			    "feature-gates=IPv6DualStack=*)",
};

bool plane_is_kubeadms(enum plane_part part, const char *option)
{
	return plane_matches(option, by_kubeadm[part]);
}

/* See kubeadm's util/staticpod/utils.go. */
static const char fields_by_kubeadm[] =
	"@(extraVolumes/@(etcd-data|etcd-certs|k8s-certs|kubeconfig|flexvolume-dir)=*|"
	"container/@(@(name|image|command|ports)=*|imagePullPolicy=IfNotPresent|"
	"resources/requests/@(cpu=@(100|200|250)m|@(memory|ephemeral-storage)=100Mi)|"
	"*Probe/@(@(httpGet|exec)/*|initialDelaySeconds=1[05]|periodSeconds=1?(0)|"
	"timeoutSeconds=15))|"
	"pod/@(@(apiVersion|kind|status)=*|"
	"metadata/@(name|namespace|labels/@(component|tier))=*|"
	"spec/@(hostNetwork=true|priority=2000001000|priorityClassName=system-*-critical|"
	"securityContext/seccompProfile/type=RuntimeDefault)))";

bool plane_is_kubeadms_field(enum plane_part part, const json_t *runs, const char *key)
{
	auto_free char *value = plane_show_value(runs, key),
		       *field = buf_text("%s=%s", key + strlen(plane_prefix(part)), value ?: "");
	const char *name;

	if (!plane_matches(key, "*/pod/metadata/annotations"))
		return plane_matches(field, fields_by_kubeadm);
	PLANE_EACH(name, json_object_get(runs, key))
		if (!plane_matches(name, "@(kubeadm|scheduler.alpha).kubernetes.io/*"))
			return false;
	return true;
}
