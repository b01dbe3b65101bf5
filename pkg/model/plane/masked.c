#include "plane/masked.h"

#include <fnmatch.h>
#include <string.h>

#include "base/mask.h"
#include "base/pattern.h"
#include "plane/settings.h"

#define MASK "***"
#define KINDS \
	"@(Pod|Policy|@(Kubelet|KubeProxy|KubeScheduler|Encryption|Admission|PodSecurity|" \
	"Authentication|Authorization|EgressSelector|Tracing)Configuration)"
/* All below these fields is masked, apart from the names of their items. */
#define CLOSED "@(env|keys|secret|httpHeaders|staticPodURLHeader|annotations)"

bool plane_looks_secret(const char *name, const char *value)
{
	long long ns;

	return pattern_matches("*@(secret*|passw*|passphrase*|token*|credential*|?key|key?(-)data)",
			       name, FNM_CASEFOLD) &&
	       !plane_matches(value, "@(true|false|/*)") && kubeadm_duration(value, &ns) < 0;
}

/* A word that is not an option may be the value of one, or a script. The caller frees it. */
static json_t *mask_word(const char *word)
{
	auto_free char *name = MUST(strndup(word, strcspn(word, "=")));
	const char *value = word + strlen(name);

	if (!plane_matches(name, "@(--!(*[[:space:]]*)|etcd|kube-*)"))
		return json_string(MASK);
	if (*value && plane_looks_secret(name, value + 1))
		return json_sprintf("%s=" MASK, name);
	return json_string(word);
}

/* name is that of the nearest field. The caller frees the result. */
static json_t *mask_value(const char *name, json_t *value, bool is_closed)
{
	const char *text = json_string_value(value) ?: "", *key;
	json_t *copy, *item;

	is_closed |= plane_matches(name, CLOSED);
	if (json_is_array(value)) {
		copy = json_array();
		JSON_EACH(item, value)
			json_array_append_new(copy, mask_value(name, item, is_closed));
		return copy;
	}
	if (json_is_object(value)) {
		copy = json_object();
		PLANE_EACH(key, value)
			json_object_set_new(copy, key,
					    mask_value(key, json_object_get(value, key),
						       is_closed));
		return copy;
	}
	if ((is_closed && strcmp(name, "name") != 0) || strstr(text, "-----BEGIN") ||
	    (!json_is_boolean(value) && plane_looks_secret(name, text)))
		return json_string(MASK);
	return plane_matches(name, "@(command|args)") ? mask_word(text) : json_incref(value);
}

bool plane_mask(const struct buf *text, struct buf *out)
{
	const struct yaml_limits limits = { .bytes = 1 << 20, .depth = 64 };
	auto_err struct err ignored = ERR_INIT;
	auto_yaml struct yaml_stream *s = yaml_parse("", buf_str(text), text->len, &limits,
						     &ignored);
	const struct yaml_node *root = s && yaml_count(s) == 1 ? yaml_root(s, 0) : NULL;
	auto_json json_t *plain = root ? yaml_to_json(root) : NULL;

	if (!plane_matches(json_find_text(plain, "kind"), KINDS))
		return !text->len;
	auto_json json_t *masked = mask_value("", plain, false);

	yaml_from_json(masked, out);
	mask_secrets(out->data);
	return true;
}
