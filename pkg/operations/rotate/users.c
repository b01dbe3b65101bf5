/* What still uses the old keys: tokens of pods, and copies of the CAs. */
#include "pki/jws.h"
#include "rotate/parts.h"
#include "round/round.h"
#include "run/script.h"
#include "tmpl/tmpl.h"

#define RENEW_MS (3 * 60 * 1000)
#define RELOAD_MS 65000 /* client-go reads its token's file once a minute */
#define STALE "\nserviceaccount_stale_tokens_total "
#define BASE64 "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/="
#define LEAST_CERT 500 /* characters of base64 */
#define MAX_CODINGS 2  /* a kubeconfig in a Secret */

static int read_users(const struct node *n, struct remote_result *res, struct err *err)
{
	auto_free char *script = node_script(n, tmpl_text("keys-users.sh"));
	const struct remote_cmd cmd = {
		.script = script, .name = "keys-users.sh", .max_output = 8 << 20, .private = true
	};

	return remote_check(n->remote, &cmd, res, err);
}

/* ---- tokens ---- */

static void name_user(const struct node *n, const char *file, const char *token, struct strs *out)
{
	auto_buf struct buf text = BUF_INIT;

	pki_decode_part(strchr(token, '.') + 1, &text);
	auto_json json_t *claims = json_loadb(buf_str(&text), text.len, 0, NULL);
	const json_t *bound = json_object_get(claims, "kubernetes.io");

	if (json_object_get(bound, "pod") && !strstr(file, "/cni/"))
		strs_printf(out, "the pod %s/%s", kube_text(bound, "namespace"),
			    json_find_text(bound, "pod.name"));
	else
		strs_printf(out, "%s on %s", file, n->name);
}

/* Returns how many of them the kubelet can renew. */
static int list_tokens(const struct node *n, const struct buf *keys, struct strs *out,
		       struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	int mounted = 0;

	if (read_users(n, &res, err) < 0)
		return -1;
	for (char *rest = res.out.data, *token; (token = strsep(&rest, "\n"));) {
		const char *file = strsep(&token, ":");

		if (!token || !strchr(token, '.') || !keys_has_issued(keys, token))
			continue;
		name_user(n, file, token, out);
		mounted += !strstr(file, "/cni/");
	}
	return mounted;
}

int rotate_list_tokens(struct run *r, const struct buf *keys, struct strs *out, struct err *err)
{
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (rotate_takes_part(n) && list_tokens(n, keys, out, err) < 0)
			return err_wrap(err, "%s", n->name);
	return 0;
}

static const struct buf *old_keys(const struct run *r)
{
	return &r->now->rotation->old.pairs[ROTATE_ACCOUNTS].pub;
}

static int count_mounted(const struct node *n, struct err *err)
{
	auto_strs struct strs users = STRS_INIT;
	int count = list_tokens(n, old_keys(n->run), &users, err);

	if (count > 0)
		run_saw("%s has a token of the old key", users.v[0]);
	return count;
}

/* A kubelet would renew them after 48 minutes. One that starts asks for all at once. */
static int renew_mounted(struct node *n, struct err *err)
{
	struct clock_poll poll = run_poll(n->run, RENEW_MS, 2000);
	int left = 1;

	if (node_restart_kubelet(n, err) < 0)
		return -1;
	while (left > 0 && !n->run->now->rotation->wish->is_urgent && run_pause(n->run, &poll))
		left = count_mounted(n, err);
	return left < 0 ? -1 : 0;
}

STEP(renew, .name = "pod-tokens", .doing = "renewing the pods' tokens",
     .action = "renew the pods' tokens", .apply = renew_mounted);

static int renew_if_due(struct node *n, struct err *err)
{
	int left = count_mounted(n, err);

	if (left < 0)
		return err_wrap(err, "%s", n->name);
	return left ? renew(n, err) : 0;
}

/* Not found is not "none". The API still lists the pods of a node that is not Ready. */
static int look_found(struct node *n, struct err *err)
{
	const struct rotation *x = n->run->now->rotation;
	const char *pod = kube_text(x->pods.with_token, n->name);
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	if (!*pod || n->is_excused || x->wish->is_urgent)
		return 0;
	if (read_users(n, &res, err) < 0)
		return -1;
	if (strstr(buf_str(&res.out), "/pods/"))
		return 0;
	return err_set(err, ERR_UNHEALTHY,
		       "cannot find the token of the pod %s in %s/pods; check the kubelet's "
		       "--root-dir, or use --now and restart the kubelet afterwards",
		       pod, facts_kubelet_root(&n->facts));
}

STEP(find_tokens, .name = "tokens-found", .doing = "finding the pods' tokens", .check = look_found);

/* API servers count requests with a token that the kubelet has replaced long ago. Their audit log
 * has the pods' names. */
static void list_stale(struct run *r, struct strs *out)
{
	const struct kube_request q = { .method = "GET", .path = "/metrics" };

	for (struct node *n = r->nodes; n < r->nodes + r->n; n++) {
		if (!n->inv->control_plane || !rotate_takes_part(n))
			continue;
		auto_kube struct kube *k = cluster_open_server(n);
		auto_answer struct kube_answer a = { 0 };
		auto_err struct err ignored = ERR_INIT;
		const char *line = kube_request(k, &q, &a, &ignored) == 0 ?
					   strstr(buf_str(&a.body), STALE) :
					   NULL;

		if (line && strtod(line + strlen(STALE), NULL) > 0)
			strs_printf(out,
				    "a client of %s that reads its token only once ('stale-token' "
				    "in an audit log)",
				    n->name);
	}
}

static int look_unused(struct node *all, struct err *err)
{
	struct run *r = all->run;
	bool is_urgent = r->now->rotation->wish->is_urgent;
	struct clock_poll poll = run_poll(r, RELOAD_MS, 500);
	auto_strs struct strs users = STRS_INIT;

	if (rotate_list_tokens(r, old_keys(r), &users, err) < 0)
		return -1;
	if (!is_urgent && !users.n)
		RUN_AWAIT(r, &poll, false);
	if (!r->now->rotation->undoes) /* their tokens are valid again */
		list_stale(r, &users);
	for (size_t i = 0; i < users.n; i++)
		run_warn(all, "%s has a token of the old key", users.v[i]);
	if (is_urgent)
		run_warn(all, "--now: programs get status 401 until they read a new token, most "
			      "within a minute; restart those that do not");
	if (is_urgent || !users.n)
		return 0;
	return err_set(err, ERR_UNHEALTHY,
		       "the old key for tokens is still in use; restart those pods or the network "
		       "plugin, and run the same command again, or use --now");
}

STEP(await_unused, .name = "tokens-unused",
     .doing = "giving programs 65 s to read their new tokens", .check = look_unused);

/* A new token in a Secret ends the old one at once. So only those that pods mount change here. */
int rotate_await_tokens(struct run *r, struct err *err)
{
	const struct rotation *x = r->now->rotation;

	if (!rotate_changes(x, ROTATE_ACCOUNTS))
		return 0;
	if (run_each(r, run_target, 0, find_tokens, err) < 0 || round_wait_managers(r, err) < 0 ||
	    keys_renew_stored_tokens(r, old_keys(r), &x->pods.secrets, err) < 0 ||
	    round_kubelets(r, run_target, renew_if_due, rotate_patience(x), err) < 0)
		return -1;
	return await_unused(&r->all, err);
}

static int name_tokens(struct run *r, struct err *err)
{
	auto_strs struct strs secrets = STRS_INIT, all = STRS_INIT;

	if (!rotate_changes(r->now->rotation, ROTATE_ACCOUNTS))
		return 0;
	if (run_each(r, run_target, 0, find_tokens, err) < 0 ||
	    rotate_list_tokens(r, old_keys(r), &all, err) < 0 ||
	    keys_list_stored_tokens(r, old_keys(r), &secrets, err) < 0)
		return -1;
	for (size_t i = 0; i < all.n; i++)
		if (strstr(all.v[i], "/cni/"))
			run_warn(&r->all,
				 "%s has a token of the old key; restart the network plugin after "
				 "the stage 'sign'",
				 all.v[i]);
	for (size_t i = 0; i < secrets.n; i++)
		run_warn(&r->all,
			 "%s has a token of the old key, which ends with all its copies when the "
			 "stage 'drop' begins",
			 secrets.v[i]);
	if (secrets.n)
		run_note(&r->all, "for an overlap, create a second Secret for the same service "
				  "account during --pause-after sign, and hand out its token");
	return 0;
}

/* ---- copies of the CAs ---- */

struct search {
	const struct node *all;
	const char *kind;
	struct strs marks; /* of each old CA, a line of its signature */
};

static void add_mark(const struct buf *pem, struct strs *out)
{
	const char *line = strstr(buf_str(pem), "\n-----END");

	for (int i = 0; line && i < 2; i++)
		line = memrchr(pem->data, '\n', (size_t)(line - pem->data));
	if (line)
		strs_printf(out, "%.*s", (int)strcspn(line + 1, "\r\n"), line + 1);
}

/* NOLINTNEXTLINE(misc-no-recursion) */
static bool has_copy(const struct search *s, const char *text, int codings)
{
	for (size_t i = 0; i < s->marks.n; i++)
		if (strstr(text, s->marks.v[i]))
			return true;
	for (size_t len; codings && *text; text += len ?: 1) {
		auto_wipe struct buf plain = BUF_INIT;
		auto_err struct err ignored = ERR_INIT;

		len = strspn(text, BASE64);
		if (len >= LEAST_CERT && pki_base64_decode(text, len, &plain, &ignored) == 0 &&
		    has_copy(s, buf_str(&plain), codings - 1))
			return true;
	}
	return false;
}

/* Skips the copies that the controller manager or hactl updates. */
static int search_object(void *ctx, const json_t *object, struct err *)
{
	const struct search *s = ctx;
	const char *space = json_find_text(object, "metadata.namespace"),
		   *name = json_find_text(object, "metadata.name");
	auto_free char *text = MUST(json_dumps(object, JSON_COMPACT | JSON_ENCODE_ANY));

	if (!plane_matches(name, "@(kube-root-ca.crt|cluster-info|extension-apiserver-auth*)") &&
	    !strstr(kube_text(object, "type"), "service-account-token") &&
	    has_copy(s, text, MAX_CODINGS))
		run_warn(s->all, "the %s %s%s%s has a copy of an old CA; it needs the new one",
			 s->kind, space, *space ? "/" : "", name);
	explicit_bzero(text, strlen(text));
	return 0;
}

static void search_node(const struct search *s, const struct node *n)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_err struct err why = ERR_INIT;

	if (read_users(n, &res, &why) < 0)
		run_warn(n, "cannot search for copies of the old CA: %s", why.msg);
	for (char *rest = res.out.data, *line; (line = strsep(&rest, "\n"));)
		if (has_copy(s, line, 1))
			run_warn(n, "%s has a copy of the old CA; it needs the new one",
				 strsep(&line, ":"));
}

static int look_copies(struct node *all, struct err *)
{
	static const char *const lists[][2] = {
		{ "ConfigMap", "/api/v1/configmaps" },
		{ "Secret", "/api/v1/secrets" },
		{ "APIService", "/apis/apiregistration.k8s.io/v1/apiservices" },
		{ "CRD", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions" },
		{ "webhook",
		  "/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations" },
		{ "webhook",
		  "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations" },
	};
	const struct run *r = all->run;
	struct search s = { .all = all };

	for (int p = 0; p < ROTATE_ACCOUNTS; p++)
		add_mark(&r->now->rotation->old.pairs[p].pub, &s.marks);
	for (size_t i = 0; i < countof(lists); i++) {
		auto_free char *path = buf_text("%s?limit=20", lists[i][1]); /* each up to 1.5 MB */
		auto_err struct err why = ERR_INIT;

		s.kind = lists[i][0];
		if (kube_each(r->now->api, path, search_object, &s, &why) < 0)
			run_warn(all, "cannot search for copies of the old CAs: %s", why.msg);
	}
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (rotate_takes_part(n))
			search_node(&s, n);
	strs_release(&s.marks);
	return 0;
}

STEP(search, .name = "ca-copies", .doing = "searching for copies of the old CAs",
     .check = look_copies);

int rotate_name_copies(struct run *r, struct err *err)
{
	return rotate_changes(r->now->rotation, ROTATE_CLUSTER) ? search(&r->all, err) : 0;
}

int rotate_name_users(struct run *r, struct err *err)
{
	const struct strs *restarted = &r->now->rotation->pods.restarted;

	if (rotate_name_mounts(r, err) < 0)
		return -1;
	for (size_t i = 0; i < restarted->n; i++)
		run_note(&r->all, "%s, and restarts in each stage", restarted->v[i]);
	return run_list(r, LIST(name_tokens, rotate_name_copies), err);
}
