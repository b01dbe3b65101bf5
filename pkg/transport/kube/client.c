#include "base/address.h"
#include "base/clock.h"
#include "http/compat.h"
#include "kube/client.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "kube/parts.h"
#include "pki/pki.h"

#define ANSWER_MAX (32 * 1024 * 1024)
#define CONNECT_MS 5000
#define TOTAL_MS 15000

int kube_init(struct err *err)
{
	signal(SIGPIPE, SIG_IGN); /* OpenSSL's writes raise it despite CURLOPT_NOSIGNAL */
	if (curl_global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK)
		return err_set(err, ERR_FAILED, "cannot initialize libcurl");
	return 0;
}

static const char *target_host(const struct kube *k)
{
	return k->to_host ? k->to_host : k->config.host;
}

static int target_port(const struct kube *k)
{
	return k->to_host ? k->to_port : k->config.port;
}

/* Returns the server that takes the place of the target, or NULL. */
static const char *stand_in(const struct kube *k)
{
	return k->behind.n && !k->to_host ? k->behind.v[k->turn % k->behind.n] : NULL;
}

char *kube_name_server(const struct kube *k)
{
	return stand_in(k) ? strs_copy(stand_in(k)) :
			     buf_text(strchr(target_host(k), ':') ? "[%s]:%d" : "%s:%d",
				      target_host(k), target_port(k));
}

static void name_target(struct kube *k)
{
	struct buf b = BUF_INIT;

	buf_puts(&b, k->config.base);
	if (k->to_host || strcmp(k->config.host, k->config.verify_name))
		buf_printf(&b, " (at %s port %d)", target_host(k), target_port(k));
	free(k->where);
	k->where = buf_detach(&b);
}

struct kube *kube_open_config(struct kube_config *config, const struct kube_dial *dial)
{
	struct kube *k = MUST(calloc(1, sizeof(*k)));

	k->config = *config;
	*config = (struct kube_config){ 0 };
	if (dial)
		k->dial = *dial;
	if (k->dial.behind)
		k->dial.behind(k->dial.ctx, k->config.host, &k->behind);
	pthread_mutex_init(&k->lock, NULL);
	k->ca_fd = -1;
	k->curl = MUST(curl_easy_init());
	k->trust = buf_text("the CA in '%s'", k->config.name);
	name_target(k);
	return k;
}

struct kube *kube_open(const char *name, const char *text, size_t len, const struct kube_dial *dial,
		       struct err *err)
{
	struct kube_config config;

	if (kube_config_read(name, text, len, &config, err) < 0)
		return NULL;
	return kube_open_config(&config, dial);
}

struct kube *kube_open_at(const struct kube *k, const char *host, int port)
{
	struct kube_config config;
	struct kube *own;

	kube_config_copy(&k->config, &config);
	own = kube_open_config(&config, NULL);
	own->dial = k->dial;
	strs_add_all(&own->behind, &k->behind);
	kube_set_patience(own, k->patience_ms, k->stop);
	own->deadline_ms = k->deadline_ms;
	kube_connect_to(own, host, port);
	return own;
}

struct kube *kube_open_anonymous(const char *host, int port)
{
	struct kube_config config;
	struct kube *k;

	kube_config_at("", host, port, &config);
	k = kube_open_config(&config, NULL);
	k->anonymous = true;
	return k;
}

struct kube *kube_open_unchecked(const char *host, int port, const struct buf *cert,
				 const struct buf *key, const struct kube_dial *dial)
{
	struct kube *k = kube_open_anonymous(host, port);

	buf_puts(&k->config.cert, buf_str(cert));
	buf_puts(&k->config.key, buf_str(key));
	k->dial = *dial;
	return k;
}

void kube_close(struct kube *k)
{
	if (!k)
		return;
	pthread_mutex_destroy(&k->lock);
	curl_easy_cleanup(k->curl);
	kube_config_release(&k->config);
	free(k->to_host);
	buf_release(&k->served);
	strs_release(&k->headers);
	strs_release(&k->behind);
	if (k->ca_fd >= 0)
		close(k->ca_fd);
	free(k->trust);
	free(k->where);
	free(k);
}

void kube_server(const struct kube *k, const char **host, int *port)
{
	*host = k->config.host;
	*port = k->config.port;
}

void kube_write_config(const struct kube *k, const char *name, struct buf *out)
{
	kube_config_write(&k->config, name, out);
}

const struct buf *kube_ca(const struct kube *k)
{
	return &k->config.ca;
}

void kube_identity(const struct kube *k, const struct buf **cert, const struct buf **key)
{
	*cert = &k->config.cert;
	*key = &k->config.key;
}

void kube_connect_to(struct kube *k, const char *host, int port)
{
	free(k->to_host);
	k->to_host = host ? strs_copy(host) : NULL;
	k->to_port = port;
	buf_clear(&k->served);
	k->tunnel = k->tunnel_only;
	name_target(k);
}

bool kube_is_tunnelled(const struct kube *k)
{
	return k->tunnel;
}

void kube_tunnel_only(struct kube *k)
{
	k->tunnel = k->tunnel_only = k->dial.dial != NULL;
}

/*
 * Makes libcurl use a socket that is already connected. CURL_SOCKOPT_ALREADY_CONNECTED is meant for
 * this, but libcurl 7.88 (Debian 12) connects the socket anyway (curl issue 10626). So libcurl gets
 * a datagram socket, on which connecting does nothing, and the dialled socket replaces it before
 * the TLS handshake.
 */
static curl_socket_t open_placeholder(void *arg, curlsocktype, struct curl_sockaddr *)
{
	struct kube *k = arg;

	k->placeholder = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	return k->placeholder;
}

static CURLcode enter_tunnel(CURL *, void *, void *arg)
{
	struct kube *k = arg;
	int flags = fcntl(k->dialled, F_GETFL);

	if (flags < 0 || fcntl(k->dialled, F_SETFL, flags | O_NONBLOCK) < 0 ||
	    dup3(k->dialled, k->placeholder, O_CLOEXEC) < 0)
		return CURLE_COULDNT_CONNECT;
	return CURLE_OK;
}

static void set_blob(CURL *c, CURLoption option, const struct buf *b)
{
	struct curl_blob blob = { b->data, b->len, CURL_BLOB_NOCOPY };

	curl_easy_setopt(c, option, &blob);
}

static void set_trust(struct kube *k)
{
	curl_easy_setopt(k->curl, CURLOPT_PROXY, "");
	curl_easy_setopt(k->curl, CURLOPT_CERTINFO, 1L);
	if (!k->peeks && k->config.cert.len) {
		set_blob(k->curl, CURLOPT_SSLCERT_BLOB, &k->config.cert);
		set_blob(k->curl, CURLOPT_SSLKEY_BLOB, &k->config.key);
	}
	if (k->peeks || k->anonymous) {
		curl_easy_setopt(k->curl, CURLOPT_SSL_VERIFYPEER, 0L);
		curl_easy_setopt(k->curl, CURLOPT_SSL_VERIFYHOST, 0L);
		curl_easy_setopt(k->curl, CURLOPT_FRESH_CONNECT, 1L);
		curl_easy_setopt(k->curl, CURLOPT_FORBID_REUSE, 1L);
		/* a resumed session shows the certificate of its first handshake */
		curl_easy_setopt(k->curl, CURLOPT_SSL_SESSIONID_CACHE, 0L);
		return;
	}
	http_trust_only(k->curl, &k->config.ca, &k->ca_fd);
}

/* CONNECT_TO keeps the URL's name for the certificate check and never reuses a connection to
 * another target; RESOLVE does. Through a tunnel, libcurl gets a numeric address, because looking
 * up the name on this machine could fail. */
static struct curl_slist *set_target(struct kube *k)
{
	const char *host = k->tunnel ? "127.0.0.1" : target_host(k);
	auto_free char *to = stand_in(k) && !k->tunnel ?
				     buf_text("::%s", stand_in(k)) :
				     buf_text(strchr(host, ':') ? "::[%s]:%d" : "::%s:%d", host,
					      target_port(k));
	struct curl_slist *list = MUST(curl_slist_append(NULL, to));

	curl_easy_setopt(k->curl, CURLOPT_CONNECT_TO, list);
	if (!k->tunnel)
		return list;
	curl_easy_setopt(k->curl, CURLOPT_OPENSOCKETFUNCTION, open_placeholder);
	curl_easy_setopt(k->curl, CURLOPT_OPENSOCKETDATA, k);
	curl_easy_setopt(k->curl, CURLOPT_SSL_CTX_FUNCTION, enter_tunnel);
	curl_easy_setopt(k->curl, CURLOPT_SSL_CTX_DATA, k);
	/* While the tunnel is open, the machine it goes through can run nothing else. */
	curl_easy_setopt(k->curl, CURLOPT_FRESH_CONNECT, 1L);
	curl_easy_setopt(k->curl, CURLOPT_FORBID_REUSE, 1L);
	return list;
}

static struct curl_slist *set_request(CURL *c, const struct kube_request *q)
{
	struct curl_slist *list;
	auto_free char *type = buf_text("Content-Type: %s", q->type ? q->type : "application/json");
	auto_free char *metadata =
		buf_text("Accept: application/json;as=PartialObjectMetadata%s;g=meta.k8s.io;v=v1",
			 q->lists ? "List" : "");

	list = curl_slist_append(NULL,
				 q->metadata_only ? metadata : "Accept: application/json, */*");
	if (!list || !curl_slist_append(list, "Expect:"))
		abort();
	if (q->type && !strcmp(q->type, KUBE_GRPC)) {
		if (!curl_slist_append(list, "TE: trailers"))
			abort();
		curl_easy_setopt(c, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_2TLS);
	}
	if (q->upgrades && (!curl_slist_append(list, "Connection: Upgrade") ||
			    !curl_slist_append(list, "Upgrade: none")))
		abort();
	if (q->body) {
		if (!curl_slist_append(list, type))
			abort();
		curl_easy_setopt(c, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)q->len);
		curl_easy_setopt(c, CURLOPT_POSTFIELDS, q->body);
	}
	curl_easy_setopt(c, CURLOPT_CUSTOMREQUEST, q->method);
	curl_easy_setopt(c, CURLOPT_HTTPHEADER, list);
	return list;
}

static void note_served(struct kube *k)
{
	struct curl_certinfo *info = NULL;

	curl_easy_getinfo(k->curl, CURLINFO_CERTINFO, &info);
	for (struct curl_slist *l = info && info->num_of_certs ? info->certinfo[0] : NULL; l;
	     l = l->next)
		if (!strncmp(l->data, "Cert:", 5)) {
			buf_clear(&k->served);
			buf_puts(&k->served, l->data + 5);
		}
}

static CURLcode transfer(struct kube *k, const struct kube_request *q, int timeout_ms,
			 struct transfer *t)
{
	auto_free char *url = NULL;
	struct curl_slist *to, *headers;
	int connect_ms = timeout_ms < CONNECT_MS ? timeout_ms : CONNECT_MS;
	CURLcode code;

	if (k->dial.dial && !k->tunnel && connect_ms > timeout_ms / 2)
		connect_ms = timeout_ms / 2; /* leave the rest for the tunnel */
	url = buf_text("%s%s", k->config.base, q->path);
	transfer_setup(k->curl, t, url);
	set_trust(k);
	to = set_target(k);
	headers = set_request(k->curl, q);
	curl_easy_setopt(k->curl, CURLOPT_CONNECTTIMEOUT_MS, (long)connect_ms);
	t->take = q->take;
	t->ctx = q->ctx;
	if (q->take)
		transfer_watch(t, timeout_ms, k->stop);
	else
		curl_easy_setopt(k->curl, CURLOPT_TIMEOUT_MS, (long)timeout_ms);
	code = curl_easy_perform(k->curl);
	if (t->silent)
		code = CURLE_OPERATION_TIMEDOUT;
	note_served(k);
	curl_slist_free_all(to);
	curl_slist_free_all(headers);
	return code;
}

static int finish(struct kube *k, CURLcode code, struct transfer *t, struct kube_answer *a,
		  struct err *err)
{
	const struct transfer_words words = {
		.where = k->where,
		.trust = k->trust,
		.name = k->config.verify_name,
		.login = k->config.name,
	};
	long status = 0;

	a->may_return = k->answered && transfer_lost(t, code);
	if (code != CURLE_OK)
		return transfer_failed(k->curl, t, code, &words, err);
	k->answered = true;
	transfer_headers(t, &k->headers);
	curl_easy_getinfo(k->curl, CURLINFO_RESPONSE_CODE, &status);
	a->status = (int)status;
	buf_wipe(&a->body);
	a->body = t->body;
	t->body = (struct buf)BUF_INIT;
	return 0;
}

/* Returns true if nothing was sent and another route may work. */
static bool unreachable_from_here(CURL *c, CURLcode code)
{
	curl_off_t connected = 0;

	if (code == CURLE_COULDNT_CONNECT || code == CURLE_COULDNT_RESOLVE_HOST)
		return true;
	curl_easy_getinfo(c, CURLINFO_CONNECT_TIME_T, &connected);
	return code == CURLE_OPERATION_TIMEDOUT && !connected;
}

static int dial_target(struct kube *k, struct err *err)
{
	if (!stand_in(k))
		return k->dial.dial(k->dial.ctx, target_host(k), target_port(k), &k->dialled, err);
	for (size_t tried = 0; tried < k->behind.n; tried++, k->turn++) {
		auto_free char *host = address_of_url(stand_in(k));

		err_clear(err);
		if (k->dial.dial(k->dial.ctx, host, address_port(stand_in(k)), &k->dialled, err) ==
		    0)
			return 0;
	}
	return -1;
}

int kube_dial_server(struct kube *k, struct err *err)
{
	pthread_mutex_lock(&k->lock);
	int fd = dial_target(k, err) < 0 ? -1 : k->dialled;

	pthread_mutex_unlock(&k->lock);
	return fd;
}

static int dial_and_send(struct kube *k, const struct kube_request *q, int timeout_ms,
			 struct kube_answer *a, struct err *err)
{
	auto_transfer struct transfer t = { .max = ANSWER_MAX };
	CURLcode code;

	if (dial_target(k, err) < 0) {
		err->kind = ERR_CONNECT;
		a->may_return = k->answered;
		k->tunnel = k->tunnel_only; /* that machine may be gone for good */
		return err_wrap(err, "%s: cannot connect through the SSH tunnel", k->where);
	}
	k->tunnel = true;
	code = transfer(k, q, timeout_ms, &t);
	close(k->dialled);
	return finish(k, code, &t, a, err);
}

static int through_tunnel(struct kube *k, const struct kube_request *q, int timeout_ms,
			  struct kube_answer *a, struct err *err)
{
	int rc;

	if (!k->dial.in_use)
		return dial_and_send(k, q, timeout_ms, a, err);
	pthread_rwlock_rdlock(k->dial.in_use);
	rc = dial_and_send(k, q, timeout_ms, a, err);
	pthread_rwlock_unlock(k->dial.in_use);
	return rc;
}

static int send_request(struct kube *k, const struct kube_request *q, struct kube_answer *a,
			struct err *err)
{
	int timeout_ms = kube_limit(k, q->timeout_ms ? q->timeout_ms : TOTAL_MS);
	int64_t deadline = clock_ms() + timeout_ms;
	auto_transfer struct transfer t = { .max = ANSWER_MAX };
	auto_err struct err direct = ERR_INIT;
	CURLcode code;

	if (k->tunnel)
		return through_tunnel(k, q, timeout_ms, a, err);
	code = transfer(k, q, timeout_ms, &t);
	for (size_t tried = 1;
	     stand_in(k) && tried < k->behind.n && unreachable_from_here(k->curl, code) &&
	     deadline - clock_ms() > timeout_ms / 3;
	     tried++) {
		k->turn++;
		code = transfer(k, q, clock_timeout(deadline, timeout_ms), &t);
	}
	if (!k->dial.dial || !unreachable_from_here(k->curl, code))
		return finish(k, code, &t, a, err);
	(void)!finish(k, code, &t, a, &direct);
	timeout_ms = (int)(deadline - clock_ms());
	if (through_tunnel(k, q, timeout_ms > 1000 ? timeout_ms : 1000, a, err) == 0)
		return 0;
	return k->tunnel ? -1 : err_wrap(err, "%s; and", direct.msg);
}

int kube_request(struct kube *k, const struct kube_request *q, struct kube_answer *a,
		 struct err *err)
{
	int rc;

	pthread_mutex_lock(&k->lock);
	rc = send_request(k, q, a, err);
	k->turn += rc < 0 || a->status >= 500;
	pthread_mutex_unlock(&k->lock);
	return rc;
}

const char *kube_header(const struct kube *k, const char *name)
{
	return transfer_header(&k->headers, name);
}

int kube_served(struct kube *k, int timeout_ms, int64_t *expires, struct err *err)
{
	const struct kube_request q = {
		.method = "GET",
		.path = "/livez",
		.timeout_ms = timeout_ms,
	};
	auto_answer struct kube_answer a = { 0 };
	auto_err struct err why = ERR_INIT;
	bool answered = k->answered;

	k->peeks = true;
	if (!k->served.len)
		(void)!kube_request(k, &q, &a, &why); /* any answer will do */
	k->peeks = false;
	k->answered = answered;
	if (k->served.len)
		return pki_expiry(k->where, k->served.data, k->served.len, expires, err);
	return err_set(err, ERR_CONNECT, "%s",
		       why.msg ? why.msg : "the server presents no certificate");
}
