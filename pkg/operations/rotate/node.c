/* Which files a node has at each stage. */
#include "base/path.h"
#include "cluster/certs.h"
#include "kubeadm/releases.h"
#include "rotate/parts.h"
#include "round/round.h"
#include "run/job.h"
#include "run/script.h"
#include "tmpl/tmpl.h"

#define ETC "/etc/kubernetes/"
#define KUBELET "/KUBELET/" /* stands for its --cert-dir */
#define PENDING "hactl-restart" /* see keys-place.sh */
#define SIGNING "--cluster-signing-cert-file="
#define MAX_RETIRED 24 /* a snapshot is recognized after at least 12 rotations */
#define PLACE_MS (8 * 60 * 1000)

/* A node's files, and how they are to change. */
struct plan {
	struct node *node;
	const struct rotation *x;
	const struct rotate_side *signer, *other;
	bool signs;      /* otherwise, only the names count */
	bool is_pending; /* the last change has not finished */
	struct strs names;
	struct buf lines; /* for keys-place.sh */
};

struct file {
	const char *name; /* as for node_pki_path(); NULL for the controller manager's manifest */
	enum rotate_pair pair; /* ROTATE_PAIRS for any */
	int (*plan)(struct plan *p, const struct file *f, const struct buf *has, struct err *err);
	enum { EVERYWHERE = 1, BRIDGED = 2, KUBELET_CLIENT = 4, KUBELET_SERVER = 8 } traits;
};

/* The caller frees it. */
static char *path_of(const struct node *n, const char *name)
{
	const char *manifest = node_plane(n)->pods[PLANE_MANAGER].file;

	if (name && !strncmp(name, KUBELET, strlen(KUBELET)))
		return buf_text("%s/%s", facts_kubelet_pki(&n->facts), name + strlen(KUBELET));
	return node_pki_path(n, name ?: manifest ?: ETC "manifests/kube-controller-manager.yaml");
}

/* An empty text deletes the file. has may be NULL. */
static int want(struct plan *p, const char *name, const struct buf *has, const struct buf *text)
{
	auto_free char *path = path_of(p->node, name);

	if (has && !strcmp(buf_str(has), buf_str(text)))
		return 0;
	strs_add(&p->names, name && *name != '/' ? name : strrchr(path, '/') + 1);
	pki_base64_encode(buf_str(text), text->len, &p->lines);
	buf_printf(&p->lines, ":%s\n", path);
	return 0;
}

/* ---- what all nodes share ---- */

static bool trusts_both(const struct plan *p)
{
	return p->x->stage == ROTATE_TRUST || p->x->stage == ROTATE_SIGN;
}

/* kubeadm signs with the first one. */
static void write_trusted(const struct plan *p, enum rotate_pair pair, struct buf *out)
{
	buf_puts(out, buf_str(&p->signer->pairs[pair].pub));
	if (trusts_both(p))
		buf_printf(out, "%s%s", out->data[out->len - 1] == '\n' ? "" : "\n",
			   buf_str(&p->other->pairs[pair].pub));
}

static bool is_ours(const struct plan *p, enum rotate_pair pair, const struct buf *cert)
{
	return pki_signed_by(cert, &p->signer->pairs[pair].pub) ||
	       pki_signed_by(cert, &p->other->pairs[pair].pub);
}

static int trusted(struct plan *p, const struct file *f, const struct buf *has, struct err *err)
{
	auto_buf struct buf text = BUF_INIT;

	if (f->pair != ROTATE_ACCOUNTS && !is_ours(p, f->pair, has))
		return err_set(
			err, ERR_CONFIG,
			"%s is missing, or from another cluster; check the node's address in %s",
			f->name, p->node->run->inv->path);
	write_trusted(p, f->pair, &text);
	return want(p, f->name, has, &text);
}

static int key(struct plan *p, const struct file *f, const struct buf *has, struct err *)
{
	return want(p, f->name, has, &p->signer->pairs[f->pair].key);
}

static int bridge(struct plan *p, const struct file *f, const struct buf *has, struct err *)
{
	return want(p, f->name, has, &p->signer->bridge);
}

static int retired(struct plan *p, const struct file *f, const struct buf *has, struct err *)
{
	auto_buf struct buf text = BUF_INIT;

	if (p->x->stage != ROTATE_DROP)
		return 0;
	if (!p->x->is_catching_up)
		pki_add_blocks(&text, &p->other->pairs[ROTATE_CLUSTER].pub, 1);
	pki_add_blocks(&text, &p->other->pairs[ROTATE_ACCOUNTS].pub, MAX_RETIRED);
	pki_add_blocks(&text, &p->x->retired, MAX_RETIRED);
	return want(p, f->name, has, &text);
}

/* The controller manager does not start if the file that it signs with has two CAs. */
static int signer(struct plan *p, const struct file *f, const struct buf *has, struct err *)
{
	const struct buf nothing = BUF_INIT;

	return want(p, f->name, has, trusts_both(p) ? &p->signer->pairs[f->pair].pub : &nothing);
}

static int manifest(struct plan *p, const struct file *f, const struct buf *has, struct err *err)
{
	const char *option = strstr(buf_str(has), SIGNING "/");
	size_t len = option ? strcspn(option, "\"', \r\n]") : 0;
	auto_wipe struct buf text = BUF_INIT;

	if (!option || strstr(option + len, SIGNING))
		return err_set(err, ERR_CONFIG,
			       "the controller manager's manifest must have " SIGNING
			       "FILE once; check 'hactl diff'");
	buf_add(&text, has->data, (size_t)((char *)memrchr(option, '/', len) - has->data));
	buf_printf(&text, "/%s%s", trusts_both(p) ? KEYS_SIGNER_FILE : "ca.crt", option + len);
	return want(p, f->name, has, &text);
}

/* ---- what a CA has signed ---- */

static int64_t expiry(const struct buf *cert)
{
	struct pki_block block = { .expires = 0 };

	pki_describe(cert, &block, 1);
	return block.expires;
}

/* Neither the kubelet nor maintenance can renew that one. */
static bool ends_with_ca(const struct plan *p, const struct file *f)
{
	return keys_sign_for_good(p->node->run) && !strcmp(f->name, KUBELET CERTS_SELF_SIGNED);
}

/* A power cut may have come between a key and its certificate. Some end when their CA does. */
static bool is_due(const struct plan *p, const struct file *f, const struct buf *cert)
{
	const struct buf *ca = &p->signer->pairs[f->pair].pub,
			 *other = &p->other->pairs[f->pair].pub;

	if (!is_ours(p, f->pair, cert))
		return false;
	if (p->is_pending || !pki_signed_by(cert, ca) || rotate_is_early(p->node, cert))
		return true;
	if (p->x->kind == ROTATE_EXTEND && ends_with_ca(p, f))
		return expiry(cert) < expiry(ca);
	return p->x->kind == ROTATE_EXTEND && expiry(cert) == expiry(other) &&
	       expiry(cert) < rotate_now(p->node->run) + ROTATE_YEAR;
}

/* A worker could show any certificate of the old CA, such as the one that has leaked. So hactl.yaml
 * decides what a kubelet's is good for. */
static int reissue(const struct plan *p, const struct file *f, const struct buf *cert,
		   struct pki_pair *out, struct err *err)
{
	int64_t now = rotate_now(p->node->run);
	auto_free char *user = buf_text("system:node:%s", p->node->name);
	auto_strs struct strs hosts = STRS_INIT;
	struct pki_order order = { .earlier = cert,
				   .begins = now - ROTATE_EARLY,
				   .expires = now + ROTATE_YEAR };

	if (!p->signs)
		return 0;
	if (f->traits & KUBELET_CLIENT) {
		order.name = user;
		order.organization = "system:nodes";
		order.usage = "clientAuth";
	} else if (f->traits & KUBELET_SERVER) {
		keys_list_hosts(p->node, &hosts);
		order.hosts = &hosts;
		order.usage = "serverAuth";
		if (ends_with_ca(p, f))
			order.expires = expiry(&p->signer->pairs[f->pair].pub);
	} else if (expiry(cert) > order.expires) {
		order.expires = expiry(cert);
	}
	if (pki_reissue(&p->signer->pairs[f->pair], &order, out, err) < 0)
		return err_wrap(err, "%s", path_name(f->name));
	if (f->traits & BRIDGED)
		buf_puts(&out->pub, buf_str(&p->signer->bridge));
	return 0;
}

/* NAME.crt and NAME.key, or both in NAME.pem. */
static int leaf(struct plan *p, const struct file *f, const struct buf *has, struct err *err)
{
	auto_free char *key_name = buf_text("%.*s.key", (int)strlen(f->name) - 4, f->name);
	auto_pair struct pki_pair made = { 0 };

	if (!is_due(p, f, has))
		return 0;
	if (reissue(p, f, has, &made, err) < 0)
		return -1;
	if (strstr(f->name, ".pem"))
		buf_puts(&made.pub, buf_str(&made.key));
	else if (p->signs)
		want(p, key_name, NULL, &made.key);
	return want(p, f->name, NULL, &made.pub);
}

static int kubeconfig(struct plan *p, const struct file *f, const struct buf *has, struct err *err)
{
	auto_wipe struct buf text = BUF_INIT, cas = BUF_INIT, cert = BUF_INIT, unused = BUF_INIT;
	auto_free char *ca_path = path_of(p->node, "ca.crt"),
		       *login_path = path_of(p->node, KUBELET CERTS_KUBELET);
	auto_pair struct pki_pair made = { 0 };
	bool has_login = keys_get_field(has, "client-certificate-data", &cert) &&
			 keys_get_field(has, "client-key-data", &unused);

	if (!has->len)
		return 0;
	if (!(has_login || strstr(has->data, login_path)) ||
	    !(keys_get_field(has, KEYS_CA_FIELD, &unused) || strstr(has->data, ca_path)))
		return err_set(err, ERR_CONFIG,
			       "%s names other files than kubeadm does; put them inside it with "
			       "'kubectl config view --flatten'",
			       f->name);
	write_trusted(p, f->pair, &cas);
	buf_puts(&text, has->data);
	keys_set_field(&text, KEYS_CA_FIELD, &cas);
	if (is_due(p, f, &cert)) {
		if (reissue(p, f, &cert, &made, err) < 0)
			return -1;
		keys_set_field(&text, "client-certificate-data", &made.pub);
		keys_set_field(&text, "client-key-data", &made.key);
	}
	return want(p, f->name, has, &text);
}

/* ---- all files ---- */

static int pending(struct plan *p, const struct file *, const struct buf *has, struct err *)
{
	p->is_pending = has->len;
	return 0;
}

static const struct file files[] = {
	{ PENDING, ROTATE_PAIRS, pending, EVERYWHERE },
	{ PLANE_RETIRED_FILE, ROTATE_PAIRS, retired, 0 },

	{ "ca.crt", ROTATE_CLUSTER, trusted, EVERYWHERE },
	{ "ca.key", ROTATE_CLUSTER, key, 0 },
	{ PLANE_BRIDGE_FILE, ROTATE_CLUSTER, bridge, 0 },
	{ KEYS_SIGNER_FILE, ROTATE_CLUSTER, signer, 0 },
	{ NULL, ROTATE_CLUSTER, manifest, 0 },
	{ "apiserver.crt", ROTATE_CLUSTER, leaf, BRIDGED },
	{ "apiserver-kubelet-client.crt", ROTATE_CLUSTER, leaf, 0 },
	{ ETC "admin.conf", ROTATE_CLUSTER, kubeconfig, 0 },
	{ ETC "super-admin.conf", ROTATE_CLUSTER, kubeconfig, 0 },
	{ ETC "controller-manager.conf", ROTATE_CLUSTER, kubeconfig, 0 },
	{ ETC "scheduler.conf", ROTATE_CLUSTER, kubeconfig, 0 },
	{ ETC CERTS_KUBELET_CONF, ROTATE_CLUSTER, kubeconfig, EVERYWHERE | KUBELET_CLIENT },
	{ KUBELET CERTS_KUBELET, ROTATE_CLUSTER, leaf, EVERYWHERE | KUBELET_CLIENT },
	{ KUBELET CERTS_SELF_SIGNED, ROTATE_CLUSTER, leaf, EVERYWHERE | KUBELET_SERVER | BRIDGED },
	{ KUBELET CERTS_SERVING, ROTATE_CLUSTER, leaf, EVERYWHERE | KUBELET_SERVER | BRIDGED },

	{ "front-proxy-ca.crt", ROTATE_PROXY, trusted, 0 },
	{ "front-proxy-ca.key", ROTATE_PROXY, key, 0 },
	{ "front-proxy-client.crt", ROTATE_PROXY, leaf, 0 },

	{ "etcd/ca.crt", ROTATE_ETCD, trusted, 0 },
	{ "etcd/ca.key", ROTATE_ETCD, key, 0 },
	{ "etcd/server.crt", ROTATE_ETCD, leaf, 0 },
	{ "etcd/peer.crt", ROTATE_ETCD, leaf, 0 },
	{ "etcd/healthcheck-client.crt", ROTATE_ETCD, leaf, 0 },
	{ "apiserver-etcd-client.crt", ROTATE_ETCD, leaf, 0 },

	{ "sa.pub", ROTATE_ACCOUNTS, trusted, 0 },
	{ "sa.key", ROTATE_ACCOUNTS, key, 0 },
};
#define FILES countof(files)

static bool concerns(const struct node *n, const struct file *f)
{
	bool has_it = n->inv->is_etcd ? f->pair == ROTATE_ETCD || f->plan == pending :
					n->inv->control_plane || (f->traits & EVERYWHERE);

	return has_it &&
	       (f->pair == ROTATE_PAIRS || rotate_changes(n->run->now->rotation, f->pair));
}

/* The manifest and hactl's own notes are of no use to a pod. A key changes with its certificate. */
bool rotate_replaces_below(const struct node *n, const char *path)
{
	size_t len = strlen(path);

	for (const struct file *f = files; f < files + FILES; f++) {
		if (!f->name || f->pair == ROTATE_PAIRS || !concerns(n, f))
			continue;
		auto_free char *own = path_of(n, f->name),
			       *its_key = buf_text("%.*s.key", (int)strlen(own) - 4, own);

		if (!strcmp(its_key, path) || (!strncmp(own, path, len) && strchr("/", own[len])))
			return true;
	}
	return false;
}

static struct plan new_plan(struct node *n, bool signs)
{
	const struct rotation *x = n->run->now->rotation;
	struct plan p = { .node = n, .x = x, .signs = signs };

	p.signer = x->stage < ROTATE_SIGN ? &x->old : &x->new;
	p.other = x->stage < ROTATE_SIGN ? &x->new : &x->old;
	buf_reserve(&p.lines, ROTATE_MAX_FILE);
	return p;
}

static void release_plan(struct plan *p)
{
	strs_release(&p->names);
	buf_wipe(&p->lines);
}

static int fill_plan(struct plan *p, struct err *err)
{
	auto_strs struct strs paths = STRS_INIT;
	struct buf texts[FILES] = { 0 };
	const struct file *asked[FILES];
	bool found[FILES];
	size_t n = 0;
	int rc;

	for (const struct file *f = files; f < files + FILES; f++) {
		auto_free char *path = path_of(p->node, f->name);

		if (!concerns(p->node, f))
			continue;
		asked[n++] = f;
		strs_add(&paths, path);
	}
	rc = remote_get(p->node->remote, (const char *const *)paths.v, n, texts, found,
			ROTATE_MAX_FILE, err);
	for (size_t i = 0; i < n; i++) {
		if (rc == 0)
			rc = asked[i]->plan(p, asked[i], &texts[i], err);
		buf_wipe(&texts[i]);
	}
	return rc;
}

/* Returns true if an old CA has signed it, and it is not in the table. */
static bool would_stay(const struct node *n, const struct facts_cert *c)
{
	const struct pki_pair *old = n->run->now->rotation->old.pairs;

	for (const struct file *f = files; f < files + FILES; f++)
		if (f->name && f->pair != ROTATE_PAIRS &&
		    !strcmp(c->name, *f->name == '/' ? strrchr(f->name, '/') + 1 : f->name) &&
		    pki_signed_by(&c->pem, &old[f->pair].pub))
			return false;
	for (int pair = 0; pair < ROTATE_ACCOUNTS; pair++)
		if (pki_signed_by(&c->pem, &old[pair].pub))
			return !strstr(c->name, ":ca.crt"); /* within a kubeconfig */
	return false;
}

int rotate_check_files(struct node *n, struct err *err)
{
	AUTO(release_plan) struct plan p = new_plan(n, false);

	for (size_t i = 0; p.x->kind != ROTATE_EXTEND && i < n->facts.ncerts; i++)
		if (would_stay(n, &n->facts.certs[i]))
			return err_set(
				err, ERR_CONFIG,
				"%s depends on the old CA, and is not one of kubeadm's files; "
				"replace it with one from another CA, or stop using it",
				n->facts.certs[i].name);
	if (rotate_changes(p.x, ROTATE_CLUSTER) &&
	    plane_matches(n->facts.kubelet_options ?: "", "*tls-cert-file *"))
		return err_set(err, ERR_CONFIG,
			       "hactl cannot find the kubelet's certificate; remove its option "
			       "--tls-cert-file");
	return fill_plan(&p, err);
}

static int check_files(struct node *n, struct err *err)
{
	AUTO(release_plan) struct plan p = new_plan(n, false);

	if (fill_plan(&p, err) < 0)
		return -1;
	auto_free char *names = strs_join(&p.names, ", ");

	if (!p.names.n)
		return run_done_if(!p.is_pending, "the node has not restarted with its new keys");
	run_todo(n, "would change %s", names);
	return 0;
}

/* They load new certificates by themselves, from Kubernetes 1.21 on all of them. For CAs and the
 * key for tokens, they must restart. An undo may be a repair, so it restarts them, too. */
bool rotate_keeps_serving(const struct node *n)
{
	const struct rotation *x = n->run->now->rotation;

	return n->inv->control_plane && x->kind == ROTATE_CA && x->stage == ROTATE_SIGN &&
	       !x->undoes && releases_minor(n->facts.control_plane) >= 21;
}

static const char *pods_to_restart(const struct node *n)
{
	if (!n->inv->control_plane)
		return n->inv->is_etcd ? "etcd" : "";
	if (n->run->now->rotation->kind == ROTATE_TOKENS)
		return "kube-apiserver kube-controller-manager";
	return rotate_keeps_serving(n) ? ROUND_MANAGERS : ROUND_ALL_PODS;
}

static int place_files(struct node *n, struct err *err)
{
	AUTO(release_plan) struct plan p = new_plan(n, true);
	auto_free char *body = buf_text("restart() {\n%s%s}\n%s", tmpl_text("keys-mounters.sh"),
					tmpl_text("pods-restart.sh"), tmpl_text("keys-place.sh")),
		       *script = node_script(n, body);

	if (fill_plan(&p, err) < 0)
		return -1;
	const struct remote_var vars[] = { { "files", buf_str(&p.lines) },
					   { "names", pods_to_restart(n) },
					   { "mounters", kube_text(p.x->pods.uids, n->name) },
					   { "kubelet", "yes" },
					   { NULL, NULL } };
	const struct node_job job = {
		.name = "keys",
		.what = "changing the keys",
		.cmd = { .script = script,
			 .name = "keys-place.sh",
			 .vars = vars,
			 .timeout_ms = PLACE_MS,
			 .private = true },
	};

	/* then the round waits until the kubelet has logged in again */
	if (!n->is_excused && node_note_start(n, "date -u +%Y-%m-%dT%H:%M:%SZ", err) < 0)
		return -1;
	return node_job(n, &job, err);
}

int rotate_node(struct node *n, struct err *err)
{
	static const struct step step = {
		.name = "keys",
		.doing = "changing the keys, and restarting",
		.action = "change the keys, and restart what reads them",
		.done = "changed the keys",
		.check = check_files,
		.apply = place_files,
	};

	return run_step(n, &step, err);
}
