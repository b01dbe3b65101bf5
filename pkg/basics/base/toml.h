/* Checks the syntax of TOML, but not what it means: a key may appear twice. */
#ifndef BASE_TOML_H
#define BASE_TOML_H

/* Returns the line on which the first faulty statement starts, or 0. Lines end with LF alone.
 * Values can be nested 64 levels deep. */
int toml_find_fault(const char *text);

#endif
