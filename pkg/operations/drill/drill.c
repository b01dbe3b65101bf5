#include "drill/drill.h"

#include "drill/client.h"
#include "drill/state.h"
#include "drill/watch.h"
#include "run/connect.h"

/* Is read from etcd each time. /livez repeats its last answer while etcd hangs. */
#define OBJECT "/api/v1/namespaces/default/services/kubernetes"
/* The nodes' own API servers are asked half as often as the endpoint. */
#define OWN_SHARE 2

static int open_probe(struct drill *d, struct err *err)
{
	const struct inventory *inv = d->run->inv;
	const char *host;
	int port;

	kube_server(d->run->now->api, &host, &port);
	struct probe_target targets[PROBE_TARGETS_MAX] = {
		{ .host = drill_endpoint_host(d->run),
		  .port = inv->endpoint_port,
		  .path = OBJECT,
		  .every_ms = d->opt.every_ms },
	};
	kube_identity(d->run->now->api, &targets[0].cert, &targets[0].key);
	for (size_t i = 0; i < d->n; i++)
		targets[i + 1] = (struct probe_target){
			.host = d->nodes[i]->address,
			.port = run_plane(d->run)->api_port,
			.path = "/livez?exclude=etcd",
			.every_ms = d->opt.every_ms * OWN_SHARE,
		};
	d->probe = probe_open(&(struct probe_options){ .targets = targets + drill_first_target(d),
						       .n = d->n + 1 - drill_first_target(d),
						       .name = host,
						       .ca = kube_ca(d->run->now->api),
						       .limit_ms = DRILL_LIMIT_MS },
			      err);
	return d->probe ? 0 : -1;
}

/* Takes all control-plane nodes, even unreachable ones, because the quorum counts them all. */
static int take_nodes(struct drill *d, struct err *err)
{
	for (size_t i = 0; i < d->run->n; i++) {
		struct node *n = &d->run->nodes[i];

		if (!n->inv->control_plane)
			continue;
		if (d->n == PROBE_TARGETS_MAX - 1)
			return err_set(err, ERR_CONFIG,
				       "drill supports at most %d control-plane nodes",
				       PROBE_TARGETS_MAX - 1);
		if (!n->address && node_resolve(n, err) < 0)
			return -1;
		d->nodes[d->n++] = n;
	}
	for (size_t i = 0; i < d->run->netcd; i++)
		d->nodes[d->n + i] = &d->run->nodes[d->run->n + i];
	return 0;
}

static int take_victim(struct drill *d, struct err *err)
{
	struct node *n = run_machine(d->run, d->opt.node);

	if (!n)
		return err_set(err, ERR_USAGE, "'%s' takes no part in this run", d->opt.node);
	while (d->victim < (int)d->n && d->nodes[d->victim] != n)
		d->victim++;
	d->nodes[d->victim] = n;
	return 0;
}

int drill_open_client(void *drill, struct err *err)
{
	struct drill *d = drill;

	drill_client_close(d->client);
	d->client = drill_client_open(d->run,
				      inventory_has_outside(d->run->inv) ? NULL : drill_survivor(d),
				      err);
	return d->client ? 0 : -1;
}

struct drill *drill_open(struct run *run, const struct drill_options *o, struct err *err)
{
	struct drill *d = MUST(calloc(1, sizeof(*d)));

	*d = (struct drill){ .run = run, .opt = *o, .open_ms = clock_ms() };
	if (take_nodes(d, err) == 0 && (!o->node || take_victim(d, err) == 0) &&
	    open_probe(d, err) == 0 &&
	    (!inventory_has_outside(run->inv) ||
	     run_live_with(run, drill_open_client, d, err) == 0)) {
		d->watch = drill_watch_open(run, d->nodes, run_has_vip(run) ? d->n : 0);
		return d;
	}
	drill_close(d);
	return NULL;
}

void drill_close(struct drill *d)
{
	if (!d)
		return;
	drill_client_close(d->client);
	drill_watch_close(d->watch);
	probe_close(d->probe);
	free(d);
}

size_t drill_nodes(const struct drill *d)
{
	return d->n;
}

const char *drill_node_name(const struct drill *d, int node)
{
	return d->nodes[node]->name;
}

void drill_read(struct drill *d, int64_t from_ms, struct probe_log *out)
{
	probe_read(d->probe, from_ms, out);
	for (size_t i = 0; i < out->n; i++)
		out->v[i].target += drill_first_target(d);
}

struct drill_holdings drill_holdings(struct drill *d)
{
	return drill_watch_read(d->watch);
}
