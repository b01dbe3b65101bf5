/* Rotations, each with one short fault at every moment. No client may be locked out either. */
#include "site.h"

#include "../sweep.h"

static const char *line;

static bool succeeds(void)
{
	int status = hactl(COMMAND_ANY, line);

	return sweep_ends(!status, strstr(buf_str(&site.said), "hactl: "));
}

static bool stops_no_other(void)
{
	int status = hactl(COMMAND_ANY, line);

	return sweep_ends(status && !site.restarts[ETCD] && !site.restarts[API], strstr(buf_str(&site.said), "hactl: "));
}

static void sweep_line(void **state)
{
	auto_free char *name = buf_text("%s, while m2 is down", (char *)*state);

	line = *state;
	site.probes = 1;
	sweep_healthy(line, succeeds);
	now.nodes[1].is_down = true;
	sweep_degraded(name, stops_no_other);
}

static void sweep_old_release(void **state)
{
	line = *state;
	set_release(SIM_OLD);
	set_file(&now.nodes->disk, ETC "super-admin.conf", "");
	restart_all();
	first = now;
	sweep_healthy("rotate with " SIM_OLD, succeeds);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		{ "rotate", sweep_line, site_start, site_stop, (char[]){ ROTATE("all") } },
		{ "extend", sweep_line, site_start, site_stop, (char[]){ "certs renew --ca" } },
		{ "rotate with " SIM_OLD, sweep_old_release, site_start, site_stop, (char[]){ ROTATE("ca") } },
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
