#include "http/trust.h"

#include <stdlib.h>
#include <unistd.h>

static const char *find_bundle(void)
{
	static const char *const bundles[] = {
		"/etc/ssl/certs/ca-certificates.crt", /* Debian, Ubuntu, Alpine, Arch */
		"/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", /* RHEL, Fedora */
		"/etc/pki/tls/certs/ca-bundle.crt",
		"/etc/ssl/ca-bundle.pem", /* SUSE */
		"/etc/ssl/cert.pem",
		NULL,
	};
	const char *chosen = getenv("SSL_CERT_FILE");

	if (chosen && *chosen)
		return chosen;
	for (const char *const *path = bundles; *path; path++)
		if (access(*path, R_OK) == 0)
			return *path;
	return bundles[0]; /* libcurl's error then names a file to create */
}

void http_trust_system(CURL *c)
{
	const curl_version_info_data *built = curl_version_info(CURLVERSION_NOW);

	if (built->cainfo || built->capath)
		return;
	curl_easy_setopt(c, CURLOPT_CAINFO, find_bundle());
	curl_easy_setopt(c, CURLOPT_PROXY_CAINFO, find_bundle());
}
