/* The keys of a cluster with control-plane nodes. Each of them has all. */
#include <string.h>

#include "cluster/external.h"
#include "keys/keys.h"

#define MAX_FILE (128 << 10)
#define JOB_MS (11 * 60 * 1000)

static bool is_server(const struct node *n)
{
	return n->remote && n->inv->control_plane && n->facts.has_apiserver_manifest &&
	       !n->facts.interrupted && !n->facts.missed_rotation;
}

/* The seed also counts before it creates the cluster, and during a restore. */
static bool has_keys(const struct node *n)
{
	return is_server(n) || (n->remote && n == n->run->now->seed);
}

static int find_server(struct run *r, struct err *err)
{
	bool has_all = true;

	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++) {
		if (is_server(n))
			return 0;
		has_all &= n->remote != NULL;
	}
	if (!has_all)
		return err_set(err, ERR_CONNECT, "cannot reach a node that has the control plane");
	return err_set(err, ERR_FAILED, "there is no cluster yet; create it with 'hactl apply'");
}

static char *option(const struct run *r, const char *key)
{
	const char *value = NULL;

	for (const struct node *n = r->nodes; n < r->nodes + r->n && !value; n++)
		if (has_keys(n))
			value = plane_option(&n->plane.pods[PLANE_API], strrchr(key, '/') + 1);
	return strs_copy(value ?: "");
}

/* Returns 1 if the node has it. */
static int get(const struct node *n, const char *path, struct buf *out, struct err *err)
{
	bool found;

	buf_reserve(out, MAX_FILE);
	if (remote_get(n->remote, &path, 1, out, &found, MAX_FILE, err) < 0)
		return err_wrap(err, "%s", n->name);
	return found;
}

static int read_time(const struct node *n, const char *path, int64_t *made, struct err *err)
{
	const struct remote_var vars[] = { { "path", path }, { NULL, NULL } };
	const struct remote_cmd cmd = { .script = "stat -Lc %Y \"$path\"", .vars = vars };
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	if (remote_check(n->remote, &cmd, &res, err) < 0)
		return err_wrap(err, "%s", n->name);
	*made = strtoll(buf_str(&res.out), NULL, 10);
	return 0;
}

static int read_file(struct run *r, const char *name, struct buf *out, int64_t *made,
		     struct err *err)
{
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++) {
		auto_free char *path = node_pki_path(n, name);
		int found = has_keys(n) ? get(n, path, out, err) : 0;

		if (found < 0)
			return -1;
		if (found)
			return made ? read_time(n, path, made, err) : 0;
	}
	return 0;
}

/* The job of a run that was killed may be about to replace the file. */
static int await_job(const struct node *n, struct err *err)
{
	const struct remote_cmd cmd = {
		.script =
			"[ ! -d /var/lib/hactl/settings ] || flock -w 600 /var/lib/hactl/lock true",
		.timeout_ms = JOB_MS,
	};

	if (!n->run->held || !*node_plane(n)->encryption_config ||
	    remote_check(n->remote, &cmd, NULL, err) == 0)
		return 0;
	return err_wrap(err, "%s: waiting for the change of an earlier run", n->name);
}

static int read_own(const struct node *n, const char *path, struct keys_ring *out, struct err *err)
{
	auto_wipe struct buf text = BUF_INIT;

	if (await_job(n, err) < 0 || get(n, path, &text, err) < 0)
		return -1;
	return text.len ? keys_take(n->name, &text, out, err) : 0;
}

static int read_ring(struct run *r, struct keys_ring *out, struct err *err)
{
	auto_free char *path = keys_path(r);
	unsigned long least = -1UL;

	keys_wipe(out);
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++) {
		auto_ring struct keys_ring own = { 0 };

		if (!has_keys(n))
			continue;
		if (read_own(n, path, &own, err) < 0)
			return -1;
		if (own.serial > out->serial)
			*out = own;
		if (own.active && strcmp(node_plane(n)->encryption_config, path) != 0)
			own.serial = 0;
		least = own.serial < least ? own.serial : least;
	}
	if (!out->serial && keys_use(r) == KEYS_OURS)
		return err_set(
			err, ERR_FAILED,
			"no control-plane node has %s; copy it to one from the latest .pki.tar",
			path);
	return least < out->serial;
}

/* The others get it when they join again. */
static int write_ring(struct run *r, const struct buf *text, struct err *err)
{
	auto_free char *path = keys_path(r);
	const struct remote_file file = { path, buf_str(text), text->len, 0600 };

	return remote_put(r->now->seed->remote, &file, 1, NULL, err);
}

static int check_servers(struct run *r, struct err *err)
{
	for (const struct kube_node *k = r->now->members.v;
	     k < r->now->members.v + r->now->members.n; k++) {
		const struct node *n = run_node(r, k->name);

		if (!k->control_plane && !(n && n->inv->control_plane))
			continue;
		if (!n)
			return err_set(err, ERR_CONFIG,
				       "each API server needs the keys, and the control-plane node "
				       "%s is not in %s; add it there",
				       k->name, r->inv->path);
		if (!is_server(n) || n->skipped)
			return err_set(err, n->remote ? ERR_UNHEALTHY : ERR_CONNECT,
				       "each API server needs the keys, and %s is %s, or remove it",
				       n->name,
				       n->remote ? "not working; repair it with 'hactl apply'" :
						   "unreachable; start it");
	}
	return 0;
}

static struct kube *open_etcd(struct run *r, struct err *err)
{
	struct node *n = cluster_choose_member(r, err);
	struct etcd_state state;

	if (!n)
		return NULL;
	if (run_plane(r)->external_etcd)
		return external_open(n, &state, err);
	return cluster_open_member(n, &state, err);
}

const struct keys_store keys_on_nodes = { find_server, option,        read_file, read_ring,
					  write_ring,  check_servers, open_etcd };
