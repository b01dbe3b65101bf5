/*
 * Ends a run early: after a signal, or after its time. The first Ctrl-C ends it between steps, the
 * second interrupts them, the third exits.
 */
#ifndef SESSION_STOP_H
#define SESSION_STOP_H

#include <stdint.h>

/* Set once the run must end; for run.stop. */
extern _Atomic int stop_asked;
/* The first signal, or 0. */
extern volatile int stop_signal;

/* Catches signals from now on. deadline_ms: of clock_ms(), 0 for no limit. hasty: the first Ctrl-C
 * interrupts running steps, too. */
void stop_begin(int64_t deadline_ms, bool hasty);
/* Call it several times a second. */
void stop_check_time(void);
bool stop_out_of_time(void);

#endif
