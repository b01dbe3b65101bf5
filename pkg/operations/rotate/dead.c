/* After a rotation: who can still get in. */
#include "proof/proof.h"
#include "rotate/parts.h"

#define ANSWER_MS 10000
#define START_MS 30000

/* ---- the old keys ---- */

/* A server that asks for client certificates. */
struct door {
	const char *name, *host;
	int port;
	enum rotate_pair ca;
};

/* Status 403 means that the server knows the user. etcd refuses during the handshake. Returns -1
 * for the answer of a server that is busy. */
static int accepts(struct node *n, const struct door *d, const struct rotate_side *logins,
		   struct err *why)
{
	const struct kube_request q = { .method = "GET",
					.path = d->ca == ROTATE_ETCD ? "/version" : "/healthz",
					.timeout_ms = ANSWER_MS };
	const struct pki_pair *login = &logins->pairs[d->ca];
	const struct kube_dial dial = cluster_dial(n);
	auto_kube struct kube *k = kube_open_unchecked(d->host, d->port, &login->pub, &login->key,
						       &dial);
	auto_answer struct kube_answer a = { 0 };

	err_clear(why);
	if (d->host != n->address)
		kube_tunnel_only(k);
	if (kube_request(k, &q, &a, why) < 0)
		return 0;
	return kube_passing(a.status) ? kube_refused(k, &q, &a, why) : a.status != 401;
}

/* A refusal proves something only if the same request with the new CA gets in. */
static int try_door(struct node *n, const struct door *d, struct err *err)
{
	const struct rotation *logins = n->ctx;
	struct clock_poll poll = run_poll(n->run, START_MS, 1000);
	auto_err struct err why = ERR_INIT;

	if (!d->port || !rotate_changes(logins, d->ca))
		return 0;
	do {
		int takes_old = accepts(n, d, &logins->old, &why);

		if (takes_old > 0)
			return err_set(
				err, ERR_UNHEALTHY,
				"%s still accepts the old CA; remove that from its settings, and "
				"run 'hactl restart %s', or use --skip-proof " PROOF_OLD_KEYS,
				d->name, n->name);
		if (!takes_old && (!why.msg || d->ca == ROTATE_ETCD) &&
		    accepts(n, d, &logins->new, &why) > 0)
			return 0;
	} while (run_pause(n->run, &poll));
	return err_set(err, ERR_UNHEALTHY,
		       "cannot prove that %s refuses the old CA: %s; to finish without that, use "
		       "--skip-proof " PROOF_OLD_KEYS,
		       d->name, why.msg ?: "it refuses the new one, too");
}

/* An API server lists all keys whose tokens it accepts. */
static int check_token_keys(struct node *n, struct err *err)
{
	auto_kube struct kube *k = cluster_open_server(n);
	auto_json json_t *list = kube_get(k, "/openid/v1/jwks", err);
	const json_t *key;

	JSON_EACH(key, json_object_get(list, "keys"))
		if (keys_has_id(&n->run->now->rotation->old.pairs[ROTATE_ACCOUNTS].pub,
				kube_text(key, "kid")))
			return err_set(err, ERR_UNHEALTHY,
				       "the API server still accepts the old key for tokens; check "
				       "its options --service-account-key-file");
	if (list && !json_array_size(json_object_get(list, "keys")))
		run_warn(n, "the API server does not list its keys for tokens; check that an old "
			    "token gets status 401");
	return list ? 0 : -1;
}

static int try_doors(struct node *n, struct err *err)
{
	const struct plane *p = node_plane(n);
	const struct door doors[] = {
		{ "the kubelet", n->address, p->kubelet_port, ROTATE_CLUSTER },
		{ "the API server", n->address, p->api_port, ROTATE_CLUSTER },
		{ "etcd", p->etcd_gateway.port == p->etcd.port ? n->address : p->etcd_gateway.host,
		  p->etcd_gateway.port, ROTATE_ETCD },
	};
	const bool has[] = { !n->inv->is_etcd, n->inv->control_plane, run_holds_member(n) };

	for (size_t i = 0; i < countof(doors); i++)
		if (has[i] && try_door(n, &doors[i], err) < 0)
			return -1;
	if (n->inv->control_plane && rotate_changes(n->run->now->rotation, ROTATE_ACCOUNTS))
		return check_token_keys(n, err);
	return 0;
}

/* The user has no rights, and is valid for an hour. */
static int make_login(const struct run *r, const struct pki_pair *ca, struct pki_pair *out,
		      struct err *err)
{
	const struct pki_order order = { .earlier = &ca->pub,
					 .name = "hactl-proof",
					 .usage = "clientAuth",
					 .begins = rotate_now(r) - ROTATE_EARLY,
					 .expires = rotate_now(r) + ROTATE_EARLY };

	return ca->pub.len ? pki_reissue(ca, &order, out, err) : 0;
}

int rotate_prove_dead(struct run *r, struct err *err)
{
	static const struct step step = { .name = "keys-dead",
					  .doing = "trying the old keys",
					  .check = try_doors };
	static const enum rotate_pair cas[] = { ROTATE_CLUSTER, ROTATE_ETCD };
	const struct rotation *x = r->now->rotation;
	AUTO(rotate_release) struct rotation logins = { 0 };

	if (x->kind == ROTATE_EXTEND || strs_has(r->opt.skipped_proofs, PROOF_OLD_KEYS))
		return 0;
	for (const enum rotate_pair *p = cas; p < cas + 2; p++)
		if (make_login(r, &x->old.pairs[*p], &logins.old.pairs[*p], err) < 0 ||
		    make_login(r, &x->new.pairs[*p], &logins.new.pairs[*p], err) < 0)
			return -1;
	if (rotate_changes(x, ROTATE_CLUSTER)) /* each client has seen it */
		buf_puts(&logins.old.pairs[ROTATE_CLUSTER].pub, buf_str(&x->old.bridge));
	for (struct node *n = r->nodes; n < run_end(r); n++)
		if (rotate_takes_part(n) && run_step_with(n, &step, &logins, err) < 0)
			return -1;
	run_note(&r->all, "all nodes refuse the %s keys", x->undoes ? "rotation's" : "old");
	return 0;
}

/* ---- other ways in ---- */

static int name_binding(void *run, const json_t *binding, struct err *)
{
	const struct run *r = run;
	const json_t *who;

	if (strcmp(json_find_text(binding, "roleRef.name"), "cluster-admin") != 0)
		return 0;
	JSON_EACH(who, json_object_get(binding, "subjects"))
		if (!plane_matches(kube_text(who, "name"),
				   "@(system:masters|kubeadm:cluster-admins)"))
			run_note(&r->all, "the ClusterRoleBinding %s gives the %s '%s' all rights",
				 json_find_text(binding, "metadata.name"), kube_text(who, "kind"),
				 kube_text(who, "name"));
	return 0;
}

/* The old logins could still ask for certificates while the new CA signed. */
static int name_request(void *run, const json_t *request, struct err *err)
{
	const struct run *r = run;
	const char *coded = json_find_text(request, "status.certificate"),
		   *user = json_find_text(request, "spec.username");
	auto_buf struct buf cert = BUF_INIT;

	if (pki_base64_decode(coded, strlen(coded), &cert, err) < 0)
		return -1;
	if (pki_signed_by(&cert, &r->now->rotation->new.pairs[ROTATE_CLUSTER].pub))
		run_warn(&r->all,
			 "'%s' got a certificate of the new CA with the request %s; if you do not "
			 "expect that, rotate again",
			 user, json_find_text(request, "metadata.name"));
	return 0;
}

int rotate_name_leftovers(struct run *r, struct err *err)
{
	if (kube_each(r->now->api,
		      "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings?limit=200",
		      name_binding, r, err) < 0 ||
	    kube_each(r->now->api,
		      "/apis/certificates.k8s.io/v1/certificatesigningrequests?limit=200",
		      name_request, r, err) < 0)
		return -1;
	run_note(&r->all,
		 "an intruder may have left pods, CronJobs, webhooks, role bindings, and programs "
		 "or SSH keys on the nodes; check these, and change all passwords in Secrets");
	return 0;
}
