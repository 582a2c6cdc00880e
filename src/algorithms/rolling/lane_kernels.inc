/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* lane_kernels.inc - defines the table KERNELS of lane_kernels.h. The including file has included one of the vector_*.h headers. */
#include <math.h>

#include "base/invariant.h"
#include "rolling/lane_kernels.h"

enum { LANES = VECTOR_BYTES / 8 };
_Static_assert(LANES <= 4, "the longest windows of lane_windows.c grow with the lanes");

INLINE vec splat(double value) { return (vec)(value - (vec_f64){0}); }
INLINE vec magnitude(vec v) { return v & v_splat(8, INT64_MAX); }
INLINE vec is_number(vec v) { return v_at_most(ST_F64, v, v); }

/* Converts small counts by placing them in the significand of 2^52. */
INLINE vec_f64 as_doubles(vec counts) { return (vec_f64)(counts | splat(0x1p52)) - 0x1p52; }

static int reaches(const double *x, size_t count, double limit) {
    vec is_large = v_zero();
    for (size_t i = 0; i < count; i += LANES) is_large |= v_at_most(ST_F64, splat(limit), magnitude(v_load(x + i)));
    return v_any(is_large);
}

/* ---- Ranks, by counting ---- */

static void ranks(const st_lane_windows *windows, const double *x, size_t count, double *restrict results) {
    ST_INVARIANT(count % ST_LANE_STEP == 0 && windows->own < windows->length);
    for (size_t first = 0; first < count; first += LANES) {
        const vec own = v_load(x + first + windows->own);
        vec below = v_zero(), up_to = v_zero(), numbers = v_zero();
        _Pragma("GCC unroll 2") for (size_t i = 0; i < windows->length; i++) {
            const vec other = v_load(x + first + i);
            below -= v_less(ST_F64, other, own); /* a mask is -1 */
            up_to -= v_at_most(ST_F64, other, own);
            numbers -= is_number(other);
        }
        const vec_f64 total = as_doubles(numbers);
        vec_f64 rank = as_doubles(below) + 1 + (as_doubles(up_to - below) - 1) * windows->upper_share;
        if (windows->descending) rank = total + 1 - rank;
        if (windows->as_fraction) rank /= total;
        const vec is_valid = is_number(own) & (vec)(total >= (double)windows->min_count);
        v_store(results + first, v_select(is_valid, (vec)rank, splat((double)NAN)));
    }
}

/* ---- Deviations, by sorting networks ---- */

/* One position of ST_LANE_STEP windows. Several vectors share the cost of reading a comparator. */
enum { VECTORS = ST_LANE_STEP / LANES };
typedef vec slot[VECTORS];

static void run_network(const st_lane_network *network, slot *slots) {
    for (size_t i = 0; i < network->count; i++) {
        vec *restrict low = slots[network->pairs[i].low], *restrict high = slots[network->pairs[i].high];
        UNROLL for (size_t v = 0; v < VECTORS; v++) {
            const vec a = low[v], b = high[v];
            low[v] = v_min(ST_F64, a, b);
            high[v] = v_max(ST_F64, a, b);
        }
    }
}

/* The medians of the first `numbers` sorted slots in each lane of vector v, rounded as st_quantile_between does. */
INLINE vec_f64 medians(slot *sorted, size_t v, size_t length, vec_f64 numbers) {
    vec low = sorted[(length - 1) / 2][v], high = sorted[length / 2][v];
    /* Only lanes with NaN, or at an end of the row, have their middle further down. */
    for (size_t n = length - 1; n > 0 && v_any((vec)(numbers <= (double)n)); n--) {
        const vec has_n = (vec)(numbers == (double)n);
        low = v_select(has_n, sorted[(n - 1) / 2][v], low);
        high = v_select(has_n, sorted[n / 2][v], high);
    }
    return (vec_f64)high - ((vec_f64)high - (vec_f64)low) * 0.5;
}

/* Returns the count of numbers in each lane. NaN becomes infinity, so that it sorts last, and so does its deviation. */
INLINE vec_f64 load_windows(const double *x, size_t length, slot *slots, size_t v) {
    vec numbers = v_zero();
    for (size_t i = 0; i < length; i++) {
        const vec element = v_load(x + v * LANES + i);
        numbers -= is_number(element);
        slots[i][v] = v_best_float(ST_F64, 0, splat(HUGE_VAL), element);
    }
    return as_doubles(numbers);
}

static void mads(const st_lane_windows *windows, const double *x, size_t count, double *restrict results) {
    const size_t length = windows->length;
    ST_INVARIANT(count % ST_LANE_STEP == 0 && length >= 1 && length <= ST_MAX_LANE_MAD && windows->min_count >= 1);
    slot slots[ST_MAX_LANE_MAD];
    vec_f64 numbers[VECTORS];
    for (size_t first = 0; first < count; first += ST_LANE_STEP) {
        vec has_result = v_zero();
        for (size_t v = 0; v < VECTORS; v++) {
            numbers[v] = load_windows(x + first, length, slots, v);
            has_result |= (vec)(numbers[v] >= (double)windows->min_count);
        }
        if (!v_any(has_result)) { /* a gap in the data needs no sorting */
            for (size_t i = 0; i < ST_LANE_STEP; i++) results[first + i] = (double)NAN;
            continue;
        }
        run_network(&windows->sort, slots);
        for (size_t v = 0; v < VECTORS; v++) {
            const vec_f64 center = medians(slots, v, length, numbers[v]);
            for (size_t i = 0; i < length; i++) slots[i][v] = magnitude((vec)((vec_f64)slots[i][v] - center));
        }
        run_network(&windows->merge, slots);
        for (size_t v = 0; v < VECTORS; v++) {
            const vec is_valid = (vec)(numbers[v] >= (double)windows->min_count);
            const vec_f64 mad = medians(slots, v, length, numbers[v]) / windows->scale;
            v_store(results + first + v * LANES, v_select(is_valid, (vec)mad, splat((double)NAN)));
        }
    }
}

const st_lane_kernels KERNELS = {.ranks = ranks, .mads = mads, .reaches = reaches, .lanes = LANES};
