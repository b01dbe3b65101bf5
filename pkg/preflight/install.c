/* Installs missing packages and prepares the machine for Kubernetes, with --install. */
#define _GNU_SOURCE
#include <string.h>

#include "preflight/preflight.h"
#include "run/job.h"
#include "tmpl/tmpl.h"

static bool installs(const struct node *n)
{
	return n->run->opt.install && n->remote && n->target;
}

bool preflight_would_install(const struct node *n)
{
	return n->run->opt.install && n->run->would_change;
}

static char *missing(const struct node *n)
{
	const struct facts *f = &n->facts;
	auto_strs struct strs l = STRS_INIT;

	if (!*f->keepalived && n->inv->control_plane && run_has_vip(n->run))
		strs_add(&l, "keepalived");
	if (!*f->haproxy && n->inv->control_plane && run_has_haproxy(n->run))
		strs_add(&l, "haproxy");
	if (!*f->kubeadm_text)
		strs_add(&l, "kubeadm");
	if (!*f->kubelet)
		strs_add(&l, "kubelet");
	return strs_join(&l, " ");
}

static int check_install(struct node *n, struct err *err)
{
	auto_free char *packages = NULL;

	if (node_facts(n, err) < 0)
		return -1;
	packages = missing(n);
	if (*packages)
		run_todo(n, "would install %s", packages);
	return !*packages;
}

int preflight_change_packages(struct node *n, const char *script, const struct remote_var *vars,
			      struct err *err)
{
	const struct node_job job = {
		.name = "packages",
		.what = "the package manager",
		.cmd = { .script = script,
			 .vars = vars,
			 .timeout_ms = n->run->inv->timeouts.install_ms },
	};

	return node_job(n, &job, err);
}

static int apply_install(struct node *n, struct err *err)
{
	auto_free char *packages = missing(n);
	auto_free char *command = preflight_install_command(&n->facts, packages);
	auto_free char *script = buf_text("%s%s", tmpl_text("apt-update.sh"),
					  tmpl_text("install-packages.sh"));
	const struct remote_var vars[] = { { "command", command },
					   { "packages", packages },
					   { NULL, NULL } };

	if (!strncmp(command, "install ", 8))
		return err_set(err, ERR_FAILED,
			       "cannot install packages on '%s'; install %s by hand", n->facts.os,
			       packages);
	if (preflight_change_packages(n, script, vars, err) < 0)
		return err_wrap(err, "cannot install %s", packages);
	return 0;
}

/* Only nodes that have not joined report a fault of containerd. */
static int check_containerd(struct node *n, struct err *err)
{
	if (node_facts(n, err) < 0)
		return -1;
	return !preflight_can_repair_containerd(n);
}

static int repair_containerd(struct node *n, struct err *err)
{
	bool systemd = kubeadm_uses_systemd(&n->run->kubeadm, n->facts.kubeadm_text);
	const struct remote_var vars[] = { { "systemd", systemd ? "true" : "false" },
					   { NULL, NULL } };
	const struct remote_cmd cmd = {
		.script = tmpl_text("containerd-repair.sh"),
		.vars = vars,
		.timeout_ms = n->run->inv->timeouts.install_ms,
		.survives = true,
	};

	n->stale = true;
	return remote_check(n->remote, &cmd, NULL, err);
}

static int check_proxy(struct node *n, struct err *err)
{
	return node_facts(n, err) < 0 ? -1 : !preflight_proxies_services(n);
}

static int bypass_proxy(struct node *n, struct err *err)
{
	auto_free char *direct = preflight_no_proxy(n->run);
	bool crio = n->facts.cri_socket && strstr(n->facts.cri_socket, "crio");
	const struct remote_var vars[] = { { "unit", crio ? "crio" : "containerd" },
					   { "known", n->facts.runtime_no_proxy },
					   { "direct", direct },
					   { NULL, NULL } };
	const struct remote_cmd cmd = { .script = tmpl_text("runtime-no-proxy.sh"), .vars = vars };

	n->stale = true;
	return remote_check(n->remote, &cmd, NULL, err);
}

static int check_selinux(struct node *n, struct err *err)
{
	return node_facts(n, err) < 0 ? -1 : !preflight_selinux_denies(n);
}

static int allow_connections(struct node *n, struct err *err)
{
	auto_free char *script = buf_text("setsebool -P %s", preflight_selinux_denies(n));
	const struct remote_cmd cmd = {
		.script = script,
		.timeout_ms = n->run->inv->timeouts.install_ms,
	};

	n->stale = true;
	return remote_check(n->remote, &cmd, NULL, err);
}

/* Not for IPv6: the node could lose a default route that routers advertise. */
static int check_forwarding(struct node *n, struct err *err)
{
	return node_facts(n, err) < 0 ? -1 : !strstr(n->facts.forwarding_off, "ipv4");
}

/* The file's name comes after those with numbers, so that none of them undoes it. */
static int allow_forwarding(struct node *n, struct err *err)
{
	const struct remote_cmd cmd = {
		.script = "mkdir -p /etc/sysctl.d && echo 'net.ipv4.ip_forward = 1' "
			  ">/etc/sysctl.d/hactl.conf && echo 1 >/proc/sys/net/ipv4/ip_forward",
	};

	n->stale = true;
	return remote_check(n->remote, &cmd, NULL, err);
}

static int install(struct node *n, struct err *err)
{
	static const struct step step = {
		.name = "install",
		.doing = "installing packages",
		.action = "install packages",
		.done = "installed packages",
		.check = check_install,
		.apply = apply_install,
	};
	static const struct step containerd = {
		.name = "containerd",
		.doing = "configuring containerd",
		.action = "configure containerd for Kubernetes",
		.done = "configured containerd for Kubernetes",
		.check = check_containerd,
		.apply = repair_containerd,
	};
	static const struct step proxy = {
		.name = "proxy",
		.doing = "configuring the container runtime's proxy",
		.action = "add the cluster to the container runtime's NO_PROXY",
		.done = "set the container runtime's NO_PROXY in its drop-in hactl-no-proxy.env",
		.check = check_proxy,
		.apply = bypass_proxy,
	};
	static const struct step selinux = {
		.name = "selinux",
		.doing = "configuring SELinux",
		.action = "let HAProxy connect to API servers with SELinux",
		.done = "SELinux lets HAProxy connect to API servers",
		.check = check_selinux,
		.apply = allow_connections,
	};
	static const struct step forwarding = {
		.name = "forwarding",
		.doing = "turning on IPv4 forwarding",
		.action = "turn on IPv4 forwarding",
		.done = "turned on IPv4 forwarding",
		.check = check_forwarding,
		.apply = allow_forwarding,
	};

	if (run_step(n, &step, err) < 0 || run_step(n, &containerd, err) < 0 ||
	    run_step(n, &proxy, err) < 0 || run_step(n, &forwarding, err) < 0)
		return -1;
	return run_step(n, &selinux, err);
}

int preflight_install(struct run *r, struct err *err)
{
	run_phase(r, "install");
	return run_each(r, installs, 0, install, err);
}
