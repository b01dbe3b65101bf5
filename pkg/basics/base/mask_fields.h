/* The part of mask_secrets() that finds secrets by their names. */
#ifndef BASE_MASK_FIELDS_H
#define BASE_MASK_FIELDS_H

/* Masks the values of variables, options and fields whose names stand for a secret, and those in
 * lists of names and values: in YAML, JSON and Go's dumps, also within quotes. Takes linear time.
 */
void mask_fields(char *text);

#endif
