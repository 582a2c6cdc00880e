/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * column_topk.c - the top-k of a column with chunks and nulls, by a threshold from a sample.
 *
 * The threshold is an element that a few more than k very likely reach. One pass collects these candidates in row order, and st_rank
 * selects from them. If they are fewer than k, the pass is repeated with a worse threshold. Ties go to the lowest row, so a stripe of the
 * column that has k candidates no longer takes those that only equal the threshold. For the top 2, with the threshold 7:
 *
 *     stripe       7 3 7 7 1 7 9 7
 *     candidates   7   7       9
 *
 * A null float counts as NaN. Null integers all rank first or all last, so the bitmaps alone give those among the results. Unless NaN is a
 * candidate, the pass ignores the bitmaps, and drops the candidates that turn out to be null. Only if those are many does it replace the
 * nulls, by NaN or the worst integer.
 */
#include <math.h>
#include <string.h>

#include "base/fail.h"
#include "base/fast_paths.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/struct_size.h"
#include "base/tasks.h"
#include "columns/column_input.h"
#include "engine/cpu_context.h"
#include "rank/element_bits.h"
#include "rank/element_number.h"
#include "rank/request.h"
#include "spiraltorch/columns.h"

typedef struct candidates {
    void *values, *rows;
    size_t value_bytes, row_bytes; /* allocated */
    size_t count;
} candidates;

typedef struct topk_job {
    st_column column;
    st_rank_request request; /* for st_rank. Its k leaves out the null integers */
    int rejects_nan;
    st_order order;
    uint64_t threshold; /* a key */
    size_t block, stripe_count;
    candidates *stripes;
    char *buffers; /* a block for each worker */
} topk_job;

static int has_fillers(const st_column *column) { return column->nulls > 0 && !st_is_float(column->row.dtype); }

/* Selects from contiguous elements. `rows` has the row of each, or is NULL if they are the whole column. */
static st_status select_from(topk_job *job, const void *elements, const int64_t *rows, size_t count, void *values, int64_t *indices) {
    const size_t nan = job->rejects_nan ? job->column.call.cpu.find_nan(&job->order, elements, 1, count) : count;
    if (nan < count) return st_column_nan_error(rows == NULL ? nan : (size_t)rows[nan]);

    job->request.cols = job->request.row_stride = (int64_t)count;
    st_plan plan;
    const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = elements, .values = values, .indices = indices};
    st_status status = st_plan_request(job->column.context, &job->request, "cpu", NULL, &plan);
    if (status == ST_OK) status = st_execute_rank(job->column.context, &plan, &buffers);

    for (int64_t i = 0; i < job->request.k && rows != NULL && status == ST_OK; i++) indices[i] = rows[indices[i]];
    return status;
}

static st_status changed_bitmaps_error(void) { return st_fail(ST_E_STATE, "the validity bitmaps changed during the call"); }

/* A constant size makes each load one instruction. */
INLINE uint64_t bits_of(size_t size, const char *element) {
    if (size == 8) return st_load_bits(8, element);
    if (size == 4) return st_load_bits(4, element);
    return size == 2 ? st_load_bits(2, element) : st_load_bits(1, element);
}

/*
 * Puts k unsorted results in row order. The first `ties` are equal, and they and the others are each in that order already. `is_tie`
 * may be NULL, and receives a 1 for each of the former.
 */
static st_status merge_ties(const st_column *column, size_t ties, size_t k, char *values, int64_t *indices, uint8_t *is_tie) {
    const size_t size = column->row.size;
    const uint64_t bits = bits_of(size, values);
    int64_t *rows = st_column_allocate(column, ties, sizeof *rows);
    if (rows == NULL) return ST_E_MEMORY;
    memcpy(rows, indices, ties * sizeof *rows);

    for (size_t tie = 0, other = ties, to = 0; tie < ties; tie++, to++) {
        const int64_t row = rows[tie];
        for (; other < k && indices[other] < row; other++, to++) {
            st_store_bits(size, bits_of(size, values + other * size), values + to * size);
            indices[to] = indices[other];
        }
        st_store_bits(size, bits, values + to * size);
        indices[to] = row;
        if (is_tie != NULL) is_tie[to] = 1;
    }

    st_column_release(column, rows, ties, sizeof *rows);
    return ST_OK;
}

/* ---- A copy ---- */

/* Writes the first `count` copies of the worst integer that are not null. */
static st_status find_worst(const topk_job *job, const char *copy, size_t count, char *values, int64_t *indices) {
    enum { BLOCK = 256 }; /* the rows that are searched at a time */
    const size_t rows = job->column.row.count;
    const size_t size = job->column.row.size;
    const uint64_t worst = job->order.mask;

    size_t found = 0;
    for (size_t first = 0; first < rows && found < count; first += BLOCK) {
        uint64_t elements[BLOCK];
        int64_t positions[BLOCK];
        const size_t length = st_min(BLOCK, rows - first);
        const st_collection block = {&job->order, copy + first * size, 1, length, first, .low = worst, .high = worst, .limit = length};
        const size_t collected = job->column.call.cpu.copy_range(&block, &(st_cpu_outputs){(char *)elements, positions, sizeof *positions});

        const size_t taken = st_min(st_chunked_drop_nulls(&job->column.chunked, (char *)elements, positions, collected), count - found);
        memcpy(values + found * size, elements, taken * size);
        memcpy(indices + found, positions, taken * sizeof *positions);
        found += taken;
    }

    return found == count ? ST_OK : changed_bitmaps_error();
}

/* Null integers in a copy tie with the worst integer, such as the unsigned 0. So st_rank selects only the results that are better. */
static st_status select_from_filled(topk_job *job, const char *copy, char *values, int64_t *indices) {
    const size_t rows = job->column.row.count;
    const size_t size = job->column.row.size;
    const size_t k = (size_t)job->request.k;
    const size_t better = job->column.call.cpu.count(&job->order, copy, 1, rows, 0, job->order.mask - 1);
    if (better >= k) return select_from(job, copy, NULL, rows, values, indices);

    /* The remaining results tie with the worst integer. Sorted, they come last; otherwise they are merged into row order. */
    const int is_sorted = job->request.order == ST_SORTED;
    const size_t ties = k - better;
    const size_t first_tie = is_sorted ? better : 0;
    const size_t first_better = is_sorted ? 0 : ties;
    st_status status = find_worst(job, copy, ties, values + first_tie * size, indices + first_tie);
    if (status != ST_OK || better == 0) return status;

    job->request.k = (int64_t)better;
    status = select_from(job, copy, NULL, rows, values + first_better * size, indices + first_better);
    return status != ST_OK || is_sorted ? status : merge_ties(&job->column, ties, k, values, indices, NULL);
}

static st_status select_from_copy(topk_job *job, void *values, int64_t *indices) {
    const st_bucket_row *row = &job->column.row;
    char *copy = st_column_allocate(&job->column, row->count, row->size);
    if (copy == NULL) return ST_E_MEMORY;

    ST_NOTE_PATH("column/topk_of_copy");
    st_status status = st_column_copy(&job->column, copy);
    if (status == ST_OK && has_fillers(&job->column))
        status = select_from_filled(job, copy, values, indices);
    else if (status == ST_OK)
        status = select_from(job, copy, NULL, row->count, values, indices);

    st_column_release(&job->column, copy, row->count, row->size);
    return status;
}

/* ---- The pass ---- */

static st_status reserve(const topk_job *job, candidates *list, size_t count) {
    const st_host *host = &job->column.call.resources->host;
    if (st_grow(host, &list->values, &list->value_bytes, count * job->column.row.size) == ST_OK &&
        st_grow(host, &list->rows, &list->row_bytes, count * sizeof(int64_t)) == ST_OK)
        return ST_OK;
    return st_fail(ST_E_MEMORY, "no memory for %zu candidates of the column", count);
}

static st_status collect_stripe(void *argument, int64_t item, int32_t worker) {
    enum { ROWS_PER_DROPPED_NULL = 128 }; /* for more nulls among the candidates, filling is faster than dropping them */
    const topk_job *job = argument;
    const st_bucket_row *row = &job->column.row;
    const size_t end = (size_t)st_stripe_start((int64_t)row->count, (int64_t)job->stripe_count, item + 1);
    st_chunked_row chunked = *row->chunked;
    candidates list = job->stripes[item]; /* a copy, because the stripes share cache lines */
    st_status status = ST_OK;
    int must_fill = 0;

    list.count = 0;
    for (size_t first = (size_t)st_stripe_start((int64_t)row->count, (int64_t)job->stripe_count, item); first < end; first += job->block) {
        /* Keys ascend from the best element, so no key is better than a threshold of 0. */
        const int takes_ties = list.count < (size_t)job->request.k;
        if (!takes_ties && job->threshold == 0) break;
        const uint64_t high = job->threshold - !takes_ties;

        const size_t count = st_min(job->block, end - first);
        const size_t before = list.count;
        status = st_is_stopped() ? st_stopped() : reserve(job, &list, before + count);
        if (status != ST_OK) break;

        /* Null floats are candidates if NaN is. Otherwise nulls are dropped afterward, or replaced first if they were many. */
        const int takes_nulls = st_is_float(row->dtype) && job->order.nan_key <= high;
        chunked.leaves_nulls = !takes_nulls && !must_fill;
        const char *elements = st_chunked_read(&chunked, first, count, job->buffers + (size_t)worker * job->block * row->size);
        const st_collection block = {&job->order, elements, 1, count, first, .high = high, .limit = count};
        const st_cpu_outputs to = {(char *)list.values + before * row->size, (int64_t *)list.rows + before, sizeof(int64_t)};
        const size_t collected = list.count += job->column.call.cpu.copy_range(&block, &to);

        if (!takes_nulls && job->column.nulls > 0)
            list.count = before + st_chunked_drop_nulls(&chunked, to.values, to.indices, collected - before);
        must_fill |= collected - list.count > count / ROWS_PER_DROPPED_NULL;
    }

    job->stripes[item] = list;
    return status;
}

/* Collects the candidates of all stripes, and appends them to those of the first. */
static st_status collect(topk_job *job, size_t workers) {
    const size_t size = job->column.row.size;
    candidates *all = job->stripes;
    st_status status =
        st_run_tasks((st_workers){job->column.call.resources->pool, (int32_t)workers}, (int64_t)job->stripe_count, collect_stripe, job);

    for (const candidates *next = all + 1; next < all + job->stripe_count && status == ST_OK; next++) {
        if (next->count == 0 || (status = reserve(job, all, all->count + next->count)) != ST_OK) continue;
        memcpy((char *)all->values + all->count * size, next->values, next->count * size);
        memcpy((int64_t *)all->rows + all->count, next->rows, next->count * sizeof(int64_t));
        all->count += next->count;
    }
    return status;
}

/* ---- The threshold ---- */

static const double SAMPLES_PER_ROOT = 3;    /* the sample has this many times sqrt(rows) elements */
static const double MARGIN_DEVIATIONS = 3.1; /* a normal variable exceeds this many standard deviations once in a thousand times */
enum { RETRY_FACTOR = 8 };                   /* after too few candidates, the threshold's rank in the sample grows by this factor */

/* A sample of n elements lets about rows / n candidates through for each rank of its margin, so the best n grows as the square root. */
static size_t sample_size(size_t rows) { return (size_t)(SAMPLES_PER_ROOT * sqrt((double)rows)); }

/* The number of sampled elements among the best k has about a Poisson distribution. It exceeds this rank once in a thousand calls. */
static size_t threshold_rank(size_t k, size_t rows) {
    const double expected = (double)k / (double)rows * (double)sample_size(rows);
    return (size_t)(expected + MARGIN_DEVIATIONS * sqrt(expected) + 2);
}

/* `keys` has room for twice the sample. */
static st_status collect_enough(topk_job *job, size_t workers, uint64_t *keys) {
    const st_bucket_row *row = &job->column.row;
    const st_cpu_kernels *cpu = &job->column.call.cpu;
    const size_t count = sample_size(row->count);
    for (size_t rank = threshold_rank((size_t)job->request.k, row->count);; rank *= RETRY_FACTOR) {
        /* A rank beyond the sample makes every element a candidate. */
        job->threshold = job->order.mask;
        if (rank < count) {
            st_bucket_sample(row, count, 0, count, keys + count);
            cpu->keys(&job->order, keys + count, 1, count, keys);
            cpu->sort_first_narrow(keys, count, rank + 1);
            job->threshold = keys[rank];
        }

        const st_status status = collect(job, workers);
        if (status != ST_OK || job->stripes->count >= (size_t)job->request.k) return status;
        if (rank >= count) return changed_bitmaps_error();
        ST_NOTE_PATH("column/threshold_missed");
    }
}

static st_status select_by_threshold(topk_job *job, void *values, int64_t *indices) {
    enum { STRIPES_PER_WORKER = 4 }; /* so that a thread that starts late leaves its part to the others */
    const st_column *column = &job->column;
    const size_t workers = st_column_workers(column);
    const size_t key_count = 2 * sample_size(column->row.count);
    job->block = ST_COLUMN_BLOCK_BYTES / column->row.size;
    job->stripe_count = workers == 1 ? 1 : STRIPES_PER_WORKER * workers;

    const size_t bytes = key_count * sizeof(uint64_t) + job->stripe_count * sizeof(candidates) + workers * job->block * column->row.size;
    uint64_t *keys = st_column_allocate(column, bytes, 1);
    if (keys == NULL) return ST_E_MEMORY;

    ST_NOTE_PATH("column/threshold");
    job->buffers = (char *)(keys + key_count) + job->stripe_count * sizeof(candidates);
    job->stripes = memset(keys + key_count, 0, job->stripe_count * sizeof(candidates));

    st_status status = collect_enough(job, workers, keys);
    if (status == ST_OK) status = select_from(job, job->stripes->values, job->stripes->rows, job->stripes->count, values, indices);

    for (const candidates *list = job->stripes; list < job->stripes + job->stripe_count; list++) {
        st_column_release(column, list->values, list->value_bytes, 1);
        st_column_release(column, list->rows, list->row_bytes, 1);
    }
    st_column_release(column, keys, bytes, 1);
    return status;
}

/* A candidate takes 8 bytes more than a copied element, so a copy is smaller for a large k. */
static st_status select_numbers(topk_job *job, void *values, int64_t *indices) {
    enum { MIN_ROWS_PER_RANK = 8 }; /* with fewer rows for each of the k results, the column is copied */
    const size_t rows = job->column.row.count;
    if (job->request.k == 0) return ST_OK;
    if (rows < ST_MIN_SAMPLED_ROWS || (size_t)job->request.k > rows / MIN_ROWS_PER_RANK) return select_from_copy(job, values, indices);
    return select_by_threshold(job, values, indices);
}

/* ---- Nulls among the results ---- */

/* is_null is NULL or all zero, here and below. */
static st_status select_with_null_integers(topk_job *job, char *values, int64_t *indices, uint8_t *is_null) {
    const st_column *column = &job->column;
    const size_t k = (size_t)job->request.k;
    const size_t size = column->row.size;
    const size_t numbers = column->row.count - column->nulls;

    const int32_t first_rule = job->request.kind == ST_TOPK ? ST_NAN_GREATEST : ST_NAN_LEAST;
    const int ranks_nulls_first = job->request.nan_rule == first_rule;
    const int is_sorted = job->request.order == ST_SORTED;
    const size_t nulls = ranks_nulls_first ? st_min(k, column->nulls) : k - st_min(k, numbers);
    const size_t first_null = ranks_nulls_first || !is_sorted ? 0 : k - nulls;
    const size_t first_number = first_null == 0 ? nulls : 0;

    memset(values + first_null * size, 0, nulls * size);
    if (st_chunked_find_nulls(&column->chunked, nulls, indices + first_null) < nulls) return changed_bitmaps_error();
    if (job->rejects_nan) return st_column_nan_error((size_t)indices[0]);

    job->request.k -= (int64_t)nulls;
    const st_status status = select_numbers(job, values + first_number * size, indices + first_number);
    if (status == ST_OK && !is_sorted && nulls > 0 && nulls < k) return merge_ties(column, nulls, k, values, indices, is_null);
    if (is_null != NULL) memset(is_null + first_null, 1, nulls);
    return status;
}

/* For floats, and for integers without nulls. */
static st_status select_with_nulls_as_nan(topk_job *job, char *values, int64_t *indices, uint8_t *is_null) {
    const st_chunked_row *chunked = &job->column.chunked;
    const size_t k = (size_t)job->request.k;
    const size_t size = chunked->size;
    const st_status status = select_numbers(job, values, indices);
    if (status != ST_OK || is_null == NULL || job->column.nulls == 0) return status;

    for (size_t i = 0; i < k; i++)
        if (bits_of(size, values + i * size) == chunked->filler) is_null[i] = (uint8_t)st_chunked_is_null(chunked, (size_t)indices[i]);
    return ST_OK;
}

/* ---- The call ---- */

static st_status run(topk_job *job, char *values, int64_t *indices, uint8_t *is_null) {
    const st_column *column = &job->column;
    const size_t k = (size_t)job->request.k;
    const size_t size = column->row.size;
    if (values == NULL || indices == NULL) return st_fail(ST_E_ARGUMENT, "%s is NULL", values == NULL ? "values" : "indices");
    if ((uintptr_t)values % size != 0 || (uintptr_t)indices % _Alignof(int64_t) != 0)
        return st_fail(ST_E_ARGUMENT, "values or indices is not aligned to its element");

    const int is_descending = job->request.kind == ST_TOPK;
    job->rejects_nan = job->request.nan_rule == ST_NAN_ERROR;
    if (job->rejects_nan) job->request.nan_rule = is_descending ? ST_NAN_GREATEST : ST_NAN_LEAST; /* the first NaN is then a candidate */
    job->order = st_order_of(column->row.dtype, is_descending, job->request.nan_rule);

    if (is_null != NULL) memset(is_null, 0, k);
    st_stoppable call;
    st_stoppable_begin(&call, &column->call.resources->stops);
    const st_status status = has_fillers(column) ? select_with_null_integers(job, values, indices, is_null)
                                                 : select_with_nulls_as_nan(job, values, indices, is_null);
    return st_stoppable_end(&call, status);
}

/* Writes the request for one contiguous row, which is as long as k for now. */
static st_status check(const st_context *context, const st_rank_request *request, st_rank_request *one_row) {
    if (ST_CHECK_INITIALIZED(st_rank_request, request, "request") != ST_OK) return ST_E_ARGUMENT;
    if (request->kind != ST_TOPK && request->kind != ST_BOTTOMK)
        return st_fail(ST_E_ARGUMENT, "kind is %d; use ST_TOPK or ST_BOTTOMK", request->kind);
    if (request->index_dtype != ST_I64) return st_fail(ST_E_ARGUMENT, "index_dtype is %d; use ST_I64", request->index_dtype);

    *one_row = *request;
    one_row->rows = one_row->col_stride = 1;
    one_row->cols = one_row->row_stride = request->k < 0 ? 0 : request->k;
    one_row->outputs = ST_OUT_VALUES | ST_OUT_INDICES;
    st_rank_request resolved;
    return st_request_check(one_row, st_resources_of(context)->threads, &resolved);
}

st_status st_column_topk(st_context *context, const st_rank_request *request, const st_chunk *chunks, int64_t chunk_count, void *values,
                         int64_t *indices, uint8_t *is_null) {
    ST_PLAIN_FLOATS;
    topk_job job = {.stripes = NULL};
    context = st_context_or_default(context);
    st_status status = check(context, request, &job.request);
    if (status != ST_OK) return status;

    status = st_column_open(context, request->dtype, request->threads, chunks, chunk_count, request->kind == ST_BOTTOMK, &job.column);
    if (status == ST_OK && (uint64_t)request->k > job.column.row.count)
        status = st_fail(ST_E_ARGUMENT, "k is %lld; the chunks have only %zu rows", (long long)request->k, job.column.row.count);
    if (status == ST_OK && request->k > 0) status = run(&job, values, indices, is_null);
    st_column_close(&job.column);
    return status;
}
