#include "cluster/external.h"

#include <string.h>

#include "base/address.h"
#include "base/clock.h"
#include "tmpl/tmpl.h"

#define ASK_MS 2000
#define DIRECT_MS 1000 /* after the session has failed; a firewall is likely */
#define SILENT_MS 5000
#define PATIENCE_MS 15000 /* for all endpoints of a node */
#define MAX_PEM (256 << 10)

enum { CA, CERT, KEY, FILES };

/* What an API server logs in with. */
struct login {
	char *paths[FILES];
	struct etcd_keys keys;
};

static void login_release(struct login *l)
{
	for (int i = 0; i < FILES; i++)
		free(l->paths[i]);
	etcd_keys_release(&l->keys);
}

void external_release(struct external_etcd *e)
{
	for (size_t i = 0; i < e->n; i++) {
		free(e->v[i].url);
		free(e->v[i].why);
		etcd_members_release(&e->v[i].members);
		strs_release(&e->v[i].alarms);
	}
	free(e->v);
	*e = (struct external_etcd){ NULL, 0 };
}

bool external_is_local(const struct external_endpoint *e)
{
	auto_free char *host = address_of_url(e->url);

	return !strcmp(host, "localhost") || address_same_subnet(host, "127.0.0.0", 8) ||
	       address_same(host, "::1");
}

bool external_has_leader(const struct external_endpoint *e)
{
	return e->answer == EXTERNAL_ANSWERS && e->state.leader;
}

/* ---- the manifest ---- */

static const struct plane_pod *api_of(const struct node *n)
{
	return &n->plane.pods[PLANE_API];
}

static void list_urls(const struct node *n, struct strs *out)
{
	const char *servers = plane_option(api_of(n), "etcd-servers");
	auto_free char *list = strs_copy(servers ? servers : "");

	for (char *rest = list, *url; (url = strsep(&rest, ", "));) {
		if (*url && url[strlen(url) - 1] == '/')
			url[strlen(url) - 1] = '\0';
		if (*url && !strs_has(out, url))
			strs_add(out, url);
	}
}

static int find_files(const struct node *n, struct login *l, struct err *err)
{
	static const char *const options[FILES] = { "etcd-cafile", "etcd-certfile",
						    "etcd-keyfile" };

	for (int i = 0; i < FILES; i++) {
		l->paths[i] = plane_on_node(api_of(n), plane_option(api_of(n), options[i]));
		if (!l->paths[i])
			return err_set(err, ERR_CONFIG,
				       "the API server has no --%s with a file of the node",
				       options[i]);
	}
	return 0;
}

static int read_login(struct node *n, struct login *l, struct err *err)
{
	struct buf texts[FILES] = { BUF_INIT, BUF_INIT, BUF_INIT };
	bool found[FILES];
	int rc;

	if (find_files(n, l, err) < 0)
		return -1;
	for (int i = 0; i < FILES; i++)
		buf_reserve(&texts[i], 32 << 10);
	rc = remote_get(n->remote, (const char *const *)l->paths, FILES, texts, found, MAX_PEM,
			err);
	l->keys = (struct etcd_keys){ texts[CA], texts[CERT], texts[KEY] };
	for (int i = 0; i < FILES && rc == 0; i++)
		if (!found[i])
			rc = err_set(err, ERR_FAILED, "'%s' does not exist", l->paths[i]);
	return rc;
}

/* ---- one endpoint ---- */

static int port_of(const char *url)
{
	const char *colon = strrchr(url + strcspn(url, "/"), ':');

	return colon && !strchr(colon, ']') ? (int)strtol(colon + 1, NULL, 10) : 443;
}

static struct kube *open_endpoint(const struct external_endpoint *e, const struct login *l,
				  struct err *err)
{
	struct node *n = e->through;
	const struct kube_dial dial = e->direct ? (struct kube_dial){ .dial = NULL } :
						  cluster_dial(n);
	/* this machine's loopback is not the node's */
	bool by_address = e->direct && external_is_local(e) && !remote_is_local(n->remote);
	auto_free char *host = by_address ? strs_copy(n->address) : address_of_url(e->url);

	if (!strncmp(e->url, "https://", 8))
		return etcd_open(host, port_of(e->url), &l->keys.ca, &l->keys.cert, &l->keys.key,
				 &dial, err);
	err_set(err, ERR_CONFIG, "hactl supports only https");
	return NULL;
}

static int ask_over(struct external_endpoint *e, const struct login *l, int timeout_ms,
		    struct err *err)
{
	auto_kube struct kube *k = open_endpoint(e, l, err);
	auto_err struct err ignored = ERR_INIT;

	if (!k || etcd_state(k, timeout_ms, &e->state, err) < 0 ||
	    etcd_list_members(k, timeout_ms, &e->members, err) < 0)
		return -1;
	if (e->state.leader && e->state.has_errors)
		(void)!etcd_list_alarms(k, timeout_ms, &e->alarms, &ignored);
	return 0;
}

static int ask_endpoint(struct external_endpoint *e, const struct login *l, int64_t deadline_ms,
			struct err *err)
{
	auto_err struct err ignored = ERR_INIT;

	e->direct = !cluster_dial(e->through).dial;
	if (ask_over(e, l, clock_timeout(deadline_ms, ASK_MS), err) == 0)
		return 0;
	if (e->direct || err->kind != ERR_CONNECT)
		return -1;
	e->direct = true;
	if (ask_over(e, l, DIRECT_MS, &ignored) < 0)
		return -1;
	err_clear(err);
	return 0;
}

/* A server that answers with an error may have no JSON gateway, or need a user for it. */
static void note_answer(struct external_endpoint *e, const struct err *why)
{
	size_t len = strlen(e->url);
	const char *text = why->kind == ERR_INTERRUPTED ? "no answer in time" : why->msg;

	e->answer = !text                                                    ? EXTERNAL_ANSWERS :
		    why->kind == ERR_CONNECT || why->kind == ERR_INTERRUPTED ? EXTERNAL_SILENT :
									       EXTERNAL_UNCHECKED;
	if (text && !strncmp(text, e->url, len) && !strncmp(text + len, ": ", 2))
		text += len + 2;
	e->why = text ? strs_copy(text) : NULL;
}

/* ---- all endpoints of a node ---- */

/* A tunnel to a machine that is off would block the session. */
static void find_silent(struct node *n, const struct strs *urls, const struct login *l,
			struct strs *out)
{
	auto_free char *list = strs_join(urls, " ");
	const struct remote_var vars[] = { { "urls", list },
					   { "ca", l->paths[CA] },
					   { "cert", l->paths[CERT] },
					   { "key", l->paths[KEY] },
					   { NULL, NULL } };
	const struct remote_cmd cmd = {
		.script = tmpl_text("etcd-silent.sh"),
		.vars = vars,
		.timeout_ms = SILENT_MS,
	};
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_err struct err ignored = ERR_INIT;

	if (remote_run(n->remote, &cmd, &res, &ignored) == 0)
		for (char *rest = res.out.data, *url; (url = strsep(&rest, "\n"));)
			strs_add(out, url);
}

static struct external_endpoint *add_endpoint(struct external_etcd *e, struct node *n,
					      const char *url)
{
	e->v = MUST(realloc(e->v, (e->n + 1) * sizeof(*e->v)));
	e->v[e->n] = (struct external_endpoint){ .url = strs_copy(url), .through = n };
	return &e->v[e->n++];
}

static void ask_all(struct node *n, struct login *l, int64_t deadline_ms, struct external_etcd *out)
{
	auto_strs struct strs urls = STRS_INIT, silent = STRS_INIT;
	auto_err struct err no_login = ERR_INIT;

	if (!n->remote || !n->address || !api_of(n)->file ||
	    !(n->plane.external_etcd || n->plane.has_etcd_machines))
		return;
	list_urls(n, &urls);
	if (read_login(n, l, &no_login) == 0)
		find_silent(n, &urls, l, &silent);
	for (size_t i = 0; i < urls.n; i++) {
		struct external_endpoint *e = add_endpoint(out, n, urls.v[i]);
		auto_err struct err why = ERR_INIT;

		if (strs_has(&silent, e->url))
			err_set(&why, ERR_CONNECT, "no answer in time");
		else if (!no_login.msg)
			(void)!ask_endpoint(e, l, deadline_ms, &why);
		note_answer(e, no_login.msg ? &no_login : &why);
	}
}

void external_ask(struct node *n, int64_t deadline_ms, struct external_etcd *out)
{
	AUTO(login_release) struct login l = { .paths = { NULL } };

	ask_all(n, &l, deadline_ms, out);
}

/* ---- the endpoint for a snapshot ---- */

/* The leader has more to do. A learner refuses, and a member without a leader may be behind. */
static int rank_of(const struct external_endpoint *e)
{
	if (e->answer != EXTERNAL_ANSWERS || e->state.learner)
		return e->answer != EXTERNAL_UNCHECKED;
	return !e->state.leader ? 2 : e->state.leader == e->state.id ? 3 : 4;
}

static bool is_split(const struct external_etcd *all, const struct external_endpoint *one)
{
	for (const struct external_endpoint *e = all->v; e < all->v + all->n; e++)
		if (e->answer == EXTERNAL_ANSWERS && e->state.cluster != one->state.cluster)
			return true;
	return false;
}

static const struct external_endpoint *choose(const struct external_etcd *all, struct err *err)
{
	const struct external_endpoint *best = all->v;

	for (size_t i = 1; i < all->n; i++)
		if (rank_of(&all->v[i]) > rank_of(best))
			best = &all->v[i];
	if (!best)
		err_set(err, ERR_CONNECT, "no API server found on the nodes that could be reached");
	else if (best->answer == EXTERNAL_UNCHECKED)
		err_set(err, ERR_CONFIG,
			"cannot use the external etcd at %s: %s; run 'etcdctl snapshot save'",
			best->url, best->why);
	else if (best->answer == EXTERNAL_SILENT || best->state.learner)
		err_set(err, ERR_CONNECT,
			"no voting member of etcd answers; run 'hactl etcd status'");
	else if (is_split(all, best))
		err_set(err, ERR_UNHEALTHY,
			"the endpoints are in different etcd clusters; run 'hactl etcd status'");
	else
		return best;
	return NULL;
}

struct node *external_choose_node(struct run *r, struct err *err)
{
	auto_external struct external_etcd all = { NULL, 0 };
	const struct external_endpoint *best;

	for (size_t i = 0; i < r->n && !run_stopped(r); i++)
		external_ask(&r->nodes[i], clock_ms() + PATIENCE_MS, &all);
	best = choose(&all, err);
	if (best && !best->state.leader)
		run_warn(&r->all, "etcd has no leader; the newest changes may be missing");
	return best ? best->through : NULL;
}

struct kube *external_open(struct node *n, struct etcd_state *state, struct err *err)
{
	AUTO(login_release) struct login l = { .paths = { NULL } };
	auto_external struct external_etcd all = { NULL, 0 };
	const struct external_endpoint *best;
	struct kube *k;

	ask_all(n, &l, clock_ms() + PATIENCE_MS, &all);
	best = choose(&all, err);
	k = best ? open_endpoint(best, &l, err) : NULL;
	if (!k)
		return NULL;
	*state = best->state;
	kube_set_patience(k, n->run->opt.patience_ms, n->run->stop);
	return k;
}
