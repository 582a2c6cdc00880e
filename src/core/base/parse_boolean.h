/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* parse_boolean.h - parses Boolean environment variables. */
#ifndef ST_BASE_PARSE_BOOLEAN_H
#define ST_BASE_PARSE_BOOLEAN_H

#include "spiraltorch/status.h"

enum { ST_SWITCH_UNKNOWN = -1, ST_SWITCH_OFF = 0, ST_SWITCH_ON = 1 };

/* Accepts 1, on, yes, true and 0, off, no, false, in either case. Returns ST_SWITCH_UNKNOWN for anything else. */
int st_switch_of(const char *text);

/* Sets *is_on from a variable, or to by_default if it is unset, empty or invalid. ST_E_ARGUMENT names an invalid variable. */
st_status st_switch_variable(const char *name, int32_t by_default, int32_t *is_on);

#endif
