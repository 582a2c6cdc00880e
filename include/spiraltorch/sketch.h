/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * sketch.h - single-pass streaming quantiles with a relative error bound. For exact quantiles in several passes, see quantile_stream.h.
 *
 * This is DDSketch (C. Masson, J. E. Rim and H. K. Lee, PVLDB 12, 2019), with bins taken from the floating-point representation: the
 * sketch counts how many elements round to each low-precision float. Counts are integers, so a sketch does not depend on the order or
 * dtype of its elements, the processor, or the order of merges.
 *
 * At an error of 0.001, a sketch needs 4 KB for each power of two that its elements span, and at most 17 MB. Any number of threads may
 * read a sketch as long as none modifies it.
 */
#ifndef SPIRALTORCH_SKETCH_H
#define SPIRALTORCH_SKETCH_H

#include <stdint.h>

#include "context.h"
#include "dtype.h"
#include "export.h"
#include "quantile.h"
#include "status.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct st_sketch st_sketch;

/*
 * Creates an empty sketch. error is the relative error, from 0.00001 to 0.5, and is rounded down to a power of two. context must outlive
 * the sketch, or be NULL for libc's allocator. Free *sketch with st_sketch_close. Errors: ST_E_ARGUMENT, ST_E_MEMORY.
 */
ST_API st_status st_sketch_open(st_context *context, double error, st_sketch **sketch);

/* Frees a sketch. NULL is allowed. */
ST_API void st_sketch_close(st_sketch *sketch);

/*
 * Adds `count` aligned elements of any dtype. stride is in elements: 1 for contiguous data, but it may also be negative or 0. NaN and
 * infinities are counted separately. -0 counts as 0, and 64-bit integers are rounded to the nearest double. On failure, nothing is added.
 * Long arrays use the context's threads. Errors: ST_E_ARGUMENT, ST_E_MEMORY, ST_E_RANGE (the total count would reach 2^63).
 */
ST_API st_status st_sketch_add(st_sketch *sketch, st_dtype dtype, const void *elements, int64_t count, int64_t stride);

/* The same, but skips NaN, as for missing values. The NaNs that the sketch has already counted stay. */
ST_API st_status st_sketch_add_omitting_nan(st_sketch *sketch, st_dtype dtype, const void *elements, int64_t count, int64_t stride);

/*
 * Merges `other`, which may be the same sketch, into sketch. On failure, nothing is added.
 * Errors: ST_E_ARGUMENT (their error bounds differ), ST_E_MEMORY, ST_E_RANGE (the total count would reach 2^63).
 */
ST_API st_status st_sketch_merge(st_sketch *sketch, const st_sketch *other);

/*
 * Writes quantile q[i] to values[i]. The q[i] are in [0, 1], in any order. method and nan are ST_QUANTILE_* and ST_QUANTILE_NAN_* from
 * quantile.h.
 *
 * Each result is within the relative error of what st_quantiles gives for the same elements as doubles. When interpolating between a
 * negative and a positive element, the error is relative to the larger magnitude. The finite minimum and maximum, zeros and infinities are
 * exact.
 * Errors: ST_E_ARGUMENT (also for an empty sketch), ST_E_NAN (with ST_QUANTILE_NAN_REFUSED), ST_E_MEMORY.
 */
ST_API st_status st_sketch_quantiles(const st_sketch *sketch, int32_t method, int32_t nan, const double *q, int64_t count, double *values);

/* Properties of a sketch. */
typedef struct st_sketch_info {
    uint32_t struct_size; /* sizeof(st_sketch_info) */
    double error;         /* the actual error bound, a power of two */
    int64_t count;        /* number of elements, including NaN */
    int64_t nans;
} st_sketch_info;

/* Reads the properties of a sketch. Errors: ST_E_ARGUMENT. */
ST_API st_status st_sketch_get_info(const st_sketch *sketch, st_sketch_info *info);

/*
 * Serializes a sketch, and sets *size to its length in bytes. To query only the size, pass NULL for bytes. docs/reference/file-formats.md
 * describes the format, which later releases can read. Errors: ST_E_ARGUMENT, ST_E_CAPACITY (capacity is below *size; nothing is written).
 */
ST_API st_status st_sketch_to_bytes(const st_sketch *sketch, void *bytes, int64_t capacity, int64_t *size);

/*
 * Deserializes a sketch. The bytes may be unaligned and untrusted: the sketch takes at most 5 MB plus 2 KB per input byte. context and
 * *sketch are as for st_sketch_open. Errors: ST_E_ARGUMENT, ST_E_MEMORY, ST_E_FORMAT (not a sketch, or a corrupt one).
 */
ST_API st_status st_sketch_from_bytes(st_context *context, const void *bytes, int64_t size, st_sketch **sketch);

#ifdef __cplusplus
}
#endif

#endif
