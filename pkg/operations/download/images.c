/* Container images, and the release of etcd that belongs to its image. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "addons/policies.h"
#include "base/file.h"
#include "defaults/defaults.h"
#include "download/parts.h"
#include "kit/fetch.h"
#include "kubeadm/releases.h"
#include "pki/pki.h"
#include "render/render.h"
#include "run/send.h"
#include "tmpl/tmpl.h"

#define ETCD_URL "https://github.com/etcd-io/etcd/releases/download"
#define SUMS_MAX (64 << 10)

/* kubeadm checks the node's address, and would look for a runtime on this machine. */
static int render(const struct download *d, struct buf *out, struct err *err)
{
	const char *services = run_plane(d->run)->service_subnet;
	const struct render_init in = {
		.kubeadm = d->order.version,
		.kubernetes_version = d->order.version,
		.endpoint = inventory_inside(d->run->inv).text,
		.cert_sans = (const char *const[]){ NULL },
		.node_name = d->here.name,
		.advertise_address = strcspn(services, ":") < strcspn(services, ".") ?
					     "2001:db8::1" :
					     "192.0.2.1",
		.cri_socket = "/run/containerd/containerd.sock",
		.is_imagined = true,
	};

	buf_reserve(out, 64 << 10);
	return render_init(d->run->documents, &in, out, err);
}

/* Call it after the addons' images were added. */
static void add_image(struct download *d, const char *image)
{
	auto_free char *name = kit_image_name(image);

	if (name && kit_is_of_control_plane(d->run->inv, name) && !strs_has(&d->images, image))
		strs_add(&d->of_control_plane, name);
	strs_add(&d->images, image);
}

/* A cluster with Flannel that is created without the controller can get it later. */
static bool may_get_policies(const struct run *r)
{
	return addons_wants_policies(r) || (r->inv->plugin.policies != INV_OFF &&
					    !strcmp(r->inv->plugin.name ?: "", "flannel"));
}

/* An upgrade to this release may give etcd a patch release of its old minor one first. */
static void add_etcd_patch(struct download *d, const char *image)
{
	const char *at = strstr(image, "/etcd:"),
		   *tag = at ? releases_etcd_on_the_way(d->order.version, at + 6) : NULL;

	if (!tag || d->run->hosts)
		return;
	auto_free char *patch = buf_text("%.*s/etcd:%s", (int)(at - image), image, tag);

	add_image(d, patch);
	free(d->etcd_patch);
	d->etcd_patch = kit_image_name(patch);
}

int download_list_images(struct download *d, struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_wipe struct buf config = BUF_INIT;

	if (render(d, &config, err) < 0)
		return -1;
	const struct remote_var vars[] = { { "work", d->work },
					   { "config", buf_str(&config) },
					   { NULL, NULL } };

	if (download_run(d,
			 "printf %s \"$config\" | \"$work/kubeadm\" config images list --config "
			 "/dev/stdin",
			 vars, &res, err) < 0)
		return err_wrap(err, "kubeadm cannot list its images");
	for (char *rest = res.out.data, *line; (line = strsep(&rest, "\n"));)
		if (*line) {
			add_image(d, line);
			add_etcd_patch(d, line);
		}
	if (may_get_policies(d->run))
		add_image(d, ADDONS_POLICIES_IMAGE);
	if (d->run->hosts)
		add_image(d, d->run->inv->hosted.balancer_image);
	return 0;
}

/* ---- images ---- */

static const struct inv_registry *mirror_of(const struct inventory *inv, const char *image)
{
	size_t host = strcspn(image, "/");

	for (size_t i = 0; i < inv->mirrors.nregistries; i++)
		if (strlen(inv->mirrors.registries[i].name) == host &&
		    !strncmp(inv->mirrors.registries[i].name, image, host))
			return &inv->mirrors.registries[i];
	return NULL;
}

/* A path in a mirror's URL stands for /v2. The caller frees it. */
static char *source_of(const struct inv_registry *mirror, const char *image)
{
	const char *host = mirror ? strstr(mirror->url, "//") + 2 : "",
		   *path = host + strcspn(host, "/");

	if (!mirror)
		return strs_copy(image);
	return buf_text("%.*s%s%s", (int)(path - host), host,
			path + (strncmp(path, "/v2", 3) ? 0 : 3), strchr(image, '/'));
}

static int pull(struct download *d, const char *image, const char *place, struct err *err)
{
	const struct inv_registry *mirror = mirror_of(d->run->inv, image);
	const char *digest = strstr(image, "@sha256:");
	auto_free char *source = source_of(mirror, image), *part = buf_text("%s.part", place),
		       *name = digest ? buf_text("%.*s:%.12s", (int)(digest - image), image,
						 digest + 8) :
					strs_copy(image);
	auto_wipe struct buf login = BUF_INIT;

	if (mirror && inventory_read_login("mirrors.registries.loginFile", mirror->login_file,
					   &login, err) < 0)
		return -1;
	const struct remote_var vars[] = {
		{ "PATH", getenv("PATH") ?: "" },
		{ "source", source },
		{ "name", name },
		{ "arch", d->order.arch },
		{ "file", part },
		{ "login", buf_str(&login) },
		{ "ca", mirror && mirror->ca ? mirror->ca : "" },
		{ "plain", mirror && !strncmp(mirror->url, "http:", 5) ? "yes" : "" },
		{ NULL, NULL },
	};

	if (download_run(d, tmpl_text("image-pull.sh"), vars, NULL, err) < 0) {
		kit_advise_login("its registry's loginFile in mirrors.registries", err);
		return err_wrap(err, "cannot download the image %s", source);
	}
	d->fetched++;
	return rename(part, place) < 0 ? err_errno(err, "cannot write %s", place) : 0;
}

/* A file gets its name when it is complete. The caller frees it. */
static char *path_of(const struct download *d, const char *image)
{
	const char *last = strrchr(image, '/') + 1;
	int len = (int)strcspn(last, ":@");
	char sum[65];

	pki_sha256(image, strlen(image), sum);
	return buf_text("images/%s-%.*s-%.12s.tar", d->order.arch, len < 60 ? len : 60, last, sum);
}

/* Appends the checksum that the file had when it was downloaded, if that is known. */
static void recall_sum(const struct download *d, const char *image, const char *note,
		       struct buf *sum)
{
	const struct kit_file *earlier = d->earlier ? kit_find(d->earlier, KIT_IMAGE, image) : NULL;
	auto_err struct err ignored = ERR_INIT;

	if (file_read(note, 64, sum, &ignored) < 0 && earlier)
		buf_puts(sum, earlier->sha256);
}

static int keep_image(struct download *d, const char *image, struct err *err)
{
	auto_free char *path = path_of(d, image), *place = download_place(d, path, err),
		       *note = buf_text("%s/%s" DOWNLOAD_SUM, d->top, path);
	auto_buf struct buf sum = BUF_INIT;
	struct kit_file *f;
	bool is_there;

	if (!place)
		return -1;
	recall_sum(d, image, note, &sum);
	is_there = sum.len && kit_has_file(d->kit, path, sum.data);
	if ((!is_there && pull(d, image, place, err) < 0) ||
	    kit_add(d->kit, KIT_IMAGE, image, path, is_there ? sum.data : NULL, err) < 0)
		return -1;
	f = &d->kit->v[d->kit->n - 1];
	f->is_for_control_plane = strs_has(&d->of_control_plane, image);
	unlink(note);
	return file_write(note, f->sha256, strlen(f->sha256), 0644, err);
}

/* A mirror may have only the images that a cluster cannot do without. */
static int do_without(struct download *d, const char *image, struct err *err)
{
	bool is_patch = !strcmp(image, d->etcd_patch ?: "");

	if ((!is_patch && strcmp(image, ADDONS_POLICIES_IMAGE) != 0) || run_stopped(d->run))
		return -1;
	auto_free char *why = strs_copy(err->msg);

	err_clear(err);
	if (!is_patch)
		return defaults_leave_out(d->run, ADDONS_POLICIES, why, err);
	run_warn(&d->run->all,
		 "%s; a new cluster does not need it, but an upgrade from the minor release before "
		 "stops without it",
		 why);
	return 0;
}

int download_images(struct download *d, struct err *err)
{
	for (size_t i = 0; i < d->images.n && !run_stopped(d->run); i++) {
		auto_free char *image = kit_image_name(d->images.v[i]);

		if (!image)
			return err_set(err, ERR_CONFIG, "'%s' is not the name of an image",
				       d->images.v[i]);
		auto_free char *line = buf_text("image %s", image),
			       *progress = buf_text("%zu of %zu, %s", i + 1, d->images.n, image);

		if (strs_has(&d->request->needed, line))
			continue;
		strs_add(&d->request->needed, line);
		if (!strcmp(strrchr(image, ':'), ":latest"))
			run_warn(&d->run->all,
				 "%s has no fixed tag, so a kubelet pulls it again unless its pod "
				 "has "
				 "imagePullPolicy: IfNotPresent",
				 image);
		run_progress(&d->run->all, "download", progress);
		if (d->kit && keep_image(d, image, err) < 0 && do_without(d, image, err) < 0)
			return -1;
	}
	return run_stopped(d->run) ?
		       err_set(err, ERR_INTERRUPTED, "interrupted while downloading images") :
		       0;
}

/* ---- etcd ---- */

/* "v3.6.5" of ".../etcd:3.6.5-0", or NULL. The caller frees it. */
static char *etcd_version(const struct strs *images)
{
	for (size_t i = 0; i < images->n; i++) {
		const char *tag = strstr(images->v[i], "/etcd:");
		unsigned int parts[3];

		// NOLINTNEXTLINE(bugprone-unchecked-*): the widths prevent an overflow
		if (tag && sscanf(tag + 6 + (tag[6] == 'v'), "%3u.%3u.%3u", parts, parts + 1,
				  parts + 2) == 3)
			return buf_text("v%u.%u.%u", parts[0], parts[1], parts[2]);
	}
	return NULL;
}

static struct kit_login etcd_login(const struct download *d)
{
	return (struct kit_login){ "download.etcdLoginFile",
				   d->run->inv->download.etcd_login_file };
}

static int find_sum(struct download *d, const char *release, const char *file, char sum[65],
		    struct err *err)
{
	auto_free char *url = buf_text("%s/SHA256SUMS", release),
		       *path = buf_text("%s/sums", d->work), *end = buf_text("  %s\n", file);
	struct node_bar bar = { .node = &d->run->all, .step = "download", .name = "SHA256SUMS" };
	const struct kit_fetch fetch = { url, NULL, SUMS_MAX, node_show_bar, &bar, etcd_login(d) };
	auto_buf struct buf sums = BUF_INIT;
	const char *at;

	if (kit_fetch(&fetch, path, err) < 0 || file_read(path, SUMS_MAX, &sums, err) < 0)
		return -1;
	buf_puts(&sums, "\n");
	at = strstr(sums.data, end);
	if (at && at - sums.data >= 64 && sscanf(at - 64, "%64[0-9a-f]", sum) == 1 &&
	    strlen(sum) == 64)
		return 0;
	return err_set(err, ERR_FAILED, "%s has no checksum for %s; check download.etcd", url,
		       file);
}

int download_etcd(struct download *d, struct err *err)
{
	auto_free char *version = etcd_version(&d->of_control_plane);
	char sum[65];

	if (!version)
		return 0;
	auto_free char *release = buf_text("%s/%s", d->run->inv->download.etcd ?: ETCD_URL,
					   version),
		       *file = buf_text("etcd-%s-linux-%s.tar.gz", version, d->order.arch),
		       *url = buf_text("%s/%s", release, file), *path = buf_text("etcd/%s", file);

	strs_printf(&d->request->needed, "file %s", url);
	if (!d->kit)
		return 0;
	if (find_sum(d, release, file, sum, err) < 0)
		return -1;
	return download_file(d,
			     &(struct download_file){ KIT_ETCD, file, path, url, sum, 0,
						      etcd_login(d) },
			     err);
}
