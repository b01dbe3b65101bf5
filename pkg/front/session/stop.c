#include "session/stop.h"

#include <signal.h>
#include <unistd.h>

#include "base/clock.h"
#include "connect/ask.h"
#include "remote/remote.h"

#define HARD_END_MS 10000 /* after asking the run to stop between steps */

_Atomic int stop_asked;
volatile int stop_signal;
static bool hasty, out_of_time;
static int64_t deadline_ms;

static void on_signal(int number)
{
	if (!stop_signal)
		stop_signal = number;
	switch (++stop_asked) {
	case 1:
		if (hasty)
			remote_interrupt(true);
		break;
	case 2:
		if (!hasty) {
			remote_interrupt(true);
			break;
		}
		/* fall through */
	default: ask_restore(); _exit(ERR_INTERRUPTED);
	}
}

void stop_begin(int64_t until_ms, bool at_once)
{
	const int numbers[] = { SIGINT, SIGTERM, SIGHUP };
	struct sigaction old, sa = { .sa_handler = on_signal, .sa_flags = SA_RESTART };

	deadline_ms = until_ms;
	hasty = at_once;
	/* Signals that were ignored from the start (nohup) stay ignored. */
	for (size_t i = 0; i < countof(numbers); i++)
		if (sigaction(numbers[i], NULL, &old) == 0 && old.sa_handler != SIG_IGN)
			sigaction(numbers[i], &sa, NULL);
	signal(SIGPIPE, SIG_IGN);
}

void stop_check_time(void)
{
	int64_t now = clock_ms();

	if (!deadline_ms || now < deadline_ms)
		return;
	if (!out_of_time && !stop_asked)
		stop_asked = 1;
	out_of_time = true;
	if (now >= deadline_ms + HARD_END_MS)
		remote_interrupt(true);
}

bool stop_out_of_time(void)
{
	return out_of_time;
}
