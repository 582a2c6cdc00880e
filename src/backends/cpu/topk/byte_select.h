/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * byte_select.h - finds one rank of a row, by way of one byte per element.
 *
 * One pass maps a range of values, which a sample suggests, to the bytes, in order, and clamps the rest. A vector holds many bytes, so
 * counting those below a bound is cheap, and a bisection finds the byte of the rank in at most eight passes. For rank 4 and the range
 * from 2.0 to 5.0, with digits:
 *
 *     row      3.1  0.4  7.5  3.9  2.2  3.2  4.7  1.0
 *     digits     3    0    9    6    0    3    8    0      three are below 3, and five below 4
 *                ^                        ^                so the rank is the second of these two
 *
 * The few elements that remain are compared with each other. The sample affects only how many they are. If they are many, they are
 * usually equal, and the rank is found by counting the copies of that one value. If they are not, the search gives up beyond MAX_LEFT of
 * them, or beyond the job's limit.
 */
#ifndef ST_CPU_TOPK_BYTE_SELECT_H
#define ST_CPU_TOPK_BYTE_SELECT_H

#include <math.h>

#include "base/code_size.h"
#include "base/sample_offset.h"
#include "cpu/topk/count.h"

enum {
    BYTE_GROUP = VECTOR_BYTES, /* elements that are mapped to bytes at a time */
    GROUP_PARTS = 4,           /* the vectors of 4-byte lanes that those take */
    COUNTED_VECTORS = 4,       /* vectors of bytes that are counted at a time */
    COUNTED_BYTES = COUNTED_VECTORS * VECTOR_BYTES,
    FEW_LEFT = 16, /* the bisection ends early if at most this many elements remain */
    MAX_LEFT = 256 /* the most remaining elements that are compared with each other */
};

enum {
    MIN_SAMPLE = 32, /* elements */
    MAX_SAMPLE = 128,
    SAMPLE_GROWTH = 16 /* between those, the sample doubles while the row has at least this many times the square of its size */
};

/* The sample's range is mapped to this many of the 256 bytes. The others serve if the rank is just outside of it. */
enum { RANGE_BYTES = 200 };

/* The sample's range must be between these widths, so that its scale is a finite, nonzero float. */
static const double MIN_RANGE_WIDTH = 1e-30;
static const double MAX_RANGE_WIDTH = 1e30;

/* Adding this to a small float leaves the rounded integer in the low bits, so no conversion instruction is needed. */
static const float ROUNDING_BIAS = 0x1.8p23F;

typedef struct byte_map {
    /* For float32 and float64, the byte is (element - center) * scale, or the least for NaN. */
    double center;
    float scale;
    /* Other dtypes clamp their signed keys to [first, last], and shift the distance from `first`. */
    uint64_t first, last;
    int shift;
    int has_ties; /* whether a third of the sample has tied_key */
    uint64_t tied_key;
} byte_map;

/* Digits from 0 to 255, in the lanes of the keys. */
INLINE vec key_digits(size_t size, int is_float, const key_map *keys, byte_map map, const char *from) {
    const size_t lane = key_size(size);
    const vec first = v_splat(lane, map.first);
    const vec key = v_keys(size, is_float, keys, v_load_elements(size, from));
    const vec distance = v_sub(lane, v_min(signed_lane(lane), v_max(signed_lane(lane), key, first), v_splat(lane, map.last)), first);
    return lane == 4 ? (vec)((vec_u32)distance >> map.shift) : (vec)((vec_u64)distance >> map.shift);
}

INLINE vec bytes_of_keys(size_t size, int is_float, const key_map *keys, byte_map map, const char *from) {
    vec lanes[GROUP_PARTS];
    UNROLL for (size_t i = 0; i < GROUP_PARTS; i++, from += LANES * size) {
        lanes[i] = key_digits(size, is_float, keys, map, from);
        if (size == 8) lanes[i] = v_halves(lanes[i], key_digits(size, is_float, keys, map, from + VECTOR_BYTES), 0);
        lanes[i] = v_sub(4, lanes[i], v_splat(4, -INT8_MIN)); /* bytes are signed */
    }
    return v_saturate_to_bytes(lanes);
}

INLINE int is_mapped_by_keys(size_t size, const st_order *order) { return !ST_SAVES_CODE && (size < 4 || !has_floats(order)); }

INLINE vec bytes_of(size_t size, byte_map map, const char *from) {
    vec lanes[GROUP_PARTS];
    UNROLL for (size_t i = 0; i < GROUP_PARTS; i++, from += LANES * size) {
        vec_f32 scaled = (vec_f32)v_load(from) * map.scale + (ROUNDING_BIAS - (float)map.center * map.scale);
        if (size == 8) {
            const vec front = (vec)((vec_f64)v_load(from) - map.center);
            const vec back = (vec)((vec_f64)v_load(from + VECTOR_BYTES) - map.center);
            scaled = (vec_f32)v_round_to_floats(front, back) * map.scale + ROUNDING_BIAS;
        }
        lanes[i] = v_sub(4, v_rough_best_float(1, v_zero(), (vec)scaled), (vec)((vec_f32){0} + ROUNDING_BIAS));
    }
    return v_saturate_to_bytes(lanes);
}

/* Maps the row to bytes, and pads these with the greatest byte to a multiple of COUNTED_BYTES. */
INLINE void store_bytes(size_t size, int is_float, const st_order *order, byte_map map, const char *row, size_t count, char *bytes) {
    const key_map keys = key_map_of(size, order, 1);

    for (size_t next = 0; next < count; next += BYTE_GROUP) {
        const size_t at = st_min(next, count - BYTE_GROUP);
        if (!is_float)
            v_store(bytes + at, bytes_of_keys(size, 0, &keys, map, row + at * size));
        else if (size < 4)
            v_store(bytes + at, bytes_of_keys(size, 1, &keys, map, row + at * size));
        else
            v_store(bytes + at, bytes_of(size, map, row + at * size));
    }

    UNROLL for (size_t at = 0; at < COUNTED_BYTES; at += VECTOR_BYTES) v_store(bytes + count + at, v_splat(1, INT8_MAX));
}

/* Returns the number of bytes below the bound. Meanwhile prefetches `lines` cache lines for each COUNTED_BYTES, from *ahead on. */
INLINE size_t count_bytes_below(const char *bytes, size_t count, int bound, uintptr_t *ahead, size_t lines) {
    enum { MAX_RUN = UINT8_MAX / COUNTED_VECTORS * COUNTED_BYTES }; /* the most bytes before an 8-bit count could overflow */
    const vec bounds = v_splat(1, (uint64_t)bound);
    size_t below = 0;

    for (size_t start = 0; start < count; start += MAX_RUN) {
        vec counts[2] = {0};
        for (const char *at = bytes + start, *end = bytes + st_min(start + MAX_RUN, count); at < end; at += COUNTED_BYTES) {
            UNROLL for (size_t i = 0; i < COUNTED_VECTORS; i++) counts[i % 2] =
                m_count(1, counts[i % 2], m_less(ST_I8, v_load(at + i * VECTOR_BYTES), bounds));
            UNROLL for (size_t i = 0; i < lines; i++, *ahead += CACHE_LINE) __builtin_prefetch((const void *)*ahead, 0, 2);
        }
        below += v_sum_bytes((vec)((vec_u8)counts[0] + (vec_u8)counts[1]));
    }
    return below;
}

/* Replaces elements by their signed keys, and pads them for pick_ranks. */
INLINE void store_signed_keys(size_t size, const st_order *order, char *elements, size_t count) {
    const key_map map = key_map_of(size, order, 1);
    const size_t lane = key_size(size);
    for (size_t at = st_round_up(count, CACHE_LINE / lane); at > 0;) { /* backward, as keys may be wider */
        at -= VECTOR_BYTES / lane;
        const vec keys = v_keys(size, ST_SAVES_CODE || has_floats(order), &map, v_load_elements(size, elements + at * size));
        const uint64_t valid_lanes = (uint64_t)count - at; /* negative in a vector of padding, also if size_t is narrower than a lane */
        const vec is_valid = v_less(signed_lane(lane), v_lane_numbers(lane), v_splat(lane, valid_lanes));
        v_store(elements + at * lane, v_select(is_valid, keys, v_splat(lane, sign_bit(lane) - 1)));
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

/* Of some signed keys, returns the one that follows `key` in the direction of `toward`, which is also among them. */
NOT_INLINE uint64_t adjacent_key(size_t size, const char *keys, size_t count, uint64_t key, uint64_t toward) {
    /* With these bits flipped, the keys are unsigned and ascend in that direction. */
    const uint64_t sign = sign_bit(size);
    const uint64_t flip = (key ^ sign) < (toward ^ sign) ? sign : sign - 1;

    uint64_t next = toward ^ flip;
    for (size_t i = 0; i < count; i++) {
        const uint64_t other = WITH_WIDE_SIZE(size, load_lane, keys + i * size) ^ flip;
        if (other > (key ^ flip) && other < next) next = other;
    }
    return next ^ flip;
}

/* Maps a range of unsigned keys, widened on both sides in case the rank is just outside of it. */
INLINE void map_keys(size_t size, uint64_t low, uint64_t high, byte_map *map) {
    enum {
        SLACK_PART = 4, /* each side is widened by 1 / this of the range, */
        MIN_SLACK = 4   /* plus this many keys */
    };
    const uint64_t sign = sign_bit(key_size(size));
    const uint64_t greatest = sign | (sign - 1);
    const uint64_t slack = (high - low) / SLACK_PART + ((uint64_t)MIN_SLACK << spare_bits(size));
    const uint64_t start = low > slack ? low - slack : 0;
    const uint64_t end = greatest - high > slack ? high + slack : greatest;

    map->first = start ^ sign;
    map->last = end ^ sign;
    map->shift = 64 - 8 - __builtin_clzll((end - start) | sign_bit(1)); /* the smallest shift that leaves 8 bits of the width */
    ST_INVARIANT(low <= high && (end - start) >> map->shift <= UINT8_MAX);
}

/*
 * Sets the map to a range from a sample: two standard deviations on either side of the rank, or up to the last number before NaN or an
 * infinity. Returns 0 for floats if that range is too narrow, too wide or not finite.
 */
INLINE int guess_map(size_t size, const st_order *order, const char *row, size_t count, size_t rank, byte_map *map) {
    enum { TIED_PART = 3 }; /* a key counts as tied if over 1 / this of the sample has it */

    /* Draw one element from each of several equal parts of the row. */
    _Alignas(VECTOR_BYTES) char sample[MAX_SAMPLE * 8];
    int bits = __builtin_ctz(MIN_SAMPLE);
    while (1U << bits < MAX_SAMPLE && count >> 2 * bits >= SAMPLE_GROWTH) bits++;
    const size_t drawn = (size_t)1 << bits;
    const size_t part = count >> bits;
    uint64_t state = 0;
    _Pragma("GCC unroll 4") for (size_t i = 0; i < drawn; i++) {
        memcpy(sample + i * size, row + (i * part + st_sample_offset(&state, part)) * size, size);
        KEEP_SCALAR;
    }
    store_signed_keys(size, order, sample, drawn);

    /* Pick the keys at both ends of the margin around the rank's expected position. */
    const float fraction = (float)rank / (float)count;
    const float center = fraction * (float)drawn;
    const size_t margin = (size_t)(2 * sqrtf(center * (1 - fraction))) + 1;
    const size_t middle = st_min((size_t)center, drawn - 1);
    const size_t lane = key_size(size);
    const rank_pair keys = pick_ranks(lane, sample, drawn, middle - st_min(margin, middle), st_min(middle + margin, drawn - 1));

    /* Note whether one of the two is frequent. */
    const size_t low_ties = count_equal(lane, sample, drawn, keys.low);
    const size_t high_ties = count_equal(lane, sample, drawn, keys.high);
    const uint64_t low = keys.low ^ sign_bit(lane);
    const uint64_t high = keys.high ^ sign_bit(lane);
    const uint64_t commoner = low_ties > high_ties ? low : high;
    *map = (byte_map){.has_ties = st_max(low_ties, high_ties) > drawn / TIED_PART, .tied_key = commoner >> spare_bits(size)};

    if (is_mapped_by_keys(size, order)) {
        map_keys(size, low, high, map);
        return 1;
    }

    double first = number_of_key(size, order, keys.low);
    double last = number_of_key(size, order, keys.high);
    if (!ST_SAVES_CODE && !isfinite(first)) first = number_of_key(size, order, adjacent_key(size, sample, drawn, keys.low, keys.high));
    if (!ST_SAVES_CODE && !isfinite(last)) last = number_of_key(size, order, adjacent_key(size, sample, drawn, keys.high, keys.low));
    const double width = last - first;
    if (!(fabs(width) > MIN_RANGE_WIDTH && fabs(width) < MAX_RANGE_WIDTH)) return 0;
    map->center = first + width / 2;
    map->scale = RANGE_BYTES / (float)width;
    return 1;
}

/* Returns the column of the rank if its element has this key, or else SIZE_MAX. */
NOT_INLINE size_t rank_among_ties(const st_collection *job, uint64_t key, size_t rank) {
    const size_t size = element_size(job->order);
    const size_t below = key == 0 ? 0 : count_keys(job->order, job->elements, 1, job->count, 0, key - 1);
    st_hit_test test;
    if (rank < below || !st_hit_test_of(job->order, key, key, &test)) return SIZE_MAX;

    size_t skipped = rank - below;
    /* From the far end, the last copy ranks first. If there are too few, this wraps around, and the loop finds nothing. */
    if (job->mask != 0) skipped = count_keys(job->order, job->elements, 1, job->count, key, key) - 1 - skipped;

    /* Scan for the copies of the key, and skip those that rank earlier. */
    for (size_t first = 0; first < job->count; first += CHUNK) {
        const size_t count = st_min(CHUNK, job->count - first);
        uint64_t masks[CHUNK_MASKS];
        scan(size, &test, (const char *)job->elements + first * size, count, masks);
        for (size_t i = 0; i < masks_for(count); i++) {
            const size_t copies = (size_t)__builtin_popcountll(masks[i]);
            if (skipped < copies) {
                uint32_t columns[LIST_SLACK];
                list_dense(masks[i], (uint32_t)(first + i * MASK_BITS), columns);
                return columns[skipped];
            }
            skipped -= copies;
        }
    }
    return SIZE_MAX;
}

/* Returns the column that has a rank among the elements at `columns`, which ascend. Returns SIZE_MAX if its key is that of the padding. */
INLINE size_t pick_column(size_t size, const st_collection *job, const uint32_t *columns, size_t count, size_t rank) {
    _Alignas(VECTOR_BYTES) char keys[MAX_LEFT * 8 + CACHE_LINE];
    v_store(keys + count * size + CACHE_LINE - VECTOR_BYTES, v_zero());
    gather_of_size(size, job->elements, 1, columns, count, keys);
    store_signed_keys(size, job->order, keys, count);
    size = key_size(size); /* from here on there are only keys */

    /* Many remaining elements are often all equal, and then their columns decide. */
    const uint64_t first = load_lane(size, keys);
    const uint64_t padding = sign_bit(size) - 1; /* which is also the key of a NaN that ranks last */
    const int are_equal = count > FEW_LEFT && first != padding && count_equal(size, keys, count, first) == count;
    if (are_equal) return columns[job->mask == 0 ? rank : count - 1 - rank];

    /* Find the rank's key, count the keys below it, and list its copies. */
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

    /* Copies rank by column, in reverse if the row is ranked from its far end. */
    rank -= v_sum(size, below);
    ST_INVARIANT(rank < tied);
    const size_t at = ties[job->mask == 0 ? rank : tied - 1 - rank];
    return at < count && v_first(size, key) != padding ? columns[at] : SIZE_MAX;
}

INLINE size_t rank_by_bytes_of_size(size_t size, const st_collection *job, size_t rank, const void *next, char *bytes) {
    /* NaN gets the least byte. If it ranks last, the bytes descend with the rank. */
    const int is_reversed = !is_mapped_by_keys(size, job->order) && job->order->nan_key != 0;
    const size_t count = job->count;
    const size_t wanted = is_reversed ? count - 1 - rank : rank;

    byte_map map;
    const int has_map = guess_map(size, job->order, job->elements, count, rank, &map);

    /* A value that common near the rank probably has it, and then no bytes are needed. */
    size_t tied = map.has_ties ? rank_among_ties(job, map.tied_key, rank) : SIZE_MAX;
    if (tied != SIZE_MAX || !has_map) return tied;

    if (is_reversed) map.scale = -map.scale;
    if (ST_SAVES_CODE || (size > 1 && has_floats(job->order))) /* two loops, whose constants then stay in registers */
        store_bytes(size, 1, job->order, map, job->elements, count, bytes);
    else
        store_bytes(size, 0, job->order, map, job->elements, count, bytes);

    /* Bisect the bytes. The rank's byte is in [first, first + span), and the elements with those bytes have the ranks [below, up_to). */
    uintptr_t ahead = next != NULL ? (uintptr_t)next : (uintptr_t)job->elements;
    int first = INT8_MIN;
    int span = 1 << 8;
    size_t below = 0;
    size_t up_to = count;
    while (span > 1 && up_to - below > FEW_LEFT) {
        span /= 2;
        /* Each pass also prefetches at least an eighth of the next row. */
        const size_t counted = count_bytes_below(bytes, count, first + span, &ahead, st_max(size * VECTOR_BYTES / (2 * CACHE_LINE), 1));
        const size_t is_above = -(size_t)(counted <= wanted); /* a branch would be mispredicted half of the time */
        first += span & (int)is_above;
        below += (counted - below) & is_above;
        up_to -= (up_to - counted) & ~is_above;
    }

    if (up_to - below > MAX_LEFT / 2) { /* so many with one byte are probably equal */
        ST_INVARIANT(span == 1);
        const size_t column = (size_t)((const char *)memchr(bytes, first, count) - bytes);
        tied = rank_among_ties(job, st_key_of(job->order, load_lane(size, element_at(size, job->elements, 1, column))), rank);
    }
    const size_t max_left = ST_SAVES_CODE ? MAX_LEFT : st_min(MAX_LEFT, job->limit);
    if (tied != SIZE_MAX || up_to - below > max_left) return tied;

    /* List the remaining elements, and compare them with each other. */
    uint32_t columns[MAX_LEFT + LIST_SLACK];
    const st_hit_test test = {.start = (uint8_t)first, .width = (uint64_t)span - 1};
    const size_t found = find_columns(1, &test, bytes, count, up_to - below, MAX_LEFT, columns);
    ST_INVARIANT(found == up_to - below && below <= wanted && wanted < up_to);
    return pick_column(size, job, columns, found, is_reversed ? up_to - 1 - wanted : wanted - below);
}

static size_t rank_by_bytes(const st_collection *job, size_t rank, const void *next, void *room) {
    if (ST_SAVES_CODE) return WITH_WIDE_SIZE(element_size(job->order), rank_by_bytes_of_size, job, rank, next, room); /* only floats */
    return WITH_SIZE(element_size(job->order), rank_by_bytes_of_size, job, rank, next, room);
}

#endif
