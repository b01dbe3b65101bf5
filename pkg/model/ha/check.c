#include "ha/ha.h"

#include <stdio.h>
#include <string.h>

#include "ha/check.h"
#include "tmpl/tmpl.h"

/* Asked at the same time. Without this node and four others, etcd has no quorum among up to 9. */
enum { MAX_OTHERS = 4 };

bool ha_is_host(const char *s)
{
	return *s && *s != '-' && strlen(s) < 256 &&
	       !s[strspn(s, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.:-_")];
}

const char *ha_number(char text[12], int n)
{
	snprintf(text, 12, "%d", n);
	return text;
}

int ha_holder_timeout_ms(const struct ha_timing *t)
{
	return 4 * t->advert_ms;
}

static int check_input(const struct ha_vip *v, int port, struct err *err)
{
	for (size_t i = 0; i < v->npeers; i++)
		if (!ha_is_host(v->peers[i].address))
			return err_set(err, ERR_CONFIG,
				       "cannot check an API server on '%s': not a valid host",
				       v->peers[i].address);
	if (port < 1 || port > 65535)
		return err_set(err, ERR_CONFIG,
			       "cannot check an API server on port %d: not a valid port", port);
	return 0;
}

static void add_server(struct buf *out, const char *host, int port)
{
	buf_printf(out, strchr(host, ':') ? "[%s]:%d" : "%s:%d", host, port);
}

/* With HAProxy, a node is healthy as long as its HAProxy reaches a healthy API server on any
 * node. */
int ha_check_script(const struct ha_vip *v, size_t self, struct buf *out, struct err *err)
{
	int port = v->balancer_port ? v->balancer_port : v->api_port;
	auto_buf struct buf own = BUF_INIT, itself = BUF_INIT, others = BUF_INIT, entry = BUF_INIT,
			    notify = BUF_INIT;
	const struct tmpl_var program[] = { { "program", v->notify }, { NULL, NULL } };
	int earlier = 0;

	if (check_input(v, port, err) < 0 ||
	    (v->notify && tmpl_render("vip-notify.sh", program, &notify, err) < 0))
		return -1;
	add_server(&entry, v->address, port);
	add_server(&itself, v->peers[self].address, port);
	buf_puts(&own, v->balancer_port ? HA_HAPROXY_SOCKET : buf_str(&itself));
	for (size_t i = 1; i < v->npeers && i <= MAX_OTHERS; i++) {
		buf_puts(&others, i > 1 ? " '" : "'");
		add_server(&others, v->peers[(self + i) % v->npeers].address, port);
		buf_puts(&others, "'");
		earlier += self + i >= v->npeers;
	}
	const struct tmpl_var vars[] = {
		{ "what", v->balancer_port ? "HAProxy on this node" : "this node's API server" },
		{ "own", buf_str(&own) },
		{ "self", buf_str(&itself) },
		{ "others", buf_str(&others) },
		{ "vip", v->address },
		{ "entry", buf_str(&entry) },
		{ "earlier", NUMBER(earlier) },
		{ "api_port", NUMBER(v->api_port) },
		{ "etcd_port", NUMBER(v->etcd_port) },
		{ "node", v->peers[self].name },
		{ "paths", v->paths },
		{ "pods", tmpl_text("pods.sh") },
		{ "interface", v->interface },
		{ "arp", strchr(v->address, ':') && v->second ? v->second : v->address },
		{ "priority", NUMBER(ha_priority(v->npeers, self)) },
		{ "preempt", NUMBER(v->timing.preempt) },
		{ "advert_ms", NUMBER(v->timing.advert_ms) },
		{ "script", HA_CHECK_SCRIPT },
		{ "decide", tmpl_text("vip-decide.sh") },
		{ "ask", tmpl_text("vip-ask.sh") },
		{ "peers", tmpl_text("vip-peers.sh") },
		{ "watch", tmpl_text("vip-watch.sh") },
		{ "guard", tmpl_text("vip-guard.sh") },
		{ "handover", tmpl_text("vip-handover.sh") },
		{ "service", tmpl_text("vip-service.sh") },
		{ "notify", buf_str(&notify) },
		{ NULL, NULL },
	};

	return tmpl_render("check_apiserver.sh", vars, out, err);
}
