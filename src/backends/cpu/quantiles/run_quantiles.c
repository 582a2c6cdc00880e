/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* run_quantiles.c - quantiles of each row of a matrix: shares the rows among threads, which run sorting networks or sampling. */
#include "cpu/quantiles/run_quantiles.h"

#include <stdatomic.h>

#include "base/cancellation.h"
#include "base/checked.h"
#include "base/fail.h"
#include "base/invariant.h"
#include "base/memory.h"
#include "base/min_max.h"
#include "base/pool.h"
#include "cpu/quantiles/network_quantiles.h"
#include "cpu/quantiles/quantile_kernels.h"
#include "cpu/quantiles/sample_select.h"
#include "rank/formula_steps.h"

/* The smallest browser modules omit the networks, which would be a tenth of their size. They have no rolling windows either. */
#ifdef ST_WITHOUT_NETWORKS
enum { HAS_NETWORKS = 0 };
#else
enum { HAS_NETWORKS = 1 };
#endif

enum {
    MIN_SHARED = 1 << 16,   /* a job needs this many elements to make waking another thread worthwhile */
    ITEM_ELEMENTS = 1 << 15 /* a thread takes about this many elements at a time, which is called an item */
};

/* The bytes that a thread may use for order statistics, in addition to the size of a row. */
enum { FIXED_BYTES = 2 << 20 };

/*
 * Rows that are interleaved in memory are read in bands that are this many bytes wide, so that each cache line is read once. A band of
 * short rows is transposed all at once.
 */
enum { BAND_BYTES = 128 };

enum { CACHE_LINE = 64 }; /* bytes; also the alignment of each worker's scratch memory */

struct job {
    const st_quantile_request *request;
    const char *input;
    char *values;
    size_t size, result_size;
    int uses_network;
    st_network_spec network;
    st_sampler_spec sampler;
    size_t item_rows;
    size_t band_rows, band_stride; /* of a transposed band; 0 if rows are read in place */
    char *scratch;                 /* for each worker: a header, the band, and the network's or the sampler's memory */
    size_t band_bytes, worker_bytes;
    atomic_int has_nan, gave_up;
};

typedef union worker_header {
    struct {
        st_network *network; /* NULL until the worker's first item */
        st_sampler *sampler;
    };
    char padding[CACHE_LINE];
} worker_header;

int st_cpu_has_networks(void) { return HAS_NETWORKS; }

static const char *input_row(const struct job *job, size_t row) {
    return job->input + (ptrdiff_t)row * (ptrdiff_t)job->request->row_stride * (ptrdiff_t)job->size;
}

static char *output_row(const struct job *job, size_t row) {
    return job->values + row * (size_t)job->request->value_row_stride * job->result_size;
}

/* ---- Items ---- */

/* Records an outcome, and returns whether there was a NaN. */
static int note_outcome(struct job *job, st_sampler_outcome outcome) {
    if (outcome == ST_SAMPLER_GAVE_UP) atomic_store(&job->gave_up, 1);
    return outcome == ST_SAMPLER_DONE_WITH_NAN;
}

/* Computes rows [first, first + rows) by sampling. Returns whether any of them has a NaN. */
static int sample_rows(struct job *job, st_sampler *sampler, char *band, size_t first, size_t rows) {
    const st_quantile_request *request = job->request;
    const size_t cols = (size_t)request->cols;
    int has_nan = 0;

    /* The sampler reads a band of long rows in place. */
    if (job->sampler.max_band != 0)
        return note_outcome(job, st_sampler_run_band(sampler, input_row(job, first), (ptrdiff_t)request->col_stride, cols, rows,
                                                     output_row(job, first), (ptrdiff_t)request->value_row_stride,
                                                     (ptrdiff_t)request->value_stride));

    /* A band of short rows is transposed first, which makes each row contiguous. */
    if (job->band_rows != 0)
        st_quantile_kernels_for(job->sampler.isa)
            ->transpose[st_size_class(job->size)](input_row(job, first), (ptrdiff_t)request->col_stride, cols, rows, band,
                                                  (ptrdiff_t)job->band_stride);

    for (size_t i = 0; i < rows; i++) {
        const char *row = job->band_rows != 0 ? band + i * job->band_stride * job->size : input_row(job, first + i);
        const st_sampler_outcome outcome = st_sampler_run(sampler, row, job->band_rows != 0 ? 1 : (ptrdiff_t)request->col_stride, cols,
                                                          output_row(job, first + i), (ptrdiff_t)request->value_stride);
        has_nan |= note_outcome(job, outcome);
    }
    return has_nan;
}

static void run_item(void *argument, int64_t item, int32_t worker) {
    struct job *job = argument;
    const st_quantile_request *request = job->request;
    worker_header *header = (worker_header *)(void *)(job->scratch + (size_t)worker * job->worker_bytes);
    char *const band = (char *)(header + 1);
    char *const memory = band + job->band_bytes;
    const size_t first = (size_t)item * job->item_rows;
    const size_t rows = st_min(job->item_rows, (size_t)request->rows - first);
    ST_INVARIANT(first < (size_t)request->rows && (job->band_rows == 0 || rows <= job->band_rows));

    int has_nan;
    if (HAS_NETWORKS && job->uses_network) {
        const st_network_output output = {output_row(job, first), (ptrdiff_t)request->value_row_stride, (ptrdiff_t)request->value_stride};
        if (header->network == NULL) header->network = st_network_init(&job->network, memory);
        has_nan = st_network_run_matrix(header->network, input_row(job, first), (ptrdiff_t)request->row_stride,
                                        (ptrdiff_t)request->col_stride, rows, &output);
    } else {
        if (header->sampler == NULL) header->sampler = st_sampler_init(&job->sampler, memory);
        has_nan = sample_rows(job, header->sampler, band, first, rows);
    }

    if (has_nan) atomic_store_explicit(&job->has_nan, 1, memory_order_relaxed);
}

/* ---- Setup ---- */

/* Returns how many elements other than NaN a row needs for its results not to be NaN. */
static size_t min_count_of(const st_quantile_run *run) {
    const size_t cols = (size_t)run->request->cols;
    const size_t count = (size_t)run->request->count;
    if (run->request->nan != ST_QUANTILE_NAN_OMITTED) return cols;
    if (run->ranks == NULL) return 1;
    return st_min((size_t)run->ranks[count - 1], cols - 1) + 1;
}

/* Prepares the job for a network. Returns the scratch bytes of one worker's network. */
static size_t plan_network(struct job *job, const st_quantile_run *run) {
    enum { ROW_MULTIPLE = 256 }; /* an item has a multiple of this many rows, so that it fills its vectors */
    const st_quantile_request *request = job->request;
    const size_t cols = (size_t)request->cols;
    job->network = (st_network_spec){.isa = run->isa,
                                     .dtype = request->dtype,
                                     .method = request->method,
                                     .cols = cols,
                                     .min_count = min_count_of(run),
                                     .q = run->q,
                                     .ranks = run->ranks,
                                     .count = (size_t)request->count,
                                     .max_rows = (size_t)request->rows,
                                     .formula = run->formula};

    job->item_rows = (ITEM_ELEMENTS / cols / ROW_MULTIPLE + 1) * ROW_MULTIPLE;
    return st_network_bytes(&job->network);
}

/* Makes a band of each item. For order statistics, it is narrowed until it fits their memory bound. */
static void plan_band(struct job *job) {
    const size_t cols = job->sampler.max_cols;
    const size_t row_bytes = cols * st_max(job->size, sizeof(uint32_t)); /* the sampler widens narrow elements */

    for (;; job->item_rows = (job->item_rows + 1) / 2) {
        if (job->sampler.max_band != 0) {
            job->sampler.max_band = job->item_rows;
        } else {
            /* Each transposed row takes an odd number of cache lines, so that the rows use different cache sets. */
            job->band_rows = job->item_rows;
            job->band_stride = (((cols * job->size + (CACHE_LINE - 1)) / CACHE_LINE | 1) * CACHE_LINE) / job->size;
            job->band_bytes = job->band_rows * job->band_stride * job->size;
        }

        if (job->sampler.ranks == NULL || job->item_rows == 1) return;
        if ((st_sampler_bytes(&job->sampler) + job->band_bytes) / (size_t)job->sampler.workers <= row_bytes + FIXED_BYTES) return;
    }
}

/* Prepares the job for sampling. Returns the scratch bytes of one sampler. */
static size_t plan_sampler(struct job *job, const st_quantile_run *run, const st_backend_services *services) {
    const st_quantile_request *request = job->request;
    const size_t rows = (size_t)request->rows;
    const size_t cols = (size_t)request->cols;

    /* Choose the rows of an item. If there are fewer bands than threads, bands are half as wide, so that more threads get one. */
    const int is_interleaved = request->row_stride == 1 && request->col_stride != 1 && rows > 1;
    const size_t band = is_interleaved && cols > ST_SAMPLER_SHORT_ROW ? st_min(rows, ST_SAMPLER_MAX_BAND) : 0;
    const int has_few_bands = rows * job->size < BAND_BYTES * (size_t)services->threads;
    job->item_rows = ITEM_ELEMENTS / cols + 1;
    if (is_interleaved) job->item_rows = st_min(rows, (has_few_bands && services->threads > 1 ? BAND_BYTES / 2 : BAND_BYTES) / job->size);
    if (band != 0) job->item_rows = band;

    /* With few items of long rows, the threads share each pass over a row instead of taking an item each. */
    const int shares_rows = rows < 2 * (size_t)services->threads * job->item_rows && (band != 0 || cols >= 2 * MIN_SHARED);
    job->sampler = (st_sampler_spec){.isa = run->isa,
                                     .dtype = request->dtype,
                                     .method = request->method,
                                     .omits_nan = request->nan == ST_QUANTILE_NAN_OMITTED,
                                     .max_cols = cols,
                                     .q = run->q,
                                     .ranks = run->ranks,
                                     .count = (size_t)request->count,
                                     .pool = shares_rows ? services->pool : NULL,
                                     .workers = shares_rows ? services->threads : 1,
                                     .max_band = band,
                                     .formula = run->formula};

    if (is_interleaved) plan_band(job);
    return st_sampler_bytes(&job->sampler);
}

st_status st_cpu_run_quantiles(st_quantile_run *run, const st_backend_services *services) {
    const st_quantile_request *request = run->request;
    struct job job = {.request = request,
                      .input = run->input,
                      .values = run->values,
                      .uses_network = HAS_NETWORKS && run->uses_network,
                      .size = (size_t)st_dtype_size(request->dtype),
                      .result_size = (size_t)st_dtype_size(st_formula_dtype(run->formula, request->dtype, request->method))};

    /* Plan the items and the threads. A sampler with several workers runs its own threads, so its items run one after another. */
    size_t bytes = job.uses_network ? plan_network(&job, run) : plan_sampler(&job, run, services);
    const size_t items = ((size_t)request->rows - 1) / job.item_rows + 1;
    const int is_serial = items == 1 || job.sampler.workers > 1 || request->rows <= MIN_SHARED / request->cols;
    const size_t workers = is_serial ? 1 : st_min(items, (size_t)services->threads);

    /* Allocate scratch memory for each worker. */
    if (!st_add_size(bytes, sizeof(worker_header) + job.band_bytes, &job.worker_bytes) ||
        !st_multiply_size(job.worker_bytes, workers, &bytes) || !st_add_size(bytes, CACHE_LINE, &bytes))
        return st_fail(ST_E_MEMORY, "cols is %lld; the scratch memory does not fit in the address space", (long long)request->cols);
    ST_INVARIANT(job.worker_bytes % CACHE_LINE == 0); /* every worker's memory is aligned */
    char *memory = st_allocate(services->host, bytes);
    if (memory == NULL) return st_fail(ST_E_MEMORY, "no memory for %zu bytes of scratch; use fewer threads", bytes);
    job.scratch = memory + (CACHE_LINE - (uintptr_t)memory % CACHE_LINE) % CACHE_LINE;
    for (size_t i = 0; i < workers; i++) *(worker_header *)(void *)(job.scratch + i * job.worker_bytes) = (worker_header){.network = NULL};

    int is_complete = 1;
    if (items == 1)
        run_item(&job, 0, 0);
    else
        is_complete = st_pool_run_stoppable(is_serial ? NULL : services->pool, (int32_t)workers, (int64_t)items, run_item, &job);
    st_release(services->host, memory, bytes);

    /* A sampler also gives up when the call is canceled. */
    if (!is_complete || (atomic_load(&job.gave_up) && st_is_stopped())) return st_stopped();
    run->gave_up = atomic_load(&job.gave_up);
    run->has_nan = atomic_load(&job.has_nan);
    return ST_OK;
}
