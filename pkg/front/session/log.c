#include "session/log.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/mask.h"
#include "base/safe.h"
#include "term/term.h"

#define MAX_FILE (64 << 20) /* keeps a 'status --watch' of several weeks from filling the disk */
#define TRACED_OUTPUT (1 << 20)

struct sink {
	int fd; /* -1 if there is none, or after an error */
	size_t left;
};

struct log {
	struct sink file, trace;
	char *path;
	struct remote_log hook;
	pthread_mutex_t lock; /* keeps records whole */
};

static void stamp(struct buf *out)
{
	int64_t ms = clock_wall_ms();
	char text[CLOCK_TEXT];

	buf_printf(out, "%.19s.%03dZ ", clock_date((time_t)(ms / 1000), text), (int)(ms % 1000));
}

/* Closes the file after an error: a run does not fail because of its log. */
static void write_to(struct sink *s, const char *text, size_t len)
{
	static const char full[] = "size limit reached; nothing more is logged\n";

	if (len > s->left) {
		text = full;
		len = sizeof(full) - 1;
		s->left = len;
	}
	s->left -= len;
	while (s->fd >= 0 && len) {
		ssize_t n = write(s->fd, text, len);

		if (n < 0 && errno == EINTR)
			continue;
		if (n <= 0) {
			s->left = 0;
			break;
		}
		text += n;
		len -= (size_t)n;
	}
	if (!s->left && s->fd > 2)
		close(s->fd);
	if (!s->left)
		s->fd = -1;
}

static void write_record(struct sink *s, const struct remote_record *rec, size_t max_output)
{
	auto_buf struct buf text = BUF_INIT;

	if (s->fd < 0)
		return;
	stamp(&text);
	remote_record_text(rec, max_output, &text);
	write_to(s, buf_str(&text), text.len);
}

static void record(void *ctx, const struct remote_record *rec)
{
	struct log *l = ctx;

	pthread_mutex_lock(&l->lock);
	write_record(&l->file, rec, REMOTE_LOG_OUTPUT);
	write_record(&l->trace, rec, TRACED_OUTPUT);
	pthread_mutex_unlock(&l->lock);
}

void log_line(struct log *l, const char *node, const char *fmt, ...)
{
	auto_buf struct buf line = BUF_INIT;
	auto_wipe struct buf safe = BUF_INIT;
	auto_free char *text = NULL;
	va_list ap;

	if (!l)
		return;
	va_start(ap, fmt);
	text = buf_vtext(fmt, ap);
	va_end(ap);
	safe_add(&safe, text, strlen(text), "\n\t");
	for (char *c = safe.data; c && *c; c++)
		*c = *c == '\n' ? ' ' : *c;
	if (safe.len)
		mask_secrets(safe.data);
	pthread_mutex_lock(&l->lock);
	stamp(&line);
	buf_printf(&line, "%s%s%s\n", node ? node : "", node ? ": " : "", buf_str(&safe));
	write_to(&l->file, buf_str(&line), line.len);
	write_to(&l->trace, buf_str(&line), line.len);
	pthread_mutex_unlock(&l->lock);
}

/* ---- files ---- */

/* Opens the user's file, which keeps its mode. A pipe without a reader is an error, not a wait. */
static int open_given(const char *path, struct err *err)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC | O_NONBLOCK | O_NOCTTY,
		      0600);

	if (fd < 0)
		return err_errno(err, "%s", path);
	fcntl(fd, F_SETFL, O_APPEND);
	return fd;
}

/* Returns "ssh-setup-" for "ssh setup", to start a file name. The caller frees it. */
static char *prefix_of(const char *command)
{
	char *prefix = buf_text("%s-", command);

	for (char *c = prefix; *c; c++)
		if (*c == ' ' || *c == '/')
			*c = '-';
	return prefix;
}

static int open_new(struct log *l, const struct log_options *o, const char *prefix, struct err *err)
{
	char when[CLOCK_TEXT];
	int fd;

	l->path = buf_text("%s/%s%s-%d.log", o->dir, prefix, clock_stamp(time(NULL), when),
			   (int)getpid());
	if (file_mkdirs(o->dir, 0700, err) < 0)
		return -1;
	fd = open(l->path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC | O_NOFOLLOW, 0600);
	return fd < 0 ? err_errno(err, "%s", l->path) : fd;
}

static int open_log(struct log *l, const struct log_options *o, struct err *err)
{
	auto_free char *prefix = prefix_of(o->command), *pattern = NULL;

	if (o->file && !strcmp(o->file, "none"))
		return -1;
	if (o->file && !strcmp(o->file, "-"))
		return 2;
	if (o->file) {
		l->path = MUST(strdup(o->file));
		return open_given(o->file, err);
	}
	l->file.fd = open_new(l, o, prefix, err);
	pattern = buf_text("%s[0-9]*.log", prefix);
	if (l->file.fd >= 0)
		file_keep_newest(o->dir, pattern, LOG_KEPT);
	return l->file.fd;
}

/* HACTL_TRACE names a second place for the log, which gets more of the nodes' output. An error is
 * only a warning, so that the run keeps its ordinary log. */
static int open_trace(void)
{
	auto_err struct err why = ERR_INIT;
	const char *to = getenv("HACTL_TRACE");
	int fd = -1;

	if (!to || !*to || !strcmp(to, "0") || !strcmp(to, "false"))
		return -1;
	if (!strcmp(to, "1") || !strcmp(to, "2") || !strcmp(to, "true"))
		return 2;
	if (*to != '/')
		term_printf(stderr,
			    "warning: HACTL_TRACE is '%s'; use 1 for standard error, or an "
			    "absolute path\n",
			    to);
	else if ((fd = open_given(to, &why)) < 0)
		term_printf(stderr, "warning: HACTL_TRACE: %s; choose another file\n", why.msg);
	return fd;
}

struct log *log_open(const struct log_options *o, struct err *err)
{
	struct log *l = MUST(calloc(1, sizeof(*l)));

	pthread_mutex_init(&l->lock, NULL);
	l->hook = (struct remote_log){ record, l };
	l->file.fd = open_log(l, o, err);
	l->file.left = l->file.fd == 2 ? SIZE_MAX : MAX_FILE;
	l->trace = (struct sink){ open_trace(), SIZE_MAX };
	if (err->msg) {
		log_close(l);
		return NULL;
	}
	if (l->file.fd == 2 && l->trace.fd == 2)
		l->file.fd = -1;
	log_line(l, NULL, "hactl %s: process %d, user %d, %s", o->command, (int)getpid(),
		 (int)getuid(), o->config);
	return l;
}

void log_close(struct log *l)
{
	if (!l)
		return;
	if (l->file.fd > 2)
		close(l->file.fd);
	if (l->trace.fd > 2)
		close(l->trace.fd);
	pthread_mutex_destroy(&l->lock);
	free(l->path);
	free(l);
}

const struct remote_log *log_hook(const struct log *l)
{
	return l ? &l->hook : NULL;
}

const char *log_path(const struct log *l)
{
	return l ? l->path : NULL;
}

bool log_on_terminal(const struct log *l)
{
	return l && (l->file.fd == 2 || l->trace.fd == 2) && isatty(2);
}
