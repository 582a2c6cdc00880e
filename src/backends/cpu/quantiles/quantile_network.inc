/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * quantile_network.inc - the kernels of st_network_kernels. network_quantiles.c explains the algorithm.
 *
 * The including file defines TYPE, the lane type of the keys, and NAME(x), which is x with its suffix.
 *
 * Float64 is sorted as it is, because its minimum takes one instruction everywhere, while that of
 * 64-bit integers does not. All other keys are signed integers: a negative float has its magnitude bits complemented, and an unsigned
 * integer has its top bit flipped. Both mappings are their own inverses.
 */
#ifndef ST_CPU_KERNELS_QUANTILE_NETWORK_INC
#define ST_CPU_KERNELS_QUANTILE_NETWORK_INC
#include "cpu/quantiles/quantile_kernels.h"
#include "rank/element_bits.h"

enum { BLOCK = ST_NETWORK_BLOCK, BLOCK_BYTES = BLOCK * VECTOR_BYTES, PREFETCH_BYTES = 512 };

typedef struct loader {
    vec flip, infinity;
    vec nans;           /* counts for the current vector of rows */
    vec negative_zeros; /* has a lane that is -0 if any element was */
} loader;
#endif

INLINE void NAME(order_pair)(vec *low, vec *high) {
    const vec min = v_min(TYPE, *low, *high);
#if defined(HAS_OWN_OTHER) /* for integer lanes of any size, since it works bit by bit */
    *high = TYPE == ST_F64 ? v_max(TYPE, *low, *high) : v_other(*low, *high, min);
#else
    *high = v_max(TYPE, *low, *high);
#endif
    *low = min;
}

/* Batcher's odd-even merge of two sorted runs of 2, 4 or 8 vectors, which are `step` apart. */
INLINE void NAME(merge_2_2)(vec *v, int step) {
    NAME(order_pair)(&v[0], &v[2 * step]);
    NAME(order_pair)(&v[step], &v[3 * step]);
    NAME(order_pair)(&v[step], &v[2 * step]);
}

INLINE void NAME(merge_4_4)(vec *v, int step) {
    NAME(merge_2_2)(v, 2 * step);
    NAME(merge_2_2)(v + step, 2 * step);
#pragma GCC unroll 3
    for (int i = 1; i < 7; i += 2) NAME(order_pair)(&v[i * step], &v[(i + 1) * step]);
}

INLINE void NAME(merge_8_8)(vec *v) {
    NAME(merge_4_4)(v, 2);
    NAME(merge_4_4)(v + 1, 2);
#pragma GCC unroll 7
    for (int i = 1; i < 15; i += 2) NAME(order_pair)(&v[i], &v[i + 1]);
}

INLINE void NAME(sort_4)(vec *v) {
    NAME(order_pair)(&v[0], &v[1]);
    NAME(order_pair)(&v[2], &v[3]);
    NAME(merge_2_2)(v, 1);
}

INLINE vec NAME(largest_key)(void) {
    return v_splat(lane_size(TYPE), TYPE == ST_F64 ? 0x7ff0000000000000U : sign_bit(lane_size(TYPE)) - 1);
}

/* Floats have 16, 32 or 64 bits. */
INLINE int NAME(has_floats)(const st_network_batch *batch) {
    return TYPE == ST_F64 || ((TYPE == ST_I16 || TYPE == ST_I32) && batch->infinity != 0);
}

INLINE vec NAME(fold_floats)(vec v) { return TYPE == ST_F64 ? v : v ^ (v_less(TYPE, v, v_zero()) & NAME(largest_key)()); }

/* ---- Loading ---- */

INLINE vec NAME(key_of_float)(vec v, loader *state) {
    const size_t size = lane_size(TYPE);
    const vec sign = v_splat(size, sign_bit(size));
    vec is_nan = TYPE == ST_F64 ? v_is_nan(TYPE, v) : v_less(TYPE, state->infinity, v & ~sign);
#if defined(VECTOR_SIMD128) && defined(__x86_64__)
    if (TYPE == ST_I32) is_nan = v_is_nan(ST_F32, v); /* one instruction instead of two */
#endif
    state->nans = v_sub(size, state->nans, is_nan);
    if (TYPE == ST_F64) {
        state->negative_zeros |= v_same_bits(size, v, sign);
#if defined(VECTOR_SIMD128) && !FLOAT_MAX_KEEPS_NAN
        return v_best_float(TYPE, 0, state->infinity, v);
#else
        return v_select(is_nan, state->infinity, v);
#endif
    }
    state->negative_zeros = v_min(TYPE, state->negative_zeros, v); /* -0 has the bits of the smallest integer */
    return v_max(TYPE, NAME(fold_floats)(v), is_nan ^ sign);
}

/*
 * Loads and sorts `cols` columns from `first` on, in every tile, with a network for `width` (4 or 8) keys. Reading one block of planes at a
 * time keeps the number of memory streams small.
 */
INLINE void NAME(load_block)(int is_float, int width, const st_network_batch *batch, size_t first, size_t cols, loader *state) {
    const size_t end = batch->vectors * VECTOR_BYTES, tile_bytes = batch->height * VECTOR_BYTES;
    const int height = batch->height < BLOCK ? width : BLOCK;
    char *to = batch->tiles + first * VECTOR_BYTES, *const nans = batch->nans;
    const char *planes[BLOCK];
#pragma GCC unroll 8
    for (int i = 0; i < width; i++) planes[i] = (const char *)batch->planes[first + ((size_t)i < cols ? (size_t)i : 0)] + batch->offset;
    for (size_t at = 0; at < end; at += VECTOR_BYTES, to += tile_bytes) {
        vec v[BLOCK];
        if (VECTOR_BYTES == 16 && at % 64 == 0) { /* once for each cache line */
#pragma GCC unroll 8
            for (int i = 0; i < width; i++) __builtin_prefetch((const void *)((uintptr_t)planes[i] + at + PREFETCH_BYTES), 0, 2);
        }
        if (is_float) state->nans = first == 0 ? v_zero() : v_load(nans + at);
#pragma GCC unroll 8
        for (int i = 0; i < BLOCK; i++) {
            v[i] = NAME(largest_key)();
            if (i >= width || (size_t)i >= cols) continue;
            if (VECTOR_BYTES > 16) __builtin_prefetch((const void *)((uintptr_t)planes[i] + at + PREFETCH_BYTES), 0, 2);
            v[i] = is_float ? NAME(key_of_float)(v_load(planes[i] + at), state) : v_load(planes[i] + at) ^ state->flip;
        }
        if (is_float) v_store(nans + at, state->nans);
        NAME(sort_4)(v);
        if (width == BLOCK) {
            NAME(sort_4)(v + 4);
            NAME(merge_4_4)(v, 1);
        }
#pragma GCC unroll 8
        for (int i = 0; i < BLOCK; i++)
            if (i < height) v_store(to + i * VECTOR_BYTES, v[i]);
    }
}

INLINE void NAME(load_blocks)(int is_float, const st_network_batch *batch, loader *state) {
    size_t first = 0;
#if defined(VECTOR_SIMD128)
    /* With two or four lanes, it pays to have a copy for whole blocks, which tests no column. */
    for (; lane_size(TYPE) >= 4 && first + BLOCK <= batch->cols; first += BLOCK)
        NAME(load_block)(is_float, BLOCK, batch, first, BLOCK, state);
#endif
    for (; first + BLOCK / 2 < batch->cols; first += BLOCK) NAME(load_block)(is_float, BLOCK, batch, first, batch->cols - first, state);
    if (first < batch->cols) NAME(load_block)(is_float, BLOCK / 2, batch, first, batch->cols - first, state);
}

static unsigned NAME(load_batch)(const st_network_batch *batch) {
    const size_t size = lane_size(TYPE);
    loader state = {.flip = v_splat(size, batch->flip), .infinity = v_splat(size, batch->infinity)};
    if (!NAME(has_floats)(batch)) {
        NAME(load_blocks)(0, batch, &state);
        return 0;
    }
    NAME(load_blocks)(1, batch, &state);
    vec nans = v_zero();
    for (size_t i = 0; i < batch->vectors; i++) nans |= v_load(batch->nans + i * VECTOR_BYTES);
    const vec zeros = TYPE == ST_F64 ? state.negative_zeros : v_same_bits(size, state.negative_zeros, v_splat(size, sign_bit(size)));
    return (v_any(nans) ? ST_BATCH_HAS_NAN : 0U) | (v_any(zeros) ? ST_BATCH_HAS_NEGATIVE_ZERO : 0U);
}

/* ---- Merging ---- */

static void NAME(merge_batch)(const st_network_batch *batch, const st_block_pair *pairs, size_t count) {
    const size_t tile_bytes = batch->height * VECTOR_BYTES;
    for (char *tile = batch->tiles, *const end = tile + batch->vectors * tile_bytes; tile < end; tile += tile_bytes) {
        for (size_t pair = 0; pair < count; pair++) {
            char *const low = tile + (size_t)pairs[pair].low * BLOCK_BYTES, *const high = tile + (size_t)pairs[pair].high * BLOCK_BYTES;
            vec v[2 * BLOCK];
#pragma GCC unroll 16
            for (int i = 0; i < 2 * BLOCK; i++) v[i] = v_load((i < BLOCK ? low : high) + i % BLOCK * VECTOR_BYTES);
            NAME(merge_8_8)(v);
#pragma GCC unroll 16
            for (int i = 0; i < 2 * BLOCK; i++) v_store((i < BLOCK ? low : high) + i % BLOCK * VECTOR_BYTES, v[i]);
        }
    }
}

/* ---- Reading the ranks ---- */

/* The elements of the keys in one vector of rows, or NaN for rows with too few numbers. */
INLINE vec NAME(elements_of)(const st_network_batch *batch, size_t vector, vec keys) {
    const size_t size = lane_size(TYPE);
    if (!NAME(has_floats)(batch)) return keys ^ v_splat(size, batch->flip);
    const vec too_few = v_less(signed_lane(size), v_splat(size, batch->max_nans), v_load(batch->nans + vector * VECTOR_BYTES));
    return v_select(too_few, v_splat(size, batch->nan), NAME(fold_floats)(keys));
}

/*
 * Any i keys from the front of one sorted run and rank + 1 - i from the front of the other include a key of at least that rank, and for one
 * i they are the smallest. So the key of that rank is the minimum over i of the larger of the two last keys.
 */
static void NAME(take_rank)(const st_network_batch *shared, size_t split, size_t rank, void *elements) {
    const st_network_batch batch = *shared; /* a copy, which stores cannot alias */
    const size_t second = batch.cols - split, first_i = rank > second ? rank - second : 0, end_i = rank < split ? rank : split;
    for (size_t vector = 0; vector < batch.vectors; vector++) {
        const char *const a = batch.tiles + vector * batch.height * VECTOR_BYTES, *const b = a + split * VECTOR_BYTES;
        vec key = rank < second ? v_load(b + rank * VECTOR_BYTES) : NAME(largest_key)();
        if (rank < split) key = v_min(TYPE, key, v_load(a + rank * VECTOR_BYTES));
        for (size_t i = first_i; i < end_i; i++)
            key = v_min(TYPE, key, v_max(TYPE, v_load(a + i * VECTOR_BYTES), v_load(b + (rank - 1 - i) * VECTOR_BYTES)));
        v_store((char *)elements + vector * VECTOR_BYTES, NAME(elements_of)(&batch, vector, key));
    }
}

/* Blends in the keys for each NaN count up to `max_count`. */
INLINE void NAME(take_by_count)(const st_network_batch *batch, const st_lane_point *points, size_t max_count, size_t vector, vec *below,
                                vec *above) {
    const size_t size = lane_size(TYPE);
    const char *const tile = batch->tiles + vector * batch->height * VECTOR_BYTES;
    const vec nans = v_load(batch->nans + vector * VECTOR_BYTES);
    vec count = v_zero();
    *below = v_load(tile + (size_t)points[0].below * VECTOR_BYTES);
    *above = v_load(tile + (size_t)points[0].above * VECTOR_BYTES);
    for (size_t i = 1; i <= max_count; i++) {
        count = v_sub(size, count, ~v_zero());
        const vec has_count = v_same_bits(size, nans, count);
        *below = v_select(has_count, v_load(tile + (size_t)points[i].below * VECTOR_BYTES), *below);
        *above = v_select(has_count, v_load(tile + (size_t)points[i].above * VECTOR_BYTES), *above);
    }
}

INLINE void NAME(take_by_lane)(const st_network_batch *batch, const st_lane_point *points, char *below, char *above) {
    const size_t size = lane_size(TYPE);
    for (size_t vector = 0; vector < batch->vectors; vector++) {
        const char *const tile = batch->tiles + vector * batch->height * VECTOR_BYTES;
#pragma GCC unroll 4
        for (size_t lane = 0; lane < VECTOR_BYTES; lane += size) {
            const size_t at = vector * VECTOR_BYTES + lane;
            const st_lane_point point = points[load_lane(size, batch->nans + at)];
            memcpy(below + at, tile + (size_t)point.below * VECTOR_BYTES + lane, size);
            memcpy(above + at, tile + (size_t)point.above * VECTOR_BYTES + lane, size);
        }
    }
}

static void NAME(take_points)(const st_network_batch *shared, const st_lane_point *points, void *to_below, void *to_above,
                              double *weights) {
    char *const below = to_below, *const above = to_above;
    const st_network_batch batch = *shared;
    const size_t size = lane_size(TYPE), lanes = VECTOR_BYTES / size;
    if (!NAME(has_floats)(&batch)) return;
    const size_t max_count = batch.max_nans; /* rows with more give NaN */
    if (max_count > lanes) NAME(take_by_lane)(&batch, points, below, above);
    for (size_t vector = 0; vector < batch.vectors; vector++) {
        const size_t at = vector * VECTOR_BYTES;
        vec low, high;
        if (max_count > lanes) {
            low = v_load(below + at);
            high = v_load(above + at);
        } else {
            NAME(take_by_count)(&batch, points, max_count, vector, &low, &high);
        }
        v_store(below + at, NAME(elements_of)(&batch, vector, low));
        v_store(above + at, NAME(elements_of)(&batch, vector, high));
    }
    if (weights != NULL)
        for (size_t row = 0; row < batch.vectors * lanes; row++) weights[row] = points[load_lane(size, batch.nans + row * size)].weight;
}

/* ---- The sign of zero ---- */

/* The element of each row's rank, for the rows in which it is a zero. Zeros follow the negative numbers, in column order. */
INLINE vec NAME(zeros_at)(const st_network_batch *batch, size_t offset, vec ranks) {
    const size_t size = lane_size(TYPE);
    const vec one = v_splat(size, 1), magnitude = v_splat(size, sign_bit(size) - 1);
    const vec negative_infinity = v_splat(size, sign_bit(size) | batch->infinity);
    vec negatives = v_zero(), found = v_zero();
    for (size_t col = 0; col < batch->cols; col++) { /* subtracting 1 wraps -0 around to the largest integer */
        const vec v = v_load((const char *)batch->planes[col] + offset);
        negatives = v_sub(size, negatives, v_less(signed_lane(size), v_sub(size, v, one), negative_infinity));
    }
    vec reached = negatives; /* the rank of the next zero */
    for (size_t col = 0; col < batch->cols; col++) {
        const vec v = v_load((const char *)batch->planes[col] + offset);
        const vec is_zero = v_same_bits(size, v & magnitude, v_zero());
        found |= v & is_zero & v_same_bits(size, reached, ranks);
        reached = v_sub(size, reached, is_zero);
    }
    return found;
}

static void NAME(restore_zeros)(const st_network_batch *shared, const st_lane_point *points, int by_row, int is_above, void *elements) {
    const st_network_batch batch = *shared;
    const size_t size = lane_size(TYPE);
    if (!NAME(has_floats)(&batch)) return;
    for (size_t at = 0; at < batch.vectors * VECTOR_BYTES; at += VECTOR_BYTES) {
        char *const to = (char *)elements + at;
        const vec selected = v_load(to), is_zero = v_same_bits(size, selected & v_splat(size, sign_bit(size) - 1), v_zero());
        if (!v_any(is_zero)) continue;
        vec ranks = v_splat(size, is_above ? points->above : points->below);
        if (by_row) {
            char by_lane[VECTOR_BYTES];
            for (size_t lane = 0; lane < VECTOR_BYTES; lane += size) {
                const st_lane_point *point = &points[load_lane(size, batch.nans + at + lane)];
                st_store_bits(size, is_above ? point->above : point->below, by_lane + lane);
            }
            ranks = v_load(by_lane);
        }
        v_store(to, v_select(is_zero, NAME(zeros_at)(&batch, batch.offset + at, ranks), selected));
    }
}

#undef TYPE
#undef NAME
