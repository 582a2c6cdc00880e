/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* batch.h - kernels that rank many rows of one length together, one row in each SIMD lane. */
#ifndef ST_CPU_TOPK_BATCH_H
#define ST_CPU_TOPK_BATCH_H

#include <stddef.h>
#include <stdint.h>

#include "rank/order.h"

/* The most rows of one call, and the fewest and the most lanes of any instruction set. */
enum { ST_BATCH_ROWS = 64, ST_MIN_LANES = 4, ST_MAX_LANES = 16 };

/* The most columns of `short_rows`. The columns and the ranks that `best_blocks` and `threshold` take. */
enum { ST_SHORT_COLUMNS = 1024 };
enum { ST_FEW_COLUMNS = 128 };     /* up to so many, a row with its own length is ranked alike in all families */
enum { ST_MAX_PLAYED_RANKS = 32 }; /* for more, a batch of short rows takes as long with one row as with all */
enum { ST_MIN_BLOCK_COLUMNS = 256, ST_MAX_BLOCK_COLUMNS = 16384, ST_MAX_BLOCK_RANKS = 16 };
enum { ST_MIN_THRESHOLD_COLUMNS = 128, ST_MAX_THRESHOLD_COLUMNS = 32768, ST_MAX_THRESHOLD_RANKS = 128 };

static inline int st_best_blocks_take(size_t columns, size_t hi) {
    return hi <= ST_MAX_BLOCK_RANKS && columns >= ST_MIN_BLOCK_COLUMNS && columns <= ST_MAX_BLOCK_COLUMNS;
}

/* Where one row's results go. Either pointer may be NULL. */
typedef struct st_cpu_outputs {
    void *values, *indices;
    size_t index_size; /* 4 or 8 bytes */
} st_cpu_outputs;

/* An element that the others lie close to. */
typedef struct st_center {
    uint64_t bits;
    int is_set;
    int is_per_row; /* a shared center has failed, so each row takes its first element instead */
} st_center;

/* What earlier rows suggest about the next ones. It starts as zeros, and affects only the speed. */
typedef struct st_batch_history {
    st_center center;
    uint64_t bound, loosest; /* a key that most rows' last rank reaches, and the worst such key of the recent rows */
    uint32_t recent_rows;
    uint16_t has_bound, pause; /* rows before `bound` is tried again, if rows differ */
} st_batch_history;

/* Rows of contiguous columns, whose ranks [lo, hi) are wanted: lo < hi <= columns. Strides count elements. */
typedef struct st_batch {
    const st_order *order;
    const void *elements;
    ptrdiff_t row_stride;
    size_t rows, columns, lo, hi;
    int unsorted;
    st_cpu_outputs to; /* of the first row */
    ptrdiff_t values_stride, indices_stride;
    st_batch_history *history;
    void *room; /* st_batch_bytes, aligned to 64 */
} st_batch;

/* Ranks up to ST_BATCH_ROWS rows. Returns a bit for each row that must be ranked in another way. */
typedef uint64_t st_batch_kernel(const st_batch *job);

typedef struct st_batch_kernels {
    st_batch_kernel *short_rows;  /* short_rows.h; any dtype */
    st_batch_kernel *best_blocks; /* best_blocks.h; elements of 4 or 8 bytes */
    st_batch_kernel *threshold;   /* threshold_rows.h; any dtype, and at most half of a row */
    size_t lanes;                 /* rows that take as long as one */
} st_batch_kernels;

extern const st_batch_kernels st_batch_kernels_simd128, st_batch_kernels_avx2, st_batch_kernels_avx512;

/* The bytes of a batch's words: a vector for each column and for the padding of the networks. */
static inline size_t st_word_bytes(size_t columns, size_t hi) { return 64 * (columns + 2 * hi + 640); }

/* The room of any of the kernels. Those for longer rows keep up to ST_SHORT_COLUMNS elements of each, and their columns. */
static inline size_t st_batch_bytes(int is_short, size_t columns, size_t hi) {
    if (is_short) return st_word_bytes(columns, hi);
    return st_word_bytes(ST_SHORT_COLUMNS, hi) + (size_t)ST_MAX_LANES * (ST_SHORT_COLUMNS + 64) * 8;
}

#endif
