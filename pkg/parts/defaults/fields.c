/* How a running cluster shows each field that protects it, and what rules its default out. */
#include "defaults/fields.h"

#include <string.h>

#include "addons/dns.h"
#include "addons/judge.h"
#include "addons/policies.h"
#include "inventory/safe.h"
#include "keys/keys.h"
#include "kit/kit.h"
#include "kube/client.h"
#include "kubeadm/addons.h"
#include "kubeadm/given.h"
#include "kubeadm/releases.h"
#include "pki/pki.h"
#include "preflight/preflight.h"
#include "render/render.h"

#define ENCRYPTS "security.encryptSecrets"
#define RESERVE "reserve"

static bool always(const struct run *)
{
	return true;
}

static bool asks_for_profile(const struct run *r)
{
	return r->inv->security.profile && inventory_gives(r->inv, "security.profile");
}

/* Returns a setting of facts-own.sh. Those of control-plane nodes come first. */
static const char *setting(const struct run *r, const char *name, bool of_workers)
{
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if ((of_workers || n->inv->control_plane) && n->facts.has_kubelet_conf &&
		    facts_own(&n->facts, "setting", name))
			return facts_own(&n->facts, "setting", name);
	return nullptr;
}

const char *defaults_find_setting(const struct run *r, const char *name)
{
	return setting(r, name, false);
}

/* Returns the release that a new cluster gets, a label, or NULL. */
static const char *find_release(const struct run *r)
{
	const struct run *machines = run_machines(r);
	const char *installed = machines->n ? machines->nodes->facts.kubeadm_text : nullptr;

	if (r->kit && r->kit->kubernetes)
		installed = r->kit->kubernetes;
	return run_wanted_version(r, installed && *installed ? installed : run_given_version(r));
}

/* ---- the units ---- */

/* An upgrade installs only Kubernetes and the runtime. */
static bool installs(const struct run *r, const char *package)
{
	return r->opt.install && !r->opt.upgrade.version && !r->opt.upgrade.runtime &&
	       (!r->kit || kit_find(r->kit, KIT_PACKAGE, package));
}

static bool lacks(const struct run *r, bool is_missing, const char *package)
{
	return is_missing && !installs(r, package);
}

static const char *find_missing(const struct node *n, bool maintains)
{
	const struct facts *f = &n->facts;

	if (!f->is_complete || (maintains && !n->inv->control_plane))
		return nullptr;
	if (lacks(n->run, !f->curl, "curl"))
		return "curl";
	if (lacks(n->run, maintains && f->lacks_openssl, "openssl"))
		return "openssl";
	return lacks(n->run, maintains && f->lacks_tar, "tar") ? "tar" : nullptr;
}

static char *rule_out_script(const struct run *r, bool maintains)
{
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (find_missing(n, maintains))
			return buf_text("%s lacks %s", n->name, find_missing(n, maintains));
	return nullptr;
}

static bool has_external_ca(const struct node *n)
{
	return n->inv->control_plane && facts_pki(&n->facts, "ca.crt") &&
	       !facts_pki(&n->facts, "ca.key");
}

static bool has_ca_key(const struct node *n)
{
	return facts_pki(&n->facts, "ca.key");
}

static char *rule_out_signing(struct run *r)
{
	return run_any(r, has_external_ca) && !run_any(r, has_ca_key) ?
		       strs_copy("the CA is external") :
		       nullptr;
}

static char *rule_out_renewal(struct run *r)
{
	return rule_out_signing(r) ?: rule_out_script(r, true);
}

static char *rule_out_etcd(struct run *r)
{
	return run_plane(r)->external_etcd && !run_plane(r)->has_etcd_machines ?
		       strs_copy("etcd is external") :
		       rule_out_script(r, true);
}

static char *rule_out_shutdown(struct run *r)
{
	auto_json json_t *file = kubeadm_read_kubelet(r->documents);
	bool has_own = kubeadm_has_graceful_shutdown(file);

	for (const struct inv_node *n = r->inv->nodes; n < r->inv->nodes + r->inv->nnodes; n++)
		has_own |= kubeadm_has_graceful_shutdown(n->kubelet);
	return has_own ? strs_copy("the kubelet has a shutdownGracePeriod") :
			 rule_out_script(r, false);
}

static bool has_task(const struct run *r, const char *task)
{
	return strstr(setting(r, "tasks", false) ?: "", task);
}

static const char *see_renewal(struct run *r)
{
	return has_task(r, "certificates") ? "true" : nullptr;
}

static const char *see_etcd(struct run *r)
{
	return has_task(r, "etcd") ? "true" : nullptr;
}

static const char *see_every(struct run *r)
{
	return has_task(r, "snapshots") ? setting(r, "every", false) : nullptr;
}

static const char *see_keep(struct run *r)
{
	return has_task(r, "snapshots") ? setting(r, "keep", false) : nullptr;
}

static const char *see_copy_timeout(struct run *r)
{
	return has_task(r, "snapshots") ? setting(r, "copy_timeout", false) : nullptr;
}

/* The record has only its checksum. A node that was down may have an earlier command. */
static const char *see_copy(struct run *r)
{
	auto_json json_t *record = defaults_read_record(r);
	char sum[65];

	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++) {
		const char *command = facts_own(&n->facts, "setting", "copy") ?: "";

		pki_sha256(command, strlen(command), sum);
		if (!strcmp(sum, kube_text(record, COPIES)))
			return command;
	}
	return setting(r, "copy", false);
}

static const char *see_shutdown(struct run *r)
{
	return setting(r, "limit", true);
}

/* ---- the reserve ---- */

static bool has_patches(const struct node *n)
{
	auto_free char *dir = plane_clean_path(n->run->kubeadm.patches_dir ?: RUN_PATCHES),
		       *path = buf_text("%s/kube-apiserver#hactl.yaml", dir);

	return n->facts.has_apiserver_manifest && facts_own(&n->facts, "file", path);
}

static bool has_joined(const struct node *n)
{
	return n->facts.has_kubelet_conf;
}

static bool is_recorded_as(const struct run *r, const char *field, const char *value)
{
	auto_json json_t *record = defaults_read_record(r);

	return !strcmp(kube_text(record, field), value);
}

/* Only workers show that of a hosted cluster. A run may have none, or one that has missed an off.
 */
static const char *see_reserve(struct run *r)
{
	if (r->hosts && is_recorded_as(r, RESERVE, "none"))
		return nullptr;
	bool is_on = !r->hosts              ? run_any(r, has_patches) :
		     run_any(r, has_joined) ? setting(r, RESERVE, true) != nullptr :
					      is_recorded_as(r, RESERVE, "auto");

	return is_on ? "auto" : nullptr;
}

static char *rule_out_reserve(struct run *r)
{
	if (!releases_has_config_dir(find_release(r)))
		return strs_copy("it needs Kubernetes 1.30");
	if (r->kubeadm.patches_dir)
		return strs_copy("the patches of the kubeadm file may contradict it");
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (n->facts.is_complete && !preflight_reads_config_dir(n))
			return buf_text("the kubelet of %s would not read it", n->name);
	return nullptr;
}

/* ---- DNS ---- */

static const char *see_dns(struct run *r)
{
	return r->now->api && addons_has_dns(r->now->api) > 0 ? "true" : nullptr;
}

static char *rule_out_dns(struct run *r)
{
	if (!releases_prefers_same_node(find_release(r)))
		return strs_copy("it needs Kubernetes 1.34");
	if (kubeadm_omits(r->documents, "dns"))
		return strs_copy("the kubeadm file leaves CoreDNS out");
	return addons_may_ignore_dns(r) ? strs_copy("Services do not use kube-proxy") : nullptr;
}

/* ---- NetworkPolicies ---- */

static const char *see_policies(struct run *r)
{
	auto_err struct err unknown = ERR_INIT;

	return addons_has_policies(r, &unknown) > 0 ? "true" : nullptr;
}

static const char *exempt_plugin(const struct run *r)
{
	return strcmp(r->inv->plugin.name ?: "", "flannel") != 0 ?
		       "only Flannel needs a controller from hactl" :
		       nullptr;
}

/* ---- security ---- */

static bool is_in_kubeadm_file(const struct run *r, const char *option)
{
	auto_free char *pattern = buf_text("kube-apiserver --%s=*", option);
	auto_strs struct strs options = STRS_INIT;

	kubeadm_list_options(r->documents, &options);
	for (size_t i = 0; i < options.n; i++)
		if (plane_matches(options.v[i], pattern))
			return true;
	return false;
}

static bool runs_with(const struct run *r, const char *key, const char *file)
{
	auto_free char *value = keys_store(r)->option(r, key),
		       *path = plane_pki_path(run_plane(r), file);

	return !strcmp(value, path);
}

/* The user can give each option another value, but nodes get hactl's policy all the same. */
static bool has_whole_profile(const struct node *n)
{
	return render_is_secured(RENDER_CIS, &n->plane) && facts_own(&n->facts, "setting", "audit");
}

static const char *see_profile(struct run *r)
{
	bool audits = runs_with(r, PLANE_API_OPTION "audit-policy-file", PLANE_AUDIT_FILE) &&
		      !is_in_kubeadm_file(r, "audit-policy-file");

	return audits || run_any(r, has_whole_profile) ? "cis-1.12" : nullptr;
}

/* Signed certificates outlast their setting, and signing the others would restart their kubelets.
 */
static const char *see_signing(struct run *r)
{
	const char *recorded = defaults_read_protected_signing(r);

	if (run_any(r, keys_has_signed) && (recorded || !run_any(r, keys_signs_itself)))
		return recorded ?: "true";
	return runs_with(r, PLANE_KUBELET_CA, "ca.crt") || !strcmp(recorded ?: "", "true") ?
		       "true" :
		       nullptr;
}

/* After the restore of an encrypted snapshot, API servers may have a key only to read it. */
static bool only_reads(struct run *r)
{
	auto_ring struct keys_ring ring = { 0 };
	auto_err struct err unknown = ERR_INIT;

	return is_recorded_as(r, ENCRYPTS, "false") &&
	       keys_store(r)->read_ring(r, &ring, &unknown) >= 0 && !keys_writer(&ring);
}

static const char *see_encryption(struct run *r)
{
	return keys_use(r) == KEYS_OURS && !is_in_kubeadm_file(r, "encryption-provider-config") &&
			       !only_reads(r) ?
		       "true" :
		       nullptr;
}

static char *rule_out_encryption(struct run *r)
{
	return is_in_kubeadm_file(r, "encryption-provider-config") ?
		       strs_copy("the kubeadm file has its own encryption") :
		       nullptr;
}

/* ---- all of them ---- */

/* The profile comes before the fields that it includes. */
const struct field defaults_fields[] = {
	{ "maintenance.renewCertificates", see_renewal, rule_out_renewal, always,
	  .needs_nodes = true },
	{ "maintenance.etcd", see_etcd, rule_out_etcd, .needs_nodes = true },
	{ INV_SNAPSHOTS_EVERY, see_every, rule_out_etcd, always, INV_SNAPSHOTS,
	  .needs_nodes = true },
	{ INV_SNAPSHOTS ".keep", see_keep, .spreads = always, .needs_nodes = true },
	{ COPIES, see_copy, .needs_nodes = true },
	{ INV_SNAPSHOTS ".copyTimeout", see_copy_timeout, .spreads = always, .needs_nodes = true },
	{ "gracefulShutdown", see_shutdown, .rule_out = rule_out_shutdown },
	{ RESERVE, see_reserve, rule_out_reserve, .restarts = true },
	{ "failover.localDNS", see_dns, .rule_out = rule_out_dns },
	{ ADDONS_POLICIES, see_policies, addons_rule_out_policies, cluster_has_api,
	  .exempt = exempt_plugin, .is_addon = true, .restarts = true },
	{ "security.profile", see_profile, .restarts = true, .needs_nodes = true },
	{ "security.signKubeletCertificates", see_signing, rule_out_signing,
	  .spreads = asks_for_profile },
	{ ENCRYPTS, see_encryption, rule_out_encryption, asks_for_profile, .restarts = true },
	{ nullptr },
};

static bool is_undecided(const struct inventory *inv, const char *field)
{
	return plane_matches(defaults_origin(inv, field), "@(" NEVER_CHOSEN "|" LEFT_OUT ")");
}

void defaults_conclude(struct run *r)
{
	struct inventory *inv = (struct inventory *)r->inv;

	inv->security.verifies_kubelets = defaults_has_plane(r) &&
					  runs_with(r, PLANE_KUBELET_CA, "ca.crt");
	inv->security.refuses_encryption = !inv->security.encrypts_secrets &&
					   plane_matches(defaults_origin(inv, ENCRYPTS),
							 "@(" FROM_FILE "|" FROM_CLUSTER ")");
	if (is_undecided(inv, "failover.localDNS"))
		inv->failover.local_dns = INV_KEEP; /* the API may not have answered */
	if (is_undecided(inv, ADDONS_POLICIES))
		inv->plugin.policies = INV_KEEP;
}
