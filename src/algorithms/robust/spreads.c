/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * spreads.c - the median absolute deviation and the interquartile range of a batch of rows.
 *
 * The MAD takes two selections: the medians of the rows, and those of a copy that holds each element's distance from its row's median.
 * Floats are rounded to their own type after each step, as in SciPy, except that bfloat16 is computed as float32. Long rows of 8- and
 * 16-bit integers are counted instead, because their distances would take up to four times their memory.
 *
 * A double cannot hold every 64-bit integer, but a spread does not depend on the origin. So these are measured from an integer at the
 * median, or at the lower quantile, and only the differences are rounded.
 */
#include <math.h>

#include "base/fast_paths.h"
#include "base/min_max.h"
#include "rank/quantile_math.h"
#include "robust/batch_selection.h"
#include "robust/robust_job.h"
#include "robust/value_counts.h"

static double rounded_to(st_dtype dtype, double value) {
    uint64_t element;
    st_element_store(dtype, &element, value);
    return st_element_load(dtype, &element);
}

/* ---- Medians ---- */

/* Writes the middle two elements of each row. */
static st_status find_middle_two(const st_row_batch *batch, st_dtype dtype, void *pairs) {
    const st_row_set *set = &batch->set;
    if (set->offsets == NULL && !st_is_float(dtype)) {
        const int64_t ranks[] = {((int64_t)set->cols - 1) / 2, (int64_t)set->cols / 2};
        return st_batch_find_shared_ranks(batch, set->cols, ranks, 2, pairs);
    }
    /* With groups or NaN, each row has a count of its own. These quantiles select the middle two for any count up to the longest. */
    const double step = 0.25 / (double)st_max(set->offsets != NULL ? st_row_start(set, set->rows) : set->cols, 1);
    const st_batch_quantiles middle = {dtype, ST_QUANTILE_NEAREST, st_robust_job_of(batch)->omits_nan, 2, {0.5 - step, 0.5 + step}, 0};
    return st_batch_find_quantiles(batch, &middle, pairs);
}

/* The mean of two doubles, even if their sum overflows. */
static double mean_of_two(const double *pair) {
    double mean = (pair[0] + pair[1]) / 2;
    if (isinf(mean)) st_quantile_between_unchecked(ST_F64, &pair[0], &pair[1], 0.5, ST_F64, &mean);
    return mean;
}

/*
 * Finds the medians of rows of `dtype`. With by_pairs, the middle two are rounded to `precision` and averaged. Otherwise one quantile
 * serves, which is faster, and rounds alike if its midpoint is exact in a double. `medians` has room for two doubles per row.
 */
static st_status find_medians(const st_row_batch *batch, st_dtype dtype, int by_pairs, st_dtype precision, double *medians) {
    const size_t rows = batch->set.rows, count = by_pairs ? 2 * rows : rows;
    const st_batch_quantiles median = {dtype, ST_QUANTILE_LINEAR, st_robust_job_of(batch)->omits_nan, 1, {0.5}, 0};
    void *found = st_row_scratch(batch, ST_SLOT_SELECTED, count, sizeof(double));
    if (found == NULL) return ST_E_MEMORY;
    const st_status status = by_pairs ? find_middle_two(batch, dtype, found) : st_batch_find_quantiles(batch, &median, found);
    if (status != ST_OK) return status;
    const double *values = st_robust_job_of(batch)->kernels->load(st_is_float(dtype) ? dtype : ST_F64, found, 1, count, 0, medians);
    for (size_t row = 0; row < rows; row++) {
        if (!by_pairs)
            medians[row] = values[row];
        else if (precision == ST_F64)
            medians[row] = mean_of_two(values + 2 * row);
        else
            medians[row] = rounded_to(precision, (rounded_to(precision, values[2 * row]) + rounded_to(precision, values[2 * row + 1])) / 2);
    }
    return ST_OK;
}

/* The medians of 64-bit integers, measured from each row's origin. */
static st_status find_integer_medians(const st_row_batch *batch, double *medians, uint64_t *origins) {
    const int is_signed = batch->job->dtype == ST_I64, rounds = st_robust_job_of(batch)->request->rounds_integers;
    uint64_t *pairs = st_row_scratch(batch, ST_SLOT_SELECTED, batch->set.rows, 2 * sizeof *pairs);
    if (pairs == NULL) return ST_E_MEMORY;
    const st_status status = find_middle_two(batch, batch->job->dtype, pairs);
    for (size_t row = 0; row < batch->set.rows && status == ST_OK; row++, pairs += 2) {
        const uint64_t origin = origins[row] = rounds ? 0 : pairs[0];
        medians[row] = (st_integer_difference(is_signed, pairs[0], origin) + st_integer_difference(is_signed, pairs[1], origin)) / 2;
    }
    return status;
}

/* ---- MAD ---- */

typedef struct deviations {
    const st_row_batch *batch;
    double *centers;
    uint64_t *origins; /* NULL unless the elements are 64-bit integers */
    st_dtype dtype;    /* of the distances */
    size_t size;
    char *distances;
} deviations;

static void write_distances(const void *argument, const st_row_chunk *chunk) {
    const deviations *job = argument;
    double buffer[ST_ROW_CHUNK];
    const double *x = st_robust_load(job->batch, chunk, job->origins != NULL ? job->origins[chunk->row] : 0, buffer);
    char *to = job->distances + (st_row_start(&job->batch->set, chunk->row) + chunk->first) * job->size;
    st_robust_job_of(job->batch)->kernels->distances(x, chunk->count, &job->centers[chunk->row], 1, job->dtype, to);
}

static void write_columns_of_distances(const deviations *job, size_t col_stride) {
    const st_row_batch *batch = job->batch;
    const st_robust_kernels *kernels = st_robust_job_of(batch)->kernels;
    double buffer[ST_ROW_CHUNK];
    for (size_t first = 0; first < batch->set.rows; first += ST_ROW_CHUNK) {
        const size_t count = st_min(batch->set.rows - first, ST_ROW_CHUNK);
        for (size_t col = 0; col < batch->set.cols; col++) {
            const double *x = kernels->load(batch->job->dtype, st_row_element(batch, first, col), batch->set.row_stride, count, 0, buffer);
            kernels->distances(x, count, job->centers + first, 0, job->dtype, job->distances + (col * col_stride + first) * job->size);
        }
    }
}

/* Makes *copy the batch of the distances. */
static st_status find_distances(deviations *job, st_row_batch *copy) {
    enum { PADDING = 16 }; /* elements between columns, so that they use different cache sets */
    const st_row_batch *batch = job->batch;
    const st_row_set *set = &batch->set;
    const int by_columns = st_mad_reads_columns(batch->job->dtype, set);
    job->dtype = batch->size <= 2 || batch->job->dtype == ST_F32 ? ST_F32 : ST_F64;
    job->size = (size_t)st_dtype_size(job->dtype);
    job->distances = st_row_scratch(batch, ST_SLOT_COPY, st_row_start(set, set->rows) + (by_columns ? PADDING * set->cols : 0), job->size);
    if (job->distances == NULL) return ST_E_MEMORY;
    *copy = *batch;
    copy->size = job->size;
    copy->set = (st_row_set){job->distances, set->rows, set->cols, (ptrdiff_t)set->cols, 1, set->offsets};
    if (!by_columns) return st_row_pass(batch, write_distances, job);
    ST_NOTE_PATH("robust/mad_columns");
    copy->set.row_stride = 1;
    copy->set.col_stride = (ptrdiff_t)(set->rows + PADDING);
    write_columns_of_distances(job, set->rows + PADDING);
    return ST_OK;
}

static st_status mad_by_counting(const st_row_batch *batch) {
    ST_NOTE_PATH("robust/counted_mad");
    for (size_t row = 0; row < batch->set.rows; row++) {
        const st_counted_row counted = {.dtype = batch->job->dtype,
                                        .elements = st_row_element(batch, row, 0),
                                        .stride = batch->set.col_stride,
                                        .length = batch->set.cols,
                                        .pool = batch->job->resources->pool,
                                        .threads = batch->threads};
        st_value_counts counts;
        uint64_t *words = st_row_scratch(batch, ST_SLOT_COPY, st_value_counts_words(&counted), sizeof *words);
        const st_status status = words != NULL ? st_count_values(&counted, words, &counts) : ST_E_MEMORY;
        if (status != ST_OK) return status;
        const st_row_batch one = st_row_of(batch, row);
        st_robust_store(&one, &(double){st_counts_mad(&counts)});
    }
    return ST_OK;
}

st_status st_batch_mad(const st_row_batch *batch) {
    const st_row_set *set = &batch->set;
    const st_dtype dtype = batch->job->dtype, precision = dtype == ST_BF16 ? ST_F32 : st_robust_job_of(batch)->result;
    enum { MIN_COUNTED_BYTES = 512 }; /* bytes have few counts to clear and to search */
    const size_t min_counted = batch->size == 1 && set->col_stride == 1 ? MIN_COUNTED_BYTES : ST_LONG_ROW;
    if (st_is_countable(dtype) && set->cols >= min_counted && batch->job->device == NULL) return mad_by_counting(batch);
    deviations job = {.batch = batch, .centers = st_row_scratch(batch, ST_SLOT_SUMS, set->rows, 4 * sizeof(double))};
    if (job.centers == NULL) return ST_E_MEMORY;
    double *mads = job.centers + 2 * set->rows;
    if (st_is_wide_integer(dtype)) job.origins = (uint64_t *)(void *)(job.centers + set->rows);

    st_status status = job.origins != NULL ? find_integer_medians(batch, job.centers, job.origins)
                                           : find_medians(batch, dtype, batch->size == 8 || dtype == ST_BF16, precision, job.centers);
    st_row_batch copy;
    if (status == ST_OK) status = find_distances(&job, &copy);
    if (status == ST_OK) status = find_medians(&copy, job.dtype, batch->size == 8 || dtype == ST_F16, precision, mads);
    if (status != ST_OK) return status;
    for (size_t row = 0; row < set->rows; row++)
        if (!isfinite(job.centers[row])) mads[row] = (double)NAN;
    st_robust_store(batch, mads);
    return ST_OK;
}

/* ---- IQR ---- */

/* An integer near a quantile of 64-bit integers. A double may have rounded the quantile up, beyond their range. */
static uint64_t origin_near(int is_signed, double quantile) {
    if (is_signed) return (uint64_t)(int64_t)fmin(quantile, 0x1.fffffffffffffp62);
    return (uint64_t)fmin(quantile, 0x1.fffffffffffffp63);
}

static double between_integers(int is_signed, const uint64_t *pair, double weight, uint64_t origin) {
    const double below = st_integer_difference(is_signed, pair[0], origin), above = st_integer_difference(is_signed, pair[1], origin);
    double value;
    st_quantile_between_unchecked(ST_F64, &below, &above, weight, ST_F64, &value);
    return value;
}

/* Finds the two 64-bit integers around the quantile q of each row, and its interpolation weight. */
static st_status find_neighbors(const st_row_batch *batch, double q, uint64_t *pairs, double *weights) {
    const size_t rows = batch->set.rows;
    int64_t *counts = st_row_scratch(batch, ST_SLOT_RANKS, rows, 3 * sizeof *counts);
    if (counts == NULL) return ST_E_MEMORY;
    int64_t *ranks = counts + rows;
    for (size_t row = 0; row < rows; row++) {
        counts[row] = (int64_t)st_row_length(&batch->set, row);
        st_quantile_place_unchecked(st_robust_job_of(batch)->request->method, q, counts[row] + (counts[row] == 0), &ranks[2 * row],
                                    &ranks[2 * row + 1], &weights[row]);
    }
    return st_batch_find_ranks(batch, counts, ranks, pairs);
}

static st_status interpolated_integer_iqr(const st_row_batch *batch) {
    const st_robust_request *request = st_robust_job_of(batch)->request;
    const size_t rows = batch->set.rows;
    const int is_signed = request->dtype == ST_I64;
    uint64_t *lower = st_row_scratch(batch, ST_SLOT_SELECTED, rows, 4 * sizeof *lower);
    double *weights = st_row_scratch(batch, ST_SLOT_SUMS, rows, 3 * sizeof *weights);
    if (lower == NULL || weights == NULL) return ST_E_MEMORY;
    uint64_t *upper = lower + 2 * rows;
    st_status status = find_neighbors(batch, request->q_lower, lower, weights);
    if (status == ST_OK) status = find_neighbors(batch, request->q_upper, upper, weights + rows);
    if (status != ST_OK) return status;
    double *ranges = weights + 2 * rows, rounded;
    for (size_t row = 0; row < rows; row++, lower += 2, upper += 2) {
        ranges[row] = (double)NAN;
        if (st_row_length(&batch->set, row) == 0) continue;
        st_quantile_between_unchecked(request->dtype, &lower[0], &lower[1], weights[row], ST_F64, &rounded);
        const uint64_t origin = origin_near(is_signed, rounded);
        ranges[row] =
            between_integers(is_signed, upper, weights[rows + row], origin) - between_integers(is_signed, lower, weights[row], origin);
    }
    st_robust_store(batch, ranges);
    return ST_OK;
}

/* For short rows of the most common dtype, the conversions to double and back would take a third of the time. They change no bit. */
static void store_float_ranges(const st_row_batch *batch, const float *lower, const float *upper) {
    const st_robust_job *job = st_robust_job_of(batch);
    const ptrdiff_t rows = (ptrdiff_t)batch->set.rows, stride = job->value_row_stride;
    float *ranges = (float *)(void *)job->values + (ptrdiff_t)batch->first * stride;
    for (ptrdiff_t row = 0; row < rows; row++) ranges[row * stride] = upper[row] - lower[row];
}

st_status st_batch_iqr(const st_row_batch *batch) {
    const st_robust_job *job = st_robust_job_of(batch);
    const st_robust_request *request = job->request;
    const st_dtype selected = st_quantile_dtype(request->dtype, request->method);
    const int is_exact = st_is_wide_integer(request->dtype) && !request->rounds_integers;
    if (is_exact && selected == ST_F64) return interpolated_integer_iqr(batch);
    const size_t rows = batch->set.rows;
    const st_batch_quantiles both = {request->dtype, request->method, job->omits_nan, 2, {request->q_lower, request->q_upper}, 1};
    uint64_t *quantiles = st_row_scratch(batch, ST_SLOT_SELECTED, rows, 2 * sizeof *quantiles);
    double *buffer = st_row_scratch(batch, ST_SLOT_SUMS, rows, 3 * sizeof *buffer);
    if (quantiles == NULL || buffer == NULL) return ST_E_MEMORY;
    const st_status status = st_batch_find_quantiles(batch, &both, quantiles);
    if (status != ST_OK) return status;
    if (selected == ST_F32) {
        ST_NOTE_PATH("robust/float_iqr");
        store_float_ranges(batch, (const float *)quantiles, (const float *)quantiles + rows);
        return ST_OK;
    }
    const double *values = job->kernels->load(selected, quantiles, 1, 2 * rows, 0, buffer);
    double *ranges = buffer + 2 * rows;
    for (size_t row = 0; row < rows; row++)
        ranges[row] = is_exact ? (double)(quantiles[rows + row] - quantiles[row]) : values[rows + row] - values[row];
    for (size_t row = 0; batch->set.offsets != NULL && row < rows; row++)
        if (st_row_length(&batch->set, row) == 0) ranges[row] = (double)NAN;
    st_robust_store(batch, ranges);
    return ST_OK;
}
