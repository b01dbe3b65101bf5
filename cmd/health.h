/* The last step of apply and upgrade. */
#ifndef CMD_HEALTH_H
#define CMD_HEALTH_H

#include "run/run.h"

/* Checks the cluster's health like `hactl status`, even if there was nothing to change. */
int health_check(struct run *r, struct err *err) MUST_CHECK;

#endif
