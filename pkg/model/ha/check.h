/* Checks hosts and names for all generated files. Private to this module. */
#ifndef HA_CHECK_H
#define HA_CHECK_H

/* Returns true if s has only characters of node names, DNS names and addresses, and does not start
 * with '-'. */
bool ha_is_host(const char *s);

/* The text of a number, valid until the end of the enclosing block. */
#define NUMBER(n) ha_number((char[12]){ 0 }, n)
const char *ha_number(char text[12], int n);

#endif
