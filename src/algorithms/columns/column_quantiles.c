/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * column_quantiles.c - quantiles of a column with chunks and nulls. The first method that suits it runs:
 *
 *     method    serves                                       because
 *     filter    a few quantiles of a long column             one pass leaves only the elements near their ranks (column_filter.c)
 *     buckets   many, and what the filter's sample misses    two passes serve them all (bucket_select.h)
 *     copy      a short column, and what buckets decline     any method of st_order_statistics can then run
 *
 * A null float reads as NaN, which every method counts. A null integer reads as the least integer, so the ranks of the others move up by
 * the number of nulls. Real copies of that integer do no harm, because equal integers cannot be told apart:
 *
 *     column  7 null 3 -128 null 9     sorted  -128 -128 -128 3 7 9     rank 1 of the four numbers is rank 3 of these
 */
#include <string.h>

#include "base/fail.h"
#include "base/fast_paths.h"
#include "base/fp_env.h"
#include "base/struct_size.h"
#include "columns/column_input.h"
#include "engine/cpu_context.h"
#include "engine/quantiles.h"
#include "rank/element_bits.h"
#include "rank/element_number.h"
#include "rank/quantile_points.h"
#include "spiraltorch/columns.h"
#include "spiraltorch/order_statistics.h"

typedef struct quantile_job {
    st_wanted_ranks wanted; /* first, for its callback. Its ranks and numbers include the fillers */
    st_column column;
    size_t fillers; /* null integers */
    int omits_nan;
    st_quantile_points points;
    char *values; /* at the ranks */
} quantile_job;

/* The callback of st_wanted_ranks. Lists no rank if the quantiles are NaN. */
static void place_ranks(st_wanted_ranks *wanted) {
    quantile_job *job = (quantile_job *)wanted;
    wanted->count = 0;
    if (wanted->numbers <= job->fillers || (wanted->numbers < job->column.row.count && !job->omits_nan)) return;

    st_quantile_points_set(&job->points, (int64_t)(wanted->numbers - job->fillers));
    wanted->count = (size_t)st_quantile_points_ranks(&job->points, wanted->ranks);
    for (size_t i = 0; i < wanted->count; i++) wanted->ranks[i] += (int64_t)job->fillers;
}

/* ---- The methods ---- */

/* Gives a status of bucket_select.h its message. */
static st_status with_message(st_status status) {
    if (status == ST_E_MEMORY) return st_fail(status, "no memory to rank the column");
    return status == ST_E_STATE ? st_stopped() : status;
}

static st_status find_by_buckets(quantile_job *job) {
    enum { MIN_ROWS_PER_QUANTILE = 64 }; /* with fewer rows, a copy is used; as in statistic_methods.c */
    const st_bucket_row *row = &job->column.row;
    if ((size_t)job->points.count > row->count / MIN_ROWS_PER_QUANTILE) return ST_E_UNSUPPORTED;

    const st_status status = with_message(st_bucket_select(&job->column.call, row, 0, &job->wanted));
    if (status != ST_OK) return status;
    ST_NOTE_PATH("column/buckets");

    const st_order order = st_order_of(row->dtype, 0, ST_NAN_GREATEST);
    for (size_t i = 0; i < job->wanted.count; i++)
        st_store_bits(row->size, st_bits_of(&order, job->wanted.keys[i]), job->values + i * row->size);
    return ST_OK;
}

static st_status find_in_place(quantile_job *job) {
    const st_column *column = &job->column;
    st_status status = st_column_filter(column, job->points.q, (size_t)job->points.count, &job->wanted, job->values);
    if (status == ST_E_UNSUPPORTED) status = find_by_buckets(job);
    if (status != ST_OK) return status;
    return with_message(st_resolve_ties(&column->call, &column->row, ST_NAN_GREATEST, job->wanted.ranks, job->wanted.count, job->values));
}

static st_status find_in_copy(quantile_job *job, const char *copy) {
    const st_bucket_row *row = &job->column.row;
    const st_order order = st_order_of(row->dtype, 0, ST_NAN_GREATEST);
    const size_t nans = st_is_float(row->dtype) ? job->column.call.cpu.count(&order, copy, 1, row->count, order.nan_key, order.nan_key) : 0;
    st_place_ranks(&job->wanted, row->count - nans);

    st_order_statistics_request request;
    st_order_statistics_request_init(&request, 1, (int64_t)row->count, (int64_t)job->wanted.count);
    request.dtype = row->dtype;
    request.threads = job->column.call.threads;
    request.device = "cpu";
    return st_order_statistics(job->column.context, &request, copy, job->wanted.ranks, job->values);
}

static st_status find_by_copying(quantile_job *job) {
    const st_bucket_row *row = &job->column.row;
    char *copy = st_column_allocate(&job->column, row->count, row->size);
    if (copy == NULL) return ST_E_MEMORY;

    ST_NOTE_PATH("column/quantiles_of_copy");
    st_status status = st_column_copy(&job->column, copy);
    if (status == ST_OK) status = find_in_copy(job, copy);
    st_column_release(&job->column, copy, row->count, row->size);
    return status;
}

/* ---- NaN and nulls ---- */

/* Returns the first of the first `count` rows that is null or NaN, or `count`. */
static size_t first_missing_row(const st_column *column, size_t count) {
    enum { BLOCK = 512 }; /* the rows that are read at a time */
    int64_t null = (int64_t)count;
    if (column->nulls > 0) st_chunked_find_nulls(&column->chunked, 1, &null);
    const size_t end = st_min((size_t)null, count);

    const st_order order = st_order_of(column->row.dtype, 0, ST_NAN_GREATEST);
    uint64_t buffer[BLOCK];
    for (size_t first = 0; first < end && st_is_float(column->row.dtype); first += BLOCK) {
        const size_t length = st_min(BLOCK, end - first);
        const size_t found = column->call.cpu.find_nan(&order, st_chunked_read(&column->chunked, first, length, (char *)buffer), 1, length);
        if (found < length) return first + found;
    }
    return end;
}

/* Columns with NaN usually have one near the start. Looking there costs little beside the pass that it may spare. */
static int is_known_to_give_nan(const quantile_job *job) {
    enum { EARLY = 4096 }; /* the first rows, which are searched for a NaN */
    const st_column *column = &job->column;
    if (job->omits_nan) return column->nulls == column->row.count;
    return column->nulls > 0 || (column->row.count >= ST_MIN_SAMPLED_ROWS && first_missing_row(column, EARLY) < EARLY);
}

/* ---- The call ---- */

static st_status find_and_write(quantile_job *job, const st_quantile_request *request, char *values, int64_t *ranked) {
    const st_column *column = &job->column;
    /* ST_E_UNSUPPORTED passes the column on to the next method. */
    st_status status = is_known_to_give_nan(job) ? ST_OK : ST_E_UNSUPPORTED;
    if (status == ST_E_UNSUPPORTED && column->row.count >= ST_MIN_SAMPLED_ROWS) status = find_in_place(job);
    if (status == ST_E_UNSUPPORTED) status = find_by_copying(job);
    if (status != ST_OK) return status;

    /* Without ranks, the quantiles are NaN, which may be an error. */
    if (job->wanted.count == 0) {
        st_quantile_points_clear(&job->points, values, request->value_stride);
        return request->nan == ST_QUANTILE_NAN_REFUSED ? st_column_nan_error(first_missing_row(column, column->row.count)) : ST_OK;
    }

    for (size_t i = 0; i < job->wanted.count; i++) job->wanted.ranks[i] -= (int64_t)job->fillers;
    st_quantile_points_write(&job->points, job->wanted.ranks, job->values, values, request->value_stride);
    if (ranked != NULL) *ranked = (int64_t)(job->wanted.numbers - job->fillers);
    return ST_OK;
}

static st_status run(quantile_job *job, const st_quantile_request *request, const double *q, char *values, int64_t *ranked) {
    /* One allocation has these arrays, one after the other. Each starts at this many 8-byte words per quantile from `order`. */
    enum {
        KEYS_AT = 3,   /* after `order` and the two ranks of each quantile */
        VALUES_AT = 5, /* after the keys of both ranks */
        POINTS_AT = 7  /* after their values */
    };
    const size_t count = (size_t)request->count;
    const size_t bytes = sizeof(st_quantile_point) + (1 + POINTS_AT) * sizeof(int64_t); /* the sorted q precede `order` */
    double *sorted = st_column_allocate(&job->column, count, bytes);
    if (sorted == NULL) return ST_E_MEMORY;

    int64_t *order = (int64_t *)(sorted + count);
    job->wanted = (st_wanted_ranks){.place = place_ranks, .ranks = order + count, .keys = (uint64_t *)(order + KEYS_AT * count)};
    job->values = (char *)(order + VALUES_AT * count);
    job->points.points = (st_quantile_point *)(order + POINTS_AT * count);
    job->points.q = sorted;
    job->points.order = order;
    st_quantile_points_sort(q, request->count, sorted, order, job->wanted.ranks);
    job->fillers = st_is_float(request->dtype) ? 0 : job->column.nulls;

    st_stoppable call;
    st_stoppable_begin(&call, &job->column.call.resources->stops);
    const st_status status = st_stoppable_end(&call, find_and_write(job, request, values, ranked));
    st_column_release(&job->column, sorted, count, bytes);
    return status;
}

static st_status check(const st_context *context, const st_quantile_request *request, const double *q, st_dtype result, void *values) {
    if (ST_CHECK_INITIALIZED(st_quantile_request, request, "request") != ST_OK) return ST_E_ARGUMENT;

    st_quantile_request one_row = *request;
    one_row.rows = one_row.cols = one_row.row_stride = one_row.col_stride = one_row.value_row_stride = 1;
    const st_status status = st_quantiles_check(context, &one_row, &one_row, q, values); /* the chunks are checked later */
    if (status != ST_OK) return status;

    if (request->device != NULL && strcmp(request->device, "auto") != 0 && strcmp(request->device, "cpu") != 0)
        return st_fail(ST_E_ARGUMENT, "device is %s, but chunks are read on the CPU; use \"cpu\"", request->device);
    if (result != ST_F64 && result != st_quantile_dtype(request->dtype, request->method))
        return st_fail(ST_E_ARGUMENT, "result is %d; use st_quantile_dtype(dtype, method) or ST_F64", result);
    if ((uintptr_t)values % (uintptr_t)st_dtype_size(result) != 0) return st_fail(ST_E_ARGUMENT, "values is not aligned to its element");
    return ST_OK;
}

st_status st_column_quantiles(st_context *context, const st_quantile_request *request, const st_chunk *chunks, int64_t chunk_count,
                              const double *q, st_dtype result, void *values, int64_t *ranked) {
    ST_PLAIN_FLOATS;
    context = st_context_or_default(context);
    st_status status = check(context, request, q, result, values);
    if (status != ST_OK) return status;

    quantile_job job = {.omits_nan = request->nan == ST_QUANTILE_NAN_OMITTED,
                        .points = {.dtype = request->dtype, .result = result, .method = request->method, .count = request->count}};
    if (ranked != NULL) *ranked = 0;

    status = st_column_open(context, request->dtype, request->threads, chunks, chunk_count, 0, &job.column);
    if (status == ST_OK && request->count > 0 && job.column.row.count == 0)
        status = st_fail(ST_E_ARGUMENT, "chunks have no rows; a column without elements has no quantiles");
    if (status == ST_OK && request->count > 0) status = run(&job, request, q, values, ranked);
    st_column_close(&job.column);
    return status;
}
