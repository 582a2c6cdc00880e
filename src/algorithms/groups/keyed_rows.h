/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* keyed_rows.h - passes over chunked values and their group codes. */
#ifndef ST_GROUPS_KEYED_ROWS_H
#define ST_GROUPS_KEYED_ROWS_H

#include <stddef.h>
#include <stdint.h>

#include "base/tasks.h"
#include "rank/element_bits.h"
#include "spiraltorch/keys.h"

/* The input of a keyed call. */
typedef struct st_keyed_rows {
    const st_host *host;
    st_workers workers; /* st_keyed_rows_check reduces them to those that the rows pay for */
    const st_chunk *chunks;
    int64_t chunk_count;
    const int32_t *codes;
    st_dtype dtype;
    int rejects_nan; /* a pass fails at the first NaN or null */
    /* Set by st_keyed_rows_check: */
    size_t groups;
    int64_t count;     /* of rows */
    size_t size;       /* of an element */
    uint64_t nan_bits; /* 0 for integers */
    int has_integer_nulls;
    /* Set by keyed_sort.c: */
    const uint16_t *tags;      /* in place of codes and validity bitmaps: each row's group, plus ST_NULL_TAG for a null integer */
    uint32_t first_tag;        /* that of group 0 */
    int skips_nulls;           /* null integers count as code -1 */
    const uint8_t *is_skipped; /* by group, or NULL: whether its rows count as code -1 */
    /* Set by keyed_rank.c: */
    size_t later_groups; /* so many codes from `groups` on are valid too. Their rows are checked, and then count as code -1 */
} st_keyed_rows;

/* The rows of a call, before st_keyed_rows_check. `threads` is as in st_workers_of. */
static inline st_keyed_rows st_keyed_rows_of(const st_resources *resources, int32_t threads, st_dtype dtype, const st_chunk *chunks,
                                             int64_t chunk_count, const int32_t *codes) {
    return (st_keyed_rows){&resources->host, st_workers_of(resources, threads), chunks, chunk_count, codes, .dtype = dtype};
}

enum { ST_NULL_TAG = 1 << 15 };

/* The rows that make another thread worthwhile. */
enum { ST_KEYED_ROWS_PER_THREAD = 1 << 16 };

/* Validates the chunks and pointers, and completes *rows. The dtype must be valid, and groups not negative. ST_E_ARGUMENT. */
st_status st_keyed_rows_check(st_keyed_rows *rows, int64_t groups);

/* Copies the codes of evenly spread rows, without checking them. There must be at least `count` rows. */
void st_sample_codes(const st_keyed_rows *rows, int64_t count, uint32_t *sample);

/*
 * Whether the first `count` groups are a small part of all, but seem to have min_percent of the rows. Skewed keys give such codes, because
 * the frequent ones appear first.
 */
int st_has_frequent_groups(const st_keyed_rows *rows, size_t count, int min_percent);

/* Whether the codes of a sample ascend, with few exceptions. */
int st_seems_sorted_by_group(const st_keyed_rows *rows);

enum { ST_KEYED_BLOCK = 256 };

/* Consecutive rows. Those with code -1 are in an extra group, number `groups`, so arrays by group need one more entry. */
typedef struct st_keyed_block {
    int64_t first; /* row number */
    size_t count;
    int has_nulls;        /* only for integers: null floats have become NaN */
    const uint64_t *bits; /* zero-extended elements; nan_bits for a null. Either in the input or in `copy` */
    uint32_t groups[ST_KEYED_BLOCK];
    uint8_t is_null[ST_KEYED_BLOCK]; /* set only if has_nulls */
    uint64_t copy[ST_KEYED_BLOCK];
} st_keyed_block;

/* Reads blocks in any order. Finding a block's chunk takes time proportional to its distance from the previous block's. */
typedef struct st_keyed_reader {
    const st_keyed_rows *rows;
    const st_chunk *chunk;
    int64_t chunk_first; /* row number */
    size_t reads;
    st_keyed_block block;
} st_keyed_reader;

void st_keyed_reader_init(const st_keyed_rows *rows, st_keyed_reader *reader);

/*
 * Sets reader->block to the first rows of [first, end), or to the last if `is_backward`. The range must not be empty.
 * Errors: ST_E_ARGUMENT (a code), ST_E_NAN, ST_E_STATE (canceled).
 */
st_status st_keyed_read(st_keyed_reader *reader, int64_t first, int64_t end, int is_backward);

typedef void st_keyed_visitor(void *argument, const st_keyed_block *block);

/* Reads the blocks of the rows [first, end) in order, and calls visit for each unless it is NULL. Errors: those of st_keyed_read. */
st_status st_keyed_visit(const st_keyed_rows *rows, int64_t first, int64_t end, st_keyed_visitor *visit, void *argument);

/* The same for all rows, on all workers at once. An error is that of the first invalid block. */
st_status st_keyed_pass(const st_keyed_rows *rows, st_keyed_visitor *visit, void *argument);

#endif
