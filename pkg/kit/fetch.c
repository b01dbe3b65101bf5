#include "kit/fetch.h"

#include <stdlib.h>

#include <curl/curl.h>

#include "base/file.h"
#include "http/compat.h"
#include "pki/pki.h"

#define SILENCE_S 30L

struct download {
	struct buf *body;
	const int *stop;
	bool is_too_large;
};

static size_t take(char *data, size_t size, size_t n, void *arg)
{
	struct download *d = arg;

	d->is_too_large = size * n > KIT_FILE_MAX - d->body->len;
	if (d->is_too_large)
		return 0;
	buf_add(d->body, data, size * n);
	return size * n;
}

static int is_stopped(void *arg, curl_off_t total, curl_off_t got, curl_off_t to_send,
		      curl_off_t sent)
{
	const struct download *d = arg;

	(void)total, (void)got, (void)to_send, (void)sent;
	return d->stop && __atomic_load_n(d->stop, __ATOMIC_RELAXED);
}

static void set_options(CURL *c, const char *url, struct download *d, char *text)
{
	curl_easy_setopt(c, CURLOPT_URL, url);
	curl_easy_setopt(c, CURLOPT_FOLLOWLOCATION, 1L);
	curl_easy_setopt(c, CURLOPT_MAXREDIRS, 10L);
	http_allow_protocols(c, true);
	curl_easy_setopt(c, CURLOPT_FAILONERROR, 1L);
	curl_easy_setopt(c, CURLOPT_NOSIGNAL, 1L);
	curl_easy_setopt(c, CURLOPT_CONNECTTIMEOUT, SILENCE_S);
	curl_easy_setopt(c, CURLOPT_LOW_SPEED_LIMIT, 1L);
	curl_easy_setopt(c, CURLOPT_LOW_SPEED_TIME, SILENCE_S);
	curl_easy_setopt(c, CURLOPT_USERAGENT, "hactl/" HACTL_VERSION);
	curl_easy_setopt(c, CURLOPT_ERRORBUFFER, text);
	curl_easy_setopt(c, CURLOPT_WRITEFUNCTION, take);
	curl_easy_setopt(c, CURLOPT_WRITEDATA, d);
	curl_easy_setopt(c, CURLOPT_XFERINFOFUNCTION, is_stopped);
	curl_easy_setopt(c, CURLOPT_XFERINFODATA, d);
	curl_easy_setopt(c, CURLOPT_NOPROGRESS, 0L);
}

static int get(const char *url, const int *stop, struct buf *body, struct err *err)
{
	struct download d = { .body = body, .stop = stop };
	char text[CURL_ERROR_SIZE] = "";
	CURL *c = MUST(curl_easy_init());
	CURLcode code;

	set_options(c, url, &d, text);
	code = curl_easy_perform(c);
	curl_easy_cleanup(c);
	if (code == CURLE_ABORTED_BY_CALLBACK)
		return err_set(err, ERR_INTERRUPTED, "interrupted while downloading %s", url);
	if (d.is_too_large)
		return err_set(err, ERR_FAILED, "%s has more than %d MB", url, KIT_FILE_MAX >> 20);
	if (code != CURLE_OK)
		return err_set(err, ERR_FAILED,
			       "cannot download %s: %s; check the address and this machine's "
			       "https_proxy, or name a local copy",
			       url, *text ? text : curl_easy_strerror(code));
	return 0;
}

int kit_check_sum(const char *name, const struct buf *data, const char *sha256, struct err *err)
{
	char has[65];

	pki_sha256(buf_str(data), data->len, has);
	if (!strcmp(has, sha256))
		return 0;
	return err_set(
		err, ERR_CONFIG,
		"%s has the checksum %s, not %s; find out why it differs before you change sha256",
		name, has, sha256);
}

char *kit_fetch_cached(const char *url, const char *sha256, const int *stop, struct err *err)
{
	const char *home = getenv("XDG_CACHE_HOME");
	auto_free char *base = file_resolve(home && *home == '/' ? home : "~/.cache", NULL),
		       *path = buf_text("%s/hactl/%s", base, sha256);
	auto_err struct err ignored = ERR_INIT;
	auto_buf struct buf data = BUF_INIT;

	if (file_read(path, KIT_FILE_MAX, &data, &ignored) == 0 &&
	    kit_check_sum(path, &data, sha256, &ignored) == 0)
		return TAKE(path);
	buf_clear(&data);
	if (get(url, stop, &data, err) < 0 || kit_check_sum(url, &data, sha256, err) < 0 ||
	    file_make_room(path, err) < 0 ||
	    file_write(path, buf_str(&data), data.len, 0600, err) < 0)
		return NULL;
	return TAKE(path);
}
