/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* merge_program.h - builds and runs the GPU dispatch that merges gathered top-k results (kernels/select/common/merge.wgsl). */
#ifndef ST_GPU_MERGE_PROGRAM_H
#define ST_GPU_MERGE_PROGRAM_H

#include "gpu/device/gpu_calls.h"
#include "spiraltorch/backend.h"
#include "spiraltorch/gpu.h"

/* The merge's inputs and outputs. The table has ST_MERGE_TABLE_WORDS words per part: its width, then its first column (low word first). */
enum { ST_MERGE_PART_VALUES, ST_MERGE_PART_INDICES, ST_MERGE_VALUES, ST_MERGE_INDICES, ST_MERGE_TABLE, ST_MERGE_PLACES };
enum { ST_MERGE_TABLE_WORDS = 3 };

/* A validated request without its lists, and with both block strides resolved. */
typedef struct st_gpu_merging {
    st_gpu_merge_request request;
    int64_t candidates;                /* per row, over all parts */
    int64_t elements[ST_MERGE_PLACES]; /* extent of each array */
    int64_t sizes[ST_MERGE_PLACES];    /* of an element, in bytes */
} st_gpu_merging;

st_gpu_variant st_gpu_merge_variant(st_dtype dtype);

/*
 * Builds the dispatch and all bindings except STATE, for validated places with at least one output. Errors: ST_E_ARGUMENT if a pointer is
 * misaligned, ST_E_UNSUPPORTED if an array exceeds the binding size.
 */
st_status st_gpu_compose_merge(const st_gpu_merging *merging, const st_backend_place places[ST_MERGE_PLACES], const st_gpu_limits *limits,
                               st_gpu_step *step, st_gpu_bindings *bindings);

/* Runs the merge after the device's pending work, and waits for it. Errors as for st_execute_rank_on. */
st_status st_gpu_merge_on(void *self, const st_gpu_merging *merging, const st_backend_place places[ST_MERGE_PLACES]);

#endif
