/* Why an image cannot be pulled, in the words of containerd, CRI-O and the registries. */
#include <regex.h>
#include <string.h>

#include "base/strs.h"
#include "cause/cause.h"

/* The first match counts. A proxy's answers look like a registry's. */
static const struct {
	const char *pattern;
	struct cause_pull cause;
} rules[] = {
	{ "proxyconnect|Proxy Authentication|\": (Forbidden|Bad Gateway|Service Unavailable)",
	  { "the proxy does not connect to the registry",
	    "check proxy.url in hactl.yaml, or add the registry to proxy.except" } },
	{ "x509: certificate has expired",
	  { "the registry's certificate is not valid at the node's time",
	    "check the node's clock and that certificate" } },
	{ "x509: ",
	  { "the node does not trust the registry's certificate",
	    "set ca for the registry in mirrors.registries, and run 'hactl apply --install'" } },
	{ "HTTP response to HTTPS client",
	  { "the registry has no TLS", "give the registry a url with http:// in "
				       "mirrors.registries, and run 'hactl apply --install'" } },
	{ "toomanyrequests|429 Too Many",
	  { "the registry limits the number of pulls",
	    "set loginFile or another url for the registry in mirrors.registries" } },
	{ "[Uu]nauthorized|403 Forbidden|authorization failed|no basic auth|access "
	  "denied|authentication required",
	  { "the registry needs a login, or refuses it",
	    "set loginFile for the registry in mirrors.registries, and run 'hactl apply "
	    "--install'" } },
	{ "no match for platform|no image found in (manifest list|image index)",
	  { "the registry lacks it for the node's architecture",
	    "copy all architectures to the registry, or set another imageRepository" } },
	{ "/coredns/coredns:.*(not found|(manifest|name) unknown)",
	  { "the registry lacks this path or tag", "copy the image to the registry, or correct "
						   "dns.imageRepository in the kubeadm file" } },
	{ "/coredns:.*(not found|(manifest|name) unknown)",
	  { "the registry lacks this path, and a copy of registry.k8s.io has it at coredns/coredns",
	    "set 'dns.imageRepository: REGISTRY/coredns' in the kubeadm file" } },
	{ ": not found|(manifest|name) unknown|404 Not Found",
	  { "the registry lacks this path or tag",
	    "copy the image to the registry, or correct imageRepository or kubernetesVersion" } },
	{ "no space left",
	  { "the runtime's disk is full", "free some space in /var/lib on the node" } },
	{ "no such host|lookup [^ ]+( on |: )",
	  { "the node cannot resolve the registry's name",
	    "check the node's DNS, or set proxy.url or mirrors.registries to reach a registry" } },
	{ "dial tcp|i/o timeout|connection reset|TLS handshake timeout",
	  { "the node cannot connect to the registry",
	    "check the node's routes and firewall, or set proxy.url or mirrors.registries to reach "
	    "a registry" } },
};

static bool matches(const char *pattern, const char *text)
{
	regex_t re;
	bool found;

	if (regcomp(&re, pattern, REG_EXTENDED | REG_NOSUB))
		abort();
	found = !regexec(&re, text, 0, NULL, 0);
	regfree(&re);
	return found;
}

const struct cause_pull *cause_of_pull(const char *error)
{
	for (size_t i = 0; i < countof(rules); i++)
		if (matches(rules[i].pattern, error))
			return &rules[i].cause;
	return NULL;
}

static bool is_wrapper(const char *part)
{
	return matches(
		"^(rpc error|code = [A-Za-z]+ desc = failed to [^\"]*(\"[^\"]*\")?|"
		"failed to (pull and unpack image|resolve (reference|image)|do request)( [^ ]*)?)$",
		part);
}

void cause_add_briefly(struct buf *out, const char *error)
{
	auto_strs struct strs parts = STRS_INIT;

	for (const char *at = error, *end; at; at = end ? end + 2 : NULL) {
		end = strstr(at, ": ");
		auto_free char *part = MUST(strndup(at, end ? (size_t)(end - at) : strlen(at)));

		if (!end || (!strs_has(&parts, part) && !is_wrapper(part)))
			strs_add(&parts, part);
	}
	auto_free char *text = strs_join(&parts, ": ");

	buf_puts(out, text);
}

char *cause_explain_pull(const char *error)
{
	const struct cause_pull *c = cause_of_pull(error);
	struct buf text = BUF_INIT;

	cause_add_briefly(&text, error);
	if (c)
		buf_printf(&text, "; likely cause: %s; %s", c->text, c->remedy);
	return buf_detach(&text);
}
