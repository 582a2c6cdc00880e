/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* column_input.c - see column_input.h. */
#include "columns/column_input.h"

#include <math.h>
#include <string.h>

#include "base/checked.h"
#include "base/fail.h"
#include "base/memory.h"
#include "base/tasks.h"
#include "rank/chunks.h"
#include "rank/element_number.h"

void *st_column_allocate(const st_column *column, size_t count, size_t size) {
    size_t bytes;
    void *memory = st_multiply_size(count, size, &bytes) ? st_allocate(&column->call.resources->host, bytes) : NULL;
    if (memory == NULL) st_fail(ST_E_MEMORY, "no memory to rank the column");
    return memory;
}

void st_column_release(const st_column *column, void *memory, size_t count, size_t size) {
    st_release(&column->call.resources->host, memory, count * size);
}

static uint64_t filler_of(st_dtype dtype, int is_greatest) {
    const st_order order = st_order_of(dtype, 0, ST_NAN_GREATEST);
    if (!st_is_float(dtype)) return st_bits_of(&order, is_greatest ? order.mask : 0);
    uint64_t nan;
    st_element_store(dtype, &nan, NAN);
    return st_element_bits(&nan, order.bits);
}

st_status st_column_open(st_context *context, st_dtype dtype, int32_t threads, const st_chunk *chunks, int64_t chunk_count,
                         int fills_greatest, st_column *column) {
    const st_resources *resources = st_resources_of(context);
    const size_t size = (size_t)st_dtype_size(dtype);
    int64_t length;
    *column = (st_column){.context = context};
    st_bucket_call_init(resources, st_workers_of(resources, threads).threads, &column->call);
    const st_status status = st_chunks_check(chunks, chunk_count, dtype, &length);
    if (status != ST_OK) return status;
    if ((uint64_t)length > SIZE_MAX / 16) return st_fail(ST_E_ARGUMENT, "chunks have too many rows for this machine");
    size_t *starts = st_column_allocate(column, (size_t)chunk_count + 1, sizeof *starts);
    if (starts == NULL) return ST_E_MEMORY;
    column->chunked =
        (st_chunked_row){chunks, starts, (size_t)chunk_count, size, filler_of(dtype, fills_greatest), column->call.kernels, 0};
    column->row = (st_bucket_row){.count = (size_t)length, .size = size, .dtype = dtype, .chunked = &column->chunked};
    starts[0] = 0;
    for (int64_t i = 0; i < chunk_count; i++) {
        const size_t rows = (size_t)chunks[i].length;
        starts[i + 1] = starts[i] + rows;
        if (chunks[i].validity != NULL)
            column->nulls += column->call.kernels->count_nulls(chunks[i].validity, chunks[i].validity_offset, rows);
    }
    return ST_OK;
}

void st_column_close(st_column *column) {
    st_column_release(column, (void *)(uintptr_t)column->chunked.starts, column->chunked.chunk_count + 1, sizeof(size_t));
}

size_t st_column_workers(const st_column *column) {
    enum { BYTES_PER_THREAD = 1 << 19 };
    return st_max(st_min((size_t)column->call.threads, column->row.count * column->row.size / BYTES_PER_THREAD), 1);
}

enum { COPIED_ROWS = 1 << 14 };

typedef struct copy_job {
    const st_column *column;
    char *to;
} copy_job;

static void copy_block(void *argument, int64_t item, int32_t worker) {
    const copy_job *job = argument;
    const st_bucket_row *row = &job->column->row;
    const size_t first = (size_t)item * COPIED_ROWS, count = st_min(COPIED_ROWS, row->count - first);
    char *to = job->to + first * row->size;
    (void)worker;
    const char *block = st_chunked_read(row->chunked, first, count, to);
    if (block != to) memcpy(to, block, count * row->size);
}

st_status st_column_copy(const st_column *column, char *to) {
    const size_t count = column->row.count;
    return st_bucket_run(&column->call, count, (count - 1) / COPIED_ROWS + 1, copy_block, &(copy_job){column, to}) ? ST_OK : st_stopped();
}

st_status st_column_nan_error(size_t row) { return st_fail(ST_E_NAN, "row 0, column %zu is NaN, and the NaN policy is error", row); }
