/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* robust_kernels.inc - defines the table KERNELS of robust_kernels.h. The including file has included one of the vector_*.h headers. */
#include <math.h>

#include "base/widen_half.h"
#include "rank/integer_interpolation.h"
#include "robust/robust_kernels.h"

/* Sums use STRIPE accumulators on every instruction set, so that they round alike. Fewer than MIN_STRIPED terms use one. */
enum { LANES = VECTOR_BYTES / 8, STRIPE = 8, STRIPE_VECTORS = STRIPE / LANES, MIN_STRIPED = 2 * STRIPE };

INLINE vec_f64 doubles_at(const double *from) { return (vec_f64)v_load(from); }
INLINE vec_f64 broadcast(double value) { return value - (vec_f64){0}; }
INLINE vec_f64 masked(vec mask, vec_f64 v) { return (vec_f64)(mask & (vec)v); }

/* ---- Conversion ---- */

#define FROM_INT64(bits) st_integer_difference(1, bits, origin)
#define FROM_UINT64(bits) st_integer_difference(0, bits, origin)
#define LOAD(type, convert)                                                                                                                \
    if (stride == 1)                                                                                                                       \
        for (size_t i = 0; i < count; i++) buffer[i] = (double)convert(((const type *)from)[i]);                                           \
    else                                                                                                                                   \
        for (size_t i = 0; i < count; i++) buffer[i] = (double)convert(((const type *)from)[(ptrdiff_t)i * stride]);                       \
    return buffer

static const double *load(st_dtype dtype, const void *restrict from, ptrdiff_t stride, size_t count, uint64_t origin,
                          double *restrict buffer) {
    if (dtype == ST_F64 && stride == 1) return from;
    switch (dtype) {
        case ST_F64: LOAD(double, );
        case ST_F32: LOAD(float, );
        case ST_F16: LOAD(uint16_t, st_widen_float16);
        case ST_BF16: LOAD(uint16_t, st_widen_bfloat16);
        case ST_I8: LOAD(int8_t, );
        case ST_U8: LOAD(uint8_t, );
        case ST_I16: LOAD(int16_t, );
        case ST_U16: LOAD(uint16_t, );
        case ST_I32: LOAD(int32_t, );
        case ST_U32: LOAD(uint32_t, );
        case ST_I64: LOAD(uint64_t, FROM_INT64);
        default: LOAD(uint64_t, FROM_UINT64);
    }
}

/* ---- Spreads and means ---- */

static size_t count_nans(const double *x, size_t count) {
    vec lanes = v_zero();
    size_t i = 0;
    for (; i + LANES <= count; i += LANES) lanes -= v_is_nan(ST_F64, v_load(x + i));
    size_t nans = v_sum(8, lanes);
    for (; i < count; i++) nans += isnan(x[i]) != 0;
    return nans;
}

INLINE void write_distances(const double *restrict x, size_t count, const double *restrict centers, size_t step, st_dtype dtype,
                            void *restrict to) {
    if (dtype == ST_F32)
        for (size_t i = 0; i < count; i++) ((float *)to)[i] = (float)fabs(x[i] - centers[i * step]);
    else
        for (size_t i = 0; i < count; i++) ((double *)to)[i] = fabs(x[i] - centers[i * step]);
}

static void distances(const double *x, size_t count, const double *centers, int is_shared, st_dtype dtype, void *to) {
    if (is_shared)
        write_distances(x, count, centers, 0, dtype, to);
    else
        write_distances(x, count, centers, 1, dtype, to);
}

/* Knuth's two-sum in each lane. count is a multiple of STRIPE. */
INLINE st_trimmed_sum sum_stripes(const double *x, size_t count, vec_f64 low, vec_f64 high, double scale) {
    vec_f64 sums[STRIPE_VECTORS] = {{0}}, errors[STRIPE_VECTORS] = {{0}};
    vec at_most_low = v_zero(), below_high = v_zero(), nans = v_zero();
    for (const double *const end = x + count; x < end;) {
        UNROLL for (size_t i = 0; i < STRIPE_VECTORS; i++) {
            const vec_f64 v = doubles_at(x + i * LANES);
            const vec is_at_most_low = (vec)(v <= low), is_below_high = (vec)(v < high);
            const vec_f64 term = masked(is_below_high & ~is_at_most_low, v) * scale, next = sums[i] + term, added = next - sums[i];
            errors[i] += (sums[i] - (next - added)) + (term - added);
            sums[i] = next;
            at_most_low -= is_at_most_low;
            below_high -= is_below_high;
            nans -= v_is_nan(ST_F64, (vec)v);
        }
        x += STRIPE;
    }
    st_trimmed_sum total = {0, 0, (int64_t)v_sum(8, at_most_low), (int64_t)v_sum(8, below_high), (int64_t)v_sum(8, nans)};
    for (int i = 0; i < STRIPE; i++) {
        st_add_compensated(sums[i / LANES][i % LANES], &total.sum, &total.error);
        total.error += errors[i / LANES][i % LANES];
    }
    return total;
}

static st_trimmed_sum sum_between(const double *x, size_t count, double low, double high, double scale) {
    const size_t striped = count < MIN_STRIPED ? 0 : count / STRIPE * STRIPE;
    st_trimmed_sum total = {.sum = 0};
    if (striped > 0) total = sum_stripes(x, striped, broadcast(low), broadcast(high), scale);
    for (size_t i = striped; i < count; i++) {
        const vec_f64 v = broadcast(x[i]); /* masks avoid unpredictable branches */
        const vec is_at_most_low = (vec)(v <= broadcast(low)), is_below_high = (vec)(v < broadcast(high));
        st_add_compensated(masked(is_below_high & ~is_at_most_low, v)[0] * scale, &total.sum, &total.error);
        total.at_most_low -= is_at_most_low[0];
        total.below_high -= is_below_high[0];
        total.nans += isnan(x[i]) != 0;
    }
    return total;
}

/* ---- Trimmed means of short rows. Each lane takes the steps of sum_between and trimmed_means.c, in their order ---- */

_Static_assert((int)ST_MAX_LANE_COLS < (int)MIN_STRIPED, "a short row has one accumulator");
_Static_assert(LANES <= 4, "columns are padded to four rows");

enum { MAX_LANE_COLS = LANES == 4 ? ST_MAX_LANE_COLS : 8 };

typedef struct lane_sums {
    vec_f64 sum, error;
} lane_sums;

INLINE void add_terms(lane_sums *total, vec_f64 term) {
    const vec_f64 next = total->sum + term, added = next - total->sum;
    total->error += (total->sum - (next - added)) + (term - added);
    total->sum = next;
}

INLINE vec_f64 fused_multiply_add(vec_f64 a, vec_f64 b, vec_f64 c) {
    UNROLL for (int lane = 0; lane < LANES; lane++) c[lane] = fma(a[lane], b[lane], c[lane]);
    return c;
}

INLINE void add_copies(lane_sums *total, vec_f64 value, vec_f64 copies) {
    add_terms(total, value * copies);
    if (v_any((vec)(copies > 2))) total->error += fused_multiply_add(value, copies, -(value * copies)); /* fewer are exact */
}

INLINE vec_f64 ones_where(vec mask) { return masked(mask, broadcast(1)); }

/* For numbers in [0, 2^52). Adding 2^52 rounds them to the nearest integer. */
INLINE vec_f64 round_down(vec_f64 x) {
    const vec_f64 nearest = x + 0x1p52 - 0x1p52;
    return nearest - ones_where((vec)(nearest > x));
}

/* The element of a rank is the greatest one that has no more than so many below it. */
INLINE void find_bounds(const vec_f64 *x, size_t cols, const vec_f64 ranks[2], vec_f64 bounds[2]) {
    bounds[0] = bounds[1] = broadcast(-HUGE_VAL);
    for (size_t i = 0; i < cols; i++) {
        vec below = (vec)broadcast(0x1p52); /* whose low bits count */
        for (size_t j = 0; j < cols; j++) below -= (vec)(x[j] < x[i]);
        UNROLL for (int side = 0; side < 2; side++) {
            const vec is_beyond = (vec)((vec_f64)below - 0x1p52 > ranks[side]); /* all ones is a NaN, which is skipped */
            bounds[side] = (vec_f64)v_best_float(ST_F64, 1, (vec)bounds[side], (vec)x[i] | is_beyond);
        }
    }
}

INLINE vec trimmed_means(const vec_f64 *x, size_t cols, vec_f64 numbers, double proportion) {
    const vec_f64 cut = round_down(numbers * proportion);
    const vec_f64 ranks[2] = {cut, numbers - 1 - cut}, count = numbers - 2 * cut;
    vec_f64 bounds[2], at_most_low = {0}, below_high = {0};
    lane_sums total = {{0}, {0}};
    find_bounds(x, cols, ranks, bounds);
    const vec needs_sum = (vec)(bounds[0] < bounds[1]), only_value = (vec)(bounds[0] + 0.0);
    if (!v_any(needs_sum)) return only_value;
    for (size_t i = 0; i < cols; i++) {
        const vec is_at_most_low = (vec)(x[i] <= bounds[0]), is_below_high = (vec)(x[i] < bounds[1]);
        add_terms(&total, masked(is_below_high & ~is_at_most_low, x[i]));
        at_most_low += ones_where(is_at_most_low);
        below_high += ones_where(is_below_high);
    }
    add_copies(&total, bounds[0], at_most_low - ranks[0]);
    add_copies(&total, bounds[1], ranks[1] + 1 - below_high);
    const vec_f64 quotient = (total.sum + total.error) / count, remainder = fused_multiply_add(-quotient, count, total.sum) + total.error;
    return v_select(needs_sum, (vec)(quotient + remainder / count), only_value);
}

static int trim_short_rows(const st_short_rows *rows, double *means) {
    const double min_numbers = rows->omits_nan ? 1 : (double)rows->cols;
    vec is_large = v_zero();
    for (size_t first = 0; first < rows->rows; first += LANES) {
        vec_f64 x[ST_MAX_LANE_COLS], numbers = {0};
        for (size_t i = 0; i < rows->cols; i++) {
            x[i] = doubles_at(rows->columns[i] + first);
            numbers += ones_where(~v_is_nan(ST_F64, (vec)x[i]));
            is_large |= (vec)(masked(v_splat(8, INT64_MAX), x[i]) >= rows->limit);
        }
        const vec has_mean = (vec)(numbers >= min_numbers);
        vec found = (vec)broadcast((double)NAN);
        if (v_any(has_mean)) found = v_select(has_mean, trimmed_means(x, rows->cols, numbers, rows->proportion), found);
        v_store(means + first, found);
    }
    return !v_any(is_large);
}

/* ---- Weights. These sums only guide a search that allows for any order of addition ---- */

INLINE double sum_lanes(vec_f64 v) {
    double sum = v[0];
    for (int lane = 1; lane < LANES; lane++) sum += v[lane];
    return sum;
}

static st_weight_summary weigh(const double *x, const double *weights, size_t runs, double *run_weights) {
    st_weight_summary summary = {.total = 0};
    vec nans = v_zero(), is_invalid = v_zero(), is_unequal = v_zero();
    const vec_f64 first = broadcast(weights[0]);
    for (size_t run = 0; run < runs; run++, x += ST_WEIGHT_RUN, weights += ST_WEIGHT_RUN) {
        vec_f64 sum = {0};
        UNROLL for (size_t i = 0; i < ST_WEIGHT_RUN; i += LANES) {
            const vec is_nan = v_is_nan(ST_F64, v_load(x + i));
            const vec_f64 weight = doubles_at(weights + i);
            sum += masked(~is_nan, weight);
            nans -= is_nan;
            is_invalid |= ~((vec)(weight >= broadcast(0)) & (vec)(weight < broadcast((double)INFINITY)));
            is_unequal |= (vec)(weight != first);
        }
        summary.total += run_weights[run] = sum_lanes(sum);
    }
    summary.nans = (int64_t)v_sum(8, nans);
    summary.has_invalid = v_any(is_invalid);
    summary.common = v_any(is_unequal) ? (double)NAN : first[0];
    return summary;
}

static st_weight_split split(const double *x, const double *weights, size_t runs, double low, double high, uint32_t *between) {
    vec_f64 below = {0}, at_low = {0}, at_high = {0};
    vec is_negative_zero = v_zero();
    for (size_t run = 0; run < runs; run++, x += ST_WEIGHT_RUN, weights += ST_WEIGHT_RUN) {
        uint32_t bits = 0;
        UNROLL for (size_t i = 0; i < ST_WEIGHT_RUN; i += LANES) {
            const vec_f64 v = doubles_at(x + i), weight = doubles_at(weights + i);
            below += masked((vec)(v < broadcast(low)), weight);
            at_low += masked((vec)(v == broadcast(low)), weight);
            at_high += masked((vec)(v == broadcast(high)), weight);
            is_negative_zero |= (vec)(v == broadcast(0)) & (vec)v;
            bits |= (uint32_t)v_lane_bits(8, (vec)(v > broadcast(low)) & (vec)(v < broadcast(high)) & (vec)(weight > broadcast(0))) << i;
        }
        between[run] = bits;
    }
    return (st_weight_split){sum_lanes(below), sum_lanes(at_low), sum_lanes(at_high), v_lane_bits(8, (vec)(is_negative_zero != 0)) != 0};
}

const st_robust_kernels KERNELS = {load, count_nans, distances, sum_between, trim_short_rows, MAX_LANE_COLS, weigh, split};
