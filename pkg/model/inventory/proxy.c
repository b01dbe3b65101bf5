#include "inventory/proxy.h"

#include <ctype.h>

#include "base/secret_file.h"

static const char *trim(struct buf *line)
{
	while (line->len && is_any_of(line->data[line->len - 1], " \t"))
		line->data[--line->len] = '\0';
	return line->data + strspn(line->data, " \t");
}

static const char *skip_scheme(const char *url)
{
	return url + strcspn(url, ":") + strlen("://");
}

/* A proxy has no path, so everything before the last '@' belongs to the credentials. */
static const char *find_host(const char *url)
{
	const char *sign = strrchr(url, '@');

	return sign ? sign + 1 : skip_scheme(url);
}

static const char *url_fault(const char *url)
{
	const char *host = find_host(url);

	if (*url != 'h' || !inventory_is_url(url))
		return "is not a URL; write http:// and then USER:PASSWORD@HOST:PORT";
	if (strpbrk(url, " \t"))
		return "has a space in its URL; remove it, or write %20 in a password";
	if (!strcspn(host, ":/?#") || strpbrk(host, "\"'\\$") ||
	    (*host == '[' && !strchr(host, ']')))
		return "has no valid host; end the URL with HOST:PORT";
	return NULL;
}

/* Returns true if curl, apt, containerd and systemd all read the character as it is. */
static bool is_plain(const char *c)
{
	if (*c == '%')
		return isxdigit((unsigned char)c[1]) && isxdigit((unsigned char)c[2]);
	return isalnum((unsigned char)*c) || is_any_of(*c, "-._~!&()*+,;=:");
}

static void add_encoded(const char *url, struct buf *out)
{
	const char *at = skip_scheme(url), *host = find_host(url);

	buf_reserve(out, out->len + 3 * strlen(url) + 1);
	buf_add(out, url, (size_t)(at - url));
	for (; at + 1 < host; at++)
		buf_printf(out, is_plain(at) ? "%c" : "%%%02X", (unsigned char)*at);
	buf_puts(out, at);
}

int inventory_read_proxy(const struct inventory *inv, struct buf *url, struct err *err)
{
	const char *path = inv->proxy.url_file, *text, *fault;
	auto_secret_file struct secret_file f = { 0 };

	if (!path) {
		buf_puts(url, inv->proxy.url ?: "");
		return 0;
	}
	if (secret_file_read(path, "the proxy's URL", &f, err) < 0)
		return err_wrap(err, "proxy.urlFile");
	text = trim(&f.line);
	fault = url_fault(text);
	if (fault)
		return err_set(err, ERR_CONFIG, "proxy.urlFile: the first line of '%s' %s", path,
			       fault);
	add_encoded(text, url);
	return 0;
}
