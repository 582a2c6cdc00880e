/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* tree_kernels.h - the order statistics of sliding windows by a merge tree, with one series in each SIMD lane. */
#ifndef ST_ROLLING_TREE_KERNELS_H
#define ST_ROLLING_TREE_KERNELS_H

#include <stddef.h>
#include <stdint.h>

/* Longer windows are faster in sorted blocks. Counts of elements must also fit lanes of 16 bits. */
enum { ST_MIN_TREE_WINDOW = 3, ST_MAX_TREE_WINDOW = 1022 };

/* A share is a fraction with this many bits. */
enum { ST_SHARE_BITS = 14 };

/* The most ranks that a quantile may fall on, in windows with missing elements. */
enum { ST_MAX_TREE_RANKS = 6 };

/* The place of a window that has too few numbers. */
enum { ST_NO_PLACE = -(1 << 14) };

/* Consecutive ranks. */
typedef struct st_rank_range {
    size_t first, count;
} st_rank_range;

/* Where one quantile lies. Missing elements are replaced by the least or the greatest key, so that all windows have the same size. */
typedef struct st_tree_quantile {
    st_rank_range full;    /* in a window without missing elements: one rank, or two to interpolate */
    st_rank_range padded;  /* all that other windows may need */
    int32_t low_share;     /* of the missing elements that become the least key */
    const int16_t *places; /* by missing elements: twice (the lower rank among the numbers - padded.first), plus 1 to interpolate */
    int64_t max_missing;   /* a window with more has ST_NO_PLACE */
    int is_central;        /* whether each missing element up to these lowers the place by 1, as for a median */
    const double *weights; /* by missing elements; NULL if the caller needs none */
} st_tree_quantile;

/* The arrays have one vector for each position or window, and are aligned to it. */
typedef struct st_tree_tile {
    size_t window, group; /* `group` is the greatest power of two up to window + 1 */
    size_t count;         /* the windows of a lane. It has count + window - 1 positions */
    uint64_t flip;        /* the sign bit for unsigned integers, otherwise 0 */
    uint64_t infinity;    /* its bits; 0 for integers */
    /* Position p of lane i is column origin + i * lane_step + p. With is_truncated, columns outside [0, cols) are missing, like NaN. */
    int is_truncated;
    int64_t origin, lane_step, cols;
    void *elements;                  /* which are overwritten. Needs room for `group` more positions, and for one before the first */
    void *missing, *lows;            /* scratch, with room for one more position */
    void *trees;                     /* scratch of st_tree_vectors(group) vectors */
    void *ranked[ST_MAX_TREE_RANKS]; /* with room for whole groups. The first two receive the elements around each window's quantile */
    double *weights;                 /* receives those of the quantile, if it has any and elements are missing */
} st_tree_tile;

/* Each of three trees has its levels from blocks of 8 to half a group, which lie group + 1 vectors apart to use different cache sets. */
static inline size_t st_tree_size(size_t group) { return group > 8 ? ((size_t)__builtin_ctz((unsigned)group) - 3) * (group + 1) : 0; }
static inline size_t st_tree_vectors(size_t group) { return 3 * st_tree_size(group) + 5 * group + 8; }

/* Returns whether any element was missing. A window with too few numbers gives the default NaN twice. */
typedef int st_tree_kernel(const st_tree_tile *tile, const st_tree_quantile *quantile);

typedef struct st_tree_kernels {
    size_t vector_bytes;
    st_tree_kernel *of_16_bits, *of_32_bits, *of_64_bit_integers, *of_doubles;
    /* Copies `count` runs of `vectors` whole vectors. Strides are in bytes. Prefetches what follows each run. */
    void (*copy_runs)(const char *from, ptrdiff_t from_stride, size_t count, size_t vectors, char *to, ptrdiff_t to_stride);
} st_tree_kernels;

extern const st_tree_kernels st_tree_kernels_simd128, st_tree_kernels_avx2, st_tree_kernels_avx512;

#endif
