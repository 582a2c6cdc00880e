/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* bucket_kernels.inc - defines the table KERNELS of bucket_kernels.h. The including file has included one of the vector_*.h headers. */
#include "base/min_max.h"
#include "buckets/bucket_kernels.h"
#include "cpu/vector/lanes.h"
#include "rank/element_bits.h"
#include "rank/validity.h"

/* ---- Mapping ---- */

enum { GROUP = 64, BYTES_AHEAD = 2048 };

INLINE void prefetch_ahead(const char *elements, size_t bytes) {
    UNROLL for (size_t at = 0; at < bytes; at += 64) __builtin_prefetch((const void *)((uintptr_t)elements + BYTES_AHEAD + at));
}

/* A map as vectors. Unsigned integers are flipped to signed ones of 4 bytes, and signed ones of 8 bytes to unsigned. */
typedef struct map_vectors {
    vec flip, center, width;
    vec low, high; /* the 4-byte integers whose difference from the center does not overflow */
    vec_i32 width_words;
    int32_t shift, origin;
} map_vectors;

INLINE map_vectors vectors_of(st_dtype type, const st_bucket_map *map) {
    const size_t size = lane_size(type);
    const uint64_t flip = map->dtype == ST_U32 || map->dtype == ST_I64 ? sign_bit(size) : 0;
    const int32_t center = (int32_t)(uint32_t)(map->center ^ flip);
    const vec width = size == 4 ? (vec)((float)map->width - (vec_f32){0}) : (vec)(map->width - (vec_f64){0});
    return (map_vectors){.flip = v_splat(size, flip),
                         .center = v_splat(size, map->center ^ flip),
                         .width = width,
                         .low = v_splat(4, (uint64_t)(center > 0 ? center + INT32_MIN : INT32_MIN)),
                         .high = v_splat(4, (uint64_t)(center < 0 ? center + INT32_MAX : INT32_MAX)),
                         .width_words = (vec_i32)(size == 4 ? width : v_unzip(4, width, width, 1)),
                         .shift = map->shift,
                         .origin = map->origin};
}

/* Returns 2^exponent plus 32-bit integers times 2^(exponent - 52). AVX2 and SSE cannot convert 64-bit integers. */
INLINE vec_f64 above_power(int exponent, vec_u64 integers) { return (vec_f64)(integers | (uint64_t)(1023 + exponent) << 52); }

/* Returns x - center with one rounding, as floats of the elements' size. */
INLINE vec differences_of(st_dtype type, const map_vectors *map, vec x) {
    if (type == ST_F32) return (vec)((vec_f32)x - (vec_f32)map->center);
    if (type == ST_F64) return (vec)((vec_f64)x - (vec_f64)map->center);
    if (type == ST_I32) {
        const vec clamped = v_min(ST_I32, v_max(ST_I32, x ^ map->flip, map->low), map->high);
        return (vec) __builtin_convertvector((vec_i32)v_sub(4, clamped, map->center), vec_f32);
    }
    const vec_u64 a = (vec_u64)(x ^ map->flip), b = (vec_u64)map->center;
    return (vec)((above_power(84, a >> 32) - above_power(84, b >> 32)) +
                 (above_power(52, a & UINT32_MAX) - above_power(52, b & UINT32_MAX)));
}

/* The buckets of one vector of 4-byte elements, or of two vectors of 8-byte ones in the order of v_unzip. */
INLINE vec_i32 unclamped_buckets(st_dtype type, const map_vectors *map, const vec *elements) {
    const size_t size = lane_size(type);
    const vec magnitude = v_splat(size, sign_bit(size) - 1), first = differences_of(type, map, elements[0]);
    vec signs = first, sums;
    if (size == 4) {
        sums = (vec)((vec_f32)(first & magnitude) + (vec_f32)map->width);
    } else {
        const vec second = differences_of(type, map, elements[1]);
        const vec_f64 width = (vec_f64)map->width;
        signs = v_unzip(4, first, second, 1);
        sums = v_unzip(4, (vec)((vec_f64)(first & magnitude) + width), (vec)((vec_f64)(second & magnitude) + width), 1);
    }
    const vec_i32 positions = (vec_i32)v_sub(4, sums, (vec)map->width_words) ^ (vec_i32)signs >> 31;
    return (positions >> map->shift) - map->origin;
}

/* The lane in which v_unzip leaves double i of two vectors. */
#define REZIPPED(i, unused) ((i) % 8 / 2 * 4 + (i) / 8 * 2 + (i) % 2)

/* Stores two vectors of unclamped_buckets in order, as buckets for numbers. */
INLINE void store_clamped(size_t size, vec_i32 first, vec_i32 second, uint16_t *to) {
#if VECTOR_BYTES == 32
    const vec order = size == 4 ? _mm256_setr_epi32(0, 1, 4, 5, 2, 3, 6, 7) : _mm256_setr_epi32(0, 4, 1, 5, 2, 6, 3, 7);
    const vec packed = _mm256_permutevar8x32_epi32(_mm256_packus_epi32((vec)first, (vec)second), order);
    v_store(to, _mm256_min_epu16(packed, v_splat(2, ST_NAN_BUCKET - 1)));
#else
    typedef uint16_t half_vec __attribute__((vector_size(VECTOR_BYTES / 2)));
    const vec_i32 both[2] = {first, second};
    UNROLL for (size_t i = 0; i < 2; i++) {
        vec v = v_min(ST_I32, v_max(ST_I32, (vec)both[i], v_zero()), v_splat(4, ST_NAN_BUCKET - 1));
#if VECTOR_BYTES == 64
        if (size == 8) v = PERMUTE(v, v, REZIPPED, 0);
#endif
        const half_vec narrow = __builtin_convertvector((vec_i32)v, half_vec);
        memcpy(to + i * LANES, &narrow, sizeof narrow);
    }
    (void)size;
#endif
}

/* Maps whole groups of elements. Returns whether there is a NaN, which gets an arbitrary bucket. */
INLINE int map_groups(st_dtype type, const st_bucket_map *map, const char *elements, size_t count, uint16_t *buckets) {
    const size_t size = lane_size(type), step = size / 4; /* the vectors for one of buckets */
    const map_vectors vectors = vectors_of(type, map);
    vec nans = v_zero();
    for (size_t first = 0; first < count; first += GROUP) {
        prefetch_ahead(elements + first * size, GROUP * size);
        UNROLL for (size_t at = 0; at < GROUP; at += 2 * (size_t)LANES) {
            vec v[4];
            UNROLL for (size_t i = 0; i < 2 * step; i++) v[i] = v_load(elements + (first + at) * size + i * VECTOR_BYTES);
            if (type == ST_F32 || type == ST_F64)
                UNROLL for (size_t i = 0; i < step; i++) nans |= v_unordered(type, v[2 * i], v[2 * i + 1]);
            store_clamped(size, unclamped_buckets(type, &vectors, v), unclamped_buckets(type, &vectors, v + step), buckets + first + at);
        }
    }
    return v_any(nans);
}

/* Compilers vectorize these loops. */
#define MAP_EACH(type, bucket)                                                                                                             \
    for (size_t i = 0; i < count; i++) {                                                                                                   \
        type x;                                                                                                                            \
        memcpy(&x, (const char *)elements + i * sizeof x, sizeof x);                                                                       \
        buckets[i] = (uint16_t)(bucket);                                                                                                   \
    }                                                                                                                                      \
    break

INLINE uint16_t key_of_half(uint16_t bits, uint16_t infinity) {
    const uint16_t key = (uint16_t)(bits ^ ((uint16_t)((int16_t)bits >> 15) | 0x8000));
    return (bits & 0x7fff) > infinity ? UINT16_MAX : key;
}

static void mark_nans(st_dtype dtype, const void *restrict elements, size_t count, uint16_t *restrict buckets) {
    switch (dtype) {
        case ST_F32: MAP_EACH(float, buckets[i] | (x != x ? ST_NAN_BUCKET : 0));
        default: MAP_EACH(double, buckets[i] | (x != x ? ST_NAN_BUCKET : 0));
    }
}

/* The count is a multiple of GROUP. */
static void map_elements(const st_bucket_map *map, const void *restrict elements, size_t count, uint16_t *restrict buckets) {
    int has_nan = 0;
    switch (map->dtype) {
        case ST_U8: MAP_EACH(uint8_t, x);
        case ST_I8: MAP_EACH(uint8_t, x ^ 0x80);
        case ST_U16: MAP_EACH(uint16_t, x);
        case ST_I16: MAP_EACH(uint16_t, x ^ 0x8000);
        case ST_F16: MAP_EACH(uint16_t, key_of_half(x, 0x7c00));
        case ST_BF16: MAP_EACH(uint16_t, key_of_half(x, 0x7f80));
        case ST_I32:
        case ST_U32: map_groups(ST_I32, map, elements, count, buckets); break;
        case ST_I64:
        case ST_U64: map_groups(ST_U64, map, elements, count, buckets); break;
        case ST_F32: has_nan = map_groups(ST_F32, map, elements, count, buckets); break;
        default: has_nan = map_groups(ST_F64, map, elements, count, buckets); break;
    }
    if (has_nan) mark_nans(map->dtype, elements, count, buckets);
}

INLINE void load_pivots(size_t size, const st_bucket_map *map, const uint16_t *buckets, size_t count, char *to) {
    const char *const table = map->pivots;
    if (map->has_one_pivot) {
        const vec pivot = v_splat(size, st_load_bits(size, table));
        for (size_t at = 0; at < count * size; at += VECTOR_BYTES) v_store(to + at, pivot);
        return;
    }
#pragma GCC unroll 8
    for (size_t i = 0; i < count; i++) {
        KEEP_SCALAR;
        memcpy(to + i * size, table + buckets[i] * size, size);
    }
}

/* Moves the elements that equal their pivots to the planes for ties. Both zeros are equal, and NaN ties with any pivot. */
static void mark_ties(const st_bucket_map *map, const void *restrict elements, size_t count, uint16_t *restrict buckets) {
    union {
        uint32_t u32[ST_BUCKET_BLOCK];
        uint64_t u64[ST_BUCKET_BLOCK];
        float f32[ST_BUCKET_BLOCK];
        double f64[ST_BUCKET_BLOCK];
    } pivots;
    for (size_t i = 0; i < count; i++) buckets[i] = st_scrambled_bucket(buckets[i]);
    if (st_dtype_size(map->dtype) == 4)
        load_pivots(4, map, buckets, count, (char *)&pivots);
    else
        load_pivots(8, map, buckets, count, (char *)&pivots);
#define MOVE_UNLESS(differs) (buckets[i] + ((differs) ? 0 : ST_BUCKET_PLANE))
    switch (map->dtype) {
        case ST_F32: MAP_EACH(float, MOVE_UNLESS((x < pivots.f32[i]) | (x > pivots.f32[i])));
        case ST_F64: MAP_EACH(double, MOVE_UNLESS((x < pivots.f64[i]) | (x > pivots.f64[i])));
        case ST_I32:
        case ST_U32: MAP_EACH(uint32_t, MOVE_UNLESS(x != pivots.u32[i]));
        default: MAP_EACH(uint64_t, MOVE_UNLESS(x != pivots.u64[i]));
    }
    const vec odd_lanes = v_splat(4, (uint64_t)ST_BUCKET_PLANE << 16);
    for (size_t i = 0; i + VECTOR_BYTES / 2 <= count; i += VECTOR_BYTES / 2) {
        const vec_u16 v = (vec_u16)v_load(buckets + i);
        v_store(buckets + i, (vec)(v + (vec_u16)((vec)(v > ST_NAN_BUCKET) & odd_lanes)));
    }
}

static void map_block(const st_bucket_map *map, const void *elements, size_t count, uint16_t *buckets) {
    const size_t size = (size_t)st_dtype_size(map->dtype), whole = count / GROUP * GROUP;
    map_elements(map, elements, whole, buckets);
    if (whole < count) {
        uint64_t padded[GROUP] = {0};
        memcpy(padded, (const char *)elements + whole * size, (count - whole) * size);
        map_elements(map, padded, GROUP, buckets + whole);
    }
    if (map->pivots != NULL) mark_ties(map, elements, count, buckets);
    for (size_t i = count; i < st_round_up(count, GROUP); i++) buckets[i] = ST_NAN_BUCKET; /* which no pass keeps */
}

/* ---- Passes ---- */

enum { UNROLLED = 8 };

/* Several buckets are loaded before any count is stored, which some CPUs would otherwise make them wait for. */
static void count_block(const st_bucket_map *map, const void *elements, size_t count, uint32_t *counts) {
    uint16_t buckets[ST_BUCKET_BLOCK];
    size_t i = 0;
    map_block(map, elements, count, buckets);
    for (; i + UNROLLED <= count; i += UNROLLED) {
        size_t loaded[UNROLLED];
        UNROLL for (size_t j = 0; j < UNROLLED; j++) loaded[j] = ((volatile uint16_t *)buckets)[i + j];
        __asm__("" ::: "memory");
        UNROLL for (size_t j = 0; j < UNROLLED; j++) counts[loaded[j]]++;
    }
    for (; i < count; i++) counts[buckets[i]]++;
}

static void add_counts(const uint32_t *restrict counts, size_t stride, size_t rows, size_t length, size_t *restrict totals) {
    for (size_t row = 0; row < rows; row++)
        for (size_t i = 0; i < length; i++) totals[i] += counts[row * stride + i];
}

/* Lists the positions of the set bits of a block's masks. It writes several at a time, so that its branches are predictable. */
INLINE size_t list_bits(const uint64_t *masks, size_t count, uint16_t list[ST_BUCKET_BLOCK + UNROLLED]) {
    size_t listed = 0;
    for (size_t first = 0; first < count; first += 64) {
        uint64_t bits = masks[first / 64];
        uint16_t *to = list + listed;
        listed += (size_t)__builtin_popcountll(bits);
        for (; bits != 0; to += UNROLLED) {
            UNROLL for (size_t j = 0; j < UNROLLED; j++, bits &= bits - 1) {
                KEEP_SCALAR;
                to[j] = (uint16_t)(first + (size_t)__builtin_ctzll(bits | UINT64_C(1) << 63));
            }
        }
    }
    return listed;
}

INLINE void gather_sized(size_t size, const char *elements, const uint16_t *buckets, size_t count, st_bucket_targets targets) {
    uint64_t masks[ST_BUCKET_BLOCK / 64];
    uint16_t list[ST_BUCKET_BLOCK + UNROLLED], slice_numbers[ST_BUCKET_BLOCK];
    for (size_t first = 0; first < count; first += 64) {
        uint64_t bits = 0;
        for (size_t i = first + 64; i > first; i -= UNROLLED) {
            uint64_t some = 0;
            UNROLL for (size_t j = 1; j <= UNROLLED; j++) some = 2 * some + targets.is_wanted[buckets[i - j]];
            bits = bits << UNROLLED | some;
        }
        masks[first / 64] = bits;
    }
    const size_t listed = list_bits(masks, count, list);
    targets.order.bits = (uint32_t)(8 * size);
    for (size_t i = 0; i < listed; i++) slice_numbers[i] = targets.slice_of[buckets[list[i]]];
    for (size_t i = 0; i < listed; i++) {
        st_bucket_slice *slice = &targets.slices[slice_numbers[i]];
        const uint64_t key = st_bucket_key(&targets.order, st_load_bits(size, elements + list[i] * size));
        char *const to = slice->next;
        /* A slice can overflow only if another thread has changed the row since it was counted. */
        if (to == slice->end) continue;
        slice->next = to + size;
        st_store_bits(size, key, to);
    }
}

static void gather_block(const st_bucket_map *map, const void *elements, size_t count, const st_bucket_targets *targets) {
    uint16_t buckets[ST_BUCKET_BLOCK];
    map_block(map, elements, count, buckets);
    if (targets->order.bits == 32)
        gather_sized(4, elements, buckets, count, *targets);
    else
        gather_sized(8, elements, buckets, count, *targets);
}

/* Returns one bit for each of 64 buckets that is in a range, which means below an odd number of their bounds. */
INLINE uint64_t test_ranges(const uint16_t *buckets, st_bucket_ranges *ranges, size_t bound_count) {
    enum { VECTORS = 128 / VECTOR_BYTES };
    vec v[VECTORS], is_inside[VECTORS];
    UNROLL for (int i = 0; i < VECTORS; i++) {
        v[i] = v_load(buckets + i * VECTOR_BYTES / 2);
        is_inside[i] = v_less(ST_I16, v[i], v_splat(2, ST_NAN_BUCKET)); /* cancels the last bound */
    }
    for (size_t j = 0; j < bound_count; j++) {
        const vec bound = v_load(ranges->bounds[j]);
        vec below = v_load(ranges->below[j]);
        UNROLL for (int i = 0; i < VECTORS; i++) {
            const vec is_below = v_less(ST_I16, v[i], bound);
            is_inside[i] ^= is_below;
            below = v_sub(2, below, is_below);
        }
        v_store(ranges->below[j], below);
    }
    vmask masks[VECTORS];
    UNROLL for (int i = 0; i < VECTORS; i++) masks[i] = m_less(ST_I16, is_inside[i], v_zero());
    return m_bits_of_64(2, masks);
}

INLINE size_t filter_sized(size_t size, const char *elements, const uint16_t *buckets, size_t count, st_bucket_ranges *ranges, char *to) {
    const size_t bound_count = ranges->bound_count;
    uint64_t inside[ST_BUCKET_BLOCK / 64];
    uint16_t list[ST_BUCKET_BLOCK + UNROLLED];
    for (size_t first = 0; first < count; first += 64) inside[first / 64] = test_ranges(buckets + first, ranges, bound_count);
    const size_t listed = list_bits(inside, count, list);
    /* NOLINTNEXTLINE(clang-analyzer-core.UndefinedBinaryOperatorResult): list_bits writes `listed` entries */
    for (size_t i = 0; i < listed; i++) memcpy(to + i * size, elements + list[i] * size, size);
    return listed;
}

static size_t filter_block(const st_bucket_map *map, const void *elements, size_t count, st_bucket_ranges *ranges, void *to) {
    uint16_t buckets[ST_BUCKET_BLOCK];
    map_block(map, elements, count, buckets);
    if (st_dtype_size(map->dtype) == 4) return filter_sized(4, elements, buckets, count, ranges, to);
    return filter_sized(8, elements, buckets, count, ranges, to);
}

/* ---- Nulls ---- */

static size_t count_nulls(const uint8_t *validity, int64_t first, size_t count) {
    if (count == 0) return 0;
    const size_t head = st_min(count, 64 - (size_t)(first & 7)); /* the rest starts at a byte, so its words need no shift */
    size_t nulls = (size_t)__builtin_popcountll(st_null_bits(validity, first, head)), at = head;
    for (const uint8_t *word = validity + (first >> 3) + 8; at + 64 <= count; at += 64, word += 8)
        nulls += (size_t)__builtin_popcountll(~st_load_bits(8, word));
    return at == count ? nulls : nulls + (size_t)__builtin_popcountll(st_null_bits(validity, first + (int64_t)at, count - at));
}

/* Returns the lanes of the vector that starts at element `at` of a group, whose bits are set in `nulls`. */
INLINE vec null_lanes(size_t size, uint64_t nulls, size_t at) {
    if (size == 8) {
        const vec bits = (vec)((vec_u64)v_splat(8, (uint64_t)1 << at) << (vec_u64)v_lane_numbers(8));
        return v_same_bits(8, v_splat(8, nulls) & bits, bits);
    }
    if (size == 4) {
        const vec bits = (vec)((vec_u32)v_splat(4, (uint64_t)1 << at % 32) << (vec_u32)v_lane_numbers(4));
        return v_same_bits(4, v_splat(4, nulls >> at / 32 * 32) & bits, bits);
    }
    /* A lane is too narrow for the bits of a vector. So each 64-bit word gets those of its own lanes, and repeats them in each. */
    const uint64_t lanes = 8 / size;
    vec_u64 own = (vec_u64)v_splat(8, nulls) >> (vec_u64)v_lane_numbers(8) * lanes >> at & 0xff;
    if (size == 1) own |= own << 8;
    own |= own << 16;
    own |= own << 32;
    static const uint8_t byte_bits[] = {1, 2, 4, 8, 16, 32, 64, 128};
    static const uint16_t half_bits[] = {1, 2, 4, 8};
    const vec bits = v_splat(8, size == 1 ? st_load_bits(8, byte_bits) : st_load_bits(8, half_bits));
    return v_same_bits(size, (vec)own & bits, bits);
}

INLINE void fill_sized(size_t size, const char *elements, size_t count, const uint8_t *validity, int64_t first, uint64_t filler, char *to) {
    const vec fillers = v_splat(size, filler);
    size_t done = 0;
    for (; done + GROUP <= count; done += GROUP) {
        const uint64_t nulls = st_null_bits(validity, first + (int64_t)done, GROUP);
        prefetch_ahead(elements + done * size, GROUP * size);
        UNROLL for (size_t at = 0; at < GROUP; at += VECTOR_BYTES / size)
            v_store(to + (done + at) * size, v_select(null_lanes(size, nulls, at), fillers, v_load(elements + (done + at) * size)));
    }
    if (done == count) return;
    memmove(to + done * size, elements + done * size, (count - done) * size);
    for (uint64_t nulls = st_null_bits(validity, first + (int64_t)done, count - done); nulls != 0; nulls &= nulls - 1)
        st_store_bits(size, filler, to + (done + (size_t)__builtin_ctzll(nulls)) * size);
}

static void fill_nulls(size_t size, const char *elements, size_t count, const uint8_t *validity, int64_t first, uint64_t filler, char *to) {
    switch (size) {
        case 1: fill_sized(1, elements, count, validity, first, filler, to); break;
        case 2: fill_sized(2, elements, count, validity, first, filler, to); break;
        case 4: fill_sized(4, elements, count, validity, first, filler, to); break;
        default: fill_sized(8, elements, count, validity, first, filler, to); break;
    }
}

const st_bucket_kernels KERNELS = {map_block, count_block, add_counts, gather_block, filter_block, count_nulls, fill_nulls};
