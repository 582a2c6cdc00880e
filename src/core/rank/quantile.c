/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * quantile.c - quantile ranks and interpolation for each method.
 *
 * Operations are ordered as in NumPy, so float64 results are bit-identical to NumPy's. Everything is computed in double precision, and
 * rounded once to a narrower dtype. Between an infinity and a finite number, where NumPy's formula gives NaN, the result is the limit.
 */
#include "spiraltorch/quantile.h"

#include <math.h>
#include <string.h>

#include "base/fail.h"
#include "base/fp_env.h"
#include "rank/element_number.h"
#include "rank/integer_interpolation.h"
#include "rank/quantile_math.h"

static const char *const names[] = {"linear",
                                    "lower",
                                    "higher",
                                    "midpoint",
                                    "nearest",
                                    "inverted_cdf",
                                    "averaged_inverted_cdf",
                                    "closest_observation",
                                    "interpolated_inverted_cdf",
                                    "hazen",
                                    "weibull",
                                    "median_unbiased",
                                    "normal_unbiased"};

enum { METHODS = sizeof names / sizeof names[0] };

const char *st_quantile_method_name(int32_t method) { return method >= 0 && method < METHODS ? names[method] : NULL; }

int32_t st_quantile_method_from_name(const char *name) {
    for (int32_t method = 0; method < METHODS && name != NULL; method++)
        if (names[method][0] == name[0] && strcmp(names[method], name) == 0) return method;
    return -1;
}

/* Whether a method always returns one of the input's elements, and never interpolates between two. */
static int is_element(int32_t method) {
    return method == ST_QUANTILE_LOWER || method == ST_QUANTILE_HIGHER || method == ST_QUANTILE_NEAREST ||
           method == ST_QUANTILE_INVERTED_CDF || method == ST_QUANTILE_CLOSEST_OBSERVATION;
}

st_dtype st_quantile_dtype(st_dtype dtype, int32_t method) {
    if (st_dtype_size(dtype) == 0 || method < 0 || method >= METHODS) return 0;
    return st_is_float(dtype) || is_element(method) ? dtype : ST_F64;
}

/* ---- ranks --------------------------------------------------------------------------------------------------------------- */

/* Returns the fractional, 0-based rank of quantile q among n elements, for the parameters alpha and beta of Hyndman and Fan (1996). */
static double continuous_rank(double n, double q, double alpha, double beta) { return n * q + (alpha + q * (1 - alpha - beta)) - 1; }

/* Rounds a fractional rank up to an integer. A rank that is already an integer is kept if `stays` is set, and otherwise moves up by 1. */
static double step(double at, int stays) { return at == floor(at) && stays ? floor(at) : floor(at) + 1; }

/* Returns the 0-based rank of quantile q among n elements. It may be fractional, and may be outside [0, n - 1]. */
static double rank_of(int32_t method, double q, double n) {
    const double spread = (n - 1) * q;
    switch (method) {
        case ST_QUANTILE_LOWER: return floor(spread);
        case ST_QUANTILE_HIGHER: return ceil(spread);
        case ST_QUANTILE_MIDPOINT: return 0.5 * (floor(spread) + ceil(spread));
        case ST_QUANTILE_NEAREST: return nearbyint(spread);
        case ST_QUANTILE_INVERTED_CDF: return step(n * q - 1, 1);
        case ST_QUANTILE_AVERAGED_INVERTED_CDF: return n * q - 1;
        /* Halfway between two ranks, this method takes the one that is even when ranks are counted from 1. */
        case ST_QUANTILE_CLOSEST_OBSERVATION: return step(n * q - 1 - 0.5, fmod(floor(n * q - 1 - 0.5), 2) != 0);
        case ST_QUANTILE_INTERPOLATED_INVERTED_CDF: return continuous_rank(n, q, 0, 1);
        case ST_QUANTILE_HAZEN: return continuous_rank(n, q, 0.5, 0.5);
        case ST_QUANTILE_WEIBULL: return continuous_rank(n, q, 0, 0);
        case ST_QUANTILE_MEDIAN_UNBIASED: return continuous_rank(n, q, 1 / 3.0, 1 / 3.0);
        case ST_QUANTILE_NORMAL_UNBIASED: return continuous_rank(n, q, 3 / 8.0, 3 / 8.0);
        default: return spread;
    }
}

void st_quantile_place_unchecked(int32_t method, double q, int64_t n, int64_t *below, int64_t *above, double *way) {
    const double at = rank_of(method, q, (double)n);
    *way = 0;

    /* A rank beyond either end is clamped to that end. */
    if (!(at < (double)(n - 1))) { /* also for NaN, if another thread has changed q */
        *below = *above = n - 1;
        return;
    }
    *below = *above = at < 0 ? 0 : (int64_t)at;
    if (at < 0) return;

    const double rest = fabs(at) - (double)*below; /* q may be -0 */
    if (method == ST_QUANTILE_AVERAGED_INVERTED_CDF)
        /* This method is a step function. Exactly at a step it averages both neighbors, and elsewhere it takes the upper one. */
        *way = rest == 0 ? 0.5 : 1;
    else
        *way = rest;
    *above += *way > 0;
}

st_status st_quantile_place(int32_t method, double q, int64_t n, int64_t *below, int64_t *above, double *way) {
    ST_PLAIN_FLOATS;
    if (below == NULL || above == NULL || way == NULL) return st_fail(ST_E_ARGUMENT, "below, above or way is NULL");
    if (method < 0 || method >= METHODS) return st_fail(ST_E_ARGUMENT, "method is %d; use one of ST_QUANTILE_*", method);
    if (!(q >= 0 && q <= 1)) return st_fail(ST_E_ARGUMENT, "q is %g; it must be in 0 to 1", q);
    if (n < 1) return st_fail(ST_E_ARGUMENT, "n is %lld; there must be at least one element", (long long)n);

    st_quantile_place_unchecked(method, q, n, below, above, way);
    return ST_OK;
}

/* ---- between two elements ------------------------------------------------------------------------------------------------ */

/*
 * Interpolates between finite numbers with NumPy's formula, so that the rounding is the same as in NumPy's float64. If b - a overflows, it
 * interpolates between a / 2 and b / 2 instead, which are exact, and doubles the result.
 */
static double between_numbers(double a, double b, double way) {
    const double span = b - a;
    if (isinf(span)) return 2 * between_numbers(a / 2, b / 2, way);
    return way < 0.5 ? a + span * way : b - span * (1 - way);
}

/*
 * Interpolates between different values of which at least one is infinite. With one infinity, the result is that infinity. With two, it is
 * the nearer one. Exactly halfway it is NaN, so that negating the data still negates its median.
 */
static double between_infinities(double a, double b, double way) {
    if (!isinf(a)) return b;
    if (!isinf(b)) return a;
    return way == 0.5 ? (double)NAN : way < 0.5 ? a : b;
}

static double between(st_dtype dtype, const void *below, const void *above, double way) {
    static const double exact = 9007199254740992.0; /* 2^53: a double holds every integer up to here */
    const double a = st_element_load(dtype, below);
    const double b = st_element_load(dtype, above);
    if (way == 0 || way == 1) return way == 0 ? a : b;
    if (isinf(a) || isinf(b)) return a == b ? a : between_infinities(a, b, way);

    /* Large integers were rounded on loading, so interpolate between their original values. */
    if ((dtype == ST_I64 || dtype == ST_U64) && (fabs(a) >= exact || fabs(b) >= exact)) {
        uint64_t first, last;
        memcpy(&first, below, sizeof first);
        memcpy(&last, above, sizeof last);
        return st_interpolate_integers(dtype == ST_I64, first, last, way);
    }

    return a == b ? a : between_numbers(a, b, way);
}

void st_quantile_between_unchecked(st_dtype dtype, const void *below, const void *above, double way, st_dtype result, void *value) {
    st_element_store(result, value, between(dtype, below, above, way));
}

st_status st_quantile_between(st_dtype dtype, const void *below, const void *above, double way, st_dtype result, void *value) {
    ST_PLAIN_FLOATS;
    if (below == NULL || above == NULL || value == NULL) return st_fail(ST_E_ARGUMENT, "below, above or value is NULL");
    if (st_dtype_size(dtype) == 0) return st_fail(ST_E_ARGUMENT, "dtype is %d, which is not a dtype", dtype);
    if (!st_is_float(result)) return st_fail(ST_E_ARGUMENT, "result is %d; use a float type, ST_F32 (1) to ST_BF16 (4)", result);
    if (!(way >= 0 && way <= 1)) return st_fail(ST_E_ARGUMENT, "way is %g; it must be in 0 to 1", way);

    st_quantile_between_unchecked(dtype, below, above, way, result, value);
    return ST_OK;
}
