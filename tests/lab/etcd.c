/* Starts etcd 3.5 for a kubeadm that expects 3.6, where two options have new names. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define REAL "/usr/local/lib/etcd/etcd"

static const char *const options[][2] = {
	{ "--feature-gates=InitialCorruptCheck=true", "--experimental-initial-corrupt-check=true" },
	{ "--watch-progress-notify-interval=5s", "--experimental-watch-progress-notify-interval=5s" },
};

int main(int argc, char **argv)
{
	for (int i = 1; i < argc; i++)
		for (size_t o = 0; o < sizeof(options) / sizeof(*options); o++)
			if (!strcmp(argv[i], options[o][0]))
				argv[i] = (char *)options[o][1];
	execv(REAL, argv);
	perror(REAL);
	return 127;
}
