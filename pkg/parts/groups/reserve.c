/* A node's own settings of the kubelet: those of hactl.yaml, over its reserve. */
#include <string.h>

#include "kubeadm/given.h"
#include "groups/groups.h"

#define GIB 1024

static int within(int least, int64_t value, int most)
{
	return value < least ? least : value > most ? most : (int)value;
}

/* Kernels keep different amounts for themselves, and that must not change a node's settings. */
static int round_memory(int64_t mib)
{
	int64_t step = mib < 4L * GIB ? 256 : GIB;

	return (int)((mib + mib / 32 + step / 2) / step * step);
}

struct groups_reserve groups_size_reserve(const struct facts_size *size)
{
	int mib = round_memory(size->memory_mib), cpus = size->cpus;

	return (struct groups_reserve){
		.cpu_m = within(100, 80 + 10L * cpus, 1000),
		.memory_mib = within(256,
				     within(0, mib, 4 * GIB) / 5 +
					     within(0, mib - 4 * GIB, 4 * GIB) / 10 +
					     within(0, mib - 8 * GIB, 24 * GIB) * 6 / 100 +
					     within(0, mib - 32 * GIB, mib) / 50,
				     16 * GIB),
		.disk_mib = GIB * within(1, size->disk_mib / GIB / 50, 10),
		.pids = within(1000, mib / 4, 8000),
		.evict_mib = within(200, mib * 3L / 100, GIB),
		.pod_pids = 4096,
		.etcd_cpu_m = within(250, 125L * cpus, 2000),
		.etcd_mib = within(128, mib / 16, 2 * GIB),
		.api_cpu_m = within(250, 200L * cpus, 4000),
		.api_mib = within(256, mib / 8, 8 * GIB),
	};
}

/* ---- the kubelet ---- */

static bool is_given(const json_t *own, const json_t *file, const char *map, const char *key)
{
	return json_object_get(map ? json_object_get(own, map) : own, key) ||
	       json_object_get(map ? json_object_get(file, map) : file, key);
}

static void set_default(json_t *own, const json_t *file, const char *map, const char *key,
			const char *format, int value)
{
	bool is_reserved = !strcmp(map, "kubeReserved") &&
			   is_given(own, file, "systemReserved", key);

	if (is_reserved || is_given(own, file, map, key))
		return;
	if (!json_is_object(json_object_get(own, map)))
		json_object_set_new(own, map, json_object());
	json_object_set_new(json_object_get(own, map), key, json_sprintf("%d%s", value, format));
}

/* One threshold of evictionHard turns the defaults of the others off, so all are here. */
void groups_add_reserve(const struct node *n, json_t *own)
{
	const struct groups_reserve s = groups_size_reserve(&n->facts.size);
	auto_json json_t *file = kubeadm_read_kubelet(n->run->documents);

	if (!is_given(own, file, NULL, "reservedSystemCPUs"))
		set_default(own, file, "kubeReserved", "cpu", "m", s.cpu_m);
	set_default(own, file, "kubeReserved", "memory", "Mi", s.memory_mib);
	set_default(own, file, "kubeReserved", "ephemeral-storage", "Mi", s.disk_mib);
	set_default(own, file, "kubeReserved", "pid", "", s.pids);
	set_default(own, file, "evictionHard", "memory.available", "Mi", s.evict_mib);
	set_default(own, file, "evictionHard", "nodefs.available", "%", 10);
	set_default(own, file, "evictionHard", "nodefs.inodesFree", "%", 5);
	set_default(own, file, "evictionHard", "imagefs.available", "%", 15);
	set_default(own, file, "evictionHard", "imagefs.inodesFree", "%", 5);
	set_default(own, file, "evictionHard", "pid.available", "%", 5);
	if (!is_given(own, file, NULL, "podPidsLimit"))
		json_object_set_new(own, "podPidsLimit", json_integer(s.pod_pids));
}

/* Returns its KubeletConfiguration without the kind, or NULL if it has none. The caller frees it.
 */
static json_t *own_kubelet(const struct node *n)
{
	auto_json json_t *own = json_deep_copy(n->inv->kubelet) ?: json_object();

	if (n->run->inv->reserves && n->facts.size.cpus)
		groups_add_reserve(n, own);
	return json_object_size(own) ? TAKE(own) : NULL;
}

void groups_add_kubelet_files(const struct node *n, struct tree *t)
{
	auto_json json_t *own = own_kubelet(n);
	auto_free char *sorted = own ? MUST(json_dumps(own, JSON_SORT_KEYS)) : NULL;
	auto_json json_t *fields = own ? json_loads(sorted, 0, NULL) : NULL;
	auto_buf struct buf text = BUF_INIT;

	if (!own)
		return;
	buf_puts(&text, "# Written by hactl, from groups and reserve in hactl.yaml.\n"
			"apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n");
	yaml_from_json(fields, &text);
	tree_add_file(t, GROUPS_KUBELET_FILE, buf_str(&text));
	tree_add_file(t, GROUPS_KUBELET_UNIT,
		      "# Written by hactl. It extends a variable of kubeadm's unit.\n[Service]\n"
		      "Environment=\"KUBELET_CONFIG_ARGS=--config=" FACTS_KUBELET_FILE
		      " --config-dir=/etc/hactl/kubelet.d\"\n");
}

/* ---- the control plane ---- */

static const char *const patched[] = { "etcd", "kube-apiserver" };

/* kubeadm applies patches in the order of their names, so the user's follow these. */
void groups_list_patches(const struct node *n, struct strs *paths)
{
	auto_free char *dir = plane_clean_path(n->run->kubeadm.patches_dir ?: RUN_PATCHES);

	for (size_t i = 0; i < 2 && n->inv->control_plane; i++)
		strs_printf(paths, "%s/%s#hactl.yaml", dir, patched[i]);
}

const char *groups_find_patches(const struct node *n, bool is_wanted)
{
	auto_strs struct strs paths = STRS_INIT;

	groups_list_patches(n, &paths);
	if (!paths.n)
		return NULL;
	bool has_them = facts_own(&n->facts, "file", paths.v[1]);

	return (is_wanted ? n->run->inv->reserves : has_them) ? run_patches(n, is_wanted) : NULL;
}

void groups_add_patches(const struct node *n, struct tree *t)
{
	const struct groups_reserve s = groups_size_reserve(&n->facts.size);
	auto_strs struct strs paths = STRS_INIT;

	groups_list_patches(n, &paths);
	for (size_t i = run_has_stacked_etcd(n->run) ? 0 : 1;
	     i < 2 && paths.n && n->run->inv->reserves && n->facts.size.cpus; i++) {
		auto_free char *text = buf_text(
			"# Written by hactl, for reserve in hactl.yaml.\n"
			"spec:\n  containers:\n  - name: %s\n    resources:\n      requests:\n"
			"        cpu: %dm\n        memory: %dMi\n",
			patched[i], i ? s.api_cpu_m : s.etcd_cpu_m, i ? s.api_mib : s.etcd_mib);

		tree_add_file(t, paths.v[i], text);
	}
}
