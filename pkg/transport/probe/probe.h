/*
 * Watches HTTPS servers and finds their outages. Requests are sent at a fixed rate, each on a new
 * connection, without waiting for earlier ones; or gently, see struct probe_options. The log has
 * the time and result of each request.
 */
#ifndef PROBE_PROBE_H
#define PROBE_PROBE_H

#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"

enum probe_result {
	PROBE_OK,      /* status 200, or 401 or 403 for an anonymous client */
	PROBE_SICK,    /* any other HTTP status */
	PROBE_REFUSED, /* no connection */
	PROBE_LOST,    /* the connection ended before the answer */
	PROBE_FOREIGN, /* the server's certificate is not from this cluster */
	PROBE_TIMEOUT,
};

struct probe_sample {
	int64_t ms;  /* clock_ms() at its start */
	int took_ms; /* until the answer or the failure */
	uint8_t target;
	uint8_t result; /* enum probe_result */
};

struct probe_log {
	struct probe_sample *v;
	size_t n, cap;
};
void probe_log_add(struct probe_log *l, struct probe_sample s);
/* Sorts by start time, as the functions below need it. */
void probe_log_sort(struct probe_log *l);
void probe_log_release(struct probe_log *l);
#define auto_probe_log AUTO(probe_log_release)

/* ---- outages, from sorted logs ---- */

/* An outage of target 0: from the start of the first failed request to the first answer to a
 * request that began later. */
struct probe_gap {
	int64_t from_ms, to_ms;
	bool open; /* no answer came; to_ms is the end of the log */
};
struct probe_gaps {
	struct probe_gap *v;
	size_t n;
	int64_t longest_ms, sum_ms;
};
void probe_gaps_release(struct probe_gaps *g);
#define auto_probe_gaps AUTO(probe_gaps_release)

enum probe_judge {
	PROBE_GONE,   /* only failures while another target answered, so that a slow or
		       * disconnected watcher does not count */
	PROBE_SILENT, /* all failures */
};

/* Finds the outages that begin in [from_ms, to_ms). Replaces the contents of out. */
void probe_outages(const struct probe_log *l, int64_t from_ms, int64_t to_ms,
		   enum probe_judge judge, struct probe_gaps *out);

/* Returns for how long target 0 kept requests waiting that it answered after more than slow_ms,
 * outside of the outages. */
int64_t probe_slow_time(const struct probe_log *l, int slow_ms, const struct probe_gaps *outages);

/* Moves the gaps that begin at ms or later to later. */
void probe_gaps_split(struct probe_gaps *g, int64_t ms, struct probe_gaps *later);

struct probe_counts {
	int requests, failed, slow; /* slow: answered after more than PROBE_SLOW_MS */
	int median_ms, max_ms;      /* of answered requests; 0 if there are none */
};
#define PROBE_SLOW_MS 250
struct probe_counts probe_count(const struct probe_log *l, unsigned target, int64_t from_ms,
				int64_t to_ms);

/* Returns true if target answered all requests since from_ms, the last one not before fresh_ms. */
bool probe_steady(const struct probe_log *l, unsigned target, int64_t from_ms, int64_t fresh_ms);

/* ---- watching ---- */

#define PROBE_TARGETS_MAX 32

struct probe_target {
	const char *host; /* address or name to connect to */
	int port;
	const char *path; /* "/livez" */
	int every_ms;
	const struct buf *cert, *key; /* PEM; NULL to be anonymous */
};

struct probe_options {
	const struct probe_target *targets; /* outages are those of the first target */
	size_t n;
	const char *name;     /* expected in the certificates */
	const struct buf *ca; /* PEM; must have signed the certificates */
	int limit_ms;         /* time limit of a request. Use less than 1 s: a lost first packet
			       * is sent again after 1 s, and such a request must count as failed */
	/* Spares a server that is busy: keeps connections, and asks only once a second while a
	 * request waits. limit_ms can be long, since a connection that takes 1 s counts as lost.
	 */
	bool is_gentle;
};

struct probe;

/* Starts watching. Copies the options. Call kube_init() first. */
struct probe *probe_open(const struct probe_options *o, struct err *err) MUST_CHECK;
/* Adds the finished requests that began since from_ms to out, and sorts it. */
void probe_read(struct probe *p, int64_t from_ms, struct probe_log *out);
void probe_close(struct probe *p); /* p may be NULL */

#endif
