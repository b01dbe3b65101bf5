/* Judges the old keys, and makes the new ones. */
#include <time.h>
#include <unistd.h>

#include "rotate/parts.h"

#define CA_YEARS 10   /* as kubeadm's default */
#define MAX_BRIDGES 3 /* a pod survives so many rotations */

/* ---- what hactl cannot rotate ---- */

/* Each must name the usual file, if it is set. */
static const struct use {
	enum rotate_pair pair;
	enum plane_part part;
	const char *option;
	bool is_key;
} uses[] = {
	{ ROTATE_CLUSTER, PLANE_API, "client-ca-file", false },
	{ ROTATE_CLUSTER, PLANE_MANAGER, "client-ca-file", false },
	{ ROTATE_CLUSTER, PLANE_MANAGER, "root-ca-file", false },
	{ ROTATE_CLUSTER, PLANE_MANAGER, "cluster-signing-cert-file", false },
	{ ROTATE_CLUSTER, PLANE_MANAGER, "cluster-signing-key-file", true },
	{ ROTATE_PROXY, PLANE_API, "requestheader-client-ca-file", false },
	{ ROTATE_ETCD, PLANE_API, "etcd-cafile", false },
	{ ROTATE_ETCD, PLANE_ETCD, "trusted-ca-file", false },
	{ ROTATE_ETCD, PLANE_ETCD, "peer-trusted-ca-file", false },
	{ ROTATE_ACCOUNTS, PLANE_API, "service-account-key-file", false },
	{ ROTATE_ACCOUNTS, PLANE_API, "service-account-signing-key-file", true },
	{ ROTATE_ACCOUNTS, PLANE_MANAGER, "service-account-private-key-file", true },
	{ 0, 0, NULL, false },
};

static int check_use(const struct node *n, const struct use *u, struct err *err)
{
	const struct rotate_names *names = &rotate_names[u->pair];
	const struct plane_pod *pod = &n->plane.pods[u->part];
	const char *value = plane_option(pod, u->option);
	auto_free char *has = plane_on_node(pod, value),
		       *usual = node_pki_path(n, u->is_key ? names->key : names->pub);

	if (!value || !strcmp(has ?: "", usual))
		return 0;
	return err_set(err, ERR_CONFIG,
		       "%s has --%s=%s, and hactl changes only %s; remove that option from the "
		       "kubeadm file first",
		       plane_part_name(u->part), u->option, value, usual);
}

static int look_node(struct node *n, struct err *err)
{
	for (const struct use *u = uses; u->option; u++)
		if (rotate_changes(n->run->now->rotation, u->pair) && check_use(n, u, err) < 0)
			return -1;
	return rotate_check_files(n, err);
}

STEP(check_node, .name = "keys-check", .doing = "checking the keys", .check = look_node);

static int check_no_copy(const struct run *r, const char *name, struct err *err)
{
	auto_free char *path = plane_pki_path(run_plane(r), name),
		       *local = buf_text("%s%s", r->inv->kubeadm.files ?: "", path);

	if (!r->inv->kubeadm.files || access(local, F_OK) < 0)
		return 0;
	return err_set(err, ERR_CONFIG,
		       "kubeadm.files would bring the old %s back; move %s elsewhere", name, local);
}

static int check_ca(const struct rotation *x, enum rotate_pair p, struct err *err)
{
	const struct rotate_names *names = &rotate_names[p];
	const struct pki_pair *ca = &x->old.pairs[p];
	struct pki_block blocks[2];

	if (pki_check_pair(names->pub, buf_str(&ca->pub), ca->pub.len, names->key,
			   buf_str(&ca->key), ca->key.len, err) < 0)
		return -1;
	if (pki_describe(&ca->pub, blocks, 2) > 1 || !pki_signed_by(&ca->pub, &ca->pub))
		return err_set(err, ERR_CONFIG,
			       "%s is an intermediate CA, or has several CAs; get a new one from "
			       "its issuer",
			       names->pub);
	if (p == ROTATE_CLUSTER && x->kind != ROTATE_EXTEND && !pki_can_sign_ca(&ca->pub))
		return err_set(err, ERR_CONFIG,
			       "ca.crt has the path length 0, so running pods could not trust its "
			       "successor; replace it by hand");
	return 0;
}

static int read_pair(struct run *r, enum rotate_pair p, struct err *err)
{
	const struct rotate_names *names = &rotate_names[p];
	struct pki_pair *old = &r->now->rotation->old.pairs[p];

	if (check_no_copy(r, names->pub, err) < 0 || check_no_copy(r, names->key, err) < 0 ||
	    keys_store(r)->read_file(r, names->pub, &old->pub, NULL, err) < 0 ||
	    keys_store(r)->read_file(r, names->key, &old->key, NULL, err) < 0)
		return -1;
	if (!old->key.len)
		return err_set(err, ERR_CONFIG,
			       "no node has %s, so an external service signs; change %s there",
			       names->key, names->pub);
	if (p != ROTATE_ACCOUNTS)
		return check_ca(r->now->rotation, p, err);
	if (!strstr(buf_str(&old->pub), "BEGIN PUBLIC KEY"))
		return err_set(err, ERR_CONFIG,
			       "sa.pub has no plain public key; replace it with the output of "
			       "'openssl pkey -pubout -in sa.key'");
	return pki_check_public(names->pub, old->pub.data, old->pub.len, names->key, old->key.data,
				old->key.len, err);
}

/* ---- new keys ---- */

int64_t rotate_now(const struct run *r)
{
	return time(NULL) + r->nodes->facts.clock_early_ms / 1000;
}

/* It gets another name: some TLS libraries take a bridge with equal names for self-signed. */
static int replace_ca(const struct run *r, const struct pki_pair *old, struct pki_pair *new,
		      struct err *err)
{
	int64_t now = rotate_now(r);
	char earlier[64];

	pki_issuer(old->pub.data, old->pub.len, earlier);
	earlier[strcspn(earlier, "@")] = '\0';
	auto_free char *name = buf_text("%.50s@%.8s", earlier, r->now->rotation->id);
	const struct pki_order order = { .earlier = &old->pub,
					 .name = name,
					 .begins = now - ROTATE_EARLY,
					 .expires = now + CA_YEARS * ROTATE_YEAR };

	return pki_reissue(NULL, &order, new, err);
}

static int extend_ca(const struct run *r, const struct pki_pair *old, struct pki_pair *new,
		     struct err *err)
{
	int64_t start = rotate_now(r) - ROTATE_EARLY, end = rotate_now(r) + CA_YEARS * ROTATE_YEAR;
	struct pki_block had;

	pki_describe(&old->pub, &had, 1);
	const struct pki_order order = { .earlier = &old->pub,
					 .keeps_key = true,
					 .begins = had.begins > rotate_now(r) ? start : had.begins,
					 .expires = end > had.expires ? end : had.expires };

	buf_puts(&new->key, old->key.data);
	return pki_reissue(old, &order, new, err);
}

static int make_pair(struct run *r, enum rotate_pair p, struct err *err)
{
	struct rotation *x = r->now->rotation;

	if (x->kind != ROTATE_ALL && (p == ROTATE_ACCOUNTS) != (x->kind == ROTATE_TOKENS))
		return 0;
	if (p == ROTATE_ETCD && !run_has_members(r)) {
		run_warn(&r->all, "the external etcd keeps its CA, and the API servers their "
				  "certificate for it");
		return 0;
	}
	if (read_pair(r, p, err) < 0)
		return -1;
	if (p == ROTATE_ACCOUNTS)
		return pki_new_pair(&x->old.pairs[p].key, &x->new.pairs[p], err);
	if (x->is_catching_up) {
		const struct facts_cert *present = rotate_find_ca(r, p);

		buf_puts(&x->new.pairs[p].pub,
			 buf_str(present ? &present->pem : &x->old.pairs[p].pub));
		buf_puts(&x->new.pairs[p].key, x->old.pairs[p].key.data);
		return 0;
	}
	if (x->kind == ROTATE_EXTEND)
		return extend_ca(r, &x->old.pairs[p], &x->new.pairs[p], err);
	return replace_ca(r, &x->old.pairs[p], &x->new.pairs[p], err);
}

int rotate_make_keys(struct run *r, struct err *err)
{
	struct rotation *x = r->now->rotation;

	x->kind = x->wish->kind;
	if (pki_random_text(x->id, sizeof(x->id) - 1, err) < 0 ||
	    keys_store(r)->read_file(r, PLANE_BRIDGE_FILE, &x->old.bridge, NULL, err) < 0 ||
	    keys_store(r)->read_file(r, PLANE_RETIRED_FILE, &x->retired, NULL, err) < 0)
		return -1;
	if (x->kind == ROTATE_EXTEND || x->kind == ROTATE_TOKENS)
		buf_puts(&x->new.bridge, buf_str(&x->old.bridge));
	for (int p = 0; p < ROTATE_PAIRS; p++)
		if (make_pair(r, p, err) < 0)
			return -1;
	return x->is_catching_up ? 0 : run_each_machine(r, rotate_takes_part, 0, check_node, err);
}

/* Its first day also shows since when new pods get the new CA. After an undo, it must let no login
 * of that CA in. */
int rotate_make_bridge(struct run *r, struct err *err)
{
	struct rotation *x = r->now->rotation;
	auto_pair struct pki_pair made = { 0 };
	const struct pki_order order = { .earlier = &x->new.pairs[ROTATE_CLUSTER].pub,
					 .only_servers = true,
					 .keeps_key = true,
					 .begins = rotate_now(r) - ROTATE_EARLY,
					 .expires = rotate_now(r) + CA_YEARS * ROTATE_YEAR };

	if (!rotate_changes(x, ROTATE_CLUSTER) || x->new.bridge.len)
		return 0;
	if (pki_reissue(&x->old.pairs[ROTATE_CLUSTER], &order, &made, err) < 0)
		return -1;
	buf_puts(&x->new.bridge, made.pub.data);
	pki_add_blocks(&x->new.bridge, &x->old.bridge, MAX_BRIDGES - 1);
	return rotate_save(r, err);
}
