/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * filter_kernels.h - the inner loops of a search: query-by-row products in register tiles. Only values that may belong to a nearest
 * neighbor leave the registers.
 */
#ifndef ST_NEAREST_FILTER_KERNELS_H
#define ST_NEAREST_FILTER_KERNELS_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "base/processor.h"
#include "rank/entry.h"
#include "spiraltorch/dtype.h"

/* The maximum size of a tile: elements, rows and columns. */
enum { ST_FILTER_TILE = 14 * 32, ST_FILTER_ROWS = 14, ST_FILTER_COLS = 32 };

/* Terms accumulated in registers before they are added to the running total. This blocking keeps the error of long sums small. */
enum { ST_FILTER_DEPTH = 512 };

/*
 * A query's candidates, each an st_filter_key in the high half and a row number in the low half. A value is added if it is below `limit`.
 * When count exceeds `room`, which leaves ST_FILTER_COLS slots spare, `tighten` is called before more are added.
 */
typedef struct st_shortlist {
    st_narrow *entries;
    float limit;
    int32_t is_open; /* 0 if the query is answered another way; limit is then below all values */
    size_t count, room;
    size_t checked; /* so many leading entries have passed the query's own filters */
} st_shortlist;

/*
 * Value (i, j) is offsets[j] plus the dot product of query i and column j. The columns are packed in `panels` panels of the kernel's cols,
 * and the queries in one tile of rows. In both, the values of one dimension are contiguous. All are aligned to a cache line.
 */
typedef struct st_filter {
    size_t rows, depth, panels;
    const float *queries, *columns, *offsets;
    const uint32_t *numbers; /* the columns' row numbers */
    st_shortlist *lists;     /* one per query */
    void (*tighten)(void *user, st_shortlist *list);
    void *user;
} st_filter;

/* The most queries that are compared with unpacked rows at once, and the denominator of st_few's share. */
enum { ST_FEW_TILE = 4, ST_FEW_SHARES = 64 };

/*
 * Queries and their filters, for unpacked rows. A value is half the squared distance (is_apart), the negated dot product, or that product
 * divided by the row's norm (is_cosine). Row elements are multiplied by scale.
 */
typedef struct st_few {
    int is_apart, is_cosine;
    int is_integer; /* the queries are int16_t and not floats. The sums are then exact, and are multiplied by `factors` */
    st_dtype dtype; /* of the rows. For all but ST_F32, the kernel must have reads_narrow, and depth must be at least its cols */
    size_t depth, count;
    const void *queries[ST_FEW_TILE]; /* all are valid, also beyond count */
    float scale, factors[ST_FEW_TILE];
    float limits[ST_FEW_TILE]; /* a row is a candidate if its value is below this, */
    float slacks[ST_FEW_TILE]; /* or is after subtracting this times the row's norm, */
    float least, most;         /* or if its squared norm (its value for is_apart) is outside this range */
    /* While it reads row i, the kernel prefetches share / ST_FEW_SHARES of a row, from distance - i * lag bytes after that row's start. */
    size_t share, distance, lag;
    const void *const *ahead; /* NULL, or another row to prefetch for each row */
} st_few;

/* For each query, a bit mask of the candidates, and each row's value and squared norm. */
typedef struct st_few_found {
    uint32_t rows[ST_FEW_TILE];
    float values[ST_FEW_TILE][ST_FILTER_COLS], squares[ST_FEW_TILE][ST_FILTER_COLS];
} st_few_found;

/* The largest k of st_few_rows, and the rows that share one of its masks. */
enum { ST_FEW_ROWS_MAX_K = 64, ST_MASK_ROWS = 32 };

/*
 * st_filter with the roles exchanged: the queries form one panel, and all rows are in tiles. A row is a query's candidate if its value is
 * finite, and within the query's margin of an upper bound on the k-th lowest value. Arrays are aligned to a cache line.
 */
typedef struct st_few_rows {
    size_t k, depth, tile_count, mask_count;
    float *tiles, *offsets;
    float *queries, *margins;
    float *values;       /* workspace: the kernel's cols for each row. The caller sets those after the last tile to infinity */
    uint32_t *masks;     /* the result: bit i of masks[m * cols + query] stands for row m * ST_MASK_ROWS + i */
    uint32_t *sole_rows; /* also each query's candidate if it has exactly one, and UINT32_MAX otherwise */
} st_few_rows;

typedef struct st_packet st_packet;

typedef struct st_filter_kernel {
    size_t rows, cols; /* tile size; also the strides between dimensions of the queries and of the columns */
    void (*run)(const st_filter *filter);
    /*
     * Packs `cols` database rows into a panel, as (x - centre) * factor, with one factor per row. Writes each packed column's squared norm
     * to squares. Meanwhile it prefetches as many bytes from the address `ahead` on.
     */
    void (*pack)(size_t depth, const float *const *rows, uintptr_t ahead, const float *centre, const float *factors, float *panel,
                 float *squares);
    /* Multiplies column i of a panel by factors[i], in place. */
    void (*stretch)(size_t depth, const float *factors, float *panel);
    /* Compares a few queries with `cols` unpacked rows. */
    void (*compare)(const st_few *few, const void *const *rows, st_few_found *found);
    void (*find_candidates)(const st_few_rows *job);
    /* Adds the candidates in the node of leaves [first, end) to the shortlists of the queries in the mask `active`. See box_tree.h. */
    void (*traverse)(st_packet *packet, uint32_t first, uint32_t end, uint32_t active);
    int reads_narrow; /* compare also takes f16, bf16, i8 and u8 rows */
} st_filter_kernel;

const st_filter_kernel *st_filter_kernel_for(st_isa isa);

extern const st_filter_kernel st_filter_portable, st_filter_neon, st_filter_avx2, st_filter_avx512, st_filter_wasm;

/* Map a float's bits to an order-preserving key, and back. */
static inline uint32_t st_filter_key(uint32_t bits) { return bits ^ ((0 - (bits >> 31)) | 0x80000000u); }
static inline uint32_t st_filter_bits(uint32_t key) { return key ^ ((key >> 31) != 0 ? 0x80000000u : UINT32_MAX); }

static inline st_narrow st_filter_entry(float value, uint32_t number) {
    uint32_t bits;
    memcpy(&bits, &value, sizeof bits);
    return (st_narrow)st_filter_key(bits) << 32 | number;
}

#endif
