#include <string.h>

#include "kubeadm/addons.h"
#include "kubeadm/config.h"
#include "kubeadm/releases.h"

static const struct yaml_node *find(const struct kubeadm_config *c, const char *path)
{
	const struct kubeadm_doc *d = c ? kubeadm_doc(c, CLUSTER) : NULL;

	return d ? yaml_find(d->root, path) : NULL;
}

/* Returns "" if it is not set. */
static const char *text_at(const struct kubeadm_config *c, const char *path)
{
	const struct yaml_node *n = find(c, path);

	return n && n->value ? n->value : "";
}

bool kubeadm_disables(const struct kubeadm_config *c, const char *addon)
{
	auto_free char *path = buf_text("%s.disabled", addon);
	const struct yaml_node *n = find(c, path);
	bool disabled;

	return n && yaml_bool(n, &disabled) == 0 && disabled;
}

bool kubeadm_skips(const struct kubeadm_config *c, const char *addon)
{
	const char *phase = strcmp(addon, "dns") ? "addon/kube-proxy" : "addon/coredns";
	const struct kubeadm_doc *d = c ? kubeadm_doc(c, INIT) : NULL;
	const struct yaml_node *phases = d ? yaml_find(d->root, "skipPhases") : NULL;

	for (const struct yaml_node *n = phases ? phases->child : NULL; n; n = n->next)
		if (n->value && (!strcmp(n->value, "addon") || !strcmp(n->value, phase)))
			return true;
	return false;
}

bool kubeadm_omits(const struct kubeadm_config *c, const char *addon)
{
	return kubeadm_disables(c, addon) || kubeadm_skips(c, addon);
}

/* Returns NULL if the image is not the repository's CoreDNS, which has had two names. */
static const char *tag_in(const char *repository, const char *image)
{
	static const char *const names[] = { "/coredns:", "/coredns/coredns:" };
	size_t len = strlen(repository);

	if (strncmp(image, repository, len) != 0)
		return NULL;
	for (size_t i = 0; i < countof(names); i++)
		if (!strncmp(image + len, names[i], strlen(names[i])))
			return image + len + strlen(names[i]);
	return NULL;
}

bool kubeadm_writes_dns_image(const struct kubeadm_config *c, const char *version,
			      const char *image)
{
	const char *const repositories[] = { "registry.k8s.io", "k8s.gcr.io",
					     text_at(c, "imageRepository"),
					     text_at(c, "dns.imageRepository") };

	for (size_t i = 0; i < countof(repositories); i++) {
		const char *tag = tag_in(repositories[i], image);

		if (tag &&
		    (!strcmp(tag, text_at(c, "dns.imageTag")) || releases_has_dns(version, tag)))
			return true;
	}
	return false;
}
