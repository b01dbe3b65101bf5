/* Judges whether an etcd member with a given manifest survives its next start. */
#include <string.h>

#include "kubeadm/args.h"
#include "plane/options.h"

#define ONE_TIME \
	"etcd's '%.*s' is for one start only, and splits the cluster at the next one; remove it"

static int name_length(const char *option)
{
	return (int)strcspn(option, "=");
}

/* Returns NULL if the option lacks the trait, or a later one overrides it. */
static const char *value_if(const struct plane_pod *etcd, const char *option, unsigned trait)
{
	auto_free char *key = buf_text(PLANE_ETCD_OPTION "%.*s", name_length(option), option);
	const char *value = plane_option(etcd, key + strlen(PLANE_ETCD_OPTION));

	return value == option + name_length(option) + 1 && plane_is(key, trait) ? value : NULL;
}

const char *plane_find_lost_data(const struct plane_pod *etcd)
{
	for (size_t i = 0; i < etcd->options.n; i++) {
		const char *dir = value_if(etcd, etcd->options.v[i], PLANE_HOLDS_DATA);
		auto_free char *on_node = plane_on_node(etcd, dir);

		if (!dir || !strcmp(etcd->options.v[i], "wal-dir=")) /* which is the default */
			continue;
		if (!on_node || plane_matches(dir, "*/..?(/*)"))
			return etcd->options.v[i];
	}
	return NULL;
}

const char *plane_find_one_time(const struct plane_pod *etcd)
{
	for (size_t i = 0; i < etcd->options.n; i++) {
		const char *value = value_if(etcd, etcd->options.v[i], PLANE_ONE_TIME);

		if (value && !args_is_off(value))
			return etcd->options.v[i];
	}
	return NULL;
}

char *plane_judge_etcd(const struct plane_pod *etcd)
{
	const char *once = plane_find_one_time(etcd), *lost = plane_find_lost_data(etcd);

	if (once)
		return buf_text(ONE_TIME, name_length(once), once);
	if (!lost)
		return NULL;
	return buf_text("with '%.200s', etcd keeps its data inside its container, and loses it at "
			"the next start; remove that option, and set etcd.local.dataDir",
			lost);
}

/* Of an option that is repeated, the last value counts. */
static const char *last_value(const json_t *settings, const char *key)
{
	const json_t *value = json_object_get(settings, key);

	if (json_is_array(value))
		value = json_array_get(value, json_array_size(value) - 1);
	return json_string_value(value) ?: "";
}

char *plane_judge_settings(const json_t *settings, bool has_patches)
{
	const char *dir = last_value(settings, PLANE_DATA_DIR), *key;
	auto_free char *volume = plane_clean_path(*dir ? dir : "/var/lib/etcd");
	auto_plane_pod struct plane_pod etcd = { .file = NULL };

	strs_add(&etcd.mounts, volume);
	strs_add(&etcd.mounts, volume);
	PLANE_EACH(key, settings) {
		const char *slash = strrchr(key, '/'), *value = last_value(settings, key);

		if (plane_is(key, PLANE_ONE_TIME) && !args_is_off(value))
			return buf_text(ONE_TIME, name_length(slash + 1), slash + 1);
		if (plane_is(key, PLANE_HOLDS_DATA) && !has_patches)
			strs_printf(&etcd.options, "%s=%s", slash + 1, value);
	}
	return plane_judge_etcd(&etcd);
}
