/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * quantile_stream.h - exact quantiles of a sequence that does not fit in memory, but can be read again. Its length need not be known.
 *
 *     for (int32_t more = 1; more;) {
 *         for (each chunk) st_quantile_stream_push(stream, chunk, NULL, length);
 *         st_quantile_stream_next(stream, &more);
 *     }
 *     st_quantile_stream_finish(stream, values, NULL, NULL, NULL);
 *
 * All quantiles share each pass. A million elements take one pass, and so do a few quantiles of tens of millions in random order. Longer or
 * sorted sequences usually take two or three. For one pass and approximate results, see sketch.h.
 */
#ifndef SPIRALTORCH_QUANTILE_STREAM_H
#define SPIRALTORCH_QUANTILE_STREAM_H

#include <stdint.h>

#include "context.h"
#include "dtype.h"
#include "export.h"
#include "quantile.h"
#include "status.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct st_quantile_stream st_quantile_stream;

/* Zero is the default of every field after q. */
typedef struct st_quantile_stream_options {
    uint32_t struct_size; /* sizeof(st_quantile_stream_options) */
    st_dtype dtype;
    int64_t count;        /* number of quantiles */
    const double *q;      /* in [0, 1], in any order; copied */
    int32_t method;       /* ST_QUANTILE_*; default ST_QUANTILE_LINEAR */
    int32_t nan;          /* ST_QUANTILE_NAN_*; default ST_QUANTILE_NAN_PROPAGATES */
    int32_t merges_zeros; /* nonzero: -0 is reported as +0. Otherwise equal zeros rank in sequence order, which can take another pass */
    int64_t capacity;     /* elements to keep in memory, at up to 24 bytes each; default 2^20. At least 1024 per quantile are kept */
    /*
     * Selects other ranks than those of the method, for which q is then only a forecast. It is called after the first pass with the counts
     * of numbers and NaNs, unless the quantiles would be NaN. It sets 2 * count ranks in [0, numbers), or leaves some -1 for none.
     */
    void (*choose_ranks)(void *user, int64_t numbers, int64_t nans, int64_t *ranks);
    void *user;
} st_quantile_stream_options;

/* An element of the sorted sequence without NaNs. */
typedef struct st_ranked_element {
    int64_t rank;    /* from 0; -1 if there is no such element, and the other fields are then 0 */
    int64_t smaller; /* count of smaller elements */
    int64_t equal;   /* count of equal elements, including this one */
    uint64_t value;  /* its first bytes are the element, of dtype */
    uint32_t remainder;
} st_ranked_element;

/*
 * Begins the first pass. Free *stream with st_quantile_stream_close. The context must outlive it, and provides the threads. Only one
 * thread at a time may call functions on a stream. Errors: ST_E_ARGUMENT (names the field), ST_E_MEMORY.
 */
ST_API st_status st_quantile_stream_open(st_context *context, const st_quantile_stream_options *options, st_quantile_stream **stream);

/*
 * Takes the next `count` elements of the pass, contiguous and aligned to their size. Chunks may differ in size and order between passes.
 *
 * remainders is NULL, or has one number per element that orders equal elements, as st_delimited_block.rests does. If any is nonzero, zeros
 * are merged. Errors: ST_E_ARGUMENT, ST_E_MEMORY, ST_E_STATE (the passes are over, the call was stopped, or an earlier call failed).
 */
ST_API st_status st_quantile_stream_push(st_quantile_stream *stream, const void *elements, const uint32_t *remainders, int64_t count);

/*
 * Ends a pass. Sets *more to 1 if all elements must be pushed again, and otherwise to 0. Errors: as for st_quantile_stream_push; ST_E_STATE
 * also if the count or a checksum of the elements differs from the first pass; ST_E_NAN (with ST_QUANTILE_NAN_REFUSED).
 */
ST_API st_status st_quantile_stream_next(st_quantile_stream *stream, int32_t *more);

/*
 * Writes the results after the last pass. Each output may be NULL.
 * - values: `count` elements of st_quantile_dtype(dtype, method), bit-identical to those of st_quantiles. Remainders are ignored. If there
 *   are no numbers, they are NaN, or 0 for integer results. It must be NULL with choose_ranks.
 * - neighbors: 2 * count entries: the elements below and above each quantile, as in st_quantile_place, or those at the chosen ranks.
 * - numbers, nans: the counts of elements that are not NaN, and that are.
 * Errors: ST_E_ARGUMENT, ST_E_STATE (another pass is needed, or a call failed).
 */
ST_API st_status st_quantile_stream_finish(const st_quantile_stream *stream, void *values, st_ranked_element *neighbors, int64_t *numbers,
                                           int64_t *nans);

/* Frees a stream, at any time. NULL is allowed. */
ST_API void st_quantile_stream_close(st_quantile_stream *stream);

#ifdef __cplusplus
}
#endif

#endif
