#include "libraries/libraries.h"

#include <string.h>

#include <curl/curl.h>
#include <libssh2.h>
#include <openssl/crypto.h>
#include <yaml.h>
#ifdef __GLIBC__
#include <gnu/libc-version.h>
#endif

#include "base/auto.h"

/* Takes the number out of a text such as "OpenSSL 3.0.2 15 Mar 2022". */
static void add(json_t *all, const char *name, const char *text)
{
	text += strcspn(text, "0123456789");
	json_object_set_new(all, name, json_stringn(text, strcspn(text, " ")));
}

json_t *libraries_versions(void)
{
	json_t *all = MUST(json_object());

#ifdef __GLIBC__
	add(all, "glibc", gnu_get_libc_version());
#endif
	add(all, "jansson", jansson_version_str());
	add(all, "libcurl", curl_version_info(CURLVERSION_NOW)->version);
	add(all, "libssh2", libssh2_version(0));
	add(all, "libyaml", yaml_get_version_string());
	add(all, "openssl", OpenSSL_version(OPENSSL_VERSION));
	return all;
}
