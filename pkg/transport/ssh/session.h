/* Internal to pkg/transport/ssh: one connection. */
#ifndef SSH_SESSION_H
#define SSH_SESSION_H

#include <libssh2.h>
#include <pthread.h>
#include <stdint.h>

#include "base/strs.h"
#include "login/login.h"
#include "login/trust.h"
#include "remote/transport.h"
#include "ssh/ssh.h"

enum ssh_end { SSH_ALIVE, SSH_TIMEOUT, SSH_INTERRUPTED, SSH_SILENT };

struct ssh_session {
	struct remote remote; /* must be first, for casts from struct remote */
	LIBSSH2_SESSION *lib;
	int fd;
	pid_t stream;           /* the command that connects to the host; 0: none */
	char *name;             /* user@host:port */
	bool ready;             /* logged in */
	LIBSSH2_CHANNEL *first; /* opened by the login, for the first command; or NULL */
	_Atomic bool broken;    /* cannot be used any more */
	bool closing;           /* do not read any more */
	int ask_ms, silence_ms;
	int64_t deadline_ms;        /* of the current operation; INT64_MAX: none */
	unsigned long received;     /* number of bytes, to notice new ones */
	unsigned long used;         /* bytes of commands' output and tunnels among them */
	bool dropped;               /* the peer ended the connection */
	int64_t heard_ms, asked_ms; /* when the peer last sent data, and was last probed */
	int64_t listened_ms;        /* when hactl last waited for data */
	enum ssh_end end;           /* why the last wait has ended */

	/* Held by the thread that uses the session, in exec.c or hold.c. */
	pthread_mutex_t use;
	struct ssh_held {
		LIBSSH2_CHANNEL *channel; /* NULL: no held command */
		int64_t due_ms;           /* when to send the next line */
		int64_t heard_ms;         /* when new data was last noticed */
		unsigned long seen;       /* value of received at that time */
		_Atomic bool gone;
	} held;

	/* While a tunnel is open, its thread uses the session, and may set broken and held.gone. */
	pthread_mutex_t lock;
	pthread_cond_t idle;
	pthread_t pump;
	bool pump_started, tunnel_open, tunnel_stop;
};

/* tcp.c: connects before deadline_ms. Tries another address every 250 ms until one answers. */
int ssh_tcp_connect(const char *host, int port, int64_t deadline_ms, int silence_ms,
		    struct err *err);

/* algorithms.c: sets what to offer. Returns -1 if libssh2 has nothing that ssh_config allows. */
int ssh_prefer(struct ssh_session *s, const struct login *l, const struct login_trust *t,
	       struct err *err);

/* Connects and checks the host key. Closes the previous connection, if there is one. */
int ssh_open(struct ssh_session *s, const struct login *l, enum ssh_remedy *remedy,
	     struct err *err);

/* login.c: connects and logs in. */
int ssh_log_in(struct ssh_session *s, const struct login *l, enum ssh_remedy *remedy,
	       struct err *err);

/* hold.c: sends the held command a line if one is due. Called by every wait. */
void ssh_beat_if_due(struct ssh_session *s, int64_t now);
int ssh_beat(struct remote *r);
void ssh_unhold(struct remote *r);

/* exec.c, tunnel.c */
int ssh_hold(struct remote *r, const struct remote_exec *e, struct remote_result *res,
	     struct err *err);
int ssh_exec(struct remote *r, const struct remote_exec *e, struct remote_result *res,
	     struct err *err);
int ssh_tunnel(struct remote *r, const char *host, int port, int *fd, struct err *err);
void ssh_tunnel_end(struct ssh_session *s);
/* Waits until no tunnel is open, so that the calling thread can use the session. */
int ssh_acquire(struct ssh_session *s, int timeout_ms, struct err *err);

#endif
