/* Advice to continue keeps what the user has typed. */
#include <string.h>

#include "base/mask.h"
#include "session/session.h"

#define PLAIN "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789%+,-./:=@_"

static struct buf typed;

static void add_word(struct buf *out, const char *word)
{
	buf_puts(out, out->len ? " " : "");
	if (*word && !word[strspn(word, PLAIN)])
		buf_puts(out, word);
	else
		remote_quote(out, word);
}

void session_note_typed(char **argv)
{
	buf_clear(&typed);
	while (*argv && *++argv)
		add_word(&typed, *argv);
	if (typed.len)
		mask_secrets(typed.data);
}

const char *session_typed(void)
{
	return typed.len ? typed.data : NULL;
}

static void add_option(struct buf *out, const char *option, const char *value)
{
	if (!value)
		return;
	add_word(out, option);
	add_word(out, value);
}

char *session_carry_options(const struct session_opts *o, const char *command)
{
	struct buf text = BUF_INIT;

	buf_puts(&text, command);
	if (command == session_typed())
		return text.data;
	if (o->install && !strstr(command, " --install"))
		add_word(&text, "--install");
	add_option(&text, "--from", strstr(command, " --from") ? NULL : o->from);
	add_option(&text, "--config", strstr(command, " --config") ? NULL : o->config);
	add_option(&text, "--ssh-user", strstr(command, " --ssh-user") ? NULL : o->ssh_user);
	add_option(&text, "--ssh-key", strstr(command, " --ssh-key") ? NULL : o->ssh_key);
	if (o->accept_new_host_keys && !strstr(command, " --accept-new"))
		add_word(&text, "--accept-new-host-keys");
	if (o->skip_verify && !strstr(command, " --no-verify"))
		add_word(&text, "--no-verify");
	return text.data;
}
