/* What differs between releases when a node fails. */
#include "kubeadm/releases.h"

bool releases_prefers_same_node(const char *version)
{
	return releases_minor(releases_without_label(version)) >= 34;
}

int releases_node_grace_s(const char *version)
{
	return releases_minor(releases_without_label(version)) >= 32 ? 50 : 40;
}

bool releases_has_slices(const char *version)
{
	return releases_minor(releases_without_label(version)) >= 21;
}

bool releases_reloads_serving_cert(const char *version)
{
	return releases_minor(releases_without_label(version)) >= 32;
}

bool releases_has_config_dir(const char *version)
{
	return releases_minor(releases_without_label(version)) >= 30;
}
