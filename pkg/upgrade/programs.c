#define _GNU_SOURCE
#include "upgrade/upgrade.h"

#include <fcntl.h>
#include <glob.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "machine/machine.h"
#include "run/send.h"
#include "tmpl/tmpl.h"

#define STAGE "/var/lib/hactl/upgrade/"
#define IMPORTED STAGE "imported"
#define PACKAGES_MB 300 /* of kubeadm, kubelet and kubectl 1.34, downloaded and unpacked */
#define FILES_MS (10 * 60 * 1000) /* for a node with slow disks */

/* What --binaries has. */
static const char *const programs[] = { "kubeadm", "kubelet", "kubectl" };
enum { PROGRAMS = sizeof(programs) / sizeof(*programs) };

/* ---- large files ---- */

/* A file on this machine. id also tells apart its versions. */
struct source {
	struct node_source file;
	char *id, *pieces; /* pieces: the directory on the node */
};

static void release_source(struct source *s)
{
	if (s->file.fd >= 0)
		close(s->file.fd);
	free(s->id);
	free(s->pieces);
}

static int open_source(const char *path, struct source *s, struct err *err)
{
	struct stat st;

	*s = (struct source){ .file.name = strrchr(path, '/') + 1,
			      .file.fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK) };
	if (s->file.fd < 0 || fstat(s->file.fd, &st) < 0)
		return err_errno(err, "%s", path);
	if (!S_ISREG(st.st_mode) || !st.st_size)
		return err_set(err, ERR_USAGE, "%s is %s", path,
			       S_ISREG(st.st_mode) ? "empty" : "not a file");
	s->file.size = st.st_size;
	s->id = buf_text("%s-%lld-%lld", s->file.name, (long long)st.st_size,
			 (long long)st.st_mtime);
	for (char *c = s->id; (c = strpbrk(c, " \t\n"));) /* scripts read it as one word */
		*c = '_';
	s->pieces = buf_text(STAGE "%s", s->id);
	return 0;
}

/* ---- programs ---- */

static int run_programs(struct node *n, const char *how, const char *names, const char *pieces,
			struct remote_result *res, struct err *err)
{
	const struct remote_var vars[] = {
		{ "how", how },       { "names", names },
		{ "pieces", pieces }, { "version", n->run->opt.upgrade.version },
		{ NULL, NULL },
	};
	const struct remote_cmd cmd = {
		.script = tmpl_text("programs.sh"),
		.vars = vars,
		.timeout_ms = FILES_MS,
	};

	return remote_check(n->remote, &cmd, res, err);
}

/* Lists the programs that the node needs and does not have, separated by newlines. */
static int list_missing(struct node *n, struct buf *out, struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_strs struct strs names = STRS_INIT;

	if (node_facts(n, err) < 0)
		return -1;
	if (!upgrade_is_at(n->facts.kubeadm_text, n->run))
		strs_add(&names, "kubeadm");
	if (!upgrade_is_at(n->facts.kubelet, n->run))
		strs_add(&names, "kubelet kubectl");
	if (!names.n)
		return 0;
	auto_free char *list = strs_join(&names, " ");

	if (run_programs(n, "missing", list, "", &res, err) < 0)
		return -1;
	buf_puts(out, buf_str(&res.out));
	return 0;
}

static int check_programs(struct node *n, struct err *err)
{
	auto_buf struct buf missing = BUF_INIT;

	if (list_missing(n, &missing, err) < 0)
		return -1;
	return !missing.len && upgrade_is_at(n->facts.kubeadm_text, n->run);
}

static int copy_program(struct node *n, const char *name, struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	AUTO(release_source) struct source s = { .file.fd = -1 };
	auto_free char *path = buf_text("%s/%s", n->run->opt.upgrade.binaries, name);

	if (open_source(path, &s, err) < 0 || node_send(n, "programs", &s.file, s.pieces, err) < 0)
		return -1;
	return run_programs(n, "prepare", name, s.pieces, &res, err);
}

int programs_install(struct node *n, const char *names, struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	n->stale = true;
	if (n->run->opt.upgrade.binaries)
		return run_programs(n, "install", names, "", &res, err);
	return n->run->opt.install ?
		       machine_install_release(n, names, n->run->opt.upgrade.version, err) :
		       0;
}

int programs_finish(struct node *n, struct err *err)
{
	return n->run->opt.install ? machine_finish(n, err) : 0;
}

static int copy_programs(struct node *n, struct err *err)
{
	auto_buf struct buf missing = BUF_INIT;
	char *save = NULL;

	if (list_missing(n, &missing, err) < 0)
		return -1;
	for (char *p = missing.len ? strtok_r(missing.data, "\n", &save) : NULL; p;
	     p = strtok_r(NULL, "\n", &save))
		if (copy_program(n, p, err) < 0)
			return -1;
	return programs_install(n, "kubeadm", err);
}

static int check_kubeadm(struct node *n, struct err *err)
{
	return node_facts(n, err) < 0 ? -1 : upgrade_is_at(n->facts.kubeadm_text, n->run);
}

static int install_kubeadm(struct node *n, struct err *err)
{
	return programs_install(n, "kubeadm", err);
}

int programs_provide(struct node *n, struct err *err)
{
	static const struct step copy = {
		.name = "programs",
		.doing = "copying programs",
		.action = "copy programs",
		.done = "copied programs",
		.check = check_programs,
		.apply = copy_programs,
	};
	static const struct step install = {
		.name = "install",
		.doing = "installing kubeadm",
		.action = "install kubeadm",
		.done = "installed kubeadm",
		.check = check_kubeadm,
		.apply = install_kubeadm,
	};

	if (n->run->opt.upgrade.binaries)
		return run_step(n, &copy, err);
	return n->run->opt.install ? run_step(n, &install, err) : 0;
}

/* ---- images ---- */

static int list_images(const struct run *r, glob_t *found, struct err *err)
{
	const char *dir = r->opt.upgrade.images;
	auto_buf struct buf pattern = BUF_INIT;

	for (const char *c = dir; *c; c++)
		buf_printf(&pattern, "%s%c", is_any_of(*c, "*?[\\") ? "\\" : "", *c);
	buf_puts(&pattern, "/*.tar");
	if (glob(pattern.data, 0, NULL, found) == 0)
		return 0;
	return err_set(err, ERR_USAGE, "--images: %s has no *.tar files", dir);
}

typedef int image_work(struct node *n, const struct source *s, struct err *err);

/* Calls work with every archive that the node has not imported. Returns how many there are. */
static int each_image(struct node *n, image_work *work, struct err *err)
{
	/* a kubelet whose disk is nearly full removes unused images */
	static const char script[] = "[ -f " IMPORTED " ] || exit 0\n"
				     "all=$(ctr -n k8s.io images ls -q)\n"
				     "while read -r id names; do\n"
				     "	for name in $names; do echo \"$all\" | grep -qF \"$name\" "
				     "|| continue 2; done\n"
				     "	echo \"$id\"\n"
				     "done <" IMPORTED "\n";
	const struct remote_cmd cmd = { .script = script };
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	AUTO(globfree) glob_t found = { 0 };
	int left = 0;

	if (list_images(n->run, &found, err) < 0 || remote_check(n->remote, &cmd, &res, err) < 0)
		return -1;
	for (size_t i = 0; i < found.gl_pathc; i++) {
		AUTO(release_source) struct source s = { .file.fd = -1 };

		if (open_source(found.gl_pathv[i], &s, err) < 0)
			return -1;
		if (strstr(buf_str(&res.out), s.id))
			continue;
		if (work && work(n, &s, err) < 0)
			return -1;
		left++;
	}
	return left;
}

static int import(struct node *n, const struct source *s, struct err *err)
{
	const struct remote_var vars[] = {
		{ "pieces", s->pieces },
		{ "done", IMPORTED },
		{ "id", s->id },
		{ NULL, NULL },
	};
	const struct remote_cmd cmd = {
		.script = tmpl_text("images-import.sh"),
		.vars = vars,
		.timeout_ms = FILES_MS,
	};

	if (node_send(n, "images", &s->file, s->pieces, err) < 0)
		return -1;
	return remote_check(n->remote, &cmd, NULL, err);
}

static int check_images(struct node *n, struct err *err)
{
	int left = each_image(n, NULL, err);

	return left < 0 ? -1 : !left;
}

static int import_images(struct node *n, struct err *err)
{
	return each_image(n, import, err) < 0 ? -1 : 0;
}

int programs_import(struct node *n, struct err *err)
{
	static const struct step step = {
		.name = "images",
		.doing = "importing images",
		.action = "import images",
		.done = "imported images",
		.check = check_images,
		.apply = import_images,
	};

	return n->run->opt.upgrade.images ? run_step(n, &step, err) : 0;
}

static int run_pull(struct node *n, const char *how, struct remote_result *res, struct err *err)
{
	const struct run *r = n->run;
	struct kubeadm_facts cluster;

	kubeadm_facts(r->now->documents, &cluster);
	const struct remote_var vars[] = {
		{ "how", how },
		{ "version", r->opt.upgrade.version },
		{ "repository", cluster.image_repository },
		{ "socket", n->facts.cri_socket ? n->facts.cri_socket : "" },
		{ "names", n->inv->control_plane ? "kube-.*|etcd|pause" : "kube-proxy|pause" },
		{ NULL, NULL },
	};
	const struct remote_cmd cmd = {
		.script = tmpl_text("images-pull.sh"),
		.vars = vars,
		.timeout_ms = r->inv->timeouts.install_ms,
	};

	return remote_check(n->remote, &cmd, res, err);
}

static int check_pulled(struct node *n, struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	char *save = NULL;

	if (n->images_left)
		return 1;
	if (run_pull(n, "list", &res, err) < 0)
		return -1;
	for (char *p = res.out.len ? strtok_r(res.out.data, "\n", &save) : NULL; p;
	     p = strtok_r(NULL, "\n", &save))
		run_todo(n, "lacks the image %s", p);
	return !res.out.len;
}

static int pull(struct node *n, struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	if (run_pull(n, "pull", &res, err) < 0)
		return err_wrap(err, "cannot pull images; --images copies them from this machine");
	n->images_left = res.out.len;
	if (n->images_left)
		run_warn(n, "cannot pull %.*s without crictl, so kubeadm does it later",
			 (int)strcspn(buf_str(&res.out), "\n"), buf_str(&res.out));
	return 0;
}

STEP(pull_images, .name = "pull", .doing = "pulling images", .action = "pull images",
     .done = "pulled images", .check = check_pulled, .apply = pull);

int programs_pull(struct node *n, struct err *err)
{
	n->images_left = false; /* of an earlier release */
	return pull_images(n, err);
}

/* ---- this machine ---- */

static int add_size(const char *option, const char *path, int copies, off_t *sum, struct err *err)
{
	AUTO(release_source) struct source s = { .file.fd = -1 };

	if (open_source(path, &s, err) < 0)
		return err_wrap(err, "%s", option);
	*sum += copies * s.file.size;
	return 0;
}

int programs_size_mb(const struct run *r, struct err *err)
{
	const struct run_upgrade *u = &r->opt.upgrade;
	AUTO(globfree) glob_t found = { 0 };
	off_t size = r->opt.install ? PACKAGES_MB << 20 : 0;

	for (size_t i = 0; i < PROGRAMS && u->binaries; i++) {
		auto_free char *path = buf_text("%s/%s", u->binaries, programs[i]);

		if (add_size("--binaries", path, 1, &size, err) < 0)
			return -1;
	}
	if (u->images && list_images(r, &found, err) < 0)
		return -1;
	for (size_t i = 0; i < found.gl_pathc; i++) /* compressed, unpacked, and the copy */
		if (add_size("--images", found.gl_pathv[i], 3, &size, err) < 0)
			return -1;
	return (int)(size >> 20);
}
