/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * small_quantiles.c - see small_quantiles.h. For such a row, choosing an algorithm and setting it up take longer than selecting. One kernel
 * copies the numbers to the stack, and another finds two ranks by comparing all pairs.
 */
#include "engine/small_quantiles.h"

#include <math.h>
#include <string.h>

#include "base/fast_paths.h"
#include "base/invariant.h"
#include "base/min_max.h"
#include "cpu/quantiles/sample_select.h"
#include "rank/element_bits.h"
#include "rank/element_number.h"
#include "rank/formula_steps.h"

enum { BUFFER_BYTES = ST_MAX_PICKED * 8 + ST_MAX_VECTOR_BYTES };

typedef struct small_row {
    const st_filter_kernels *kernels;
    const st_quantile_formula *formula;
    st_dtype dtype;
    size_t size, count;
    _Alignas(ST_MAX_VECTOR_BYTES) char numbers[BUFFER_BYTES]; /* without NaN, in their original order */
} small_row;

typedef struct point {
    int64_t below, above;
    double weight;
    st_key_range keys; /* at these two ranks */
} point;

static st_key_range keys_of_numbers(st_dtype dtype, size_t size) {
    if (dtype == ST_F64) return (st_key_range){-0x7ff0000000000000, 0x7ff0000000000000};
    if (dtype == ST_F32) return (st_key_range){-0x7f800000, 0x7f800000};
    return size == 8 ? (st_key_range){INT64_MIN, INT64_MAX} : (st_key_range){INT32_MIN, INT32_MAX};
}

static void load_numbers(small_row *row, const char *input, size_t cols, int64_t stride) {
    _Alignas(ST_MAX_VECTOR_BYTES) char packed[BUFFER_BYTES];
    for (size_t i = 0; stride != 1 && i < cols; i++)
        st_store_bits(row->size, st_load_bits(row->size, input + (int64_t)i * stride * (int64_t)row->size), packed + i * row->size);
    row->count = row->kernels->filter(stride == 1 ? input : packed, cols, keys_of_numbers(row->dtype, row->size), row->numbers).inside;
}

/* Both zeros have the same key. The result is the one that a stable sort puts at the rank. */
static void store_zero(const small_row *row, size_t rank, void *to) {
    _Alignas(ST_MAX_VECTOR_BYTES) char zeros[BUFFER_BYTES];
    const size_t negatives = row->kernels->filter(row->numbers, row->count, (st_key_range){0, 0}, zeros).below;
    memcpy(to, zeros + (rank - negatives) * row->size, row->size);
}

static void store_element(const small_row *row, int64_t key, int64_t rank, void *to) {
    const uint64_t sign = (uint64_t)1 << (8 * row->size - 1);
    uint64_t bits = (uint64_t)key;
    if (row->dtype == ST_U32 || row->dtype == ST_U64) bits ^= sign;
    if (st_is_float(row->dtype) && key < 0) bits = -bits | sign;
    if (st_is_float(row->dtype) && key == 0)
        store_zero(row, (size_t)rank, to);
    else
        st_store_bits(row->size, bits, to);
}

/* Two quantiles that need one rank each, such as the middle two elements, share a search. */
static void find_keys(const small_row *row, point *points, int64_t count) {
    if (count == 2 && points[0].below == points[0].above && points[1].below == points[1].above) {
        const st_key_range both = row->kernels->pick(row->numbers, row->count, (size_t)points[0].below, (size_t)points[1].below).keys;
        points[0].keys = (st_key_range){both.low, both.low};
        points[1].keys = (st_key_range){both.high, both.high};
        return;
    }
    for (int64_t i = 0; i < count; i++)
        points[i].keys = row->kernels->pick(row->numbers, row->count, (size_t)points[i].below, (size_t)points[i].above).keys;
}

static void store_quantile(const small_row *row, const point *at, st_dtype result, void *to) {
    if (at->below == at->above && result == row->dtype && row->formula == NULL) {
        store_element(row, at->keys.low, at->below, to);
        return;
    }
    uint64_t below, above;
    store_element(row, at->keys.low, at->below, &below);
    store_element(row, at->keys.high, at->above, &above);
    st_formula_between(row->formula, row->dtype, &below, &above, at->weight, result, to);
}

int st_small_quantiles(st_isa isa, const st_quantile_request *request, const st_quantile_formula *formula, const void *input,
                       const double *q, const int64_t *ranks, void *values) {
    const int64_t count = request->count;
    small_row row;
    row.formula = formula;
    row.dtype = request->dtype;
    row.size = (size_t)st_dtype_size(row.dtype);
    ST_INVARIANT(request->rows == 1 && request->cols <= ST_MAX_PICKED && count <= ST_MAX_SMALL_RESULTS && row.size >= 4);
    row.kernels = st_filter_kernels_of(st_quantile_kernels_for(isa), row.dtype);
    load_numbers(&row, input, (size_t)request->cols, request->col_stride);
    const int has_nan = row.count < (size_t)request->cols;
    if (has_nan && (ranks != NULL || request->nan == ST_QUANTILE_NAN_REFUSED)) return 0;

    const st_dtype result = formula == NULL && st_is_float(row.dtype) ? row.dtype : st_formula_dtype(formula, row.dtype, request->method);
    const int64_t step = count == 1 ? 0 : request->value_stride * st_dtype_size(result);
    if (row.count == 0 || (has_nan && request->nan == ST_QUANTILE_NAN_PROPAGATES)) {
        for (int64_t i = 0; i < count; i++) st_element_store(result, (char *)values + i * step, NAN);
        return 1;
    }
    ST_NOTE_PATH("quantile/small");
    point points[ST_MAX_SMALL_RESULTS];
    for (int64_t i = 0; i < count; i++) {
        if (ranks != NULL) {
            const int64_t rank = (int64_t)st_min((size_t)ranks[i], row.count - 1); /* another thread may have changed it */
            points[i] = (point){.below = rank, .above = rank};
        } else {
            st_formula_place(formula, request->method, q[i], (int64_t)row.count, &points[i].below, &points[i].above, &points[i].weight);
        }
    }
    find_keys(&row, points, count);
    for (int64_t i = 0; i < count; i++) store_quantile(&row, &points[i], result, (char *)values + i * step);
    return 1;
}

/* Flattened, so that the steps are compiled for a contiguous row without a formula. Calls would take a quarter of the time. */
__attribute__((flatten)) double st_small_quantile(st_isa isa, st_dtype dtype, size_t size, const void *input, size_t count, double q) {
    small_row row;
    point at;
    union {
        float narrow;
        double wide;
    } result;
    ST_INVARIANT(count >= 1 && count <= ST_MAX_PICKED && size >= 4);
    row.formula = NULL;
    row.dtype = dtype;
    row.size = size;
    row.kernels = st_filter_kernels_of(st_quantile_kernels_for(isa), dtype);
    st_quantile_place_unchecked(ST_QUANTILE_LINEAR, q, (int64_t)count, &at.below, &at.above, &at.weight);
    load_numbers(&row, input, count, 1);
    if (row.count < count) return (double)NAN;
    find_keys(&row, &at, 1);
    store_quantile(&row, &at, dtype == ST_F32 ? ST_F32 : ST_F64, &result);
    return dtype == ST_F32 ? (double)result.narrow : result.wide;
}
