/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * clip_short_rows.c - clips short rows, one per SIMD lane. A network sorts each row once. Clipping then only moves its two ends inward,
 * the median is a lookup, and the MAD is a binary search.
 */
#include <string.h>

#include "base/fast_paths.h"
#include "clipping/clip_job.h"
#include "cpu/quantiles/network_quantiles.h"

/* A plane is one column of a batch of rows. Its stride is an odd number of cache lines, so that planes use different cache sets. */
enum { BATCH_ROWS = ST_NETWORK_MIN_BATCH, PLANE_STRIDE = BATCH_ROWS + 8, LINE_BYTES = 64 };

typedef struct batch_memory {
    double lower[BATCH_ROWS], upper[BATCH_ROWS], kept_lower[BATCH_ROWS], kept_upper[BATCH_ROWS];
    const void *planes[ST_CLIP_MAX_SHORT];
    double elements[];
} batch_memory;

static st_network_spec network_for(const st_clip_job *job) {
    static const double unused_quantile = 0;
    const size_t cols = (size_t)job->request.cols;
    return (st_network_spec){.isa = job->resources->isa,
                             .dtype = ST_F64,
                             .cols = cols,
                             .min_count = cols,
                             .q = &unused_quantile,
                             .count = 1,
                             .max_rows = BATCH_ROWS};
}

static size_t batch_bytes(const st_clip_job *job) {
    return sizeof(batch_memory) + (size_t)job->request.cols * PLANE_STRIDE * sizeof(double);
}

size_t st_clip_short_bytes(const st_clip_job *job) {
    const st_network_spec spec = network_for(job);
    return batch_bytes(job) + st_network_bytes(&spec);
}

/*
 * Converts a batch to planes. Missing rows are NaN, so they take no iteration. A stack of frames has more streams than the CPU prefetches
 * by itself.
 */
static void load(const st_clip_job *job, size_t first, size_t rows, batch_memory *memory) {
    const st_clip_request *request = &job->request;
    const size_t bytes = BATCH_ROWS * (size_t)job->size;
    for (size_t col = 0; col < (size_t)request->cols; col++) {
        const char *from = st_clip_input(job, first, col);
        double *plane = memory->elements + col * PLANE_STRIDE;
        if (request->row_stride == 1)
            for (size_t at = 0; at < bytes; at += LINE_BYTES) __builtin_prefetch((const void *)((uintptr_t)from + 2 * bytes + at), 0, 2);
        job->kernels->convert(request->dtype, from, (ptrdiff_t)request->row_stride, rows, plane);
        if (rows < BATCH_ROWS) memset(plane + rows, 0xff, LINE_BYTES); /* no vector reads further */
    }
}

static void store(const st_clip_job *job, size_t first, size_t rows, const batch_memory *memory, st_clip_bounds marked) {
    memcpy(job->bounds.lower + first, memory->lower, rows * sizeof(double));
    memcpy(job->bounds.upper + first, memory->upper, rows * sizeof(double));
    for (size_t col = 0; job->clipped != NULL && col < (size_t)job->request.cols; col++)
        job->kernels->mark(memory->planes[col], rows, marked, 0, st_clip_output(job, first, col),
                           (ptrdiff_t)job->request.clipped_row_stride);
}

st_status st_clip_short_rows(const st_clip_job *job, size_t first, size_t rows, char *scratch, st_clip_summary *summary) {
    ST_NOTE_PATH("robust/clipped_lanes");
    batch_memory *memory = (batch_memory *)(void *)scratch;
    const st_clip_bounds last = {memory->lower, memory->upper}, kept = {memory->kept_lower, memory->kept_upper};
    const st_network_spec spec = network_for(job);
    st_network *network = st_network_init(&spec, scratch + batch_bytes(job));
    for (size_t col = 0; col < spec.cols; col++) memory->planes[col] = memory->elements + col * PLANE_STRIDE;
    for (const size_t end = first + rows; first < end; first += BATCH_ROWS) {
        const size_t count = end - first < BATCH_ROWS ? end - first : BATCH_ROWS;
        load(job, first, count, memory);
        const st_network_batch *sorted = st_network_sort_planes(network, memory->planes, count);
        const int64_t iterations = job->kernels->clip_sorted(&job->request, sorted, last, kept);
        store(job, first, count, memory, job->request.cumulative ? kept : last);
        if (iterations > summary->iterations) summary->iterations = iterations;
        for (size_t row = 0; row < count; row++) summary->non_finite += ((const int64_t *)(const void *)sorted->nans)[row];
    }
    return ST_OK;
}
