#include "upgrade/upgrade.h"

#include <glob.h>
#include <string.h>

#include "cause/cause.h"
#include "kit/kit.h"
#include "machine/machine.h"
#include "tmpl/tmpl.h"

#define STAGE "/var/lib/hactl/upgrade/"
#define PACKAGES_MB 300 /* of kubeadm, kubelet and kubectl 1.34, downloaded and unpacked */
#define FILES_MS (10 * 60 * 1000) /* for a node with slow disks */

/* What --binaries has. */
static const char *const programs[] = { "kubeadm", "kubelet", "kubectl" };
enum { PROGRAMS = countof(programs) };

/* ---- programs ---- */

static int run_programs(struct node *n, const char *how, const char *names, const char *file,
			struct remote_result *res, struct err *err)
{
	const struct remote_var vars[] = {
		{ "how", how },   { "names", names },
		{ "file", file }, { "version", n->run->opt.upgrade.version },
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
	return run_done_if(!missing.len && upgrade_is_at(n->facts.kubeadm_text, n->run),
			   "kubeadm is %s%s%s", n->facts.kubeadm_text,
			   missing.len ? ", and the node lacks " : "", buf_str(&missing));
}

static int copy_program(struct node *n, const char *name, struct err *err)
{
	const struct kit *k = n->run->opt.upgrade.programs;
	struct kit_file *f = kit_find(k, KIT_PROGRAM, name);
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_free char *path = buf_text(STAGE "%s", name);

	if (!f)
		return err_set(err, ERR_REMOTE, "asks for an unknown program");
	if (kit_send(n, "programs", k, f, path, err) < 0)
		return -1;
	return run_programs(n, "prepare", name, path, &res, err);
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
	if (node_facts(n, err) < 0)
		return -1;
	return run_done_if(upgrade_is_at(n->facts.kubeadm_text, n->run),
			   "the first kubeadm in PATH is %s", n->facts.kubeadm_text);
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

int programs_check_runtime(struct node *n, struct err *err)
{
	const struct kit *k = n->run->opt.upgrade.archives;

	return k && kit_has_images(n, k, err) < 0 ? -1 : 0;
}

int programs_import(struct node *n, struct err *err)
{
	if (kit_import_images(n, n->run->kit, err) < 0)
		return -1;
	return kit_import_images(n, n->run->opt.upgrade.archives, err);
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
		{ "names", n->inv->is_etcd       ? "etcd|pause" :
			   n->inv->control_plane ? "kube-.*|etcd|pause" :
						   "kube-proxy|pause" },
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

	if (run_pull(n, "pull", &res, err) < 0) {
		auto_free char *said = err->msg;

		err->msg = cause_explain_pull(said);
		return err_wrap(err, "cannot pull images; --images copies them from this machine");
	}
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

static struct kit *loose(const char *dir)
{
	struct kit *k = dir ? kit_new(dir) : NULL;

	if (k)
		k->is_loose = true;
	return k;
}

static int add_archives(struct kit *k, struct err *err)
{
	auto_buf struct buf pattern = BUF_INIT;
	AUTO(globfree) glob_t found = { 0 };

	for (const char *c = k->dir; *c; c++)
		buf_printf(&pattern, "%s%c", is_any_of(*c, "*?[\\") ? "\\" : "", *c);
	buf_puts(&pattern, "/*.tar");
	if (glob(pattern.data, 0, NULL, &found))
		return err_set(err, ERR_USAGE, "%s has no *.tar files", k->dir);
	for (size_t i = 0; i < found.gl_pathc; i++) {
		const char *name = strrchr(found.gl_pathv[i], '/') + 1;

		if (kit_add(k, KIT_IMAGE, name, name, NULL, err) < 0)
			return -1;
	}
	return 0;
}

int programs_open(struct run *r, struct err *err)
{
	struct run_upgrade *u = &r->opt.upgrade;

	u->programs = loose(u->binaries);
	u->archives = loose(u->images);
	for (size_t i = 0; i < PROGRAMS && u->programs; i++)
		if (kit_add(u->programs, KIT_PROGRAM, programs[i], programs[i], NULL, err) < 0)
			return err_wrap(err, "--binaries");
	return u->archives && add_archives(u->archives, err) < 0 ? err_wrap(err, "--images") : 0;
}

void programs_close(struct run *r)
{
	kit_free(TAKE(r->opt.upgrade.programs));
	kit_free(TAKE(r->opt.upgrade.archives));
}

/* An archive of --images is not compressed. */
int programs_size_mb(const struct run *r)
{
	const struct run_upgrade *u = &r->opt.upgrade;

	return (r->opt.install ? PACKAGES_MB : 0) + kit_size_mb(u->programs, KIT_PROGRAM) +
	       3 * kit_size_mb(u->archives, KIT_IMAGE) +
	       KIT_UNPACKED * kit_size_mb(r->kit, KIT_IMAGE);
}
