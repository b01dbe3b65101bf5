/* The steps of --install for the container runtime: its settings, its mirrors and its proxy. */
#include <string.h>

#include "base/file.h"
#include "base/safe.h"
#include "machine/parts.h"
#include "pki/pki.h"
#include "preflight/preflight.h"
#include "run/direct.h"
#include "tmpl/tmpl.h"

#define FILE_MAX (256 << 10)

/* Drops the byte order mark and the line ends of Windows. */
int machine_read_text(const char *field, const char *path, struct buf *out, struct err *err)
{
	auto_wipe struct buf raw = BUF_INIT;

	if (path && file_read(path, FILE_MAX, &raw, err) < 0)
		return err->kind = ERR_CONFIG, err_wrap(err, "%s", field);
	if (strlen(buf_str(&raw)) != raw.len)
		return err_set(err, ERR_CONFIG, "%s: '%s' is not text in UTF-8", field, path);
	buf_reserve(out, raw.len + 1);
	for (size_t i = safe_bom(raw.data, raw.len); i < raw.len; i++)
		buf_add(out, raw.data + i, raw.data[i] != '\r');
	return 0;
}

int machine_read_ca(const struct inv_registry *m, struct buf *ca, struct err *err)
{
	if (machine_read_text("mirrors.registries", m->ca, ca, err) < 0)
		return -1;
	if (m->ca && (!strstr(buf_str(ca), "-----BEGIN CERTIFICATE-----") ||
		      strstr(buf_str(ca), "PRIVATE KEY")))
		return err_set(err, ERR_CONFIG,
			       "mirrors.registries: '%s' must have a certificate in PEM "
			       "format, and no private key",
			       m->ca);
	return 0;
}

/* As machine-registries.sh reads them. */
static int list_mirrors(const struct inventory *inv, struct buf *out, struct err *err)
{
	for (size_t i = 0; i < inv->mirrors.nregistries; i++) {
		const struct inv_registry *m = &inv->mirrors.registries[i];
		auto_buf struct buf ca = BUF_INIT;

		if (machine_read_ca(m, &ca, err) < 0)
			return -1;
		buf_printf(out, "%s %s ", m->name, m->url);
		pki_base64_encode(buf_str(&ca), ca.len, out);
		buf_puts(out, "\n");
	}
	return 0;
}

static bool uses_containerd(const struct node *n)
{
	const char *socket = n->facts.cri_socket;

	return socket ? strstr(socket, "containerd") != NULL :
			!machine_has_program(n->machine, "crio");
}

static const char *uses_systemd(const struct node *n)
{
	const char *version = *n->facts.kubeadm_text ? n->facts.kubeadm_text : n->machine->version;

	return kubeadm_uses_systemd(&n->run->kubeadm, version) ? "true" : "false";
}

static int settings(struct node *n, machine_half *half, struct err *err)
{
	const struct inventory *inv = n->run->inv;
	auto_wipe struct buf more = BUF_INIT;

	if (node_facts(n, err) < 0 ||
	    machine_read_text("containerd.config", inv->containerd_config, &more, err) < 0)
		return -1;
	const struct remote_var vars[] = {
		{ "systemd", uses_systemd(n) },
		{ "repository", n->run->kubeadm.image_repository },
		{ "more", buf_str(&more) },
		{ "plugin", inventory_has_plugin(inv) && inv->plugin.name ? inv->plugin.name : "" },
		{ NULL, NULL },
	};

	return half(n, "machine-runtime.sh", vars, err);
}

MACHINE_STEP(settings, .name = "runtime", .doing = "setting up containerd",
	     .action = "set up containerd", .done = "set up containerd");

static int mirrors(struct node *n, machine_half *half, struct err *err)
{
	auto_buf struct buf list = BUF_INIT;

	if (list_mirrors(n->run->inv, &list, err) < 0)
		return -1;
	const struct remote_var vars[] = { { "mirrors", buf_str(&list) }, { NULL, NULL } };

	return half(n, "machine-registries.sh", vars, err);
}

MACHINE_STEP(mirrors, .name = "registries", .doing = "configuring the registries' mirrors",
	     .action = "configure the registries' mirrors",
	     .done = "configured the registries' mirrors");

/* Only nodes that have not joined report a fault of containerd. */
static int check_containerd(struct node *n, struct err *err)
{
	if (node_facts(n, err) < 0)
		return -1;
	return run_done_if(!preflight_can_repair_containerd(n),
			   "containerd's configuration is '%s'", n->facts.containerd);
}

static int repair_containerd(struct node *n, struct err *err)
{
	const struct remote_var vars[] = { { "systemd", uses_systemd(n) }, { NULL, NULL } };
	const struct remote_cmd cmd = {
		.script = tmpl_text("containerd-repair.sh"),
		.vars = vars,
		.timeout_ms = n->run->inv->timeouts.install_ms,
		.survives = true,
	};

	n->stale = true;
	return remote_check(n->remote, &cmd, NULL, err);
}

STEP(repair, .name = "containerd", .doing = "configuring containerd",
     .action = "configure containerd for Kubernetes",
     .done = "configured containerd for Kubernetes", .check = check_containerd,
     .apply = repair_containerd);

static int check_proxy(struct node *n, struct err *err)
{
	if (node_facts(n, err) < 0)
		return -1;
	return run_done_if(!preflight_proxies_services(n), "the runtime's NO_PROXY is '%s'",
			   n->facts.runtime_no_proxy);
}

static int bypass_proxy(struct node *n, struct err *err)
{
	auto_free char *direct = run_no_proxy(n->run);
	const struct remote_var vars[] = { { "unit", uses_containerd(n) ? "containerd" : "crio" },
					   { "known", n->facts.runtime_no_proxy },
					   { "direct", direct },
					   { NULL, NULL } };
	const struct remote_cmd cmd = { .script = tmpl_text("runtime-no-proxy.sh"), .vars = vars };

	n->stale = true;
	return remote_check(n->remote, &cmd, NULL, err);
}

STEP(exempt_cluster, .name = "proxy", .doing = "configuring the container runtime's proxy",
     .action = "add the cluster to the container runtime's NO_PROXY",
     .done = "set the container runtime's NO_PROXY in its drop-in hactl-no-proxy.env",
     .check = check_proxy, .apply = bypass_proxy);

int machine_set_up_runtime(struct node *n, struct err *err)
{
	const struct inventory *inv = n->run->inv;

	if (uses_containerd(n)) {
		if ((machine_is_unset(n) && set_up_settings(n, err) < 0) ||
		    set_up_mirrors(n, err) < 0)
			return -1;
	} else if (inv->mirrors.nregistries || inv->proxy.url || inv->proxy.url_file) {
		run_warn(n,
			 "its runtime is not containerd; configure its mirrors and proxy yourself");
	}
	return repair(n, err) < 0 ? -1 : exempt_cluster(n, err);
}
