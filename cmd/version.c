#include "cmd.h"
#include "session/session.h"

struct version_opts {
	int output;
};

static const struct cli_opt opts[] = {
	OPT_CHOICE(struct version_opts, output, 'o', "output", session_outputs,
		   "output format (default: text)"),
	OPT_END,
};

static int run(const void *data, char **operands, struct err *err)
{
	const struct version_opts *o = data;

	(void)operands;
	(void)err;
	puts(o->output == SESSION_JSON ? "{\"version\":\"" HACTL_VERSION "\"}" :
					 "hactl " HACTL_VERSION);
	return 0;
}

const struct cli_cmd cmd_version = {
	.name = "version",
	.summary = "print the version",
	.opts = opts,
	.opts_size = sizeof(struct version_opts),
	.run = run,
};
