/* Whom an API server lets in. */
#include "pki/jws.h"
#include "proof/parts.h"
#include "run/script.h"
#include "tmpl/tmpl.h"

#define TOKEN_NODES 4   /* that are asked for the tokens of their pods */
#define TOKEN_S 600     /* the least that the API issues */
#define CLOCK_MARGIN_S 60

int proof_administrator(struct proof_ask *a, struct err *err)
{
	return proof_try(a, PROOF_SYSTEM, err);
}

/* ---- kubelets ---- */

/* Returns the server's own node or, for a server on a host, a worker; or NULL. */
static const struct node *find_kubelet(const struct proof_ask *a)
{
	const struct run *r = a->proof->run;

	if (a->subject->node->run == r)
		return a->subject->node;
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (n->remote && cluster_has(n))
			return n;
	return NULL;
}

static int check_right(struct proof_ask *a, const char *user, const char *group, json_t *right,
		       struct err *err)
{
	auto_json json_t *review =
		proof_post(a, "/apis/authorization.k8s.io/v1/subjectaccessreviews",
			   json_pack("{s:{s:s, s:[s, s], s:O}}", "spec", "user", user, "groups",
				     group, "system:authenticated", "resourceAttributes", right),
			   err);

	if (!review)
		return -1;
	if (json_is_true(json_find(review, "status.allowed")))
		return 0;
	return err_set(err, ERR_UNHEALTHY, "%s cannot %s %s", user, kube_text(right, "verb"),
		       kube_text(right, "resource"));
}

static int log_in_as(const struct node *n, const struct proof_subject *to, struct err *err)
{
	const char *host = to->node->address;
	auto_free char *server = buf_text(strchr(host, ':') ? "[%s]:%d" : "%s:%d", host, to->port);
	const struct remote_var vars[] = { { "server", server },
					   { "node", n->name },
					   { NULL, NULL } };
	const struct remote_cmd cmd = { .script = tmpl_text("proof-kubelet.sh"), .vars = vars };
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	if (remote_check(n->remote, &cmd, &res, err) < 0)
		return -1;
	if (!res.out.len)
		return 0;
	return err_set(err, strncmp(res.out.data, "HTTP 40", 7) ? ERR_FAILED : ERR_UNHEALTHY,
		       "%.*s", (int)strcspn(res.out.data, "\n"), res.out.data);
}

/* A kubelet's key stays on its node. Without curl there, only its rights are known. */
int proof_kubelet_login(struct proof_ask *a, struct err *err)
{
	const struct node *n = find_kubelet(a);
	auto_json json_t *right = json_pack("{s:s, s:s}", "verb", "list", "resource", "services");

	if (n && n->facts.curl)
		return log_in_as(n, a->subject, err);
	return check_right(a, "system:node:hactl-proof", "system:nodes", right, err);
}

int proof_roles(struct proof_ask *a, struct err *err)
{
	auto_json json_t *right = json_pack("{s:s, s:s}", "verb", "list", "resource", "pods");

	return check_right(a, "system:kube-scheduler", "system:authenticated", right, err);
}

/* ---- tokens ---- */

static int review_token(struct proof_ask *a, const char *token, struct err *err)
{
	auto_json json_t *review = proof_post(a, "/apis/authentication.k8s.io/v1/tokenreviews",
					      json_pack("{s:{s:o?}}", "spec", "token",
							json_string(token)),
					      err);
	const char *why = json_find_text(review, "status.error");

	if (!review)
		return -1;
	if (json_is_true(json_find(review, "status.authenticated")))
		return 0;
	return err_set(err, ERR_UNHEALTHY, "%s", *why ? why : "it is not valid");
}

/* The API does not store it, and this account has no rights. */
static int issue_token(struct proof_ask *a, struct buf *out, struct err *err)
{
	auto_json json_t *made =
		proof_post(a, "/api/v1/namespaces/kube-public/serviceaccounts/default/token",
			   json_pack("{s:{s:i}}", "spec", "expirationSeconds", TOKEN_S), err);

	buf_puts(out, json_find_text(made, "status.token"));
	return made ? 0 : -1;
}

/* Returns NULL if it is not a JSON web token. The caller frees it. */
static json_t *read_claims(const char *token)
{
	auto_buf struct buf text = BUF_INIT;
	const char *dot = strchr(token, '.');

	pki_decode_part(dot ? dot + 1 : "", &text);
	return json_loadb(buf_str(&text), text.len, 0, NULL);
}

static json_int_t issued_at(const char *token)
{
	auto_json json_t *claims = read_claims(token);

	return json_integer_value(json_object_get(claims, "iat"));
}

/* A token ends with its time, or with its pod. */
static bool has_ended(struct proof_ask *a, const char *token)
{
	auto_json json_t *claims = read_claims(token), *pod = NULL;
	const json_t *bound = json_object_get(claims, "kubernetes.io");
	json_int_t end = json_integer_value(json_object_get(claims, "exp"));
	auto_free char *space = kube_path("/api/v1/namespaces/", kube_text(bound, "namespace")),
		       *name = kube_path("/pods/", json_find_text(bound, "pod.name")),
		       *path = buf_text("%s%s", space, name);
	auto_err struct err ignored = ERR_INIT;

	if (!claims || (end && end < time(NULL) + CLOCK_MARGIN_S))
		return true;
	if (json_object_get(bound, "pod"))
		pod = kube_get(a->api, path, &ignored);
	return pod && (!json_equal(json_find(pod, "metadata.uid"), json_find(bound, "pod.uid")) ||
		       json_find(pod, "metadata.deletionTimestamp"));
}

static void take_older_token(struct proof_ask *a, const struct node *n)
{
	auto_free char *script = node_script(n, tmpl_text("proof-token.sh"));
	const struct remote_cmd cmd = { .script = script,
					.name = "proof-token.sh",
					.private = true };
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_err struct err ignored = ERR_INIT;
	struct buf *oldest = &a->proof->token;

	if (remote_check(n->remote, &cmd, &res, &ignored) < 0)
		return;
	for (char *rest = res.out.data, *token; (token = strsep(&rest, "\n"));)
		if ((!oldest->len || issued_at(token) < issued_at(oldest->data)) &&
		    !has_ended(a, token)) {
			buf_wipe(oldest);
			buf_puts(oldest, token);
		}
}

/* The oldest one is from before an earlier change, too. Workers come last in the run. */
void proof_choose_token(struct proof_ask *a)
{
	const struct run *r = a->proof->run;
	auto_err struct err ignored = ERR_INIT;
	int left = TOKEN_NODES;

	buf_wipe(&a->proof->token);
	for (size_t i = r->n; i-- && left;)
		if (r->nodes[i].remote && cluster_has(&r->nodes[i])) {
			take_older_token(a, &r->nodes[i]);
			left--;
		}
	if (!a->proof->token.len)
		(void)!issue_token(a, &a->proof->token, &ignored);
}

int proof_pod_token(struct proof_ask *a, struct err *err)
{
	if (has_ended(a, buf_str(&a->proof->token)))
		proof_choose_token(a);
	return review_token(a, buf_str(&a->proof->token), err);
}

int proof_new_token(struct proof_ask *a, struct err *err)
{
	auto_wipe struct buf token = BUF_INIT;

	if (issue_token(a, &token, err) < 0)
		return -1;
	return review_token(a, buf_str(&token), err);
}
