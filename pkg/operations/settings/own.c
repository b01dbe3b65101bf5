/* The settings that only some nodes have: those of their kubelets, and the requests of a reserve.
 */
#include <string.h>

#include "cluster/problem.h"
#include "kube/object.h"
#include "settings/parts.h"
#include "groups/groups.h"

#define UNIT SETTINGS_OWN "--config-dir"
#define MIB (1024.0 * 1024)

/* ---- comparing ---- */

/* Values are in arrays, because false and 0 count here. */
static void add_own(json_t *settings, const json_t *flat)
{
	const char *key;

	PLANE_EACH(key, flat) {
		auto_free char *own = buf_text(SETTINGS_OWN "%s", strchr(key, '/') + 1);

		if (!plane_matches(key, "kubelet/@(apiVersion|kind)"))
			json_object_set_new(settings, own,
					    json_pack("[O]", json_object_get(flat, key)));
	}
}

int settings_take_own(json_t *settings, const struct buf *text, struct err *err)
{
	auto_json json_t *flat = json_object();

	if (plane_read_doc(flat, PLANE_KUBELET, GROUPS_KUBELET_FILE, text, err) < 0)
		return -1;
	add_own(settings, flat);
	return 0;
}

int settings_expect_own(const struct node *n, struct err *err)
{
	auto_tree struct tree t = { .paths = STRS_INIT };
	struct settings_node *own = settings_of(n);

	/* a unit that lacks kubeadm's variable ignores the drop-in */
	if (facts_own(&n->facts, "file", GROUPS_KUBELET_UNIT) &&
	    plane_matches(n->facts.kubelet_options ?: "", "?(?(* )config-dir *)"))
		json_object_set_new(own->runs, UNIT, json_pack("[b]", true));
	groups_add_kubelet_files(n, &t);
	if (!t.paths.n)
		return 0;
	json_object_set_new(own->new, UNIT, json_pack("[b]", true));
	return settings_take_own(own->new, t.data, err);
}

json_t *settings_own_value(const json_t *settings, const char *key)
{
	auto_free char *own = buf_text(SETTINGS_OWN "%s", key + strcspn(key, "/:") + 1);

	return json_array_get(json_object_get(settings, own), 0);
}

char *settings_name_own(const struct node *n, const char *key)
{
	auto_free char *path = plane_show_key(key + strlen(SETTINGS_OWN));
	auto_json json_t *given = json_object();

	plane_flatten(given, SETTINGS_OWN, n->inv->kubelet);
	if (n->run->inv->reserves && !json_object_get(given, key))
		return buf_text("reserve.kubelet.%s", path);
	return buf_text("groups.kubelet.%s", path);
}

char *settings_show_own(const json_t *settings, const char *key)
{
	auto_free char *usual = buf_text("kubelet/%s", key + strlen(SETTINGS_OWN));
	const json_t *value = settings_own_value(settings, key);

	if (plane_matches(usual, "*/staticPodURLHeader*"))
		return value ? strs_copy("***") : NULL;
	return json_is_string(value) ? strs_copy(json_string_value(value)) :
				       json_dumps(value, JSON_ENCODE_ANY);
}

char *settings_describe_own(const struct node *n, const char *key)
{
	const struct settings_node *own = settings_of(n);
	auto_free char *name = settings_name_own(n, key), *has = settings_show_own(own->runs, key),
		       *wants = settings_show_own(own->new, key);

	if (!strcmp(key, UNIT))
		return buf_text("the kubelet %s " GROUPS_KUBELET_FILE,
				wants ? "does not read" : "still reads");
	if (has && wants)
		return buf_text("%s is '%s', not '%s'", name, has, wants);
	return wants ? buf_text("%s is not set to '%s'", name, wants) :
		       buf_text("kubelet.%s '%s' has left hactl.yaml", strstr(name, "kubelet.") + 8,
				has);
}

void settings_expect_in_proof(const struct node *n, const struct strs *keys, json_t *kubelet)
{
	const json_t *new = settings_of(n)->new;

	for (size_t i = 0; i < keys->n; i++) {
		const char *key = keys->v[i];
		bool is_own = plane_matches(key, SETTINGS_OWN "*") && strcmp(key, UNIT) != 0;
		json_t *value = is_own || plane_doc_of(key) == PLANE_KUBELET ?
					settings_own_value(new, key) :
					NULL;
		auto_free char *usual = is_own ?
						buf_text("kubelet/%s", key + strlen(SETTINGS_OWN)) :
						strs_copy(key);

		if (value)
			json_object_set(kubelet, usual, value);
	}
}

/* ---- whether the node's pods still fit ---- */

static const char *const resources[] = { "cpu", "memory" };

static double read_setting(const json_t *settings, const char *map, const char *name, double whole)
{
	auto_free char *key = buf_text("kubelet/%s/%s", map, name);
	const json_t *value = settings_own_value(settings, key) ?: json_object_get(settings, key);
	const char *text = json_string_value(value) ?: "";

	return strchr(text, '%') ? whole * strtod(text, NULL) / 100 : kube_quantity(text);
}

static double find_offered(const struct node *n, const json_t *settings, int resource)
{
	double whole = 1000 *
		       (resource ? (double)n->facts.size.memory_mib * MIB : n->facts.size.cpus);
	double evicted =
		resource ? read_setting(settings, "evictionHard", "memory.available", whole) ?:
			   100000 * MIB :
			   0;

	return whole - evicted -
	       read_setting(settings, "kubeReserved", resources[resource], whole) -
	       read_setting(settings, "systemReserved", resources[resource], whole);
}

static double find_request(const struct node *n, const json_t *pod, int resource)
{
	const struct groups_reserve s = groups_size_reserve(&n->facts.size);
	const char *part = json_find_text(pod, "metadata.labels.component");
	double sum = 0, least = 0;
	const json_t *c;

	JSON_EACH(c, json_find(pod, "spec.containers"))
		sum += kube_quantity(
			kube_text(json_find(c, "resources.requests"), resources[resource]));
	if (n->run->inv->reserves && plane_matches(part, "@(etcd|kube-apiserver)") &&
	    !strcmp(json_find_text(pod, "metadata.namespace"), "kube-system"))
		least = resource     ? 1000 * MIB * (*part == 'e' ? s.etcd_mib : s.api_mib) :
			*part == 'e' ? s.etcd_cpu_m :
				       s.api_cpu_m;
	return sum > least ? sum : least;
}

/* Keeps them in the order in which they get room: critical ones, and then the oldest. */
static int keep_pod(void *pods, const json_t *pod, struct err *)
{
	bool is_critical = json_integer_value(json_find(pod, "spec.priority")) >= 2000000000;
	size_t at = 0;

	for (const json_t *other; !is_critical && (other = json_array_get(pods, at)); at++)
		if (json_integer_value(json_find(other, "spec.priority")) < 2000000000 &&
		    strcmp(json_find_text(other, "metadata.creationTimestamp"),
			   json_find_text(pod, "metadata.creationTimestamp")) > 0)
			break;
	return json_array_insert(pods, at, (json_t *)pod);
}

static void list_unfit(const struct node *n, const json_t *pods, struct strs *out)
{
	double left[] = { find_offered(n, settings_of(n)->new, 0),
			  find_offered(n, settings_of(n)->new, 1) };
	const json_t *pod;

	JSON_EACH(pod, pods) {
		double cpu = find_request(n, pod, 0), memory = find_request(n, pod, 1);

		if ((cpu && cpu > left[0]) || (memory && memory > left[1])) {
			strs_printf(out, "%.63s/%.253s (%s)",
				    json_find_text(pod, "metadata.namespace"),
				    json_find_text(pod, "metadata.name"),
				    resources[cpu <= left[0]]);
			continue;
		}
		left[0] -= cpu;
		left[1] -= memory;
	}
}

static int check_room(const struct node *n, struct err *err)
{
	auto_free char *path = kube_path("/api/v1/"
					 "pods?limit=100&fieldSelector=status.phase%21%3DSucceeded,"
					 "status.phase%21%3DFailed,spec.nodeName%3D",
					 n->name);
	auto_json json_t *pods = json_array();
	auto_strs struct strs unfit = STRS_INIT;

	if (kube_each(n->run->now->api, path, keep_pod, pods, err) < 0)
		return -1;
	list_unfit(n, pods, &unfit);
	auto_free char *names = strs_join(&unfit, ", ");

	if (unfit.n)
		PROBLEM(n, "pods-would-not-fit",
			"with the new reserve, it has no room for %.1000s\n"
			"move these pods or lower their requests, or set a smaller kubeReserved in "
			"a group",
			names);
	return 0;
}

int settings_check_own(const struct node *n, const struct settings_work *w, struct err *err)
{
	const struct settings_node *own = settings_of(n);
	bool has_new_requests = false;

	for (size_t i = 0; i < w->keys.n && n->run->inv->reserves; i++)
		has_new_requests |= plane_matches(w->keys.v[i], "*#hactl.yaml");
	if (!(w->writes_own || has_new_requests) || !n->facts.size.cpus || !n->run->now->api)
		return 0;
	if (!has_new_requests && find_offered(n, own->new, 0) >= find_offered(n, own->runs, 0) &&
	    find_offered(n, own->new, 1) >= find_offered(n, own->runs, 1))
		return 0;
	return check_room(n, err);
}

/* ---- files ---- */

void settings_read_tree(const struct node *n, struct tree *t)
{
	const struct tree *all = &n->run->settings->files;

	for (size_t i = 0; i < all->paths.n && n->inv->control_plane; i++) {
		strs_add(&t->paths, all->paths.v[i]);
		buf_add(&t->data[i], buf_str(&all->data[i]), all->data[i].len);
		t->modes[i] = all->modes[i];
		t->masks[i] = all->masks[i];
	}
	groups_add_patches(n, t);
}
