/* The order of a download. The kit's earlier index stays valid until the new one is complete. */
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "addons/addons.h"
#include "base/file.h"
#include "defaults/defaults.h"
#include "download/parts.h"

static int look_packages(struct node *all, struct err *err)
{
	return download_packages(all->run->data, err);
}

STEP(packages, .name = "download-packages", .doing = "collecting packages", .check = look_packages);

static int look_addons(struct node *all, struct err *err)
{
	struct download *d = all->run->data;
	AUTO(addons_release_needs) struct addons_needs needs = { .work = d->work };

	if (addons_list_needs(d->run, d->order.version, &needs, err) < 0)
		return -1;
	strs_add_all(&d->images, &needs.images);
	for (size_t i = 0; i < needs.places.n; i++) {
		strs_printf(&d->request->needed, "addon %s", needs.places.v[i]);
		if (d->kit && download_copy(d, KIT_ADDON, needs.places.v[i], "addons",
					    needs.paths.v[i], err) < 0)
			return -1;
	}
	return 0;
}

STEP(addons, .name = "download-addons", .doing = "collecting addons", .check = look_addons);

static int look_images(struct node *all, struct err *err)
{
	return download_list_images(all->run->data, err) < 0 ? -1 :
							       download_images(all->run->data, err);
}

STEP(images, .name = "download-images", .doing = "collecting images", .check = look_images);

static int look_etcd(struct node *all, struct err *err)
{
	return download_etcd(all->run->data, err);
}

STEP(etcd, .name = "download-etcd", .doing = "collecting etcdutl", .check = look_etcd);

static bool lists(const struct kit *k, const char *path)
{
	for (size_t i = 0; i < k->n; i++)
		if (!strcmp(k->v[i].path, path))
			return true;
	return false;
}

/* Only what the earlier index has: other files are the user's. */
static void remove_outdated(const struct download *d)
{
	for (size_t i = 0; d->earlier && i < d->earlier->n; i++) {
		const char *path = d->earlier->v[i].path;
		auto_err struct err ignored = ERR_INIT;
		auto_free char *place = lists(d->kit, path) ? NULL :
							      download_place(d, path, &ignored);

		if (place)
			unlink(place);
	}
}

static int finish(struct download *d, struct err *err)
{
	struct kit *k = d->kit;
	int64_t size = 0;

	k->kubernetes = strs_copy(d->order.version);
	k->system = strs_copy(d->order.system);
	k->arch = strs_copy(d->order.arch);
	k->image_settings = kubeadm_image_settings(d->run->documents);
	if (kit_write_index(k, err) < 0)
		return -1;
	remove_outdated(d);
	for (size_t i = 0; i < k->n; i++) {
		auto_free char *note = buf_text("%s/%s" DOWNLOAD_SUM, d->top, k->v[i].path);

		unlink(note);
		size += k->v[i].size;
	}
	d->run->changed = d->fetched > 0;
	snprintf(d->request->summary, sizeof(d->request->summary),
		 "%.200s has Kubernetes %s for %s on %s: %zu files, %d MB", k->dir, k->kubernetes,
		 k->system, k->arch, k->n, (int)(size >> 20));
	return 0;
}

/* Returns a descriptor that holds the directory's lock. */
static int open_directory(struct download *d, struct err *err)
{
	const char *dir = d->request->dir;
	auto_err struct err none = ERR_INIT;
	int fd;

	if (file_mkdirs(dir, 0755, err) < 0)
		return -1;
	if (!(d->top = realpath(dir, NULL)) ||
	    (fd = open(d->top, O_RDONLY | O_DIRECTORY | O_CLOEXEC)) < 0)
		return err_errno(err, "%s", dir);
	d->kit = kit_new(dir);
	d->earlier = kit_read_index(dir, &none);
	if (flock(fd, LOCK_EX | LOCK_NB) < 0)
		err_set(err, ERR_LOCKED,
			"another 'hactl download' is filling %s; wait until it ends", dir);
	else if (!d->earlier && faccessat(fd, KIT_INDEX, F_OK, AT_SYMLINK_NOFOLLOW) == 0)
		err_set(err, ERR_USAGE, "%s", none.msg);
	else
		return fd;
	close(fd);
	return -1;
}

/* Not in the kit's directory, because apt cannot use every path. A run that was killed leaves its
 * directory for a day. */
static int make_work(struct download *d, struct err *err)
{
	static const char script[] =
		"set -e; base=${XDG_CACHE_HOME:-$HOME/.cache}/hactl; mkdir -p \"$base\"\n"
		"find \"$base\" -maxdepth 1 -name 'download.*' -mtime +0 -exec rm -rf {} +\n"
		"mktemp -d \"$base/download.XXXXXX\"";
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	if (download_run(d, script, NULL, &res, err) < 0)
		return -1;
	d->work = MUST(strndup(res.out.data, strcspn(res.out.data, "\n")));
	return 0;
}

static char *copy_either(const char *given, const char *otherwise)
{
	return given || otherwise ? strs_copy(given ? given : otherwise) : NULL;
}

static int imagine_node(struct download *d, struct err *err)
{
	const struct inventory *inv = d->run->inv;
	const struct inv_node *first = run_machines(d->run)->inv->nodes;

	d->here = (struct node){
		.run = d->run, .inv = first, .name = first->name, .remote = remote_local()
	};
	d->here.remote->root = REMOTE_ROOT_NONE;
	d->order = (struct machine_order){
		.node = &d->here,
		.system = copy_either(d->request->system, inv->download.system),
		.arch = copy_either(d->request->arch, inv->download.arch),
		.version = copy_either(d->request->version, NULL)
	};
	return facts_parse("end=1\n", &d->here.facts, err);
}

static int collect(struct download *d, struct err *err)
{
	struct node *all = &d->run->all;
	auto_close int lock = d->request->dir ? open_directory(d, err) : -1;

	if ((d->request->dir && lock < 0) || make_work(d, err) < 0)
		return -1;
	d->order.top = d->top;
	d->order.work = d->work;
	run_phase(d->run, "download");
	if (packages(all, err) < 0 || defaults_resolve(d->run, err) < 0)
		return -1;
	if (addons(all, err) < 0 || images(all, err) < 0 || etcd(all, err) < 0)
		return -1;
	return d->kit ? finish(d, err) : 0;
}

static void release(struct download *d)
{
	const struct remote_var vars[] = { { "work", d->work ? d->work : "" }, { NULL, NULL } };
	auto_err struct err ignored = ERR_INIT;

	remote_interrupt(false);
	if (d->work)
		(void)!download_run(d, "rm -rf \"$work\"", vars, NULL, &ignored);
	machine_release_order(&d->order);
	remote_close(d->here.remote);
	facts_release(&d->here.facts);
	kit_free(d->kit);
	kit_free(d->earlier);
	strs_release(&d->images);
	strs_release(&d->of_control_plane);
	free(d->etcd_patch);
	free(d->top);
	free(d->work);
}

int download_all(struct run *r, struct download_request *q, struct err *err)
{
	AUTO(release) struct download d = { .run = r, .request = q };

	r->data = &d;
	return imagine_node(&d, err) < 0 ? -1 : collect(&d, err);
}
