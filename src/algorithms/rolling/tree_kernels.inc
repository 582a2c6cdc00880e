/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* tree_kernels.inc - defines the table KERNELS of tree_kernels.h. The including file has included one of the vector_*.h headers. */
#include "base/invariant.h"
#include "rolling/sorting_pairs.h"
#include "rolling/tree_kernels.h"

/* Where a pass of a bitonic sort gets its elements: it has them already, joins two sorted blocks, or narrows candidates. */
enum source { IN_PLACE, JOINED, NARROWED, NARROWED_WITH_NEXT };

/* The sorted blocks of a group of windows. In a tree, level i has the blocks of 8 << i elements. */
typedef struct group_trees {
    size_t window, group;
    vec *left, *next_left, *right;
    vec *common;  /* the elements of all windows, between `group` least keys and enough greatest ones */
    vec *partial; /* partial[n] to partial[2 * n - 1] has the common elements that follow the block of n, and then greatest keys */
    vec *kept;    /* kept[n] to kept[2 * n - 1] has the candidates of n windows */
} group_trees;

/* Some adjacent windows of a group. */
typedef struct window_span {
    const vec *keys;    /* of the first window */
    size_t offset;      /* of that window in its group */
    vec *below, *above; /* receive the wanted rank, and the next one unless `above` is NULL */
} window_span;

static void copy_runs(const char *from, ptrdiff_t from_stride, size_t count, size_t vectors, char *to, ptrdiff_t to_stride) {
    const size_t bytes = vectors * VECTOR_BYTES;
    for (size_t i = 0; i < count; i++)
        for (size_t at = 0; at < bytes; at += VECTOR_BYTES) {
            const char *source = from + (ptrdiff_t)i * from_stride + at;
            char *target = to + (ptrdiff_t)i * to_stride + at;
            __builtin_prefetch((const void *)((uintptr_t)source + bytes + 64), 0, 2);
            __builtin_prefetch((const void *)((uintptr_t)target + bytes + 64), 0, 2);
            v_store(target, v_load(source));
        }
}

#define NAME(name) name##_i16
#define LANE int16_t
#define UNSIGNED_LANE uint16_t
#define TYPE ST_I16
#include "rolling/tree_lanes.inc"

#define NAME(name) name##_i32
#define LANE int32_t
#define UNSIGNED_LANE uint32_t
#define TYPE ST_I32
#include "rolling/tree_lanes.inc"

#define NAME(name) name##_i64
#define LANE int64_t
#define UNSIGNED_LANE uint64_t
#define TYPE ST_I64
#include "rolling/tree_lanes.inc"

/* Few instruction sets have a fast minimum of 64-bit integers, so doubles are their own keys. */
#define NAME(name) name##_f64
#define LANE int64_t
#define UNSIGNED_LANE uint64_t
#define TYPE ST_F64
#include "rolling/tree_lanes.inc"

const st_tree_kernels KERNELS = {.vector_bytes = VECTOR_BYTES,
                                 .of_16_bits = select_quantile_i16,
                                 .of_32_bits = select_quantile_i32,
                                 .of_64_bit_integers = select_quantile_i64,
                                 .of_doubles = select_quantile_f64,
                                 .copy_runs = copy_runs};
