/* Source: cmd/kubeadm of kubernetes/kubernetes. */
#include "kubeadm/releases_rules.h"

#include "kubeadm/table.h"

bool releases_is_known(const char *version)
{
	return releases_same_minor(version, version);
}

int releases_first_with_rule(enum releases_rule rule)
{
	static const int first[] = {
		[RELEASES_NEEDS_ENDPOINTS] = 35,
		[RELEASES_READS_HTTP_ENDPOINTS] = 35,
		[RELEASES_VALIDATES_UPGRADE] = 36,
		[RELEASES_REFUSES_COLONS] = 36,
	};

	return first[rule];
}

bool releases_has_rule(const char *version, enum releases_rule rule)
{
	return releases_is_known(version) &&
	       releases_minor(version) >= releases_first_with_rule(rule);
}

int releases_lacks_api(const char *version, enum kubeadm_api api)
{
	static const int gone[KUBEADM_NEWEST + 1] = {
		[KUBEADM_V1BETA1] = 22,
		[KUBEADM_V1BETA2] = 27,
		[KUBEADM_V1BETA3] = 37,
	};

	return releases_minor(version) >= gone[api] ? gone[api] : 0;
}

int releases_lacks_field(const char *version, const char *name)
{
	if (releases_has_later_field(version, name))
		return 0;
	if (releases_has_later_field("1.36", name))
		return 36;
	return releases_has_later_field("1.37", name) ? 37 : 0;
}

int releases_checked_as(const char *version)
{
	if (releases_predates_rules(version) || releases_minor(version) > KUBEADM_CHECKED_MINOR)
		return KUBEADM_CHECKED_MINOR;
	return releases_minor(version);
}
