/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * band_plan.h - how a selection from strided rows is divided into bands of neighboring rows, and the memory that this takes.
 *
 *     method     serves                                   because
 *     blocks     the first few ranks of long rows         vertical minima need no transposition, and most blocks are never read again
 *     copied     other strided rows                       the fast kernels need contiguous rows, and a band's copy stays in cache
 *                many ranks of a channel or few columns   their short blocks would fill few lanes
 *     in place   contiguous rows                          only their results need to be moved
 *                k = 1, except in narrow tables           the argmax kernel has a lane for each adjacent row
 *                rows of over 64 MiB                      the memory for copies is bounded
 */
#ifndef ST_CPU_BAND_PLAN_H
#define ST_CPU_BAND_PLAN_H

#include "cpu/strided/matrix_copy.h"
#include "rank/row_axes.h"

typedef enum st_band_method { ST_BANDS_IN_PLACE, ST_BANDS_COPIED, ST_BANDS_BY_BLOCKS } st_band_method;

/* The part of a plan that the cost model also needs. */
typedef struct st_band_shape {
    st_band_method method;
    size_t block;         /* the columns of a block, with ST_BANDS_BY_BLOCKS */
    size_t workers;       /* threads that take whole bands. If 1, the `threads` of `band` cooperate on each */
    st_rank_request band; /* the selection that gives a full band's results */
} st_band_shape;

/* Offsets in a worker's memory, each a multiple of 64. */
typedef struct st_band_memory {
    size_t copies;                 /* the band's rows; or its blocks' bests, and then its winning blocks */
    size_t values, indices;        /* results that cannot be written directly */
    size_t lengths, stage_lengths; /* of the rows, and of their copies */
    size_t winners;                /* the numbers of the winning blocks */
    size_t scratch;                /* of a selection, or of each thread's scan */
    size_t scan_bytes, worker_bytes;
} st_band_memory;

typedef struct st_band_plan {
    const st_rank_request *request;
    const st_row_axes *rows;
    st_band_shape shape;
    st_choice choice;
    st_rank_request of_blocks; /* selects the winning blocks */
    st_choice blocks_choice;
    int stages_results;
    st_band_memory memory;
    size_t bytes; /* of the workspace; SIZE_MAX on overflow */
} st_band_plan;

/* For a resolved request whose rows form matrices of matrix_rows each. has_lists: whether there are lengths or a row list. */
st_band_method st_band_method_of(const st_rank_request *request, const st_choice *choice, size_t matrix_rows, int has_lists);

/* Whether a matrix is ranked in bands. Otherwise run.h's st_cpu_run_in_place takes all of it. */
static inline int st_uses_bands(const st_rank_request *request, const st_choice *choice, int has_lists) {
    return ST_HAS_BANDS && request->col_stride != 1 &&
           st_band_method_of(request, choice, (size_t)request->rows, has_lists) != ST_BANDS_IN_PLACE;
}

/* The request must have results. */
st_band_shape st_band_shape_of(const st_rank_request *request, const st_choice *choice, size_t matrix_rows, int has_lists);

/* The request and the rows must outlive the plan. */
void st_plan_bands(const st_rank_request *request, const st_choice *choice, const st_row_axes *rows, int has_lists, st_band_plan *plan);

#endif
