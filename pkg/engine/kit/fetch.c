#include "kit/fetch.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <curl/curl.h>

#include "base/clock.h"
#include "base/file.h"
#include "http/compat.h"
#include "http/trust.h"
#include "inventory/inventory.h"
#include "pki/pki.h"

#define SILENCE_S 20L
#define TRIES 4         /* in a row that bring nothing */
#define PAUSE_MAX_S 60 /* whatever Retry-After says */

struct download {
	const struct kit_fetch *f;
	const char *login; /* "USER:PASSWORD", or NULL */
	int fd;
	int64_t size; /* of the file so far */
	bool is_too_large;
	int write_errno;
	long status;
	curl_off_t retry_s;
	char text[CURL_ERROR_SIZE];
};

static size_t take(char *data, size_t size, size_t n, void *arg)
{
	struct download *d = arg;
	size_t done = 0;

	d->is_too_large = (int64_t)(size * n) > d->f->max - d->size;
	while (!d->is_too_large && !d->write_errno && done < size * n) {
		ssize_t written = pwrite(d->fd, data + done, size * n - done, d->size);

		d->write_errno = written < 0 ? errno : 0;
		done += written < 0 ? 0 : (size_t)written;
		d->size += written < 0 ? 0 : written;
	}
	return done;
}

static bool continues(const struct download *d)
{
	return d->f->on_progress(d->f->ctx, d->size);
}

static int is_stopped(void *arg, curl_off_t, curl_off_t, curl_off_t, curl_off_t)
{
	return !continues(arg);
}

/* libcurl drops it when a redirect leads to another server. */
static void log_in(CURL *c, const char *login)
{
	size_t len = strcspn(login, ":");
	auto_free char *user = MUST(strndup(login, len));

	curl_easy_setopt(c, CURLOPT_USERNAME, user);
	curl_easy_setopt(c, CURLOPT_PASSWORD, login + len + 1);
}

static CURLcode get_with(CURL *c, struct download *d)
{
	CURLcode code;

	curl_easy_setopt(c, CURLOPT_URL, d->f->url);
	curl_easy_setopt(c, CURLOPT_RESUME_FROM_LARGE, (curl_off_t)d->size);
	curl_easy_setopt(c, CURLOPT_FOLLOWLOCATION, 1L);
	curl_easy_setopt(c, CURLOPT_MAXREDIRS, 10L);
	http_allow_protocols(c, true);
	http_trust_system(c);
	curl_easy_setopt(c, CURLOPT_FAILONERROR, 1L);
	curl_easy_setopt(c, CURLOPT_NOSIGNAL, 1L);
	curl_easy_setopt(c, CURLOPT_CONNECTTIMEOUT, SILENCE_S);
	curl_easy_setopt(c, CURLOPT_LOW_SPEED_LIMIT, 1L);
	curl_easy_setopt(c, CURLOPT_LOW_SPEED_TIME, SILENCE_S);
	curl_easy_setopt(c, CURLOPT_USERAGENT, "hactl/" HACTL_VERSION);
	curl_easy_setopt(c, CURLOPT_ERRORBUFFER, d->text);
	curl_easy_setopt(c, CURLOPT_WRITEFUNCTION, take);
	curl_easy_setopt(c, CURLOPT_WRITEDATA, d);
	curl_easy_setopt(c, CURLOPT_XFERINFOFUNCTION, is_stopped);
	curl_easy_setopt(c, CURLOPT_XFERINFODATA, d);
	curl_easy_setopt(c, CURLOPT_NOPROGRESS, 0L);
	if (d->login)
		log_in(c, d->login);
	code = curl_easy_perform(c);
	curl_easy_getinfo(c, CURLINFO_RESPONSE_CODE, &d->status);
	curl_easy_getinfo(c, CURLINFO_RETRY_AFTER, &d->retry_s);
	return code;
}

/* One handle keeps the connections open for all files, of which most are small. */
static CURLcode get(struct download *d)
{
	static pthread_mutex_t in_use = PTHREAD_MUTEX_INITIALIZER;
	static CURL *c;

	pthread_mutex_lock(&in_use);
	c = c ?: MUST(curl_easy_init());
	CURLcode code = get_with(c, d);

	curl_easy_reset(c);
	pthread_mutex_unlock(&in_use);
	return code;
}

static bool may_pass(const struct download *d, CURLcode code)
{
	if (code == CURLE_HTTP_RETURNED_ERROR)
		return d->status == 408 || d->status == 429 || d->status >= 500;
	return code == CURLE_OPERATION_TIMEDOUT || code == CURLE_PARTIAL_FILE ||
	       code == CURLE_RECV_ERROR || code == CURLE_GOT_NOTHING || code == CURLE_HTTP2_STREAM;
}

/* Returns false if it was stopped. */
static bool pause_for(const struct download *d, int failures)
{
	int64_t seconds = d->retry_s > 0 ? d->retry_s : failures;
	struct clock_poll poll =
		clock_poll_start((int)(seconds < PAUSE_MAX_S ? seconds : PAUSE_MAX_S) * 1000, 100);

	while (continues(d))
		if (!clock_poll_pause(&poll))
			return true;
	return false;
}

static bool start_again(struct download *d)
{
	d->size = 0;
	return ftruncate(d->fd, 0) == 0;
}

static CURLcode get_patiently(struct download *d)
{
	int64_t most = d->size;

	for (int failures = 0;;) {
		CURLcode code = get(d);
		bool has_no_ranges = code == CURLE_RANGE_ERROR || (code && d->status == 416);

		failures = d->size > most ? 0 : failures + 1;
		most = d->size > most ? d->size : most;
		if (has_no_ranges && d->size && start_again(d))
			continue;
		if (!may_pass(d, code) || failures >= TRIES)
			return code;
		if (!pause_for(d, failures))
			return CURLE_ABORTED_BY_CALLBACK;
	}
}

static int explain(const struct download *d, CURLcode code, const char *path, struct err *err)
{
	const char *url = d->f->url;

	if (code == CURLE_ABORTED_BY_CALLBACK)
		return err_set(err, ERR_INTERRUPTED, "interrupted while downloading %s", url);
	if (d->is_too_large)
		return err_set(err, ERR_FAILED, "%s has more than %lld bytes", url,
			       (long long)d->f->max);
	if (d->write_errno)
		return errno = d->write_errno, err_errno(err, "cannot write %s", path);
	if (d->status == 401 || d->status == 403)
		return err_set(err, ERR_FAILED,
			       "cannot download %s: %s; check the address, and %s %s", url, d->text,
			       d->login ? "the login in" : "set", d->f->login.field);
	return err_set(err, ERR_FAILED,
		       "cannot download %s: %s; check the address and this machine's https_proxy",
		       url, *d->text ? d->text : curl_easy_strerror(code));
}

static int wrong_sum(const char *name, const char *has, const char *sha256, struct err *err)
{
	return err_set(err, ERR_CONFIG, "%s has the checksum %s, not %s; find out why it differs",
		       name, has, sha256);
}

/* Returns 1 if the file is right, and sets has to its checksum. */
static int complete(struct download *d, const char *path, char has[65], struct err *err)
{
	CURLcode code = get_patiently(d);

	if (code != CURLE_OK)
		return explain(d, code, path, err);
	if (pki_sha256_file_hex(d->fd, d->size, has, err) < 0)
		return -1;
	return !d->f->sha256 || !strcmp(has, d->f->sha256);
}

static int fetch_as(const struct kit_fetch *f, const char *login, const char *path, struct err *err)
{
	auto_free char *part = buf_text("%s.part", path);
	auto_close int fd = open(
		part, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC | (f->sha256 ? 0 : O_TRUNC), 0644);
	struct download d = { .f = f, .login = login, .fd = fd };
	char has[65] = "";
	int rc;

	if (fd < 0 || (d.size = lseek(fd, 0, SEEK_END)) < 0)
		return err_errno(err, "cannot write %s", part);
	bool was_begun = d.size > 0;

	rc = d.size >= f->max ? 0 : complete(&d, path, has, err);
	if (!rc && was_begun && start_again(&d))
		rc = complete(&d, path, has, err);
	if (rc > 0)
		return fsync(fd) < 0 || rename(part, path) < 0 ?
			       err_errno(err, "cannot write %s", path) :
			       0;
	if (!rc || !d.size || d.is_too_large)
		unlink(part);
	return rc < 0 ? -1 : wrong_sum(f->url, has, f->sha256, err);
}

int kit_fetch(const struct kit_fetch *f, const char *path, struct err *err)
{
	auto_wipe struct buf login = BUF_INIT;

	if (inventory_read_login(f->login.field, f->login.file, &login, err) < 0)
		return -1;
	return fetch_as(f, login.data, path, err);
}

int kit_advise_login(const char *field, struct err *err)
{
	static const char *const signs[] = { " 401",     " 403",       "unauthorized",
					     "denied: ", "credential", "username/password",
					     NULL };

	for (const char *const *sign = signs; *sign; sign++)
		if (strcasestr(err->msg, *sign)) {
			auto_free char *said = TAKE(err->msg);

			return err_set(err, err->kind, "%s; check %s", said, field);
		}
	return -1;
}

int kit_check_sum(const char *name, const struct buf *data, const char *sha256, struct err *err)
{
	char has[65];

	pki_sha256(buf_str(data), data->len, has);
	return strcmp(has, sha256) ? wrong_sum(name, has, sha256, err) : 0;
}

static bool is_running(void *stop, int64_t)
{
	return !stop || !*(const _Atomic int *)stop;
}

static char *name_cached(const char *sha256)
{
	const char *home = getenv("XDG_CACHE_HOME");
	auto_free char *base = file_resolve(home && *home == '/' ? home : "~/.cache", NULL);

	return buf_text("%s/hactl/%s", base, sha256);
}

char *kit_find_cached(const char *sha256)
{
	auto_free char *path = name_cached(sha256);
	auto_err struct err ignored = ERR_INIT;
	auto_buf struct buf data = BUF_INIT;

	if (file_read(path, KIT_FILE_MAX, &data, &ignored) == 0 &&
	    kit_check_sum(path, &data, sha256, &ignored) == 0)
		return TAKE(path);
	return NULL;
}

char *kit_fetch_cached(const char *url, const char *sha256, struct kit_login login,
		       const _Atomic int *stop, struct err *err)
{
	const struct kit_fetch f = { url, sha256, KIT_FILE_MAX, is_running, (void *)stop, login };
	auto_free char *path = kit_find_cached(sha256);

	if (path)
		return TAKE(path);
	path = name_cached(sha256);
	return file_make_room(path, err) < 0 || kit_fetch(&f, path, err) < 0 ? NULL : TAKE(path);
}
