#include "round/outage.h"

#define OBJECT "/api/v1/namespaces/default/services/kubernetes" /* /livez fails if etcd is slow */
#define EVERY_MS 200
#define SLOW_MS 1000
#define LIMIT_MS 10000
#define SILENT_MS 500 /* for less, this machine may have been too busy */

/* Watches the endpoint and, to know whether it could have answered, every API server. */
struct probe *round_watch_api(struct run *r)
{
	struct probe_target targets[PROBE_TARGETS_MAX];
	auto_err struct err ignored = ERR_INIT;
	const char *host;
	size_t n = 1;
	int port;

	if (!inventory_has_outside(r->inv))
		return NULL;
	kube_server(r->now->api, &host, &port);
	if (run_has_proxies(r)) {
		host = r->inv->endpoint_host;
		port = r->inv->endpoint_port;
	}
	targets[0] = (struct probe_target){
		.host = run_has_vip(r) ? r->inv->vip.address : host,
		.port = port,
		.path = OBJECT,
		.every_ms = EVERY_MS,
	};
	kube_identity(r->now->api, &targets[0].cert, &targets[0].key);
	for (size_t i = 0; i < r->n && n < PROBE_TARGETS_MAX; i++)
		if (r->nodes[i].inv->control_plane && r->nodes[i].address)
			targets[n++] = (struct probe_target){
				.host = r->nodes[i].address,
				.port = node_plane(&r->nodes[i])->api_port,
				.path = "/livez?exclude=etcd",
				.every_ms = 2 * EVERY_MS,
			};
	return probe_open(&(struct probe_options){ .targets = targets,
						   .n = n,
						   .name = host,
						   .ca = kube_ca(r->now->api),
						   .limit_ms = LIMIT_MS,
						   .is_gentle = true },
			  &ignored);
}

static void tell(struct run *r, int gone_ms, bool only_here, int slow_ms)
{
	auto_free char *slow = buf_text(", %s took over 1 s to answer for %d ms",
					gone_ms ? "and" : "but", slow_ms);

	r->api_gone_ms = (r->api_gone_ms < 0 ? 0 : r->api_gone_ms) + gone_ms;
	r->api_slow_ms += slow_ms;
	if (gone_ms)
		run_note(&r->all, "the API was unreachable%s for %d ms in all%s",
			 only_here ? " from this machine" : "", gone_ms, slow_ms ? slow : "");
	else if (r->changed && (slow_ms || !r->told_outage))
		run_note(&r->all, "the API was always reachable%s", slow_ms ? slow : "");
	r->told_outage |= r->changed;
}

void round_tell_outage(struct run *r, struct probe *p, int64_t since_ms)
{
	auto_probe_log struct probe_log log = { 0 };
	auto_probe_gaps struct probe_gaps gone = { 0 }, silent = { 0 };
	const struct probe_gaps *outages;
	int64_t end_ms = clock_ms();
	struct probe_counts counts;

	if (p)
		probe_read(p, since_ms, &log);
	probe_close(p);
	counts = probe_count(&log, 0, since_ms, end_ms);
	if (counts.requests == counts.failed) { /* which says nothing about other clients */
		if (r->changed && inventory_has_outside(r->inv))
			run_note(&r->all, "this machine does not reach the endpoint, so outages "
					  "were not measured");
		return;
	}
	probe_outages(&log, since_ms, end_ms, PROBE_GONE, &gone);
	probe_outages(&log, since_ms, end_ms, PROBE_SILENT, &silent);
	outages = silent.longest_ms < SILENT_MS ? &gone : &silent;
	tell(r, (int)outages->sum_ms, outages->sum_ms >= gone.sum_ms + SILENT_MS,
	     (int)probe_slow_time(&log, SLOW_MS, outages));
}
