/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* rankdata.h - the rank of every element within its row or group, as SciPy's rankdata and pandas' rank compute it. */
#ifndef SPIRALTORCH_RANKDATA_H
#define SPIRALTORCH_RANKDATA_H

#include <stdint.h>

#include "context.h"
#include "dtype.h"
#include "export.h"
#include "rolling.h"
#include "status.h"

#ifdef __cplusplus
extern "C" {
#endif

/*
 * The ranks of equal elements. The first three methods are in rolling.h. -0 equals +0.
 *
 *     elements          20   10   20   30
 *     ST_TIES_AVERAGE  2.5    1  2.5    4
 *     ST_TIES_MIN        2    1    2    4
 *     ST_TIES_MAX        3    1    3    4
 *     ST_TIES_DENSE      2    1    2    3
 *     ST_TIES_ORDINAL    2    1    3    4     by position, in descending order too
 */
enum { ST_TIES_DENSE = 3, ST_TIES_ORDINAL = 4 };

/* How NaN elements are handled. */
enum {
    ST_RANKDATA_NAN_PROPAGATES = 0, /* all ranks of the row or group are NaN */
    ST_RANKDATA_NAN_OMITTED = 1,    /* their ranks are NaN, and they do not count */
    ST_RANKDATA_NAN_REFUSED = 2,    /* return ST_E_NAN */
    ST_RANKDATA_NAN_GREATEST = 3,   /* they are equal, and greater than all numbers */
    ST_RANKDATA_NAN_LEAST = 4       /* they are equal, and less than all numbers */
};

/* Initialize with st_rankdata_request_init, which sets the defaults given below. */
typedef struct st_rankdata_request {
    uint32_t struct_size;    /* sizeof(st_rankdata_request) */
    st_dtype dtype;          /* default ST_F32 */
    int32_t ties;            /* ST_TIES_*; default ST_TIES_AVERAGE */
    int32_t nan;             /* ST_RANKDATA_NAN_*; default ST_RANKDATA_NAN_PROPAGATES */
    int32_t descending;      /* 1: the greatest element has rank 1; default 0 */
    int32_t as_fraction;     /* 1: divide by the number of ranked elements, or of distinct ones for ST_TIES_DENSE; default 0 */
    int32_t threads;         /* maximum threads; 0 (default): the context's setting */
    int64_t rows, cols;      /* shape of the input */
    int64_t row_stride;      /* in elements; default cols; may be negative or 0, and rows may overlap */
    int64_t col_stride;      /* in elements; default 1; may be negative or 0 */
    int64_t rank_row_stride; /* of `ranks`; default cols; positive */
    int64_t rank_col_stride; /* of `ranks`; default 1; positive */
    const int32_t *groups;   /* NULL (default), or the group of each column, in any order. A column with -1 is skipped: its rank is NaN */
    int64_t group_count;     /* every group is less than this */
} st_rankdata_request;

/* Initializes *request for contiguous f32 rows and a contiguous rows x cols output. Arguments are not validated. */
ST_API void st_rankdata_request_init(st_rankdata_request *request, int64_t rows, int64_t cols);

/*
 * Writes the rank, from 1, of element (r, c) to ranks[r * rank_row_stride + c * rank_col_stride]. It is ranked among the elements of its
 * row, or if there are groups, among those of its row and group. keys.h turns keys into groups. input points to element (0, 0). The arrays
 * must not overlap, and no two ranks may have the same address.
 *
 * Each thread needs 16 bytes per element of the longest row or group, and up to 4 MiB of tables. Groups, or a rank_col_stride other than 1,
 * add 8 bytes, and groups 9 bytes per column. Results do not depend on the threads. Runs on the CPU. Thread-safe.
 * Errors, after which the ranks are unspecified:
 * - ST_E_ARGUMENT: names the field.
 * - ST_E_NAN (with ST_RANKDATA_NAN_REFUSED): names the first NaN in row-major order that is not skipped.
 * - ST_E_MEMORY; ST_E_STATE if the call is canceled.
 */
ST_API st_status st_rankdata(st_context *context, const st_rankdata_request *request, const void *input, double *ranks);

#ifdef __cplusplus
}
#endif

#endif
