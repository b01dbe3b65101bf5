#include "kube/transfer.h"

#include <jansson.h>
#include <string.h>

#include "base/clock.h"
#include "http/compat.h"

#define HEADERS_MAX (256 * 1024)

static size_t on_body(char *data, size_t size, size_t n, void *arg)
{
	struct transfer *t = arg;
	long status = 0;

	curl_easy_getinfo(t->curl, CURLINFO_RESPONSE_CODE, &status);
	if (t->take && status == 200)
		return t->take(t->ctx, data, size * n, &t->why) < 0 ? 0 : size * n;
	if (size * n > t->max - t->body.len) {
		t->too_big = true;
		return 0;
	}
	buf_add(&t->body, data, size * n);
	return size * n;
}

static size_t on_header(char *data, size_t size, size_t n, void *arg)
{
	struct transfer *t = arg;

	buf_add(&t->headers, data, size * n);
	t->too_big = t->headers.len > HEADERS_MAX;
	return t->too_big ? 0 : size * n;
}

void transfer_setup(CURL *c, struct transfer *t, const char *url)
{
	curl_easy_reset(c);
	curl_easy_setopt(c, CURLOPT_URL, url);
	http_allow_protocols(c, false);
	curl_easy_setopt(c, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
	curl_easy_setopt(c, CURLOPT_SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2);
	curl_easy_setopt(c, CURLOPT_NOSIGNAL, 1L);
	curl_easy_setopt(c, CURLOPT_ERRORBUFFER, t->text);
	curl_easy_setopt(c, CURLOPT_WRITEFUNCTION, on_body);
	curl_easy_setopt(c, CURLOPT_WRITEDATA, t);
	curl_easy_setopt(c, CURLOPT_HEADERFUNCTION, on_header);
	curl_easy_setopt(c, CURLOPT_HEADERDATA, t);
	curl_easy_setopt(c, CURLOPT_USERAGENT, "hactl/" HACTL_VERSION);
	t->text[0] = '\0';
	t->curl = c;
}

static int on_progress(void *arg, curl_off_t, curl_off_t got, curl_off_t, curl_off_t)
{
	struct transfer *t = arg;

	if (got != t->got)
		t->got_ms = clock_ms();
	t->got = got;
	t->silent = clock_ms() - t->got_ms > t->silence_ms;
	return t->silent || (t->stop && *t->stop);
}

/* CURLOPT_LOW_SPEED_TIME would need 5 s to notice. */
void transfer_watch(struct transfer *t, int silence_ms, const _Atomic int *stop)
{
	t->silence_ms = silence_ms;
	t->stop = stop;
	t->got_ms = clock_ms();
	curl_easy_setopt(t->curl, CURLOPT_XFERINFOFUNCTION, on_progress);
	curl_easy_setopt(t->curl, CURLOPT_XFERINFODATA, t);
	curl_easy_setopt(t->curl, CURLOPT_NOPROGRESS, 0L);
}

void transfer_release(struct transfer *t)
{
	err_clear(&t->why);
	buf_wipe(&t->body);
	buf_release(&t->headers);
}

void transfer_headers(struct transfer *t, struct strs *lines)
{
	strs_release(lines);
	for (char *rest = t->headers.data, *line; (line = strsep(&rest, "\r\n"));)
		if (*line)
			strs_add(lines, line);
}

const char *transfer_header(const struct strs *lines, const char *name)
{
	size_t len = strlen(name);

	for (size_t i = 0; i < lines->n; i++)
		if (!strncasecmp(lines->v[i], name, len) && lines->v[i][len] == ':')
			return lines->v[i] + len + 1 + strspn(lines->v[i] + len + 1, " \t");
	return "";
}

void transfer_quote(struct buf *out, const char *text, size_t max)
{
	size_t len = strnlen(text, max);

	for (size_t i = 0; i < len; i++)
		buf_add(out, (unsigned char)text[i] < 0x20 || text[i] == 0x7f ? " " : text + i, 1);
	if (text[len])
		buf_puts(out, "...");
}

/* Results of certificate checks, from OpenSSL's x509_vfy.h. */
enum {
	V_OK = 0,
	V_UNSPECIFIED = 1, /* libcurl's initial value: it stopped before it read the result */
	V_UNABLE_TO_GET_ISSUER = 2,
	V_SIGNATURE_FAILURE = 7,
	V_NOT_YET_VALID = 9,
	V_HAS_EXPIRED = 10,
	V_SELF_SIGNED = 18,
	V_SELF_SIGNED_IN_CHAIN = 19,
	V_UNABLE_TO_GET_ISSUER_LOCALLY = 20,
	V_UNABLE_TO_VERIFY_LEAF = 21,
};

static int foreign_ca(const struct transfer_words *w, struct err *err)
{
	return err_set(err, ERR_CONNECT,
		       "%s: the server's certificate is not signed by %s; another cluster or "
		       "server answers at this address",
		       w->where, w->trust);
}

static int not_trusted(CURL *c, const struct transfer *t, const struct transfer_words *w,
		       struct err *err)
{
	long result = V_OK;

	curl_easy_getinfo(c, CURLINFO_SSL_VERIFYRESULT, &result);
	switch (result) {
	case V_OK:
	case V_UNSPECIFIED: /* the chain is valid, so the name is wrong */
		return err_set(err, ERR_CONNECT,
			       "%s: the server's certificate is not valid for '%s'; add the name "
			       "to the API server's certSANs",
			       w->where, w->name);
	case V_NOT_YET_VALID:
		return err_set(err, ERR_CONNECT,
			       "%s: the server's certificate is not valid yet; compare the clocks "
			       "and certificates with 'hactl status'",
			       w->where);
	case V_HAS_EXPIRED:
		return err_set(err, ERR_CONNECT,
			       "%s: the certificate of the server or its CA has expired; run "
			       "'hactl certs renew'",
			       w->where);
	case V_UNABLE_TO_GET_ISSUER:
	case V_SIGNATURE_FAILURE:
	case V_SELF_SIGNED:
	case V_SELF_SIGNED_IN_CHAIN:
	case V_UNABLE_TO_GET_ISSUER_LOCALLY:
	case V_UNABLE_TO_VERIFY_LEAF: return foreign_ca(w, err);
	}
	return err_set(err, ERR_CONNECT, "%s: server certificate refused: %s", w->where, t->text);
}

static int not_reached(CURL *c, const struct transfer *t, CURLcode code,
		       const struct transfer_words *w, struct err *err)
{
	long saved = 0;

	curl_easy_getinfo(c, CURLINFO_OS_ERRNO, &saved);
	/* libcurl 7.88 does not tell whether a server that hangs has accepted the connection. */
	if (code == CURLE_OPERATION_TIMEDOUT)
		return err_set(err, ERR_CONNECT,
			       "%s: no answer in time; the server hangs, is overloaded, or is "
			       "behind a firewall",
			       w->where);
	return err_set(err, ERR_CONNECT,
		       "%s: cannot connect: %s; check the address, and that the server is running",
		       w->where, saved ? strerror((int)saved) : t->text);
}

/* Recognizes another CA with the same name, which all CAs of kubeadm have. OpenSSL then reports an
 * error in the signature's arithmetic, not in the TLS layer. */
static bool bad_signature(const char *text)
{
	return strstr(text, " routines::") && !strstr(text, ":SSL routines::");
}

/* With TLS 1.3, the alert arrives with the first read after the handshake. */
static bool refused_by_alert(const struct transfer *t, CURLcode code)
{
	return code == CURLE_RECV_ERROR && strstr(t->text, " alert ");
}

bool transfer_lost(const struct transfer *t, CURLcode code)
{
	switch (code) {
	case CURLE_COULDNT_CONNECT:
	case CURLE_OPERATION_TIMEDOUT:
	case CURLE_GOT_NOTHING:
	case CURLE_SEND_ERROR:
	case CURLE_PARTIAL_FILE: return true;
	case CURLE_RECV_ERROR: return !refused_by_alert(t, code);
	case CURLE_SSL_CONNECT_ERROR: /* closed by a server that is stopping or starting */
		return !strstr(t->text, " routines::") && !strstr(t->text, " alert ");
	default: return false;
	}
}

static int no_handshake(const struct transfer *t, const char *text, const struct transfer_words *w,
			struct err *err)
{
	if (bad_signature(text))
		return foreign_ca(w, err);
	if (transfer_lost(t, CURLE_SSL_CONNECT_ERROR))
		return err_set(
			err, ERR_CONNECT,
			"%s: lost the connection during the TLS handshake; the server may be "
			"starting, stopping or overloaded",
			w->where);
	return err_set(err, ERR_CONNECT,
		       "%s: no TLS connection: %s; check what listens on this port", w->where,
		       text);
}

int transfer_failed(CURL *c, const struct transfer *t, CURLcode code,
		    const struct transfer_words *w, struct err *err)
{
	const char *text = t->text[0] ? t->text : curl_easy_strerror(code);

	if (t->why.msg)
		return err_set(err, t->why.kind, "%s", t->why.msg);
	if (code == CURLE_ABORTED_BY_CALLBACK)
		return err_set(err, ERR_INTERRUPTED, "interrupted");
	if (t->too_big)
		return err_set(err, ERR_FAILED, "%s: the answer is larger than %zu bytes", w->where,
			       t->max);
	if (refused_by_alert(t, code))
		return err_set(err, ERR_CONNECT,
			       "%s: the server refused the client certificate in '%s': %s",
			       w->where, w->login, text);
	switch (code) {
	case CURLE_COULDNT_RESOLVE_HOST:
		return err_set(err, ERR_CONNECT,
			       "%s: cannot resolve the name; check its spelling and this machine's "
			       "DNS settings",
			       w->where);
	case CURLE_COULDNT_CONNECT:
	case CURLE_OPERATION_TIMEDOUT: return not_reached(c, t, code, w, err);
	case CURLE_PEER_FAILED_VERIFICATION: return not_trusted(c, t, w, err);
	case CURLE_GOT_NOTHING:
	case CURLE_RECV_ERROR:
	case CURLE_SEND_ERROR:
	case CURLE_PARTIAL_FILE:
		return err_set(err, ERR_CONNECT, "%s: lost the connection: %s", w->where, text);
	case CURLE_SSL_CONNECT_ERROR: return no_handshake(t, text, w, err);
	default: return err_set(err, ERR_CONNECT, "%s: %s", w->where, text);
	}
}

void transfer_quote_status(struct buf *out, const struct buf *body)
{
	json_t *root = json_loadb(buf_str(body), body->len, JSON_ALLOW_NUL, NULL);
	const char *message = json_string_value(json_object_get(root, "message"));
	const char *reason = json_string_value(json_object_get(root, "reason"));

	if (message && *message)
		transfer_quote(out, message, 1000);
	else if (reason)
		transfer_quote(out, reason, 100);
	json_decref(root);
}
