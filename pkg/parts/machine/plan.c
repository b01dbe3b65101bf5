/* Decides which packages a node gets. */
#include <string.h>

#include "base/number.h"
#include "kit/kit.h"
#include "kubeadm/releases.h"
#include "machine/parts.h"
#include "preflight/preflight.h"

/* Downloaded and unpacked. */
enum { TOOLS_MB = 100, KUBERNETES_MB = 600, CONTAINERD_MB = 300 };

static bool is_version(const char *text)
{
	auto_err struct err ignored = ERR_INIT;

	return releases_check(text, &ignored) == 0;
}

/* "v1.34.3+vendor" is in the package 1.34.3. The caller frees it. */
static char *plain(const char *version)
{
	version += *version == 'v';
	return buf_text("v%.*s", (int)strspn(version, "0123456789."), version);
}

/* After an interrupted upgrade, a node has several versions. A kubelet must not be newer than any.
 */
static char *running_version(const struct run *r)
{
	char *oldest = is_version(r->now->version) ? plain(r->now->version) : NULL;

	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++) {
		auto_free char *all = strs_copy(
			node_is_seen(n) && cluster_has(n) ? n->facts.control_plane : "");

		for (char *rest = all, *one; (one = strsep(&rest, " "));)
			if (is_version(one) && (!oldest || strverscmp(one, oldest) < 0)) {
				free(oldest);
				oldest = plain(one);
			}
	}
	return oldest;
}

const char *machine_given_version(const struct run *r)
{
	return run_given_version(r) ?: run_given_version(run_machines(r));
}

char *machine_wanted_version(const struct run *r)
{
	const char *given = machine_given_version(r);
	char *running = running_version(r);

	if (running)
		return running;
	if (given && strchr(given, '-') && !is_version(given)) /* stable-1.34 */
		given = strchr(given, '-') + 1;
	if (given && is_version(given))
		return plain(given);
	if (r->kit)
		return strs_copy(r->kit->kubernetes);
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (node_is_seen(n) && is_version(n->facts.kubeadm_text))
			return plain(n->facts.kubeadm_text);
	return NULL;
}

static void add(struct strs *l, bool is_needed, const char *name)
{
	if (is_needed && !strs_has(l, name))
		strs_add(l, name);
}

static bool differs(const char *has, const char *version)
{
	auto_free char *own = plain(has);

	return version && (releases_is_exact(version) ? strcmp(own, version) :
							!releases_same_minor(own, version));
}

/* A node that has joined keeps its programs, and so does one that did not get them as packages. */
static void plan_kubernetes(struct machine *m, const char *version)
{
	const struct node *n = m->node;
	const struct facts *f = &n->facts;
	bool is_new = !machine_has_joined(n), is_known = machine_is_known(m);
	bool is_other = differs(f->kubeadm_text, version) || differs(f->kubelet, version);
	bool all = is_new && is_known &&
		   (machine_is(m, "unfinished_kubernetes") || (!*f->kubeadm_text && !*f->kubelet) ||
		    (is_other && machine_is(m, "is_packaged")));
	bool applies = inventory_has_plugin(n->run->inv) || n->run->inv->naddons;

	add(&m->names, all || !*f->kubeadm_text, "kubeadm");
	add(&m->names, all || !*f->kubelet, "kubelet");
	add(&m->names,
	    all || (applies && n->inv->control_plane && !machine_has_program(m, "kubectl")),
	    "kubectl");
	add(&m->names, all && (!machine_uses_own_source(m) || machine_is(m, "own_source")),
	    "cri-tools");
}

static void plan_runtime(struct machine *m, const char *version)
{
	const char *offered = machine_fact(m, "offered_containerd");
	const struct run *r = m->node->run;
	bool fits = r->kit ? kit_find(r->kit, KIT_PACKAGE, "containerd") != NULL :
			     !r->inv->mirrors.containerd.url &&
				     releases_fits_containerd(version, offered);

	if (machine_is_known(m) && !m->node->facts.cri_socket && !machine_has_joined(m->node) &&
	    !machine_has_program(m, "containerd") && !machine_has_program(m, "crio") &&
	    !strstr(machine_fact(m, "unfinished"), "containerd"))
		add(&m->extras, true, fits ? "containerd" : "containerd.io");
}

static void plan_vip(struct machine *m)
{
	const struct node *n = m->node;
	const struct facts *f = &n->facts;
	bool is_apt = !strcmp(machine_fact(m, "manager"), "apt");
	bool vip = n->inv->control_plane && run_has_vip(n->run);
	bool tools = vip && (!*f->keepalived || (machine_is_known(m) && !machine_has_joined(n)));

	add(&m->extras, vip && !*f->keepalived, "keepalived");
	add(&m->extras, run_needs_haproxy(n) && !*f->haproxy, "haproxy");
	add(&m->extras, tools && !f->curl, "curl");
	add(&m->extras, tools && !f->nft, "nftables");
	add(&m->extras, tools && !f->arping, is_apt ? "iputils-arping" : "iputils");
}

static void plan_maintenance(struct machine *m)
{
	bool is_on = run_is_core(m->node) && inventory_maintains(m->node->run->inv);

	add(&m->extras,
	    (is_on || m->node->inv->is_etcd || m->node->run->inv->shutdown_ms) &&
		    !m->node->facts.curl,
	    "curl");
	add(&m->extras, is_on && !machine_has_program(m, "openssl"), "openssl");
}

char *machine_modules_package(const struct machine *m)
{
	const char *kernel = machine_fact(m, "kernel");

	return buf_text("%s%s-modules-extra-%s",
			strcmp(machine_fact(m, "manager"), "apt") ? "kernel" : "linux",
			strstr(kernel, "uek") ? "-uek" : "", kernel);
}

/* All plugins that hactl has by name use VXLAN. Debian's kernels have no further modules. */
static void plan_modules(struct machine *m)
{
	const struct inventory *inv = m->node->run->inv;
	bool uses_vxlan = inventory_has_plugin(inv) && inv->plugin.name;
	bool lacks = machine_is(m, "lacks_module") || (uses_vxlan && machine_is(m, "lacks_vxlan"));
	auto_free char *package = machine_modules_package(m);

	if (!lacks || !machine_has_program(m, "modprobe") ||
	    !strcmp(machine_fact(m, "id"), "debian"))
		return;
	add(&m->extras, true, package);
	add(&m->extras, strstr(package, "-raspi"), "linux-modules-extra-raspi"); /* for later
										    kernels */
}

/* What kubeadm, the kubelet and hactl's own scripts use. */
static void plan_system(struct machine *m)
{
	static const struct {
		const char *program, *apt, *dnf;
	} tools[] = {
		{ "ping", "iputils-ping", "iputils" },
		{ "iptables", "iptables", "iptables-nft" },
		{ "conntrack", "conntrack", "conntrack-tools" },
		{ "pgrep", "procps", "procps-ng" },
		{ "modprobe", "kmod", "kmod" },
		{ "curl", "curl", "curl" },
	};
	bool is_apt = !strcmp(machine_fact(m, "manager"), "apt"),
	     is_own = !machine_is(m, "container");

	for (size_t i = 0; i < countof(tools); i++)
		add(&m->extras, !machine_has_program(m, tools[i].program),
		    is_apt ? tools[i].apt : tools[i].dnf);
	add(&m->extras, !machine_is(m, "has_cas"), "ca-certificates");
	add(&m->extras, is_own && !machine_is(m, "has_time"), "chrony");
	if (is_own)
		plan_modules(m);
}

static void plan_unfinished(struct machine *m)
{
	auto_free char *all = strs_copy(machine_fact(m, "unfinished"));

	for (char *rest = all, *one; (one = strsep(&rest, " "));)
		add(&m->extras, *one && !strstr(one, "-modules-extra-"), one); /* of one kernel */
}

static const char *ip_package(const struct machine *m)
{
	const char *manager = machine_fact(m, "manager");

	return !strcmp(manager, "dnf") || !strcmp(manager, "yum") ? "iproute" : "iproute2";
}

void machine_plan(struct machine *m, const char *version)
{
	strs_release(&m->names);
	strs_release(&m->extras);
	plan_kubernetes(m, version);
	plan_runtime(m, version);
	plan_vip(m);
	plan_maintenance(m);
	for (char **name = m->node->inv->packages.v; name && *name; name++)
		add(&m->extras, !facts_own(&m->node->facts, "package", *name), *name);
	plan_unfinished(m);
	add(&m->extras, !machine_has_program(m, "ip"), ip_package(m));
	/* a machine that the user has prepared may have no source of packages */
	if (machine_is_known(m) && !machine_has_joined(m->node) && (m->names.n || m->extras.n))
		plan_system(m);
	add(&m->extras, machine_is(m, "lacks_tar"), "tar");
}

static bool installs_runtime(const struct machine *m)
{
	return strs_has(&m->extras, "containerd") || strs_has(&m->extras, "containerd.io");
}

void machine_add_problems(const struct machine *m)
{
	const struct node *n = m->node;
	int free_mb = number_at(machine_fact(m, "free_mb"));
	int needed_mb = (m->extras.n ? TOOLS_MB : 0) + (m->names.n ? KUBERNETES_MB : 0) +
			(installs_runtime(m) ? CONTAINERD_MB : 0) +
			(m->names.n ? KIT_UNPACKED * kit_size_mb(n->run->kit, KIT_IMAGE) : 0);
	auto_free char *names = strs_join(&m->names, " "), *extras = strs_join(&m->extras, " ");

	if (needed_mb && !strcmp(machine_fact(m, "manager"), "none"))
		PROBLEM(n, "cannot-install",
			"hactl cannot install packages on %s\n"
			"install %s%s%s yourself",
			n->facts.os, names, *names && *extras ? " " : "", extras);
	else if (machine_is(m, "free_mb") && free_mb < needed_mb)
		PROBLEM(n, "no-room-for-packages",
			"the packages need %d MB in /usr and /var, but only %d MB are unused\n"
			"free some space",
			needed_mb, free_mb);
	if (needed_mb && machine_has_joined(n) && machine_is(m, "unfinished_kubernetes") &&
	    !m->names.n)
		PROBLEM(n, "upgrade-of-packages-unfinished",
			"an upgrade of its packages was interrupted\n"
			"first run that 'hactl upgrade --install' again");
	if (!machine_is_known(m) && !n->facts.cri_socket && !machine_has_program(m, "containerd"))
		PROBLEM(n, "cannot-install-runtime",
			"found no container runtime, and hactl cannot install one on %s (%s)\n"
			"install and start containerd or CRI-O yourself",
			n->facts.os, machine_fact(m, "arch"));
}

static void set(char **fact, bool changes, const char *value)
{
	if (!changes)
		return;
	free(*fact);
	*fact = strs_copy(value);
}

void machine_predict(const struct machine *m)
{
	const char *version = m->version;
	struct node *n = m->node;
	struct facts *f = &n->facts;
	bool has_containerd = installs_runtime(m) || machine_has_program(m, "containerd");
	bool has_ping = strs_has(&m->extras, "iputils-ping") || strs_has(&m->extras, "iputils");
	auto_free char *newest = buf_text("v1.%d.0", releases_minor(version));
	const char *release = version && releases_is_exact(version) ? version : newest;

	set(&f->containerd, preflight_can_repair_containerd(n), "");
	set(&f->kubeadm_text, strs_has(&m->names, "kubeadm"), release);
	set(&f->kubelet, strs_has(&m->names, "kubelet"), release);
	set(&f->keepalived, strs_has(&m->extras, "keepalived"), "2");
	set(&f->haproxy, strs_has(&m->extras, "haproxy"), "2.4");
	set(&f->cri_missing, !f->cri_socket && has_containerd, "");
	set(&f->cri_socket, !f->cri_socket && has_containerd, "/run/containerd/containerd.sock");
	set(&f->vip_answers, has_ping && !strcmp(f->vip_answers, "unknown"), "no");
	set(&f->forwarding_off, true, "");
	set(&f->selinux_denies, true, "");
	set(&f->plugin_needs, !machine_is(m, "container") || !machine_is(m, "lacks_module"), "");
	f->swaps = m->turns_swap_off ? 0 : f->swaps;
	f->curl |= strs_has(&m->extras, "curl");
	f->lacks_openssl &= !strs_has(&m->extras, "openssl");
	for (size_t i = 0; i < m->extras.n; i++)
		strs_printf(&f->own, "package %s ", m->extras.v[i]);
	f->nft |= strs_has(&m->extras, "nftables");
	f->arping |= strs_has(&m->extras, "iputils-arping") || strs_has(&m->extras, "iputils");
	f->kubectl |= strs_has(&m->names, "kubectl");
}
