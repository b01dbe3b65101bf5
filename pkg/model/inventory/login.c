/* Reads the files that the fields loginFile name, and finds logins in other places. */
#include <string.h>
#include <unistd.h>

#include "base/secret_file.h"
#include "inventory/inventory.h"
#include "inventory/read.h"

#define LOGIN_FORM "one line USER:PASSWORD"

/* Returns what is wrong with the text, or NULL. */
static const char *login_fault(const char *text, size_t len)
{
	const char *colon = memchr(text, ':', len);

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
	auto_secret_file struct secret_file f = { 0 };
	const char *fault;

	if (!path)
		return 0;
	if (secret_file_read(path, LOGIN_FORM, &f, err) < 0)
		return err_wrap(err, "%s", field);
	fault = f.has_more_lines ? "has more than one line" : login_fault(f.line.data, f.line.len);
	if (fault)
		return err_set(err, ERR_CONFIG, "%s: '%s' %s; write " LOGIN_FORM " into it", field,
			       path, fault);
	buf_add(login, f.line.data, f.line.len);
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
