/* The settings and files in a guest's record, and the copy that its tenant sees. */
#include <string.h>

#include "hosted/parts.h"
#include "pki/pki.h"

#define MAPS "/api/v1/namespaces/kube-system/configmaps"
#define COPY MAPS "/kubeadm-config"
#define KUBEADM_FILE "kubeadmFile" /* in the record, as base64 */
#define MAX_DRIFTS 40
#define MAX_LINE 600

/* ---- settings ---- */

/* The defaults are those that kubeadm writes into kubeadm-config. */
json_t *hosted_complete(const json_t *settings)
{
	static const char *const defaults[][2] = {
		{ "caCertificateValidityPeriod", "87600h0m0s" },
		{ "certificateValidityPeriod", "8760h0m0s" },
		{ "certificatesDir", "/etc/kubernetes/pki" },
		{ "encryptionAlgorithm", "RSA-2048" },
		{ "etcd/local/dataDir", "/var/lib/etcd" },
		{ "imageRepository", "registry.k8s.io" },
		{ "networking/dnsDomain", "cluster.local" },
		{ "networking/serviceSubnet", "10.96.0.0/12" },
	};
	json_t *all = json_object();
	const char *key;

	PLANE_EACH(key, settings)
		if (plane_doc_of(key) == PLANE_CLUSTER)
			plane_copy(all, settings, key);
	for (size_t i = 0; i < countof(defaults); i++)
		if (!plane_value(all, defaults[i][0]))
			json_object_set_new(all, defaults[i][0], json_string(defaults[i][1]));
	return all;
}

/* Earlier releases of hactl have copied these paths from the tenant's kubeadm-config. */
json_t *hosted_settings(const struct hosted *g)
{
	auto_json json_t *stored = json_loads(hosted_text(g, "settings"), 0, NULL);

	json_object_del(stored, "certificatesDir");
	json_object_del(stored, "etcd/local/dataDir");
	return hosted_complete(stored);
}

void hosted_list_changes(const json_t *a, const json_t *b, struct strs *keys)
{
	auto_json json_t *both = json_copy((json_t *)a);
	const char *key;

	json_object_update(both, (json_t *)b);
	PLANE_EACH(key, both)
		if (plane_doc_of(key) == PLANE_CLUSTER && !plane_agree(a, b, key))
			strs_add(keys, key);
}

void hosted_share_settings(const struct hosted *g)
{
	auto_json json_t *settings = hosted_settings(g);

	if (g->run == g->hosts)
		return;
	buf_wipe(&g->run->now->recorded);
	if (!*hosted_text(g, "settings"))
		return;
	plane_write_doc(settings, PLANE_CLUSTER, &g->run->now->recorded);
	run_set_pod_subnet(g->run, kube_text(settings, "networking/podSubnet"));
}

void hosted_write_kubeadm_file(const struct hosted *g, struct buf *out)
{
	auto_json json_t *settings = hosted_settings(g);
	auto_json json_t *init = json_pack("{s:s, s:s, s:{s:s}}", "apiVersion",
					   kube_text(settings, "apiVersion"), "kind",
					   "InitConfiguration", "patches", "directory",
					   hosted_text(g, "patches"));

	if (plane_is_default(settings, HOSTED_PERIOD) && !*hosted_text(g, HOSTED_OWN_PERIOD))
		json_object_del(settings, HOSTED_PERIOD); /* it would count as a choice */
	plane_write_doc(settings, PLANE_CLUSTER, out);
	if (!*hosted_text(g, "patches"))
		return;
	buf_puts(out, "---\n");
	yaml_from_json(init, out);
}

int hosted_put_text(struct hosted *g, const char *field, const char *text, struct err *err)
{
	return hosted_note(g, json_pack("{s:s}", field, text), err);
}

/* The caller frees it. */
static char *encode_kubeadm_file(const struct hosted *g)
{
	auto_wipe struct buf text = BUF_INIT, base64 = BUF_INIT;

	hosted_write_kubeadm_file(g, &text);
	pki_base64_encode(buf_str(&text), text.len, &base64);
	return strs_copy(buf_str(&base64));
}

static int has_kubeadm_file(struct hosted *g, struct node *, struct err *)
{
	auto_free char *file = encode_kubeadm_file(g);

	return run_done_if(!strcmp(file, hosted_text(g, KUBEADM_FILE)),
			   "the record of %s lacks its kubeadm file", g->name);
}

int hosted_note_kubeadm_file(struct hosted *g, struct err *err)
{
	auto_free char *file = encode_kubeadm_file(g);

	if (!strcmp(file, hosted_text(g, KUBEADM_FILE)))
		return 0;
	return hosted_put_text(g, KUBEADM_FILE, file, err);
}

static int give_kubeadm_file(struct hosted *g, struct node *, struct err *err)
{
	return hosted_note_kubeadm_file(g, err) < 0 ? -1 : 1;
}

static int check_files(struct node *all, struct err *err)
{
	return hosted_each(all, has_kubeadm_file, err);
}

static int note_files(struct node *all, struct err *err)
{
	return hosted_each(all, give_kubeadm_file, err) < 0 ? -1 : 0;
}

STEP(note_all, .name = "hosted-record", .doing = "preparing the hosted clusters' snapshots",
     .action = "prepare the hosted clusters' snapshots",
     .done = "prepared the hosted clusters' snapshots", .check = check_files, .apply = note_files);

int hosted_note_kubeadm_files(struct run *r, struct err *err)
{
	return note_all(&r->all, err);
}

int hosted_put_setting(struct hosted *g, const char *key, const char *value, struct err *err)
{
	auto_json json_t *settings = hosted_settings(g);

	json_object_set_new(settings, key, json_string(value));
	return hosted_store(g, &(struct hosted_wish){ .settings = settings }, err);
}

/* ---- files ---- */

json_t *hosted_merge_files(const struct hosted *g, const json_t *given)
{
	json_t *files = hosted_files(g);

	json_object_update(files, (json_t *)given);
	return files;
}

int hosted_put_file(struct hosted *g, const char *path, const struct buf *text, struct err *err)
{
	auto_json json_t *files = hosted_files(g);
	auto_wipe struct buf base64 = BUF_INIT;

	pki_base64_encode(buf_str(text), text->len, &base64);
	json_object_set_new(files, path, json_string(buf_str(&base64)));
	return hosted_put(g, HOSTED_FILES, hosted_pack(files), err);
}

static bool is_mounted(const struct hosted *g, const char *path)
{
	auto_json json_t *one = json_pack("{s:s}", path, ""), *packed = hosted_pack(one);
	auto_json json_t *sets = json_pack("[OO]", g->objects[HOSTED_ETCD],
					   g->objects[HOSTED_PLANE]);
	auto_free char *text = MUST(json_dumps(sets, JSON_COMPACT));

	return strstr(text, json_object_iter_key(json_object_iter(json_find(packed, "data"))));
}

static bool is_encryption_file(const char *base64)
{
	const struct yaml_limits limits = { .bytes = 1 << 20, .depth = 64 };
	auto_err struct err ignored = ERR_INIT;
	auto_wipe struct buf text = BUF_INIT;

	buf_reserve(&text, strlen(base64) + 1);
	if (pki_base64_decode(base64, strlen(base64), &text, &ignored) < 0)
		return false;
	auto_yaml struct yaml_stream *s = yaml_parse("", buf_str(&text), text.len, &limits,
						     &ignored);

	return s && strstr(buf_str(&text), "EncryptionConfig");
}

int hosted_check_files(const struct hosted *g, const json_t *given, struct err *err)
{
	auto_json json_t *files = hosted_files(g);
	const char *path;

	PLANE_EACH(path, given)
		if (is_encryption_file(kube_text(files, path)) &&
		    !is_encryption_file(kube_text(given, path)))
			return err_set(err, ERR_CONFIG,
				       "%s in kubeadm.files is not a valid "
				       "EncryptionConfiguration, and would replace the cluster's "
				       "keys; correct it, or remove it to keep them",
				       path);
	return 0;
}

/* Objects and snapshots may need an encryption key that no option names any more. */
static bool is_used(const struct hosted *g, const char *path, const char *base64)
{
	auto_free char *patches = plane_clean_path(hosted_text(g, "patches"));

	return is_mounted(g, path) || is_encryption_file(base64) ||
	       (*patches && !strncmp(path, patches, strlen(patches)));
}

int hosted_drop_unused(struct hosted *g, const json_t *given, struct err *err)
{
	auto_json json_t *files = hosted_files(g), *kept = json_object();
	const char *path;

	PLANE_EACH(path, files)
		if (json_object_get(given, path) || is_used(g, path, kube_text(files, path)))
			plane_copy(kept, files, path);
	if (json_equal(files, kept))
		return 0;
	return hosted_put(g, HOSTED_FILES, hosted_pack(kept), err);
}

/* ---- kubeadm-config ---- */

int hosted_check_document(const char *name, const struct buf *text, struct err *err)
{
	const struct yaml_limits limits = {
		.bytes = 256 << 10, .depth = 32, .nodes = 20000, .plain_only = true
	};
	auto_err struct err quoted = ERR_INIT; /* would show a line, which may have a secret */
	auto_yaml struct yaml_stream *s = yaml_parse(name, buf_str(text), text->len, &limits,
						     &quoted);

	if (s)
		return 0;
	return err_set(err, ERR_CONFIG,
		       "the ConfigMap %s is not YAML without aliases, of at most 256 KiB and 20000 "
		       "values; correct it in the hosted cluster",
		       name);
}

/* Returns NULL if the text is too large, or not a ClusterConfiguration. The caller frees it. */
static json_t *parse_copy(const struct buf *text)
{
	auto_err struct err ignored = ERR_INIT;
	auto_json json_t *copy = json_object();

	if (hosted_check_document("kubeadm-config", text, &ignored) < 0 ||
	    plane_read_doc(copy, PLANE_CLUSTER, "kubeadm-config", text, &ignored) < 0 ||
	    !plane_has_doc(copy, PLANE_CLUSTER))
		return NULL;
	return hosted_complete(copy);
}

static void describe_drift(const json_t *copy, const json_t *own, struct strs *out)
{
	auto_strs struct strs keys = STRS_INIT;

	hosted_list_changes(own, copy, &keys);
	for (size_t i = 0; i < keys.n && i < MAX_DRIFTS; i++) {
		auto_free char *text = plane_describe(copy, own, keys.v[i]);

		for (char *c = text; *c; c++)
			if ((unsigned char)*c < ' ')
				*c = '?';
		strs_printf(out, "in kubeadm-config, %.*s", MAX_LINE, text);
	}
	if (keys.n > MAX_DRIFTS)
		strs_printf(out, "in kubeadm-config, %zu fields differ in all", keys.n);
}

int hosted_list_drift(const struct hosted *g, struct strs *out, struct err *err)
{
	auto_buf struct buf text = BUF_INIT;

	if (kube_config_map(g->run->now->api, "kubeadm-config", "ClusterConfiguration", &text,
			    err) < 0)
		return -1;
	if (!strcmp(buf_str(&text), buf_str(&g->run->now->recorded)))
		return 0;
	auto_json json_t *own = hosted_settings(g), *copy = parse_copy(&text);

	if (copy)
		describe_drift(copy, own, out);
	else
		strs_add(out, "kubeadm-config is missing, too large, or not valid");
	return 0;
}

static int check_copy(struct node *all, struct err *err)
{
	auto_strs struct strs drift = STRS_INIT;

	if (hosted_list_drift(all->run->hosted, &drift, err) < 0)
		return -1;
	for (size_t i = 0; i < drift.n; i++)
		run_todo(all, "%s", drift.v[i]);
	return !drift.n;
}

static int write_copy(struct node *all, struct err *err)
{
	struct kube *api = all->run->now->api;
	auto_json json_t *present = kube_get(api, COPY, err), *stored = NULL;
	auto_json json_t *map = json_pack("{s:{s:s}, s:{s:s}}", "metadata", "name",
					  "kubeadm-config", "data", "ClusterConfiguration",
					  buf_str(&all->run->now->recorded));

	if (!present)
		return -1;
	if (json_object_size(present) && !json_is_true(json_object_get(present, "immutable")))
		return kube_patch(api, COPY, TAKE(map), err);
	if (kube_delete(api, COPY, err) < 0)
		return -1;
	stored = kube_store(api, "POST", MAPS, map, err);
	return stored ? 0 : -1;
}

STEP(publish, .name = "hosted-config", .doing = "writing the settings to kubeadm-config",
     .action = "write the settings to kubeadm-config",
     .done = "wrote the settings to kubeadm-config", .check = check_copy, .apply = write_copy);

int hosted_publish(struct run *r, struct err *err)
{
	return r->now->api ? publish(&r->all, err) : 0;
}
