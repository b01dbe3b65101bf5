/* Packages from a kit, for nodes without a source. */
#include <string.h>

#include "base/file.h"
#include "kit/kit.h"
#include "kubeadm/releases.h"
#include "machine/parts.h"

#define LIST_MAX (4 << 20)

int machine_check_kit_version(const struct run *r, const char *version, struct err *err)
{
	const struct kit *k = r->kit;

	if (releases_is_exact(version) ? !strcmp(version, k->kubernetes) :
					 releases_same_minor(version, k->kubernetes))
		return 0;
	return err_set(err, ERR_USAGE,
		       "%s has Kubernetes %s, but the cluster needs %s; run 'hactl download "
		       "--kubernetes-version %s' on another directory",
		       k->dir, k->kubernetes, version, version);
}

static int check_system(const struct machine *m, bool needs_packages, struct err *err)
{
	const struct kit *k = m->node->run->kit;
	const char *arch = machine_arch(machine_fact(m, "arch")), *id = machine_fact(m, "id");
	const char *major = machine_fact(m, "major");
	auto_free char *system = buf_text("%s-%s%s", id, major, strcmp(id, "ubuntu") ? "" : ".04");

	if (!strcmp(arch, k->arch) && (!needs_packages || !strcmp(system, k->system)))
		return 0;
	return err_set(
		err, ERR_USAGE,
		"%s is for %s on %s, but the node has %s on %s; run 'hactl download --system %s "
		"--arch %s' on another directory",
		k->dir, k->system, k->arch, system, arch, system, arch);
}

static int check_packages(const struct kit *k, const struct strs *names, struct err *err)
{
	for (size_t i = 0; i < names->n; i++) {
		auto_free char *what = buf_text("the package %s", names->v[i]);

		if (kit_find(k, KIT_PACKAGE, names->v[i]))
			continue;
		if (strstr(what, "-modules-extra-"))
			return err_set(err, ERR_FAILED,
				       "its kernel needs %s; install that yourself", what);
		return kit_lacks(k, what, err);
	}
	return 0;
}

static const char *file_name(const struct kit_file *f)
{
	return strchr(f->path, '/') + 1;
}

void machine_list_kit(const struct kit *k, struct buf *files)
{
	for (const struct kit_file *f = k->v; f < k->v + k->n; f++)
		if (f->kind == KIT_PACKAGE)
			buf_printf(files, "%s ", file_name(f));
}

static int list_needed(const struct machine *m, const char *list, struct remote_result *res,
		       struct err *err)
{
	const struct kit *k = m->node->run->kit;
	auto_free char *names = strs_join(&m->names, " "), *extras = strs_join(&m->extras, " ");
	auto_buf struct buf files = BUF_INIT;

	machine_list_kit(k, &files);
	const struct remote_var vars[] = { { "files", buf_str(&files) },
					   { "names", names },
					   { "extras", extras },
					   { "version", k->kubernetes + 1 },
					   { "kit", MACHINE_KIT },
					   { "list", list },
					   { NULL, NULL } };

	if (machine_run(m->node, &(struct machine_script){ "machine-needs.sh", NULL, vars, true },
			res, err) < 0)
		return machine_tell_plainly(res, err);
	return 0;
}

/* Lets apt find out whether the kit's packages fit those that the node has. */
static int rehearse(const struct machine *m, struct err *err)
{
	const struct kit *k = m->node->run->kit;
	const struct kit_file *f = kit_find(k, KIT_PACKAGE_LIST, NULL);
	auto_free char *path = f ? buf_text("%s/%s", k->dir, f->path) : NULL;
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_buf struct buf list = BUF_INIT;

	if (!f)
		return kit_lacks(k, "the list of its packages", err);
	if (strcmp(machine_fact(m, "manager"), "apt"))
		return 0;
	return file_read(path, LIST_MAX, &list, err) < 0 ?
		       -1 :
		       list_needed(m, buf_str(&list), &res, err);
}

static int check_image_settings(const struct run *r, struct err *err)
{
	auto_free char *settings = kubeadm_image_settings(r->documents);

	if (r->file_ignored || !strcmp(settings, r->kit->image_settings))
		return 0;
	return err_set(err, ERR_USAGE,
		       "%s has the images for %s, but the cluster uses %s; run 'hactl download' on "
		       "it with "
		       "this kubeadm file",
		       r->kit->dir, r->kit->image_settings, settings);
}

static int check_files(struct run *r, struct err *err)
{
	int rc;

	pthread_mutex_lock(&r->lock);
	rc = kit_check(r->kit, err);
	pthread_mutex_unlock(&r->lock);
	return rc;
}

int machine_check_kit_extras(const struct machine *m, struct err *err)
{
	if (check_system(m, true, err) < 0 || check_files(m->node->run, err) < 0)
		return -1;
	return m->extras.n ? rehearse(m, err) : 0;
}

int machine_check_kit(struct machine *m, struct err *err)
{
	struct run *r = m->node->run;
	bool needs_packages = m->names.n || m->extras.n;
	int rc;

	if (check_image_settings(r, err) < 0 || check_system(m, needs_packages, err) < 0 ||
	    check_packages(r->kit, &m->names, err) < 0 ||
	    check_packages(r->kit, &m->extras, err) < 0)
		return -1;
	rc = kit_has_images(m->node, r->kit, err);
	if (rc < 0 || (rc && !needs_packages))
		return rc < 0 ? -1 : 0;
	rc = check_files(r, err);
	return rc == 0 && needs_packages ? rehearse(m, err) : rc;
}

int machine_send_packages(const struct machine *m, struct err *err)
{
	struct node *n = m->node;
	const struct kit *k = n->run->kit;
	struct kit_file *list = kit_find(k, KIT_PACKAGE_LIST, NULL);
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	if (!list)
		return kit_lacks(k, "the list of its packages", err);
	if (kit_send(n, "install", k, list, MACHINE_KIT "/Packages", err) < 0 ||
	    list_needed(m, "", &res, err) < 0)
		return -1;
	auto_free char *needed = buf_text("\n%s", buf_str(&res.out));

	for (struct kit_file *f = k->v; f < k->v + k->n; f++) {
		auto_free char *line = buf_text("\n%s\n", file_name(f)),
			       *path = buf_text(MACHINE_KIT "/%s", file_name(f));

		if (f->kind == KIT_PACKAGE && strstr(needed, line) &&
		    kit_send(n, "install", k, f, path, err) < 0)
			return -1;
	}
	return 0;
}
