/* hactl config render supplies: where the nodes get packages, images and addons. */
#include "config_supplies.h"

#include "addons/addons.h"
#include "cmd.h"

static void describe(struct buf *out, const char *field, const char *value)
{
	if (value)
		buf_printf(out, "%s: %s\n", field, value);
}

int config_describe_supplies(const struct run *run, struct buf *out, struct err *err)
{
	const struct inventory *inv = run->inv;

	if (config_check(inv, err) < 0)
		return -1;
	describe(out, "packages of Kubernetes", inv->mirrors.kubernetes.url ?: "no mirror");
	describe(out, "packages of containerd", inv->mirrors.containerd.url ?: "no mirror");
	for (size_t i = 0; i < inv->mirrors.nregistries; i++)
		describe(out, inv->mirrors.registries[i].name, inv->mirrors.registries[i].url);
	describe(out, "proxy.url", inv->proxy.url);
	describe(out, "proxy.urlFile", inv->proxy.url_file);
	describe(out, "containerd.config", inv->containerd_config);
	return addons_describe(run, out, err);
}
