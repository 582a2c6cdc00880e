/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* run_quantiles.c - quantiles of each row of a matrix: chooses between sorting networks and sampling, and shares the rows among threads. */
#include "cpu/quantiles/run_quantiles.h"

#include <stdatomic.h>
#include <string.h>

#include "base/cancellation.h"
#include "base/checked.h"
#include "base/fail.h"
#include "base/invariant.h"
#include "base/memory.h"
#include "base/min_max.h"
#include "base/pool.h"
#include "base/sample_offset.h"
#include "cpu/quantiles/network_quantiles.h"
#include "cpu/quantiles/quantile_kernels.h"
#include "cpu/quantiles/sample_select.h"

/* The smallest browser modules omit the networks, which would be a tenth of their size. They have no rolling windows either. */
#ifdef ST_WITHOUT_NETWORKS
enum { HAS_NETWORKS = 0 };
#else
enum { HAS_NETWORKS = 1 };
#endif

/* Elements that make waking another thread worthwhile, and about as many as a thread takes at a time. */
enum { MIN_SHARED = 1 << 16, ITEM_ELEMENTS = 1 << 15 };

/* The most ranks that a network keeps for all quantiles and NaN counts. */
enum { MAX_NETWORK_POINTS = 1 << 17 };

/* A network's vectors of longer rows do not fit the L1 cache. */
enum { MAX_CACHED_COLS = 1024 };

/* Rows that are interleaved in memory are read in bands, so that each cache line is read once. Short ones are transposed whole. */
enum { BAND_BYTES = 128 };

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
    char padding[64];
} worker_header;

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

static int sample_rows(struct job *job, st_sampler *sampler, char *band, size_t first, size_t rows) {
    const st_quantile_request *request = job->request;
    const size_t cols = (size_t)request->cols;
    int has_nan = 0;
    if (job->sampler.max_band != 0)
        return note_outcome(job, st_sampler_run_band(sampler, input_row(job, first), (ptrdiff_t)request->col_stride, cols, rows,
                                                     output_row(job, first), (ptrdiff_t)request->value_row_stride,
                                                     (ptrdiff_t)request->value_stride));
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
    char *const band = (char *)(header + 1), *const memory = band + job->band_bytes;
    const size_t first = (size_t)item * job->item_rows, rows = st_min(job->item_rows, (size_t)request->rows - first);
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

/* ---- Choosing the algorithm ---- */

typedef enum algorithm { NETWORK, SAMPLING, MULTISELECT } algorithm;

/*
 * A network takes the same time for any number of rows in a vector. Estimates are in nanoseconds, as measured on Zen 3. Only AVX-512 has
 * the minimum of 64-bit integers.
 */
static size_t network_cost(const st_quantile_request *request, size_t size, size_t lanes, size_t vector_bytes) {
    const size_t cols = (size_t)request->cols, levels = (size_t)(32 - __builtin_clz((unsigned)(cols - 1) / ST_NETWORK_BLOCK | 1));
    const size_t sorting = cols * (8 + levels * levels) / (cols > MAX_CACHED_COLS ? 4 : 5);
    const size_t setup = request->rows < (int64_t)lanes ? 4 * cols : 0;
    const size_t transposing = request->row_stride == 1 ? 0 : cols * st_min(lanes, (size_t)request->rows) / 10;
    const int lacks_minimum = size == 8 && request->dtype != ST_F64 && vector_bytes < ST_MAX_VECTOR_BYTES;
    return (lacks_minimum ? sorting * 3 / 2 : sorting) + setup + transposing;
}

/* The cost of one row by sampling, or by multiselect for many quantiles. A single quantile can reuse the previous row's range. */
static size_t row_cost(const st_quantile_request *request, size_t size) {
    const size_t cols = (size_t)request->cols, count = (size_t)request->count;
    const size_t per_quantile = st_min(count == 1 ? 220 : 330, 70 + 2 * cols) + cols * (size == 8 ? 12 : 7) / 20;
    const size_t copying = request->col_stride == 1 ? 0 : cols * size / 12;
    return copying + (count <= ST_SAMPLER_MAX_QUANTILES ? count * per_quantile : 500 + 4 * cols + 60 * count);
}

/* Vectors of more than 32 bytes speed up a network no more than they speed up sampling. */
static int prefers_network(const st_quantile_request *request, size_t size, size_t vector_bytes) {
    if (!HAS_NETWORKS || request->cols > ST_NETWORK_MAX_COLS) return 0;
    const int64_t points = request->count * (request->nan == ST_QUANTILE_NAN_OMITTED ? request->cols : 1);
    const size_t lanes = st_min(vector_bytes, 32) >> st_size_class(size);
    return points <= MAX_NETWORK_POINTS &&
           network_cost(request, size, lanes, vector_bytes) < st_min(lanes, (size_t)request->rows) * row_cost(request, size);
}

/* Whether nearly all elements of a row are the same, such as NaN or 0, judging by pseudorandom pairs from all over the matrix. */
static int has_dominant_value(const struct job *job) {
    enum { PAIRS = 32, MAX_DIFFERENT = 6 };
    const size_t rows = (size_t)job->request->rows, cols = (size_t)job->request->cols;
    uint64_t random = 0;
    int different = 0;
    for (uint32_t i = 0; i < PAIRS && different <= MAX_DIFFERENT; i++) {
        const char *row = input_row(job, st_sample_offset(&random, rows));
        const size_t first = st_sample_offset(&random, cols), second = st_sample_offset(&random, cols);
        different += memcmp(row + first * job->size, row + second * job->size, job->size) != 0;
    }
    return different <= MAX_DIFFERENT;
}

/* A network gains nothing from a dominant value. Sampling only counts it, for each quantile, and multiselect removes it in one step. */
static int gains_from_dominant_value(const struct job *job) {
    enum { MIN_ROWS = 8, MIN_COLS = 513, MIN_COLS_PER_QUANTILE = 64 };
    const st_quantile_request *request = job->request;
    if (request->count < 2 || request->rows < MIN_ROWS || request->col_stride != 1 || job->size < 4) return 0;
    if (request->cols < MIN_COLS || request->cols > ST_SAMPLER_SHORT_ROW) return 0;
    return request->count <= request->cols / MIN_COLS_PER_QUANTILE && has_dominant_value(job);
}

static algorithm choose_algorithm(const struct job *job, st_isa isa) {
    const int64_t count = job->request->count;
    if (gains_from_dominant_value(job)) return count <= (job->size == 8 ? 2 : 3) ? SAMPLING : MULTISELECT;
    if (prefers_network(job->request, job->size, st_quantile_kernels_for(isa)->vector_bytes)) return NETWORK;
    return count <= ST_SAMPLER_MAX_QUANTILES ? SAMPLING : MULTISELECT;
}

static size_t plan_network(struct job *job, st_isa isa, const double *q) {
    const st_quantile_request *request = job->request;
    const size_t cols = (size_t)request->cols;
    job->network = (st_network_spec){.isa = isa,
                                     .dtype = request->dtype,
                                     .method = request->method,
                                     .cols = cols,
                                     .min_count = request->nan == ST_QUANTILE_NAN_OMITTED ? 1 : cols,
                                     .q = q,
                                     .count = (size_t)request->count,
                                     .max_rows = (size_t)request->rows};
    job->item_rows = (ITEM_ELEMENTS / cols / 256 + 1) * 256;
    return st_network_bytes(&job->network);
}

static size_t plan_sampler(struct job *job, st_isa isa, const double *q, const st_backend_services *services) {
    const st_quantile_request *request = job->request;
    const size_t rows = (size_t)request->rows, cols = (size_t)request->cols;
    const int is_interleaved = request->row_stride == 1 && request->col_stride != 1 && rows > 1;
    const size_t band = is_interleaved && cols > ST_SAMPLER_SHORT_ROW ? st_min(rows, ST_SAMPLER_MAX_BAND) : 0;
    const int has_few_bands = rows * job->size < BAND_BYTES * (size_t)services->threads;
    job->item_rows = ITEM_ELEMENTS / cols + 1;
    if (is_interleaved) job->item_rows = st_min(rows, (has_few_bands && services->threads > 1 ? BAND_BYTES / 2 : BAND_BYTES) / job->size);
    if (band != 0) job->item_rows = band;
    const int shares_rows = rows < 2 * (size_t)services->threads * job->item_rows && (band != 0 || cols >= 2 * MIN_SHARED);
    job->sampler = (st_sampler_spec){.isa = isa,
                                     .dtype = request->dtype,
                                     .method = request->method,
                                     .omits_nan = request->nan == ST_QUANTILE_NAN_OMITTED,
                                     .max_cols = cols,
                                     .q = q,
                                     .count = (size_t)request->count,
                                     .pool = shares_rows ? services->pool : NULL,
                                     .workers = shares_rows ? services->threads : 1,
                                     .max_band = band};
    if (is_interleaved && band == 0) {
        job->band_rows = job->item_rows;
        job->band_stride = (((cols * job->size + 63) / 64 | 1) * 64) / job->size; /* an odd number of cache lines */
        job->band_bytes = job->band_rows * job->band_stride * job->size;
    }
    return st_sampler_bytes(&job->sampler);
}

st_status st_cpu_run_quantiles(st_isa isa, const st_quantile_request *request, const void *input, const double *q, void *values,
                               const st_backend_services *services, int *is_done) {
    struct job job = {.request = request,
                      .input = input,
                      .values = values,
                      .size = (size_t)st_dtype_size(request->dtype),
                      .result_size = (size_t)st_dtype_size(st_quantile_dtype(request->dtype, request->method))};
    *is_done = 0;
    const algorithm chosen = choose_algorithm(&job, isa);
    if (chosen == MULTISELECT) return ST_OK;
    job.uses_network = chosen == NETWORK;
    size_t bytes = job.uses_network ? plan_network(&job, isa, q) : plan_sampler(&job, isa, q, services);
    const size_t items = ((size_t)request->rows - 1) / job.item_rows + 1;
    const int is_serial = items == 1 || job.sampler.workers > 1 || request->rows <= MIN_SHARED / request->cols;
    const size_t workers = is_serial ? 1 : st_min(items, (size_t)services->threads);
    if (!st_add_size(bytes, sizeof(worker_header) + job.band_bytes, &job.worker_bytes) ||
        !st_multiply_size(job.worker_bytes, workers, &bytes) || !st_add_size(bytes, 64, &bytes))
        return st_fail(ST_E_MEMORY, "cols is %lld; the scratch memory does not fit in the address space", (long long)request->cols);
    ST_INVARIANT(job.worker_bytes % 64 == 0); /* every worker's memory is aligned */
    char *memory = st_allocate(services->host, bytes);
    if (memory == NULL) return st_fail(ST_E_MEMORY, "no memory for %zu bytes of scratch; use fewer threads", bytes);
    job.scratch = memory + (64 - (uintptr_t)memory % 64) % 64;
    for (size_t i = 0; i < workers; i++) *(worker_header *)(void *)(job.scratch + i * job.worker_bytes) = (worker_header){.network = NULL};
    int is_complete = 1;
    if (items == 1)
        run_item(&job, 0, 0);
    else
        is_complete = st_pool_run_stoppable(is_serial ? NULL : services->pool, (int32_t)workers, (int64_t)items, run_item, &job);
    st_release(services->host, memory, bytes);
    if (!is_complete || (atomic_load(&job.gave_up) && st_is_stopped())) return st_stopped();
    *is_done = !atomic_load(&job.gave_up) && !(request->nan == ST_QUANTILE_NAN_REFUSED && atomic_load(&job.has_nan));
    return ST_OK;
}
