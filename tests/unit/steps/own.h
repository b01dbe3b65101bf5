/* hactl's own files on a simulated node. An empty file counts as deleted. */
#ifndef TESTS_STEPS_OWN_H
#define TESTS_STEPS_OWN_H

#include "sim.h"
#include "plane/settings.h"
#include "pki/pki.h"

#define OWN_FILES "@(/etc/@(hactl/*|haproxy/hactl-etcd.conf|systemd/system/*hactl-@(maintenance|shutdown|config-dir|etcd)*)|" PLANE_ETCD_MOVE ")"

static inline const char *own_text(const struct sim_node *n, const char *path)
{
	return sim_text(n, path, NULL) ?: "";
}

static inline void own_delete(struct sim_node *n, const char *pattern)
{
	const struct strs *puts = remote_fake_puts(n->fake);

	for (size_t i = 0; i < puts->n; i++)
		if (plane_matches(puts->v[i], pattern))
			remote_fake_file(n->fake, puts->v[i], "", 0600);
}

static inline void own_tell_setting(const char *conf, const char *name, struct buf *out)
{
	auto_free char *start = buf_text("\n%s='", name);
	const char *at = strstr(conf, start);

	if (at)
		buf_printf(out, "own=setting %s %.*s\n", name, (int)strcspn(at + strlen(start), "'"), at + strlen(start));
}

/* What templates/run/facts-own.sh would print. */
static inline void own_tell(const struct sim_node *n, struct buf *out)
{
	const char *maintenance = own_text(n, "/etc/hactl/maintenance.conf"), *shutdown = own_text(n, "/etc/hactl/shutdown.conf"),
		   *protect = strchr(own_text(n, PLANE_PROTECT_FILE), '\n');
	const struct strs *puts = remote_fake_puts(n->fake);
	auto_strs struct strs told = STRS_INIT;
	char sum[65];

	for (size_t i = 0; i < puts->n; i++) {
		const char *text = own_text(n, puts->v[i]);

		if (!*text || strs_has(&told, puts->v[i]) || !plane_matches(puts->v[i], OWN_FILES))
			continue;
		strs_add(&told, puts->v[i]);
		pki_sha256(text, strlen(text), sum);
		buf_printf(out, "own=file %s %s\n", puts->v[i], sum);
	}
	for (const char *const *name = (const char *const[]){ "tasks", "every", "keep", "copy_timeout", "cluster", NULL }; *name; name++)
		own_tell_setting(maintenance, *name, out);
	own_tell_setting(shutdown, "limit", out);
	if (*own_text(n, "/etc/hactl/maintenance.copy"))
		buf_printf(out, "own=setting copy %s", own_text(n, "/etc/hactl/maintenance.copy"));
	if (*own_text(n, PLANE_CHOICES_FILE))
		buf_printf(out, "own=record choices %s", own_text(n, PLANE_CHOICES_FILE));
	if (protect)
		buf_printf(out, "own=record protect - %s", protect + 1);
	buf_puts(out, *maintenance ? "own=unit hactl-maintenance.timer active enabled\n" : "");
	buf_puts(out, *shutdown ? "own=unit hactl-shutdown.service active enabled\n" : "");
	buf_puts(out, *own_text(n, "/etc/haproxy/hactl-etcd.conf") ? "own=unit hactl-etcd-proxy.service active enabled\n" : "");
}

/* What scripts delete of them. */
static inline void own_follow(struct sim_node *n, const char *script)
{
	if (strstr(script, "remove_unit maintenance "))
		own_delete(n, "/etc/*[/-]maintenance*");
	if (strstr(script, "remove_unit shutdown "))
		own_delete(n, "/etc/*[/-]shutdown*");
	if (strstr(script, "remove_unit etcd-proxy "))
		own_delete(n, "/etc/*/hactl-etcd*");
	if (strstr(script, "\nrm -f '/etc/hactl/maintenance.copy'"))
		own_delete(n, "*/maintenance.copy");
	if (strstr(script, PLANE_PROTECT_FILE "'") && strstr(script, "rm -f \"$path\""))
		sim_file(n, PLANE_PROTECT_FILE, "", 0600);
}

#endif
