/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * quantile_formula.h - quantiles by the caller's own formula, for example to round exactly as another library does. The kernels of
 * st_quantiles count each row's numbers and select both neighbors of a quantile, and the formula sees them while they are in cache.
 */
#ifndef SPIRALTORCH_QUANTILE_FORMULA_H
#define SPIRALTORCH_QUANTILE_FORMULA_H

#include <stddef.h>
#include <stdint.h>

#include "quantile.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Both functions may run on several threads at once, and more than once for a row. They must not call a function that takes a context. */
typedef struct st_quantile_formula {
    uint32_t struct_size; /* sizeof(st_quantile_formula) */
    st_dtype result;      /* a float type */
    /*
     * Locates q among n >= 1 numbers, as st_quantile_place does; NULL uses the request's method. Ranks outside the row are moved to its
     * nearer end, and *above is at most *below + 1. *weight must be in [0, 1]. Ranks far from q * n take longer.
     */
    void (*place)(void *user, double q, int64_t n, int64_t *below, int64_t *above, double *weight);
    /*
     * Writes `count` contiguous results from as many elements of the input's dtype in `below` and `above`. Result i has the weight
     * weights[i * weight_stride], where the stride is 0 or 1. If both elements are NaN, the row has no quantile, and the result must be
     * NaN.
     */
    void (*combine)(void *user, const void *below, const void *above, const double *weights, size_t weight_stride, size_t count,
                    void *results);
    void *user;
} st_quantile_formula;

/*
 * Like st_quantiles, but `values` has the dtype formula->result. It runs on the CPU, so request->device must be NULL, "auto" or "cpu".
 * Errors: as for st_quantiles. Thread-safe.
 */
ST_API st_status st_quantiles_by_formula(st_context *context, const st_quantile_request *request, const st_quantile_formula *formula,
                                         const void *input, const double *q, void *values);

#ifdef __cplusplus
}
#endif

#endif
