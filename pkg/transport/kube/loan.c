#include "kube/loan.h"

#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>

#include "base/address.h"
#include "kube/parts.h"

/* Waits for an event of one or two sockets. Returns false when the loan has ended. */
static bool await(const struct kube_loan *loan, struct pollfd fds[static 3])
{
	fds[2] = (struct pollfd){ .fd = loan->ended, .events = POLLIN };
	while (poll(fds, 3, -1) < 0)
		if (errno != EINTR)
			return false;
	return !fds[2].revents;
}

static bool may_repeat(void)
{
	return errno == EAGAIN || errno == EINTR;
}

/* Returns false when either side has closed. */
static bool pass_on(const struct kube_loan *loan, int from, int to)
{
	struct pollfd fds[3] = { { .fd = to, .events = POLLOUT }, { .fd = -1 } };
	char data[32768];
	ssize_t len = recv(from, data, sizeof(data), MSG_DONTWAIT);

	for (ssize_t done = 0; done < len;) {
		ssize_t n = send(to, data + done, (size_t)(len - done),
				 MSG_DONTWAIT | MSG_NOSIGNAL);

		if (n < 0 && (!may_repeat() || !await(loan, fds)))
			return false;
		done += n > 0 ? n : 0;
	}
	return len > 0 || (len < 0 && may_repeat());
}

static void serve(const struct kube_loan *loan, int program)
{
	auto_err struct err ignored = ERR_INIT; /* the program reports the closed connection */
	auto_close int server = kube_dial_server(loan->client, &ignored);
	struct pollfd fds[3] = { { .fd = program, .events = POLLIN },
				 { .fd = server, .events = POLLIN } };

	while (server >= 0 && await(loan, fds))
		if ((fds[0].revents && !pass_on(loan, program, server)) ||
		    (fds[1].revents && !pass_on(loan, server, program)))
			return;
}

static void *relay(void *arg)
{
	const struct kube_loan *loan = arg;
	pthread_rwlock_t *in_use = loan->client->dial.in_use;
	struct pollfd fds[3] = { { .fd = loan->listener, .events = POLLIN }, { .fd = -1 } };

	while (await(loan, fds)) {
		auto_close int program = accept4(loan->listener, nullptr, nullptr, SOCK_CLOEXEC);

		if (program < 0)
			continue;
		if (in_use)
			pthread_rwlock_rdlock(in_use);
		serve(loan, program);
		if (in_use)
			pthread_rwlock_unlock(in_use);
	}
	return nullptr;
}

/* Returns the address of the port. The caller frees it. */
static char *start_relays(struct kube_loan *loan, struct err *err)
{
	struct sockaddr_in at = { .sin_family = AF_INET, .sin_addr = { htonl(INADDR_LOOPBACK) } };
	socklen_t len = sizeof(at);

	loan->ended = eventfd(0, EFD_CLOEXEC);
	loan->listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	bool works = loan->ended >= 0 && loan->listener >= 0 &&
		     bind(loan->listener, (struct sockaddr *)&at, len) == 0 &&
		     listen(loan->listener, SOMAXCONN) == 0 &&
		     getsockname(loan->listener, (struct sockaddr *)&at, &len) == 0;

	while (works && loan->nrelays < KUBE_LOAN_CONNECTIONS) {
		errno = pthread_create(&loan->relays[loan->nrelays], nullptr, relay, loan);
		works = !errno;
		loan->nrelays += works;
	}
	if (works)
		return buf_text("127.0.0.1:%d", ntohs(at.sin_port));
	(void)err_errno(err, "cannot open a port on 127.0.0.1 for the tunnel to the API");
	return nullptr;
}

int kube_lend(struct kube *k, struct kube_loan *loan, struct err *err)
{
	loan->client = k;
	loan->listener = loan->ended = -1;
	auto_free char *address = k->tunnel ? start_relays(loan, err) : kube_name_server(k);

	if (!address)
		return -1;
	auto_free char *url = buf_text("https://%s", address);
	const struct kube_context only = { .name = "hactl", .cluster = "hactl", .server = url };

	kube_config_write_all(&k->config, "hactl", &only, 1, 0, &loan->kubeconfig);
	loan->host = address_of_url(url);
	loan->server_name = k->config.verify_name;
	return 0;
}

void kube_end_loan(struct kube_loan *loan)
{
	if (!loan->client)
		return;
	if (loan->nrelays)
		eventfd_write(loan->ended, 1);
	for (int i = 0; i < loan->nrelays; i++)
		pthread_join(loan->relays[i], nullptr);
	auto_close_(&loan->listener);
	auto_close_(&loan->ended);
	buf_wipe(&loan->kubeconfig);
	free(loan->host);
	*loan = (struct kube_loan){};
}
