#include "connect/ask.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <termios.h>

#include "remote/remote.h"
#include "term/term.h"

#define TERMINAL "/dev/tty"
#define MAX_LINE 1024
#define SLICE_MS 100

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct term *shown;
static const _Atomic int *stop_asked;
static bool is_forbidden;

void ask_forbid(bool forbids)
{
	is_forbidden = forbids;
}

bool ask_is_possible(void)
{
	return !is_forbidden && isatty(0) && isatty(2);
}

void ask_configure(struct term *display, const _Atomic int *stop)
{
	shown = display;
	stop_asked = stop;
}

void ask_lock(void)
{
	pthread_mutex_lock(&lock);
}

void ask_unlock(void)
{
	pthread_mutex_unlock(&lock);
}

/* ---- terminal without echo; a signal ends the question first, then the program ---- */

static struct termios before;
static volatile sig_atomic_t changed_fd = -1, caught;
static const int deadly[] = { SIGINT, SIGTERM, SIGHUP, SIGQUIT };
#define NDEADLY countof(deadly)

static void note(int number)
{
	caught = number;
}

/* Leaves signals alone that the program handles itself. */
static void catch_deadly(struct sigaction old[NDEADLY])
{
	const struct sigaction sa = { .sa_handler = note };

	for (size_t i = 0; i < NDEADLY; i++)
		if (sigaction(deadly[i], NULL, &old[i]) == 0 && old[i].sa_handler == SIG_DFL)
			sigaction(deadly[i], &sa, NULL);
}

static void release_deadly(const struct sigaction old[NDEADLY])
{
	for (size_t i = 0; i < NDEADLY; i++)
		if (old[i].sa_handler == SIG_DFL)
			sigaction(deadly[i], &old[i], NULL);
	if (caught)
		raise(caught);
	caught = 0;
}

void ask_restore(void)
{
	int fd = changed_fd;

	if (fd >= 0)
		tcsetattr(fd, TCSAFLUSH, &before);
	changed_fd = -1;
}

static void hide_typing(int fd)
{
	struct termios now;

	if (tcgetattr(fd, &now) < 0)
		return;
	if (changed_fd < 0)
		before = now;
	changed_fd = fd;
	now.c_lflag &= ~(tcflag_t)(ECHO | ECHOE | ECHOK);
	now.c_lflag |= ECHONL;
	tcsetattr(fd, TCSAFLUSH, &now);
}

/* After Ctrl-Z and fg, the shell has turned the echo on again. */
static bool typing_is_shown(int fd)
{
	struct termios now;

	return tcgetattr(fd, &now) == 0 && now.c_lflag & ECHO;
}

static void print(int fd, const char *prompt)
{
	int out = dup(fd);
	FILE *f = out < 0 ? NULL : fdopen(out, "w");

	if (f) {
		term_print_safe(f, prompt);
		fclose(f); /* also closes out */
	} else if (out >= 0) {
		close(out);
	}
}

static int wait_for_line(int fd, const char *prompt, bool echo, struct err *err)
{
	struct pollfd p = { .fd = fd, .events = POLLIN };

	while (poll(&p, 1, SLICE_MS) <= 0) {
		if (caught || remote_interrupted() || (stop_asked && *stop_asked))
			return err_set(err, ERR_INTERRUPTED, "interrupted");
		if (!echo && typing_is_shown(fd)) {
			hide_typing(fd);
			print(fd, prompt);
		}
	}
	return 0;
}

static int read_line(int fd, const char *prompt, bool echo, struct buf *answer, struct err *err)
{
	char line[MAX_LINE];
	ssize_t n = -1;
	int rc = wait_for_line(fd, prompt, echo, err);

	if (rc < 0)
		return rc;
	do
		n = read(fd, line, sizeof(line));
	while (n < 0 && errno == EINTR && !caught);
	if (n <= 0)
		rc = err_set(err, ERR_CONNECT, "no answer to '%s'", prompt);
	else if (line[n - 1] != '\n')
		rc = err_set(err, ERR_CONNECT, "the answer is longer than %d characters",
			     MAX_LINE - 1);
	else
		buf_add(answer, line, (size_t)n - 1);
	explicit_bzero(line, sizeof(line));
	return rc;
}

static int ask(void *, const char *prompt, bool echo, struct buf *answer, struct err *err)
{
	auto_close int fd = open(TERMINAL, O_RDWR | O_NOCTTY | O_CLOEXEC);
	struct sigaction old[NDEADLY];
	int rc;

	if (fd < 0)
		return err_errno(err, "%s", TERMINAL);
	ask_lock();
	if (shown)
		term_hide(shown);
	catch_deadly(old);
	if (!echo)
		hide_typing(fd);
	print(fd, prompt);
	rc = read_line(fd, prompt, echo, answer, err);
	if (rc < 0)
		print(fd, "\n");
	ask_restore();
	release_deadly(old);
	ask_unlock();
	return rc;
}

/* Returns false if there is no terminal. */
static bool ask_terminal(const char *question, struct buf *answer)
{
	auto_err struct err ignored = ERR_INIT;

	return ask_is_possible() && ask(NULL, question, true, answer, &ignored) == 0;
}

bool ask_yes(const char *question)
{
	auto_buf struct buf answer = BUF_INIT;

	return ask_terminal(question, &answer) &&
	       (*buf_str(&answer) == 'y' || *buf_str(&answer) == 'Y');
}

/* Returns true if the answer is this word. */
static bool ask_word(const char *question, const char *word)
{
	auto_buf struct buf answer = BUF_INIT;

	return ask_terminal(question, &answer) && !strcmp(buf_str(&answer), word);
}

int ask_need_terminal(const char *what, struct err *err)
{
	if (ask_is_possible())
		return 0;
	return err_set(err, ERR_USAGE, "%s confirm with --yes when %s", what,
		       is_forbidden ? "the output is JSON" : "there is no terminal");
}

int ask_destroy(const char *yes_destroy, const struct inventory *inv, const char *what,
		struct err *err)
{
	auto_buf struct buf question = BUF_INIT;

	/* the nodes show no cluster, and an earlier release would have given it this name */
	if (yes_destroy && inv->is_unnamed && !strcmp(yes_destroy, INV_USUAL_NAME))
		return 0;
	if (yes_destroy && strcmp(yes_destroy, inv->name))
		return err_set(err, ERR_USAGE, "--yes-destroy: the cluster in %s is '%s', not '%s'",
			       inv->path, inv->name, yes_destroy);
	buf_printf(&question, "%s\nType the cluster's name to continue: ", what);
	if (yes_destroy || ask_word(buf_str(&question), inv->name))
		return 0;
	if (ask_is_possible())
		return err_set(err, ERR_USAGE,
			       "cancelled: the answer was not '%s'; nothing was changed",
			       inv->name);
	return err_set(err, ERR_USAGE, "cancelled; nothing was changed (%s, use --yes-destroy %s)",
		       is_forbidden ? "with -o json" : "without a terminal", inv->name);
}

struct login_secrets *ask_secrets_new(void)
{
	auto_close int fd = open(TERMINAL, O_RDWR | O_NOCTTY | O_CLOEXEC);

	return login_secrets_new(fd < 0 ? NULL : &(struct login_asker){ ask, NULL });
}
