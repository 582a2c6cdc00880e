/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* library_formulas.c - see library_formulas.h. Each loop is compiled for constant dtypes and without branches, so that it is vectorized. */
#include "select/library_formulas.h"

#include <math.h>
#include <string.h>

#include "common/narrow.h"
#include "select/float16_x86.h"

#define SPECIALIZED static inline __attribute__((always_inline))

typedef union double_bits {
    double value;
    uint64_t bits;
} double_bits;

/* ---- Float16 as floats ---- */

typedef union float_bits {
    float value;
    int32_t bits;
} float_bits;

enum {
    FLOAT_EXPONENT = 0x7f800000, /* the exponent bits of a float */
    HALF_EXPONENT = 0x7c00,      /* the exponent bits of a float16, which are also the bits of +inf */
    HALF_SIGN = 0x8000,          /* the sign bit of a float16 */
    FLOAT_PRECISION = 24,        /* significant bits of a float */
    HALF_PRECISION = 11,         /* significant bits of a float16 */
    DROPPED_BITS = FLOAT_PRECISION - HALF_PRECISION
};

static const float HALF_OVERFLOW = 65520;      /* the least number that rounds to infinity */
static const float HALF_MIN_NORMAL = 0x1p-14F; /* the least positive float16 that is not subnormal */
static const float BIAS_SCALE = 0x1p112F;      /* 2^(127 - 15), for the difference between the exponent biases of float and float16 */

/* A float or double that is this many times a power of two has the same ulp as that power of two has in float16. */
static const float FLOAT_ROUNDER = 0x1.8p13F;
static const double DOUBLE_ROUNDER = 0x1.8p42;

/* Converts a float16 to a float. Infinity and NaN become finite numbers of magnitude 2^16 or more. */
SPECIALIZED float from_finite_half(uint16_t half) {
    enum { SIGN_COPIES = 0x70000000 }; /* the exponent bits that the arithmetic shift fills with the sign */
    return (float_bits){.bits = (int32_t)((uint32_t)half << 16) >> (16 - DROPPED_BITS) & ~SIGN_COPIES}.value * BIAS_SCALE;
}

/* The inverse of from_finite_half. */
SPECIALIZED uint16_t to_half(float x) {
    const uint32_t bits = (uint32_t)(float_bits){x * (1 / BIAS_SCALE)}.bits;
    return (uint16_t)((bits >> 16 & HALF_SIGN) | bits >> DROPPED_BITS);
}

SPECIALIZED float from_half(uint16_t half) {
    return (float_bits){.bits = (float_bits){from_finite_half(half)}.bits | (-((half & HALF_EXPONENT) == HALF_EXPONENT) & FLOAT_EXPONENT)}
        .value;
}

/* Returns the largest power of two up to |x|, but at least HALF_MIN_NORMAL. In float16, it has the same ulp as x. */
SPECIALIZED float half_binade(float x) {
    const float power = (float_bits){.bits = (float_bits){x}.bits & FLOAT_EXPONENT}.value;
    return power > HALF_MIN_NORMAL ? power : HALF_MIN_NORMAL;
}

/* For ST_F16, rounds x to float16 precision, by adding and subtracting a number with the float16's ulp. Never overflows to infinity. */
SPECIALIZED float rounded(st_dtype type, float x) {
    if (type != ST_F16) return x;
    const float shift = half_binade(x) * FLOAT_ROUNDER;
    return (x + shift) - shift;
}

/* Rounds a double to the precision of `type`. For float16 it rounds once, avoiding the double rounding of a conversion through float. */
SPECIALIZED float narrowed(st_dtype type, double x) {
    if (type != ST_F16) return (float)x;
    const double shift = (double)half_binade((float)x) * DOUBLE_ROUNDER;
    return (float)((x + shift) - shift);
}

/* ---- Ranks ---- */

static double in_ranks(const st_py_formula *formula, double x) {
    return formula->ranks == ST_F64 ? x : (double)narrowed(formula->ranks, x);
}

/* The methods that round q * (n - 1), or interpolate at it. */
static int is_plain_method(int32_t method) { return method <= ST_QUANTILE_NEAREST; }

static void locate_plain(void *user, double q, int64_t n, int64_t *below, int64_t *above, double *weight) {
    const st_py_formula *formula = user;
    const int32_t method = formula->method;

    double rank = in_ranks(formula, q * (double)(n - 1));
    if (method == ST_QUANTILE_LOWER) rank = floor(rank);
    if (method == ST_QUANTILE_HIGHER) rank = ceil(rank);
    if (method == ST_QUANTILE_NEAREST) rank = nearbyint(rank);

    *below = (int64_t)rank;
    *above = *below + (rank > (double)*below);
    /* Equal neighbors allow any weight. So all rows of a median have the same, however many NaNs they have. */
    *weight = method == ST_QUANTILE_MIDPOINT || *above == *below ? 0.5 : rank - (double)*below;
}

/* Hyndman and Fan's m. */
static double scipy_offset(const st_py_formula *formula, double q) {
    switch (formula->method) {
        case ST_QUANTILE_LINEAR: return 1 - q;
        case ST_QUANTILE_CLOSEST_OBSERVATION: return -0.5;
        case ST_QUANTILE_HAZEN: return 0.5;
        case ST_QUANTILE_WEIBULL: return q;
        case ST_QUANTILE_MEDIAN_UNBIASED: return in_ranks(formula, q / 3) + in_ranks(formula, 1 / 3.0);
        case ST_QUANTILE_NORMAL_UNBIASED: return in_ranks(formula, q / 4) + 3 / 8.0;
        default: return 0;
    }
}

static void locate_as_scipy(void *user, double q, int64_t n, int64_t *below, int64_t *above, double *weight) {
    const st_py_formula *formula = user;
    const double rank = in_ranks(formula, in_ranks(formula, q * (double)n) + in_ranks(formula, scipy_offset(formula, q)));

    *above = (int64_t)floor(rank);
    *below = *above - 1;
    *weight = rank - (double)*above;

    /* The discontinuous methods pick one neighbor, or the mean of both, instead of interpolating. */
    if (formula->method == ST_QUANTILE_INVERTED_CDF) *weight = *weight > 0;
    if (formula->method == ST_QUANTILE_AVERAGED_INVERTED_CDF) *weight = *weight > 0 ? 1 : 0.5;
    if (formula->method == ST_QUANTILE_CLOSEST_OBSERVATION) *weight = *weight > 0 || *below % 2 == 0;
    if (*below < 0) *weight = 0; /* the quantile is before the first element */
}

/* ---- One result ---- */

/* The weight as a step from the nearer neighbor. */
SPECIALIZED double step_of(double weight) { return weight - (weight >= 0.5 ? 1.0 : 0.0); }

SPECIALIZED float narrow_result(st_py_arithmetic arithmetic, st_dtype type, float a, float b, double weight) {
    if (arithmetic == ST_PY_MEAN) return rounded(type, (a + b) * 0.5F);
    if (arithmetic == ST_PY_WEIGHTED_MEAN)
        return rounded(type, rounded(type, rounded(type, 1 - (float)weight) * a) + rounded(type, (float)weight * b));
    return rounded(type, (weight >= 0.5 ? b : a) + rounded(type, rounded(type, b - a) * narrowed(type, step_of(weight))));
}

SPECIALIZED double wide_result(st_py_arithmetic arithmetic, double a, double b, double span, double weight) {
    if (arithmetic == ST_PY_MEAN) return (a + b) * 0.5;
    if (arithmetic == ST_PY_WEIGHTED_MEAN) return (1 - weight) * a + weight * b;
    return arithmetic == ST_PY_FROM_LOWER ? a + span * weight : (weight >= 0.5 ? b : a) + span * step_of(weight);
}

SPECIALIZED float load_narrow(st_dtype type, const void *from, size_t i) {
    return type == ST_F16 ? from_half(((const uint16_t *)from)[i]) : ((const float *)from)[i];
}

SPECIALIZED double load_wide(st_dtype type, const void *from, size_t i) {
    switch (type) {
        case ST_F64: return ((const double *)from)[i];
        case ST_I8: return ((const int8_t *)from)[i];
        case ST_U8: return ((const uint8_t *)from)[i];
        case ST_I16: return ((const int16_t *)from)[i];
        case ST_U16: return ((const uint16_t *)from)[i];
        case ST_I32: return ((const int32_t *)from)[i];
        case ST_U32: return ((const uint32_t *)from)[i];
        case ST_I64: return (double)((const int64_t *)from)[i];
        case ST_U64: return (double)((const uint64_t *)from)[i];
        default: return (double)load_narrow(type, from, i);
    }
}

/* ---- Loops ---- */

typedef st_py_neighbors batch;

/* Computes the batch's results. Returns whether any is infinite or NaN although its row has a quantile (`below` is not NaN). */
SPECIALIZED int run_float32(st_py_arithmetic arithmetic, size_t weight_stride, batch of) {
    const double first_weight = of.weights[0];
    int is_special = 0;
    for (size_t i = 0; i < of.count; i++) {
        const float a = ((const float *)of.below)[i];
        const float b = ((const float *)of.above)[i];
        const float result = narrow_result(arithmetic, ST_F32, a, b, weight_stride == 0 ? first_weight : of.weights[i]);
        is_special |= (result * 0 != 0) & !isnan(a); /* times 0, an infinity or NaN gives NaN */
        ((float *)of.results)[i] = result;
    }
    return is_special;
}

SPECIALIZED int is_half_infinite(uint16_t half) { return (half & ~HALF_SIGN) == HALF_EXPONENT; }

/* Like run_float32. The arithmetic uses finite floats only; results that involve NaN, infinity or overflow are replaced afterward. */
SPECIALIZED int run_float16(st_py_arithmetic arithmetic, size_t weight_stride, batch of) {
    const double first_weight = of.weights[0];
    int has_special = 0;
    const size_t done = arithmetic == ST_PY_WEIGHTED_MEAN ? 0 : st_py_combine_float16_x86(arithmetic == ST_PY_MEAN, of, &has_special);
    uint16_t any_special = (uint16_t)has_special;

    for (size_t i = done; i < of.count; i++) {
        const uint16_t below = ((const uint16_t *)of.below)[i];
        const uint16_t above = ((const uint16_t *)of.above)[i];
        const float a = from_finite_half(below);
        const float b = from_finite_half(above);
        const float result = narrow_result(arithmetic, ST_F16, a, b, weight_stride == 0 ? first_weight : of.weights[i]);

        /* `largest` is the intermediate value that would overflow in float16 arithmetic. */
        const float largest = arithmetic == ST_PY_MEAN ? a + b : arithmetic == ST_PY_FROM_NEARER ? b - a : result;
        const uint16_t is_nan = (below & ~HALF_SIGN) > HALF_EXPONENT;
        const uint16_t is_special = (uint16_t)((fabsf(largest) >= HALF_OVERFLOW) | is_half_infinite(below) | is_half_infinite(above));
        any_special |= is_special & !is_nan;
        ((uint16_t *)of.results)[i] = is_nan ? below : is_special ? HALF_EXPONENT : to_half(result);
    }
    return any_special;
}

SPECIALIZED int run_narrow(st_py_arithmetic arithmetic, st_dtype type, size_t weight_stride, batch of) {
    return type == ST_F32 ? run_float32(arithmetic, weight_stride, of) : run_float16(arithmetic, weight_stride, of);
}

SPECIALIZED int run_wide(st_py_arithmetic arithmetic, st_dtype type, size_t weight_stride, batch of) {
    const double first_weight = of.weights[0];
    uint64_t special_bits = 0;
    for (size_t i = 0; i < of.count; i++) {
        const double a = load_wide(type, of.below, i);
        const double b = load_wide(type, of.above, i);

        /* The difference is computed in the input's dtype, as NumPy does, and only then widened. */
        double span = b - a;
        if (type == ST_I64 || type == ST_U64) span = (double)(((const uint64_t *)of.above)[i] - ((const uint64_t *)of.below)[i]);
        if (type == ST_F32 || type == ST_F16) span = (double)rounded(type, load_narrow(type, of.above, i) - load_narrow(type, of.below, i));
        if (type == ST_F16 && span >= (double)HALF_OVERFLOW) span = INFINITY;

        const double result = wide_result(arithmetic, a, b, span, weight_stride == 0 ? first_weight : of.weights[i]);
        /* Only float inputs can give a result that is not finite. result * 0 is then NaN, and otherwise +0 or -0. */
        if (type <= ST_F16)
            special_bits |= (double_bits){isnan(a) ? 0 : result * 0}.bits << 1; /* SSE2 cannot gather comparisons of doubles */
        ((double *)of.results)[i] = result;
    }
    return special_bits != 0;
}

SPECIALIZED int run(st_py_arithmetic arithmetic, st_dtype type, st_dtype result, batch of) {
    const int is_even = of.weight_stride == 0 || arithmetic == ST_PY_MEAN;
    if (result != ST_F64) return is_even ? run_narrow(arithmetic, type, 0, of) : run_narrow(arithmetic, type, 1, of);
    return is_even ? run_wide(arithmetic, type, 0, of) : run_wide(arithmetic, type, 1, of);
}

SPECIALIZED int run_floats(st_py_arithmetic arithmetic, st_dtype type, batch of) {
    if (type == ST_F64) return run(arithmetic, ST_F64, ST_F64, of);
    return type == ST_F32 ? run(arithmetic, ST_F32, ST_F32, of) : run(arithmetic, ST_F16, ST_F16, of);
}

/* For results of the same dtype as the neighbors. */
static int run_in_dtype(st_py_arithmetic arithmetic, st_dtype type, batch of) {
    if (arithmetic == ST_PY_FROM_NEARER) return run_floats(ST_PY_FROM_NEARER, type, of);
    if (arithmetic == ST_PY_WEIGHTED_MEAN) return run_floats(ST_PY_WEIGHTED_MEAN, type, of);
    return arithmetic == ST_PY_MEAN ? run_floats(ST_PY_MEAN, type, of) : run(ST_PY_FROM_LOWER, ST_F64, ST_F64, of);
}

/* NumPy widens only after it has subtracted. */
static int run_widening_late(st_dtype type, batch of) {
    if (type == ST_F32) return run(ST_PY_FROM_NEARER, ST_F32, ST_F64, of);
    if (type == ST_F16) return run(ST_PY_FROM_NEARER, ST_F16, ST_F64, of);
    return type == ST_I64 ? run(ST_PY_FROM_NEARER, ST_I64, ST_F64, of) : run(ST_PY_FROM_NEARER, ST_U64, ST_F64, of);
}

static void widen(st_dtype type, const void *from, size_t first, size_t count, double *restrict to) {
    if (type == ST_F32)
        for (size_t i = 0; i < count; i++) to[i] = load_wide(ST_F32, from, first + i);
    else if (type == ST_I64)
        for (size_t i = 0; i < count; i++) to[i] = load_wide(ST_I64, from, first + i);
    else
        for (size_t i = 0; i < count; i++) to[i] = load_wide(type, from, first + i);
}

static int run_widening_first(st_py_arithmetic arithmetic, st_dtype type, batch of) {
    enum { CHUNK = 128 };
    double a[CHUNK], b[CHUNK];
    int is_special = 0;

    for (size_t first = 0; first < of.count; first += CHUNK) {
        const size_t count = of.count - first < CHUNK ? of.count - first : CHUNK;
        widen(type, of.below, first, count, a);
        widen(type, of.above, first, count, b);
        const batch chunk = {a, b, of.weights + first * of.weight_stride, of.weight_stride, count, (double *)of.results + first, 0};
        is_special |= run_in_dtype(arithmetic, ST_F64, chunk);
    }
    return is_special;
}

/* Replaces each non-finite result of a row that has a quantile: by the correct number, or by the mark +inf (see library_formulas.h). */
static void redo_special(st_py_formula *formula, batch of) {
    const size_t size = (size_t)st_dtype_size(formula->dtype);
    const size_t result_size = (size_t)st_dtype_size(formula->result);
    const int is_numpy = formula->arithmetic == ST_PY_FROM_NEARER || (formula->arithmetic == ST_PY_MEAN && formula->dtype != ST_F64);

    for (size_t i = 0; i < of.count; i++) {
        const double a = load_wide(formula->dtype, of.below, i);
        const double b = load_wide(formula->dtype, of.above, i);
        if (isnan(a) || isfinite(load_wide(formula->result, of.results, i))) continue;

        char *result = (char *)of.results + i * result_size;
        if (is_numpy && (isinf(a) || isinf(b) || !formula->marks_overflow))
            st_quantile_between(formula->dtype, (const char *)of.below + i * size, (const char *)of.above + i * size,
                                of.weights[i * of.weight_stride], formula->result, result);
        if (isfinite(load_wide(formula->result, of.results, i))) continue;

        st_py_store(formula->result, result, INFINITY);
        atomic_store_explicit(&formula->has_marks, 1, memory_order_relaxed);
    }
}

static void combine(void *user, const void *below, const void *above, const double *weights, size_t weight_stride, size_t count,
                    void *results) {
    st_py_formula *formula = user;
    const st_dtype type = formula->dtype;
    const batch of = {below, above, weights, weight_stride, count, results, formula->allows_f16c};

    /* For floats and 64-bit integers, subtracting before widening can round differently. Smaller integers are exact either way. */
    const int widens_late = formula->arithmetic == ST_PY_FROM_NEARER && (type <= ST_F16 || type >= ST_I64);
    const int is_special = formula->result == type ? run_in_dtype(formula->arithmetic, type, of)
                           : widens_late           ? run_widening_late(type, of)
                                                   : run_widening_first(formula->arithmetic, type, of);

    if (is_special) redo_special(formula, of);
}

/* ---- The interface ---- */

int st_py_formula_is_native(const st_py_formula *formula) {
    if (formula->arithmetic == ST_PY_WEIGHTED_MEAN || formula->arithmetic == ST_PY_FROM_LOWER || formula->ranks != ST_F64) return 0;

    /* No formula rounds differently if the method never interpolates, or if the inputs are integers that doubles hold exactly. */
    const int picks_elements = st_quantile_dtype(ST_I32, formula->method) == ST_I32;
    return picks_elements || (!st_py_is_float(formula->dtype) && st_dtype_size(formula->dtype) < 8);
}

int st_py_formula_can_place(const st_py_formula *formula, int64_t count) {
    /* SciPy's formula has only the Hyndman-Fan methods. The other formulas support float32 or float16 ranks only for the plain methods. */
    const int is_scipy = formula->arithmetic == ST_PY_WEIGHTED_MEAN;
    if (is_scipy ? formula->method != ST_QUANTILE_LINEAR && is_plain_method(formula->method)
                 : formula->ranks != ST_F64 && !is_plain_method(formula->method))
        return 0;

    /* Every rank must be exact in the dtype of the ranks. NumPy's midpoint adds two ranks, which takes one more bit. */
    const int adds_ranks = formula->arithmetic == ST_PY_FROM_NEARER && formula->method == ST_QUANTILE_MIDPOINT;
    return formula->ranks == ST_F64 || count <= (int64_t)1 << ((formula->ranks == ST_F32 ? FLOAT_PRECISION : HALF_PRECISION) - adds_ranks);
}

st_quantile_formula st_py_formula_callbacks(st_py_formula *formula) {
    st_quantile_formula callbacks = {sizeof callbacks, formula->result, .combine = combine, .user = formula};
    if (is_plain_method(formula->method)) callbacks.place = locate_plain;
    if (formula->arithmetic == ST_PY_WEIGHTED_MEAN) callbacks.place = locate_as_scipy;
    return callbacks;
}
