/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * keyed_clip.c - sigma clipping by key. The values are copied in group order, and each long group is a row for st_sigma_clip. Short groups
 * of similar lengths are padded with NaN, which changes no result, to make the rows of one matrix. A last pass over the
 * input compares each element with the bounds of its group.
 */
#include <math.h>
#include <string.h>

#include "base/fail.h"
#include "base/fp_env.h"
#include "base/struct_size.h"
#include "clipping/clip_job.h"
#include "engine/default_context.h"
#include "groups/keyed_sort.h"
#include "robust/row_batches.h"

enum { MIN_WIDTH = 4 };

typedef struct keyed_clip {
    st_clip_request request;
    st_clip_bounds bounds;
    uint8_t *clipped;
    const st_clip_kernels *kernels;
    const st_keyed_rows *rows;
} keyed_clip;

static st_status clip_matrix(const st_row_batch *batch, st_dtype dtype, const st_row_set *matrix, st_clip_bounds bounds) {
    st_clip_request request = ((const keyed_clip *)batch->job->argument)->request;
    request.dtype = dtype;
    request.threads = batch->threads;
    request.rows = (int64_t)matrix->rows;
    request.cols = request.row_stride = (int64_t)matrix->cols;
    return st_sigma_clip(st_context_of(batch->job->resources), &request, matrix->input, bounds.lower, bounds.upper, NULL, NULL);
}

/* The width of the matrix that a short group goes to. */
static size_t width_for(size_t length) { return length <= MIN_WIDTH ? MIN_WIDTH : (size_t)2 << (63 - __builtin_clzll(length - 1)); }

/* Clips the groups that go to the matrix of this width. */
static st_status clip_padded(const st_row_batch *batch, size_t width) {
    const keyed_clip *job = batch->job->argument;
    size_t *members = st_row_scratch(batch, ST_SLOT_RANKS, batch->set.rows, sizeof *members), count = 0;
    if (members == NULL) return ST_E_MEMORY;
    for (size_t row = 0; row < batch->set.rows; row++) {
        members[count] = row;
        count += width_for(st_row_length(&batch->set, row)) == width;
    }
    if (count == 0) return ST_OK;
    double *elements = st_row_scratch(batch, ST_SLOT_COPY, count, (width + 2) * sizeof(double));
    if (elements == NULL) return ST_E_MEMORY;
    const st_clip_bounds bounds = {elements + count * width, elements + count * (width + 1)};
    memset(elements, 0xff, count * width * sizeof *elements); /* all bits set is a NaN */
    for (size_t i = 0; i < count; i++)
        job->kernels->convert(batch->job->dtype, st_row_element(batch, members[i], 0), 1, st_row_length(&batch->set, members[i]),
                              elements + i * width);
    const st_row_set matrix = {.input = (const char *)elements, .rows = count, .cols = width};
    const st_status status = clip_matrix(batch, ST_F64, &matrix, bounds);
    for (size_t i = 0; i < count && status == ST_OK; i++) {
        job->bounds.lower[batch->first + members[i]] = bounds.lower[i];
        job->bounds.upper[batch->first + members[i]] = bounds.upper[i];
    }
    return status;
}

static st_status clip_batch(const st_row_batch *batch) {
    const keyed_clip *job = batch->job->argument;
    st_status status = ST_OK;
    for (size_t width = MIN_WIDTH; width <= ST_CLIP_MAX_SHORT && status == ST_OK; width *= 2) status = clip_padded(batch, width);
    for (size_t row = 0; row < batch->set.rows && status == ST_OK; row++) {
        const st_row_batch one = st_row_of(batch, row);
        const st_clip_bounds bounds = {job->bounds.lower + one.first, job->bounds.upper + one.first};
        if (one.set.cols > ST_CLIP_MAX_SHORT) status = clip_matrix(batch, batch->job->dtype, &one.set, bounds);
    }
    return status;
}

static void mark_block(void *argument, const st_keyed_block *block) {
    const keyed_clip *job = argument;
    const size_t size = job->rows->size, count = block->count;
    _Alignas(uint32_t) char elements[ST_KEYED_BLOCK * sizeof(uint32_t)] = {0}; /* unless they have 8 bytes */
    double x[ST_KEYED_BLOCK], lower[ST_KEYED_BLOCK], upper[ST_KEYED_BLOCK];
    for (size_t i = 0; size < sizeof *block->bits && i < count; i++) st_store_bits(size, block->bits[i], elements + i * size);
    job->kernels->convert(job->rows->dtype, size < sizeof *block->bits ? elements : (const void *)block->bits, 1, count, x);
    for (size_t i = 0; i < count; i++) {
        const int is_skipped = block->groups[i] == job->rows->groups || (block->has_nulls && block->is_null[i]);
        if (is_skipped) {
            x[i] = lower[i] = upper[i] = (double)NAN;
        } else {
            lower[i] = job->bounds.lower[block->groups[i]];
            upper[i] = job->bounds.upper[block->groups[i]];
        }
    }
    job->kernels->mark(x, count, (st_clip_bounds){lower, upper}, 0, job->clipped + block->first, 1);
}

static st_status find_bounds(const st_resources *resources, const keyed_clip *job) {
    const st_keyed_rows *rows = job->rows;
    st_partition sorted;
    st_status status = st_partition_rows(rows, ST_NULL_DROPPED, 0, &sorted);
    const st_row_job batches = {.resources = resources,
                                .threads = job->request.threads,
                                .dtype = rows->dtype,
                                .set = {.input = sorted.elements, .rows = rows->groups, .col_stride = 1, .offsets = sorted.offsets},
                                .run = clip_batch,
                                .argument = job};
    if (status == ST_OK) status = st_row_job_run(&batches);
    st_partition_free(rows, &sorted);
    return status;
}

st_status st_keyed_sigma_clip(st_context *context, const st_clip_request *request, const st_chunk *chunks, int64_t chunk_count,
                              const int32_t *codes, double *lower, double *upper, uint8_t *clipped) {
    ST_PLAIN_FLOATS;
    context = st_context_or_default(context);
    if (ST_CHECK_INITIALIZED(st_clip_request, request, "request") != ST_OK) return ST_E_ARGUMENT;
    if (request->cumulative != 0) return st_fail(ST_E_ARGUMENT, "cumulative is %d; groups support only 0", request->cumulative);
    const st_resources *resources = st_resources_of(context);
    keyed_clip job = {.request = *request, .bounds = {lower, upper}, .clipped = clipped, .kernels = st_clip_kernels_for(resources->isa)};
    job.request.cols = job.request.row_stride = job.request.clipped_row_stride = 0;
    job.request.col_stride = job.request.clipped_col_stride = 1;
    st_keyed_rows rows = st_keyed_rows_of(resources, request->threads, request->dtype, chunks, chunk_count, codes);
    st_status status = st_sigma_clip(context, &job.request, NULL, lower, upper, NULL, NULL); /* on empty rows, it only validates */
    if (status == ST_OK) status = st_keyed_rows_check(&rows, request->rows);
    if (status != ST_OK) return status;
    st_stoppable call;
    job.rows = &rows;
    st_stoppable_begin(&call, &resources->stops);
    status = find_bounds(resources, &job);
    if (status == ST_OK && clipped != NULL) status = st_keyed_pass(&rows, mark_block, &job);
    return st_stoppable_end(&call, status);
}
