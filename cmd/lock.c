#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cmd.h"
#include "run/lock.h"
#include "session/session.h"
#include "session/stop.h"

static const struct cli_opt opts[] = {
	SESSION_OPTS_LOCK,
	OPT_END,
};

/* Without a command: prints whether the cluster is locked. */
static int tell(struct run *run, struct err *err)
{
	bool reached = false;

	if (node_connect_all(run, err) < 0)
		return -1;
	run_flush(run);
	for (size_t i = 0; i < run->n; i++) {
		auto_buf struct buf who = BUF_INIT;
		struct node *n = &run->nodes[i];

		if (!n->remote)
			continue;
		reached = true;
		if (run_lock_holder(n, &who, err) < 0)
			return err_wrap(err, "%s", n->name);
		if (who.len)
			return err_set(err, ERR_LOCKED,
				       "%s: another run is changing this cluster: %s", n->name,
				       buf_str(&who));
	}
	if (!reached)
		return err_set(err, ERR_CONNECT, "cannot reach any control-plane node");
	puts("free");
	return 0;
}

/* Replaces this process. Returns only if that fails. */
static void become(char **words, pid_t parent, int failed)
{
	int why;

	prctl(PR_SET_PDEATHSIG, SIGTERM); /* without hactl, there is no lock */
	if (getppid() != parent)
		return;
	signal(SIGPIPE, SIG_DFL); /* hactl ignores it, but the command must not */
	execvp(words[0], words);
	why = errno;
	(void)!write(failed, &why, sizeof(why));
}

/* Returns 0, or why the command could not start. */
static int start(char **words, pid_t *pid)
{
	pid_t parent = getpid();
	int why = 0, ends[2];

	if (pipe2(ends, O_CLOEXEC) < 0)
		return errno;
	*pid = fork();
	if (*pid == 0) {
		become(words, parent, ends[1]);
		_exit(127);
	}
	why = *pid < 0 ? errno : 0;
	close(ends[1]);
	if (*pid > 0 && read(ends[0], &why, sizeof(why)) != sizeof(why))
		why = 0;
	close(ends[0]);
	return why;
}

/* Waits for the command. Passes on a stop, unless the terminal has already told the command. */
static int await(const struct run *run, pid_t pid)
{
	struct clock_poll poll = clock_poll_start(INT_MAX, 50);
	bool told = false;

	for (;;) {
		siginfo_t end = { .si_pid = 0 };

		if (waitid(P_PID, (id_t)pid, &end, WEXITED | WNOWAIT | WNOHANG) < 0 &&
		    errno != EINTR)
			return -1;
		if (end.si_pid)
			return 0;
		if (run_stopped(run) && !told && (stop_signal != SIGINT || !isatty(0)))
			kill(pid, stop_signal ? stop_signal : SIGTERM);
		told = run_stopped(run);
		clock_poll_pause(&poll);
	}
}

static int tell_end(const char *command, int status, struct err *err)
{
	if (WIFEXITED(status) && WEXITSTATUS(status) == 0)
		return 0;
	return WIFEXITED(status) ? err_set(err, (enum err_kind)WEXITSTATUS(status),
					   "%s: exit status %d", command, WEXITSTATUS(status)) :
				   err_set(err, (enum err_kind)(128 + WTERMSIG(status)),
					   "%s: killed by signal %d", command, WTERMSIG(status));
}

/* With a command: runs it while holding the lock. */
static int hold(struct run *run, struct err *err)
{
	char **words = run->data;
	int status, rc;
	bool locked;
	pid_t pid = 0;

	if (node_connect_all(run, err) < 0 || run_lock(run, err) < 0)
		return -1;
	run_flush(run);
	if (!run_lock_guards(run, 0))
		return err_set(
			err, ERR_CONNECT,
			"%s was not run: cannot reach any control-plane node to lock the cluster",
			words[0]);
	rc = start(words, &pid);
	if (rc)
		return err_set(err, ERR_FAILED, "%s: %s", words[0], strerror(rc));
	run_lock_guards(run, pid);
	if (await(run, pid) < 0)
		return err_errno(err, "%s", words[0]);
	locked = run_lock_guards(run, 0);
	if (waitpid(pid, &status, 0) < 0)
		return err_errno(err, "%s", words[0]);
	if (!locked)
		return err_set(err, ERR_CONNECT,
			       "stopped %s: the lock was lost, because no control-plane node can "
			       "be reached",
			       words[0]);
	return tell_end(words[0], status, err);
}

static int run(const void *data, char **operands, struct err *err)
{
	const struct session s = {
		.command = *operands ? operands[0] : "lock",
		.row = "lock",
		.not_hosted = true,
		.part = session_ask_control_plane,
		.recipe = *operands ? hold : tell,
		.data = operands,
		.changes = *operands,
		.quiet = true,
	};

	return session(data, &s, err);
}

const struct cli_cmd cmd_lock = {
	.name = "lock",
	.summary = "lock the cluster while a command runs",
	.description =
		"hactl locks the control-plane nodes while it changes a cluster, so that two runs "
		"cannot collide. Without a command, prints 'free', or who holds the lock (exit "
		"status 8). With a command, takes the lock, runs the command on this machine, and "
		"releases the lock; the exit status is the command's.\n\n"
		"A lock ends at the latest 15 seconds after its owner disconnects.",
	.operands = "[-- COMMAND [ARGUMENT...]]",
	.max_operands = -1,
	.examples = "hactl lock\n"
		    "# keep other runs out during a backup\n"
		    "hactl lock --wait -- ./backup-etcd.sh",
	.opts = opts,
	.common = session_common_opts,
	.opts_size = sizeof(struct session_opts),
	.run = run,
};
