/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * keyed_columns.c - checks the blocks of st_keyed_column_quantiles, and chooses a method for each. The first that fits is used:
 *
 * | method          | for                                                                | how                                    |
 * |-----------------|--------------------------------------------------------------------|----------------------------------------|
 * | scatter         | few columns, or what only this method can do (see needs_scatter)   | sorts each whole column by group       |
 * | gather rows     | a matrix with adjacent columns                                     | stacks.h, a panel of whole rows        |
 * | gather columns  | columns that fit the cache                                         | stacks.h, with all blocks of one dtype |
 * | scatter         | longer columns                                                     | with one st_grouping for all           |
 */
#include "base/cancellation.h"
#include "base/checked.h"
#include "base/fail.h"
#include "base/fast_paths.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/min_max.h"
#include "base/resources.h"
#include "engine/quantiles.h"
#include "groups/stacks.h"
#include "rank/element_number.h"
#include "rank/request.h"

/* Shorter rows are not worth copying whole. Longer columns miss the cache at random when they are gathered, but not when scattered. */
enum { MIN_ROW_BYTES = 16, MAX_COLUMN_BYTES = 4 << 20 };

typedef enum method { SCATTER, GATHER_ROWS, GATHER_COLUMNS } method;

typedef struct table {
    st_context *context;
    const st_quantile_request *request;
    const st_column_block *blocks;
    size_t block_count;
    const double *q;
    st_keyed_rows rows; /* the codes, with values that cost nothing to read */
    st_workers workers;
    int64_t width; /* of all blocks */
    /* Each of these is made when a method first needs it: */
    st_row_order order;
    st_grouping *grouping;
} table;

static int has_nulls(const st_column_block *block) {
    for (int64_t i = 0; i < block->chunk_count; i++)
        if (block->chunks[i].validity != NULL) return 1;
    return 0;
}

static int has_integer_nulls(const st_column_block *block) { return !st_is_float(block->dtype) && has_nulls(block); }

/* ---- The choice ---- */

/* Gathering numbers rows in 32 bits, drops null integers with their positions, and searches a group once for each index. */
static int needs_scatter(const table *all, const st_column_block *block) {
    enum { MAX_QUANTILES = 1 << 15, MAX_SEARCHES = 16, SHORT_COLUMN = 1024 };
    const st_quantile_request *request = all->request;
    if (all->rows.count == 0 || (uint64_t)all->rows.count > st_min(INT32_MAX, SIZE_MAX / 64) || request->count > MAX_QUANTILES) return 1;
    if (has_integer_nulls(block) && (block->indices != NULL || request->nan == ST_QUANTILE_NAN_REFUSED)) return 1;
    return block->indices != NULL && request->count > MAX_SEARCHES && all->rows.count > SHORT_COLUMN;
}

static int has_adjacent_columns(const st_column_block *block) {
    return block->column_stride == 1 && block->chunk_count == 1 && !has_nulls(block) &&
           block->width >= MIN_ROW_BYTES / st_dtype_size(block->dtype);
}

static method method_of(const table *all, const st_column_block *block) {
    /* Gathering sorts the rows on one thread, which the columns must make up for. */
    if (needs_scatter(all, block) || all->width < 2 * (int64_t)all->rows.workers.threads) return SCATTER;
    if (has_adjacent_columns(block)) return GATHER_ROWS;
    return all->rows.count * st_dtype_size(block->dtype) <= MAX_COLUMN_BYTES ? GATHER_COLUMNS : SCATTER;
}

/* ---- The methods ---- */

static st_status scatter_column(table *all, const st_column_block *block, int64_t number, st_chunk *chunks) {
    const int64_t output = number * block->value_column_stride;
    st_quantile_request request = *all->request;
    request.dtype = block->dtype;
    for (int64_t i = 0; i < block->chunk_count; i++) {
        chunks[i] = block->chunks[i];
        if (chunks[i].length > 0)
            chunks[i].data = (const char *)chunks[i].data + number * block->column_stride * st_dtype_size(block->dtype);
    }
    void *values = (char *)block->values + output * st_dtype_size(st_quantile_dtype(block->dtype, request.method));
    int64_t *indices = block->indices == NULL ? NULL : block->indices + output;
    if (all->grouping != NULL)
        return st_grouping_quantiles(all->context, &request, chunks, block->chunk_count, all->grouping, all->q, values, indices);
    return st_keyed_quantiles(all->context, &request, chunks, block->chunk_count, all->rows.codes, all->q, values, indices);
}

static st_status scatter_block(table *all, const st_column_block *block) {
    const size_t bytes = ((size_t)block->chunk_count + 1) * sizeof(st_chunk);
    st_chunk *chunks = st_allocate(all->rows.host, bytes);
    if (chunks == NULL) return st_fail(ST_E_MEMORY, "no memory for %lld chunks", (long long)block->chunk_count);
    st_status status = ST_OK;
    if (all->grouping == NULL && all->width > 1 && !has_integer_nulls(block))
        status = st_grouping_open(all->rows.host, all->rows.codes, all->rows.count, all->request->rows, &all->grouping);
    for (int64_t number = 0; number < block->width && status == ST_OK; number++) status = scatter_column(all, block, number, chunks);
    st_release(all->rows.host, chunks, bytes);
    return status;
}

static st_status gather_blocks(const table *all, const st_column_block *const *blocks, size_t count, method how) {
    st_stack_job job = {.context = all->context,
                        .host = all->rows.host,
                        .request = all->request,
                        .q = all->q,
                        .order = &all->order,
                        .rows = (size_t)all->rows.count,
                        .blocks = blocks,
                        .gathers_rows = how == GATHER_ROWS,
                        .has_integer_nulls = has_integer_nulls(blocks[0])};
    int64_t elements;
    for (size_t i = 0; i < count; i++) job.width += (size_t)blocks[i]->width;
    if (!st_multiply_i64((int64_t)job.width, all->rows.count, &elements)) elements = INT64_MAX;
    job.workers = st_workers_for(all->workers, elements, ST_KEYED_ROWS_PER_THREAD);
    ST_NOTE_PATH(job.gathers_rows ? "groups/gathered_rows" : "groups/gathered_columns");
    return st_stack_quantiles(&job);
}

/* Gathers the columns of the listed blocks, one kind at a time. It reorders the list. */
static st_status gather_by_kind(const table *all, const st_column_block **list, size_t count) {
    st_status status = ST_OK;
    for (size_t first = 0, end; first < count && status == ST_OK; first = end) {
        const st_dtype dtype = list[first]->dtype;
        const int drops_nulls = has_integer_nulls(list[first]);
        end = first + 1;
        for (size_t i = end; i < count; i++) {
            const st_column_block *block = list[i];
            if (block->dtype != dtype || has_integer_nulls(block) != drops_nulls) continue;
            list[i] = list[end];
            list[end++] = block;
        }
        status = gather_blocks(all, list + first, end - first, GATHER_COLUMNS);
    }
    return status;
}

static st_status compute(table *all) {
    const size_t bytes = all->block_count * sizeof(const st_column_block *);
    const st_column_block **later = (const st_column_block **)st_allocate(all->rows.host, bytes);
    if (later == NULL) return st_fail(ST_E_MEMORY, "no memory for %zu blocks", all->block_count);
    size_t count = 0;
    st_status status = ST_OK;
    for (const st_column_block *block = all->blocks; block < all->blocks + all->block_count && status == ST_OK; block++) {
        const method chosen = method_of(all, block);
        if (chosen != SCATTER && all->order.groups == NULL) status = st_row_order_sort(&all->rows, &all->order);
        if (block->width == 0 || status != ST_OK) continue;
        if (chosen == GATHER_COLUMNS)
            later[count++] = block;
        else
            status = chosen == SCATTER ? scatter_block(all, block) : gather_blocks(all, &block, 1, chosen);
    }
    if (status == ST_OK) status = gather_by_kind(all, later, count);
    st_release(all->rows.host, (void *)later, bytes);
    if (status != ST_E_NAN) return status;
    /* Only scattering the columns in order names the first NaN. */
    status = ST_OK;
    for (size_t i = 0; i < all->block_count && status == ST_OK; i++) status = scatter_block(all, &all->blocks[i]);
    return status;
}

/* ---- Checks ---- */

/* Checks what the first column has not: the extents of the input and of the output. */
static st_status check_width(const st_quantile_request *request, const st_column_block *block) {
    const int64_t last_group = request->rows > 0 ? request->rows - 1 : 0, last_quantile = request->count > 0 ? request->count - 1 : 0;
    int64_t low, high, end;
    if (block->width < 0 || block->value_column_stride < 0) return st_fail(ST_E_ARGUMENT, "width or value_column_stride is negative");
    for (const st_chunk *chunk = block->chunks; chunk < block->chunks + block->chunk_count; chunk++) {
        const st_rank_request matrix = {.dtype = block->dtype,
                                        .rows = block->width,
                                        .cols = chunk->length,
                                        .row_stride = block->column_stride,
                                        .col_stride = chunk->stride};
        if (!st_request_extent(&matrix, &low, &high)) return st_fail(ST_E_ARGUMENT, "width or column_stride is too large");
    }
    if (request->rows == 0 || request->count == 0) return ST_OK;
    const int64_t of_column = last_group * request->value_row_stride + last_quantile * request->value_stride; /* which has been checked */
    if (!st_multiply_i64(block->width, block->value_column_stride, &end) || !st_add_i64(end, of_column, &end) || end > INT64_MAX >> 4)
        return st_fail(ST_E_ARGUMENT, "width or value_column_stride is too large");
    return (uintptr_t)block->indices % sizeof(int64_t) == 0 ? ST_OK
                                                            : st_fail(ST_E_ARGUMENT, "indices is not aligned to its 8-byte element");
}

static st_status check_block(table *all, const st_column_block *block) {
    if (block->struct_size != sizeof *block)
        return st_fail(ST_E_ARGUMENT, "struct_size is %u; set it to sizeof(st_column_block)", block->struct_size);
    st_quantile_request request = *all->request;
    request.dtype = block->dtype;
    st_keyed_rows rows = {.chunks = block->chunks, .chunk_count = block->chunk_count, .codes = all->rows.codes, .dtype = block->dtype};
    st_status status = st_quantiles_check(all->context, &request, &request /* any input: the chunks come next */, all->q, block->values);
    if (status == ST_OK) status = st_keyed_rows_check(&rows, request.rows);
    if (status == ST_OK) status = check_width(&request, block);
    if (status != ST_OK) return status;
    if (block != all->blocks && rows.count != all->rows.count)
        return st_fail(ST_E_ARGUMENT, "it has %lld rows, but the first block has %lld", (long long)rows.count, (long long)all->rows.count);
    all->rows.count = rows.count;
    return st_add_i64(all->width, block->width, &all->width) ? ST_OK : st_fail(ST_E_ARGUMENT, "width is too large");
}

static st_status check_blocks(table *all) {
    for (size_t i = 0; i < all->block_count; i++) {
        const st_status status = check_block(all, &all->blocks[i]);
        if (status == ST_OK) continue;
        char message[ST_MESSAGE_BYTES];
        st_message_copy(message);
        return st_fail(status, "blocks[%zu]: %s", i, message);
    }
    return ST_OK;
}

st_status st_keyed_column_quantiles(st_context *context, const st_quantile_request *request, const st_column_block *blocks,
                                    int64_t block_count, const int32_t *codes, const double *q) {
    ST_PLAIN_FLOATS;
    static const uint64_t zero = 0;
    st_stoppable call;
    if (context == NULL) return st_fail(ST_E_ARGUMENT, "context is NULL");
    if (request == NULL || request->struct_size != sizeof *request) return st_quantiles_check(context, request, NULL, q, NULL);
    if (block_count < 0) return st_fail(ST_E_ARGUMENT, "block_count is %lld; it must be at least 0", (long long)block_count);
    if (block_count > 0 && blocks == NULL) return st_fail(ST_E_ARGUMENT, "blocks is NULL");
    st_quantile_request resolved = *request;
    resolved.cols = resolved.col_stride = 1;
    resolved.row_stride = 0;
    const st_resources *resources = st_resources_of(context);
    table all = {.context = context, .request = &resolved, .blocks = blocks, .block_count = (size_t)block_count, .q = q};
    all.rows = (st_keyed_rows){.host = &resources->host, .codes = codes, .dtype = ST_U64};
    st_status status = check_blocks(&all);
    if (status != ST_OK || all.width == 0 || request->rows == 0 || request->count == 0) return status;
    const st_chunk zeros = {.data = &zero, .length = all.rows.count};
    all.rows.chunks = &zeros;
    all.rows.chunk_count = 1;
    all.rows.count = 0;
    all.rows.workers = all.workers = st_workers_of(resources, request->threads);
    if ((status = st_keyed_rows_check(&all.rows, request->rows)) != ST_OK) return status;
    st_stoppable_begin(&call, &resources->stops);
    status = st_stoppable_end(&call, compute(&all));
    st_row_order_free(all.rows.host, &all.order);
    st_grouping_close(all.grouping);
    return status;
}
