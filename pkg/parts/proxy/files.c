/* Writes the files of a node's proxy. */
#include <string.h>

#include "base/address.h"
#include "cluster/api.h"
#include "cluster/cluster.h"
#include "proxy/proxy.h"
#include "tmpl/tmpl.h"

#define CHECKS_PER_S 25 /* at one API server; docs/measurements.md has what a check costs it */

/* ---- the servers ---- */

static void add_server(struct proxy_servers *s, const char *name, const char *address)
{
	if (!address || !address_same(address, address) || strs_has(&s->addresses, address))
		return;
	strs_add(&s->names, name);
	strs_add(&s->addresses, address);
}

/* After a restore, the API may not list the node that serves it. Without an API, all count. */
static bool is_server(const struct node *n, enum proxy_choice choice)
{
	const struct cluster *c = n->run->now;

	if (!n->inv->control_plane || n->leaving)
		return false;
	if (choice == PROXY_JOINING && n->target && n->remote)
		return true;
	return !c->members.n || n == c->seed || cluster_member(n->run, n->name);
}

static const char *address_of(const struct node *n)
{
	const struct kube_node *k = cluster_member(n->run, n->name);

	return n->address ?: k ? k->internal_ip : n->inv->address;
}

void proxy_list_servers(const struct run *r, enum proxy_choice choice, struct proxy_servers *out)
{
	const struct strs *strangers = &r->now->strangers;

	*out = (struct proxy_servers){ .names = STRS_INIT };
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (is_server(n, choice))
			add_server(out, n->name, address_of(n));
	for (size_t i = 0; i < strangers->n; i++)
		add_server(out, strangers->v[i], strangers->v[i]);
}

void proxy_release_servers(struct proxy_servers *s)
{
	strs_release(&s->names);
	strs_release(&s->addresses);
}

size_t proxy_count_known(const struct proxy_servers *s, const char *list)
{
	size_t count = 0;

	for (size_t i = 0; i < s->addresses.n; i++) {
		auto_free char *word = buf_text(" %s ", s->addresses.v[i]);

		count += strstr(list, word) != NULL;
	}
	return count;
}

/* ---- the texts ---- */

#define RELAY_NET "127.198.18" /* for the checks, at the proxy's own port */

/* It doubles, so that most new nodes change no other proxy. */
int proxy_interval_s(const struct inventory *inv)
{
	size_t seconds = 1;

	while (inv->nnodes > seconds * CHECKS_PER_S)
		seconds *= 2;
	return (int)seconds;
}

/* If no server is ready, a control-plane node gets only its own. Another one would hang without a
 * quorum, and keep the kubelet from starting etcd. Workers try any. */
static void add_resorts(const struct node *n, const struct strs *names, struct buf *out)
{
	for (size_t i = 0; n->name && i < names->n; i++) {
		if (strcmp(names->v[i], n->name) != 0)
			continue;
		buf_printf(out,
			   "\tuse_backend refusal if !any_ready { nbsrv(alive_%zu) 0 "
			   "}\n\tuse-server %s if !any_ready\n",
			   i, n->name);
		return;
	}
	for (size_t i = 0; i < names->n; i++)
		buf_printf(out,
			   "\tuse-server %s if !any_ready { srv_is_up(api/%s) } "
			   "{ nbsrv(alive_%zu) 1 }\n",
			   names->v[i], names->v[i], i);
	for (size_t i = 0; i < names->n; i++)
		buf_printf(out, "\tuse-server %s if !any_ready { rand(%zu) eq 0 }\n", names->v[i],
			   names->n - i);
}

static void add_choice(size_t i, const char *name, struct buf *out)
{
	for (int is_alive = 1; is_alive >= 0; is_alive--)
		buf_printf(out,
			   "\ttcp-request session set-var(sess.%s) str(%s) "
			   "if { nbsrv(check_%zu) 1 } { nbsrv(alive_%zu) %d }\n",
			   is_alive ? "ready" : "dying", name, i, i, is_alive);
}

static int add_check(const struct run *r, size_t i, const char *name, const char *server,
		     int relay_port, struct buf *out, struct err *err)
{
	auto_free char *number = buf_text("%zu", i),
		       *relay = buf_text(RELAY_NET ".%zu:%d", i + 1, relay_port),
		       *interval = buf_text("%d", proxy_interval_s(r->inv));
	const struct tmpl_var vars[] = { { "number", number },
					 { "name", name },
					 { "server", server },
					 { "relay", relay },
					 { "interval", interval },
					 { "roles", tmpl_text("roles-check.cfg") },
					 { NULL, NULL } };

	return tmpl_render("proxy-check.conf", vars, out, err);
}

static int render_conf(const struct node *n, const struct proxy_servers *s, const char *endpoint,
		       struct buf *out, struct err *err)
{
	auto_buf struct buf counters = BUF_INIT, resorts = BUF_INIT, servers = BUF_INIT,
			    checks = BUF_INIT, choices = BUF_INIT;

	add_resorts(n, &s->names, &resorts);
	for (size_t i = 0; i < s->names.n; i++) {
		const char *name = s->names.v[i];
		auto_free char *server = buf_text("%s:%d", s->addresses.v[i],
						  run_plane(n->run)->api_port);

		buf_printf(&counters, "\tset-var proc.alone_%zu int(0)\n", i);
		buf_printf(&servers,
			   "\tserver %s %s track check_%zu/%s on-marked-down shutdown-sessions\n",
			   name, server, i, name);
		add_choice(i, name, &choices);
		if (add_check(n->run, i, name, server, address_port(endpoint), &checks, err) < 0)
			return -1;
	}
	const struct tmpl_var vars[] = { { "endpoint", endpoint },
					 { "counters", buf_str(&counters) },
					 { "resorts", buf_str(&resorts) },
					 { "servers", buf_str(&servers) },
					 { "checks", buf_str(&checks) },
					 { "choices", buf_str(&choices) },
					 { NULL, NULL } };

	return tmpl_render("proxy.conf", vars, out, err);
}

int proxy_render(const struct node *n, const struct proxy_servers *s, struct proxy_files *out,
		 struct err *err)
{
	const char *endpoint = run_has_proxies(n->run) ? inventory_inside(n->run->inv).text :
							 n->facts.proxy.endpoint;
	auto_free char *host = address_of_url(endpoint);
	/* either keeps the kernel from choosing it as the source of other connections */
	const char *scope = strchr(host, ':') ? "nodad preferred_lft 0" : "scope host";
	const struct tmpl_var vars[] = { { "host", host }, { "scope", scope }, { NULL, NULL } };

	if (render_conf(n, s, endpoint, &out->conf, err) < 0 ||
	    tmpl_render("proxy.service", vars, &out->unit, err) < 0)
		return -1;
	unit_put(&out->script, "host", host);
	unit_put(&out->script, "conf", buf_str(&out->conf));
	unit_put(&out->script, "unit", buf_str(&out->unit));
	buf_puts(&out->script, tmpl_text("proxy-apply.sh"));
	return 0;
}

void proxy_release_files(struct proxy_files *f)
{
	buf_release(&f->conf);
	buf_release(&f->unit);
	buf_release(&f->script);
}
