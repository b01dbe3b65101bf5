#include "kubeadm/retarget.h"

#include <string.h>

#include "base/pattern.h"
#include "kubeadm/migrate.h"
#include "kubeadm/releases.h"

bool kubeadm_is_in(const struct kubeadm_config *c, enum kubeadm_api api)
{
	for (size_t i = 0; i < c->ndocs; i++)
		if (c->docs[i].api != api)
			return false;
	return true;
}

static bool stays(const char *has, const char *release)
{
	if (strlen(has) > 64 || !pattern_matches("@(?(v)1.[0-9]*|@(stable|latest)?(-1*))", has, 0))
		return true;
	if (releases_is_exact(release))
		return !strcmp(has + (*has == 'v'), release);
	return releases_same_minor(releases_without_label(has), release);
}

static bool is_later(const char *has, const char *release)
{
	has = releases_without_label(has);
	return is_any_of(*has, "v1") && releases_minor(has) > releases_minor(release);
}

int kubeadm_set_release(struct kubeadm_config **c, const char *release, struct buf *out,
			struct strs *notices, struct err *err)
{
	const struct kubeadm_doc *d = kubeadm_doc(*c, CLUSTER);
	const struct yaml_node *has = d ? yaml_get(d->root, "kubernetesVersion") : nullptr;
	size_t len;

	release += *release == 'v';
	if (!has || !has->value || stays(has->value, release))
		return 0;
	if (is_later(has->value, release)) {
		kubeadm_notice(*c, has, notices,
			       "kubernetesVersion stays %s, which is later than %s; to go back, "
			       "edit this line",
			       has->value, release);
		return 0;
	}
	/* kubeadm takes a minor release only as a label */
	auto_free char *wanted = buf_text("%s%s", releases_is_exact(release) ? "v" : "stable-",
					  release);

	kubeadm_notice(*c, has, notices, "kubernetesVersion %s becomes %s", has->value, wanted);
	if (kubeadm_set(c, d->api, CLUSTER, "kubernetesVersion",
			&(struct yaml_new){ .string = wanted }, err) < 0)
		return -1;
	const char *text = yaml_text((*c)->stream, &len);

	buf_add(out, text, len);
	return 0;
}
