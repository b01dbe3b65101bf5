/* The step that imports a kit's images into a node's runtime. */
#include <ctype.h>
#include <string.h>

#include "kit/kit.h"
#include "tmpl/tmpl.h"

#define STAGE "/var/lib/hactl/images/"
#define IMAGE_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-/:@"
#define IMAGE_MAX 400

char *kit_image_name(const char *image)
{
	size_t host = strcspn(image, "/"), end = strcspn(image, "@"), tag = end;
	bool has_host = image[host] &&
			(strcspn(image, ".:") < host || !strncmp(image, "localhost/", 10));
	const char *path = has_host ? image + host + 1 : image;
	bool is_hub = !has_host || !strncmp(image, "docker.io/", 10);

	if (!isalnum((unsigned char)*image) || image[strspn(image, IMAGE_CHARACTERS)] ||
	    strlen(image) > IMAGE_MAX || (image[host] && host > end) || !*path)
		return NULL;
	for (const char *c = path; c < image + end; c++)
		tag = *c == ':' ? (size_t)(c - image) : tag;
	return buf_text("%.*s/%s%.*s%s", has_host ? (int)host : 9, has_host ? image : "docker.io",
			is_hub && !strchr(path, '/') ? "library/" : "", (int)(image + tag - path),
			path,
			image[end] ? image + end :
			image[tag] ? image + tag :
				     ":latest");
}

bool kit_is_of_control_plane(const struct inventory *inv, const char *name)
{
	static const char *const names[] = { "/kube-apiserver:", "/kube-controller-manager:",
					     "/kube-scheduler:", "/etcd:" };
	auto_free char *balancer = inv->hosted.config ? kit_image_name(inv->hosted.balancer_image) :
							NULL;

	for (size_t i = 0; i < countof(names); i++)
		if (strstr(name, names[i]))
			return true;
	return balancer && !strcmp(name, balancer);
}

static bool is_for(const struct node *n, const struct kit *k, const struct kit_file *f)
{
	if (f->kind == KIT_IMAGE && n->run->guest && !k->is_loose)
		return kit_is_of_control_plane(n->run->guest->inv, f->name);
	if (n->inv->is_etcd)
		return f->kind == KIT_IMAGE &&
		       (strstr(f->name, "/etcd:") || strstr(f->name, "/pause:"));
	return f->kind == KIT_IMAGE && (n->inv->control_plane || !f->is_for_control_plane);
}

/* What the node lists if it has the file's images. The caller frees it. */
static char *id_of(const struct kit *k, const struct kit_file *f)
{
	char *id = k->is_loose ? buf_text("%s-%lld-%lld", f->name, (long long)f->size,
					  (long long)f->mtime) :
				 strs_copy(f->name);

	for (char *c = id; (c = strpbrk(c, " \t\n"));) /* scripts read it as one word */
		*c = '_';
	return id;
}

static int run_script(struct node *n, const struct kit *k, const struct kit_file *f,
		      const char *path, struct remote_result *res, struct err *err)
{
	auto_free char *id = f ? id_of(k, f) : NULL;
	auto_buf struct buf others = BUF_INIT;

	for (size_t i = 0; !k->is_loose && i < k->n; i++)
		if (k->v[i].kind == KIT_IMAGE)
			buf_printf(&others, "%s ", k->v[i].name);
	const struct remote_var vars[] = {
		{ "how", f ? "import" : "list" },
		{ "socket", n->facts.cri_socket ? n->facts.cri_socket : "" },
		{ "file", path },
		{ "name", f && !k->is_loose ? f->name : "" },
		{ "id", f ? id : "" },
		{ "others", buf_str(&others) },
		{ "guest", n->run->guest ? n->run->guest->inv->name : "" },
		{ NULL, NULL },
	};
	const struct remote_cmd cmd = { .script = tmpl_text("images-import.sh"),
					.vars = vars,
					.timeout_ms = n->run->inv->timeouts.install_ms };

	return remote_check(n->remote, &cmd, res, err);
}

typedef int image_work(struct node *n, const struct kit *k, struct kit_file *f, struct err *err);

/* Calls work, which may be NULL, for each archive that the node lacks. Returns their number. */
static int each_missing(struct node *n, const struct kit *k, image_work *work, struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	int count = 0;

	if (run_script(n, k, NULL, "", &res, err) < 0)
		return -1;
	auto_free char *has = buf_text("\n%s", buf_str(&res.out));

	for (struct kit_file *f = k->v; f < k->v + k->n; f++) {
		auto_free char *id = id_of(k, f), *line = buf_text("\n%s\n", id);

		if (!is_for(n, k, f) || strstr(has, line))
			continue;
		if (work && work(n, k, f, err) < 0)
			return -1;
		count++;
	}
	return count;
}

int kit_has_images(struct node *n, const struct kit *k, struct err *err)
{
	int count = each_missing(n, k, NULL, err);

	return count < 0 ? -1 : !count;
}

static int tell(struct node *n, const struct kit *, struct kit_file *f, struct err *)
{
	run_todo(n, "would import %s", f->name);
	return 0;
}

static int import(struct node *n, const struct kit *k, struct kit_file *f, struct err *err)
{
	auto_free char *path = buf_text(STAGE "%zu.tar", (size_t)(f - k->v));

	if (kit_send(n, "images", k, f, path, err) < 0)
		return -1;
	return run_script(n, k, f, path, NULL, err) < 0 ?
		       err_wrap(err, "cannot import %s", f->name) :
		       0;
}

static int check_images(struct node *n, struct err *err)
{
	int count = each_missing(n, n->images, tell, err);

	if (count < 0)
		return -1;
	return run_done_if(!count, "the runtime lacks %d of the images", count);
}

static int import_images(struct node *n, struct err *err)
{
	return each_missing(n, n->images, import, err) < 0 ? -1 : 0;
}

STEP(import_step, .name = "images", .doing = "importing images", .action = "import images",
     .done = "imported images", .check = check_images, .apply = import_images);

int kit_import_images(struct node *n, const struct kit *k, struct err *err)
{
	n->images = k;
	return k ? import_step(n, err) : 0;
}
