/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* bucket_kernels.h - this module's loops over contiguous elements, as one table per instruction set. */
#ifndef ST_BUCKETS_BUCKET_KERNELS_H
#define ST_BUCKETS_BUCKET_KERNELS_H

#include <stddef.h>
#include <stdint.h>

#include "rank/order.h"
#include "spiraltorch/dtype.h"

/* The buckets for elements of 4 or 8 bytes, of which the last is for NaN. A kernel takes at most one block at a time. */
enum { ST_BUCKETS = 1 << 14, ST_NAN_BUCKET = ST_BUCKETS - 1, ST_BUCKET_BLOCK = 1024 };

/*
 * A nondecreasing function from elements to buckets: (position >> shift) - origin, clamped. With d = x - center, the position approximates
 * a multiple of sign(d) log(1 + |d| / width) by the bits of the float |d| + width. So buckets are about equally wide within `width` of the
 * center, and grow beyond it. Elements of 1 or 2 bytes need no parameters, because each of their keys has its own bucket.
 */
typedef struct st_bucket_map {
    st_dtype dtype;
    uint64_t center;       /* the bits of a finite element */
    double width;          /* not negative, and finite; for 4-byte elements also as a float */
    int32_t shift, origin; /* shift is at least 2 */
    const void *pivots;    /* NULL, or an element for each bucket. Elements that equal it are counted separately, and never gathered */
    int has_one_pivot;     /* `pivots` is one number for all buckets, which saves looking them up */
} st_bucket_map;

/*
 * With pivots, the buckets have three planes: one for the other elements, and two that take turns for the ties, so that an increment does
 * not wait for the one before it. For the same reason, the counts of two planes are not a multiple of the page size apart.
 */
enum { ST_BUCKET_PLANES = 3, ST_BUCKET_PLANE = ST_BUCKETS + 256 };

/* With pivots, all tables are in this order, or the buckets of small integers would compete for a few cache sets. NaN's stays last. */
static inline uint16_t st_scrambled_bucket(uint16_t bucket) { return (uint16_t)(bucket ^ (bucket ^ ST_NAN_BUCKET) >> 6); }

/* The space for one stripe's keys of one bucket. */
typedef struct st_bucket_slice {
    char *next, *end;
} st_bucket_slice;

typedef struct st_bucket_targets {
    const uint8_t *is_wanted; /* by plane and bucket */
    const uint16_t *slice_of; /* by wanted bucket */
    st_bucket_slice *slices;
    st_order order;
} st_bucket_targets;

/* Like st_key_of for a number, but -0 has the key below that of +0. */
static inline uint64_t st_bucket_key(const st_order *order, uint64_t bits) {
    return bits ^ (-(bits >> (order->bits - 1)) & order->negative_fill) ^ order->flip;
}

enum { ST_MAX_BUCKET_RANGES = 12, ST_MAX_BUCKET_BOUNDS = 2 * ST_MAX_BUCKET_RANGES + 1, ST_BUCKET_LANES = 32 };

/*
 * Ranges of buckets, as ascending pairs of a first bucket and an end, followed by ST_NAN_BUCKET. Each bound fills a vector. The sum of
 * below[i] counts the elements below bound i, up to 2^18 elements in all.
 */
typedef struct st_bucket_ranges {
    size_t bound_count;
    uint16_t bounds[ST_MAX_BUCKET_BOUNDS][ST_BUCKET_LANES], below[ST_MAX_BUCKET_BOUNDS][ST_BUCKET_LANES];
} st_bucket_ranges;

typedef struct st_bucket_kernels {
    /* Writes the bucket of each element, and pads to a multiple of 64. With pivots, it is scrambled and includes its plane's start. */
    void (*map)(const st_bucket_map *map, const void *elements, size_t count, uint16_t *buckets);
    /* Adds the elements to the counts of their buckets. */
    void (*count)(const st_bucket_map *map, const void *elements, size_t count, uint32_t *counts);
    /* Adds the first `length` counts of each of `rows` rows, which are `stride` counts apart, to the totals. */
    void (*add_counts)(const uint32_t *counts, size_t stride, size_t rows, size_t length, size_t *totals);
    /* Appends the keys of the elements in wanted buckets to their slices, as far as these have room. For elements of 4 or 8 bytes. */
    void (*gather)(const st_bucket_map *map, const void *elements, size_t count, const st_bucket_targets *targets);
    /* Copies the elements in the ranges, and returns their count. For elements of 4 or 8 bytes. */
    size_t (*filter)(const st_bucket_map *map, const void *elements, size_t count, st_bucket_ranges *ranges, void *to);
    /* Counts the nulls of any number of rows, from bit `first` of a validity bitmap on. */
    size_t (*count_nulls)(const uint8_t *validity, int64_t first, size_t count);
    /* Copies any number of elements of any size, with the bits of `filler` for the nulls. `to` may be `elements`. */
    void (*fill_nulls)(size_t size, const char *elements, size_t count, const uint8_t *validity, int64_t first, uint64_t filler, char *to);
} st_bucket_kernels;

extern const st_bucket_kernels st_bucket_kernels_portable, st_bucket_kernels_simd128, st_bucket_kernels_avx2, st_bucket_kernels_avx512;

#endif
