/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* choose.h - the planner's access to the table that was compiled into the library with ST_TABLE_HEADER. */
#ifndef ST_PLAN_CHOOSE_H
#define ST_PLAN_CHOOSE_H

#include "spiraltorch/device.h"
#include "spiraltorch/rank.h"
#include "spiraltorch/table.h"

/*
 * Finds the built-in entry for a resolved request on a backend, such as "cuda". An entry that names no backend applies to GPUs only.
 * Returns 0 if there is none. Otherwise sets the entry's number, decided, choice and gain, and zeroes its other members.
 */
int st_built_in_find(const st_rank_request *resolved, const char *backend, const st_device_caps *caps, st_table_entry *entry);

/* Like st_table_is_constant (table/table.h), for the built-in table and the CPU. */
int st_built_in_is_constant(const st_rank_request *least, const st_rank_request *most, const char *backend, const st_device_caps *caps);

#endif
