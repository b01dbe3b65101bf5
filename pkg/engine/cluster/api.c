#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/address.h"
#include "cluster/cluster.h"
#include "cluster/endpoint.h"
#include "cluster/live.h"
#include "kubeadm/releases.h"
#include "remote/transport.h"
#include "yaml/json.h"

#define MAX_ADMIN_CONF (256 << 10)
#define ELECTION_MS 30000 /* for etcd to have a leader again */
#define MEMBERS_FRESH_MS 200

bool cluster_has(const struct node *n)
{
	return n->facts.has_kubelet_conf && n->listed;
}

bool cluster_lists(const struct node *n)
{
	bool listed;

	pthread_mutex_lock(&n->run->lock);
	listed = n->listed;
	pthread_mutex_unlock(&n->run->lock);
	return listed;
}

static int dial(void *ctx, const char *host, int port, int *fd, struct err *err)
{
	const struct node *n = ctx;

	if (!n->remote)
		return err_set(err, ERR_CONNECT, "the connection to %s is closed", n->name);
	return n->remote->ops->tunnel(n->remote, host, port, fd, err);
}

bool cluster_is_proxy(const struct node *n, const char *host)
{
	auto_free char *has = address_of_url(n->facts.proxy.endpoint ?: "");

	return (run_has_proxies(n->run) &&
		address_same(host, inventory_inside(n->run->inv).host)) ||
	       address_same(host, has);
}

/* Leaves out nodes that are off: a tunnel to one would block the session. */
static void list_behind(void *ctx, const char *host, struct strs *servers)
{
	const struct node *n = ctx;

	if (!cluster_is_proxy(n, host))
		return;
	for (size_t i = 0; i < n->run->n; i++) {
		const struct node *o =
			&n->run->nodes[((size_t)(n - n->run->nodes) + i) % n->run->n];

		if (o->inv->control_plane && (o->remote || o == n))
			strs_printf(servers, strchr(o->address, ':') ? "[%s]:%d" : "%s:%d",
				    o->address, run_plane(n->run)->api_port);
	}
}

struct kube_dial cluster_dial(struct node *n)
{
	return (struct kube_dial){ n->remote && n->remote->ops->tunnel ? dial : NULL, n, NULL,
				   list_behind };
}

struct kube_dial cluster_share_seed(const struct run *r)
{
	struct kube_dial shared = cluster_dial(r->now->seed);

	shared.in_use = &r->now->seed->tunnels;
	return shared;
}

struct kube *cluster_open_server(const struct node *n)
{
	return kube_open_at(n->run->now->api, n->address, node_plane(n)->api_port);
}

/* Not through a tunnel: sshd would block the session until its own connection attempt has ended. */
int cluster_knock(const struct node *from, const char *address, int port, struct err *err)
{
	static const char script[] = "LC_ALL=C curl -q -ks --noproxy '*' --max-time 3 -o /dev/null "
				     "-w '%{time_connect}' \"$url\" || :";
	char url[100];
	const struct remote_var vars[] = { { "url", url }, { NULL, NULL } };
	const struct remote_cmd cmd = { .script = script, .vars = vars, .timeout_ms = 10000 };
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	if (strlen(address) > 80 || strpbrk(address, "/?#@[]{}\\ ")) /* it may come from the API */
		return 0;
	snprintf(url, sizeof(url), strchr(address, ':') ? "https://[%s]:%d" : "https://%s:%d",
		 address, port);
	if (remote_run(from->remote, &cmd, &res, err) < 0)
		return -1;
	if (!res.out.len && node_is_seen(from) && !from->facts.curl)
		return err_set(err, ERR_FAILED,
			       "%s cannot test whether %s answers; install curl there", from->name,
			       address);
	return strtod(buf_str(&res.out), NULL) > 0;
}

bool cluster_reaches(const struct node *from, const char *address, int port)
{
	auto_err struct err ignored = ERR_INIT;

	return cluster_knock(from, address, port, &ignored) > 0;
}

int cluster_open_api(struct run *run, struct err *err)
{
	const struct kube_dial session = cluster_share_seed(run);
	const char *const path = ADMIN_CONF;
	bool found = false;

	if (run->now->api)
		return 0;
	buf_wipe(&run->now->admin_conf);
	buf_reserve(&run->now->admin_conf, 64 << 10);
	if (remote_get(run->now->seed->remote, &path, 1, &run->now->admin_conf, &found,
		       MAX_ADMIN_CONF, err) < 0)
		return -1;
	if (!found)
		return err_set(err, ERR_FAILED, "%s does not exist; 'hactl init' creates it",
			       ADMIN_CONF);
	const char *endpoint = cluster_find_endpoint(run->now->seed, &run->now->admin_conf);

	run->now->api = cluster_open_at(&run->now->admin_conf, endpoint, &session, err);
	if (!run->now->api)
		return -1;
	/* for other nodes and for the user */
	kube_write_config(run->now->api, NULL, &run->now->admin_conf);
	kube_set_patience(run->now->api, run->opt.patience_ms, run->stop);
	return 0;
}

static void mark_members(struct run *run)
{
	for (size_t i = 0; i < run->n; i++)
		run->nodes[i].listed = cluster_member(run, run->nodes[i].name) != NULL;
}

static bool is_list_fresh(const struct run *run)
{
	return run->now->members_ms && clock_ms() - run->now->members_ms < MEMBERS_FRESH_MS;
}

bool cluster_has_just_listed(struct run *run)
{
	bool is_fresh;

	pthread_mutex_lock(&run->lock);
	is_fresh = is_list_fresh(run);
	pthread_mutex_unlock(&run->lock);
	return is_fresh;
}

int cluster_read_members(struct run *run, struct err *err)
{
	auto_json json_t *unready = json_object();
	struct kube_nodes fresh = { NULL, 0 };

	if (is_list_fresh(run))
		return 0;
	if (kube_list_nodes(run->now->api, &fresh, unready, err) < 0)
		return -1;
	kube_nodes_release(&run->now->members);
	run->now->members = fresh;
	run->now->members_ms = clock_ms();
	mark_members(run);
	live_keep_list(run, TAKE(unready));
	return 0;
}

static int read_members(struct run *run, struct err *err)
{
	int rc;

	pthread_mutex_lock(&run->lock);
	rc = cluster_read_members(run, err);
	pthread_mutex_unlock(&run->lock);
	return rc;
}

int cluster_read_members_patiently(struct run *run, struct err *err)
{
	struct clock_poll poll = run_poll(run, ELECTION_MS, 500);

	return RUN_RETRY(run, &poll, read_members(run, err), err);
}

int cluster_read_member(const struct node *n, struct err *err)
{
	auto_err struct err ignored = ERR_INIT;
	struct kube_node *k;
	bool is_updated;

	pthread_mutex_lock(&n->run->lock);
	k = (struct kube_node *)cluster_member(n->run, n->name);
	is_updated = k && kube_update_node(n->run->now->api, k, &ignored) == 0;
	pthread_mutex_unlock(&n->run->lock);
	return is_updated ? 0 : cluster_read_members_patiently(n->run, err);
}

void cluster_forget_members(struct run *run)
{
	pthread_mutex_lock(&run->lock);
	run->now->members_ms = 0;
	pthread_mutex_unlock(&run->lock);
}

int cluster_read_members_again(struct run *run, struct err *err)
{
	cluster_forget_members(run);
	return cluster_read_members_patiently(run, err);
}

const struct kube_node *cluster_member(const struct run *run, const char *name)
{
	for (size_t i = 0; i < run->now->members.n; i++)
		if (!strcmp(run->now->members.v[i].name, name))
			return &run->now->members.v[i];
	return NULL;
}

void cluster_end_direct(struct run *run)
{
	if (run->now->direct)
		kube_connect_to(run->now->api, NULL, 0);
	run->now->direct = false;
}

int cluster_read_documents(struct run *r, struct err *err)
{
	struct cluster *c = r->now;
	auto_buf struct buf text = BUF_INIT;
	int rc = 1;

	buf_puts(&text, buf_str(&c->recorded));
	if (!text.len)
		rc = kube_config_map(c->api, "kubeadm-config", "ClusterConfiguration", &text, err);
	if (rc < 0)
		return -1;
	kubeadm_free(TAKE(c->documents));
	if (rc)
		c->documents = kubeadm_load("kubeadm-config", buf_str(&text), text.len, err);
	return rc && !c->documents ? -1 : 0;
}

int cluster_read_kubelets(struct run *r, const char *version, struct buf *out, struct err *err)
{
	int rc = kube_config_map(r->now->api, "kubelet-config", "kubelet", out, err);

	if (rc || !version)
		return rc;
	return kube_config_map(r->now->api, releases_get(version)->kubelet_config, "kubelet", out,
			       err);
}
