#include "kube/access.h"

#include <string.h>

#include "kube/client.h"

#define RBAC "rbac.authorization.k8s.io"

int kube_may_call_kubelets(struct kube *k, const char *user, struct err *err)
{
	auto_json json_t *review = json_pack("{s:s, s:s, s:{s:s, s:[s], s:{s:s, s:s, s:s}}}",
					     "apiVersion", "authorization.k8s.io/v1", "kind",
					     "SubjectAccessReview", "spec", "user", user, "groups",
					     "system:authenticated", "resourceAttributes", "verb",
					     "get", "resource", "nodes", "subresource", "proxy");
	auto_free char *body = review ? json_dumps(review, JSON_COMPACT) : NULL;
	auto_answer struct kube_answer a = { 0 };

	if (!body)
		return err_set(err, ERR_REMOTE, "the user's name is not UTF-8");
	const struct kube_request q = {
		.method = "POST",
		.path = "/apis/authorization.k8s.io/v1/subjectaccessreviews?dryRun=All",
		.body = body,
		.len = strlen(body),
	};

	if (kube_request(k, &q, &a, err) < 0)
		return -1;
	if (a.status != 201)
		return kube_refused(k, &q, &a, err);
	auto_json json_t *answer = kube_parse(k, &q, &a, err);

	if (!answer)
		return -1;
	return json_is_true(json_object_get(json_object_get(answer, "status"), "allowed"));
}

int kube_allow_kubelet_client(struct kube *k, struct err *err)
{
	static const char body[] = "{\"apiVersion\":\"" RBAC
				   "/v1\",\"kind\":\"ClusterRoleBinding\","
				   "\"metadata\":{\"name\":\"kubeadm:apiserver-kubelet-client\"},"
				   "\"roleRef\":{\"apiGroup\":\"" RBAC
				   "\",\"kind\":\"ClusterRole\","
				   "\"name\":\"system:kubelet-api-admin\"},"
				   "\"subjects\":[{\"apiGroup\":\"" RBAC "\",\"kind\":\"User\","
				   "\"name\":\"" KUBE_KUBELET_CLIENT "\"}]}";
	const struct kube_request q = {
		.method = "POST",
		.path = "/apis/" RBAC "/v1/clusterrolebindings",
		.body = body,
		.len = sizeof(body) - 1,
	};
	auto_answer struct kube_answer a = { 0 };
	int tries;

	if (kube_send_patiently(k, &q, &a, &tries, err) < 0)
		return -1;
	return a.status == 201 || a.status == 409 ? 0 : kube_refused(k, &q, &a, err);
}
