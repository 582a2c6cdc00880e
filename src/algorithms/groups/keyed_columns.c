/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* keyed_columns.c - checks the blocks of st_keyed_column_quantiles, and runs the method that group_methods.c picks for each. */
#include "base/cancellation.h"
#include "base/checked.h"
#include "base/fail.h"
#include "base/fast_paths.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/method_switches.h"
#include "base/output_strides.h"
#include "base/resources.h"
#include "base/struct_size.h"
#include "engine/default_context.h"
#include "engine/quantiles.h"
#include "groups/group_methods.h"
#include "groups/stacks.h"
#include "rank/request.h"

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
    const int can_share_sort = all->grouping == NULL && all->width > 1 && !st_block_has_integer_nulls(block);
    if (can_share_sort && st_uses("groups/shared_sort", !st_seems_sorted_by_group(&all->rows)))
        status = st_grouping_open(all->rows.host, all->rows.codes, all->rows.count, all->request->rows, &all->grouping);
    for (int64_t number = 0; number < block->width && status == ST_OK; number++) status = scatter_column(all, block, number, chunks);
    st_release(all->rows.host, chunks, bytes);
    return status;
}

static st_status gather_blocks(const table *all, const st_column_block *const *blocks, size_t count, st_column_method how) {
    st_stack_job job = {.context = all->context,
                        .host = all->rows.host,
                        .request = all->request,
                        .q = all->q,
                        .order = &all->order,
                        .rows = (size_t)all->rows.count,
                        .blocks = blocks,
                        .gathers_rows = how == ST_GATHER_ROWS,
                        .has_integer_nulls = st_block_has_integer_nulls(blocks[0])};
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
        const int drops_nulls = st_block_has_integer_nulls(list[first]);
        end = first + 1;
        for (size_t i = end; i < count; i++) {
            const st_column_block *block = list[i];
            if (block->dtype != dtype || st_block_has_integer_nulls(block) != drops_nulls) continue;
            list[i] = list[end];
            list[end++] = block;
        }
        status = gather_blocks(all, list + first, end - first, ST_GATHER_COLUMNS);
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
        const st_column_method chosen = st_column_method_of(all->request, &all->rows, all->width, block);
        if (chosen != ST_SCATTER && all->order.groups == NULL) status = st_row_order_sort(&all->rows, &all->order);
        if (block->width == 0 || status != ST_OK) continue;
        if (chosen == ST_GATHER_COLUMNS)
            later[count++] = block;
        else
            status = chosen == ST_SCATTER ? scatter_block(all, block) : gather_blocks(all, &block, 1, chosen);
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
    if (ST_CHECK_OUTPUT_STRIDES(NULL, {"value_column_stride", block->value_column_stride, block->width, block->column_stride == 0}) !=
        ST_OK)
        return ST_E_ARGUMENT;
    const int64_t of_column = last_group * request->value_row_stride + last_quantile * request->value_stride; /* which has been checked */
    if (!st_multiply_i64(block->width, block->value_column_stride, &end) || !st_add_i64(end, of_column, &end) || end > INT64_MAX >> 4)
        return st_fail(ST_E_ARGUMENT, "width or value_column_stride is too large");
    return (uintptr_t)block->indices % sizeof(int64_t) == 0 ? ST_OK
                                                            : st_fail(ST_E_ARGUMENT, "indices is not aligned to its 8-byte element");
}

static st_status check_block(table *all, const st_column_block *block) {
    if (ST_CHECK_SIZE(st_column_block, block, "block") != ST_OK) return ST_E_ARGUMENT;
    st_quantile_request request = *all->request;
    request.dtype = block->dtype;
    st_keyed_rows rows = {.chunks = block->chunks, .chunk_count = block->chunk_count, .codes = all->rows.codes, .dtype = block->dtype};
    st_status status = st_group_quantiles_check(all->context, &request, &request /* any input: chunks come next */, all->q, block->values);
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
    context = st_context_or_default(context);
    if (ST_CHECK_INITIALIZED(st_quantile_request, request, "request") != ST_OK) return ST_E_ARGUMENT;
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
