#include <string.h>

#include "cmd.h"
#include "tmpl/tmpl.h"

static int run(const void *, char **operands, struct err *err)
{
	const char *shell = operands[0];
	auto_free char *script = buf_text("completion.%s", shell);

	if (strcmp(shell, "bash") && strcmp(shell, "zsh") && strcmp(shell, "fish"))
		return err_set(err, ERR_USAGE,
			       "completion: unknown shell '%s'; use bash, zsh or fish", shell);
	fputs(tmpl_text(script), stdout);
	return 0;
}

const struct cli_cmd cmd_completion = {
	.name = "completion",
	.summary = "print the completion script for a shell",
	.description =
		"The script completes commands, options and the names of nodes. For an editor, "
		"'hactl config schema' prints the JSON schema of hactl.yaml.",
	.examples = "# in ~/.bashrc\n. <(hactl completion bash)\n"
		    "# in ~/.zshrc, after compinit\n. <(hactl completion zsh)\n"
		    "# in fish\nhactl completion fish | source\n",
	.operands = "bash|zsh|fish",
	.min_operands = 1,
	.max_operands = 1,
	.run = run,
};
