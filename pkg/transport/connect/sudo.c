#include "connect/sudo.h"

#include <pthread.h>
#include <stdio.h>

#include "connect/ask.h"

struct sudo_source {
	struct sudo_source *next;
	struct remote_password password;
	struct login_password wanted;
	struct login_secrets *secrets;
	char *what, *place;
};

static int get(void *ctx, struct buf *password, struct err *err)
{
	struct sudo_source *s = ctx;

	return login_secrets_password(s->secrets, &s->wanted, password, err);
}

static void settle(void *ctx, bool taken)
{
	struct sudo_source *s = ctx;

	login_secrets_settle(s->secrets, &s->wanted,
			     taken ? LOGIN_PASSWORD_TAKEN : LOGIN_PASSWORD_REFUSED);
}

/* Without ssh.sudoPasswordFile, sudo uses the login password from the same source. The prompts are
 * equal, so the user is asked only once for both. */
static struct sudo_source *source_of(const struct inv_node *n, const char *user,
				     struct login_secrets *secrets)
{
	const char *own = n->ssh.sudo_password_file;
	const char *given = !own && n->ssh.password_env ?
				    ask_from_environment(n->ssh.password_env) :
				    NULL;
	struct sudo_source *s = MUST(calloc(1, sizeof(*s)));

	s->what = buf_text(own ? "sudo password for %s" : "password for %s", user);
	s->place = buf_text("sudo on %s", n->name);
	s->secrets = secrets;
	s->password = (struct remote_password){ get, settle, s };
	s->wanted = (struct login_password){
		.what = s->what,
		.place = s->place,
		.value = given,
		.file = own   ? own :
			given ? NULL :
				n->ssh.password_file,
		.hint = "set ssh.sudoPasswordFile, or allow the user NOPASSWD in sudoers",
	};
	return s;
}

void sudo_prepare(struct remote *r, const struct inv_node *n, const char *user,
		  struct login_secrets *secrets, struct sudo_source **list)
{
	static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
	static const enum remote_root roots[] = {
		[INV_SUDO_AUTO] = REMOTE_ROOT_AUTO,
		[INV_SUDO_SUDO] = REMOTE_ROOT_SUDO,
		[INV_SUDO_DOAS] = REMOTE_ROOT_DOAS,
		[INV_SUDO_NONE] = REMOTE_ROOT_NONE,
	};
	struct sudo_source *s;

	if (r->root == REMOTE_ROOT_NONE) /* already root */
		return;
	s = source_of(n, user, secrets);
	r->root = roots[n->ssh.sudo];
	r->password = &s->password;
	pthread_mutex_lock(&lock);
	s->next = *list;
	*list = s;
	pthread_mutex_unlock(&lock);
}

void sudo_free(struct sudo_source **list)
{
	for (struct sudo_source *s; (s = *list);) {
		*list = s->next;
		free(s->what);
		free(s->place);
		free(s);
	}
}
