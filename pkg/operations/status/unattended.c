/* Finds what would take a cluster down that is left alone. */
#include <string.h>
#include <sys/stat.h>

#include "base/file.h"
#include "keys/keys.h"
#include "kube/object.h"
#include "kubeadm/given.h"
#include "kubeadm/releases.h"
#include "pki/sign.h"
#include "status/look.h"
#include "steps/units.h"
#include "units/maintenance.h"

#define DAY 86400LL
#define CA_DAYS 180
#define USER_DAYS 30
#define OFF_DAYS 21 /* a kubelet renews its certificate at least 36 days before the end */
#define KUBECONFIG_MAX (4 << 20)

static void judge_task(const struct node *n, enum maintenance_task task)
{
	struct maintenance_result r;
	char date[CLOCK_TEXT];

	if (!maintenance_read_result(n, task, &r))
		return;
	bool is_overdue = maintenance_is_overdue(n, task);
	const char *since = r.success ? clock_date(r.success, date) : "it was installed";
	const char *way_out = r.waits_for ? strrchr(r.waits_for, ';') : nullptr;

	if (is_overdue && way_out)
		RISK(n, "maintenance-waits",
		     "maintenance (%s) has not succeeded since %s, because it waits for "
		     "%.*s\n%.400s",
		     r.task, since, (int)(way_out - r.waits_for), r.waits_for,
		     way_out + strspn(way_out, "; "));
	else if (r.error)
		RISK(n, "maintenance-fails",
		     "maintenance (%s) fails: %.400s\n"
		     "fix that cause, and run 'hactl maintenance' to try again",
		     r.task, r.error);
	else if (is_overdue)
		RISK(n, "maintenance-overdue",
		     "maintenance (%s) has not succeeded since %s\n"
		     "run 'hactl maintenance', and check 'journalctl -u hactl-maintenance' on the "
		     "node",
		     r.task, since);
}

static void judge_node(const struct node *n)
{
	auto_strs struct strs lags = STRS_INIT;

	units_list_lags(n, true, &lags);
	for (size_t i = 0; i < lags.n; i += 2)
		RISK(n, "unit-differs", "%s: %s\nrun 'hactl apply'", lags.v[i], lags.v[i + 1]);
	if (keys_ends_early(n))
		RISK(n, "kubelet-certificate-not-renewed",
		     "maintenance cannot renew its kubelet's serving certificate\n"
		     "run 'hactl %s' once, which signs it for as long as the CA lasts",
		     releases_reloads_serving_cert(n->facts.kubelet) ? "apply" :
								       "certs renew --all");
}

static void judge_absence(const struct status *st, const struct status_node *n)
{
	int64_t heard = n->listed && n->not_ready ? kube_time(n->listed->heartbeat) : 0;

	if (heard && !n->inv->control_plane && st->now - heard > OFF_DAYS * DAY)
		RISK(n->node, "worker-off-too-long",
		     "has been away for %lld days, and its kubelet's certificate can expire after "
		     "36\n"
		     "start it, and run 'hactl repair %s' if it does not become Ready",
		     (long long)((st->now - heard) / DAY), n->inv->name);
}

static void judge_cas(const struct status *st, const struct node *n)
{
	const struct facts *f = &n->facts;

	for (const struct facts_cert *c = f->certs; c < f->certs + f->ncerts; c++)
		if (certs_is_ca(c) && c->expires > st->now + USER_DAYS * DAY &&
		    c->expires < st->now + CA_DAYS * DAY) {
			RISK(&st->run->all, "ca-needs-renewal",
			     "the CA %s expires in %lld days, and no node can renew it\n"
			     "run 'hactl certs renew --ca'",
			     c->name, (long long)((c->expires - st->now) / DAY));
			return;
		}
}

/* One that was signed for a short time is meant to end. */
static bool ends_soon(const struct status *st, const char *base64, const struct buf *ca,
		      int64_t *left)
{
	auto_err struct err ignored = ERR_INIT;
	auto_buf struct buf pem = BUF_INIT;
	struct pki_block b = { .expires = 0 };

	if (pki_base64_decode(base64, strcspn(base64, " \r\n"), &pem, &ignored) < 0)
		return false;
	pki_describe(&pem, &b, 1);
	*left = b.expires - st->now;
	return *left < USER_DAYS * DAY && b.expires - b.begins > 3 * USER_DAYS * DAY &&
	       pki_signed_by(&pem, ca);
}

static void judge_kubeconfig(const struct status *st, const struct node *n)
{
	static const char field[] = "client-certificate-data: ";
	const char *list = getenv("KUBECONFIG") ?: "~/.kube/config";
	auto_free char *first = MUST(strndup(list, strcspn(list, ":"))),
		       *path = file_resolve(first, NULL);
	const struct facts_cert *ca = facts_cert(&n->facts, "ca.crt");
	auto_err struct err ignored = ERR_INIT;
	auto_wipe struct buf text = BUF_INIT;
	struct stat file;
	int64_t left;

	if (!ca || stat(path, &file) < 0 || !S_ISREG(file.st_mode) ||
	    file_read(path, KUBECONFIG_MAX, &text, &ignored) < 0)
		return;
	for (const char *at = buf_str(&text); (at = strstr(at, field));)
		if (ends_soon(st, at += strlen(field), &ca->pem, &left)) {
			RISK(&st->run->all, "kubeconfig-expires-soon",
			     "your certificate in %s %s, and nothing renews it\n"
			     "run 'hactl kubeconfig'",
			     path, left > 0 ? "expires within 30 days" : "has expired");
			return;
		}
}

static bool reserves(const json_t *kubelet)
{
	return json_find(kubelet, "kubeReserved.memory") ||
	       json_find(kubelet, "systemReserved.memory");
}

/* On such nodes, one Deployment can take all members down together. */
static void judge_sharing(const struct status *st)
{
	auto_json json_t *kubelet = kubeadm_read_kubelet(st->run->documents);
	auto_strs struct strs bare = STRS_INIT, shared = STRS_INIT;

	for (const struct status_node *n = st->nodes; n < st->nodes + st->n && st->inv->schedulable;
	     n++) {
		if (!n->inv->control_plane || n->ssh.answer != STATUS_OK ||
		    !n->node->facts.has_kubelet_conf)
			continue;
		if (!reserves(kubelet) && !reserves(n->inv->kubelet) &&
		    !(st->inv->reserves &&
		      facts_own(&n->node->facts, "file", "/etc/hactl/kubelet.d/50-hactl.conf")))
			strs_add(&bare, n->inv->name);
		if (n->node->facts.has_etcd_data && facts_own(&n->node->facts, "shared", "etcd"))
			strs_add(&shared, n->inv->name);
	}
	auto_free char *first = strs_join(&bare, ", "), *second = strs_join(&shared, ", ");

	if (bare.n)
		RISK(&st->run->all, "no-reserve",
		     "%s: pods can take all memory and CPU from the control plane\n"
		     "set 'reserve: auto' in %s, and run 'hactl apply --reconfigure'",
		     first, st->inv->path);
	if (shared.n)
		RISK(&st->run->all, "etcd-disk-shared",
		     "%s: pods can fill the file system of etcd's data\n"
		     "mount a separate file system there",
		     second);
}

static void judge_copies(const struct status *st)
{
	const struct inv_maintenance *m = &st->inv->maintenance;

	if (m->every_ms && !m->copy_command && st->inv->ncontrol_plane &&
	    (run_has_stacked_etcd(st->run) || run_plane(st->run)->has_etcd_machines))
		RISK(&st->run->all, "snapshots-not-copied",
		     "the snapshots never leave the nodes, and would be lost with them\n"
		     "set maintenance.snapshots.copyCommand in %s, and run 'hactl apply'",
		     st->inv->path);
}

void status_judge_unattended(struct status *st)
{
	const struct node *witness = NULL;

	for (const struct status_node *n = st->nodes; n < st->nodes + st->n; n++) {
		judge_absence(st, n);
		if (n->ssh.answer != STATUS_OK)
			continue;
		for (enum maintenance_task task = 0; task < MAINTENANCE_TASKS; task++)
			judge_task(n->node, task);
		if (!status_is_settled(n))
			continue;
		judge_node(n->node);
		witness = witness ?: n->node;
	}
	for (const struct status_node *n = st->nodes + st->n; n < st->nodes + st->machines; n++)
		if (n->ssh.answer == STATUS_OK)
			judge_task(n->node, MAINTENANCE_ETCD);
	judge_sharing(st);
	if (witness) {
		judge_copies(st);
		judge_cas(st, witness);
		judge_kubeconfig(st, witness);
	}
}
