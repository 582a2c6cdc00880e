/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* row_axes.h - where the rows of an array with several axes are, and where their results go. */
#ifndef ST_RANK_ROW_AXES_H
#define ST_RANK_ROW_AXES_H

#include "spiraltorch/rank_axis.h"

/* Offsets or strides, in elements. `number` counts rows in C order, as their lengths and error messages do. */
typedef struct st_row_offsets {
    int64_t input, values, indices, number;
} st_row_offsets;

typedef struct st_row_axis {
    int64_t extent;
    st_row_offsets strides;
} st_row_axis;

/* The rows along the first axis form a matrix. Positions count the rows with that axis fastest. */
typedef struct st_row_axes {
    int count; /* at least 1 */
    st_row_axis axes[ST_RANK_MAX_AXES];
    int64_t values_step, indices_step; /* from a rank to the next */
} st_row_axes;

/*
 * Validates the arguments of st_rank_axis. *resolved gets all rows, and the row stride of the first axis. *buffers gets only the pointers
 * and the number of rows, which is 0 if there is nothing to do. ST_E_ARGUMENT.
 */
st_status st_rank_arrays_check(const st_rank_request *request, const st_rank_arrays *arrays, int32_t max_threads, st_rank_request *resolved,
                               st_rank_buffers *buffers, st_row_axes *rows);

#endif
