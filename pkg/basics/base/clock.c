#include "base/clock.h"

#define LEAST_MS 300

static int64_t read_clock(clockid_t id)
{
	struct timespec t;

	clock_gettime(id, &t);
	return (int64_t)t.tv_sec * 1000 + t.tv_nsec / 1000000;
}

int64_t clock_ms(void)
{
	return read_clock(CLOCK_MONOTONIC);
}

int64_t clock_wall_ms(void)
{
	return read_clock(CLOCK_REALTIME);
}

const char *clock_date(time_t when, char text[CLOCK_TEXT])
{
	struct tm tm;

	if (!gmtime_r(&when, &tm) || !strftime(text, CLOCK_TEXT, "%Y-%m-%dT%H:%M:%SZ", &tm))
		*text = '\0';
	return text;
}

const char *clock_stamp(time_t when, char text[CLOCK_TEXT])
{
	struct tm tm;

	if (!gmtime_r(&when, &tm) || !strftime(text, CLOCK_TEXT, "%Y%m%dT%H%M%SZ", &tm))
		*text = '\0';
	return text;
}

int clock_timeout(int64_t deadline_ms, int max_ms)
{
	int64_t left = deadline_ms - clock_ms(), most = left / 4 > max_ms ? left / 4 : max_ms;

	return left < LEAST_MS ? LEAST_MS : left > most ? (int)most : (int)left;
}

struct clock_poll clock_poll_start(int timeout_ms, int max_ms)
{
	return (struct clock_poll){ clock_ms() + timeout_ms, 20, max_ms };
}

bool clock_poll_pause(struct clock_poll *p)
{
	int64_t left = p->deadline_ms - clock_ms();
	int64_t pause = p->pause_ms < left ? p->pause_ms : left;

	if (left <= 0)
		return false;
	nanosleep(&(struct timespec){ pause / 1000, pause % 1000 * 1000000 }, NULL);
	p->pause_ms = p->pause_ms * 3 / 2 < p->max_ms ? p->pause_ms * 3 / 2 : p->max_ms;
	return true;
}
