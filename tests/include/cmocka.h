/* Lets the same tests compile with cmocka 1 and 2. */
#ifndef TESTS_CMOCKA_H
#define TESTS_CMOCKA_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#define CMOCKA_DISABLE_DEPRECATION_WARNINGS /* cmocka 1 lacks the new names */
#include_next <cmocka.h>
#undef stop /* tests have functions of that name */

#endif
