/* Describes where the plugin and the addons come from. Their files may have secrets of any name. */
#include "addons/parts.h"

static void describe(const char *field, const struct inv_addon *a, struct buf *out)
{
	const char *const details[][2] = { { "repository", a->repository },
					   { "version", a->version },
					   { "sha256", a->sha256 },
					   { "namespace", a->space },
					   { "values", a->values } };

	if (a->manifest || a->chart) {
		buf_printf(out, "%s: %s\n", field, a->manifest ?: a->chart);
		for (size_t i = 0; i < countof(details); i++)
			if (details[i][1])
				buf_printf(out, "  %s: %s\n", details[i][0], details[i][1]);
	}
	for (size_t i = 0; i < a->nmanifests; i++)
		describe(field, &a->manifests[i], out);
}

int addons_describe(const struct run *r, struct buf *out, struct err *err)
{
	struct inv_addon plugin = r->inv->plugin;
	auto_free char *url = NULL;

	for (size_t i = 0; i < r->inv->naddons; i++) {
		auto_free char *field = buf_text("addon %s", r->inv->addons[i].name);

		describe(field, &r->inv->addons[i], out);
	}
	if (addons_find_plugin(&plugin, &url, err) < 0)
		return -1;
	describe("networkPlugin", &plugin, out);
	if (!plugin.chart || !plugin.name)
		return 0;
	buf_puts(out, "# the values that hactl gives the plugin; yours override them\n");
	return addons_plugin_values(r, out, err);
}
