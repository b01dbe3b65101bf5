/* Kubelets that do not take all their settings from kubeadm's file. */
#include <ctype.h>
#include <string.h>

#include "settings/parts.h"

/* The file never was a copy of the ConfigMap, so all that only it has stays. */
void settings_judge_own_file(const struct node *n, const char *key)
{
	const struct settings *s = n->run->settings;
	struct settings_node *own = settings_of(n);
	bool is_named = json_object_get(s->read.wanted, key),
	     changes = !plane_agree(own->old, own->new, key) || strs_has(&s->pending, key);

	if (!strcmp(key, "kubelet/apiVersion"))
		return;
	if (changes || (is_named && !plane_why_fixed(key)))
		strs_add(&own->lags, key);
	else if (is_named || !plane_is_default(own->new, key) ||
		 !strcmp(key, "kubelet/cgroupDriver"))
		strs_add(&own->edits, key);
}

/* max-pods has the name of maxPods, and kube-reserved that of kubeReserved/cpu. */
static bool has_name_of(const char *option, const char *field)
{
	for (; *option; option++)
		if (*option != '-' && *option != tolower((unsigned char)*field++))
			return false;
	return !*field || *field == '/';
}

static bool overrides(const char *option, const char *field)
{
	static const char *const renamed[][2] = {
		{ "anonymous-auth", "authentication/anonymous/enabled" },
		{ "authentication-token-webhook", "authentication/webhook/enabled" },
		{ "authorization-mode", "authorization/mode" },
		{ "client-ca-file", "authentication/x509/clientCAFile" },
		{ "event-qps", "eventRecordQPS" },
		{ "image-gc-high-threshold", "imageGCHighThresholdPercent" },
		{ "image-gc-low-threshold", "imageGCLowThresholdPercent" },
		{ "logging-format", "logging/format" },
		{ "pod-manifest-path", "staticPodPath" },
		{ "pod-max-pids", "podPidsLimit" },
		{ "registry-qps", "registryPullQPS" },
		{ "reserved-cpus", "reservedSystemCPUs" },
		{ "rotate-server-certificates", "serverTLSBootstrap" },
		{ "v", "logging/verbosity" },
	};

	for (size_t i = 0; i < countof(renamed); i++)
		if (!strcmp(option, renamed[i][0]))
			return !strcmp(field, renamed[i][1]);
	/* the kubelet merges the gates of both */
	return strcmp(option, "feature-gates") != 0 && has_name_of(option, field);
}

char *settings_find_override(const struct node *n, const char *key)
{
	if (plane_doc_of(key) != PLANE_KUBELET && !plane_matches(key, SETTINGS_OWN "*"))
		return NULL;
	auto_free char *options = strs_copy(n->facts.kubelet_options), *path = plane_show_key(key);

	for (char *rest = options, *option; (option = strsep(&rest, " "));)
		if (overrides(option, key + strcspn(key, "/:") + 1))
			return buf_text("the kubelet's option --%s overrides %s", option, path);
	return NULL;
}
