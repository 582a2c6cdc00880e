/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * byte_select.h - finds one rank of a row of floats, by way of one byte per element.
 *
 * One pass maps a range of values, which a sample suggests, to the bytes, in order, and clamps the rest. A vector holds many bytes, so
 * counting those below a bound is cheap, and a bisection finds the byte of the rank in at most eight passes. For rank 4 and the range
 * from 2.0 to 5.0, with digits:
 *
 *     row      3.1  0.4  7.5  3.9  2.2  3.2  4.7  1.0
 *     digits     3    0    9    6    0    3    8    0      three are below 3, and five below 4
 *                ^                        ^                so the rank is the second of these two
 *
 * The few elements that remain are compared with each other. The sample affects only how many they are.
 */
#ifndef ST_CPU_TOPK_BYTE_SELECT_H
#define ST_CPU_TOPK_BYTE_SELECT_H

#include <math.h>

#include "base/sample_offset.h"
#include "cpu/topk/count.h"

/* Bytes that are made at a time, and that are counted at a time. The bisection ends early at FEW_LEFT elements. */
enum { BYTE_GROUP = VECTOR_BYTES, COUNTED_BYTES = 4 * VECTOR_BYTES, FEW_LEFT = 16 };
enum { MIN_SAMPLE = 32, MAX_SAMPLE = 128, MAX_LEFT = 256 };

/* The bytes that the sample's range takes. The others serve if the rank is just outside of it. */
enum { RANGE_BYTES = 200 };

/* A float's low bits count integers from here on, so no conversion instruction is needed. */
static const float ROUNDING_BIAS = 0x1.8p23F;

/* The byte is (element - center) * scale, or the least for NaN. */
typedef struct byte_map {
    double center;
    float scale;
} byte_map;

INLINE vec bytes_of(size_t size, byte_map map, const char *from) {
    vec lanes[4];
    UNROLL for (size_t i = 0; i < 4; i++, from += LANES * size) {
        vec_f32 scaled = (vec_f32)v_load(from) * map.scale + (ROUNDING_BIAS - (float)map.center * map.scale);
        if (size == 8) {
            const vec front = (vec)((vec_f64)v_load(from) - map.center), back = (vec)((vec_f64)v_load(from + VECTOR_BYTES) - map.center);
            scaled = (vec_f32)v_round_to_floats(front, back) * map.scale + ROUNDING_BIAS;
        }
        lanes[i] = v_sub(4, v_rough_best_float(1, v_zero(), (vec)scaled), (vec)((vec_f32){0} + ROUNDING_BIAS));
    }
    return v_saturate_to_bytes(lanes);
}

/* Pads them with the greatest byte, to a multiple of COUNTED_BYTES. */
INLINE void store_bytes(size_t size, byte_map map, const char *row, size_t count, char *bytes) {
    for (size_t next = 0; next < count; next += BYTE_GROUP) {
        const size_t at = st_min(next, count - BYTE_GROUP);
        v_store(bytes + at, bytes_of(size, map, row + at * size));
    }
    UNROLL for (size_t at = 0; at < COUNTED_BYTES; at += VECTOR_BYTES) v_store(bytes + count + at, v_splat(1, INT8_MAX));
}

/* Prefetches `lines` cache lines for each COUNTED_BYTES, from *ahead on. */
INLINE size_t count_bytes_below(const char *bytes, size_t count, int bound, uintptr_t *ahead, size_t lines) {
    enum { MAX_RUN = UINT8_MAX / 4 * COUNTED_BYTES };
    const vec bounds = v_splat(1, (uint64_t)bound);
    size_t below = 0;
    for (size_t start = 0; start < count; start += MAX_RUN) {
        vec_u8 counts = {0};
        for (const char *at = bytes + start, *end = bytes + st_min(start + MAX_RUN, count); at < end; at += COUNTED_BYTES) {
            vec_u8 masks[4];
            UNROLL for (size_t i = 0; i < 4; i++) masks[i] = (vec_u8)v_less(ST_I8, v_load(at + i * VECTOR_BYTES), bounds);
            counts -= (masks[0] + masks[1]) + (masks[2] + masks[3]);
            UNROLL for (size_t i = 0; i < lines; i++, *ahead += 64) __builtin_prefetch((const void *)*ahead, 0, 2);
        }
        below += v_sum_bytes((vec)counts);
    }
    return below;
}

/* Replaces elements by their signed keys, and pads them for pick_ranks. */
INLINE void store_signed_keys(size_t size, const st_order *order, char *elements, size_t count) {
    const key_map map = key_map_of(size, order, 1);
    vec left = v_splat(size, count);
    for (size_t at = 0; at < st_round_up(count * size, 64);
         at += VECTOR_BYTES, left = v_sub(size, left, v_splat(size, VECTOR_BYTES / size))) {
        const vec keys = v_keys(size, 1, &map, v_load(elements + at));
        v_store(elements + at, v_select(v_less(signed_lane(size), v_lane_numbers(size), left), keys, v_splat(size, sign_bit(size) - 1)));
    }
}

INLINE double number_of_key(size_t size, const st_order *order, uint64_t signed_key) {
    const vec element = v_splat(size, st_bits_of(order, signed_key ^ sign_bit(size)));
    return size == 4 ? ((vec_f32)element)[0] : ((vec_f64)element)[0];
}

INLINE size_t count_equal(size_t size, const char *keys, size_t count, uint64_t key) {
    vec equal = v_zero();
    for (size_t at = 0; at < count * size; at += VECTOR_BYTES)
        equal = v_sub(size, equal, v_same_bits(size, v_load(keys + at), v_splat(size, key)));
    return v_sum(size, equal);
}

/* Sets the map to two deviations of the rank on either side, in a sample. Returns 0 unless these are finite numbers without many ties. */
INLINE int guess_map(size_t size, const st_order *order, const char *row, size_t count, size_t rank, byte_map *map) {
    _Alignas(VECTOR_BYTES) char sample[MAX_SAMPLE * 8];
    int bits = __builtin_ctz(MIN_SAMPLE);
    while (1U << bits < MAX_SAMPLE && count >> 2 * bits >= 16) bits++;
    const size_t drawn = (size_t)1 << bits, part = count >> bits;
    uint64_t state = 0;
    _Pragma("GCC unroll 4") for (size_t i = 0; i < drawn; i++) {
        memcpy(sample + i * size, row + (i * part + st_sample_offset(&state, part)) * size, size);
        KEEP_SCALAR;
    }
    store_signed_keys(size, order, sample, drawn);
    const float fraction = (float)rank / (float)count, center = fraction * (float)drawn;
    const size_t margin = (size_t)(2 * sqrtf(center * (1 - fraction))) + 1, middle = st_min((size_t)center, drawn - 1);
    const rank_pair keys = pick_ranks(size, sample, drawn, middle - st_min(margin, middle), st_min(middle + margin, drawn - 1));
    const double first = number_of_key(size, order, keys.low), last = number_of_key(size, order, keys.high), width = last - first;
    if (!(fabs(width) > 1e-30 && fabs(width) < 1e30)) return 0;
    *map = (byte_map){first + width / 2, RANGE_BYTES / (float)width};
    return count <= MAX_LEFT || count_equal(size, sample, drawn, keys.low) + count_equal(size, sample, drawn, keys.high) < 2 + drawn / 5;
}

/* The column of a rank among the elements at some columns, in ascending order. */
INLINE size_t pick_column(size_t size, const st_collection *job, const uint32_t *columns, size_t count, size_t rank) {
    _Alignas(VECTOR_BYTES) char keys[MAX_LEFT * 8 + 64];
    v_store(keys + count * size + 64 - VECTOR_BYTES, v_zero());
    gather_of_size(size, job->elements, 1, columns, count, keys);
    store_signed_keys(size, job->order, keys, count);
    const uint64_t first = load_lane(size, keys), padding = sign_bit(size) - 1; /* which is also the key of a NaN that ranks last */
    const int are_equal = count > FEW_LEFT && first != padding && count_equal(size, keys, count, first) == count;
    if (are_equal) return columns[job->mask == 0 ? rank : count - 1 - rank];
    const vec key = v_splat(size, pick_ranks(size, keys, count, rank, rank).low);
    uint32_t ties[MAX_LEFT + LANES];
    vec below = v_zero();
    size_t tied = 0;
    for (size_t at = 0; at < count * size; at += VECTOR_BYTES)
        below = v_sub(size, below, v_less(signed_lane(size), v_load(keys + at), key));
    for (size_t at = 0; at < count; at += VECTOR_BYTES / size) {
        const unsigned bits = v_lane_bits(size, v_same_bits(size, v_load(keys + at * size), key));
        v_store(ties + tied, v_add(4, v_splat(4, at), v_set_lanes(bits)));
        tied += (size_t)__builtin_popcount(bits);
    }
    rank -= v_sum(size, below);
    ST_INVARIANT(rank < tied);
    const size_t at = ties[job->mask == 0 ? rank : tied - 1 - rank];
    return at < count && v_first(size, key) != padding ? columns[at] : SIZE_MAX;
}

INLINE size_t rank_by_bytes_of_size(size_t size, const st_collection *job, size_t rank, const void *next, char *bytes) {
    /* NaN gets the least byte. If it ranks last, the bytes descend with the rank. */
    const int is_reversed = job->order->nan_key != 0;
    const size_t count = job->count, wanted = is_reversed ? count - 1 - rank : rank;
    byte_map map;
    if (!guess_map(size, job->order, job->elements, count, rank, &map)) return SIZE_MAX;
    if (is_reversed) map.scale = -map.scale;
    store_bytes(size, map, job->elements, count, bytes);
    uintptr_t ahead = next != NULL ? (uintptr_t)next : (uintptr_t)job->elements;
    int first = INT8_MIN, span = 1 << 8;
    size_t below = 0, up_to = count;
    while (span > 1 && up_to - below > FEW_LEFT) {
        span /= 2;
        const size_t counted = count_bytes_below(bytes, count, first + span, &ahead, st_max(size * VECTOR_BYTES / 128, 1));
        const size_t is_above = -(size_t)(counted <= wanted); /* a branch would be mispredicted half of the time */
        first += span & (int)is_above;
        below += (counted - below) & is_above;
        up_to -= (up_to - counted) & ~is_above;
    }
    if (up_to - below > MAX_LEFT) return SIZE_MAX;
    uint32_t columns[MAX_LEFT + LIST_SLACK];
    const st_hit_test test = {.start = (uint8_t)first, .width = (uint64_t)span - 1};
    const size_t found = find_columns(1, &test, bytes, count, up_to - below, MAX_LEFT, columns);
    ST_INVARIANT(found == up_to - below && below <= wanted && wanted < up_to);
    return pick_column(size, job, columns, found, is_reversed ? up_to - 1 - wanted : wanted - below);
}

static size_t rank_by_bytes(const st_collection *job, size_t rank, const void *next, void *room) {
    return WITH_WIDE_SIZE(element_size(job->order), rank_by_bytes_of_size, job, rank, next, room);
}

#endif
