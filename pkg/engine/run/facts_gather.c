/* Runs the script that gathers a node's facts. */
#include <fnmatch.h>
#include <string.h>

#include "base/clock.h"
#include "base/pattern.h"
#include "run/facts.h"
#include "tmpl/tmpl.h"

/* A busy node is slow, but prints something from time to time. */
#define GATHER_TIMEOUT_MS 120000
#define GATHER_SILENCE_MS 30000

/* templates/run/certs.sh looks for the others by itself. */
void facts_list_unusual_certs(const struct plane *p, struct strs *out)
{
	static const char usual[] =
		"@(?(etcd/)*.crt|/etc/kubernetes/@(controller-manager|scheduler).conf)";

	for (size_t i = 0; i < p->certs.n; i++) {
		auto_free char *name = plane_pki_name(p, p->certs.v[i]);

		if (!pattern_matches(usual, name, FNM_PATHNAME))
			strs_add(out, p->certs.v[i]);
	}
}

/* ca has the times of ca.crt. */
static bool is_used(const struct facts_cert *c, const struct plane *p, const struct facts_cert *ca)
{
	static const char of_kubeadm[] =
		"@(ca|front-proxy-@(ca|client)|apiserver?(-etcd-client|"
		"-kubelet-client)|etcd/@(ca|server|peer|healthcheck-client)|"
		"kubelet).crt";
	auto_free char *path = plane_pki_path(p, c->name);

	if (strstr(c->name, ":ca.crt")) /* within a kubeconfig */
		return c->expires < ca->expires || c->begins > ca->begins;
	return !p->runs || fnmatch("[!/]*.crt", c->name, 0) != 0 ||
	       pattern_matches(of_kubeadm, c->name, 0) || strs_has(&p->certs, path);
}

void facts_drop_unused_certs(struct facts *f, const struct plane *p)
{
	const struct facts_cert *ca = facts_cert(f, "ca.crt");
	const struct facts_cert times = ca ? *ca : (struct facts_cert){ .begins = INT64_MAX };
	size_t kept = 0;

	for (struct facts_cert *c = f->certs; c < f->certs + f->ncerts; c++) {
		if (is_used(c, p, &times)) {
			f->certs[kept++] = *c;
			continue;
		}
		free(c->name);
		buf_release(&c->pem);
	}
	f->ncerts = kept;
}

/* Returns them one on a line. The caller frees it. */
static char *unusual_certs(const struct plane *p)
{
	auto_strs struct strs list = STRS_INIT;

	facts_list_unusual_certs(p, &list);
	return strs_join(&list, "\n");
}

static void write_script(const struct facts_ask *ask, struct buf *out)
{
	buf_printf(out, "%s%s%s", tmpl_text("processes.sh"), tmpl_text("facts.sh"),
		   tmpl_text("facts-own.sh"));
	if (ask->certs || ask->health)
		buf_printf(out, "%s%s", tmpl_text("pods.sh"), tmpl_text("certs.sh"));
	if (ask->health)
		buf_printf(out, "%s%s%s", tmpl_text("status.sh"), tmpl_text("leases.sh"),
			   tmpl_text("status-own.sh"));
	/* last, to be close to the time when hactl receives it */
	buf_puts(out, "date +clock=%s.%N\nput end 1\n");
}

static int explain_late(const struct remote_cmd *cmd, enum remote_late late, struct err *err)
{
	int limit_ms = late == REMOTE_TOO_SILENT ? cmd->silence_ms : cmd->timeout_ms;

	err_clear(err);
	return err_set(err, ERR_REMOTE,
		       "the node did not report its state within %d s; it may be overloaded, or a "
		       "disk may hang",
		       (limit_ms + 999) / 1000);
}

/* A power cut can leave them in a file. They would hide all facts that follow. */
static void replace_nuls(struct buf *text)
{
	for (char *at = text->data; at && (at = memchr(at, 0, text->len - (at - text->data)));)
		*at = '?';
}

int facts_gather(struct remote *r, const struct facts_ask *ask, struct facts *f, struct err *err)
{
	auto_free char *files = strs_join(&ask->plane->shared, " "),
		       *certs = unusual_certs(ask->plane);
	const struct remote_var vars[] = {
		{ "vip", ask->vip ? ask->vip : "" },
		{ "second_vip", ask->second_vip ? ask->second_vip : "" },
		{ "endpoint_host", ask->endpoint_host },
		{ "node", ask->node },
		{ "proxy", ask->proxy ?: "" },
		{ "pki_dir", ask->plane->pki_dir },
		{ "etcd_pki", ask->plane->etcd_pki_dir },
		{ "etcd_dir", ask->plane->etcd_dir },
		{ "more_certs", certs },
		{ "pki_files", files },
		{ "sockets", ask->sockets ? ask->sockets : "" },
		{ "haproxy", ask->haproxy ? "haproxy" : "" },
		{ "asks_sshd", ask->sshd ? "yes" : "" },
		{ "hurry", ask->health ? "yes" : "" },
		{ "packages", ask->packages ?: "" },
		{ "patches", ask->patches ?: "/nonexistent" },
		{ "own_files", ask->own_files ?: "" },
		{ "keepalived_dir", "/etc/keepalived" },
		{ NULL, NULL },
	};
	auto_buf struct buf script = BUF_INIT;
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	int64_t before = clock_wall_ms(), after;
	bool had_missed = f->missed_rotation; /* only the other nodes show that */

	write_script(ask, &script);
	const struct remote_cmd cmd = {
		.script = buf_str(&script),
		.vars = vars,
		.name = "facts.sh",
		.private = true,
		.timeout_ms = ask->timeout_ms ? ask->timeout_ms : GATHER_TIMEOUT_MS,
		.silence_ms = GATHER_SILENCE_MS,
	};

	facts_release(f);
	f->asked_ms = clock_ms();
	int rc = remote_check(r, &cmd, &res, err);

	after = clock_wall_ms();
	replace_nuls(&res.out);
	if (ask->health)
		buf_puts(&f->health, buf_str(&res.out));
	if (rc < 0)
		return res.late ? explain_late(&cmd, res.late, err) : -1;
	if (facts_parse(buf_str(&res.out), f, err) < 0)
		return -1;
	f->missed_rotation = had_missed && f->has_kubelet_conf &&
			     (!f->interrupted || f->interrupted == FACTS_RESTORE);
	f->clock_early_ms -= after;
	f->clock_late_ms -= before;
	return 0;
}
