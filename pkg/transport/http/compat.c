#include "http/compat.h"

#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

void http_allow_protocols(CURL *c, bool with_http)
{
#if CURL_AT_LEAST_VERSION(7, 85, 0)
	curl_easy_setopt(c, CURLOPT_PROTOCOLS_STR, with_http ? "http,https" : "https");
#else
	curl_easy_setopt(c, CURLOPT_PROTOCOLS,
			 (long)(CURLPROTO_HTTPS | (with_http ? CURLPROTO_HTTP : 0)));
#endif
}

void http_trust_only(CURL *c, const struct buf *pem, int *fd)
{
#if CURL_AT_LEAST_VERSION(7, 77, 0)
	(void)fd;
	curl_easy_setopt(c, CURLOPT_CAINFO_BLOB,
			 &((struct curl_blob){ pem->data, pem->len, CURL_BLOB_NOCOPY }));
#else
	char path[32];

	/* if this fails, libcurl cannot read the file, and trusts nothing */
	if (*fd < 0 && (*fd = memfd_create("ca", MFD_CLOEXEC)) >= 0)
		(void)!write(*fd, buf_str(pem), pem->len);
	snprintf(path, sizeof(path), "/proc/self/fd/%d", *fd);
	curl_easy_setopt(c, CURLOPT_CAINFO, path);
#endif
	curl_easy_setopt(c, CURLOPT_CAPATH, NULL); /* otherwise, the system's CAs are trusted, too
						    */
}
