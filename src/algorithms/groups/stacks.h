/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* stacks.h - quantiles by key of many columns, by gathering the rows of a few groups at a time. stacks.c explains the algorithm. */
#ifndef ST_GROUPS_STACKS_H
#define ST_GROUPS_STACKS_H

#include "groups/row_order.h"
#include "spiraltorch/keyed_columns.h"

/* Checked blocks of one dtype, whose columns are numbered in this order. None is empty. */
typedef struct st_stack_job {
    st_context *context;
    const st_host *host;
    st_workers workers;
    const st_quantile_request *request;
    const double *q;
    const st_row_order *order;
    size_t rows;
    const st_column_block *const *blocks;
    size_t width;          /* of all blocks */
    int gathers_rows;      /* there is one block, with one chunk, no nulls and a column_stride of 1 */
    int has_integer_nulls; /* then no block has indices, and NaN is not refused */
} st_stack_job;

/* Errors: ST_E_MEMORY, ST_E_STATE (canceled), and ST_E_NAN with a message that means nothing to the caller. */
st_status st_stack_quantiles(const st_stack_job *job);

#endif
