/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * clip_long_rows.c - clips long rows without sorting them. A row is copied to doubles, in which rejected elements become NaN, and
 * st_quantiles finds the medians. All other passes work on chunks, whose sums are added in order for any number of threads.
 *
 * For 8- and 16-bit integers, that copy would take up to eight times the row. So the longest such rows are counted once, which gives all
 * medians and means, and the remaining passes convert each chunk again.
 */
#include <float.h>
#include <math.h>

#include "base/invariant.h"
#include "clipping/clip_job.h"
#include "robust/value_counts.h"
#include "spiraltorch/order_statistics.h"

enum { CHUNK = 1 << 13, MIN_COUNTED = 1 << 17 };

typedef enum pass { LOAD, REJECT, SQUARES, DISTANCES, MARK } pass;

typedef struct long_row {
    const st_clip_job *job;
    size_t row;
    double *elements, *distances; /* both are padded with NaN to whole stripes */
    st_clip_sum *sums;            /* one per chunk */
    uint64_t *words;              /* NULL unless the row is counted. Then `elements` has one chunk per thread */
    st_value_counts counts;
    pass pass;
    double center;       /* for SQUARES and DISTANCES */
    double lower, upper; /* of the remaining elements, or for MARK */
} long_row;

static size_t padded(size_t count) { return (count + ST_CLIP_STRIPE - 1) / ST_CLIP_STRIPE * ST_CLIP_STRIPE; }
static size_t chunks_of(const st_clip_job *job) { return ((size_t)job->request.cols - 1) / CHUNK + 1; }
static size_t copies_of(const st_clip_job *job) { return job->request.spread == ST_CLIP_MAD_STD ? 2 : 1; }

static int is_counted(const st_clip_job *job) { return st_is_countable(job->request.dtype) && job->request.cols >= MIN_COUNTED; }

static st_counted_row counted_row(const st_clip_job *job, size_t row) {
    return (st_counted_row){.dtype = job->request.dtype,
                            .elements = st_clip_input(job, row, 0),
                            .stride = (ptrdiff_t)job->request.col_stride,
                            .length = (size_t)job->request.cols,
                            .pool = job->resources->pool,
                            .threads = job->request.threads};
}

static size_t doubles_of(const st_clip_job *job) {
    return is_counted(job) ? (size_t)job->request.threads * CHUNK : copies_of(job) * padded((size_t)job->request.cols);
}

size_t st_clip_long_bytes(const st_clip_job *job) {
    if ((uint64_t)job->request.cols > SIZE_MAX / (is_counted(job) ? 2 : 32)) return SIZE_MAX;
    const st_counted_row first = counted_row(job, 0);
    const size_t words = is_counted(job) ? st_value_counts_words(&first) : 0;
    return doubles_of(job) * sizeof(double) + chunks_of(job) * sizeof(st_clip_sum) + words * sizeof(uint64_t);
}

static void run_chunk(void *argument, int64_t chunk, int32_t worker) {
    long_row *row = argument;
    const st_clip_job *job = row->job;
    const st_clip_kernels *kernels = job->kernels;
    const size_t first = (size_t)chunk * CHUNK, rest = (size_t)job->request.cols - first, count = rest < CHUNK ? rest : CHUNK;
    double *x = row->elements + (row->words != NULL ? (size_t)worker * CHUNK : first);
    if (row->pass == LOAD || row->words != NULL) {
        kernels->convert(job->request.dtype, st_clip_input(job, row->row, first), (ptrdiff_t)job->request.col_stride, count, x);
        for (size_t i = count; i < padded(count); i++) x[i] = (double)NAN;
    }
    if (row->words != NULL && row->pass == SQUARES) kernels->reject(x, padded(count), row->lower, row->upper);
    row->sums[chunk] = (st_clip_sum){0, 0}; /* run_pass adds them up after every pass */
    switch (row->pass) {
        case LOAD:
        case REJECT: row->sums[chunk] = kernels->reject(x, padded(count), row->lower, row->upper); break;
        case SQUARES: row->sums[chunk].sum = kernels->sum_squares(x, padded(count), row->center); break;
        case DISTANCES: kernels->distances(x, padded(count), row->center, row->distances + first); break;
        case MARK:
            kernels->mark(x, count, (st_clip_bounds){&row->lower, &row->upper}, 1, st_clip_output(job, row->row, first),
                          (ptrdiff_t)job->request.clipped_col_stride);
    }
}

static st_clip_sum run_pass(long_row *row, pass which) {
    const st_clip_job *job = row->job;
    st_clip_sum total = {0, 0};
    row->pass = which;
    st_pool_run(job->request.threads > 1 ? job->resources->pool : NULL, job->request.threads, (int64_t)chunks_of(job), run_chunk, row);
    for (size_t i = 0; i < chunks_of(job); i++) total = (st_clip_sum){total.sum + row->sums[i].sum, total.count + row->sums[i].count};
    return total;
}

/* Rejects the elements outside the row's bounds, and returns the sum of the others. That of a counted row is exact. */
static st_clip_sum keep_within_bounds(long_row *row, pass which) {
    if (row->words == NULL) return run_pass(row, which);
    st_clip_sum total = {0, 0};
    row->counts = st_counts_between(&row->counts, row->lower, row->upper);
    for (size_t i = 0; i < row->counts.length; i++) {
        total.sum += (row->counts.least + (double)i) * (double)row->counts.counts[i];
        total.count += (int64_t)row->counts.counts[i];
    }
    return total;
}

/* The median of the `count` numbers in x. The mean of two is taken here, because interpolation rounds differently. */
static st_status find_median(const st_clip_job *job, const double *x, int64_t count, double *median) {
    const int64_t ranks[] = {(count - 1) / 2, count / 2};
    double middle[] = {0, 0};
    st_order_statistics_request request;
    st_order_statistics_request_init(&request, 1, job->request.cols, 2);
    request.dtype = ST_F64;
    request.threads = job->request.threads;
    request.device = "cpu";
    const st_status status = st_order_statistics(st_context_of(job->resources), &request, x, ranks, middle);
    ST_INVARIANT(status != ST_OK || middle[0] <= middle[1]);
    *median = middle[0] == middle[1] ? middle[0] : (middle[0] + middle[1]) * 0.5;
    return status;
}

/* The mean of equal elements is exact. A rounding error could put all of them outside the bounds. */
static double find_mean(const long_row *row, st_clip_sum remaining) {
    if (row->words != NULL) return remaining.sum / (double)remaining.count;
    const double *x = row->elements, *const end = x + row->job->request.cols;
    while (isnan(*x)) x++;
    const double first = *x;
    while (x < end && (*x == first || isnan(*x))) x++;
    return x == end ? first : remaining.sum / (double)remaining.count;
}

static st_status find_bounds(long_row *row, st_clip_sum remaining, double *lower, double *upper) {
    const st_clip_request *request = &row->job->request;
    const double mean = find_mean(row, remaining);
    double median = 0, spread = 0;
    st_status status = st_is_stopped() ? st_stopped() : ST_OK;
    if (row->words != NULL)
        median = st_counts_median(&row->counts);
    else if (status == ST_OK && (request->center == ST_CLIP_MEDIAN || request->spread == ST_CLIP_MAD_STD))
        status = find_median(row->job, row->elements, remaining.count, &median);
    if (status != ST_OK) return status;
    if (request->spread == ST_CLIP_STD) {
        row->center = mean;
        spread = sqrt(run_pass(row, SQUARES).sum / (double)remaining.count);
    } else if (row->words != NULL) {
        spread = st_counts_mad(&row->counts) * ST_MAD_TO_STD;
    } else {
        row->center = median;
        run_pass(row, DISTANCES);
        status = find_median(row->job, row->distances, remaining.count, &spread);
        spread *= ST_MAD_TO_STD;
    }
    const double center = request->center == ST_CLIP_MEAN ? mean : median;
    *lower = center - spread * request->sigma_lower;
    *upper = center + spread * request->sigma_upper;
    return status;
}

static st_status clip_row(long_row *row, st_clip_summary *summary) {
    const st_clip_job *job = row->job;
    double lower = (double)NAN, upper = (double)NAN;
    int64_t iterations = 0;
    row->lower = -DBL_MAX;
    row->upper = DBL_MAX;
    const st_counted_row counted = counted_row(job, row->row);
    if (row->words != NULL && st_count_values(&counted, row->words, &row->counts) != ST_OK) return ST_E_STATE;
    st_clip_sum remaining = keep_within_bounds(row, LOAD);
    summary->non_finite += job->request.cols - remaining.count;
    for (int64_t before = 0; remaining.count > 0 && remaining.count != before;) {
        const st_status status = find_bounds(row, remaining, &lower, &upper);
        if (status != ST_OK) return status;
        if (lower > row->lower) row->lower = lower;
        if (upper < row->upper) row->upper = upper;
        if (++iterations == job->request.max_iterations || !(lower <= upper)) break;
        before = remaining.count;
        remaining = keep_within_bounds(row, REJECT);
        ST_INVARIANT(remaining.count <= before);
    }
    if (iterations > summary->iterations) summary->iterations = iterations;
    job->bounds.lower[row->row] = lower;
    job->bounds.upper[row->row] = upper;
    if (job->clipped == NULL) return ST_OK;
    if (!job->request.cumulative && (lower != row->lower || upper != row->upper)) { /* the last bounds may readmit elements */
        row->lower = -DBL_MAX;
        row->upper = DBL_MAX;
        if (row->words == NULL) run_pass(row, LOAD);
        row->lower = lower;
        row->upper = upper;
    }
    run_pass(row, MARK);
    return ST_OK;
}

st_status st_clip_long_rows(const st_clip_job *job, size_t first, size_t rows, char *scratch, st_clip_summary *summary) {
    double *elements = (double *)(void *)scratch;
    long_row row = {.job = job, .elements = elements, .sums = (st_clip_sum *)(void *)(elements + doubles_of(job))};
    if (is_counted(job))
        row.words = (uint64_t *)(void *)(row.sums + chunks_of(job));
    else
        row.distances = elements + padded((size_t)job->request.cols);
    st_status status = ST_OK;
    for (row.row = first; row.row < first + rows && status == ST_OK; row.row++) status = clip_row(&row, summary);
    return status;
}
