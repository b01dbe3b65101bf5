#include "machine/judge.h"

#include <string.h>

#include "base/toml.h"
#include "inventory/proxy.h"
#include "machine/parts.h"
#include "pki/pgp.h"

#define PORT_MAX 65535

/* Does not quote the URL, which may have a password. */
static void judge_port(struct verdict *v, bool is_needed, const char *field, const char *url)
{
	const char *slashes = url ? strstr(url, "//") : NULL;

	if (!slashes)
		return;
	const char *host = (strrchr(slashes, '@') ?: slashes + 1) + 1;
	const char *colon = host + strcspn(host, *host == '[' ? "]" : ":/");
	char *end;

	colon += *colon == ']';
	if (*colon != ':' || strchr("/", colon[1]))
		return;
	long port = strtol(colon + 1, &end, 10);

	if (port < 1 || port > PORT_MAX || !strchr("/", *end))
		verdict_add(v, is_needed, "%s: the port of its URL is not valid; use 1 to %d",
			    field, PORT_MAX);
}

static void judge_mirror(struct verdict *v, bool is_needed, const char *field,
			 const struct inv_mirror *m)
{
	auto_free char *key = buf_text("%s.key", field), *login = buf_text("%s.loginFile", field);
	auto_wipe struct buf data = BUF_INIT, armored = BUF_INIT;
	struct pgp_key about;

	judge_port(v, is_needed, field, m->url);
	verdict_check_login(v, is_needed, login, m->login_file);
	if (verdict_read(v, is_needed, key, m->key, MACHINE_KEY_MAX, &data) &&
	    pgp_read(&data, &about, &armored) < 0)
		verdict_add(
			v, is_needed,
			"the key in '%s' is not a public OpenPGP key; set %s to a file with one",
			m->key, key);
}

static void judge_registry(struct verdict *v, bool is_needed, const struct inv_registry *m)
{
	auto_buf struct buf ca = BUF_INIT;
	auto_err struct err why = ERR_INIT;

	judge_port(v, false, "mirrors.registries", m->url); /* containerd then asks the registry
							       itself */
	verdict_check_login(v, is_needed, "mirrors.registries", m->login_file);
	if (verdict_can_read(v, is_needed, "mirrors.registries", m->ca) &&
	    machine_read_ca(m, &ca, &why) < 0)
		verdict_take(v, is_needed, &why);
}

static void judge_proxy(const struct run *r, struct verdict *v)
{
	const char *path = r->inv->proxy.url_file;
	auto_wipe struct buf url = BUF_INIT;
	auto_err struct err why = ERR_INIT;

	if (path && !verdict_can_read(v, r->opt.install && !v->is_imagined, "proxy.urlFile", path))
		return;
	if (inventory_read_proxy(r->inv, &url, &why) < 0)
		verdict_take(v, r->opt.install, &why);
	else
		judge_port(v, v->is_bare, "proxy", buf_str(&url));
}

static void judge_containerd(const struct run *r, struct verdict *v)
{
	const char *path = r->inv->containerd_config;
	auto_wipe struct buf text = BUF_INIT;
	auto_err struct err why = ERR_INIT;

	if (!verdict_can_read(v, r->opt.install, "containerd.config", path))
		return;
	if (machine_read_text("containerd.config", path, &text, &why) < 0)
		verdict_take(v, r->opt.install, &why);
	int line = toml_find_fault(buf_str(&text));

	if (line)
		verdict_add(
			v, v->is_bare, "%s:%d:1: this line of containerd.config is not TOML; %s",
			path, line,
			strstr(text.data, "\xc2\xa0") ?
				"replace the file's no-break spaces (U+00A0) with spaces" :
				"use one [TABLE] or KEY = VALUE in a line, with text in quotes");
}

/* Only 'hactl download' needs these. */
static void judge_download(const struct inventory *inv, struct verdict *v)
{
	auto_strs struct strs systems = STRS_INIT;

	machine_list_systems(&systems);
	auto_free char *choices = strs_choices(&systems);

	if (inv->download.system && !strs_has(&systems, inv->download.system))
		verdict_add(v, false, "download.system: hactl has no packages for '%s'; use %s",
			    inv->download.system, choices);
	judge_mirror(v, false, "download", &inv->download.packages);
	judge_port(v, false, "download.etcd", inv->download.etcd);
	verdict_check_login(v, false, "download.etcdLoginFile", inv->download.etcd_login_file);
}

void machine_judge(const struct run *r, struct verdict *v)
{
	const struct inventory *inv = r->inv;

	judge_mirror(v, v->is_bare, "mirrors.kubernetes", &inv->mirrors.kubernetes);
	judge_mirror(v, v->is_bare, "mirrors.containerd", &inv->mirrors.containerd);
	for (size_t i = 0; i < inv->mirrors.nregistries; i++)
		judge_registry(v, r->opt.install, &inv->mirrors.registries[i]);
	judge_proxy(r, v);
	judge_containerd(r, v);
	judge_download(inv, v);
}
