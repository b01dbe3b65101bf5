/* Marks a script's output with a nonce, to separate it from what the login prints. */
#ifndef REMOTE_FRAME_H
#define REMOTE_FRAME_H

#include "remote/remote.h"

struct frame {
	char nonce[33];
};

int frame_init(struct frame *f, struct err *err) MUST_CHECK;

/* Reduces res to the output between the nonces, and sets its status to the script's. If a nonce is
 * missing, err explains why the script did not start or did not finish. */
int frame_strip(const struct frame *f, struct remote_result *res, struct err *err) MUST_CHECK;

/* Returns true if remote-root.sh printed the line "NONCE:WORD" before the frame. */
bool frame_contains(const struct frame *f, const struct remote_result *res, const char *word);

/* Returns true if sudo has refused the password. */
bool frame_has_wrong_password(const struct remote_result *res);

/* Appends the last 3 lines of text (400 bytes at most) as one line without control characters. */
void frame_last_lines(const struct buf *text, struct buf *out);

/* Splits output into lines as it arrives, and omits the frame. */
struct frame_lines {
	const struct frame *frame;
	void (*on_line)(void *ctx, int fd, const char *line, size_t len);
	void *ctx;
	struct frame_stream {
		struct buf line;
		bool begun, blank; /* blank: holds back an empty line that may be the trailer's */
	} streams[2];
};

/* Use as on_output of struct remote_exec. ctx is a struct frame_lines. */
void frame_output(void *ctx, int fd, const char *data, size_t len);
void frame_lines_release(struct frame_lines *l);

#endif
