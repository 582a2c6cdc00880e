/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * quantiles.c - quantiles of each row, by the methods of statistic_methods.h. Some methods can only find the values at given ranks. For
 * them, all quantiles are computed here from one list of ranks per row. NaNs rank last, so ignoring them only changes which ranks a row
 * needs.
 */
#include <math.h>
#include <string.h>

#include "base/checked.h"
#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/output_strides.h"
#include "base/struct_size.h"
#include "engine/cpu_context.h"
#include "engine/quantiles.h"
#include "engine/statistic_job.h"
#include "rank/element_number.h"
#include "rank/formula_steps.h"
#include "rank/quantile_points.h"
#include "rank/request.h"
#include "spiraltorch/band.h"
#include "spiraltorch/order_statistics.h"
#include "spiraltorch/quantile.h"

/* Rows are processed in blocks that have at most this many ranks in total, which bounds the scratch memory. */
enum { MOST_RANKS = 1 << 19 };

/*
 * NaNs sort last, so a row has one exactly if the value at its last rank is NaN. If at least this many ranks are selected anyway, adding
 * the last rank is faster than a separate pass that counts the NaNs.
 */
enum { MIN_RANKS_TO_ADD_LAST = 6 };

/* The maximum number of quantiles per row. */
static const int64_t MAX_QUANTILES = MOST_RANKS * (int64_t)1024;

struct quantiles {
    st_context *context;
    const st_statistic_job *job;
    const st_quantile_request *request;
    char *to; /* results of the first row */
    st_quantile_points points;
    int64_t *numbers; /* for each row of the block, the count of its elements that are not NaN */
    int64_t *ranks;   /* for each row of the block, the ranks to select: up to two per quantile, plus the row's last rank */
    char *values;     /* the elements at these ranks */
};

/* Consecutive rows of the input, from row `first`, that are processed together. */
struct block {
    const char *input;
    int64_t first, rows, cols;
};

static char *results_of(const struct quantiles *all, int64_t row) {
    return all->to + row * all->request->value_row_stride * st_dtype_size(all->points.result);
}

/* Counts the elements of each row that are not NaN into all->numbers, and stores the smallest count in *least. */
static st_status count_numbers(struct quantiles *all, const struct block *block, int64_t *least) {
    const st_quantile_request *request = all->request;
    *least = block->cols;

    /* Integers have no NaN. If NaN is an error, the selection itself reports it. */
    if (!st_is_float(request->dtype) || request->nan == ST_QUANTILE_NAN_REFUSED) {
        for (int64_t row = 0; row < block->rows; row++) all->numbers[row] = block->cols;
        return ST_OK;
    }

    /* Every value except NaN is in [-infinity, infinity], so count the elements in that range. */
    uint64_t lower, upper;
    st_element_store(request->dtype, &lower, -INFINITY);
    st_element_store(request->dtype, &upper, INFINITY);
    st_band_request band;
    st_band_request_init(&band, request->dtype, block->rows, block->cols, &lower, &upper);
    band.threads = request->threads;
    band.row_stride = request->row_stride;
    band.col_stride = request->col_stride;

    const st_band_buffers buffers = {.struct_size = sizeof buffers, .input = block->input, .counts = all->numbers};
    const st_status status = st_band_compact(all->context, &band, &buffers);
    for (int64_t row = 0; row < block->rows && status == ST_OK; row++)
        if (all->numbers[row] < *least) *least = all->numbers[row];
    return status;
}

/*
 * Selects the elements at `count` ascending ranks of each row of a block, from all->ranks into all->values. A ranks_stride of 0 means that
 * all rows share one list of ranks.
 */
static st_status find_values(struct quantiles *all, const struct block *block, int64_t count, int64_t ranks_stride) {
    const st_quantile_request *request = all->request;
    st_order_statistics_request wanted;
    st_order_statistics_request_init(&wanted, block->rows, block->cols, count);
    wanted.dtype = request->dtype;
    wanted.nan_rule = request->nan == ST_QUANTILE_NAN_REFUSED ? ST_NAN_ERROR : ST_NAN_GREATEST;
    wanted.threads = request->threads;
    wanted.row_stride = request->row_stride;
    wanted.col_stride = request->col_stride;
    wanted.ranks_stride = ranks_stride;
    wanted.device = request->device;

    st_statistic_job job = st_order_statistics_job(&wanted, block->input, all->ranks, all->values);
    /* Allow only the methods that select by rank. If another method applied, it would have computed the quantiles directly. */
    job.declined = ~(1U << ST_METHOD_WINDOW | 1U << ST_METHOD_BUCKETS);
    const st_status status = st_statistic_run(all->context, &job);
    return status == ST_E_NAN ? st_statistic_refuse_nan(all->job, block->first) : status;
}

/*
 * Selects with one list of ranks for all rows, which is possible if no NaN has to be omitted. Stores the list's length in *width. If the
 * NaNs have not been counted, also selects each row's last rank, and sets all->numbers to less than the row's length if that is NaN.
 */
static st_status find_shared_ranks(struct quantiles *all, const struct block *block, int is_counted, int64_t *width) {
    const st_dtype dtype = all->request->dtype;
    const int64_t last = block->cols - 1;

    st_quantile_points_set(&all->points, block->cols);
    *width = st_quantile_points_ranks(&all->points, all->ranks);
    if (!is_counted && all->ranks[*width - 1] < last) all->ranks[(*width)++] = last;
    const st_status status = find_values(all, block, *width, 0);

    for (int64_t row = 0; row < block->rows && status == ST_OK && !is_counted; row++) {
        const char *greatest = all->values + ((row + 1) * *width - 1) * st_dtype_size(dtype);
        all->numbers[row] = isnan(st_element_load(dtype, greatest)) ? last : block->cols;
    }
    return status;
}

/* Selects with a separate list of ranks for each row, because omitting NaNs leaves rows of different lengths. */
static st_status find_per_row_ranks(struct quantiles *all, const struct block *block, int64_t width) {
    for (int64_t row = 0; row < block->rows; row++) {
        int64_t *ranks = all->ranks + row * width;
        st_quantile_points_set(&all->points, all->numbers[row] > 0 ? all->numbers[row] : 1);
        /* Pad the list to `width` by repeating its last rank. */
        for (int64_t i = st_quantile_points_ranks(&all->points, ranks); i < width; i++) ranks[i] = ranks[i - 1];
    }
    return find_values(all, block, width, width);
}

static st_status find_block(struct quantiles *all, const struct block *block) {
    const st_quantile_request *request = all->request;
    const int omits = request->nan == ST_QUANTILE_NAN_OMITTED;
    int64_t least = block->cols;
    int64_t width = 2 * request->count; /* a quantile is interpolated between two ranks */

    const int is_counted = !st_is_float(request->dtype) || request->nan != ST_QUANTILE_NAN_PROPAGATES || width < MIN_RANKS_TO_ADD_LAST;
    st_status status = is_counted ? count_numbers(all, block, &least) : ST_OK;
    if (status != ST_OK) return status;

    const int shares_ranks = least == block->cols || !omits;
    status = shares_ranks ? find_shared_ranks(all, block, is_counted, &width) : find_per_row_ranks(all, block, width);

    for (int64_t row = 0; row < block->rows && status == ST_OK; row++) {
        /* The quantiles are NaN (n is 0) if a NaN propagates, or if the row has only NaNs. */
        const int64_t n = omits || all->numbers[row] == block->cols ? all->numbers[row] : 0;
        if (n == 0) {
            st_quantile_points_clear(&all->points, results_of(all, block->first + row), request->value_stride);
            continue;
        }

        st_quantile_points_set(&all->points, n);
        st_quantile_points_write(&all->points, all->ranks + (shares_ranks ? 0 : row * width),
                                 all->values + row * width * st_dtype_size(request->dtype), results_of(all, block->first + row),
                                 request->value_stride);
    }
    return status;
}

/* ---- the call ------------------------------------------------------------------------------------------------------------ */

void st_quantile_request_init(st_quantile_request *request, int64_t rows, int64_t cols, int64_t count) {
    if (request == NULL) return;
    *request = (st_quantile_request){.struct_size = sizeof *request,
                                     .dtype = ST_F32,
                                     .rows = rows,
                                     .cols = cols,
                                     .row_stride = cols,
                                     .col_stride = 1,
                                     .count = count,
                                     .value_row_stride = count,
                                     .value_stride = 1};
}

/* Validates the fields that quantiles share with order statistics (shape, strides, dtype and threads), by reusing their check. */
static st_status check_shape(const st_context *context, const st_quantile_request *request) {
    st_order_statistics_request as_ranks, checked;
    st_order_statistics_request_init(&as_ranks, request->rows, request->cols, 0);
    as_ranks.dtype = request->dtype;
    as_ranks.threads = request->threads;
    as_ranks.row_stride = request->row_stride;
    as_ranks.col_stride = request->col_stride;
    return st_order_statistics_check(&as_ranks, NULL, NULL, NULL, context->resources.threads, &checked);
}

static st_status check(const st_context *context, const st_quantile_request *request, const st_quantile_formula *formula, const void *input,
                       const double *q, const void *values) {
    int64_t down, across, bytes;
    if (ST_CHECK_INITIALIZED(st_quantile_request, request, "request") != ST_OK) return ST_E_ARGUMENT;
    const st_status status = check_shape(context, request);
    if (status != ST_OK) return status;

    if (st_quantile_method_name(request->method) == NULL)
        return st_fail(ST_E_ARGUMENT, "method is %d; use one of ST_QUANTILE_*", request->method);
    if (request->nan < ST_QUANTILE_NAN_PROPAGATES || request->nan > ST_QUANTILE_NAN_REFUSED)
        return st_fail(ST_E_ARGUMENT, "nan is %d; use one of ST_QUANTILE_NAN_*", request->nan);
    if (request->count < 0) return st_fail(ST_E_ARGUMENT, "count is %lld; it must be at least 0", (long long)request->count);
    if (request->value_row_stride < 0 || request->value_stride < 0)
        return st_fail(ST_E_ARGUMENT, "value_row_stride or value_stride is negative");

    if (request->rows == 0 || request->count == 0) return ST_OK;
    if (request->cols == 0) return st_fail(ST_E_ARGUMENT, "cols is 0; a row without elements has no quantiles");
    if (ST_CHECK_OUTPUT_STRIDES("st_quantile_request_init",
                                {"value_row_stride", request->value_row_stride, request->rows, request->row_stride == 0},
                                {"value_stride", request->value_stride, request->count, 0}) != ST_OK)
        return ST_E_ARGUMENT;

    /* The size of the output in bytes must not overflow. */
    const int64_t size = st_dtype_size(st_formula_dtype(formula, request->dtype, request->method));
    if (!st_multiply_i64(request->rows - 1, request->value_row_stride, &down) ||
        !st_multiply_i64(request->count - 1, request->value_stride, &across) || !st_add_i64(down, across, &down) ||
        !st_add_i64(down, 1, &down) || !st_multiply_i64(down, size, &bytes) || request->count > MAX_QUANTILES)
        return st_fail(ST_E_ARGUMENT, "count is %lld; so many quantiles of %lld rows are too large", (long long)request->count,
                       (long long)request->rows);

    if (input == NULL || q == NULL || values == NULL)
        return st_fail(ST_E_ARGUMENT, "%s is NULL", input == NULL ? "input" : q == NULL ? "q" : "values");
    if ((uintptr_t)values % (uintptr_t)size != 0)
        return st_fail(ST_E_ARGUMENT, "values is not aligned to its %lld-byte element", (long long)size);
    for (int64_t i = 0; i < request->count; i++)
        if (!(q[i] >= 0 && q[i] <= 1)) return st_fail(ST_E_ARGUMENT, "q[%lld] is %g; it must be in 0 to 1", (long long)i, q[i]);
    return ST_OK;
}

st_status st_quantiles_check(const st_context *context, const st_quantile_request *request, const void *input, const double *q,
                             const void *values) {
    return check(context, request, NULL, input, q, values);
}

st_status st_group_quantiles_check(const st_context *context, const st_quantile_request *request, const void *input, const double *q,
                                   const void *values) {
    st_quantile_request groups = *request;
    groups.row_stride = 1; /* groups never repeat one input */
    return check(context, &groups, NULL, input, q, values);
}

/* Computes the quantiles of all rows, in blocks of at most `most` rows. */
static st_status find_rows(struct quantiles *all, const char *input, int64_t most) {
    const st_quantile_request *request = all->request;
    st_status status = ST_OK;
    for (int64_t row = 0; row < request->rows && status == ST_OK; row += most) {
        const struct block block = {.input = input + row * request->row_stride * st_dtype_size(request->dtype),
                                    .first = row,
                                    .rows = request->rows - row < most ? request->rows - row : most,
                                    .cols = request->cols};
        status = find_block(all, &block);
    }
    return status;
}

st_status st_quantiles_from_ranks(st_context *context, const st_statistic_job *job) {
    const st_quantile_request *request = &job->request;
    const int64_t count = request->count;
    const int64_t width = 2 * count + 1; /* ranks per row: two per quantile, plus the last rank */
    const int64_t fit = MOST_RANKS / width > 1 ? MOST_RANKS / width : 1;
    const int64_t most = fit < request->rows ? fit : request->rows; /* rows per block */

    /* One allocation holds all scratch arrays. Those with 8-byte entries come first, which keeps them aligned, and then the values. */
    enum {
        ENTRY_BYTES = 8,
        ENTRIES_PER_QUANTILE = 6 /* one each in `sorted`, `order` and the sort's scratch, and three for its st_quantile_point */
    };
    const size_t entries = (size_t)(count * ENTRIES_PER_QUANTILE + most + most * width);
    const size_t bytes = entries * ENTRY_BYTES + (size_t)(most * width * st_dtype_size(request->dtype));
    char *memory = st_allocate(&context->resources.host, bytes);
    if (memory == NULL) return st_fail(ST_E_MEMORY, "no memory for the ranks of the quantiles");

    double *sorted = (double *)memory;
    struct quantiles all = {.context = context,

                            .request = request,
                            .job = job,
                            .to = job->values,
                            .points = {.dtype = request->dtype,
                                       .result = st_formula_dtype(job->formula, request->dtype, request->method),
                                       .formula = job->formula,
                                       .method = request->method,
                                       .count = count,
                                       .q = sorted}};
    int64_t *order = (int64_t *)(sorted + count);
    int64_t *scratch = order + count;
    all.points.order = order;
    all.points.points = (st_quantile_point *)(scratch + count);
    all.numbers = (int64_t *)(all.points.points + count);
    all.ranks = all.numbers + most;
    all.values = (char *)(all.ranks + most * width);

    st_quantile_points_sort(job->q, count, sorted, order, scratch);

    const st_status status = find_rows(&all, job->input, most);
    st_release(&context->resources.host, memory, bytes);
    return status;
}

static st_status run(st_context *context, const st_quantile_request *request, const st_quantile_formula *formula, const void *input,
                     const double *q, void *values) {
    context = st_context_or_default(context);
    st_status checked = check(context, request, formula, input, q, values);
    if (checked != ST_OK || request->rows == 0 || request->count == 0) return checked;
    checked = st_input_check(input, request->dtype, request->rows, request->cols, request->row_stride, request->col_stride);
    if (checked != ST_OK) return checked;

    st_statistic_job job = {.request = *request, .input = input, .values = values, .q = q, .formula = formula};
    /* A formula is a callback of the caller's, which only the CPU can run. */
    if (formula != NULL) {
        const char *device = request->device;
        if (device != NULL && strcmp(device, "auto") != 0 && strcmp(device, "cpu") != 0)
            return st_fail(ST_E_ARGUMENT, "device is %s, but a formula runs on the CPU; use \"cpu\"", device);
        job.request.device = "cpu";
    }

    if (request->threads == 0 || request->threads > context->resources.threads) job.request.threads = context->resources.threads;
    return st_statistic_run(context, &job);
}

st_status st_quantiles(st_context *context, const st_quantile_request *request, const void *input, const double *q, void *values) {
    ST_PLAIN_FLOATS;
    return run(context, request, NULL, input, q, values);
}

st_status st_quantiles_by_formula(st_context *context, const st_quantile_request *request, const st_quantile_formula *formula,
                                  const void *input, const double *q, void *values) {
    ST_PLAIN_FLOATS;
    if (formula == NULL) return st_fail(ST_E_ARGUMENT, "formula is NULL; for the methods' own formulas, use st_quantiles");
    if (ST_CHECK_SIZE(st_quantile_formula, formula, "formula") != ST_OK) return ST_E_ARGUMENT;
    if (formula->combine == NULL) return st_fail(ST_E_ARGUMENT, "formula.combine is NULL");
    if (!st_is_float(formula->result))
        return st_fail(ST_E_ARGUMENT, "formula.result is %d; use a float type, ST_F32 (1) to ST_BF16 (4)", formula->result);

    return run(context, request, formula, input, q, values);
}

st_status st_quantile(st_context *context, st_dtype dtype, const void *input, int64_t rows, int64_t cols, double q, void *values) {
    ST_PLAIN_FLOATS;
    st_quantile_request request;
    st_quantile_request_init(&request, rows, cols, 1);
    request.dtype = dtype;
    return st_quantiles(context, &request, input, &q, values);
}
