/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* sigma_clip.h - iterative rejection of the outliers in each row, as astropy's sigma_clip does it. */
#ifndef SPIRALTORCH_SIGMA_CLIP_H
#define SPIRALTORCH_SIGMA_CLIP_H

#include <stdint.h>

#include "context.h"
#include "dtype.h"
#include "export.h"
#include "keys.h"
#include "status.h"

#ifdef __cplusplus
extern "C" {
#endif

enum { ST_CLIP_MEDIAN = 0, ST_CLIP_MEAN = 1 };

enum {
    ST_CLIP_STD = 0,    /* the root mean square of the distances from the mean */
    ST_CLIP_MAD_STD = 1 /* 1.4826 times the median distance from the median */
};

/* Initialize with st_clip_request_init, which sets the defaults given below. */
typedef struct st_clip_request {
    uint32_t struct_size;            /* sizeof(st_clip_request) */
    st_dtype dtype;                  /* default ST_F32 */
    int32_t center;                  /* ST_CLIP_MEDIAN (default) or ST_CLIP_MEAN */
    int32_t spread;                  /* ST_CLIP_STD (default) or ST_CLIP_MAD_STD */
    int32_t cumulative;              /* 1: `clipped` marks what any iteration rejected; 0 (default): what lies outside the last bounds */
    int32_t threads;                 /* maximum threads; 0 (default): the context's setting */
    int64_t rows, cols;              /* shape of the input */
    int64_t row_stride;              /* in elements; default cols; may be negative or 0, and rows may overlap */
    int64_t col_stride;              /* in elements; default 1; may be negative or 0 */
    int64_t clipped_row_stride;      /* of `clipped`; default cols; positive */
    int64_t clipped_col_stride;      /* of `clipped`; default 1; positive */
    int64_t max_iterations;          /* default 5; 0: no limit */
    double sigma_lower, sigma_upper; /* default 3; at least 0 */
} st_clip_request;

typedef struct st_clip_summary {
    int64_t iterations; /* the most that a row took */
    int64_t non_finite; /* the number of NaNs and infinities in the input */
} st_clip_summary;

/* Initializes *request for contiguous f32 rows and a contiguous rows x cols `clipped`. Arguments are not validated. */
ST_API void st_clip_request_init(st_clip_request *request, int64_t rows, int64_t cols);

/*
 * Clips each row. It starts with the finite elements. An iteration computes their center and spread, and rejects those below
 * center - sigma_lower * spread or above center + sigma_upper * spread. It is the last one if it rejects none or all of them, if a bound
 * is NaN, or after max_iterations.
 *
 * lower[r] and upper[r] receive the last bounds of row r, or NaN if it has no finite element. Unless `clipped` is NULL, it receives 1 for
 * each element that is outside them or not finite, and 0 for the others. summary may be NULL. input points to element (0, 0). The arrays
 * must not overlap.
 *
 * Arithmetic is in double precision, and gives the same bits for every instruction set, thread count and layout. Each thread needs up to
 * 1 MiB, or for rows of more than 1,024 elements, up to 17 bytes per element of one row; for 8- and 16-bit integers, at most a
 * few MiB. Runs on the CPU. Thread-safe. Errors: ST_E_ARGUMENT, which names the field; ST_E_MEMORY; ST_E_STATE if the call is canceled.
 */
ST_API st_status st_sigma_clip(st_context *context, const st_clip_request *request, const void *input, double *lower, double *upper,
                               uint8_t *clipped, st_clip_summary *summary);

/*
 * Clips each group as st_sigma_clip does a row, from a copy of the values in group order. Pass the number of groups as rows; cols and the
 * strides are ignored, and cumulative must be 0. lower and upper have one entry per group. `clipped` may be NULL, or has one contiguous
 * entry per element, which is 1 for a null or the code -1 too. chunks, codes and the errors are as for st_keyed_rank. Thread-safe.
 */
ST_API st_status st_keyed_sigma_clip(st_context *context, const st_clip_request *request, const st_chunk *chunks, int64_t chunk_count,
                                     const int32_t *codes, double *lower, double *upper, uint8_t *clipped);

#ifdef __cplusplus
}
#endif

#endif
