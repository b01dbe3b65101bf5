#include "run/facts.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "kubeadm/releases.h"
#include "pki/sign.h"

#define MAX_ENTRIES 1024 /* addresses or files per node */

static void set_text(char **field, const char *value)
{
	free(*field);
	*field = strdup(value);
	if (!*field)
		abort();
}

static void *grow(void *list, size_t n, size_t size)
{
	void *p = (n & (n - 1)) == 0 ? realloc(list, (n ? 2 * n : 1) * size) : list;

	if (!p)
		abort();
	return p;
}

static int parse_addr(struct facts *f, const char *value, struct err *)
{
	const char *space = strchr(value, ' '), *slash = space ? strrchr(space, '/') : NULL;
	struct facts_addr *a;

	if (!space || f->naddrs >= MAX_ENTRIES)
		return 0;
	f->addrs = grow(f->addrs, f->naddrs, sizeof(*f->addrs));
	a = &f->addrs[f->naddrs++];
	a->interface = strndup(value, (size_t)(space - value));
	a->address = slash ? strndup(space + 1, (size_t)(slash - space - 1)) : strdup(space + 1);
	a->prefix = slash ? atoi(slash + 1) : strchr(space, ':') ? 128 : 32;
	if (!a->interface || !a->address)
		abort();
	return 0;
}

static int parse_pki(struct facts *f, const char *value, struct err *err)
{
	char name[256], sha[65];
	unsigned mode;

	if (sscanf(value, "%255s %64s %o", name, sha, &mode) != 3)
		return err_set(err, ERR_REMOTE,
			       "facts: 'pki=%s' is not a name, a checksum and a mode", value);
	if (f->npki >= MAX_ENTRIES)
		return 0;
	f->pki = grow(f->pki, f->npki, sizeof(*f->pki));
	struct facts_file *p = &f->pki[f->npki++];

	*p = (struct facts_file){ .name = strdup(name), .mode = mode };
	if (!p->name)
		abort();
	memcpy(p->sha256, sha, sizeof(sha));
	return 0;
}

/* The text is PEM with | for line ends, or base64 of PEM. Other checks report what is not a
 * certificate. */
static int parse_cert(struct facts *f, const char *value, struct err *)
{
	const char *text = strchr(value, ' ');
	auto_buf struct buf pem = BUF_INIT;
	auto_err struct err ignored = ERR_INIT;
	struct pki_block b;

	if (!text++ || f->ncerts >= MAX_ENTRIES)
		return 0;
	for (const char *p = text; *text == '-' && *p; p++)
		buf_add(&pem, *p == '|' ? "\n" : p, 1);
	if ((!pem.len && pki_base64_decode(text, strlen(text), &pem, &ignored) < 0) ||
	    !pki_describe(&pem, &b, 1) || !b.expires)
		return 0;
	f->certs = grow(f->certs, f->ncerts, sizeof(*f->certs));
	f->certs[f->ncerts++] = (struct facts_cert){
		MUST(strndup(value, (size_t)(text - 1 - value))), b.expires, pem, b.begins
	};
	pem = (struct buf)BUF_INIT;
	return 0;
}

static void add_block(struct strs *l, const char *value)
{
	if (l->n >= MAX_ENTRIES)
		return;
	strs_printf(l, "%s\n", value);
	for (char *at = l->v[l->n - 1]; (at = strchr(at, '|'));)
		*at = '\n';
}

static int parse_trusted(struct facts *f, const char *value, struct err *)
{
	add_block(&f->trusted, value);
	return 0;
}

static int parse_retired(struct facts *f, const char *value, struct err *)
{
	add_block(&f->retired, value);
	return 0;
}

static int parse_time(const char *value, int64_t *ms, struct err *err)
{
	double seconds;

	if (sscanf(value, "%lf", &seconds) != 1)
		return err_set(err, ERR_REMOTE, "facts: 'clock=%s' is not a time", value);
	*ms = (int64_t)(seconds * 1000);
	return 0;
}

static int64_t time_ago(const char *seconds)
{
	long n = strtol(seconds, NULL, 10);

	return isdigit((unsigned char)*seconds) && n < 86400 ? clock_ms() - 1000 * n : 0;
}

static int parse_booted(struct facts *f, const char *value, struct err *)
{
	f->booted_ms = time_ago(value);
	return 0;
}

static int parse_api_start(struct facts *f, const char *value, struct err *)
{
	f->api_started_ms = time_ago(value);
	return 0;
}

/* The script's first timestamp is not before our request, and its last not after the answer. A
 * timestamp without fractions may be up to 1 s too early. */
static int parse_clock_begin(struct facts *f, const char *value, struct err *err)
{
	if (parse_time(value, &f->clock_late_ms, err) < 0)
		return -1;
	if (!strchr(value, '.') || strchr(value, 'N'))
		f->clock_late_ms += 999;
	return 0;
}

static int parse_clock(struct facts *f, const char *value, struct err *err)
{
	return parse_time(value, &f->clock_early_ms, err);
}

static int parse_has(struct facts *f, const char *value, struct err *)
{
	f->has_admin_conf |= !strcmp(value, "admin.conf");
	f->has_kubelet_conf |= !strcmp(value, "kubelet.conf");
	f->has_apiserver_manifest |= !strcmp(value, "manifests/kube-apiserver.yaml");
	f->has_etcd_manifest |= !strcmp(value, "manifests/etcd.yaml");
	return 0;
}

static int parse_listen(struct facts *f, const char *value, struct err *)
{
	if (f->listening.n < MAX_ENTRIES)
		strs_add(&f->listening, value);
	return 0;
}

static int parse_file(struct buf *b, bool *has, const char *value, struct err *err)
{
	*has = true;
	buf_clear(b);
	return pki_base64_decode(value, strlen(value), b, err);
}

static int parse_conf(struct facts *f, const char *value, struct err *err)
{
	return parse_file(&f->keepalived_conf, &f->has_keepalived_conf, value, err);
}

static int parse_check(struct facts *f, const char *value, struct err *err)
{
	return parse_file(&f->check_script, &f->has_check_script, value, err);
}

static int parse_haproxy(struct facts *f, const char *value, struct err *err)
{
	return parse_file(&f->haproxy_cfg, &f->has_haproxy_cfg, value, err);
}

static int parse_proxy_conf(struct facts *f, const char *value, struct err *err)
{
	return parse_file(&f->proxy.conf, &(bool){ false }, value, err);
}

static int parse_proxy_unit(struct facts *f, const char *value, struct err *err)
{
	return parse_file(&f->proxy.unit, &(bool){ false }, value, err);
}

/* The path, a tab, and the text with \001 for line ends. */
static int parse_manifest(struct facts *f, const char *value, struct err *)
{
	const char *tab = strchrnul(value, '\t');
	auto_free char *file = MUST(strndup(value, (size_t)(tab - value)));
	auto_wipe struct buf text = BUF_INIT;

	buf_puts(&text, tab + (*tab != '\0'));
	for (char *end = text.data; end && (end = strchr(end, '\001'));)
		*end = '\n';
	if (f->static_pods.seen.n + f->static_pods.copies.n < MAX_ENTRIES)
		plane_add_manifest(&f->static_pods, file, &text);
	return 0;
}

static int parse_cri(struct facts *f, const char *value, struct err *)
{
	set_text(&f->cri_socket, value);
	return 0;
}

static int parse_kubeadm(struct facts *f, const char *value, struct err *err)
{
	set_text(&f->kubeadm_text, value);
	return *value ? releases_check(value, err) : 0;
}

static int parse_size(struct facts *f, const char *value, struct err *)
{
	char *rest;

	f->size.cpus = (int)(strtoul(value, &rest, 10) & 0xffff);
	f->size.memory_mib = (int64_t)(strtoull(rest, &rest, 10) & 0x3ffffff);
	f->size.disk_mib = (int64_t)(strtoull(rest, &rest, 10) & 0xffffffffff);
	return 0;
}

/* A power cut can damage the mark. The node then starts over. */
static int parse_begun(struct facts *f, const char *value, struct err *)
{
	f->interrupted = !strcmp(value, "restore")            ? FACTS_RESTORE :
			 !strcmp(value, "join after restore") ? FACTS_REJOIN :
			 !strncmp(value, "join", 4)           ? FACTS_JOIN :
			 !strncmp(value, "init", 4)           ? FACTS_INIT : /* "init etcd-data" */
								FACTS_RESET;
	return 0;
}

/* One entry per key that facts.sh prints: a text, a flag that is set if the value is `yes`, a
 * number, an octal mode, a list of lines, or a function. */
static const struct key {
	const char *name;
	enum { TEXT, FLAG, NUMBER, MODE, UNIT, LINES, FUNCTION } type;
	size_t offset;
	const char *yes;
	int (*parse)(struct facts *f, const char *value, struct err *err);
} keys[] = {
	{ "hostname", TEXT, offsetof(struct facts, hostname), NULL, NULL },
	{ "machine_id", TEXT, offsetof(struct facts, machine_id), NULL, NULL },
	{ "product_uuid", TEXT, offsetof(struct facts, product_uuid), NULL, NULL },
	{ "sshd", TEXT, offsetof(struct facts, sshd), NULL, NULL },
	{ "runtime_no_proxy", TEXT, offsetof(struct facts, runtime_no_proxy), NULL, NULL },
	{ "external_ca", FLAG, offsetof(struct facts, external_ca), "yes", NULL },
	{ "os", TEXT, offsetof(struct facts, os), NULL, NULL },
	{ "os_id", TEXT, offsetof(struct facts, os_id), NULL, NULL },
	{ "systemd", FLAG, offsetof(struct facts, systemd), "yes", NULL },
	{ "addr", FUNCTION, 0, NULL, parse_addr },
	{ "swap", NUMBER, offsetof(struct facts, swaps), NULL, NULL },
	{ "forwarding_off", TEXT, offsetof(struct facts, forwarding_off), NULL, NULL },
	{ "locked_by", TEXT, offsetof(struct facts, locked_by), NULL, NULL },
	{ "listen", FUNCTION, 0, NULL, parse_listen },
	{ "keepalived", TEXT, offsetof(struct facts, keepalived), NULL, NULL },
	{ "keepalived_enabled", FLAG, offsetof(struct facts, keepalived_enabled), "enabled", NULL },
	{ "keepalived_active", UNIT, 0, NULL, NULL },
	{ "file_keepalived.conf", FUNCTION, 0, NULL, parse_conf },
	{ "file_check_apiserver.sh", FUNCTION, 0, NULL, parse_check },
	{ "mode_keepalived.conf", MODE, offsetof(struct facts, keepalived_conf_mode), NULL, NULL },
	{ "mode_check_apiserver.sh", MODE, offsetof(struct facts, check_script_mode), NULL, NULL },
	{ "keepalived_conf", TEXT, offsetof(struct facts, keepalived_conf_path), NULL, NULL },
	{ "haproxy", TEXT, offsetof(struct facts, haproxy), NULL, NULL },
	{ "haproxy_enabled", FLAG, offsetof(struct facts, haproxy_enabled), "enabled", NULL },
	{ "haproxy_active", UNIT, 0, NULL, NULL },
	{ "haproxy_untouched", FLAG, offsetof(struct facts, haproxy_cfg_packaged), "yes", NULL },
	{ "file_haproxy.cfg", FUNCTION, 0, NULL, parse_haproxy },
	{ "mode_haproxy.cfg", MODE, offsetof(struct facts, haproxy_cfg_mode), NULL, NULL },
	{ "file_proxy.conf", FUNCTION, 0, NULL, parse_proxy_conf },
	{ "file_proxy.service", FUNCTION, 0, NULL, parse_proxy_unit },
	{ "proxy_endpoint", TEXT, offsetof(struct facts, proxy.endpoint), NULL, NULL },
	{ "proxy_servers", TEXT, offsetof(struct facts, proxy.servers), NULL, NULL },
	{ "proxy_route", TEXT, offsetof(struct facts, proxy.route), NULL, NULL },
	{ "hactl-proxy_active", UNIT, 0, NULL, NULL },
	{ "hactl-proxy_enabled", FLAG, offsetof(struct facts, proxy.is_enabled), "enabled", NULL },
	{ "timers", FLAG, offsetof(struct facts, has_timers), "yes", NULL },
	{ "drop_in_missing", FLAG, offsetof(struct facts, drop_in_missing), "yes", NULL },
	{ "check_stopped", FLAG, offsetof(struct facts, check_stopped), "yes", NULL },
	{ "curl", FLAG, offsetof(struct facts, curl), "yes", NULL },
	{ "kubectl", FLAG, offsetof(struct facts, kubectl), "yes", NULL },
	{ "lacks_queue", FLAG, offsetof(struct facts, lacks_queue), "yes", NULL },
	{ "plugin_needs", TEXT, offsetof(struct facts, plugin_needs), NULL, NULL },
	{ "nft", FLAG, offsetof(struct facts, nft), "yes", NULL },
	{ "arping", FLAG, offsetof(struct facts, arping), "yes", NULL },
	{ "keepalived_untouched", FLAG, offsetof(struct facts, keepalived_conf_packaged), "yes",
	  NULL },
	{ "cri_socket", FUNCTION, 0, NULL, parse_cri },
	{ "cri_others", TEXT, offsetof(struct facts, cri_others), NULL, NULL },
	{ "cri_missing", TEXT, offsetof(struct facts, cri_missing), NULL, NULL },
	{ "containerd", TEXT, offsetof(struct facts, containerd), NULL, NULL },
	{ "cgroups_missing", TEXT, offsetof(struct facts, cgroups_missing), NULL, NULL },
	{ "resolv_loops", TEXT, offsetof(struct facts, resolv_loops), NULL, NULL },
	{ "lacks_tar", FLAG, offsetof(struct facts, lacks_tar), "yes", NULL },
	{ "lacks_openssl", FLAG, offsetof(struct facts, lacks_openssl), "yes", NULL },
	{ "own", LINES, offsetof(struct facts, own), NULL, NULL },
	{ "size", FUNCTION, 0, NULL, parse_size },
	{ "cgroup_v1", TEXT, offsetof(struct facts, cgroup_v1), NULL, NULL },
	{ "selinux_denies", TEXT, offsetof(struct facts, selinux_denies), NULL, NULL },
	{ "apparmor_denies", TEXT, offsetof(struct facts, apparmor_denies), NULL, NULL },
	{ "kubelet_enabled", FLAG, offsetof(struct facts, kubelet_enabled), "enabled", NULL },
	{ "systemd-resolved_active", FLAG, offsetof(struct facts, resolved), "active", NULL },
	{ "resolv_conf", TEXT, offsetof(struct facts, resolv_conf), NULL, NULL },
	{ "resolv_missing", TEXT, offsetof(struct facts, resolv_missing), NULL, NULL },
	{ "kubelet_active", UNIT, 0, NULL, NULL },
	{ "kubelet_restarted", UNIT, 0, NULL, NULL },
	{ "api_started_s", FUNCTION, 0, NULL, parse_api_start },
	{ "booted_s", FUNCTION, 0, NULL, parse_booted },
	{ "cni", TEXT, offsetof(struct facts, cni), NULL, NULL },
	{ "has", FUNCTION, 0, NULL, parse_has },
	{ "manifests", TEXT, offsetof(struct facts, manifests), NULL, NULL },
	{ "etcd_disk_empty", FLAG, offsetof(struct facts, etcd_disk_empty), "yes", NULL },
	{ "manifest", FUNCTION, 0, NULL, parse_manifest },
	{ "kubelet_server", TEXT, offsetof(struct facts, kubelet_server), NULL, NULL },
	{ "guests", TEXT, offsetof(struct facts, guests), NULL, NULL },
	{ "admin_server", TEXT, offsetof(struct facts, admin_server), NULL, NULL },
	{ "awaits_serving_cert", FLAG, offsetof(struct facts, awaits_serving_cert), "yes", NULL },
	{ "kubelet_needs_cert", FLAG, offsetof(struct facts, kubelet_needs_cert), "yes", NULL },
	{ "kubelet_file", TEXT, offsetof(struct facts, kubelet_file), NULL, NULL },
	{ "kubelet_root", TEXT, offsetof(struct facts, kubelet_root), NULL, NULL },
	{ "kubelet_pki", TEXT, offsetof(struct facts, kubelet_pki), NULL, NULL },
	{ "kubelet_options", TEXT, offsetof(struct facts, kubelet_options), NULL, NULL },
	{ "kubelet_name", TEXT, offsetof(struct facts, kubelet_name), NULL, NULL },
	{ "etcd_data", FLAG, offsetof(struct facts, has_etcd_data), "yes", NULL },
	{ "control_plane", TEXT, offsetof(struct facts, control_plane), NULL, NULL },
	{ "rotation", TEXT, offsetof(struct facts, rotation), NULL, NULL },
	{ "upgrading", TEXT, offsetof(struct facts, upgrading), NULL, NULL },
	{ "ring", TEXT, offsetof(struct facts, ring), NULL, NULL },
	{ "installing", TEXT, offsetof(struct facts, installing), NULL, NULL },
	{ "trying", FLAG, offsetof(struct facts, tries_settings), "yes", NULL },
	{ "runtime", FLAG, offsetof(struct facts, upgrades_runtime), "yes", NULL },
	{ "trusted", FUNCTION, 0, NULL, parse_trusted },
	{ "retired", FUNCTION, 0, NULL, parse_retired },
	{ "untested", TEXT, offsetof(struct facts, untested), NULL, NULL },
	{ "resolv_empty", TEXT, offsetof(struct facts, resolv_empty), NULL, NULL },
	{ "selinux_permissive", FLAG, offsetof(struct facts, selinux_permissive), "yes", NULL },
	{ "selinux", FLAG, offsetof(struct facts, has_selinux), "yes", NULL },
	{ "drilled", FLAG, offsetof(struct facts, drilled), "yes", NULL },
	{ "stale_watches", FLAG, offsetof(struct facts, stale_watches), "yes", NULL },
	{ "begun", FUNCTION, 0, NULL, parse_begun },
	{ "pki", FUNCTION, 0, NULL, parse_pki },
	{ "cert", FUNCTION, 0, NULL, parse_cert },
	{ "outdated", LINES, offsetof(struct facts, outdated), NULL, NULL },
	{ "kubeadm", FUNCTION, 0, NULL, parse_kubeadm },
	{ "kubelet", TEXT, offsetof(struct facts, kubelet), NULL, NULL },
	{ "vip_answers", TEXT, offsetof(struct facts, vip_answers), NULL, NULL },
	{ "macs", TEXT, offsetof(struct facts, macs), NULL, NULL },
	{ "vip_mac", TEXT, offsetof(struct facts, vip_mac), NULL, NULL },
	{ "second_vip_answers", TEXT, offsetof(struct facts, second_vip_answers), NULL, NULL },
	{ "endpoint_addresses", TEXT, offsetof(struct facts, endpoint_addresses), NULL, NULL },
	{ "clock_begin", FUNCTION, 0, NULL, parse_clock_begin },
	{ "clock", FUNCTION, 0, NULL, parse_clock },
};

/* The last line of a key counts, as for the other facts. */
static void keep_unit(struct facts *f, const char *key, const char *value)
{
	auto_free char *earlier = buf_detach(&f->units);

	buf_printf(&f->units, "%s=%.20s\n%.200s", key, value, earlier ?: "");
}

static int parse_key(struct facts *f, const char *name, size_t len, const char *value,
		     struct err *err)
{
	for (const struct key *k = keys; k < keys + countof(keys); k++) {
		void *field = (char *)f + k->offset;

		if (strncmp(k->name, name, len) || k->name[len])
			continue;
		switch (k->type) {
		case TEXT: set_text(field, value); return 0;
		case FLAG: *(bool *)field = !strcmp(value, k->yes); return 0;
		case NUMBER: *(int *)field = atoi(value); return 0;
		case MODE: *(unsigned *)field = (unsigned)strtoul(value, NULL, 8); return 0;
		case UNIT: keep_unit(f, k->name, value); return 0;
		case LINES: strs_add(field, value); return 0;
		case FUNCTION: return k->parse(f, value, err);
		}
	}
	return 0; /* a key for people only */
}

/* Sets missing texts to "", so that callers need not check for NULL. */
static void fill_texts(struct facts *f)
{
	for (const struct key *k = keys; k < keys + countof(keys); k++) {
		char **field = (char **)(void *)((char *)f + k->offset);

		if (k->type == TEXT && field != &f->endpoint_addresses && !*field)
			set_text(field, "");
	}
	if (!f->kubeadm_text)
		set_text(&f->kubeadm_text, "");
}

int facts_parse(const char *text, struct facts *f, struct err *err)
{
	auto_wipe struct buf copy = BUF_INIT;
	char *save = NULL;
	bool end = false;

	buf_reserve(&copy, strlen(text) + 1);
	buf_puts(&copy, text);
	for (char *line = strtok_r(copy.data, "\n", &save); line;
	     line = strtok_r(NULL, "\n", &save)) {
		char *eq = strchr(line, '=');

		if (!eq)
			continue;
		end |= !strcmp(line, "end=1");
		if (parse_key(f, line, (size_t)(eq - line), eq + 1, err) < 0)
			return -1;
	}
	fill_texts(f);
	f->is_complete = end;
	if (!end)
		return err_set(err, ERR_REMOTE, "the fact-gathering script ended early");
	return 0;
}

void facts_release(struct facts *f)
{
	for (const struct key *k = keys; k < keys + countof(keys); k++)
		if (k->type == TEXT)
			free(*(char **)(void *)((char *)f + k->offset));
	for (size_t i = 0; i < f->naddrs; i++) {
		free(f->addrs[i].interface);
		free(f->addrs[i].address);
	}
	for (size_t i = 0; i < f->npki; i++)
		free(f->pki[i].name);
	for (size_t i = 0; i < f->ncerts; i++) {
		free(f->certs[i].name);
		buf_release(&f->certs[i].pem);
	}
	free(f->addrs);
	free(f->pki);
	free(f->certs);
	free(f->kubeadm_text);
	free(f->cri_socket);
	plane_manifests_release(&f->static_pods);
	strs_release(&f->listening);
	strs_release(&f->outdated);
	strs_release(&f->own);
	strs_release(&f->trusted);
	strs_release(&f->retired);
	buf_wipe(&f->health);
	buf_release(&f->units);
	buf_wipe(&f->keepalived_conf);
	buf_release(&f->check_script);
	buf_release(&f->haproxy_cfg);
	buf_release(&f->proxy.conf);
	buf_release(&f->proxy.unit);
	memset(f, 0, sizeof(*f));
}

void facts_choose_socket(struct facts *f, const char *socket)
{
	static const char scheme[] = "unix://";

	set_text(&f->cri_socket,
		 socket + (strncmp(socket, scheme, strlen(scheme)) ? 0 : strlen(scheme)));
	set_text(&f->cri_others, "");
}
