/* copy CONFIG FILE SHA256: sends FILE to /var/tmp/copy on all nodes, as --from does with each of its files. */
#include <fcntl.h>
#include <stdio.h>
#include <sys/resource.h>
#include <unistd.h>

#include "run/send.h"
#include "session/session.h"

static struct node_source file = { .name = "the file" };

static int send_one(struct node *n, struct err *err)
{
	return node_send(n, "copy", &file, "/var/tmp/copy", err);
}

static int send_all(struct run *r, struct err *err)
{
	return node_connect_all(r, err) < 0 ? -1 : run_each(r, NULL, 0, send_one, err);
}

int main(int argc, char **argv)
{
	const struct session s = { .command = "copy", .recipe = send_all, .quiet = true };
	auto_err struct err err = ERR_INIT;
	struct rusage used;

	if (argc != 4 || (file.fd = open(argv[2], O_RDONLY)) < 0)
		return 2;
	file.size = lseek(file.fd, 0, SEEK_END);
	file.sha256 = argv[3];
	if (session(&(struct session_opts){ .config = argv[1] }, &s, &err) < 0) {
		fprintf(stderr, "%s\n", err.msg);
		return 1;
	}
	getrusage(RUSAGE_SELF, &used);
	printf("%ld\n", used.ru_maxrss / 1024);
	return 0;
}
