/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * short_wide_rows.inc - the first few ranks of a short row of 64-bit elements. It is a part of entry_sort.inc.
 *
 * The keys are dealt out to at least 2k lanes. The k-th least of the lanes' minima is a bound that k keys reach, and usually few more.
 * These candidates are sorted by counting the smaller ones for each, without a branch on the data. For k = 2 and four lanes:
 *
 *     keys         5 1 8 7
 *                  2 9 6 4
 *                  7 0 9 8
 *     minima       2 0 6 4     the bound is 2
 *     candidates   1 2 0       with 1, 2 and 0 smaller ones
 *
 * Keys have their top bit flipped here, because SIMD comparisons are signed.
 */
#include "cpu/quantiles/quantile_kernels.h"

/* Loops take STEP keys at a time. Up to MAX_COUNTED candidates are sorted by counting. */
enum { KEY_LANES = VECTOR_BYTES / 8, STEP = 16, STEP_VECTORS = STEP / KEY_LANES, MAX_COUNTED = 64 };

_Static_assert(2 * ST_SHORT_WIDE_RANKS <= ST_MAX_PICKED && ST_SHORT_WIDE_COLUMNS % ST_MAX_PICKED == 0, "the lanes fit the buffers");

INLINE vec signed_keys(const st_order *order, vec bits) {
    const vec is_nan = v_less(ST_I64, v_splat(8, order->infinity & INT64_MAX), bits & v_splat(8, INT64_MAX));
    const vec plain = bits & ~v_same_bits(8, bits, v_splat(8, order->negative_zero));
    const vec folded = plain ^ (v_less(ST_I64, plain, v_zero()) & v_splat(8, order->negative_fill));
    return v_select(is_nan, v_splat(8, order->nan_key ^ sign_bit(8)), folded ^ v_splat(8, order->flip ^ sign_bit(8)));
}

/* Writes the row's keys, followed by the greatest key up to `padded`. */
INLINE void load_keys(const st_cpu_row *row, size_t padded, int64_t *keys) {
    enum { LINE = 8 };
    const st_order order = row->order;
    const element_64 *const elements = row->elements;
    const size_t length = row->length;
    const uintptr_t next = row->next != NULL ? (uintptr_t)row->next : (uintptr_t)(elements + length);
    for (size_t at = padded; at > length; at -= KEY_LANES) v_store(keys + at - KEY_LANES, v_splat(8, INT64_MAX));
    for (size_t start = 0; start < length; start += LINE) {
        const size_t at = smaller(start, length - LINE);
        __builtin_prefetch((const void *)(next + 8 * at));
        for (size_t i = 0; i < LINE; i += KEY_LANES) v_store(keys + at + i, signed_keys(&order, v_load(elements + at + i)));
    }
}

INLINE int64_t bound_of_lanes(st_isa isa, const int64_t *keys, size_t padded, size_t lanes, size_t k) {
    int64_t minima[ST_MAX_PICKED + KEY_LANES];
    for (size_t lane = 0; lane < lanes; lane += STEP) {
        vec least[STEP_VECTORS];
        for (size_t i = 0; i < STEP_VECTORS; i++) least[i] = v_splat(8, INT64_MAX);
        for (size_t at = lane; at < padded; at += lanes)
            for (size_t i = 0; i < STEP_VECTORS; i++) least[i] = v_min(ST_I64, least[i], v_load(keys + at + i * KEY_LANES));
        for (size_t i = 0; i < STEP_VECTORS; i++) v_store(minima + lane + i * KEY_LANES, least[i]);
    }
    return st_quantile_kernels_for(isa)->filter_i64.pick(minima, lanes, k - 1, k - 1).keys.low;
}

/* Lists the columns whose keys reach the bound, in order. Once there are k, later ones lose a tie with it. Returns how many. */
INLINE size_t list_candidates(const int64_t *keys, size_t length, int64_t bound, size_t k, uint64_t *columns) {
    vec numbers = v_lane_numbers(8);
    size_t count = 0, at = 0;
    for (size_t enough = k;; enough = SIZE_MAX, bound--) {
        const vec bounds = v_splat(8, (uint64_t)bound);
        for (; at < length && count < enough; at += STEP)
            for (size_t i = 0; i < STEP; i += KEY_LANES) {
                count += v_compress(8, numbers, v_less(ST_I64, bounds, v_load(keys + at + i)), 1, columns + count);
                numbers += v_splat(8, KEY_LANES);
            }
        if (at >= length || bound == INT64_MIN) break;
    }
    while (columns[count - 1] >= length) count--; /* padding */
    return count;
}

/* Sorts up to MAX_COUNTED candidates. Equal keys have the same number of smaller ones, and take the places from there on in turn. */
INLINE void sort_candidates(const int64_t *keys, const uint64_t *columns, size_t count, uint64_t first, st_wide *entries) {
    int64_t own[MAX_COUNTED], places[MAX_COUNTED];
    uint8_t taken[MAX_COUNTED] = {0};
    for (size_t i = 0; i < STEP; i += KEY_LANES) v_store(own + (count - 1) / STEP * STEP + i, v_zero());
    for (size_t i = 0; i < count; i++) own[i] = keys[columns[i]];
    for (size_t at = 0; at < count; at += STEP) {
        vec less[STEP_VECTORS] = {0};
        for (size_t other = 0; other < count; other++)
            for (size_t i = 0; i < STEP_VECTORS; i++)
                less[i] = v_sub(8, less[i], v_less(ST_I64, v_splat(8, (uint64_t)own[other]), v_load(own + at + i * KEY_LANES)));
        for (size_t i = 0; i < STEP_VECTORS; i++) v_store(places + at + i * KEY_LANES, less[i]);
    }
    for (size_t i = 0; i < count; i++)
        entries[places[i] + taken[places[i]]++] = (st_wide){(uint64_t)own[i] ^ sign_bit(8), first + columns[i]};
}

static void sort_short_wide(const st_cpu_row *row, size_t k, st_wide *entries) {
    _Alignas(VECTOR_BYTES) int64_t keys[ST_SHORT_WIDE_COLUMNS];
    uint64_t columns[ST_SHORT_WIDE_COLUMNS + KEY_LANES];
    const size_t lanes = k <= STEP / 2 ? STEP : k <= STEP ? 2 * STEP : 4 * STEP, padded = (row->length + lanes - 1) & -lanes;
    load_keys(row, padded, keys);
    const size_t count = list_candidates(keys, row->length, bound_of_lanes(row->kernels->isa, keys, padded, lanes, k), k, columns);
    if (count <= MAX_COUNTED) {
        sort_candidates(keys, columns, count, row->first, entries);
        return;
    }
    for (size_t i = 0; i < count; i++) entries[i] = (st_wide){(uint64_t)keys[columns[i]] ^ sign_bit(8), row->first + columns[i]};
    sort_wide(row, entries, count, k);
}
