#include "kube/enforcer.h"

#include <string.h>

#include "base/pattern.h"

#define POLICIES "/apis/networking.k8s.io/v1/networkpolicies?limit=200"
#define ENFORCERS \
	"*@(kube-network-policies|network-policy|calico|cilium|kube-router|antrea|weave-npc|" \
	"kube-ovn|ovn-kube|azure-npm)*"
#define NAMES_MAX 10

bool kube_is_controller(const json_t *set)
{
	return !strcmp(json_find_text(set, "metadata.namespace"), "kube-system") &&
	       !strcmp(json_find_text(set, "metadata.name"), KUBE_CONTROLLER);
}

static bool runs(const json_t *set, const char *images)
{
	const json_t *pod = json_find(set, "spec.template.spec"), *container;

	JSON_EACH(container, json_find(pod, "containers"))
		if (pattern_matches(images, kube_text(container, "image"), 0))
			return json_is_true(json_find(pod, "hostNetwork"));
	return false;
}

bool kube_is_enforcer(const json_t *set)
{
	return !kube_is_controller(set) && runs(set, ENFORCERS);
}

bool kube_ignores_policies(const json_t *set)
{
	return runs(set, "*flannel*") && !runs(set, ENFORCERS);
}

struct names {
	struct buf *out;
	int count;
};

static int add_name(void *ctx, const json_t *policy, struct err *)
{
	struct names *names = ctx;

	if (!json_find(policy, "metadata.labels." KUBE_TEST_LABEL) && names->count++ < NAMES_MAX)
		buf_printf(names->out, "%s%.63s/%.253s", names->count > 1 ? ", " : "",
			   json_find_text(policy, "metadata.namespace"),
			   json_find_text(policy, "metadata.name"));
	return 0;
}

int kube_name_policies(struct kube *k, struct buf *out, struct err *err)
{
	struct names names = { .out = out };

	if (kube_each(k, POLICIES, add_name, &names, err) < 0)
		return -1;
	if (names.count > NAMES_MAX)
		buf_printf(out, " and %d more", names.count - NAMES_MAX);
	return 0;
}
