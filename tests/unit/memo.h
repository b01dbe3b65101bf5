/*
 * OpenSSL is slow, so it parses each certificate and key only once, also for hactl.
 *
 * The linker sends the program's calls here: see MEMOIZED in the Makefile.
 */
#ifndef TESTS_MEMO_H
#define TESTS_MEMO_H

#include "base/buf.h"

/* Evaluates value once for each key, which is given as for printf(). */
#define MEMO(value, ...) ({ \
	auto_free char *key_ = buf_text(__VA_ARGS__); \
	void *value_; \
	memo_find(key_, &value_) ? value_ : memo_add(key_, (void *)(intptr_t)(value)); })

/* For MEMO(). If it returns false, other threads wait until memo_add(). */
bool memo_find(const char *key, void **value);
void *memo_add(const char *key, void *value);

/* Drops all of them, so that the leak sanitizer sees a reference that hactl has kept. */
void memo_forget(void);

#endif
