/*
 * Answers requests to the simulated API and etcd in the process, because TLS would take most of a test's time. It checks no
 * certificate, and no probe measures outages. A test sets sim.uses_tls and sim.has_probe for these; HANDSHAKES=1 gives TLS to all tests.
 *
 * The linker sends the program's calls here: see SIMULATED in the Makefile.
 */
#include "kube/etcd.h"
#include "kube/parts.h"
#include "probe/probe.h"
#include "sim.h"

#define HANG_MS (5 * 60000L)

typeof(etcd_open) __real_etcd_open, __wrap_etcd_open;
typeof(kube_request) __real_kube_request, __wrap_kube_request;
typeof(kube_served) __real_kube_served, __wrap_kube_served;
typeof(probe_open) __real_probe_open, __wrap_probe_open;
typeof(curl_easy_setopt) __real_curl_easy_setopt, __wrap_curl_easy_setopt;

static bool shortcut_is_open(void)
{
	return sim_running && !sim_running->uses_tls;
}

struct kube *__wrap_etcd_open(const char *host, int port, const struct buf *ca, const struct buf *cert,
			      const struct buf *key, const struct kube_dial *dial, struct err *err)
{
	struct kube_config config;

	if (!dial->dial || !shortcut_is_open())
		return __real_etcd_open(host, port, ca, cert, key, dial, err);
	kube_config_at("etcd's client certificate", host, port, &config); /* without checking it */
	buf_puts(&config.ca, buf_str(ca));
	buf_puts(&config.cert, buf_str(cert));
	buf_puts(&config.key, buf_str(key));
	struct kube *k = kube_open_config(&config, dial);

	kube_tunnel_only(k);
	return k;
}

/* Returns NULL if the real client must find out that nothing listens there. */
static const struct server *shortcut_find(const struct kube *k)
{
	const char *host = k->to_host ?: k->config.host;
	int port = k->to_host ? k->to_port : k->config.port;

	if (!shortcut_is_open())
		return NULL;
	if (port == sim_running->api.port)
		return &sim_running->api;
	const struct sim_remote *r = k->tunnel_only ? (struct sim_remote *)((const struct node *)k->dial.ctx)->remote : NULL;

	if (!r || port != sim_layout.etcd_port)
		return NULL;
	bool is_machine = !strncmp(host, "127.0.1.2", 9); /* a node asks it while a move is undone */
	const struct sim_remote to = { .node = is_machine ? &sim_running->machines[host[9] - '1'] : r->node, .lost = r->lost };

	return (is_machine || !strcmp(host, "127.0.0.1")) && sim_etcd_listens(&to) ? &to.node->gateway : NULL;
}

static bool shortcut_is_off(const struct kube *k, const struct server *s)
{
	return s->off && !strcmp(s->off, k->to_host ?: k->config.host);
}

static int shortcut_send(struct kube *k, const struct server *s, const struct kube_request *q, struct kube_answer *a,
				struct err *err)
{
	a->may_return = k->answered;
	if (shortcut_is_off(k, s))
		return err_set(err, ERR_CONNECT, "%s: the server has closed the connection", k->where);
	int troubled = trouble_request(k, q, a, err);

	if (troubled)
		return troubled;
	buf_clear(&a->body);
	a->status = sim_ask(s->respond, s->ctx, q, &a->body);
	if (!a->status)
		return err_set(err, ERR_CONNECT, "%s: the server has closed the connection", k->where);
	k->answered = true;
	a->may_return = false;
	trouble_answer(q, a);
	return 0;
}

/* A snapshot comes in pieces and with trailers, so it needs the real client. */
int __wrap_kube_request(struct kube *k, const struct kube_request *q, struct kube_answer *a, struct err *err)
{
	const struct server *s = q->take ? NULL : shortcut_find(k);
	int rc;

	clock_spend(SIM_REQUEST_MS);
	if (!s)
		return __real_kube_request(k, q, a, err);
	pthread_mutex_lock(&k->lock);
	rc = shortcut_send(k, s, q, a, err);
	pthread_mutex_unlock(&k->lock);
	return rc < 0 ? -1 : 0;
}

int __wrap_kube_served(struct kube *k, int timeout_ms, int64_t *expires, struct err *err)
{
	const struct server *s = shortcut_find(k);

	if (s && !shortcut_is_off(k, s) && !k->served.len)
		buf_puts(&k->served, s == &sim_running->api ? sim_running->api_cert.cert_pem : sim_running->etcd_server.cert_pem);
	return __real_kube_served(k, timeout_ms, expires, err);
}

/* A run on the virtual clock could end before the probe's first answer. */
struct probe *__wrap_probe_open(const struct probe_options *o, struct err *err)
{
	struct probe *p = sim_running && sim_running->has_probe ? __real_probe_open(o, err) : NULL;
	auto_probe_log struct probe_log log = { 0 };

	while (p && !log.n) {
		usleep(1000);
		probe_read(p, 0, &log);
	}
	if (p)
		sim_running->probes += log.v->result == PROBE_OK;
	return p;
}

/* libcurl measures its limits in real time, which a busy machine could exceed. */
CURLcode __wrap_curl_easy_setopt(CURL *curl, CURLoption option, ...)
{
	bool is_limit = option == CURLOPT_TIMEOUT_MS || option == CURLOPT_CONNECTTIMEOUT_MS;
	CURLcode code;
	va_list args;

	va_start(args, option);
	if (option < CURLOPTTYPE_OBJECTPOINT)
		code = __real_curl_easy_setopt(curl, option, is_limit ? HANG_MS : va_arg(args, long));
	else if (option >= CURLOPTTYPE_OFF_T && option < CURLOPTTYPE_BLOB)
		code = __real_curl_easy_setopt(curl, option, va_arg(args, curl_off_t));
	else
		code = __real_curl_easy_setopt(curl, option, va_arg(args, void *));
	va_end(args);
	return code;
}
