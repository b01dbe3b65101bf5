/* Answers the completion scripts of the shells. */
#include <stdlib.h>
#include <string.h>
#include <wordexp.h>

#include "base/file.h"
#include "cmd.h"
#include "inventory/inventory.h"
#include "proof/proof.h"

/* Shells pass a word as it was typed, with quotes and variables. The caller frees the result. */
static char *expand(const char *word)
{
	wordexp_t w;
	char *path;

	if (wordexp(word, &w, WRDE_NOCMD) != 0)
		return file_resolve(word, NULL);
	path = file_resolve(w.we_wordc == 1 ? w.we_wordv[0] : word, NULL);
	wordfree(&w);
	return path;
}

/* Returns the value of --config, or hactl.yaml. The caller frees it. */
static char *config_in(char **words)
{
	const char *path = "hactl.yaml";

	for (; *words; words++)
		if (!strncmp(*words, "--config=", 9))
			path = *words + 9;
		else if ((!strcmp(*words, "--config") || !strcmp(*words, "-c")) && words[1])
			path = !strcmp(words[1], "=") && words[2] ? words[2] : words[1];
		else if (!strncmp(*words, "-c", 2))
			path = *words + 2;
	return expand(path);
}

/* Offers none without a valid hactl.yaml. */
static int offer_nodes(char **words, const char *begun)
{
	auto_err struct err ignored = ERR_INIT;
	auto_free char *path = config_in(words);
	auto_inventory struct inventory inv = { 0 };

	if (!strcmp(path, "-") || inventory_load(path, &inv, &ignored) < 0)
		return 0;
	for (size_t i = 0; i < inventory_machines(&inv); i++)
		if (!strncmp(inv.nodes[i].name, begun, strlen(begun)))
			printf("%s\t%s\n", inv.nodes[i].name, inv.nodes[i].address);
	return 0;
}

static int offer_tests(const char *begun)
{
	auto_strs struct strs names = STRS_INIT;

	proof_list_names(&names);
	for (size_t i = 0; i < names.n; i++)
		if (!strncmp(names.v[i], begun, strlen(begun)))
			printf("%s\t\n", names.v[i]);
	return 0;
}

static int run(const void *, char **operands, struct err *)
{
	const char *kind = cli_complete(&cmd_hactl, operands, stdout);
	char **last = operands;

	while (last[1])
		last++;
	const char *begun = strchr(*last, '=') ? strchr(*last, '=') + 1 : *last;

	if (kind && !strcmp(kind, "TEST"))
		return offer_tests(begun);
	if (kind && !strcmp(kind, "NODE"))
		return offer_nodes(operands, begun);
	if (kind)
		printf(":%s\n", kind);
	return 0;
}

const struct cli_cmd cmd_complete = {
	.name = "complete",
	.summary = "print what can follow the words of a command line",
	.hidden = true,
	.operands = "-- WORD...",
	.min_operands = 1,
	.max_operands = -1,
	.run = run,
};
