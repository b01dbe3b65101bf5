#include "remote/askpass.h"

#include <poll.h>
#include <string.h>
#include <sys/socket.h>

#define MAX_TEXT 4096 /* ssh reads no more */

void askpass_prepare(struct buf *command)
{
	char program[MAX_TEXT];
	ssize_t n = readlink("/proc/self/exe", program, sizeof(program) - 1);

	program[n > 0 ? n : 0] = '\0';
	buf_puts(command, "export SSH_ASKPASS=");
	remote_quote(command, program);
	buf_printf(command, " SSH_ASKPASS_REQUIRE=force DISPLAY=: HACTL_ASKS=%d\n", (int)getpid());
}

/* A question ends with a NUL. Its answer ends with a newline; a NUL alone means no answer. */
void askpass_reply(int fd, const struct remote_exec *e)
{
	auto_wipe struct buf answer = BUF_INIT;
	char question[MAX_TEXT];
	ssize_t n = recv(fd, question, sizeof(question) - 1, MSG_DONTWAIT);

	if (n <= 0)
		return;
	question[n] = '\0';
	buf_reserve(&answer, MAX_TEXT);
	if (e->answer(e->ctx, question, &answer) < 0) {
		buf_wipe(&answer);
		buf_add(&answer, "", 1);
	} else {
		buf_puts(&answer, "\n");
	}
	(void)!send(fd, answer.data, answer.len, MSG_NOSIGNAL);
}

void remote_askpass(int argc, char **argv)
{
	const char *asks = getenv("HACTL_ASKS"), *kind = getenv("SSH_ASKPASS_PROMPT");
	struct ucred peer = { 0 };
	char c;

	if (!asks || argc != 2)
		return;
	if (kind && !strcmp(kind, "none")) /* a key must be touched; ssh ends this process */
		poll(NULL, 0, -1);
	/* Stdin is not hactl's socket if the user's ProxyCommand has started this ssh. */
	if (kind ||
	    getsockopt(0, SOL_SOCKET, SO_PEERCRED, &peer, &(socklen_t){ sizeof(peer) }) < 0 ||
	    peer.pid != atoi(asks) ||
	    send(0, argv[1], strnlen(argv[1], MAX_TEXT - 2) + 1, MSG_NOSIGNAL) < 0)
		_exit(1);
	while (read(0, &c, 1) == 1 && c)
		if (write(1, &c, 1) != 1 || c == '\n')
			_exit(c != '\n');
	_exit(1);
}
