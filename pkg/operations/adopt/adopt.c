/* Turns the settings that a cluster runs into a kubeadm file, and saves all files. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

#include "adopt/parts.h"
#include "keys/keys.h"
#include "base/file.h"
#include "kube/client.h"
#include "settings/settings.h"

#define MAX_FILE (1 << 20) /* as for kubeadm.files */

void adopt_release(struct adopt *a)
{
	free(a->name);
	free(a->endpoint);
	free(a->carried_by);
	buf_release(&a->nodes);
	buf_release(&a->inventory);
	buf_release(&a->failover);
	buf_wipe(&a->kubeadm);
	tree_release(&a->files);
	strs_release(&a->differently);
	strs_release(&a->edits);
	strs_release(&a->unmanaged);
}

/* ---- the kubeadm file ---- */

/* hactl.yaml has the endpoint and the name. The version is left to the cluster, so that an upgrade
 * needs no edit. */
static bool is_worth_writing(const struct run *r, const json_t *settings, const char *key)
{
	const struct adopt *a = r->data;

	if (plane_matches(key, "@(kubernetesVersion|controlPlaneEndpoint)") ||
	    (a->name && !strcmp(key, "clusterName")) ||
	    (plane_matches(key, "apiServer/certSANs/*") &&
	     !strcasecmp(strrchr(key, '/') + 1, r->inv->endpoint_host)))
		return false;
	return !strcmp(key, "kubelet/cgroupDriver") ||
	       (!plane_is_default(settings, key) && !plane_is_added(settings, key));
}

/* All nodes get these documents, so hactl refuses a file with the address of one in them. */
static bool fits_one_node(const struct run *r, const json_t *settings, const char *key)
{
	const char *value = kube_text(settings, key);
	auto_free char *host = address_of_url(value);

	if (!plane_matches(key, "@(kubelet|kubeProxy)/@(address|*[bB]indAddress)"))
		return !strcmp(key, "kubelet/providerID");
	for (const struct inv_node *n = r->inv->nodes; n < r->inv->nodes + r->inv->nnodes; n++)
		if (address_same(value, n->address) || address_same(host, n->address) ||
		    !strcmp(host, n->name))
			return true;
	return false;
}

static void take_setting(const struct run *r, json_t *own, const json_t *settings, const char *key)
{
	struct adopt *a = r->data;
	auto_free char *path = plane_show_key(key);

	if (fits_one_node(r, settings, key))
		strs_printf(&a->differently,
			    "remove %s from the settings of all nodes, because '%s' fits only one",
			    path, kube_text(settings, key));
	else
		plane_copy(own, settings, key);
}

static void write_kubeadm(const struct run *r, const json_t *settings, struct buf *out)
{
	auto_json json_t *own = json_object();
	const char *key;

	PLANE_EACH(key, settings)
		if (is_worth_writing(r, settings, key))
			take_setting(r, own, settings, key);
	buf_reserve(out, 64 << 10);
	buf_puts(out, "# What 'hactl adopt' has found, without kubeadm's defaults.\n");
	for (enum plane_doc doc = 0; doc < PLANE_DOCS; doc++)
		if (plane_has_doc(own, doc)) {
			buf_puts(out, doc ? "---\n" : "");
			plane_write_doc(own, doc, out);
		}
	if (run_plane(r)->api_port != 6443)
		buf_printf(out,
			   "---\napiVersion: %s\nkind: InitConfiguration\n"
			   "localAPIEndpoint:\n  bindPort: %d\n",
			   kube_text(settings, "apiVersion"), run_plane(r)->api_port);
}

/* ---- the files that it names ---- */

static bool get(const struct node *n, const char *path, struct buf *out)
{
	auto_err struct err ignored = ERR_INIT; /* a directory, or too large */
	bool found = false;

	buf_reserve(out, 64 << 10);
	return remote_get(n->remote, &path, 1, out, &found, MAX_FILE, &ignored) == 0 && found;
}

static bool is_same_everywhere(const struct run *r, const char *path, const struct buf *text)
{
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++) {
		auto_wipe struct buf own = BUF_INIT;

		if (n->inv->control_plane && n->remote && n != r->now->seed &&
		    (!get(n, path, &own) || own.len != text->len ||
		     memcmp(buf_str(&own), buf_str(text), own.len) != 0))
			return false;
	}
	return true;
}

static bool is_kubeadms(const struct run *r, const char *path)
{
	auto_free char *name = plane_pki_name(run_plane(r), path);

	return strs_has(&run_plane(r)->shared, name) ||
	       plane_matches(name, "@(etcd/*|apiserver?(-*-client).*|front-proxy-client.*|"
				   "/etc/kubernetes/@(*admin|controller-manager|scheduler).conf)");
}

/* Control-plane nodes that join need them, too. */
static void copy_file(const struct run *r, const char *path)
{
	struct adopt *a = r->data;
	struct tree *t = &a->files;
	auto_free char *clean = plane_clean_path(path);
	auto_wipe struct buf text = BUF_INIT;

	if (is_kubeadms(r, clean) || strs_has(&t->paths, clean) ||
	    plane_matches(clean, "*/@(" PLANE_SECRETS_FILE "|" PLANE_AUDIT_FILE ")"))
		return;
	if (t->paths.n == TREE_USERS_FILES || !plane_matches(clean, "/[!.]*/*") ||
	    strstr(clean, "/../") || !get(r->now->seed, clean, &text) ||
	    !is_same_everywhere(r, clean, &text)) {
		strs_printf(&a->differently,
			    "copy %s to nodes that join, if you add it to kubeadm.files; it is not "
			    "the same single file on all nodes",
			    clean);
		return;
	}
	t->data[t->paths.n] = text;
	text = (struct buf)BUF_INIT;
	strs_add(&t->paths, clean);
}

/* A volume can be a single file, such as the scheduler's configuration. */
static void copy_mounted(const struct run *r, const struct plane_pod *pod)
{
	for (size_t i = 1; i < pod->mounts.n; i += 2)
		if (plane_matches(pod->mounts.v[i], "*.@(yaml|yml|json)"))
			copy_file(r, pod->mounts.v[i]);
}

static int copy_files(const struct run *r, struct err *err)
{
	const struct adopt *a = r->data;
	auto_kubeadm struct kubeadm_config *c = kubeadm_load(ADOPT_KUBEADM, buf_str(&a->kubeadm),
							     a->kubeadm.len, err);
	auto_strs struct strs needed = STRS_INIT, read = STRS_INIT;

	if (!c)
		return -1;
	kubeadm_list_files(c, &needed, &read);
	for (size_t i = 0; i < needed.n; i++)
		copy_file(r, needed.v[i]);
	for (enum plane_part part = 0; part < PLANE_PARTS; part++)
		copy_mounted(r, &node_plane(r->now->seed)->pods[part]);
	return 0;
}

/* ---- all of it ---- */

static void advise(const struct run *r, const json_t *settings)
{
	struct adopt *a = r->data;

	if (!plane_value(settings, "apiServer/extraArgs/shutdown-delay-duration"))
		strs_add(&a->differently,
			 "let an API server that stops answer for 3 s more, so that the VIP can "
			 "leave first; a node gets that when its manifest changes");
	if (!run_plane(r)->external_etcd &&
	    !plane_value(settings, "etcd/local/extraArgs/initial-cluster-state"))
		strs_add(&a->differently,
			 "keep an etcd member without data from starting a second cluster; a node "
			 "gets that when its manifest changes");
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (!n->remote)
			run_warn(n, "was not reached, so its edits by hand are not in the files; "
				    "correct its SSH settings in hactl.yaml, and run 'hactl diff'");
}

int adopt_read_cluster(struct run *r, struct err *err)
{
	struct adopt *a = r->data;
	auto_json json_t *settings = NULL, *kubelets = json_object();
	auto_inventory struct inventory inv = { 0 };

	r->reads_certs = true;
	if (cluster_open(r, err) == 0)
		settings = settings_export(r, kubelets, &a->edits, err);
	if (!settings)
		return -1;
	keys_set_use(r, settings, false); /* hactl adds that option */
	adopt_take_failover(r, settings);
	adopt_take_groups(r, kubelets);
	write_kubeadm(r, settings, &a->kubeadm);
	if (copy_files(r, err) < 0 || adopt_write_inventory(r, err) < 0)
		return -1;
	advise(r, settings);
	adopt_list_traits(r);
	return inventory_parse(ADOPT_INVENTORY, buf_str(&a->inventory), a->inventory.len, &inv,
			       err);
}

int adopt_check_room(struct err *err)
{
	static const char *const names[] = { ADOPT_INVENTORY, ADOPT_KUBEADM, ADOPT_FILES };
	struct stat st;

	for (size_t i = 0; i < countof(names); i++)
		if (lstat(names[i], &st) == 0)
			return err_set(err, ERR_FAILED,
				       "'%s' exists; run 'hactl adopt' in an empty directory",
				       names[i]);
	return access(".", W_OK) < 0 ? err_errno(err, "cannot write to the current directory") : 0;
}

static int save(const char *path, const struct buf *text, mode_t mode, struct strs *paths,
		struct err *err)
{
	strs_add(paths, path);
	if (strchr(path, '/') && file_make_room(path, err) < 0)
		return -1;
	return file_write(path, buf_str(text), text->len, mode, err);
}

/* Options and files may have secrets. */
int adopt_save(const struct adopt *a, struct strs *paths, struct err *err)
{
	if (adopt_check_room(err) < 0 ||
	    save(ADOPT_INVENTORY, &a->inventory, 0644, paths, err) < 0 ||
	    save(ADOPT_KUBEADM, &a->kubeadm, 0600, paths, err) < 0)
		return -1;
	for (size_t i = 0; i < a->files.paths.n; i++) {
		auto_free char *path = buf_text(ADOPT_FILES "%s", a->files.paths.v[i]);

		if (save(path, &a->files.data[i], 0600, paths, err) < 0)
			return -1;
	}
	return 0;
}
