/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* median.c - the median or a quantile of one array, as a double. */
#include "spiraltorch/median.h"

#include <math.h>

#include "base/fail.h"
#include "base/fp_env.h"
#include "base/resources.h"
#include "cpu/quantiles/quantile_kernels.h"
#include "engine/small_quantiles.h"
#include "rank/element_number.h"

static st_status check(st_dtype dtype, int64_t size, const void *x, int64_t count, double q) {
    if (size == 0) return st_fail(ST_E_ARGUMENT, "dtype is %d, which is not a dtype; use ST_DTYPE_OF(x)", dtype);
    if (count < 1) return st_fail(ST_E_ARGUMENT, "count is %lld; there must be at least one element", (long long)count);
    if (x == NULL) return st_fail(ST_E_ARGUMENT, "x is NULL");
    if (((uintptr_t)x & (uintptr_t)(size - 1)) != 0) return st_fail(ST_E_ARGUMENT, "x is not aligned to its %d-byte element", (int)size);
    if (!(q >= 0 && q <= 1)) return st_fail(ST_E_ARGUMENT, "q is %g; it must be in 0 to 1", q);
    return ST_OK;
}

/* st_quantile writes a float dtype itself, and a double for integers. */
static double of_long_row(st_dtype dtype, const void *x, int64_t count, double q, st_status *status) {
    double result = 0;
    *status = st_quantile(NULL, dtype, x, 1, count, q, &result);
    return st_is_float(dtype) ? st_element_load(dtype, &result) : result;
}

double st_quantile_of(st_dtype dtype, const void *x, int64_t count, double q) {
    ST_PLAIN_FLOATS;
    const int64_t size = st_dtype_size(dtype);
    st_status status = check(dtype, size, x, count, q);
    if (status != ST_OK) return (double)NAN;
    /* For a short row, validating a request and choosing a method would take longer than the selection. */
    const int is_short = ST_HAS_SMALL_QUANTILES && count <= ST_MAX_PICKED && size >= 4;
    const double result = is_short ? st_small_quantile(st_resources_of(NULL)->isa, dtype, (size_t)size, x, (size_t)count, q)
                                   : of_long_row(dtype, x, count, q, &status);
    if (status != ST_OK) return (double)NAN;
    if (isnan(result)) st_fail(ST_E_NAN, "x has a NaN, or the quantile is halfway between two infinities; st_quantiles can omit NaN");
    return result;
}

double st_median(st_dtype dtype, const void *x, int64_t count) { return st_quantile_of(dtype, x, count, 0.5); }
