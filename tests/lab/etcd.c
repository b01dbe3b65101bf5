/* etcd 3.4 for a kubeadm that knows 3.6: the laboratory has no newer one. Two options have older names,
 * and what asks for /livez or /readyz is answered with /health. As in 3.5 and later, a member that comes back
 * does not upset the leader. */
#include <arpa/inet.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#define REAL "/usr/local/lib/etcd"

static const char *const options[][2] = {
	{ "--feature-gates=InitialCorruptCheck=true", "--experimental-initial-corrupt-check=true" },
	{ "--watch-progress-notify-interval=5s", "--experimental-watch-progress-notify-interval=5s" },
	{ "--listen-metrics-urls=http://127.0.0.1:2381", "--listen-metrics-urls=http://127.0.0.1:2382" },
};

static int open_port(int port, int (*use)(int, const struct sockaddr *, socklen_t))
{
	struct sockaddr_in a = { .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
	int fd = socket(AF_INET, SOCK_STREAM, 0), yes = 1;

	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof(yes));
	return use(fd, (struct sockaddr *)&a, sizeof(a)) < 0 ? close(fd), -1 : fd;
}

/* Answers one client after the other, so none may stall or end it: the kubelet would restart etcd. */
static void answer(int client)
{
	const struct timeval limit = { .tv_sec = 3 };
	char buf[4096], path[200] = "";
	int etcd = open_port(2382, connect);
	ssize_t n;

	setsockopt(client, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit));
	setsockopt(etcd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit));
	n = read(client, buf, sizeof(buf) - 1);
	buf[n > 0 ? n : 0] = '\0';
	sscanf(buf, "GET %199s", path);
	if (!strcmp(path, "/livez") || !strcmp(path, "/readyz"))
		strcpy(path, "/health");
	if (etcd >= 0 && n > 0)
		dprintf(etcd, "GET %s HTTP/1.0\r\n\r\n", path);
	while (etcd >= 0 && n > 0 && (n = read(etcd, buf, sizeof(buf))) > 0)
		n = write(client, buf, (size_t)n);
	if (n < 0)
		perror("etcd-health");
	close(etcd);
	close(client);
}

int main(int argc, char **argv)
{
	bool chosen = false; /* etcd refuses the option and the variable together */
	int fd;

	for (int i = 1; i < argc; i++) {
		chosen |= !strncmp(argv[i], "--pre-vote", 10);
		for (size_t o = 0; o < sizeof(options) / sizeof(*options); o++)
			if (!strcmp(argv[i], options[o][0]))
				argv[i] = (char *)options[o][1];
	}
	if (!chosen)
		setenv("ETCD_PRE_VOTE", "true", 0);
	if (argc == 2 || fork() > 0) { /* for --version, nothing else runs */
		execv(REAL "/etcd", argv);
		return 127;
	}
	signal(SIGPIPE, SIG_IGN);
	prctl(PR_SET_NAME, "etcd-health");
	while ((fd = open_port(2381, bind)) < 0 || listen(fd, 16) < 0) /* an etcd that is still ending has it */
		sleep(1);
	for (;;)
		answer(accept(fd, NULL, NULL));
}
