/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* run_room.h - how a Choice cuts a batch of rows up, and the workspace that this needs. */
#ifndef ST_CPU_RUN_ROOM_H
#define ST_CPU_RUN_ROOM_H

#include "cpu/select.h"
#include "cpu/split.h"
#include "spiraltorch/rank.h"

/*
 * The workspace: each worker's scratch, which ends with its row history, then (split rows) the segments' survivors and their counts; or that of a search by
 * keys alone.
 */
typedef struct st_cpu_room {
    int wide;
    int workers;  /* threads that have scratch memory */
    int splits;   /* rows are worked on one after the other, each by all workers */
    int segments; /* pieces of a row */
    size_t piece; /* longest piece, in elements */
    size_t hi, piece_hi; /* most candidates that a row must keep, and a piece */
    int by_keys;  /* split rows: whether the window is searched for by its keys */
    int by_ranges; /* by_keys: whether rows may be divided into key ranges instead */
    int sorts_rows; /* st_cpu_sorts_rows */
    st_cpu_split split;
    size_t scratch_bytes;
    size_t survivors_at, counts_at, bytes;
} st_cpu_room;

/* Whether entries are st_wide: keys and column numbers do not fit in 64 bits together. */
static inline int st_cpu_is_wide(const st_rank_request *request) {
    return st_dtype_size(request->dtype) == 8 || request->cols > UINT32_MAX;
}

/* Whether the workspace provides for sort/row_sort.h or sort/byte_sort.h. */
int st_cpu_sorts_rows(const st_rank_request *request, st_cpu_family family);

st_cpu_room st_cpu_room_of(const st_rank_request *request, const st_choice *choice);

/* Whether a row that ST_BATCH_SHORT leaves has its window's ends searched for, which is nearly as fast as the batch. */
int st_cpu_searches_ends(size_t cols, size_t hi);

/* Whether st_cpu_one_row replaces the family. The number of rows does not count, as a plan for many may run on a few at a time. */
int st_cpu_takes_one_row_shape(const st_rank_request *request, st_cpu_family family, size_t lanes);

/* How a row is ranked that is not ranked in a lane, where `hi` elements are kept. */
st_cpu_shape st_cpu_one_row(size_t cols, size_t hi);

#endif
