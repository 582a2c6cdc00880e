/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* rank_axis.h - the selections of rank.h along any axis of an array, with results in arrays of the same axis order. */
#ifndef SPIRALTORCH_RANK_AXIS_H
#define SPIRALTORCH_RANK_AXIS_H

#include <stdint.h>

#include "rank.h"

#ifdef __cplusplus
extern "C" {
#endif

enum { ST_RANK_MAX_AXES = 8 };

/*
 * The caller's arrays. The outputs have the input's shape, with k (hi - lo for a window) along `axis`. Each list of strides has one entry
 * per axis, in elements, and NULL means C order. Strides may be negative, and those of the input may be 0.
 */
typedef struct st_rank_arrays {
    uint32_t struct_size; /* sizeof(st_rank_arrays) */
    int32_t axes;         /* 1 to ST_RANK_MAX_AXES */
    int32_t axis;         /* to select along, in [0, axes) */
    const int64_t *shape; /* of the input */
    const void *input;    /* the element whose coordinates are all 0 */
    const int64_t *input_strides;
    void *values; /* of the input's dtype; ignored unless the request's outputs have ST_OUT_VALUES */
    const int64_t *values_strides;
    void *indices; /* of index_dtype; ignored unless the outputs have ST_OUT_INDICES */
    const int64_t *indices_strides;
    const int64_t *lengths; /* one per row, in C order of the other axes, each in [0, shape[axis]]; NULL: whole rows */
} st_rank_arrays;

/*
 * Runs a request on the CPU, with the results of st_rank. The arrays take the place of its rows, cols, row_stride and col_stride, which are
 * not read. A NULL context is the default one. Thread-safe. Errors:
 * - ST_E_ARGUMENT: names the field. Outputs are unchanged. By byte extents, an output must overlap no other array, and its slices along an
 *   axis must not overlap each other, counting only axes with smaller strides.
 * - ST_E_NAN (with ST_NAN_ERROR): names the first row with a NaN, in C order, and its column. Outputs are unspecified.
 * - ST_E_MEMORY, and ST_E_STATE if the call was canceled.
 */
ST_API st_status st_rank_axis(st_context *context, const st_rank_request *request, const st_rank_arrays *arrays);

#ifdef __cplusplus
}
#endif

#endif
