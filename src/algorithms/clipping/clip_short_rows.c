/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * clip_short_rows.c - clips short rows, one per SIMD lane. A network sorts each row once. Clipping then only moves its two ends inward,
 * the median is a lookup, and the MAD is a binary search.
 *
 * A network takes as long for one row as for a vector of them, so lone rows are sorted one by one. They are still clipped in lanes: the
 * method for long rows adds in another order, and a row's bounds must not depend on the other rows.
 */
#include <math.h>
#include <string.h>

#include "base/cancellation.h"
#include "base/fast_paths.h"
#include "clipping/clip_job.h"
#include "cpu/quantiles/network_quantiles.h"
#include "robust/stable_order.h"

/* A plane is one column of a batch of rows. Its stride is an odd number of cache lines, so that planes use different cache sets. */
enum {
    LINE_BYTES = 64,                                        /* of a cache line */
    BATCH_ROWS = ST_NETWORK_MIN_BATCH,                      /* the rows that are sorted together */
    PLANE_STRIDE = BATCH_ROWS + LINE_BYTES / sizeof(double) /* in doubles */
};

/* Lone rows are sorted without a network. */
enum {
    MAX_LONE_ROWS = 2, /* every vector has at least two lanes, so one vector holds these rows */
    MIN_LONE_COLS = 64 /* shorter rows have a cheap network */
};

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
        if (rows < BATCH_ROWS) memset(plane + rows, 0xff, LINE_BYTES); /* all ones is a NaN; no vector reads further */
    }
}

static void mark_planes(const st_clip_job *job, size_t first, size_t rows, const batch_memory *memory, st_clip_bounds marked) {
    for (size_t col = 0; job->clipped != NULL && col < (size_t)job->request.cols; col++)
        job->kernels->mark(memory->planes[col], rows, marked, 0, st_clip_output(job, first, col),
                           (ptrdiff_t)job->request.clipped_row_stride);
}

/* Clips a sorted batch, and stores the bounds of its rows. Returns the bounds that decide which elements are marked. */
static st_clip_bounds clip_batch(const st_clip_job *job, size_t first, size_t rows, const st_network_batch *sorted, batch_memory *memory,
                                 st_clip_summary *summary) {
    const st_clip_bounds last = {memory->lower, memory->upper};
    const st_clip_bounds kept = {memory->kept_lower, memory->kept_upper};
    const int64_t iterations = job->kernels->clip_sorted(&job->request, sorted, last, kept);
    memcpy(job->bounds.lower + first, last.lower, rows * sizeof(double));
    memcpy(job->bounds.upper + first, last.upper, rows * sizeof(double));

    if (iterations > summary->iterations) summary->iterations = iterations;
    for (size_t row = 0; row < rows; row++) summary->non_finite += ((const int64_t *)(const void *)sorted->nans)[row];
    return job->request.cumulative ? kept : last;
}

/* Writes a row's numbers to a lane of a tile as a network would, and returns their count. `words` is scratch for twice `cols`. */
static size_t sort_into_lane(const st_stable_sorter *sorter, const double *x, size_t cols, uint64_t *words, double *lane, size_t lanes) {
    st_stable_order(sorter, x, cols, words + cols, words);
    size_t count = 0;
    for (; count < cols && !isnan(x[words[count]]); count++) lane[count * lanes] = x[words[count]];
    return count;
}

/* The memory of the planes holds one tile, the converted rows and the sort's words, which is less than half of it. */
static st_status clip_lone_rows(const st_clip_job *job, size_t first, size_t rows, batch_memory *memory, st_clip_summary *summary) {
    ST_NOTE_PATH("robust/clipped_alone");
    const size_t cols = (size_t)job->request.cols;
    const size_t height = cols + cols % 2;
    const size_t lanes = st_quantile_kernels_for(job->resources->isa)->vector_bytes / sizeof(double);
    double *const tile = memory->elements;
    double *const converted = tile + height * lanes;
    uint64_t *const words = (uint64_t *)(void *)(converted + rows * cols);
    _Alignas(ST_MAX_VECTOR_BYTES) int64_t nans[ST_MAX_VECTOR_BYTES / sizeof(double)] = {0};

    for (size_t i = 0; i < height * lanes; i++) tile[i] = (double)INFINITY;
    for (size_t lane = 0; lane < lanes; lane++) nans[lane] = (int64_t)cols;

    st_stable_sorter sorter;
    st_stable_sorter_init(job->resources->isa, ST_F64, &sorter);
    for (size_t row = 0; row < rows; row++) {
        double *x = converted + row * cols;
        job->kernels->convert(job->request.dtype, st_clip_input(job, first + row, 0), (ptrdiff_t)job->request.col_stride, cols, x);
        nans[row] -= (int64_t)sort_into_lane(&sorter, x, cols, words, tile + row, lanes);
    }
    if (st_is_stopped()) return st_stopped(); /* the order may be incomplete */

    const st_network_batch sorted = {.cols = cols, .height = height, .vectors = 1, .tiles = (char *)tile, .nans = (char *)nans};
    const st_clip_bounds marked = clip_batch(job, first, rows, &sorted, memory, summary);
    for (size_t row = 0; job->clipped != NULL && row < rows; row++)
        job->kernels->mark(converted + row * cols, cols, (st_clip_bounds){marked.lower + row, marked.upper + row}, 1,
                           st_clip_output(job, first + row, 0), (ptrdiff_t)job->request.clipped_col_stride);
    return ST_OK;
}

st_status st_clip_short_rows(const st_clip_job *job, size_t first, size_t rows, char *scratch, st_clip_summary *summary) {
    batch_memory *memory = (batch_memory *)(void *)scratch;
    if (rows <= MAX_LONE_ROWS && job->request.cols >= MIN_LONE_COLS) return clip_lone_rows(job, first, rows, memory, summary);

    ST_NOTE_PATH("robust/clipped_lanes");
    const st_network_spec spec = network_for(job);
    st_network *network = st_network_init(&spec, scratch + batch_bytes(job));

    for (size_t col = 0; col < spec.cols; col++) memory->planes[col] = memory->elements + col * PLANE_STRIDE;
    for (const size_t end = first + rows; first < end; first += BATCH_ROWS) {
        const size_t count = end - first < BATCH_ROWS ? end - first : BATCH_ROWS;
        load(job, first, count, memory);
        const st_network_batch *sorted = st_network_sort_planes(network, memory->planes, count);
        mark_planes(job, first, count, memory, clip_batch(job, first, count, sorted, memory, summary));
    }
    return ST_OK;
}
