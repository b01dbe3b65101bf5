#ifndef UNITS_SHUTDOWN_H
#define UNITS_SHUTDOWN_H

#include "cluster/unit.h"

extern const struct unit shutdown_unit;

#endif
