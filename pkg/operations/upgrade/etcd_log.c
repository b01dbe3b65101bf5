/* Brings about raft snapshots after the last log entry of etcd 3.5; see
 * templates/upgrade/etcd-log.sh. */
#include <string.h>

#include "kubeadm/releases.h"
#include "tmpl/tmpl.h"
#include "upgrade/etcd.h"

#define USUAL_COUNT 10000 /* entries between raft snapshots, with kubeadm and with etcd 3.6 */
#define MAX_COUNT 100000
#define BATCH 2000
#define BATCH_MS (5 * 60 * 1000)

static long long count_of(const struct upgrade_member *m)
{
	long long count = m->snapshot_count ? strtoll(m->snapshot_count, NULL, 0) : 0;

	return count > 0 ? count : USUAL_COUNT;
}

/* Returns 1 if the next etcd may crash on the member's log. */
static int has_old_log(const struct upgrade_etcd *e, const struct upgrade_member *m,
		       struct err *err)
{
	const struct remote_var vars[] = { { "how", "check" }, { "dir", m->dir }, { NULL, NULL } };
	const struct remote_cmd cmd = { .script = tmpl_text("etcd-log.sh"), .vars = vars };
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	if (!releases_etcd_needs_new_log(e->next) || !releases_etcd_steps(m->version, e->next))
		return 0;
	if (remote_check(m->node->remote, &cmd, &res, err) < 0)
		return err_wrap(err, "cannot read etcd's log on %s", m->node->name);
	return res.out.len > 0;
}

/* Returns 1, and sets *old to the first such member. */
static int find_old_log(const struct upgrade_etcd *e, const struct upgrade_member **old,
			struct err *err)
{
	int rc = 0;

	for (size_t i = 0; !rc && i < e->n; i++)
		rc = has_old_log(e, *old = &e->v[i], err);
	return rc;
}

int upgrade_check_logs(struct run *r, const struct upgrade_etcd *e, struct err *err)
{
	for (const struct upgrade_member *m = e->v; m < e->v + e->n; m++) {
		int is_old = count_of(m) > MAX_COUNT ? has_old_log(e, m, err) : 0;

		if (is_old < 0)
			return -1;
		if (!is_old)
			continue;
		PROBLEM(&r->all, "etcd-log-too-old",
			"etcd 3.7.0 to 3.7.3 would crash on entries of etcd 3.5 in the log on %s, "
			"and with --snapshot-count=%lld, it takes too many writes to get past "
			"them\n"
			"set etcd.local.imageTag to 3.7.4-0 or newer, or lower etcd's "
			"snapshot-count to 100000 with 'hactl apply --reconfigure'",
			m->node->name, count_of(m));
		return problem_stop(r, err);
	}
	return 0;
}

/* A session has one tunnel at a time, so concurrent requests must come from the node. */
static int write_batch(struct run *r, const struct upgrade_etcd *e, struct node *n, struct err *err)
{
	auto_kube struct kube *k = e->open(r, n, err);
	auto_wipe struct buf ca = BUF_INIT, cert = BUF_INIT, key = BUF_INIT;
	const struct buf *its_cert, *its_key;
	const char *host;
	int port;

	if (!k)
		return -1;
	kube_server(k, &host, &port);
	kube_identity(k, &its_cert, &its_key);
	buf_puts(&ca, buf_str(kube_ca(k)));
	buf_puts(&cert, buf_str(its_cert));
	buf_puts(&key, buf_str(its_key));
	auto_free char *url = buf_text(strchr(host, ':') ? "https://[%s]:%d" : "https://%s:%d",
				       host, port),
		       *entries = buf_text("%d", BATCH);
	const struct remote_var vars[] = {
		{ "how", "write" },       { "url", url },
		{ "ca", buf_str(&ca) },   { "cert", buf_str(&cert) },
		{ "key", buf_str(&key) }, { "entries", entries },
		{ NULL, NULL },
	};
	const struct remote_cmd cmd = {
		.script = tmpl_text("etcd-log.sh"),
		.vars = vars,
		.timeout_ms = BATCH_MS,
		.private = true,
	};

	kube_close(TAKE(k));
	return remote_check(n->remote, &cmd, NULL, err);
}

static int check_logs(struct node *all, struct err *err)
{
	const struct upgrade_member *old;
	int rc = find_old_log(all->ctx, &old, err);

	if (rc > 0)
		run_todo(all,
			 "etcd 3.7.0 to 3.7.3 would crash on entries of etcd 3.5 in the log on %s",
			 old->node->name);
	return rc < 0 ? -1 : !rc;
}

static int renew_logs(struct node *all, struct err *err)
{
	const struct upgrade_member *old;
	int rc;

	for (int written = 0; (rc = find_old_log(all->ctx, &old, err)) > 0; written += BATCH) {
		if (run_stopped(all->run))
			return err_set(err, ERR_INTERRUPTED, "interrupted");
		if (written > count_of(old) + BATCH || written > MAX_COUNT + BATCH)
			return err_set(err, ERR_FAILED,
				       "etcd on %s has saved no raft snapshot after %d writes; set "
				       "etcd.local.imageTag to 3.7.4-0 or newer, which needs none",
				       old->node->name, written);
		if (write_batch(all->run, all->ctx, old->node, err) < 0)
			return err_wrap(err,
					"etcd needs a raft snapshot unless etcd.local.imageTag is "
					"3.7.4-0 or newer, but curl on %s cannot write to it",
					old->node->name);
	}
	return rc;
}

int upgrade_renew_logs(struct run *r, struct upgrade_etcd *e, struct err *err)
{
	static const struct step step = {
		.name = "etcd-log",
		.doing = "preparing etcd's log for etcd 3.7",
		.action = "prepare etcd's log for etcd 3.7",
		.done = "prepared etcd's log for etcd 3.7",
		.check = check_logs,
		.apply = renew_logs,
	};

	return releases_etcd_needs_new_log(e->next) ? run_step_with(&r->all, &step, e, err) : 0;
}
