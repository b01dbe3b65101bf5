/* The programs that a node needs, and how to get them by hand. */
#include <string.h>

#include "base/pattern.h"
#include "vip/vip.h"
#include "kubeadm/releases.h"
#include "preflight/newcomer.h"
#include "preflight/preflight.h"

static bool os_is(const struct facts *f, const char *id)
{
	return strcasestr(f->os_id, id);
}

static char *install_command(const struct facts *f, const char *packages)
{
	const char *tool = os_is(f, "debian") || os_is(f, "ubuntu") ? "apt-get install -y" :
			   os_is(f, "suse") ? "zypper --non-interactive install" :
			   os_is(f, "fedora") || os_is(f, "rhel") ? "dnf install -y" :
								    NULL;

	/* version 7 of Red Hat's family has only yum */
	if (tool && os_is(f, "rhel") && strstr(f->os, " 7"))
		tool = "yum install -y";
	/* Kubernetes' repository excludes its packages from updates; dnf 4 reads 'all', and dnf 5
	 * '*' */
	const char *excluded = !tool || !strstr(packages, "kube") ? "" :
			       *tool == 'd' ? " --setopt='disable_excludes=all,*'" :
			       *tool == 'y' ? " --disableexcludes=all" :
					      "";

	/* keepalived's check uses them; Debian has arping in a package of its own */
	const char *tools = !tool || !strstr(packages, "keepalived") ? "" :
			    *tool == 'a'                             ? " iputils-arping nftables" :
								       " nftables";

	return buf_text("%s%s %s%s", tool ? tool : "install the package", excluded, packages,
			tools);
}

static void check_tools(struct node *n)
{
	struct vip_tool missing[VIP_TOOLS];

	for (size_t i = 0, count = vip_missing_tools(n, missing); i < count; i++)
		run_warn(n, "%s is not installed, so %s; install %s", missing[i].name,
			 missing[i].harm, missing[i].package);
}

static void report_missing(const struct node *n, const char *program, const char *package)
{
	auto_free char *command = install_command(&n->facts, package);

	PROBLEM(n, "not-installed",
		"%s is not installed\n"
		"run hactl with --install, or install it yourself: %s",
		program, command);
}

bool preflight_check_ip(const struct node *n)
{
	const struct facts *f = &n->facts;

	if (!f->naddrs && !n->run->opt.install)
		report_missing(n, "ip",
			       os_is(f, "fedora") || os_is(f, "rhel") ? "iproute" : "iproute2");
	return f->naddrs;
}

static bool has_own_files(const struct facts *f)
{
	bool is_ours = facts_own(f, "file",
				 "/etc/systemd/system/kubelet.service.d/20-hactl-config-dir.conf");

	return *f->kubelet_file ||
	       (!is_ours && pattern_matches("?(* )config-dir *", f->kubelet_options, 0));
}

static bool is_too_old(const struct facts *f)
{
	return *f->kubelet && !releases_has_config_dir(f->kubelet);
}

bool preflight_reads_config_dir(const struct node *n)
{
	return !is_too_old(&n->facts) && !has_own_files(&n->facts);
}

static void check_own_kubelet(const struct node *n)
{
	const struct facts *f = &n->facts;

	if (!n->inv->kubelet && !n->run->inv->reserves)
		return;
	if (is_too_old(f))
		PROBLEM(n, "kubelet-lacks-config-dir",
			"reserve, and kubelet in a group, need Kubernetes 1.30, but its kubelet is "
			"%s\n"
			"upgrade first, or set 'reserve: none' and remove the group's kubelet",
			f->kubelet);
	else if (has_own_files(f))
		PROBLEM(n, "kubelet-has-own-files",
			"its kubelet has its own --config or --config-dir, so it would not read "
			"the settings of reserve or a group\n"
			"remove that option, or set 'reserve: none' and remove the group's "
			"kubelet");
}

static void check_outfit(const struct node *n)
{
	for (size_t i = 0; i < n->inv->packages.n; i++)
		if (!facts_own(&n->facts, "package", n->inv->packages.v[i]))
			report_missing(n, n->inv->packages.v[i], n->inv->packages.v[i]);
	check_own_kubelet(n);
}

void preflight_check_programs(struct node *n)
{
	const struct facts *f = &n->facts;
	bool maintains = n->target && n->inv->control_plane && inventory_maintains(n->run->inv);
	const struct {
		const char *name, *version;
		bool needed;
	} programs[] = {
		{ "keepalived", f->keepalived, n->inv->control_plane && run_has_vip(n->run) },
		{ "haproxy", f->haproxy, run_needs_haproxy(n) },
		{ "kubeadm", f->kubeadm_text, true },
		{ "kubelet", f->kubelet, true },
		{ "tar", "",
		  f->lacks_tar && (maintains || !cluster_has(n)) && !n->run->opt.install },
		{ "curl", "",
		  (maintains || n->inv->is_etcd || (n->target && n->run->inv->shutdown_ms)) &&
			  !f->curl },
		{ "openssl", "", maintains && f->lacks_openssl },
	};

	for (size_t i = 0; i < countof(programs); i++)
		if (!*programs[i].version && programs[i].needed)
			report_missing(n, programs[i].name, programs[i].name);
	check_tools(n);
	if (n->target)
		check_outfit(n);
	if (!f->systemd)
		PROBLEM(n, "systemd-missing",
			"systemd is not running\n"
			"boot it with systemd");
	if (!f->cri_socket && !preflight_ignores(n->run, "CRI"))
		PROBLEM(n, "container-runtime-missing",
			"found no container runtime (containerd or CRI-O)\n"
			"run hactl with --install, or install and start containerd or CRI-O");
}
