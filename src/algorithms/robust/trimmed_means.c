/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * trimmed_means.c - trimmed means of a batch of rows, without moving an element.
 *
 * A selection finds the least and the greatest element that remain. One pass then adds the elements strictly between these bounds, and
 * counts those on either side. The counts tell how many copies of each bound remain. Without two elements at each end:
 *
 *     row     5 1 3 9 3 4 3 8 8 6        bounds 3 and 8
 *     sum     5 + 4 + 6                  4 elements are at most 3, so 4 - 2 copies of 3 remain
 *     mean    (15 + 2 * 3 + 1 * 8) / 6   7 elements are below 8, so 10 - 2 - 7 copies of 8 remain
 *
 * The sum carries its rounding errors along, and is exact for integers. Chunks are added in order, so threads do not change it.
 *
 * Short rows take the same steps with one row per SIMD lane, and find their bounds by comparing all pairs (robust_kernels.inc).
 */
#include <math.h>
#include <string.h>

#include "base/fast_paths.h"
#include "base/min_max.h"
#include "rank/integer_interpolation.h"
#include "robust/batch_selection.h"
#include "robust/robust_job.h"

/* A sum may overflow where the mean does not. It is then added again with this scale, as there are fewer than 2^64 terms. */
static const double small_scale = 0x1p-64;

typedef struct trimming {
    const st_row_batch *batch;
    const double *bounds;           /* two per row */
    const uint64_t *integer_bounds; /* the same for 64-bit integers; otherwise NULL */
    double scale;
    st_trimmed_sum *chunks;
} trimming;

static size_t chunk_count(const st_row_set *set, size_t row) { return (st_row_length(set, row) + ST_ROW_CHUNK - 1) / ST_ROW_CHUNK; }

static void count_nans(const void *argument, const st_row_chunk *chunk) {
    const trimming *job = argument;
    double buffer[ST_ROW_CHUNK];
    const double *x = st_robust_load(job->batch, chunk, 0, buffer);
    job->chunks[chunk->number].nans = (int64_t)st_robust_job_of(job->batch)->kernels->count_nans(x, chunk->count);
}

/* Both 32-bit halves of a 64-bit integer are exact as doubles, and so are their sums over a chunk. */
static int64_t upper_half(int is_signed, uint64_t bits) { return is_signed ? (int64_t)bits >> 32 : (int64_t)(bits >> 32); }

static void sum_integers(const void *argument, const st_row_chunk *chunk) {
    const trimming *job = argument;
    const int is_signed = job->batch->job->dtype == ST_I64;
    const uint64_t flip = is_signed ? UINT64_C(1) << 63 : 0, *bounds = job->integer_bounds + 2 * chunk->row;
    const uint64_t low = bounds[0] ^ flip, high = bounds[1] ^ flip;
    const uint64_t *x = (const uint64_t *)(const void *)st_row_element(job->batch, chunk->row, chunk->first);
    const ptrdiff_t stride = job->batch->set.col_stride;
    int64_t upper = 0, lower = 0, at_most_low = 0, below_high = 0;
    for (ptrdiff_t i = 0; i < (ptrdiff_t)chunk->count; i++) {
        const uint64_t bits = x[i * stride], key = bits ^ flip, term = bits & -(uint64_t)((key > low) & (key < high));
        upper += upper_half(is_signed, term);
        lower += (uint32_t)term;
        at_most_low += key <= low;
        below_high += key < high;
    }
    st_trimmed_sum total = {(double)upper * 0x1p32, 0, at_most_low, below_high, 0};
    st_add_compensated((double)lower, &total.sum, &total.error);
    job->chunks[chunk->number] = total;
}

static void sum_doubles(const void *argument, const st_row_chunk *chunk) {
    const trimming *job = argument;
    const double *bounds = job->bounds + 2 * chunk->row;
    double buffer[ST_ROW_CHUNK];
    const double *x = st_robust_load(job->batch, chunk, 0, buffer);
    job->chunks[chunk->number] = st_robust_job_of(job->batch)->kernels->sum_between(x, chunk->count, bounds[0], bounds[1], job->scale);
}

static void add_product(double value, int64_t copies, st_trimmed_sum *total) {
    const double product = value * (double)copies;
    st_add_compensated(product, &total->sum, &total->error);
    if (copies > 2) total->error += fma(value, (double)copies, -product);
}

static void add_bound(const trimming *job, size_t index, int64_t copies, st_trimmed_sum *total) {
    if (job->integer_bounds == NULL) {
        add_product(job->bounds[index] * job->scale, copies, total);
        return;
    }
    add_product((double)upper_half(job->batch->job->dtype == ST_I64, job->integer_bounds[index]) * 0x1p32, copies, total);
    add_product((double)(uint32_t)job->integer_bounds[index], copies, total);
}

/* Returns 0 if the sum overflows. ranks are those of the row's bounds. */
static int find_mean(const trimming *job, size_t row, const int64_t *ranks, double *mean) {
    const st_row_set *set = &job->batch->set;
    const st_trimmed_sum *chunk = job->chunks + st_row_first_chunk(set, row), *const end = chunk + chunk_count(set, row);
    const double low = job->bounds[2 * row], high = job->bounds[2 * row + 1], count = (double)(ranks[1] - ranks[0] + 1);
    st_trimmed_sum total = *chunk;
    while (++chunk < end) {
        st_add_compensated(chunk->sum, &total.sum, &total.error);
        total.error += chunk->error;
        total.at_most_low += chunk->at_most_low;
        total.below_high += chunk->below_high;
        total.nans += chunk->nans;
    }
    if (total.nans > 0 && !st_robust_job_of(job->batch)->omits_nan) {
        *mean = (double)NAN;
    } else if (!isfinite(low) || !isfinite(high)) {
        *mean = low + high;
    } else if (total.at_most_low > ranks[1]) { /* the bounds are equal */
        *mean = low + 0.0;
    } else {
        add_bound(job, 2 * row, total.at_most_low - ranks[0], &total);
        add_bound(job, 2 * row + 1, ranks[1] + 1 - total.below_high, &total);
        const double quotient = (total.sum + total.error) / count, remainder = fma(-quotient, count, total.sum) + total.error;
        *mean = (quotient + remainder / count) / job->scale;
        return isfinite(quotient);
    }
    return 1;
}

static st_status find_large_mean(const trimming *all, size_t row, const int64_t *ranks, double *mean) {
    const st_row_batch one = st_row_of(all->batch, row);
    const trimming job = {&one, all->bounds + 2 * row, NULL, small_scale, all->chunks + st_row_first_chunk(&all->batch->set, row)};
    const st_status status = st_row_pass(&one, sum_doubles, &job);
    if (status == ST_OK) (void)find_mean(&job, 0, ranks, mean);
    return status;
}

/* Writes the number of elements that count in each row, and the ranks of its bounds. */
static st_status find_ranks(const trimming *job, int64_t *counts, int64_t *ranks) {
    const st_row_set *set = &job->batch->set;
    const st_robust_job *robust = st_robust_job_of(job->batch);
    const int skips_nans = robust->omits_nan && st_is_float(robust->request->dtype);
    const st_status status = skips_nans ? st_row_pass(job->batch, count_nans, job) : ST_OK;
    for (size_t row = 0; row < set->rows && status == ST_OK; row++) {
        int64_t count = (int64_t)st_row_length(set, row);
        for (size_t i = 0; skips_nans && i < chunk_count(set, row); i++) count -= job->chunks[st_row_first_chunk(set, row) + i].nans;
        counts[row] = count;
        ranks[2 * row] = (int64_t)(robust->request->proportion * (double)count);
        ranks[2 * row + 1] = count > 0 ? count - 1 - ranks[2 * row] : 0;
    }
    return status;
}

/* Gives each of up to ST_LANE_ROWS rows a SIMD lane. Returns 0 instead if a sum could overflow, or round an integer. */
static int trim_in_lanes(const st_row_batch *batch) {
    const st_robust_job *robust = st_robust_job_of(batch);
    const st_row_set *set = &batch->set;
    st_short_rows some;
    some.cols = set->cols;
    some.proportion = robust->request->proportion;
    some.limit = st_is_float(batch->job->dtype) ? 0x1p1000 : 0x1p48;
    some.omits_nan = robust->omits_nan;
    some.rows = set->rows;
    for (size_t col = 0; col < set->cols; col++) {
        double *column = some.columns[col];
        const double *x = robust->kernels->load(batch->job->dtype, st_row_element(batch, 0, col), set->row_stride, some.rows, 0, column);
        if (x != column) memcpy(column, x, some.rows * sizeof *x);
        for (size_t row = some.rows; row % 4 != 0; row++) column[row] = 0;
    }
    double means[ST_LANE_ROWS];
    if (!robust->kernels->trim_short_rows(&some, means)) return 0;
    ST_NOTE_PATH("robust/trimmed_lanes");
    st_robust_store(batch, means);
    return 1;
}

static st_status trim_by_selection(const st_row_batch *batch) {
    const size_t rows = batch->set.rows;
    const st_dtype dtype = batch->job->dtype;
    trimming job = {.batch = batch, .scale = 1};
    int64_t *counts = st_row_scratch(batch, ST_SLOT_RANKS, rows, 3 * sizeof *counts);
    uint64_t *selected = st_row_scratch(batch, ST_SLOT_SELECTED, rows, 2 * sizeof *selected);
    double *buffer = st_row_scratch(batch, ST_SLOT_COPY, rows, 3 * sizeof *buffer);
    job.chunks = st_row_scratch(batch, ST_SLOT_SUMS, st_row_first_chunk(&batch->set, rows), sizeof *job.chunks);
    if (counts == NULL || selected == NULL || buffer == NULL || job.chunks == NULL) return ST_E_MEMORY;
    int64_t *ranks = counts + rows;
    memset(selected, 0, rows * 2 * sizeof *selected); /* for rows without numbers */
    st_status status = find_ranks(&job, counts, ranks);
    if (status == ST_OK) status = st_batch_find_ranks(batch, counts, ranks, selected);
    if (status != ST_OK) return status;
    job.bounds = st_robust_job_of(batch)->kernels->load(dtype, selected, 1, 2 * rows, 0, buffer);
    if (st_is_wide_integer(dtype)) job.integer_bounds = selected;
    status = st_row_pass(batch, st_is_wide_integer(dtype) ? sum_integers : sum_doubles, &job);
    double *means = buffer + 2 * rows;
    for (size_t row = 0; row < rows && status == ST_OK; row++, ranks += 2) {
        means[row] = (double)NAN;
        if (counts[row] > 0 && !find_mean(&job, row, ranks, &means[row])) status = find_large_mean(&job, row, ranks, &means[row]);
    }
    if (status == ST_OK) st_robust_store(batch, means);
    return status;
}

st_status st_batch_trimmed_means(const st_row_batch *batch) {
    if (!st_trims_in_lanes(st_robust_job_of(batch), &batch->set) || batch->job->device != NULL) return trim_by_selection(batch);
    for (size_t first = 0; first < batch->set.rows; first += ST_LANE_ROWS) {
        st_row_batch some = *batch;
        some.first += first;
        some.set.input = st_row_element(batch, first, 0);
        some.set.rows = st_min(ST_LANE_ROWS, batch->set.rows - first);
        if (trim_in_lanes(&some)) continue;
        some.set.rows = batch->set.rows - first; /* the next rows probably have such elements too */
        return trim_by_selection(&some);
    }
    return ST_OK;
}
