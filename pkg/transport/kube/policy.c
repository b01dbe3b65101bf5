#include "kube/policy.h"

#include <string.h>

static const struct kind {
	const char *name, *api, *resource;
	bool has_namespace;
} kinds[] = {
	{ KUBE_POLICY, "networking.k8s.io/v1", "networkpolicies", true },
	{ "AdminNetworkPolicy", "policy.networking.k8s.io/v1alpha1", "adminnetworkpolicies",
	  false },
	{ "BaselineAdminNetworkPolicy", "policy.networking.k8s.io/v1alpha1",
	  "baselineadminnetworkpolicies", false },
	{ "ClusterNetworkPolicy", "policy.networking.k8s.io/v1alpha2", "clusternetworkpolicies",
	  false },
	{ "Calico's NetworkPolicy", "crd.projectcalico.org/v1", "networkpolicies", true },
	{ "GlobalNetworkPolicy", "crd.projectcalico.org/v1", "globalnetworkpolicies", false },
	{ "Calico's NetworkPolicy", "projectcalico.org/v3", "networkpolicies", true },
	{ "GlobalNetworkPolicy", "projectcalico.org/v3", "globalnetworkpolicies", false },
	{ "CiliumNetworkPolicy", "cilium.io/v2", "ciliumnetworkpolicies", true },
	{ "CiliumClusterwideNetworkPolicy", "cilium.io/v2", "ciliumclusterwidenetworkpolicies",
	  false },
};

struct walk {
	const struct kind *kind;
	kube_policy_visit *visit;
	void *ctx;
};

static int pass_on(void *ctx, const json_t *policy, struct err *err)
{
	const struct walk *w = ctx;

	return w->visit(w->ctx, w->kind->name, policy, err);
}

/* projectcalico.org is either an aggregated API, which may be down and shows only what the earlier
 * group has, or it has definitions in the place of that group. */
static int is_stored(struct kube *k, const struct kind *kind, struct err *err)
{
	if (strncmp(kind->api, "projectcalico", 13) != 0)
		return 1;
	auto_json json_t *api = kube_get(
		k, "/apis/apiregistration.k8s.io/v1/apiservices/v3.projectcalico.org", err);

	return api ? !json_is_object(json_find(api, "spec.service")) : -1;
}

int kube_each_policy(struct kube *k, const char *space, kube_policy_visit *visit, void *ctx,
		     struct err *err)
{
	for (struct walk w = { kinds, visit, ctx }; w.kind < kinds + countof(kinds); w.kind++) {
		bool is_narrow = space && w.kind->has_namespace;
		auto_free char *path = buf_text("/apis/%s%s%s/%s?limit=200", w.kind->api,
						is_narrow ? "/namespaces/" : "",
						is_narrow ? space : "", w.kind->resource);
		int rc = is_stored(k, w.kind, err);

		if (rc < 0 || (rc && kube_each(k, path, pass_on, &w, err) < 0))
			return -1;
	}
	return 0;
}

char *kube_name_policy(const char *kind, const json_t *policy)
{
	const char *space = json_find_text(policy, "metadata.namespace");

	return buf_text("%s %.63s%s%.253s", kind, space, *space ? "/" : "",
			json_find_text(policy, "metadata.name"));
}

struct search {
	const char *key;
	struct kube_policies *found;
};

/* Judges only the labels that a NetworkPolicy demands, and takes any expression for a match. */
static bool may_select(const json_t *policy, const char *own)
{
	json_t *labels = json_find(policy, "spec.podSelector.matchLabels");

	return !own || !json_object_size(labels) || json_object_get(labels, own) ||
	       !strcmp(kube_text(labels, "k8s-app"), "kube-dns");
}

static bool limits_egress(const char *kind, const json_t *policy)
{
	const json_t *types = json_find(policy, "spec.policyTypes");

	return strcmp(kind, KUBE_POLICY) != 0 || json_array_size(types) != 1 ||
	       strcmp(json_string_value(json_array_get(types, 0)) ?: "", "Ingress") != 0;
}

static int keep_first(void *ctx, const char *kind, const json_t *policy, struct err *)
{
	const struct search *s = ctx;
	struct kube_policies *p = s->found;

	if (!may_select(policy, s->key))
		return 0;
	p->any = p->any ?: kube_name_policy(kind, policy);
	if (!p->egress && limits_egress(kind, policy))
		p->egress = kube_name_policy(kind, policy);
	if (!p->global && !json_find(policy, "metadata.namespace"))
		p->global = kube_name_policy(kind, policy);
	return 0;
}

int kube_find_system_policies(struct kube *k, const char *key, struct kube_policies *found,
			      struct err *err)
{
	int rc = kube_each_policy(k, "kube-system", keep_first, &(struct search){ key, found },
				  err);

	return found->egress ? err_clear(err), 0 : rc;
}

void kube_policies_release(struct kube_policies *p)
{
	free(p->any);
	free(p->egress);
	free(p->global);
	*p = (struct kube_policies){ 0 };
}
