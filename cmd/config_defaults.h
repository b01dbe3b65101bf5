#ifndef CMD_CONFIG_DEFAULTS_H
#define CMD_CONFIG_DEFAULTS_H

#include "inventory/inventory.h"

int config_explain_defaults(const struct inventory *inv, bool is_json, struct err *err) MUST_CHECK;

#endif
