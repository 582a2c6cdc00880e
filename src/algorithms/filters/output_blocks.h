/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * output_blocks.h - filters whose input and output have their axes in different orders, such as Fortran order and C order.
 *
 * Lines follow the input. Writing them directly would touch one cache line of the output per result. Instead, a block of results is
 * computed in a buffer that fits the cache, and is then transposed into the output. Unlike blocks of the input, these do not overlap.
 *
 *   buffer: 2 lines along x      output: 3 runs
 *     a b c                        a d . .
 *     d e f                        b e . .
 *                                  c f . .
 */
#ifndef ST_FILTERS_OUTPUT_BLOCKS_H
#define ST_FILTERS_OUTPUT_BLOCKS_H

#include "filters/filter_job.h"

typedef struct st_output_blocks {
    int64_t extents[ST_FILTER_DIMENSIONS]; /* of a whole block */
    int64_t strides[ST_FILTER_DIMENSIONS]; /* in the buffer, in elements */
    int64_t bytes;                         /* of the buffer; a multiple of ST_WIDEST_VECTOR */
    int32_t order[ST_FILTER_DIMENSIONS];   /* the axes before x, by ascending stride in the output and in the buffer */
    int32_t run_axes;                      /* this many of them form a run: a part of a block that is contiguous in the output */
} st_output_blocks;

int st_needs_output_blocks(const st_filter_job *job);

/* Only for a job that needs them. */
void st_plan_output_blocks(const st_filter_job *job, st_output_blocks *blocks);

/* The job that writes the results of one block to `buffer`. */
st_filter_job st_buffered_job(const st_filter_job *job, const st_output_blocks *blocks, const st_filter_tile *block, char *buffer);

/* Copies those results to the output. */
void st_output_block_store(const st_filter_job *job, const st_output_blocks *blocks, const st_filter_tile *block, const char *buffer);

#endif
