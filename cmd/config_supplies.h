#ifndef CMD_CONFIG_SUPPLIES_H
#define CMD_CONFIG_SUPPLIES_H

#include "run/run.h"

int config_describe_supplies(const struct run *run, struct buf *out, struct err *err) MUST_CHECK;

#endif
