/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* nulls.h - user-defined missing values, such as -999 and unknown. Text matches by its characters, and numbers by value. */
#ifndef ST_DELIMITED_NULLS_H
#define ST_DELIMITED_NULLS_H

#include <stddef.h>
#include <stdint.h>

#include "delimited/dialect.h"
#include "spiraltorch/status.h"

enum { ST_MAX_NULLS = 64 };

typedef struct st_null {
    const char *text;
    size_t length;
    int is_number;
    double value;
    uint32_t rest;
} st_null;

/* The user's list of missing values. A zeroed struct is an empty list. */
typedef struct st_nulls {
    int count, has_numbers;
    st_null list[ST_MAX_NULLS];
} st_nulls;

/*
 * Parses a comma-separated list into `nulls`, which keeps pointers into `list`. Returns ST_E_ARGUMENT if it has too many items, or is
 * ambiguous.
 */
st_status st_nulls_read(const st_dialect *dialect, const char *list, st_nulls *nulls);

/* Whether an unquoted cell is in the list. kind, value and rest are the results of st_cell_read for it. */
int st_nulls_have(const st_nulls *nulls, const char *text, size_t length, int kind, double value, uint32_t rest);

#endif
