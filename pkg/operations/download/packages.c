/* The packages of Kubernetes, the runtime and the distribution, with all that they depend on. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "download/parts.h"

/* A line of machine_order(). */
struct package {
	char file[200], name[200], path[220], sha256[65], url[2000];
	int64_t size;
};

/* The files are NAME_VERSION_ARCH.deb and NAME-VERSION-RELEASE.ARCH.rpm. */
static void cut_name(char *name)
{
	if (!strcmp(strrchr(name, '.') ?: "", ".deb")) {
		name[strcspn(name, "_")] = '\0';
		return;
	}
	for (int i = 0; i < 2 && strrchr(name, '-'); i++)
		*strrchr(name, '-') = '\0';
}

static bool next_package(const char **at, struct package *p)
{
	int len;

	// NOLINTNEXTLINE(bugprone-unchecked-*): the widths prevent an overflow
	if (sscanf(*at, "%199s %18" SCNd64 " %64s %1999s%n", p->file, &p->size, p->sha256, p->url,
		   &len) != 4)
		return false;
	*at += len;
	/* apt writes the colon after an epoch as %3a, and would read that as part of a URL */
	for (char *c = p->file; (c = strchr(c, '%'));)
		*c = '+';
	snprintf(p->path, sizeof(p->path), "packages/%s", p->file);
	snprintf(p->name, sizeof(p->name), "%s", p->file);
	cut_name(p->name);
	return true;
}

/* Returns the login of the mirror whose address is the longest beginning of url. */
static struct kit_login login_for(const struct inventory *inv, const char *url)
{
	const struct inv_mirror *mirrors[] = { &inv->mirrors.kubernetes, &inv->mirrors.containerd,
					       &inv->download.packages };
	static const char *const fields[] = { "mirrors.kubernetes.loginFile",
					      "mirrors.containerd.loginFile",
					      "download.loginFile" };
	static const char *const paths[] = { "/core", "/linux/", "/" };
	struct kit_login login = { "its mirror's loginFile", NULL };
	size_t longest = 0;

	for (size_t i = 0; i < countof(fields); i++) {
		auto_free char *top = buf_text("%s%s", mirrors[i]->url ?: "", paths[i]);

		if (strlen(top) > longest && !strncmp(url, top, strlen(top))) {
			login = (struct kit_login){ fields[i], mirrors[i]->login_file };
			longest = strlen(top);
		}
	}
	return login;
}

static int add_package(struct download *d, const struct package *p, struct err *err)
{
	const struct download_file f = { KIT_PACKAGE,
					 p->name,
					 p->path,
					 p->url,
					 p->sha256,
					 p->size,
					 login_for(d->run->inv, p->url) };

	return p->size ? download_file(d, &f, err) :
			 kit_add(d->kit, KIT_PACKAGE, p->name, p->path, NULL, err);
}

static int keep_packages(struct download *d, const char *list, struct err *err)
{
	auto_free char *index = buf_text("%s/list", d->work);
	auto_buf struct buf files = BUF_INIT;
	bool uses_manager = false;
	struct package p;

	for (const char *at = list; next_package(&at, &p);) {
		auto_free char *place = download_place(d, p.path, err);

		if (!place)
			return -1;
		buf_printf(&files, "%s ", p.file);
		uses_manager |= !p.size;
	}
	if (uses_manager && machine_get_order(&d->order, buf_str(&files), err) < 0)
		return -1;
	for (const char *at = list; next_package(&at, &p);)
		if (add_package(d, &p, err) < 0)
			return -1;
	if (machine_index_order(&d->order, buf_str(&files), err) < 0)
		return -1;
	return download_copy(d, KIT_PACKAGE_LIST, "the list of packages", "lists", index, err);
}

int download_packages(struct download *d, struct err *err)
{
	auto_buf struct buf list = BUF_INIT;
	const struct kit_file *kubeadm;
	struct package p;

	if (machine_order(&d->order, &list, err) < 0)
		return -1;
	for (const char *at = buf_str(&list); next_package(&at, &p);)
		strs_printf(&d->request->needed, "package %s", p.url);
	if (d->kit && keep_packages(d, buf_str(&list), err) < 0)
		return -1;
	kubeadm = d->kit ? kit_find(d->kit, KIT_PACKAGE, "kubeadm") : NULL;
	return machine_unpack_kubeadm(&d->order, kubeadm ? strchr(kubeadm->path, '/') + 1 : NULL,
				      err);
}
