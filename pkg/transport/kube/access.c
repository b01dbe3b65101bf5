#include "kube/access.h"

#include <string.h>

#include "kube/client.h"

#define RBAC "rbac.authorization.k8s.io"

/* Frees spec. */
static int review_access(struct kube *k, json_t *spec, struct err *err)
{
	auto_json json_t *review = json_pack("{s:s, s:s, s:o}", "apiVersion",
					     "authorization.k8s.io/v1", "kind",
					     "SubjectAccessReview", "spec", spec);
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

int kube_may_call_kubelets(struct kube *k, const char *user, struct err *err)
{
	return review_access(k,
			     json_pack("{s:s, s:[s], s:{s:s, s:s, s:s}}", "user", user, "groups",
				       "system:authenticated", "resourceAttributes", "verb", "get",
				       "resource", "nodes", "subresource", "proxy"),
			     err);
}

int kube_account_may(struct kube *k, const char *space, const char *account, const char *verb,
		     const char *resource, struct err *err)
{
	return review_access(k,
			     json_pack("{s:s+++, s:[s, s, s+], s:{s:s, s:s}}", "user",
				       "system:serviceaccount:", space, ":", account, "groups",
				       "system:authenticated", "system:serviceaccounts",
				       "system:serviceaccounts:", space, "resourceAttributes",
				       "verb", verb, "resource", resource),
			     err);
}

/* Frees the object. Succeeds if it exists. */
static int create(struct kube *k, const char *path, json_t *object, struct err *err)
{
	auto_free char *body = MUST(json_dumps(object, JSON_COMPACT));
	const struct kube_request q = {
		.method = "POST", .path = path, .body = body, .len = strlen(body)
	};
	auto_answer struct kube_answer a = { 0 };
	int tries;

	json_decref(object);
	if (kube_send_patiently(k, &q, &a, &tries, err) < 0)
		return -1;
	return a.status == 201 || a.status == 409 ? 0 : kube_refused(k, &q, &a, err);
}

/* Frees the subject. */
static int bind_role(struct kube *k, const char *name, const char *role, json_t *subject,
		     struct err *err)
{
	return create(k, "/apis/" RBAC "/v1/clusterrolebindings",
		      json_pack("{s:s, s:s, s:{s:s}, s:{s:s, s:s, s:s}, s:[o]}", "apiVersion",
				RBAC "/v1", "kind", "ClusterRoleBinding", "metadata", "name", name,
				"roleRef", "apiGroup", RBAC, "kind", "ClusterRole", "name", role,
				"subjects", subject),
		      err);
}

int kube_allow_kubelet_client(struct kube *k, struct err *err)
{
	return bind_role(k, "kubeadm:apiserver-kubelet-client", "system:kubelet-api-admin",
			 json_pack("{s:s, s:s, s:s}", "apiGroup", RBAC, "kind", "User", "name",
				   KUBE_KUBELET_CLIENT),
			 err);
}

int kube_allow_account(struct kube *k, const char *account, const char *binding, const char *role,
		       struct err *err)
{
	if (create(k, "/api/v1/namespaces/kube-system/serviceaccounts",
		   json_pack("{s:{s:s}}", "metadata", "name", account), err) < 0)
		return -1;
	return bind_role(k, binding, role,
			 json_pack("{s:s, s:s, s:s}", "kind", "ServiceAccount", "namespace",
				   "kube-system", "name", account),
			 err);
}
