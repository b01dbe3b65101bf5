#include "cluster/drops.h"

#include <string.h>

#include "base/pattern.h"

#define LEAD "\ndrops "
#define PLAIN "ip?(6)tables?(-legacy|-nft) -[AP] FORWARD +([-A-Za-z0-9_./:, ])"

/* Returns NULL for a rule that a shell would not take as it is. The caller frees it. */
static char *find_command(const char *rule)
{
	int tool = (int)strcspn(rule, " ");

	if (!pattern_matches(PLAIN, rule, 0))
		return nullptr;
	if (rule[tool + 2] == 'P')
		return buf_text("hactl exec NODE -- %.*s -P FORWARD ACCEPT", tool, rule);
	return buf_text("hactl exec NODE -- %.*s -D%s", tool, rule, rule + tool + 3);
}

bool cluster_report_drops(const struct node *n, const char *said)
{
	const char *line = strstr(said, LEAD);

	if (!line)
		return false;
	line += strlen(LEAD);
	auto_free char *rule = buf_text("%.*s", (int)strcspn(line, "\n"), line),
		       *command = find_command(rule);

	PROBLEM(n, "forwarding-dropped",
		"drops the packets of its pods: %.300s\n"
		"let that chain accept packets from and to the pods' subnet",
		rule);
	if (!command)
		return true;
	struct problem *p = problem_last(n->run);

	problem_set_command(p, command);
	auto_free char *words = strs_join(&p->command, " ");

	problem_set_fix(p, buf_text("run '%s', and correct what has set this, such as Docker or "
				    "saved rules",
				    words));
	return true;
}
