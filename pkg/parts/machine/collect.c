/* Plans the packages for a bare node that does not exist. Its scripts run on this machine. */
#include <string.h>
#include <sys/utsname.h>

#include "base/file.h"
#include "base/number.h"
#include "kit/fetch.h"
#include "machine/parts.h"
#include "pki/pgp.h"

static const struct system {
	const char *name, *codename; /* the latter is NULL for dnf */
} systems[] = {
	{ "debian-12", "bookworm" },
	{ "debian-13", "trixie" },
	{ "ubuntu-22.04", "jammy" },
	{ "ubuntu-24.04", "noble" },
	{ "ubuntu-26.04", "resolute" },
	{ "rhel-9", NULL },
	{ "rhel-10", NULL },
	{ "rocky-9", NULL },
	{ "rocky-10", NULL },
	{ "almalinux-9", NULL },
	{ "almalinux-10", NULL },
	{ "centos-9", NULL },
	{ "centos-10", NULL },
	{ "ol-9", NULL },
	{ "ol-10", NULL },
};
enum { SYSTEMS = countof(systems) };

const char *machine_arch(const char *uname)
{
	return !strcmp(uname, "x86_64") ? "amd64" : !strcmp(uname, "aarch64") ? "arm64" : uname;
}

static char *own_arch(void)
{
	struct utsname u = { 0 };

	uname(&u);
	return strs_copy(machine_arch(u.machine));
}

static char *own_system(struct remote *here, struct err *err)
{
	const struct remote_cmd cmd = {
		.script =
			". /etc/os-release; [ \"$ID\" = ubuntu ] || VERSION_ID=${VERSION_ID%%.*}; "
			"printf %s \"$ID-$VERSION_ID\""
	};
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	return remote_run(here, &cmd, &res, err) < 0 ? NULL : strs_copy(buf_str(&res.out));
}

void machine_list_systems(struct strs *names)
{
	for (const struct system *s = systems; s < systems + SYSTEMS; s++)
		strs_add(names, s->name);
}

static const struct system *find_system(const char *name, struct err *err)
{
	auto_strs struct strs names = STRS_INIT;

	for (const struct system *s = systems; s < systems + SYSTEMS; s++)
		if (!strcmp(s->name, name))
			return s;
	machine_list_systems(&names);
	auto_free char *choices = strs_choices(&names);

	err_set(err, ERR_USAGE, "hactl has no packages for the system '%s'; use --system with %s",
		name, choices);
	return NULL;
}

/* The survey of a node that has no program at all. */
static void imagine(struct machine *m, const struct system *s, const char *arch)
{
	const char *release = strchr(s->name, '-') + 1, *manager = s->codename ? "apt" : "dnf";
	int id = (int)(release - 1 - s->name);

	strs_printf(&m->survey, "manager=%s", manager);
	strs_printf(&m->survey, "id=%.*s", id, s->name);
	strs_printf(&m->survey, "major=%d", number_at(release));
	strs_printf(&m->survey, "arch=%s", strcmp(arch, "amd64") ? "aarch64" : "x86_64");
	strs_add(&m->survey, "like=rhel");
	if (!s->codename) /* with apt, it comes as a dependency of dpkg */
		strs_add(&m->survey, "lacks_tar=yes");
	m->imagined = buf_text(
		"imagined='ID=%.*s VERSION_ID=%s VERSION_CODENAME=%s' manager=%s arch=%s\n", id,
		s->name, release, s->codename ? s->codename : "", manager, arch);
}

static int read_key(const struct inventory *inv, struct buf *key, struct err *err)
{
	auto_buf struct buf data = BUF_INIT;
	struct pgp_key about;

	if (!inv->download.packages.key)
		return 0;
	if (file_read(inv->download.packages.key, MACHINE_KEY_MAX, &data, err) < 0)
		return err->kind = ERR_CONFIG, err_wrap(err, "download.key");
	if (pgp_read(&data, &about, key) == 0)
		return 0;
	return err_set(err, ERR_CONFIG, "download.key: '%s' is not a public OpenPGP key",
		       inv->download.packages.key);
}

static const char *or_empty(const char *text)
{
	return text ? text : "";
}

static int run(const struct machine_order *o, const char *how, const char *arch, const char *files,
	       struct buf *out, struct err *err)
{
	const struct machine *m = o->node->machine;
	const struct inventory *inv = o->node->run->inv;
	auto_free char *names = strs_join(&m->names, " "), *extras = strs_join(&m->extras, " ");
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_buf struct buf key = BUF_INIT;

	if (read_key(inv, &key, err) < 0)
		return -1;
	const struct remote_var vars[] = {
		{ "work", o->work },
		{ "top", or_empty(o->top) },
		{ "other_arch", arch },
		{ "files", files },
		{ "url", or_empty(inv->download.packages.url) },
		{ "key", buf_str(&key) },
		{ "names", names },
		{ "extras", extras },
		{ "version", m->version ? m->version + 1 : "" },
		{ "kubernetes_url", or_empty(m->sources[MACHINE_KUBERNETES].url) },
		{ "kubernetes_key", buf_str(&m->sources[MACHINE_KUBERNETES].key) },
		{ "containerd_url", or_empty(m->sources[MACHINE_CONTAINERD].url) },
		{ "containerd_key", buf_str(&m->sources[MACHINE_CONTAINERD].key) },
		{ NULL, NULL },
	};

	if (machine_run(o->node, &(struct machine_script){ "machine-collect.sh", how, vars, true },
			&res, err) < 0) {
		(void)!machine_tell_plainly(&res, err);
		return kit_advise_login("download.loginFile, or the loginFile of that mirror", err);
	}
	if (out)
		buf_puts(out, buf_str(&res.out));
	return 0;
}

static int describe(struct machine_order *o, struct err *err)
{
	const struct system *s;

	o->arch = o->arch ? o->arch : own_arch();
	if (!o->system && !(o->system = own_system(o->node->remote, err)))
		return -1;
	if (!(s = find_system(o->system, err)))
		return -1;
	if (strcmp(o->arch, "amd64") && strcmp(o->arch, "arm64"))
		return err_set(err, ERR_USAGE,
			       "hactl has no packages for '%s'; use --arch with amd64 or arm64",
			       o->arch);
	o->node->machine = MUST(calloc(1, sizeof(struct machine)));
	o->node->machine->node = o->node;
	imagine(o->node->machine, s, o->arch);
	free(o->node->facts.os);
	o->node->facts.os = strs_copy(o->system);
	return 0;
}

static void add_packages_of_all(struct machine *m)
{
	const struct inventory *inv = m->node->run->inv;

	for (const struct inv_node *n = inv->nodes; n < inv->nodes + inv->nnodes; n++)
		for (size_t i = 0; i < n->packages.n; i++)
			if (!strs_has(&m->extras, n->packages.v[i]))
				strs_add(&m->extras, n->packages.v[i]);
}

int machine_order(struct machine_order *o, struct buf *list, struct err *err)
{
	auto_buf struct buf offered = BUF_INIT;
	struct machine *m;

	if (describe(o, err) < 0 || run(o, "offered", "", "", &offered, err) < 0)
		return -1;
	m = o->node->machine;
	strs_printf(&m->survey, "offered_containerd=%.*s", (int)strcspn(buf_str(&offered), "\n"),
		    buf_str(&offered));
	m->version = o->version ? TAKE(o->version) : machine_wanted_version(o->node->run);
	if (machine_choose_version(m, err) < 0)
		return -1;
	o->version = strs_copy(m->version);
	machine_plan(m, m->version);
	add_packages_of_all(m);
	return machine_check_sources(m, err) < 0 ? -1 : run(o, "list", "", "", list, err);
}

int machine_get_order(const struct machine_order *o, const char *files, struct err *err)
{
	return run(o, "get", "", files, NULL, err);
}

int machine_index_order(const struct machine_order *o, const char *files, struct err *err)
{
	return run(o, "index", "", files, NULL, err);
}

int machine_unpack_kubeadm(const struct machine_order *o, const char *file, struct err *err)
{
	auto_free char *arch = own_arch();

	return run(o, "kubeadm", arch, file && !strcmp(arch, o->arch) ? file : "", NULL, err);
}

void machine_release_order(struct machine_order *o)
{
	if (o->node && o->node->machine)
		machine_release(o->node->machine);
	if (o->node)
		free(TAKE(o->node->machine));
	free(o->system);
	free(o->arch);
	free(o->version);
}
