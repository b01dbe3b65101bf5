/*
 * A virtual clock, so that tests use the real time limits. It stands still while a thread works. Once all threads
 * wait, it jumps to the end of the first pause. The wall clock stays real.
 *
 * The linker sends the program's calls here: see CLOCKED in the Makefile.
 */
#ifndef TESTS_CLOCK_H
#define TESTS_CLOCK_H

#include "base/clock.h"

extern _Atomic bool clock_is_real;     /* for a benchmark; change it only between runs */
extern _Atomic int64_t clock_slept_ms; /* the time that pauses have taken */

/* For the time that a simulated request or script takes. */
void clock_spend(int ms);

/* Lets other threads work meanwhile. */
void clock_sleep(int64_t ms);

#endif
