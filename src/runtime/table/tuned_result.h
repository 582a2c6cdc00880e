/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* tuned_result.h - a result of st_tune, as a node of a context's list (engine/tuned_results.h). */
#ifndef ST_TABLE_TUNED_RESULT_H
#define ST_TABLE_TUNED_RESULT_H

#include "table/table.h"

typedef struct st_tuned_result st_tuned_result;
struct st_tuned_result {
    st_tuned_result *next;
    uint32_t number;       /* 1 for the oldest result, which is at the end of the list */
    int32_t position;      /* the device's index in the registry */
    int64_t rows, cols, k; /* the result applies only to this shape, so that it hides none of the table's measurements */
    st_table *table;
    st_table_view view;
};

#endif
