#include "addons/judge.h"

#include <string.h>
#include <sys/stat.h>

#include "addons/parts.h"
#include "base/path.h"
#include "kit/fetch.h"
#include "kubeadm/addons.h"
#include "kubeadm/releases.h"

#define VALUES_MAX (1 << 20)

struct reading {
	struct verdict *verdict;
	const char *field; /* for messages */
	json_t *found;     /* a list of objects and values */
	bool is_partial;
};

static bool refuse(const struct reading *g, bool is_error, struct err *why)
{
	const char *colon = strchr(why->msg, ':');
	bool has_line = colon && colon[1] >= '1' && colon[1] <= '9'; /* which must stay in front */

	why->msg[strcspn(why->msg, "\n")] = '\0'; /* the quoted line may have a secret */
	if (!has_line)
		err_wrap(why, "%s", g->field);
	verdict_take(g->verdict, is_error, why);
	return false;
}

/* These return false if they have not read the file. */
static bool read_file(const struct reading *g, const char *place, const char *sha256,
		      struct buf *data)
{
	auto_err struct err why = ERR_INIT;

	if (inventory_is_url(place) ||
	    !verdict_read(g->verdict, true, g->field, place, KIT_FILE_MAX, data))
		return false;
	if (sha256 && kit_check_sum(place, data, sha256, &why) < 0)
		return refuse(g, true, &why);
	return true;
}

static bool read_manifest(const struct reading *g, const struct inv_addon *a)
{
	auto_json json_t *objects = MUST(json_array());
	auto_wipe struct buf text = BUF_INIT;
	auto_err struct err why = ERR_INIT;

	if (!read_file(g, a->manifest, a->sha256, &text))
		return false;
	if (addon_parse(a->manifest, &text, objects, &why) < 0)
		return refuse(g, true, &why);
	json_array_extend(g->found, objects);
	return true;
}

/* helm is less strict than hactl's parser. In a run, helm has the last word. */
static bool fails_in_helm(const struct verdict *v, const struct err *why)
{
	return v->is_imagined && !strstr(why->msg, "appears twice") && !strstr(why->msg, "UTF-16");
}

static bool read_values(const struct reading *g, const char *path)
{
	const struct yaml_limits limits = { .bytes = VALUES_MAX, .depth = 200 };
	auto_wipe struct buf text = BUF_INIT;
	auto_err struct err why = ERR_INIT;

	if (!verdict_read(g->verdict, true, g->field, path, VALUES_MAX, &text))
		return false;
	auto_yaml struct yaml_stream *s = yaml_parse(path, buf_str(&text), text.len, &limits, &why);

	for (size_t i = 0; !why.msg && i < yaml_count(s); i++) {
		const struct yaml_node *root = yaml_root(s, i);

		if (yaml_is_null(root))
			continue;
		if (root->type == YAML_MAP)
			json_array_append_new(g->found, yaml_to_json(root));
		else
			yaml_error(s, root, &why, "the values of a chart must be a map");
	}
	return why.msg ? refuse(g, fails_in_helm(g->verdict, &why), &why) : true;
}

static void open_chart(const struct reading *g, const struct inv_addon *a)
{
	auto_free char *index = buf_text("%s/Chart.yaml", a->chart);
	auto_wipe struct buf data = BUF_INIT;
	struct stat st;

	if (stat(a->chart, &st) == 0 && S_ISDIR(st.st_mode))
		verdict_can_read(g->verdict, g->verdict->is_imagined, g->field, index);
	else if (read_file(g, a->chart, a->sha256, &data) && strncmp(buf_str(&data), "\x1f\x8b", 2))
		verdict_add(g->verdict, g->verdict->is_imagined,
			    "%s: '%s' is not a chart; use its .tgz file or its directory", g->field,
			    a->chart);
}

static void read_addon(struct reading *g, const struct inv_addon *a)
{
	verdict_check_login(g->verdict, g->verdict->is_imagined, g->field, a->login_file);
	if (a->manifest)
		g->is_partial |= !read_manifest(g, a);
	if (a->chart && !a->repository)
		open_chart(g, a);
	if (a->values)
		g->is_partial |= !read_values(g, a->values);
	for (size_t i = 0; i < a->nmanifests; i++)
		read_addon(g, &a->manifests[i]);
}

static bool names_proxy(const char *name)
{
	return strstr(name, "kube-proxy") || strstr(name, "kube-router") || strstr(name, "bpf");
}

/* Returns true if it seems to bring kube-proxy, or a replacement. */
static bool judge_addon(const struct inv_addon *a, struct verdict *v)
{
	auto_free char *field = buf_text("addon %s", a->name);
	auto_json json_t *found = MUST(json_array());
	struct reading g = { .verdict = v, .field = field, .found = found };
	const char *place = a->manifest ?: a->chart;
	json_t *object;

	read_addon(&g, a);
	JSON_EACH(object, found)
		if (names_proxy(json_find_text(object, "metadata.name")) ||
		    json_is_true(json_find(object, "spec.bpfEnabled")))
			return true;
	return names_proxy(a->name) || (place && names_proxy(path_name(place)));
}

/* Fails where addon_load() would. A cluster that exists has its own subnets. */
static int adapt(const struct run *r, const struct reading *g, struct err *err)
{
	struct inv_addon plugin = r->inv->plugin;
	bool has_objects = (plugin.manifest || plugin.nmanifests) && !g->is_partial;
	auto_buf struct buf values = BUF_INIT;
	auto_free char *url = NULL;

	if (addons_find_plugin(&plugin, &url, err) < 0)
		return -1;
	if (!g->verdict->creates && !r->now->api)
		return 0;
	if (addons_plugin_values(r, &values, err) < 0) {
		refuse(g, !g->verdict->is_imagined, err);
		return 0;
	}
	return has_objects ? addons_adapt_plugin(r, g->found, err) : 0;
}

static void judge_files(const struct run *r, struct verdict *v)
{
	auto_json json_t *found = MUST(json_array());
	struct reading g = { .verdict = v, .field = "networkPlugin", .found = found };
	auto_err struct err why = ERR_INIT;
	bool has_proxy = false;

	for (size_t i = 0; i < r->inv->naddons; i++)
		has_proxy |= judge_addon(&r->inv->addons[i], v);
	if (!inventory_has_plugin(r->inv))
		return;
	read_addon(&g, &r->inv->plugin);
	if (adapt(r, &g, &why) < 0)
		refuse(&g, true, &why);
	addons_judge_fit(r, &(struct addons_seen){ found, g.is_partial, has_proxy }, v);
}

/* In a run, addons_apply_dns() asks the cluster instead. */
static const char *imagine_dns_doubt(const struct run *r)
{
	if (!releases_prefers_same_node(run_given_version(r)))
		return ADDON_DNS_TOO_OLD;
	if (kubeadm_omits(r->documents, "dns"))
		return ADDON_DNS_ABSENT;
	return !inventory_has_plugin(r->inv) && addons_lacks_proxy(r) ? ADDON_DNS_NO_PROXY : NULL;
}

bool addons_may_ignore_dns(const struct run *r)
{
	auto_verdict struct verdict v = { .is_imagined = true };

	judge_files(r, &v);
	return v.dns_doubt || addons_lacks_proxy(r);
}

void addons_judge(const struct run *r, struct verdict *v)
{
	judge_files(r, v);
	if (v->is_imagined)
		v->dns_doubt = imagine_dns_doubt(r) ?: v->dns_doubt;
	if (v->dns_doubt && r->inv->failover.local_dns == INV_ON)
		verdict_add(v, false, "failover.localDNS: %s", v->dns_doubt);
}
