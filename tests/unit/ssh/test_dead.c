/* Peers that stop answering while a command runs: sshd stopped, cable pulled, bastion stopped. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <net/if.h>
#include <sched.h>
#include <sys/ioctl.h>

#include "peer.h"
#include "remote/hold.h"
#include "ssh/session.h"

static struct sshd dead, living;

/* true: 127.0.0.1 is this program's own, and may be taken down.  Needs root. */
static bool own_network;

static void set_loopback(bool up)
{
	struct ifreq request = { .ifr_name = "lo", .ifr_flags = (short)(up ? IFF_UP | IFF_RUNNING : 0) };
	auto_close int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);

	assert_int_equal(ioctl(fd, SIOCSIFFLAGS, &request), 0);
}

static int setup(void **state)
{
	auto_err struct err err = ERR_INIT;

	(void)state;
	unsetenv("SSH_AUTH_SOCK");
	own_network = unshare(CLONE_NEWNET) == 0;
	if (own_network)
		set_loopback(true);
	sshd_prepare(&dead);
	sshd_prepare(&living);
	SYSTEM("cp %s/id.pub %s/authorized_keys", dead.dir, living.dir);
	sshd_start(&dead, NULL);
	sshd_know(&dead, "ed25519");
	sshd_start(&living, NULL);
	sshd_know(&living, "ed25519");
	return ssh_init(&err);
}

static int teardown(void **state)
{
	(void)state;
	sshd_remove(&dead);
	sshd_remove(&living);
	return 0;
}

static struct remote *connect_to(const struct sshd *d, const struct login *via, int alive_ms)
{
	auto_err struct err err = ERR_INIT;
	auto_client struct sshd_client c, key;
	struct remote *r;

	sshd_client_init(&c, d, "id");
	sshd_client_init(&key, &dead, "id"); /* logs in everywhere */
	c.login.identity_files = key.login.identity_files;
	c.login.alive_interval_ms = alive_ms;
	c.login.alive_count = 3;
	c.login.via = via;
	r = log_in(&c.login, &err);
	if (!r)
		fail_msg("%s", err.msg);
	r->root = REMOTE_ROOT_NONE;
	return r;
}

static void stop_beside_a_login(const struct sshd *d)
{
	peer_stop(d);
	remote_close(connect_to(&living, NULL, 0));
}

static void a_stopped_sshd_is_noticed_in_ten_seconds_or_what_is_asked_for(void **state)
{
	(void)state;
	peer_assert_lost(connect_to(&dead, NULL, 0), (struct peer_fault){ stop_beside_a_login, &dead }, 9000, "no data for 9 s");
	peer_assert_lost(connect_to(&dead, NULL, 1000), (struct peer_fault){ peer_stop, &dead }, 3000, "no data for 3 s");
	sshd_signal(&dead, "KILL");
}

static void a_stopped_bastion_is_noticed(void **state)
{
	auto_client struct sshd_client bastion;

	(void)state;
	bastions = openssh_bastions_new();
	sshd_client_init(&bastion, &dead, "id");
	peer_assert_lost(connect_to(&living, &bastion.login, 0), (struct peer_fault){ peer_stop, &dead }, 9000, "");
	sshd_signal(&dead, "KILL");
	openssh_bastions_free(bastions);
}

/* Lets a beat be due, and waits for the answer to its keep-alive. */
static void assert_beat_is_answered(struct remote *r)
{
	slow_pass(3000);
	assert_int_equal(remote_keep_alive(r), 0);
	struct ssh_session *s = (struct ssh_session *)r;

	AWAIT(s->received != s->held.seen || poll(&(struct pollfd){ .fd = s->fd, .events = POLLIN }, 1, 0));
}

/* Nothing comes back from a node that is dead behind its bastion, and what is sent to it is taken. */
static void a_held_command_behind_a_bastion_is_known_to_be_lost(void **state)
{
	auto_err struct err err = ERR_INIT;
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_client struct sshd_client c, via;
	const struct remote_cmd cmd = { .script = "printf '\\n%s held\\n' \"$hactl_nonce\"; while read -r x; do :; done" };
	struct remote *r;

	(void)state;
	bastions = openssh_bastions_new();
	sshd_client_init(&via, &living, "id");
	sshd_client_init(&c, &dead, "id");
	via.login.identity_files = c.login.identity_files;
	c.login.via = &via.login;
	r = log_in(&c.login, &err);
	if (!r)
		fail_msg("%s", err.msg);
	r->root = REMOTE_ROOT_NONE;
	assert_int_equal(remote_hold(r, &cmd, &res, &err), 1);
	for (int i = 0; i < 5; i++)
		assert_beat_is_answered(r);
	sshd_signal(&dead, "STOP");
	AWAIT(slow_pass(3000), remote_keep_alive(r) < 0);
	sshd_signal(&dead, "CONT");
	remote_close(r);
	openssh_bastions_free(bastions);
}

static void pull_cable(const struct sshd *)
{
	set_loopback(false);
}

static void a_pulled_cable_is_noticed_too(void **state)
{
	(void)state;
	if (!own_network) {
		print_message("NOT TESTED: without root no cable can be pulled\n");
		skip();
	}
	peer_assert_lost(connect_to(&living, NULL, 1000), (struct peer_fault){ pull_cable, NULL }, 3000, "");
	set_loopback(true);
	sshd_signal(&living, "KILL");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_stopped_sshd_is_noticed_in_ten_seconds_or_what_is_asked_for),
		cmocka_unit_test(a_stopped_bastion_is_noticed),
		cmocka_unit_test(a_held_command_behind_a_bastion_is_known_to_be_lost),
		cmocka_unit_test(a_pulled_cable_is_noticed_too),
	};

	return cmocka_run_group_tests(tests, setup, teardown);
}
