/* Reads the files that the fields loginFile name, and finds logins in other places. */
#define _GNU_SOURCE
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "inventory/inventory.h"
#include "inventory/read.h"

#define LOGIN_MAX 8192 /* the tokens of some registries have several thousand characters */

/* Returns what is wrong with the text, or NULL. */
static const char *login_fault(const char *text, size_t len)
{
	const char *colon = memchr(text, ':', len);

	if (!len)
		return "is empty";
	if (memchr(text, '\0', len))
		return "is not text in UTF-8";
	if (memchr(text, '\n', len))
		return "has more than one line";
	for (size_t i = 0; i < len; i++)
		if ((unsigned char)text[i] < ' ' || text[i] == 0x7f)
			return "has a tab or another control character";
	if (inventory_is_url(text))
		return "has a URL";
	if (!colon || colon == text)
		return "has no user before a colon";
	return colon == text + len - 1 ? "has no password" : NULL;
}

int inventory_read_login(const char *field, const char *path, struct buf *login, struct err *err)
{
	auto_wipe struct buf raw = BUF_INIT;
	const char *text, *end, *fault;

	if (!path)
		return 0;
	if (file_read(path, LOGIN_MAX, &raw, err) < 0)
		return err->kind = ERR_CONFIG, err_wrap(err, "%s", field);
	text = buf_str(&raw);
	end = text + raw.len;
	if (!strncmp(text, "\xef\xbb\xbf", 3))
		text += 3;
	text += strspn(text, "\r\n");
	while (end > text && is_any_of(end[-1], "\r\n"))
		end--;
	fault = login_fault(text, (size_t)(end - text));
	if (fault)
		return err_set(err, ERR_CONFIG, "%s: '%s' %s; write one line USER:PASSWORD into it",
			       field, path, fault);
	buf_add(login, text, (size_t)(end - text));
	return 0;
}

/* Any '@' after a colon counts, because people do not encode a '/' in a password. */
bool inv_has_login(const char *url)
{
	const char *host = strstr(url, "://") ? strstr(url, "://") + 3 : url,
		   *sign = strchr(host, '@');

	return sign && strncmp(sign, "@sha256:", 8) && is_any_of(host[strcspn(host, ":@/")], ":@");
}

/* Later messages would show a login that stands in the place of a path. */
int inv_check_path(const struct inv_reader *r, const struct yaml_node *n, const struct inv_key *k,
		   const char *path, struct err *err)
{
	bool may_be_login = strcasestr(k->name, "loginFile") ||
			    (k->rule == &inv_place_rule && inv_has_login(n->value));

	if (!may_be_login || n->value[strcspn(n->value, ":/")] != ':' || access(path, F_OK) == 0)
		return 0;
	(void)!yaml_error(r->stream, n, err,
			  "%s must name a file, not a login; put USER:PASSWORD into a file, and "
			  "set %s to its path",
			  k->name, k->rule == &inv_place_rule ? "loginFile" : k->name);
	err->msg[strcspn(err->msg, "\n")] = '\0';
	return -1;
}
