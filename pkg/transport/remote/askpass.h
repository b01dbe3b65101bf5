/* Answers the questions of local commands such as ssh and ssh-add. They start hactl as their
 * SSH_ASKPASS, which forwards the question through the command's stdin. That is a socket to the
 * hactl process that started the command, and to no other. */
#ifndef REMOTE_ASKPASS_H
#define REMOTE_ASKPASS_H

#include "remote/transport.h"

/* Call this first in main(). If a command started hactl to ask a question, it does not return. */
void remote_askpass(int argc, char **argv);

/* ---- internal to this module ---- */

/* Appends shell exports that must precede the command. */
void askpass_prepare(struct buf *command);
/* Reads one question from fd and answers it. */
void askpass_reply(int fd, const struct remote_exec *e);

#endif
