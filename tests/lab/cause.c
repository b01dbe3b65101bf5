/* cause REPORT: exits with 1 if a rule matches a node's report from 'hactl bundle', and prints it. */
#include <stdio.h>

#include "base/file.h"
#include "cause/cause.h"

int main(int argc, char **argv)
{
	auto_err struct err err = ERR_INIT;
	auto_buf struct buf report = BUF_INIT;
	auto_cause struct cause c = CAUSE_INIT;

	if (argc != 2 || file_read(argv[1], 8 << 20, &report, &err) < 0 || !report.len)
		return 2;
	if (!cause_find(buf_str(&report), report.len, &c))
		return 0;
	printf("%s, seen in %s: %s\n", c.id, c.section, c.evidence);
	return 1;
}
