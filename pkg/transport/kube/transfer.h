/* Options, limits and error messages for all requests over libcurl. */
#ifndef KUBE_TRANSFER_H
#define KUBE_TRANSFER_H

#include <curl/curl.h>

#include "base/buf.h"
#include "base/strs.h"

struct transfer {
	struct buf body;
	size_t max; /* of body; set by the caller */
	/* Receives the body of a successful answer as it arrives; see kube_request. */
	int (*take)(void *ctx, const char *data, size_t len, struct err *err);
	void *ctx;
	struct err why; /* from take */
	CURL *curl;
	struct buf headers;      /* and trailers */
	const _Atomic int *stop; /* these five: see transfer_watch */
	int silence_ms;
	curl_off_t got; /* bytes so far, */
	int64_t got_ms; /* and when the last of them came */
	bool silent;
	bool too_big;
	char text[CURL_ERROR_SIZE];
};

/* Resets c and sets the common options. t and url must stay valid until the transfer ends. */
void transfer_setup(CURL *c, struct transfer *t, const char *url);
/* Replaces lines with the answer's headers, which t then no longer has. */
void transfer_headers(struct transfer *t, struct strs *lines);
/* The value of one of them, or "". */
const char *transfer_header(const struct strs *lines, const char *name);
/* Ends the transfer when nothing has come for silence_ms, which sets t->silent, or once *stop is
 * set. stop may be NULL. */
void transfer_watch(struct transfer *t, int silence_ms, const _Atomic int *stop);
void transfer_release(struct transfer *t); /* wipes */
#define auto_transfer AUTO(transfer_release)

/* Returns true if only the connection failed, so that a retry may help. */
bool transfer_lost(const struct transfer *t, CURLcode code);

/*
 * Names for the messages of transfer_failed. where: the server. trust: whose CA certificates the
 * server's was checked with. name: the name it was checked for. login: the file with the client
 * certificate.
 *
 * transfer_failed sets err from a CURLcode: ERR_CONNECT, or ERR_FAILED if the answer is too large.
 */
struct transfer_words {
	const char *where, *trust, *name, *login;
};
int transfer_failed(CURL *c, const struct transfer *t, CURLcode code,
		    const struct transfer_words *w, struct err *err);

/* Appends at most max bytes of untrusted text, with spaces for control characters. */
void transfer_quote(struct buf *out, const char *text, size_t max);
/* Appends the message of the Status object in an answer, if there is one. */
void transfer_quote_status(struct buf *out, const struct buf *body);

#endif
