/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* lane_kernels.inc - defines the table KERNELS of lane_kernels.h. The including file has included one of the vector_*.h headers. */
#include <math.h>

#include "base/invariant.h"
#include "rolling/lane_kernels.h"
#include "rolling/sorting_pairs.h"

enum { LANES = VECTOR_BYTES / 8 };

INLINE vec splat(double value) { return (vec)(value - (vec_f64){0}); }
INLINE vec magnitude(vec v) { return v & v_splat(8, INT64_MAX); }
INLINE vec is_number(vec v) { return v_at_most(ST_F64, v, v); }

/* Converts small counts by placing them in the significand of 2^52. */
INLINE vec_f64 as_doubles(vec counts) { return (vec_f64)(counts | splat(0x1p52)) - 0x1p52; }

static int reaches(const double *x, size_t count, double limit, int counts_nan) {
    vec is_large = v_zero(), is_all_numbers = ~v_zero();
    for (size_t i = 0; i < count; i += LANES) {
        is_large |= v_at_most(ST_F64, splat(limit), magnitude(v_load(x + i)));
        is_all_numbers &= is_number(v_load(x + i));
    }
    return v_any(is_large) || (counts_nan && v_any(~is_all_numbers));
}

/* ---- Ranks, by counting ---- */

static void ranks(const st_lane_windows *windows, const double *x, size_t count, double *restrict results) {
    ST_INVARIANT(count % ST_LANE_STEP == 0 && windows->own < windows->length);
    for (size_t first = 0; first < count; first += LANES) {
        const vec own = v_load(x + first + windows->own);
        vec below = v_zero(), up_to = v_zero(), numbers = v_zero();
        _Pragma("GCC unroll 2") for (size_t i = 0; i < windows->length; i++) {
            const vec other = v_load(x + first + i);
            below = m_count(8, below, m_less(ST_F64, other, own));
            up_to = m_count(8, up_to, m_at_most(ST_F64, other, own));
            numbers = m_count(8, numbers, m_at_most(ST_F64, other, other));
        }
        const vec_f64 total = as_doubles(numbers);
        vec_f64 rank = as_doubles(below) + 1 + (as_doubles(up_to - below) - 1) * windows->upper_share;
        if (windows->descending) rank = total + 1 - rank;
        if (windows->as_fraction) rank /= total;
        const vec is_valid = is_number(own) & (vec)(total >= (double)windows->min_count);
        v_store(results + first, v_select(is_valid, (vec)rank, splat((double)NAN)));
    }
}

/* ---- Deviations, from sorted windows ---- */

/* NaN becomes infinity, so that it sorts last, and so does its deviation. */
INLINE vec without_nan(vec v) { return v_best_float(ST_F64, 0, splat(HUGE_VAL), v); }

#if defined(VECTOR_PORTABLE) /* compilers find the instructions for this form, and not for that of v_min */
INLINE vec lesser(vec a, vec b) {
    vec_f64 x = (vec_f64)a;
    for (int i = 0; i < LANES; i++) x[i] = x[i] < ((vec_f64)b)[i] ? x[i] : ((vec_f64)b)[i];
    return (vec)x;
}
INLINE vec greater(vec a, vec b) {
    vec_f64 x = (vec_f64)a;
    for (int i = 0; i < LANES; i++) x[i] = x[i] > ((vec_f64)b)[i] ? x[i] : ((vec_f64)b)[i];
    return (vec)x;
}
#else
INLINE vec lesser(vec a, vec b) { return v_min(ST_F64, a, b); }
INLINE vec greater(vec a, vec b) { return v_max(ST_F64, a, b); }
#endif

INLINE vec difference(vec a, vec b) { return (vec)((vec_f64)a - (vec_f64)b); }

INLINE vec scaled(vec mad, double scale) { return scale == 1 ? mad : (vec)((vec_f64)mad / scale); }

/* Rounded as st_quantile_between does. */
INLINE vec halfway(vec low, vec high) { return difference(high, (vec)((vec_f64)difference(high, low) * 0.5)); }

/* Adds an element to `length` sorted ones. */
INLINE void insert(vec *sorted, size_t length, vec entering) {
    vec previous = splat(-HUGE_VAL);
    for (size_t i = 0; i <= length; i++) {
        const vec own = sorted[i];
        sorted[i] = greater(previous, lesser(own, entering));
        previous = own;
    }
}

/* The elements from the leaving one on move down, and then those beyond the entering one move up. */
INLINE void replace(vec *sorted, size_t length, vec leaving, vec entering) {
    vec previous = splat(-HUGE_VAL), own = sorted[0];
    _Pragma("GCC unroll 4") for (size_t i = 0; i < length; i++) {
        const vec next = sorted[i + 1], kept = m_select(8, m_less(ST_F64, own, leaving), own, next);
        sorted[i] = greater(previous, lesser(kept, entering));
        previous = kept;
        own = next;
    }
}

/* The k elements nearest to the median are adjacent. So the k-th deviation is the least, over all runs of k, of the greater at its ends. */
INLINE vec deviation_of_odd(const vec *sorted, size_t k) {
    const vec median = sorted[k - 1];
    vec least[2] = {splat(HUGE_VAL), splat(HUGE_VAL)};
    for (size_t first = 0; first < k; first += 2) { /* a run that reaches beyond the window ends with infinity */
        UNROLL for (size_t i = 0; i < 2; i++) {
            const vec farther = greater(difference(median, sorted[first + i]), difference(sorted[first + i + k - 1], median));
            least[i] = lesser(least[i], farther);
        }
    }
    return lesser(least[0], least[1]);
}

/* The same for lanes with 2 * k - 1 or 2 * k numbers. The latter also need the next deviation. */
INLINE vec deviation_of_any(const vec *sorted, size_t k, vec is_even) {
    const vec median = halfway(sorted[k - 1], v_select(is_even, sorted[k], sorted[k - 1]));
    vec low = splat(HUGE_VAL), high = low, right = difference(sorted[k - 1], median);
    for (size_t i = 0; i <= k; i++) {
        const vec left = difference(median, sorted[i]);
        low = lesser(low, greater(left, right));
        right = difference(sorted[i + k], median);
        high = lesser(high, greater(left, right));
    }
    return halfway(low, v_select(is_even, high, low));
}

/* Lanes with different counts of numbers take turns. The counts are doubles, since not all CPUs can compare integers of 64 bits. */
INLINE vec deviations(const vec *sorted, vec numbers, double min_count) {
    const vec_f64 ks = as_doubles((vec)((vec_u64)(numbers + 1) >> 1));
    const vec is_even = (numbers & 1) - 1, is_valid = (vec)(as_doubles(numbers) >= min_count);
    vec found = splat((double)NAN);
    double k_of_lane[LANES];
    v_store(k_of_lane, (vec)ks);
    for (unsigned open = v_lane_bits(8, is_valid); open != 0;) {
        const double k = k_of_lane[__builtin_ctz(open)];
        const vec has_k = (vec)(ks == k) & is_valid;
        found = v_select(has_k, deviation_of_any(sorted, (size_t)(int)k, is_even), found);
        open &= ~v_lane_bits(8, has_k);
    }
    return found;
}

static void mads(const st_lane_windows *windows, void *series, size_t count, void *scratch) {
    const size_t length = windows->length;
    const double min_count = (double)windows->min_count, scale = windows->scale;
    ST_INVARIANT(length > ST_MAX_SHORT_MAD && min_count >= 1);
    vec *const x = series, *const sorted = scratch, numbers = v_zero(), leaving = splat(HUGE_VAL);
    for (size_t i = 0; i < length + 2; i++) sorted[i] = splat(HUGE_VAL);
    for (size_t i = 0; i + 1 < length; i++) {
        numbers -= is_number(x[i]);
        insert(sorted, i, without_nan(x[i]));
    }
    for (size_t i = 0; i < count; i++) {
        const vec oldest = x[i], entering = x[i + length - 1];
        replace(sorted, length, leaving, without_nan(entering));
        numbers -= is_number(entering);
        vec mad;
        if (v_any(numbers ^ (int64_t)length) || min_count > (double)length)
            mad = deviations(sorted, numbers, min_count);
        else
            mad = length % 2 ? deviation_of_odd(sorted, length / 2 + 1) : deviation_of_any(sorted, length / 2, ~v_zero());
        x[i] = scaled(magnitude(mad), scale); /* zeros of both signs may give -0 */
        numbers += is_number(oldest);
        leaving = without_nan(oldest);
    }
}

/* ---- Deviations of the shortest windows, in registers. For these, moving to segments and mispredicted turns would cost the most ---- */

INLINE void order(vec *v, int i, int j) {
    const vec low = lesser(v[i], v[j]);
    v[j] = greater(v[i], v[j]);
    v[i] = low;
}

/* Both networks are those of 8 numbers, without the comparators that would touch a padding of infinities. */
INLINE void sort_few(int length, vec *v) {
    UNROLL for (int i = 0; i < ST_SORTING_PAIRS; i++) {
        if (st_needs_sorting_pair(length, i)) order(v, st_sorting_pairs[i][0], st_sorting_pairs[i][1]);
    }
}

/* For numbers that fall and then rise. */
INLINE void merge_few(int length, vec *v) {
    UNROLL for (int level = 2; level >= 0; level--) {
        UNROLL for (int i = 0; i < length; i++) if ((i >> level & 1) == 0 && i + (1 << level) < length) order(v, i, i + (1 << level));
    }
}

/* The median of the first `numbers` sorted vectors in each lane. */
INLINE vec median_of_few(int length, const vec *v, vec_f64 numbers) {
    vec middle[2] = {v[0], v[0]};
    UNROLL for (int n = 2; n <= length; n++) { /* each further number moves one of the two */
        middle[1 - n % 2] = m_select(8, m_at_most(ST_F64, splat(n), (vec)numbers), v[n / 2], middle[1 - n % 2]);
    }
    return halfway(middle[0], middle[1]);
}

INLINE void mads_of_length(int length, const st_lane_windows *windows, const double *x, size_t count, double *restrict results) {
    const double min_count = (double)windows->min_count, scale = windows->scale;
    for (size_t first = 0; first < count; first += LANES) {
        vec v[ST_MAX_SHORT_MAD], counts = v_zero();
        UNROLL for (int i = 0; i < length; i++) {
            const vec element = v_load(x + first + i);
            counts = m_count(8, counts, m_at_most(ST_F64, element, element));
            v[i] = without_nan(element);
        }
        const vec_f64 numbers = as_doubles(counts);
        sort_few(length, v);
        const vec median = median_of_few(length, v, numbers);
        UNROLL for (int i = 0; i < length; i++) v[i] = magnitude(difference(v[i], median));
        merge_few(length, v);
        const vec mad = scaled(median_of_few(length, v, numbers), scale);
        v_store(results + first, v_select((vec)(numbers >= min_count), mad, splat((double)NAN)));
    }
}

static void short_mads(const st_lane_windows *windows, const double *x, size_t count, double *results) {
    ST_INVARIANT(count % ST_LANE_STEP == 0 && windows->length >= 1 && windows->length <= ST_MAX_SHORT_MAD);
    UNROLL for (int length = 1; length <= ST_MAX_SHORT_MAD; length++) {
        if (windows->length == (size_t)length) mads_of_length(length, windows, x, count, results);
    }
}

const st_lane_kernels KERNELS = {.ranks = ranks, .short_mads = short_mads, .mads = mads, .reaches = reaches, .lanes = LANES};
